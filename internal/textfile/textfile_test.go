package textfile

import (
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf8"
)

// scan returns the lines of text, read one byte at a time so that line ends are split across reads.
func scan(text string, maxLine int) (lines []string, err error) {
	s := NewScanner(iotest.OneByteReader(strings.NewReader(text)), maxLine)
	for s.Scan() {
		lines = append(lines, s.Text())
	}
	return lines, s.Err()
}

func TestLinesAreReadAsEditorsSaveThem(t *testing.T) {
	for name, c := range map[string]struct {
		text string
		want []string
	}{
		"LF":                        {"a\nb\n", []string{"a", "b"}},
		"CRLF":                      {"a\r\nb\r\n", []string{"a", "b"}},
		"CR":                        {"a\rb\r", []string{"a", "b"}},
		"no end of the last line":   {"a\nb", []string{"a", "b"}},
		"blank lines are counted":   {"a\n\n\r\nb", []string{"a", "", "", "b"}},
		"byte-order mark":           {"\uFEFFa\r\nb", []string{"a", "b"}},
		"UTF-16 of Windows":         {"\xff\xfe\xfc\x00\r\x00\n\x00\x3d\xd8\x00\xde", []string{"ü", "\U0001F600"}},
		"UTF-16, big end first":     {"\xfe\xff\x00a\x00\n\x67\x71", []string{"a", "東"}},
		"a mark alone":              {"\uFEFF", nil},
		"damaged UTF-16":            {"\xff\xfea\x00\n\x00\x3d\xd8b\x00c", []string{"a", "\uFFFDb\uFFFD"}},
		"a mark inside is text":     {"a\uFEFF\n\uFEFFb", []string{"a\uFEFF", "\uFEFFb"}},
		"nothing":                   {"", nil},
		"as long as a line may be":  {"12345678\r\n12345678\n12345678", []string{"12345678", "12345678", "12345678"}},
		"characters of other lands": {"Müller\n東京", []string{"Müller", "東京"}},
	} {
		if got, err := scan(c.text, 8); err != nil || !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q and %v, want %q", name, got, err, c.want)
		}
	}
}

func TestTextThatCannotBeReadIsNamed(t *testing.T) {
	for name, c := range map[string]struct{ text, want string }{
		"Latin-1":                          {"a\nM\xfcller\n", "line 2: not UTF-8, save the file as UTF-8"},
		"UTF-16 with no mark":              {"a\x00b\x00\n\x00", "line 1: not UTF-8, save the file as UTF-8"},
		"half a mark":                      {"\xff", "line 1: not UTF-8, save the file as UTF-8"},
		"a long line":                      {"a\n123456789\nb\n", "line 2: longer than 8 bytes"},
		"a line longer than all that fits": {"a\nb\n" + strings.Repeat("c", 100), "line 3: longer than 8 bytes"},
	} {
		if got, err := scan(c.text, 8); err == nil || err.Error() != c.want {
			t.Errorf("%s: got %q and %v, want %s", name, got, err, c.want)
		}
	}
	if got := size(64<<20) + ", " + size(4<<10) + ", " + size(1000); got != "64 MB, 4 KB, 1000 bytes" {
		t.Errorf("got %s", got)
	}
}

func TestCleanText(t *testing.T) {
	if got, err := Clean([]byte("\uFEFFM\xfcller\r\n\r\nb")); err != nil || string(got) != "M\xfcller\n\nb" {
		t.Errorf("got %q and %v", got, err)
	}
	if got, err := Clean([]byte("\xff\xfeq\x67q\x67q\x67")); err != nil || string(got) != "東東東" {
		t.Errorf("UTF-16: got %q and %v", got, err)
	}
	if got, err := Clean(nil); len(got) > 0 || err != nil {
		t.Errorf("nothing: got %q and %v", got, err)
	}
}

func TestBytesWithAnEndOfTheirOwn(t *testing.T) {
	s := NewScanner(iotest.OneByteReader(strings.NewReader("\x00a\r\n\xfc--b-c--")), 8)
	s.EndLinesAt("--")
	s.TakeBytes()
	var got []string
	for s.Scan() {
		got = append(got, s.Text())
	}
	if want := []string{"\x00a\r\n\xfc", "b-c"}; s.Err() != nil || !slices.Equal(got, want) {
		t.Errorf("got %q and %v, want %q", got, s.Err(), want)
	}
}

