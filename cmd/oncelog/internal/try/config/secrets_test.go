package config

import (
	"strings"
	"testing"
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
