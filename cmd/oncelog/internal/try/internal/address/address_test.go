package address

import (
	"slices"
	"strings"
	"testing"
)

func TestParse(t *testing.T) {
	for _, c := range []struct{ text, server, password, relayed string }{
		{"5432", "localhost:5432", "", "7"},
		{"db:5432", "db:5432", "", "127.0.0.1:7"},
		{":6379", "localhost:6379", "", "127.0.0.1:7"},
		{"[::1]:6379", "[::1]:6379", "", "127.0.0.1:7"},
		{"redis://cache", "cache:6379", "", "redis://127.0.0.1:7"},
		{"redis://:pw@cache:1/0\r\n", "cache:1", "pw", "redis://:pw@127.0.0.1:7/0"},
		{"redis://pw@cache", "cache:6379", "pw", "redis://pw@127.0.0.1:7"},
		{"postgres://u:1234#x@db/shop", "db:5432", "1234#x", "postgres://u:1234#x@127.0.0.1:7/shop"},
		{"postgres://db:1/shop?user=a@b", "db:1", "", "postgres://127.0.0.1:7/shop?user=a@b"},
		{"jdbc:postgresql://db/shop?password=p;w", "db:5432", "p;w", "jdbc:postgresql://127.0.0.1:7/shop?password=p;w"},
		{"http://db/?token=pw", "db:80", "pw", "http://127.0.0.1:7/?token=pw"},
		{`host=db password=p\ w`, "db:5432", "p w", `host=127.0.0.1 password=p\ w port=7`},
		{"rediss://localhost/0", "localhost:6379", "", "rediss://localhost:7/0"},
		{"postgres://u:p%40w@db/shop?user=a@b", "db:5432", "p@w", "postgres://u:p%40w@127.0.0.1:7/shop?user=a@b"},
		{"postgres://u:p@w@db/shop", "db:5432", "p@w", "postgres://u:p@w@127.0.0.1:7/shop"},
		{"postgres://u:p/w#@db:1/shop", "db:1", "p/w#", "postgres://u:p/w#@127.0.0.1:7/shop"},
		{"postgresql+psycopg://[::1]/shop", "[::1]:5432", "", "postgresql+psycopg://127.0.0.1:7/shop"},
		{"postgresql:///shop?host=db&password=pw", "db:5432", "pw", "postgresql:///shop?host=127.0.0.1&password=pw&port=7"},
		{"jdbc:mysql://db/shop?user=u&password=pw", "db:3306", "pw", "jdbc:mysql://127.0.0.1:7/shop?user=u&password=pw"},
		{"jdbc:sqlserver://db:1;password=pw;x=y", "db:1", "pw", "jdbc:sqlserver://127.0.0.1:7;password=pw;x=y"},
		{"jdbc:oracle:thin:u/pw@//db/shop", "db:1521", "pw", "jdbc:oracle:thin:u/pw@//127.0.0.1:7/shop"},
		{"host=db dbname=shop", "db:5432", "", "host=127.0.0.1 dbname=shop port=7"},
		{`port = 1 password='a host=b\'' host=db`, "db:1", "a host=b'", `port = 7 password='a host=b\'' host=127.0.0.1`},
		{"Host=db;Port=1;User ID=u;Password=p w;", "db:1", "p w", "Host=127.0.0.1;Port=7;User ID=u;Password=p w;"},
		{"u:p@w:@tcp(db:1)/shop?parseTime=true", "db:1", "p@w:", "u:p@w:@tcp(127.0.0.1:7)/shop?parseTime=true"},
		{"u@tcp(db)/", "db:3306", "", "u@tcp(127.0.0.1:7)/"},
		{"mysql://u:pw@tcp(db:1)/shop", "db:1", "pw", "mysql://u:pw@tcp(127.0.0.1:7)/shop"},
	} {
		v, err := Parse(c.text)
		if err != nil {
			t.Errorf("%s: %v", c.text, err)
			continue
		}
		hasPassword := slices.Contains(v.Passwords, c.password) || c.password == "" && v.Passwords == nil
		if v.Server() != c.server || !hasPassword || v.WithLocalPort(7) != c.relayed {
			t.Errorf("%s: %s, %q, %s; want %s, %q, %s", c.text, v.Server(), v.Passwords, v.WithLocalPort(7), c.server, c.password, c.relayed)
		}
	}
}

func TestErrorsNameTheCauseAndNoPassword(t *testing.T) {
	for text, want := range map[string]error{
		"secret":                                errFormat,
		"dbname=shop password=secret":           errNoHost,
		"host=/run/postgresql password=secret":  errNoHost,
		"postgres://u:secret@/shop":             errNoHost,
		"u:secret@unix(/tmp/mysql.sock)/shop":   errNoHost,
		"sqlite:///secret.db":                   errNoHost,
		"odd://u:secret@db/shop":                errNoPort,
		"db:65536":                              errNoPort,
		"mongodb://u:secret@a:1,b:2/shop":       errSeveral,
		"mongodb+srv://u:secret@example.com/db": errSeveral,
	} {
		if _, err := Parse(text); err != want || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: %v, want %v", text, err, want)
		}
	}
}
