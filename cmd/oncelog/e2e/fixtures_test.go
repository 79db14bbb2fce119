//go:build unix

package e2e

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/testkit/fixture"
)

// postFixture sends POST /api/reset with the fixture in body to the console page of p, and returns the status and the
// text of the response.
func postFixture(t *testing.T, p *process, token string, body io.Reader) (int, string) {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, strings.SplitN(p.Console, "/?", 2)[0]+"/api/reset", body)
	if err != nil {
		t.Fatal(err)
	}
	request.Header.Set("Authorization", "Bearer "+token)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return response.StatusCode, string(text)
}

// A reset with a fixture succeeds only if the broker can log in to its own listener, through which it loads the data.
// Otherwise the response says what to set, and that nothing was deleted.
func TestAResetNeedsTheLoginOfTheBroker(t *testing.T) {
	t.Parallel()
	const (
		plain = "listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required "
		scram = "listener.name.sasl_plaintext.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required"
		token = "0123456789abcdef0123456789abcdef"
	)
	tokenFile := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(tokenFile, []byte(token), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct{ mechanism, module, want string }{
		{"PLAIN", plain + `user_alice="secret";`, "add username= and password= of one of its users to listener.name.NAME.plain."},
		{"PLAIN", plain + `username="bob" password="x" user_alice="secret";`, "SASL_AUTHENTICATION_FAILED"},
		{"SCRAM-SHA-256", scram + ";", "listener.name.NAME.scram-sha-256.sasl.jaas.config"},
		{"SCRAM-SHA-256", scram + ` username="alice" password="secret";`, ""},
	} {
		p := start(t, "serve", "--http", "localhost:0", "--token-file", tokenFile, "--set", "log.dirs="+t.TempDir(),
			"--set", "listeners=SASL_PLAINTEXT://localhost:0", "--set", "oncelog.reset.enable=true", "--set", test.module,
			"--set", "sasl.enabled.mechanisms="+test.mechanism, "--add-scram", "SCRAM-SHA-256=[name=alice,password=secret]")
		status, text := postFixture(t, p, token, strings.NewReader(shop))
		refused := strings.Contains(text, "nothing was deleted") && strings.Contains(text, test.want)
		if loaded := status == http.StatusNoContent; test.want == "" && !loaded || test.want != "" && !refused {
			t.Errorf("%s: %d %s; want %q", test.module, status, text, test.want)
		}
		stopCleanly(t, p)
	}
}

func TestAResetRefusesWhatTheBrokerCannotHold(t *testing.T) {
	t.Parallel()
	p := start(t, "dev", "--port", "0", "--console-port", "0", "--set", "default.replication.factor=2")
	for text, want := range map[string]string{
		strings.Repeat(" ", fixture.MaxSize+1): "nothing was deleted: a fixture can have at most 64 MB",
		"\n" + `{"topic": "orders"}`:           "nothing was deleted: line 2: topic orders would have 2 replicas",
	} {
		if status, got := postFixture(t, p, "", strings.NewReader(text)); status != http.StatusBadRequest || !strings.Contains(got, want) {
			t.Errorf("%d %s; want 400 and %q", status, got, want)
		}
	}
	stopCleanly(t, p)
}
