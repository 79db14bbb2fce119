package search

import (
	"bytes"
	"encoding/base64"
	"math/rand/v2"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/oncelog/oncelog/internal/testing/testseed"
	"github.com/oncelog/oncelog/protocol/record"
)

// selects reports whether the search selects a record: it must pass both the quick check of its encoded bytes and the full match.
func (r *Run) selects(t *testing.T, one *record.Record) bool {
	builder := record.NewBuilder(record.NoProducer())
	builder.Append(*one)
	for decoded, err := range builder.Build().Select(nil, r.matcher.mayMatch) {
		if err != nil {
			t.Fatal(err)
		}
		return r.matches(t.Context(), &partition{topic: new(topic)}, &decoded)
	}
	return false
}

func TestANeedleIsFoundAtEveryPosition(t *testing.T) {
	random := rand.New(rand.NewPCG(testseed.Get(t), 0))
	word := func(size int) string {
		letters := make([]byte, size)
		for i := range letters {
			letters[i] = "aAaAbB@`\x01!"[random.IntN(10)]
		}
		return string(letters)
	}
	for range 20_000 {
		text, query := word(random.IntN(80)), word(1+random.IntN(5))
		if got := newNeedle(query).in([]byte(text)); got != strings.Contains(strings.ToLower(text), strings.ToLower(query)) {
			t.Fatalf("%q in %q: %v", query, text, got)
		}
	}
}

func TestWhatMatches(t *testing.T) {
	const order = `{"id": 9007199254740993, "Customer": {"id": 42, "name": "Ren\u00e9e \"R\" \ud83d\ude00", "a.b": true},
		"items": [{"sku": "pen", "tags": ["red", ""]}, {"sku": "ink", "price": 1.50}], "url": "http:\/\/x", "none": null,
		"payload": "{\"inner\": {\"city\": \"K\\u00f6ln\"}}"}`
	for _, c := range []struct {
		value    string
		yes, not string // queries, separated by |
	}{
		{order, `CUSTOMER|renée "r"|RENÉE|😀|http://x|köln|Ren\u00e9e`, `renee|customers`},
		{order, `id=9007199254740993|id=42|customer.id=42|value.customer.id = 42|$.customer.id=42|"id": 42,|id="42"`,
			`id=9007199254740992|id=4|items.id=42|omer.id=42|key.id=42|customer=42|id=`},
		{order, `sku=INK|items.sku=pen|items[1].sku=ink|items.0.tags=red|items[].sku=ink|tags=|price=1.50|price=1.5|price=1.500|id=42.0`,
			`items[0].sku=ink|sku=pe|items=pen|price=1|price=15|id=420`},
		{order, `a.b=true|customer.a.b=true|none=null|url=http://x|payload.inner.city=KÖLN|name=Renée "R" 😀`, `b=true|value=null|none=`},
		{"dG9rZW4=", `dG9rZW4=|rZW4=|value=dG9rZW4=`, `dG9rZW4==`},
		{"a=b&c=d", `a=b|c=d|=`, `a=d`},
		{`{"id": 5`, `"id": 5`, `id=5`},
		{`INFO {x} {"city":"K\u00f6ln","n":{"id":5}} done`, `köln|city=köln|n.id=5`, `x=|city.id=5`},
		{`{"a":NaN,"id":5}` + "\n" + `{"id":6}` + "\x00", `id=5|id=6|a=nan`, `id=56|a=5`},
		{"\xff\x01\x0bcontentType\x00\x00\x00\x12\"text/plain\"{" + `{"id":5}`, `id=5`, `id=6`},
		{strings.Repeat("[", 5*maxDepth) + `{"id":5}`, `id=5`, `id=6`},
		{"{\"city\":\"K\xf6ln\"}", `KÖLN|city=köln`, `kéln`},
		{"\x00\x00\x00\x00\x00\x00\xa3\x0e", `41742|value=41742`, `4174|value=41743|key=41742`},
		{"\xff\xff\xff\xfe", `-2|value=-2`, `4294967294|value=-3`},
		{"\uFEFF [5, [6]]", `value=5|value=6|1.0=6`, `value=7`},
		{`C:\new`, `c:\new`, "\n"},
		{"\x01\xde\xad\xbe\xef", `DEADBEEF|dead-beef|value=01deadbeef`, `dead|deadbeee`},
		{"ΟΔΥΣΣΕΥΣ @[`{", "οδυσσευς|@[`{", "`{@["},
		{"", `key=ORDER-1|der-|trace-id|trace-id=abc|headers.trace-id=abc|header.trace-id=abc|empty=null|user=7|auth.user=7|value=`,
			`key=order|trace-id=ab|trace=abc|value=null|key=abc`},
		{strings.Repeat("é", window/2-2) + "ÄÖÜ needle", `äöü|Ü NEEDLE`, `äü`},
		{"x" + strings.Repeat("é", window), `xé`, `©|Ã`},
	} {
		one := &record.Record{Key: []byte("order-1"), Value: []byte(c.value), Headers: []record.Header{
			{Key: "trace-id", Value: []byte("abc")}, {Key: "empty"}, {Key: "auth", Value: []byte(`{"user":7}`)},
		}}
		for want, queries := range map[bool]string{true: c.yes, false: c.not} {
			for query := range strings.SplitSeq(queries, "|") {
				r := &Run{matcher: newMatcher(query, nil)}
				if got := r.selects(t, one); got != want {
					t.Errorf("%q in %.30q: %v", query, c.value, got)
				}
			}
		}
	}
}

