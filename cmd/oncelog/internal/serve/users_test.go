package serve

import (
	"strings"
	"testing"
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
