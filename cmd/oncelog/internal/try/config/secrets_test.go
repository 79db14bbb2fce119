package config

import (
	"bytes"
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/login"
)

func TestPasswordsAreMasked(t *testing.T) {
	for _, c := range []struct{ value, text, want string }{
		{"postgres://u:p%40ssword@db/shop", "p@ssword or p%40ssword", "*** or ***"},
		{"postgres://shop:shop@db/shop", "PGPASSWORD=shop psql -U shop //shop:shop@db", "PGPASSWORD=*** psql -U shop //shop:***@db"},
		{"root:pw@tcp(db)/shop", "mysql -ppw; pwd", "mysql -p***; pwd"},
		{"host=db password=orders", `topic orders, "password": "orders"`, `topic orders, "password": "***"`},
	} {
		t.Setenv("DB", c.value)
		before := c.text + " " + c.value
		s := Settings{Uses: []string{"DB"}, Inputs: []string{"orders"}, Before: before}
		if err := s.Resolve(nil); err != nil {
			t.Fatal(err)
		}
		if got := s.Secrets.Hide(c.text); got != c.want {
			t.Errorf("%s: %s, want %s", c.value, got, c.want)
		}
		if s.Secrets.Hide(s.Before) != s.Before || strings.Contains(s.Before, c.value) || s.Unfold(s.Before) != before {
			t.Errorf("%s is stored as %s, and run as %s", before, s.Before, s.Unfold(s.Before))
		}
	}
}

func TestThePasswordsOfURLsAreNotStored(t *testing.T) {
	t.Setenv("SHOP_PASSWORD", "x")
	for _, c := range []struct{ command, users, passwords string }{
		{"true postgres://app:secret@host/db", "app@host", "secret"},
		{`psql "postgres://app:p%40ss-word@host:5432/db_1" -f a.sql && PGPASSWORD=p@ss-word psql`, "app@host", "p%40ss-word"},
		{"psql postgres://app:'p$ss!'@host", "app@host", "'p$ss!'"},
		{"psql postgres://app:$ecret@host", "app@host", "$ecret"},
		{"redis-cli -u redis://:ab@localhost flushdb", "localhost", "ab"},
		{"run 'jdbc:postgresql://host/db?user=app&password=secret'", "host", "secret"},
		{"mongosh mongodb+srv://app:secret@a.example,b.example/db", "app@a.example,b.example", "secret"},
		{"cp x://a:long-secret@h y://a:password@h z://b:password@h", "a@h a@h-2", "long-secret password"},
		{`psql "postgres://app:$SHOP_PASSWORD@host" x://a:${SHOP_PASSWORD}@h y://a:{password}@h http://localhost:80/a?to=a@b`, "", ""},
	} {
		s := Settings{Program: []string{"app", c.command}, Before: c.command, Effects: []string{c.command}}
		err := s.Resolve(nil)
		text, failed := json.Marshal(s)
		var stored Settings
		if err := errors.Join(err, failed, json.Unmarshal(text, &stored)); err != nil {
			t.Fatal(err)
		}
		var given []login.User
		for i, password := range strings.Fields(c.passwords) {
			given = append(given, login.User{Name: strings.Fields(c.users)[i], Password: password})
			if bytes.Contains(text, []byte(password+"@")) || bytes.Contains(text, []byte("="+password)) || bytes.Contains(text, []byte("p@ss")) {
				t.Errorf("%s is stored in %s", password, text)
			}
		}
		if err := errors.Join(stored.SetPasswords(given), stored.Reopen(nil)); err != nil || len(stored.URLLogins) != len(given) {
			t.Errorf("%s needs %v: %v", c.command, stored.URLLogins, err)
		}
		for _, command := range stored.commands() {
			if got := stored.Unfold(*command); got != c.command {
				t.Errorf("%s is stored as %s, and repeated as %s", c.command, *command, got)
			}
		}
	}
}

func TestOtherPasswordsThatTheProgramGetsAreMasked(t *testing.T) {
	t.Setenv("SHOP_URL", "postgres://app:open-sesame@host/db")
	s := Settings{Program: []string{"app", "--password=wonderland"}}
	s.Users = []login.User{{Name: "alice", Password: "wonderland"}}
	if err := s.Resolve(nil); err != nil {
		t.Fatal(err)
	}
	if got := s.Secrets.Hide("open-sesame, wonderland"); got != "***, ***" || strings.Contains(s.Program[1], "wonderland") {
		t.Errorf("the output is stored as %q, and the program as %q", got, s.Program)
	}
}
