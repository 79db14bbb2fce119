//go:build unix

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/login"
)

// If TLS or the login fails, oncelog topic list fails with a hint on how to connect, and the broker logs one line with the cause.
func TestClientsLearnHowToConnect(t *testing.T) {
	t.Parallel()
	dir, open := t.TempDir(), start(t, "dev", "--port", "0", "--headless")
	secure := start(t, "dev", "--port", "0", "--headless", "--log-dirs", dir, "--tls", "--user", "alice:secret")
	password := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(password, []byte("guess\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	trusted, err := os.ReadFile(filepath.Join(dir, "ca.pem"))
	if err != nil {
		t.Fatal(err)
	}
	shows := start(t, "dev", "--port", "0", "--headless", "--tls", "--set", "ssl.client.auth=required", "--set", "ssl.truststore.type=PEM", "--set", "ssl.truststore.certificates="+string(trusted))
	ca := " --tls-ca " + filepath.Join(dir, "ca.pem")
	guess := ca + " --sasl-user alice --sasl-password-file " + password + " --sasl-mechanism "
	for name, test := range map[string]struct {
		broker      *process
		flags, hint string
		log         string
	}{
		"plaintext to TLS": {secure, "", "the broker uses TLS", "the client does not use TLS"},
		"unknown CA":       {secure, " --tls", "--tls-ca FILE", "the client does not accept the certificate"},
		"no login":         {secure, ca, "require a login", "without logging in"},
		"wrong password":   {secure, guess + "PLAIN", "check the user and the password", "the password is wrong"},
		"wrong SCRAM":      {secure, guess + "SCRAM-SHA-256", "check the user and the password", "the password is wrong"},
		"no certificate":   {shows, " --tls-insecure", "--tls-cert FILE", "didn't provide a certificate"},
		"TLS to plaintext": {open, " --tls", "connect without --tls", "the client uses TLS"},
	} {
		before := len(test.broker.errs.String())
		code, _, errOut := execute(t, "", strings.Fields("topic list --timeout 1m -b "+test.broker.Bootstrap+test.flags)...)
		if code == cli.ExitOK || !strings.Contains(errOut, test.hint) || strings.Contains(errOut, "is a broker running") {
			t.Errorf("%s: exit %d, %s", name, code, errOut)
		}
		if line := test.broker.errs.awaits(t, `{"time"`, before); !strings.Contains(line, "login failed") || !strings.Contains(line, test.log) {
			t.Errorf("%s: the log has %q, want %q", name, line, test.log)
		}
	}
	if code, out, errOut := execute(t, "", "topic", "list", "--command-config", filepath.Join(dir, login.ClientFile)); code != cli.ExitOK {
		t.Errorf("with the right settings: %s%s", out, errOut)
	}
	for p, want := range map[*process]int{secure: 5, open: 1} {
		stopCleanly(t, p)
		if got := strings.Count(p.errs.String(), "login failed"); got != want {
			t.Errorf("%d lines tell of %d failures: %s", got, want, p.errs)
		}
	}
}
