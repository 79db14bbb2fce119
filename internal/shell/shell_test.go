package shell

import "testing"

func TestQuote(t *testing.T) {
	for word, want := range map[string]string{
		"orders:0@6":    "orders:0@6",
		"CN=a,O=b/c_.-": "CN=a,O=b/c_.-",
		"":              "''",
		"=a":            "'=a'",
		"topic:a*":      "'topic:a*'",
		"[::1]:9092":    "'[::1]:9092'",
		"a b":           "'a b'",
		"#a":            "'#a'",
		"a!b":           "'a!b'",
		"~a":            "'~a'",
		"$a":            "'$a'",
		"a\n":           "'a\n'",
		"it's":          `'it'\''s'`,
	} {
		if got := Quote("echo", word); got != "echo "+want {
			t.Errorf("%q: got %s, want echo %s", word, got, want)
		}
	}
}

func TestArgumentsWithALeadingDash(t *testing.T) {
	for got, want := range map[string]string{
		Argument("pay-1"):                                "pay-1",
		Argument("a b", "-b", "host:1"):                  "'a b' -b host:1",
		Argument("-x"):                                   "-- -x",
		Argument("-a b", "-b", "host:1"):                 "-b host:1 -- '-a b'",
		Arguments([]string{"-bob", "read"}, "--literal"): "--literal -- -bob read",
	} {
		if got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
