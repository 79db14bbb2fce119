package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/login"
)

// With dev --acl, a user is denied until oncelog why has named the missing permission and the suggested command has been run.
func TestWhyNamesThePermissionToGrant(t *testing.T) {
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
		run(exitFailed, bob, "v\n", "produce", "orders")
		told := run(exitOK, alice, "", "why", "--console", strings.TrimPrefix(dev.HTTP, "http://"), "-n", "1")
		_, command, ok := strings.Cut(told, "oncelog acl add ")
		if !ok {
			t.Fatalf("why names no permission to grant: %s", told)
		}
		run(exitOK, alice, "", append([]string{"acl", "add"}, strings.Fields(command)...)...)
	}
	run(exitOK, bob, "v\n", "produce", "orders")
	if got := run(exitOK, alice, "", "acl", "list"); !strings.Contains(got, "write") || !strings.Contains(got, "topic:orders") {
		t.Errorf("acl list: %s", got)
	}
	run(exitOK, alice, "", "acl", "remove", "bob", "write", "topic:orders")
	run(exitFailed, bob, "v\n", "produce", "orders")
	run(exitFailed, alice, "", "acl", "remove", "bob", "write", "topic:orders")
}

func TestPermissionsAreSpelledOut(t *testing.T) {
	for args, want := range map[string]string{
		"alice read table:a":     "a resource must be topic:NAME",
		"alice fly topic:a":      "a topic has the operations all, read, write",
		"alice write group:a":    "a group has the operations all, read, delete",
		"alice read topic:":      "the name of the resource is empty",
		"alice alter cluster:me": "kafka-cluster",
	} {
		if _, err := new(aclFlags).rules(strings.Fields(args)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", args, err, want)
		}
	}
}
