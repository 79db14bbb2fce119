package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/login"
)

func TestUsersOfStorageFormat(t *testing.T) {
	got, err := parseUsers([]string{`SCRAM-SHA-256=[name="admin",iterations=8192,password="admin-secret"]`, "SCRAM-SHA-512=[name=a,password=b]"})
	want := []newUser{{mechanism: "SCRAM-SHA-256", name: "admin", password: "admin-secret", iterations: 8192}, {mechanism: "SCRAM-SHA-512", name: "a", password: "b", iterations: 8192}}
	if err != nil || len(got) != 2 || got[0] != want[0] || got[1] != want[1] {
		t.Errorf("%+v, %v", got, err)
	}
	salted, err := parseUsers([]string{`SCRAM-SHA-256=[name=a,salt="c2FsdA==",saltedpassword="a2V5",iterations=4096]`, "SCRAM-SHA-256=[name=b,password=b,salt=c2FsdA==]"})
	if err != nil || len(salted) != 2 || salted[0].salt != "salt" || salted[0].salted != "key" || salted[1].salt != "salt" || salted[1].password != "b" {
		t.Errorf("%+v, %v", salted, err)
	}
	quoted, err := parseUsers([]string{`SCRAM-SHA-256=[name=a,iterations="4096",password=b"]`})
	if err != nil || quoted[0].iterations != 4096 || quoted[0].password != `b"` {
		t.Errorf("%+v, %v", quoted, err)
	}
	for _, wrong := range []string{"SCRAM-SHA-256=[name=a,saltedpassword=a2V5]", "SCRAM-SHA-256=[name=a,salt=c2FsdA==]", "", "PLAIN=[name=a,password=secret]", "SCRAM-SHA-256=[name=a]", "SCRAM-SHA-256=[password=secret]", "SCRAM-SHA-256=name=a,password=secret", "SCRAM-SHA-256=[name=a,password=secret,iterations=1]", "SCRAM-SHA-256=[name=a,secret=secret]"} {
		if users, err := parseUsers([]string{wrong}); err == nil || strings.Contains(err.Error(), "=secret") {
			t.Errorf("%q: %+v, %v", wrong, users, err)
		}
	}
}

// The client settings that oncelog dev --tls prints list all brokers in each client's syntax and name the CA file by
// its absolute path, so that they can be pasted into a client that runs in another directory.
func TestSettingsAreReadyToPaste(t *testing.T) {
	t.Chdir(t.TempDir())
	s := devSecurity{Setup: login.Setup{TLS: true, Users: []login.User{{Name: "alice", Password: "secret"}}}}
	if err := s.Open("data"); err != nil {
		t.Fatal(err)
	}
	var text strings.Builder
	s.write(&text, "localhost:1,localhost:2")
	for _, want := range []string{`kgo.SeedBrokers("localhost:1", "localhost:2"),`, `brokers: ["localhost:1", "localhost:2"],`, "bootstrap.servers=localhost:1,localhost:2\n"} {
		if !strings.Contains(text.String(), want) {
			t.Errorf("no %s in\n%s", want, &text)
		}
	}
	if ca := s.client("localhost:1")["ssl.ca.location"]; !filepath.IsAbs(ca) || strings.Count(text.String(), ca) != 4 {
		t.Errorf("the file %s is not in each client's settings:\n%s", ca, &text)
	}
}

// With oncelog dev --tls or --user, commands connect with the client settings that dev provides, under Java's or
// librdkafka's names, and a client without TLS and credentials is rejected.
func TestDevAcceptsOnlyLogins(t *testing.T) {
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
			if code, out := list("--command-config", filepath.Join(dir, login.ClientFile)); code != exitOK || !strings.Contains(out, "orders") {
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
			if code, out := list("--command-config", librdkafka); code != exitOK || !strings.Contains(out, "orders") {
				t.Errorf("with librdkafka's names: exit %d, %s", code, out)
			}
			if code, out := list("-b", dev.Bootstrap); code == exitOK {
				t.Errorf("a client without TLS and login got in: %s", out)
			}
		})
	}
}
