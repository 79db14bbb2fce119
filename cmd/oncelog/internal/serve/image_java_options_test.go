package serve

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// If a file is invalid text or too long, the error of readSmallFile names its path.
func TestSmallFilesAreNamedInErrors(t *testing.T) {
	for name, content := range map[string]string{"latin1": "M\xfcller", "long": strings.Repeat("a", maxSmallFile+1)} {
		path := filepath.Join(t.TempDir(), name)
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := readSmallFile(path); err == nil || !strings.Contains(err.Error(), path) {
			t.Errorf("%s: %v, want an error with %s", name, err, path)
		}
	}
}

// The JAAS file named in KAFKA_OPTS also configures a SASL listener that appears only in KAFKA_ADVERTISED_LISTENERS. By
// default, Kafka's images listen on their advertised listeners.
func TestALoginFileAppliesToListenersThatAreOnlyAdvertised(t *testing.T) {
	file := filepath.Join(t.TempDir(), "jaas.conf")
	saveFile(t, file, "KafkaServer { "+plainLogin+"user_alice=\"wonder\"; };\n")
	t.Setenv("KAFKA_ADVERTISED_LISTENERS", "SASL_PLAINTEXT://localhost:9092")
	t.Setenv("KAFKA_OPTS", loginFileOption+file)
	f := brokerFlags{asImage: true}
	got, err := f.properties()
	if err != nil || !strings.Contains(got["listener.name.sasl_plaintext.plain.sasl.jaas.config"], "wonder") {
		t.Errorf("%v, %v", got, err)
	}
}

func TestOptionsOfJavaThatCannotBeFollowed(t *testing.T) {
	empty := filepath.Join(t.TempDir(), "jaas.conf")
	saveFile(t, empty, "Client { a.B required; };\n")
	for options, want := range map[string]string{
		"-Djava.security.auth.login.config=" + empty:           "the file has no section KafkaServer or sasl_ssl.KafkaServer",
		"-Djava.security.auth.login.config=" + empty + ".gone": "no such file",
		"-Djavax.net.ssl.trustStorePassword=s3cret":            "-Djavax.net.ssl.trustStorePassword is not supported; set ssl.truststore.location",
	} {
		err := applyJavaOptions(map[string]string{"listeners": "SASL_SSL://:9093"}, options)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("%s: %v, want %s", options, err, want)
		}
	}
	if err := applyJavaOptions(map[string]string{"listeners": "PLAINTEXT://:9092"}, "-Xmx1g -Djavax.net.ssl.trustStore=/a -Djava.security.auth.login.config=/gone"); err != nil {
		t.Errorf("a listener without TLS and logins: %v", err)
	}
}

func saveFile(t *testing.T, name, content string) {
	t.Helper()
	if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}

const plainLogin = "org.apache.kafka.common.security.plain.PlainLoginModule required "
