//go:build unix

package e2e

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
	"software.sslmate.com/src/go-pkcs12"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/login"
)

// secret is the prefix of every password in these tests.
const secret = "s3cret-"

// secretConfig writes a properties file with every kind of secret, and a key store that needs one, to dir. It returns
// the path of the properties file.
func secretConfig(t *testing.T, dir string) string {
	t.Helper()
	s := login.Setup{TLS: true}
	if err := s.Open(dir); err != nil {
		t.Fatal(err)
	}
	own := s.Properties("SASL_SSL")
	pair, err := tls.X509KeyPair([]byte(own["ssl.keystore.certificate.chain"]), []byte(own["ssl.keystore.key"]))
	if err != nil {
		t.Fatal(err)
	}
	leaf, err := x509.ParseCertificate(pair.Certificate[0])
	if err != nil {
		t.Fatal(err)
	}
	store, err := pkcs12.Modern.Encode(pair.PrivateKey, leaf, nil, secret+"store")
	if err != nil {
		t.Fatal(err)
	}
	storeFile, file := filepath.Join(dir, "server.p12"), filepath.Join(dir, "server.properties")
	users := `org.apache.kafka.common.security.plain.PlainLoginModule required username="own" password="` + secret + `own" user_own="` + secret + `own" user_alice="` + secret + `plain";`
	text := ""
	for name, value := range map[string]string{
		"log.dirs": filepath.Join(dir, "data"), "listeners": "SASL_PLAINTEXT://localhost:0,SASL_SSL://localhost:0", "oncelog.events": "1000",
		"ssl.keystore.location": storeFile, "ssl.keystore.type": "PKCS12", "ssl.keystore.password": secret + "store", "ssl.key.password": secret + "store",
		"sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-512,OAUTHBEARER", "connection.failed.authentication.delay.ms": "1",
		"listener.name.sasl_plaintext.plain.sasl.jaas.config": users, "listener.name.sasl_ssl.plain.sasl.jaas.config": users,
		"listener.name.sasl_plaintext.oauthbearer.sasl.server.callback.handler.class": unsecuredValidator,
		"listener.name.sasl_ssl.oauthbearer.sasl.server.callback.handler.class":       unsecuredValidator,
		"plugin.pasword": secret + "misspelled",
	} {
		text += broker.FormatProperty(name, value) + "\n"
	}
	for name, content := range map[string][]byte{storeFile: store, file: []byte(text)} {
		if err := os.WriteFile(name, content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return file
}

const unsecuredValidator = "org.apache.kafka.common.security.oauthbearer.OAuthBearerUnsecuredValidatorCallbackHandler"

// No password or token appears in the broker's log, its HTTP endpoints, the errors of clients, or the output of monitor
// and other commands, however the secret was provided.
func TestNoOutputHasASecret(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	p := start(t, "serve", "--config", secretConfig(t, dir), "--http", "localhost:0", "--verbose", "--add-scram", "SCRAM-SHA-512=[name=carol,password="+secret+"added]")
	said := map[string]string{} // the text of each output
	watch, stop := context.WithCancel(t.Context())
	var monitors [2]*lines
	done := make(chan int, len(monitors))
	at := p.Bootstrap
	for i, format := range []string{"table", "json"} { // the monitors are chained
		monitors[i] = &lines{}
		go func(upstream string) {
			done <- run(watch, []string{"monitor", "--upstream", upstream, "--listen", "localhost:0", "-o", format}, strings.NewReader(""), monitors[i], monitors[i])
		}(at)
		at = monitors[i].awaits(t, "connect clients to ", 0)
	}
	signedOut := "s3cretheader.s3cretclaims.s3cretsignature"
	for name, login := range map[string]sasl.Mechanism{
		"PLAIN": plain.Auth{User: "alice", Pass: secret + "plain"}.AsMechanism(), "PLAIN, wrong": plain.Auth{User: "alice", Pass: secret + "guessed"}.AsMechanism(),
		"SCRAM": scram.Auth{User: "carol", Pass: secret + "added"}.AsSha512Mechanism(), "SCRAM, wrong": scram.Auth{User: "carol", Pass: secret + "guessed"}.AsSha512Mechanism(),
		"a broken token": oauth.Auth{Token: signedOut}.AsMechanism(),
	} {
		said["client with "+name] = changesSecrets(t, at, login, !strings.Contains(name, "wrong") && !strings.Contains(name, "broken"))
	}
	clientFile := filepath.Join(dir, "client.properties")
	text := "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.username=alice\nsasl.password=" + secret + "plain\n"
	if err := os.WriteFile(clientFile, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, args := range []string{"user create bob", "user list", "why --console " + strings.TrimPrefix(p.HTTP, "http://"), "topic list", "log dump " + filepath.Join(dir, "data", "00000000000000000000000000000001-0") + " --deep"} {
		for _, format := range []string{"table", "json"} {
			code, out, errOut := execute(t, secret+"scram\n", append(strings.Fields(args), "--command-config", clientFile, "-b", at, "-o", format)...)
			if said[args+" "+format] = out + errOut; code != cli.ExitOK {
				t.Errorf("%s: exit %d, %s", args, code, errOut)
			}
		}
	}
	for _, path := range []string{"/api/state", "/api/events?follow=false", "/api/why", "/api/faults", "/metrics", "/healthz", "/readyz"} {
		response, err := http.Get(p.HTTP + path)
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(response.Body)
		if err != nil {
			t.Error(err)
		}
		_ = response.Body.Close()
		said[path] = string(body)
	}
	stop()
	for i, m := range monitors {
		<-done
		if said[fmt.Sprint("monitor ", i)] = m.String(); !strings.Contains(m.String(), "SASLAuthenticate") || !strings.Contains(m.String(), "IncrementalAlterConfigs") {
			t.Errorf("monitor %d has not seen the requests: %s", i, m)
		}
	}
	stopCleanly(t, p)
	said["the broker's log"] = p.errs.String()
	for output, text := range said {
		if at := strings.Index(text, "s3cret"); at >= 0 {
			t.Errorf("%s has a secret: %s", output, text[max(0, at-200):min(len(text), at+40)])
		}
	}
	if dump := said["log dump "+filepath.Join(dir, "data", "00000000000000000000000000000001-0")+" --deep table"]; !strings.Contains(dump, "[hidden]") || strings.Count(dump, `"storedKey":null`) < 3 {
		t.Errorf("the metadata is not decoded: %s", dump)
	}
}

// changesSecrets logs in to the broker at the given address, makes one valid and two invalid changes to secret
// settings, and describes the settings. It returns all responses and errors as text. It asserts that the login succeeds
// exactly if right is true.
func changesSecrets(t *testing.T, at string, login sasl.Mechanism, right bool) string {
	t.Helper()
	patience := hangs
	if !right { // the client retries a rejected login
		patience = time.Second
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(at), kgo.SASL(login), kgo.RetryTimeout(patience))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	line := `org.apache.kafka.common.security.plain.PlainLoginModule required user_dave="` + secret + `altered"`
	jaas, wrong, other := line+";", line, secret+"wrong"
	told := ""
	for _, change := range []kadm.AlterConfig{
		{Name: "listener.name.sasl_ssl.plain.sasl.jaas.config", Value: &jaas},
		{Name: "listener.name.sasl_ssl.plain.sasl.jaas.config", Value: &wrong},
		{Name: "listener.name.sasl_ssl.ssl.keystore.password", Value: &other},
	} {
		answer, err := admin.AlterBrokerConfigs(t.Context(), []kadm.AlterConfig{change}, 1)
		if err == nil != right {
			t.Errorf("%s: %v", login.Name(), err)
		}
		told += fmt.Sprintf("%+v %v\n", answer, err)
	}
	configs, err := admin.DescribeBrokerConfigs(t.Context(), 1)
	text, failed := json.Marshal(configs)
	if failed != nil || right && !strings.Contains(string(text), "listener.name.sasl_ssl.plain.sasl.jaas.config") {
		t.Errorf("the settings are %s, %v", text, failed)
	}
	return fmt.Sprintf("%s%s %v", told, text, err)
}

// awaits blocks until a line of the captured output starts with begin, and returns the rest of that line. It ignores
// the first after bytes, and fails the test on a timeout.
func (l *lines) awaits(t *testing.T, begin string, after int) string {
	t.Helper()
	ticker := time.NewTicker(10 * time.Millisecond)
	defer ticker.Stop()
	for deadline := time.Now().Add(hangs); time.Now().Before(deadline); <-ticker.C {
		for line := range strings.Lines(l.String()[after:]) {
			if rest, ok := strings.CutPrefix(line, begin); ok && strings.HasSuffix(rest, "\n") {
				return strings.TrimSpace(rest)
			}
		}
	}
	t.Fatalf("no line begins with %q: %s", begin, l)
	return ""
}

// The command lines of the broker processes of dev --processes contain no secrets, because any user can read them. The
// brokers still receive the secrets.
func TestCommandLinesHaveNoSecrets(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := filepath.Join(dir, "server.properties")
	if err := os.WriteFile(file, []byte("ssl.keystore.password="+secret+"store\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	p := start(t, "dev", "--brokers", "3", "--processes", "--port", "0", "--headless", "--log-dirs", filepath.Join(dir, "data"), "--config", file)
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(p.Bootstrap, ",")...))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if len(p.Brokers) != 3 {
		t.Errorf("the brokers are %v", p.Brokers)
	}
	for _, n := range p.Brokers {
		commandLineHasNoSecret(t, n.PID)
		id, err := n.NodeID.Int64()
		if err != nil {
			t.Fatal(err)
		}
		configs, err := kadm.NewClient(client).DescribeBrokerConfigs(t.Context(), int32(id))
		if err != nil {
			t.Fatal(err)
		}
		for _, c := range configs[0].Configs {
			if c.Key == "ssl.keystore.password" && c.Source.String() != "STATIC_BROKER_CONFIG" {
				t.Errorf("broker %s has the password from %s", n.NodeID, c.Source)
			}
		}
	}
	stopCleanly(t, p)
}

func commandLineHasNoSecret(t *testing.T, pid int) {
	t.Helper()
	line, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	if err != nil { // macOS has no /proc, and a small Linux has no ps
		line, err = exec.Command("ps", "-o", "args=", "-p", fmt.Sprint(pid)).Output()
	}
	if err != nil || !strings.Contains(string(line), "serve") || strings.Contains(string(line), secret) || strings.Contains(string(line), "PRIVATE KEY") {
		t.Errorf("process %d runs as %s, %v", pid, line, err)
	}
}

// The reports of the conformance suite and the trace of a failed case show that clients logged in, but not their password.
func TestReportsHaveNoSecret(t *testing.T) {
	t.Parallel()
	dir, broker := t.TempDir(), t.TempDir()
	// With this setting, one rule fails.
	p := start(t, "dev", "--port", "0", "--headless", "--log-dirs", broker, "--user", "alice:"+secret+"plain", "--set", "offset.metadata.max.bytes=1000000")
	report := func(name string) string { return filepath.Join(dir, "report."+name) }
	code, out, errOut := execute(t, "", "conformance", "run", "login/password", "group/offset/2", "-b", p.Bootstrap, "--command-config", filepath.Join(broker, login.ClientFile),
		"--json", report("json"), "--html", report("html"), "--junit", report("xml"), "--md", report("md"), "--traces", filepath.Join(dir, "traces"))
	if code != cli.ExitFailed {
		t.Errorf("exit %d, want %d for the rule that is not kept: %s", code, cli.ExitFailed, errOut)
	}
	all, logins := out+errOut, false
	err := filepath.WalkDir(dir, func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		text, err := os.ReadFile(name)
		all += string(text)
		logins = logins || strings.Contains(name, "traces") && strings.Contains(string(text), "SASLAuthenticate")
		return err
	})
	if err != nil || !logins {
		t.Errorf("%v; the requests that were kept have a login: %v", err, logins)
	}
	if at := strings.Index(all, "s3cret"); at >= 0 {
		t.Errorf("a report has the password: %s", all[max(0, at-200):min(len(all), at+40)])
	}
	stopCleanly(t, p)
}
