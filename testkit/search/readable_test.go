package search

import (
	"compress/gzip"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/oncelog/oncelog/internal/testing/testseed"
	"github.com/oncelog/oncelog/protocol/record"
)

func TestWhatIsFoundCanBeRead(t *testing.T) {
	for _, c := range []struct{ stored, query, want string }{
		{`{"n":"M\u00fcller \u738b \ud83d\ude00 \/"}`, "müller", `[escapes] {"n":"Müller 王 😀 /"}`},
		{`{"p":"{\"n\":\"K\\u00f6ln \\ud83d\\ude00\"}"}`, "p.n=köln 😀", `[escapes] {"p":"{\"n\":\"Köln 😀\"}"}`},
		{`INFO {"n":"K\u00f6ln"}`, "köln", `[escapes] INFO {"n":"Köln"}`},
		{`{"n":"\u0022\u005c\u000a\u202e\ud83d C:\\u00fc"}`, "", ""},
		{"\x00\x00\x00\x00\x00\x00\x12\x67", "value=4711", "[int64] 4711"},
		{"\x00\x00\x00\x00\x02\xfa\xf0\x80", "50000000", "[int64] 50000000"},
		{"\xff\xff\xff\xfe", "", "[int32] -2"},
		{"\x00A\x00B", "", "[int32] 4259906"},
		{"\x00A\x00B", "ab", "[UTF-16] AB"},
		{"K\xf6ln", "köln", "[Latin-1] Köln"},
		{"K\xf6ln", "1274440814", "[int32] 1274440814"},
		{"abcd", "", ""},
		{"\xde\xad\xbe\xef\xfe", "", ""},
		{compressed(t, gzip.NewWriter, `{"n":"\u00fc"}`), "n=ü", `[gzip escapes] {"n":"ü"}`},
		{compressed(t, gzip.NewWriter, inUTF16(binary.LittleEndian, "hello")), "hello", "[gzip UTF-16] hello"},
	} {
		r := &Run{matcher: newMatcher(c.query, nil), query: Query{Form: Brief}}
		part := r.partOf(t.Context(), new(topic), r.contentOf(t.Context(), new(topic), valueName, []byte(c.stored), nil, true))
		got := ""
		if part.Readable != nil {
			got = fmt.Sprint(part.Readable.Steps, " ", part.Readable.Text)
		}
		if found := r.selects(t, &record.Record{Value: []byte(c.stored)}); !found || got != c.want || part.Error != "" {
			t.Errorf("%q in %q: found %v, shown as %q, error %q; want %q", c.query, c.stored, found, got, part.Error, c.want)
		}
		if part.Text != c.stored && part.Text != fmt.Sprintf("%x", c.stored) {
			t.Errorf("the text of %q has become %q", c.stored, part.Text)
		}
	}
}

func TestUnescapedJSONKeepsItsValue(t *testing.T) {
	random := rand.New(rand.NewPCG(testseed.Get(t), 0))
	pieces := []string{`\`, `"`, "/", "u00fc", "ü", "王", "😀", "\n", "\u202e", " "}
	for range 5000 {
		value, text := "", `"`
		for range random.IntN(8) {
			value += pieces[random.IntN(len(pieces))]
		}
		for _, unit := range utf16.Encode([]rune(value)) {
			switch {
			case unit < ' ' || unit > '~' || random.IntN(8) == 0:
				text += fmt.Sprintf(`\u%04x`, unit)
			case strings.ContainsRune(`\"/`, rune(unit)):
				text += `\` + string(rune(unit))
			default:
				text += string(rune(unit))
			}
		}
		var got string
		plain := withoutEscapes([]byte(text + `"`))
		if err := json.Unmarshal(plain, &got); err != nil || got != value || strings.Count(string(plain), "😀") != strings.Count(value, "😀") {
			t.Fatalf(`%s" becomes %s: %v`, text, plain, err)
		}
	}
}

func TestTermsAndSpellings(t *testing.T) {
	const order = `{"customer":{"id":42,"name":"Ada King"},"gift":true,"note":"a b=c","op":"=1"}`
	for _, c := range []struct{ value, yes, not string }{
		{order, `customer.id=42 gift=true|customer.id==42|id == 42  gift = true|name=Ada King gift=true|note="a b=c" id=42`,
			`customer.id=42 gift=false|id=4 gift=true|id==4|name=Ada gift=true|id=42 gift|id>41|id!=41`},
		{order, `key=order-1 trace=7 id=42|note=a b=c|op==1`, `key=order-1 trace=8 id=42|key=order trace=7`},
		{compressed(t, gzip.NewWriter, order), `trace=7 id=42`, `trace=7 id=43`},
		{"x=1 y=2", "x=1 y=2", "x=1 y=3"},
		{`{"n":"İpek"}`, "ipek|IPEK|n=ipek|İPEK", "n=ipe|apek"},
		{`{"n":"\u0130pek"}`, "ipek|n=ipek| ipek ", " pek"},
		{"{\"n\":\"Mu\u0308ller\"}", "müller|n=MÜLLER|mu| müller ", "möller"},
		{`{"n":"Müller"}`, "mu\u0308ller|n=Mu\u0308ller", "muller"},
		{`{"id":"ord-10"}`, " ord-10 |ord-10\n| ord-1|rd-10 | order-1 ", "ord-1 | rd-10|  "},
	} {
		one := &record.Record{Key: []byte("order-1"), Value: []byte(c.value), Headers: []record.Header{{Key: "trace", Value: []byte("7")}}}
		for want, queries := range map[bool]string{true: c.yes, false: c.not} {
			for query := range strings.SplitSeq(queries, "|") {
				if got := (&Run{matcher: newMatcher(query, nil)}).selects(t, one); got != want {
					t.Errorf("%q in %.30q: %v", query, c.value, got)
				}
			}
		}
	}
}

func TestHowAQueryIsRead(t *testing.T) {
	for query, want := range map[string]string{
		"total>490":      `the text "total>490". The only comparison is field=value.`,
		"total>=490":     `the field "total>" with the value "490", or as text. The only comparison`,
		"customer.id:42": `the text "customer.id:42". To compare a field, write field=value.`,
		"ord-104*":       `the text "ord-104*". There are no wildcards`,
		"a==1 AND b='2'": `the field "a" with the value "1 AND" and the field "b" with the value "2", or as text.`,
		`"id": 42,`:      `the field "id" with the value "42", or as text.`,
	} {
		if got := describeQuery(query); !strings.Contains(got, want) {
			t.Errorf("%s: %s", query, got)
		}
	}
}

// No value or query makes the readable form panic, and JSON stays valid.
func FuzzReadable(f *testing.F) {
	f.Add(" a=1 b==2 ", `{"a":"{\"b\":\"\\ud83d\\ude00\"}","c":"\u00fc"}`)
	f.Add("\xff ", `"{\"\\u00fc\\u`)
	f.Fuzz(func(t *testing.T, query, value string) {
		r := &Run{matcher: newMatcher(query, nil)}
		r.selects(t, &record.Record{Value: []byte(value)})
		form := r.readable(t.Context(), new(topic), &content{name: valueName, stored: []byte(value), text: []byte(value)})
		if json.Valid([]byte(value)) && !json.Valid(form.text) {
			t.Errorf("%q becomes %q", value, form.text)
		}
	})
}
