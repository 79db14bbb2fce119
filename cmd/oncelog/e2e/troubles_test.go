//go:build unix

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/login"
	"github.com/oncelog/oncelog/internal/testing/sweep"
)

// A client with a wrong setting gets one line in the log of dev, however many brokers it tries, and oncelog why gives the same advice.
// Commands with the right settings get none.
func TestAWrongSettingIsNamedInTheLogAndByWhy(t *testing.T) {
	t.Parallel()
	const guess = " --sasl-mechanism PLAIN --sasl-user alice --sasl-password-file PASSWORD"
	for name, c := range sweep.Map("no login", map[string]struct{ dev, client, advice string }{
		"a login that is not expected": {"--brokers 3", guess, "security.protocol=PLAINTEXT in"},
		"the same with processes":      {"--brokers 3 --processes", guess, "security.protocol=PLAINTEXT in"},
		"TLS that is not expected":     {"", "--tls", "security.protocol=PLAINTEXT in"},
		"the same behind a proxy":      {"--faults", "--tls", "security.protocol=PLAINTEXT in"},
		"no TLS":                       {"--tls", "", "security.protocol=SSL in"},
		"no TLS behind a proxy":        {"--tls --user alice:secret --faults", "", "security.protocol=SASL_SSL in"},
		"no login":                     {"--user alice:secret", "", "security.protocol=SASL_PLAINTEXT in"},
		"an unknown CA":                {"--tls", "--tls", "ssl.truststore.location"},
		"an unknown CA behind a proxy": {"--tls --faults", "--tls", "ssl.truststore.location"},
		"a wrong password":             {"--user alice:secret", guess, "sasl.jaas.config"},
	}) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir, password := t.TempDir(), filepath.Join(t.TempDir(), "password")
			if err := os.WriteFile(password, []byte("guess\n"), 0o600); err != nil {
				t.Fatal(err)
			}
			p := start(t, strings.Fields("dev --port 0 --log-dirs "+dir+" "+c.dev)...)
			right := "-b " + p.Bootstrap
			if strings.Contains(c.dev, "--tls") || strings.Contains(c.dev, "--user") {
				right = "--command-config " + filepath.Join(dir, login.ClientFile)
			}
			run := func(command string, succeeds bool) string {
				code, out, errOut := execute(t, "a\n", strings.Fields(strings.Replace(command, "PASSWORD", password, 1))...)
				if (code == cli.ExitOK) != succeeds {
					t.Fatalf("%s: exit %d: %s", command, code, errOut)
				}
				return out
			}
			run("clock -b "+p.Bootstrap, true) // it tries plain text first, to find the page
			for range 2 {
				run("topic list -b "+p.Bootstrap+" "+c.client, false)
			}
			p.errs.awaits(t, `{"time"`, 0)
			if out := run("why "+right, true); strings.Count(out, "  cause ") != 1 || !strings.Contains(out, c.advice) {
				t.Errorf("want one entry with %q:\n%s", c.advice, out)
			}
			stopCleanly(t, p)
			if log := p.errs.String(); strings.Count(log, "login failed") != 1 || !strings.Contains(log, c.advice) {
				t.Errorf("want one line with %q:\n%s", c.advice, log)
			}
		})
	}
}
