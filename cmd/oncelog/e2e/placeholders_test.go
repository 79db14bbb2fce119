package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

// A broker and its clients resolve the placeholders for secrets in their configuration files.
func TestFilesWithPlaceholders(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	const providers = "config.providers=env,file\n" +
		"config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider\n" +
		"config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider\n"
	const module = "org.apache.kafka.common.security.plain.PlainLoginModule required "
	t.Setenv("BROKER_HOST", "127.0.0.1")
	secrets := write("secrets.properties", "alice=from-the-file\n")
	server := write("server.properties", providers+"log.dirs="+dir+"/data\nlisteners=SASL_PLAINTEXT://${env:BROKER_HOST}:0\nsasl.enabled.mechanisms=PLAIN\n"+
		"listener.name.sasl_plaintext.plain.sasl.jaas.config="+module+`user_alice="${file:`+secrets+`:alice}";`+"\n")
	p := start(t, "serve", "-c", server, "--set", "broker.rack=${env:BROKER_HOST}")
	client := func(password string) string {
		return write("client.properties", providers+"bootstrap.servers="+p.Bootstrap+"\nsecurity.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n"+
			"sasl.jaas.config="+module+`username="alice" password="`+password+`";`+"\n")
	}
	if code, out, errOut := execute(t, "", "topic", "list", "--command-config", client("${file:"+secrets+":alice}")); code != cli.ExitOK {
		t.Errorf("exit %d, %s%s", code, out, errOut)
	}
	if code, _, errOut := execute(t, "", "topic", "list", "--command-config", client("${file:"+secrets+":bob}")); code != cli.ExitUsage ||
		!strings.Contains(errOut, "has no bob") {
		t.Errorf("a placeholder without a value: exit %d, %s", code, errOut)
	}
	t.Setenv("KAFKA_OPTS", "-Dorg.apache.kafka.automatic.config.providers=none")
	if code, _, errOut := execute(t, "", "topic", "list", "--command-config", client("x")); code != cli.ExitUsage ||
		!strings.Contains(errOut, "KAFKA_OPTS allows only") {
		t.Errorf("a forbidden provider: exit %d, %s", code, errOut)
	}
}
