package settings

import (
	"encoding/base64"
	"os"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"
)

// ReadProperties accepts the irregularities that editors put into files, such as continued lines, CRLF, byte-order
// marks and escapes. It rejects settings in other encodings and malformed escapes with an error that explains the
// cause.
func TestReadPropertiesAsPeopleSaveThem(t *testing.T) {
	listeners := map[string]string{"listeners": "PLAINTEXT://:1,CONTROLLER://:2", "node.id": "7"}
	for name, c := range map[string]struct {
		file string
		want map[string]string
	}{
		"a list over lines":              {"listeners=PLAINTEXT://:1,\\\n  CONTROLLER://:2\nnode.id=7\n", listeners},
		"the same with CRLF":             {"listeners=PLAINTEXT://:1,\\\r\n  CONTROLLER://:2\r\nnode.id=7\r\n", listeners},
		"the same with CR":               {"listeners=PLAINTEXT://:1,\\\r  CONTROLLER://:2\rnode.id=7", listeners},
		"byte-order mark":                {"\uFEFFlisteners=PLAINTEXT://:1,CONTROLLER://:2\nnode.id=7", listeners},
		"a character beyond the \\uffff": {`broker.rack=\ud83d\ude00`, map[string]string{"broker.rack": "😀"}},
		"a backslash at the very end":    {`log.dirs=/data\`, map[string]string{"log.dirs": "/data"}},
		"UTF-8":                          {"log.dirs=/data/Müller", map[string]string{"log.dirs": "/data/Müller"}},
		"a comment in Latin-1":           {"# M\xfcller\nnode.id=7", map[string]string{"node.id": "7"}},
		"an escaped separator":           {`a\=b\:c = d=e`, map[string]string{"a=b:c": "d=e"}},
		"UTF-16":                         {"\xff\xfea\x00=\x00\xfc\x00", map[string]string{"a": "ü"}},
		"nothing":                        {"", map[string]string{}},
	} {
		got, err := ReadProperties(strings.NewReader(c.file))
		if err != nil {
			t.Errorf("%s: %v", name, err)
		} else if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("%s:\n%s", name, diff)
		}
	}
	for file, want := range map[string]string{
		"node.id=1\r\nlog.dirs=/data/M\xfcller\r\n": "line 2: not UTF-8, save the file as UTF-8",
		"a=1,\\\n2,\\\n\xfc":                        "line 3: not UTF-8, save the file as UTF-8",
		"n\x00o\x00d\x00e\x00":                      "line 1: not UTF-8, save the file as UTF-8",
		"a=1\nlog.dirs=C:\\users":                   `line 2: log.dirs: \u must be followed by four hexadecimal digits; write a backslash as \\`,
	} {
		if got, err := ReadProperties(strings.NewReader(file)); err == nil || err.Error() != want {
			t.Errorf("%q: got %q and %v, want %s", file, got, err, want)
		}
	}
}

// ReadProperties parses or rejects generated files exactly as Java 17 did. java.txt records Java's results, made with:
// java testdata/properties/Load.java 400.
func TestReadPropertiesAsJavaDoes(t *testing.T) {
	recorded, err := os.ReadFile("testdata/properties/java.txt")
	if err != nil {
		t.Fatal(err)
	}
	decode := func(s string) string {
		b, err := base64.StdEncoding.DecodeString(s)
		if err != nil {
			t.Fatal(err)
		}
		return string(b)
	}
	for line := range strings.Lines(string(recorded)) {
		file, pairs, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		file = decode(file)
		got, err := ReadProperties(strings.NewReader(file))
		if refused := pairs == "refused"; refused || err != nil {
			if refused != (err != nil) {
				t.Errorf("%q: got %v, Java: %s", file, err, pairs)
			}
			continue
		}
		want := map[string]string{}
		for pair := range strings.SplitSeq(strings.TrimSuffix(pairs, ","), ",") {
			name, value, _ := strings.Cut(pair, ":")
			want[decode(name)] = decode(value)
		}
		delete(want, "") // Java reads a lone trailing backslash as a property with an empty name; oncelog ignores it
		delete(got, "")
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%q (-Java +got):\n%s", file, diff)
		}
	}
}

func FuzzReadProperties(f *testing.F) {
	f.Add("a=b,\\\r\n  c\n\\u00e9:\\ud83d\\")
	f.Fuzz(func(t *testing.T, file string) {
		found, err := ReadProperties(strings.NewReader(file))
		for name, value := range found {
			if err != nil || !utf8.ValidString(name+value) {
				t.Errorf("%q: %q, %v", name, value, err)
			}
		}
	})
}

func TestFormattedPropertiesAreRead(t *testing.T) {
	for name, value := range map[string]string{"ssl.keystore.key": "-----BEGIN\n a=b\r\n", "a:b = c#!\\": ` \x"é` + "\t\f ", "empty": ""} {
		got, err := ReadProperties(strings.NewReader(FormatProperty(name, value) + "\n"))
		if diff := cmp.Diff(map[string]string{name: value}, got); err != nil || diff != "" {
			t.Errorf("%q: %v\n%s", name, err, diff)
		}
	}
}