func TestAReadThatFailsIsNoEnd(t *testing.T) {
	s := NewScanner(io.MultiReader(strings.NewReader("a\n"), iotest.ErrReader(io.ErrClosedPipe)), 8)
	for s.Scan() {
	}
	if !errors.Is(s.Err(), io.ErrClosedPipe) || s.Scan() {
		t.Errorf("got %v, want %v", s.Err(), io.ErrClosedPipe)
	}
}

func TestAWholeFileIsPlainText(t *testing.T) {
	for text, want := range map[string]string{
		"\uFEFFa=\\\r\n b\r\rc": "a=\\\n b\n\nc",
		"a\r\xfc":               "line 2: not UTF-8, save the file as UTF-8",
		"12345678901234567":     "the file is longer than 16 bytes",
	} {
		got, err := ReadAll(strings.NewReader(text), 16)
		if err != nil {
			got = []byte(err.Error())
		}
		if string(got) != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

// The decoder returns a few KB at a time, so a search from the start of the line after each read would take minutes.
func TestALongLineIsSearchedOnce(t *testing.T) {
	const length = 1 << 20
	s, searched := NewScanner(strings.NewReader(strings.Repeat("x", length)+"\r\ny"), length), 0
	s.split(func(data []byte, atEOF bool) (int, []byte, error) {
		searched += len(data)
		return splitLine(data, atEOF)
	}, 2)
	if !s.Scan() || len(s.Bytes()) != length || !s.Scan() || s.Text() != "y" || searched > 2*length {
		t.Errorf("searched %d bytes of %d; %v", searched, length, s.Err())
	}
}

type sample struct {
	Offset int64    `json:"offset"`
	Commit bool     `json:"commit"`
	Names  []string `json:"names"`
}

func TestALineHasExactlyOneKnownObject(t *testing.T) {
	for line, want := range map[string]string{
		`{"offset":"7"}`:              `field "offset" must be a whole number`,
		`{"offset":7,"offset":8}`:     `duplicate object member name "offset"`,
		`{"ofset":7}`:                 `unknown field "ofset"`,
		`{"offset":7} {"offset":8}`:   `"{\"offset\":8}" follows the JSON object`,
		`{"offset":7`:                 `the JSON object does not end on its line`,
		`{"commit":true "offset":7}`:  `invalid character '"'`,
		"{\x00\"\x00":                 `invalid character '\x00'`,
		`[{"offset":7}]`:              `a line must be a JSON object`,
		`null`:                        `a line must be a JSON object`,
		` {"offset":7,"names":null}	`: ``,
		"\uFEFF{\"offset\": 7}":       ``,
	} {
		var v sample
		err := DecodeObject([]byte(line), &v)
		if want == "" && (err != nil || v.Offset != 7) || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%s\n got %+v and %v\nwant %s", line, v, err, want)
		}
	}
}

func TestDocumentsAreReadAsEditorsSaveThem(t *testing.T) {
	for text, want := range map[string]string{
		"\uFEFF{\r\n\"offset\": 7,\r\n\r\n\"new\": []}\r\n\r\n": "",
		"{\"offset\": 7}": "",
		"{\r\"commit\": true,\r\"offset\": \"7\"\r}": "line 3: json: cannot unmarshal string",
		"{\r\n\"offset\": 7,\r\n\r\n}\r\n":           "line 4: invalid character '}'",
		"{\n\"offset\": 7,\n":                        "line 2: unexpected end of JSON input",
		"{\"offset\": 7}\n{\"offset\": 8}":           "line 2: invalid character '{' after top-level value",
		"[7]":                                        "line 1: json: cannot unmarshal array",
		"":                                           "line 1: unexpected end of JSON input",
		"{\n\"names\": [\"\xe9\"]}":                  "line 2: not UTF-8, save the file as UTF-8",
		"\x00{\x00}":                                 "line 1: not UTF-8",
	} {
		var got string
		v := sample{}
		if err := DecodeDocument(strings.NewReader(text), 64, &v); err != nil {
			got = err.Error()
		}
		if !strings.HasPrefix(got, want) || want == "" && (got != "" || v.Offset != 7) {
			t.Errorf("%q\n got %s\nwant %s", text, got, want)
		}
	}
}

func FuzzScanner(f *testing.F) {
	f.Add("\uFEFFa\r\n\rb\n\xfc")
	f.Fuzz(func(t *testing.T, text string) {
		lines, err := scan(text, 16)
		if err != nil || !utf8.ValidString(text) { // it may be UTF-16
			return
		}
		want := strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(strings.TrimPrefix(text, "\uFEFF"))
		got := strings.Join(lines, "\n")
		if got != want && got+"\n" != want {
			t.Errorf("%q is read as %q", text, lines)
		}
	})
}