func TestKeysAreComparedWhole(t *testing.T) {
	for _, c := range []struct {
		stored []byte
		key    string
		want   bool
	}{
		{[]byte("a"), "a", true}, {[]byte("a"), "A", false}, {[]byte("ab"), "a", false}, {[]byte("a"), "61", false},
		{[]byte{1, 0xff}, "01ff", true}, {[]byte{}, "", true}, {nil, "", false},
	} {
		r := &Run{matcher: newMatcher("", &c.key)}
		if got := r.selects(t, &record.Record{Key: c.stored}); got != c.want {
			t.Errorf("key %q and %q: %v", c.stored, c.key, got)
		}
	}
}

func TestALongTextIsCutAroundTheMatch(t *testing.T) {
	pad := strings.Repeat("é", 2000)
	value := []byte(`{"a":"5` + pad + `","id":5,"b":"K\u00f6ln","c":"` + pad + `"}`)
	for query, want := range map[string]string{"id=5": `"id":5`, "köln": `K\u00f6ln`, "": `{"a"`} {
		r := &Run{matcher: newMatcher(query, nil), query: Query{Form: Brief}}
		part := r.partOf(t.Context(), new(topic), content{name: valueName, stored: value, text: value})
		if !part.Cut || len(part.Text) > briefText || !strings.Contains(part.Text, want) || !utf8.ValidString(part.Text) ||
			!bytes.HasPrefix(value[part.From:], []byte(part.Text)) {
			t.Errorf("%q: %+v", query, part)
		}
	}
}

func TestAWholeRecordIsBounded(t *testing.T) {
	one := record.Record{
		Key: bytes.Repeat([]byte{0xff}, wholeText), Value: bytes.Repeat([]byte("v"), wholeText+1), Headers: make([]record.Header, wholeHeaders+7),
	}
	builder := record.NewBuilder(record.NoProducer())
	builder.Append(record.Record{})
	r := &Run{matcher: newMatcher("", nil), query: Query{Form: Whole}}
	got := r.recordOf(t.Context(), &partition{topic: new(topic)}, builder.Build(), &one)
	if len(got.Headers) != wholeHeaders || got.MoreHeaders != 7 {
		t.Errorf("%d headers and %d more", len(got.Headers), got.MoreHeaders)
	}
	for part, stored := range map[*Part][]byte{got.Key: one.Key, got.Value: one.Value} {
		if !part.Cut || len(part.Text) != wholeText || *part.Base64 != base64.StdEncoding.EncodeToString(stored) {
			t.Errorf("%s: cut %v, %d bytes of text, %d of base64", part.Format, part.Cut, len(part.Text), len(*part.Base64))
		}
	}
}

// A search for valid UTF-8 text matches every record whose value contains that text, and no value or query makes the matcher panic.
func FuzzMatch(f *testing.F) {
	f.Add("a.b=1", `{"a":[{"b":1},"\"x\\",{}],"c":"[1, {\"a\":1}]"}`)
	f.Add(`"":`, `"\ud83d"`)
	f.Add("value=1", `"1" `)
	f.Fuzz(func(t *testing.T, query, value string) {
		r := &Run{matcher: newMatcher(query, nil)}
		got := r.selects(t, &record.Record{Value: []byte(value)})
		if !got && utf8.ValidString(query) && strings.Contains(value, query) {
			t.Errorf("%q is not found in %q", query, value)
		}
	})
}
