package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/login"
)

// With oncelog dev --tls or --user, commands connect with the client settings that dev provides, under Java's or
// librdkafka's names, and a client without TLS and credentials is rejected.
func TestDevAcceptsOnlyLogins(t *testing.T) {
	t.Parallel()
	for name, flags := range map[string][]string{
		"TLS and users": {"--tls", "--user", `alice:s"e\cret`, "--user", "bob:b"},
		"TLS":           {"--tls"},
		"users":         {"--user", "alice:secret"},
		"with faults":   {"--tls", "--user", "alice:secret", "--faults", "--brokers", "3"},
		"processes":     {"--tls", "--user", "alice:secret", "--acl", "--brokers", "3", "--processes"},
		"behind faults": {"--tls", "--brokers", "3", "--processes", "--faults"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			dev := start(t, append([]string{"dev", "--port", "0", "--console-port", "0", "--log-dirs", dir, "--topic", "orders"}, flags...)...)
			list := func(args ...string) (int, string) {
				code, out, errOut := execute(t, "", append([]string{"topic", "list", "--timeout", "1m"}, args...)...)
				return code, out + errOut
			}
			if code, out := list("--command-config", filepath.Join(dir, login.ClientFile)); code != cli.ExitOK || !strings.Contains(out, "orders") {
				t.Errorf("with the file of Java's names: exit %d, %s", code, out)
			}
			var properties strings.Builder
			for key, value := range dev.Client {
				properties.WriteString(key + "=" + strings.ReplaceAll(value, `\`, `\\`) + "\n")
			}
			librdkafka := filepath.Join(t.TempDir(), "librdkafka.properties")
			if err := os.WriteFile(librdkafka, []byte(properties.String()), 0o600); err != nil {
				t.Fatal(err)
			}
			if code, out := list("--command-config", librdkafka); code != cli.ExitOK || !strings.Contains(out, "orders") {
				t.Errorf("with librdkafka's names: exit %d, %s", code, out)
			}
			if code, out := list("-b", dev.Bootstrap); code == cli.ExitOK {
				t.Errorf("a client without TLS and login got in: %s", out)
			}
		})
	}
}
