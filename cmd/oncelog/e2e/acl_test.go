package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/login"
)

// With dev --acl, a user is denied until oncelog why has named the missing permission and the suggested command has been run.
func TestWhyNamesThePermissionToGrant(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	dev := start(t, "dev", "--port", "0", "--console-port", "0", "--log-dirs", dir, "--topic", "orders", "--acl", "--user", "alice:one", "--user", "bob:two")
	alice, bob := filepath.Join(dir, login.ClientFile), filepath.Join(t.TempDir(), "bob.properties")
	text, err := os.ReadFile(alice)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(bob, []byte(strings.NewReplacer("alice", "bob", `"one"`, `"two"`).Replace(string(text))), 0o600); err != nil {
		t.Fatal(err)
	}
	run := func(want int, as, stdin string, args ...string) string {
		t.Helper()
		code, out, errOut := execute(t, stdin, append(args, "--command-config", as)...)
		if code != want {
			t.Errorf("%q: exit %d, want %d: %s%s", args, code, want, out, errOut)
		}
		return out + errOut
	}
	for range 3 { // for a producer id, to find the topic, and to write to it
		run(cli.ExitFailed, bob, "v\n", "produce", "orders")
		told := run(cli.ExitOK, alice, "", "why", "--console", strings.TrimPrefix(dev.HTTP, "http://"), "-n", "1")
		_, command, ok := strings.Cut(told, "oncelog acl add ")
		if !ok {
			t.Fatalf("why names no permission to grant: %s", told)
		}
		command, _, _ = strings.Cut(command, "\n")
		run(cli.ExitOK, alice, "", append([]string{"acl", "add"}, strings.Fields(command)...)...)
	}
	run(cli.ExitOK, bob, "v\n", "produce", "orders")
	if got := run(cli.ExitOK, alice, "", "acl", "list"); !strings.Contains(got, "write") || !strings.Contains(got, "topic:orders") {
		t.Errorf("acl list: %s", got)
	}
	run(cli.ExitOK, alice, "", "acl", "remove", "bob", "write", "topic:orders")
	run(cli.ExitFailed, bob, "v\n", "produce", "orders")
	run(cli.ExitFailed, alice, "", "acl", "remove", "bob", "write", "topic:orders")
}
