package textfile

import (
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"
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
		"a mark alone":              {"\uFEFF", []string{""}},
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
		"UTF-16 that ends in a unit":       {"\xff\xfea\x00\n\x00b", "line 2: half a character of UTF-16; save the file as UTF-8"},
		"UTF-16 that ends in a pair":       {"\xff\xfe\x3d\xd8", "line 1: half a character of UTF-16; save the file as UTF-8"},
		"UTF-16 with half a pair":          {"\xff\xfe\n\x00\n\x00\x3d\xd8a\x00", "line 3: half a character of UTF-16; save the file as UTF-8"},
		"half a mark":                      {"\xff", "line 1: not UTF-8, save the file as UTF-8"},
		"UTF-16 with no mark":              {"a\x00b\x00\n\x00", "the file is UTF-16, save it as UTF-8"},
		"UTF-16, big end first, no mark":   {"\x00a\x00b\x00\n", "the file is UTF-16, save it as UTF-8"},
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
	if got, err := Clean([]byte("\uFEFFM\xfcller\r\n\r\nb")); err != nil || string(got) != "M\xfcller\n\nb\n" {
		t.Errorf("got %q and %v", got, err)
	}
	if got, err := Clean([]byte("\xff\xfeq\x67q\x67q\x67")); err != nil || string(got) != "東東東\n" {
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

func TestReaderGivesPlainText(t *testing.T) {
	got, err := io.ReadAll(iotest.OneByteReader(NewReader(strings.NewReader("\uFEFFa=\\\r\n  b\r\rc"), 8)))
	if err != nil || string(got) != "a=\\\n  b\n\nc\n" {
		t.Errorf("got %q and %v", got, err)
	}
	if err := iotest.TestReader(NewReader(strings.NewReader("a\r\nb"), 8), []byte("a\nb\n")); err != nil {
		t.Error(err)
	}
	if _, err := io.ReadAll(NewReader(strings.NewReader("a\n\xfc"), 8)); err == nil || !strings.HasPrefix(err.Error(), "line 2: not UTF-8") {
		t.Errorf("got %v, want a word on line 2", err)
	}
}

// A sample has a field of each type that lines hold.
type sample struct {
	Offset    int64             `json:"offset"`
	Partition int32             `json:"partition"`
	Size      uint8             `json:"size"`
	Share     float64           `json:"share"`
	Value     *string           `json:"value"`
	Commit    bool              `json:"commit"`
	Names     []string          `json:"names"`
	Headers   map[string]string `json:"headers"`
	Timestamp time.Time         `json:"timestamp"`
}

func TestObjectsAreExplainedInPlainWords(t *testing.T) {
	for line, want := range map[string]string{
		`{"offset":"7"}`:                       `offset must be a number, not text`,
		`{"offset":true}`:                      `offset must be a number, not true or false`,
		`{"offset":1.5}`:                       `offset must be a whole number, not 1.5`,
		`{"partition":3000000000}`:             `partition must be a whole number from -2147483648 to 2147483647, not 3000000000`,
		`{"size":256}`:                         `size must be a whole number from 0 to 255, not 256`,
		`{"share":"a"}`:                        `share must be a number, not text`,
		`{"value":7}`:                          `value must be text, not a number`,
		`{"commit":"yes"}`:                     `commit must be true or false, not text`,
		`{"names":"a"}`:                        `names must be a list, not text`,
		`{"headers":["a"]}`:                    `headers must be an object, not a list`,
		`{"timestamp":"yesterday"}`:            `yesterday is not a time such as "2006-01-02T15:04:05Z"`,
		`{"ofset":7}`:                          `field "ofset" is not known`,
		`{"offset":7} {"offset":8}`:            `" {\"offset\":8}" follows the JSON object; write each object on a line of its own`,
		`{"offset":7`:                          `the JSON object does not end on its line; write each object on one line`,
		`{"value":"é" "offset":7}`:             `not JSON at column 14: invalid character '"' after object key:value pair`,
		`[{"offset":7}]`:                       `a line must be a JSON object, {"name": value, ...}`,
		`null`:                                 `a line must be a JSON object, {"name": value, ...}`,
		` {"offset":7,"value":null}	`:          ``,
		`{"timestamp":"2024-02-29T00:00:00Z"}`: ``,
	} {
		var got string
		if err := DecodeObject([]byte(line), &sample{}); err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("%s\n got %s\nwant %s", line, got, want)
		}
	}
}

func TestDocumentsAreReadAsEditorsSaveThem(t *testing.T) {
	const maxLine = 64
	for text, want := range map[string]string{
		"\uFEFF{\r\n\"offset\": 7,\r\n\r\n\"new\": []}\r\n\r\n": "",
		"{\"offset\": 7}": "",
		"{\n\"commit\": true,\n\"offset\": \"7\"\n}": "line 3: offset must be a number, not text",
		"{\n\"offset\": 7,\n\n}\n":                   "line 4: not JSON: invalid character '}' looking for beginning of object key string",
		"{\n\"offset\": 7,\n":                        "line 2: the file ends in the middle of the JSON object",
		"{\"offset\": 7}\n{\"offset\": 8}":           "line 2: more text follows the JSON object that begins the file",
		"{\"offset\": 7}\n}":                         "line 2: more text follows the JSON object that begins the file",
		"[7]":                                        "line 1: the JSON must be an object, not a list",
		"":                                           "the file is empty",
		"\n":                                         "the file is empty",
		"{\n\"names\": [\"\xe9\"]}":                  "line 2: not UTF-8, save the file as UTF-8",
		"\x00{\x00}":                                 "the file is UTF-16, save it as UTF-8",
	} {
		var got string
		v := sample{}
		if err := DecodeDocument(strings.NewReader(text), maxLine, &v); err != nil {
			got = err.Error()
		}
		if got != want || want == "" && v.Offset != 7 {
			t.Errorf("%q\n got %s\nwant %s", text, got, want)
		}
	}
}

func FuzzScanner(f *testing.F) {
	f.Add("\uFEFFa\r\n\rb\n\xfc")
	f.Fuzz(func(t *testing.T, text string) {
		lines, err := scan(text, 16)
		if err != nil {
			return
		}
		want := strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(strings.TrimPrefix(text, "\uFEFF"))
		got := strings.Join(lines, "\n")
		if got != want && got+"\n" != want {
			t.Errorf("%q is read as %q", text, lines)
		}
	})
}

func TestLinesOfOtherEditorsAreReadOrExplained(t *testing.T) {
	for line, want := range map[string]string{
		"\uFEFF{\"offset\": 7}": "",
		"{“offset”: 7}":         `not JSON at column 2: invalid character '“'; use plain quotes (") and spaces`,
		"{\x00\"\x00":           "the line has zero bytes, as in UTF-16 or UTF-32; save the file as UTF-8",
	} {
		var got string
		if err := DecodeObject([]byte(line), new(sample)); err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("%q: got %q, want %q", line, got, want)
		}
	}
}
