package cli

import "testing"

func TestNoSuchEscapesNames(t *testing.T) {
	for _, c := range []struct{ name, known, want string }{
		{"a\x1b[2J", "mailer", `group a\x1b[2J does not exist; these exist: mailer`},
		{"nosuch", "first\nsecond", `group nosuch does not exist; these exist: first\nsecond`},
		{"billing", "billing\n", `group billing does not exist; did you mean billing\n?`},
	} {
		if got := NoSuch("group", c.name, []string{c.known}); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}
