package schema

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
)

// Backward ends for pairs of Avro or JSON schemas that could take very long or all memory: it reports TOO_COMPLEX for
// huge unions and slow patterns, and no difference for equivalent recursive or large schemas.
func TestLargePairs(t *testing.T) {
	list := func(count int, format string) string {
		var items []string
		for i := range count {
			items = append(items, strings.ReplaceAll(format, "N", fmt.Sprint(i)))
		}
		return strings.Join(items, ",")
	}
	chain := `{"$ref":"#/$defs/0","$defs":{` + list(9000, `"N":{"items":{"$ref":"#/$defs/N0"}},"N0":{}`) + `}}`
	tests := []struct {
		name      string
		kind      Kind
		old, next string
		want      string // the types of the differences
	}{
		{"two large unions", Avro, "[" + list(700, `{"type":"enum","name":"aN","symbols":["x"]}`) + "]",
			"[" + list(700, `{"type":"enum","name":"bN","symbols":["x"]}`) + "]", "TOO_COMPLEX"},
		{"a large oneOf", JSON, `{"oneOf":[` + list(1500, `{"minLength":N}`) + `]}`,
			`{"oneOf":[` + list(1500, `{"maxLength":N}`) + `]}`, "TOO_COMPLEX"},
		{"a schema that is itself", JSON, `{"$ref":"#"}`, `{"$ref":"#"}`, ""},
		{"a schema in all of its branches", JSON, `{"anyOf":[{"$ref":"#"},{"items":{"$ref":"#"}}]}`,
			`{"anyOf":[{"items":{"$ref":"#"}},{"$ref":"#"}],"title":"x"}`, ""},
		{"many definitions", JSON, chain, chain, ""},
		{"a slow expression", JSON, `{"properties":{"` + strings.Repeat("a", 1000) + `":{}}}`,
			`{"patternProperties":{"` + strings.Repeat("(a{0,30}){0,30}", 30) + `b":{}},"additionalProperties":false}`, "TOO_COMPLEX"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			got := Backward(parsed(t, test.kind, test.next), parsed(t, test.kind, test.old))
			if types := typesOf(got); !strings.Contains(types, test.want) || test.want == "" && types != "" {
				t.Errorf("got %.200s, want %q", types, test.want)
			}
		})
	}
}

func TestLargeExpressions(t *testing.T) {
	var patterns strings.Builder
	for i := range 2000 {
		fmt.Fprintf(&patterns, `{"pattern":"(a{0,30}){0,30}|%d"},`, i)
	}
	s := parsed(t, JSON, `{"allOf":[`+patterns.String()+`{}]}`)
	if _, err := s.Encode([]byte(`"a"`)); err == nil || !strings.Contains(err.Error(), "too large") {
		t.Errorf("got error %v, want one about the size", err)
	}
}

func TestBadRecords(t *testing.T) {
	tests := []struct {
		kind         Kind
		text, record string
	}{
		{Avro, `"string"`, "\x7e"},
		{Avro, `{"type":"array","items":"null"}`, "\xfe\xff\xff\xff\xff\xff\xff\xff\x7f"},
		{Avro, `"int"`, "\x02\x02"},
		{JSON, `{}`, "{"},
		{Protobuf, message("int32 id = 1;"), ""},
		{Protobuf, message("int32 id = 1;"), "\x02\x02"},
		{Protobuf, message("int32 id = 1;"), "\xfe\xff\xff\xff\x0f\x00"},
		{Protobuf, message("int32 id = 1;"), "\x00\x0a\x7f"},
	}
	for _, test := range tests {
		if got, err := parsed(t, test.kind, test.text).Decode([]byte(test.record)); err == nil {
			t.Errorf("%s %q: got %.100s, want an error", test.kind, test.record, got)
		}
	}
}

// Mutated schema texts must never cause a panic. Those that still parse are compatible with themselves.
func TestChangedTexts(t *testing.T) {
	seeds := map[Kind]string{
		Avro: record(`{"name":"a","type":["null","order",{"type":"map","values":"long"}],"default":null},` +
			`{"name":"b","type":{"type":"enum","name":"e","symbols":["x","y"],"default":"x"}}`),
		JSON: `{"$defs":{"a":{"enum":[1,"x"]}},"properties":{"b":{"$ref":"#/$defs/a"},"c":{"anyOf":[{"type":"string"},{"$ref":"#"}]}},` +
			`"patternProperties":{"^x":{"maximum":1.5}},"additionalProperties":{"items":[{"const":1}]}}`,
		Protobuf: message(`oneof by { int32 a = 1; Order b = 2; } map<string, E> c = 3 [deprecated = true];
			reserved 4 to 5, 7; enum E { X = 0; }`),
	}
	random := rand.New(rand.NewPCG(1, 2))
	read := map[Kind]int{}
	for _, kind := range []Kind{Avro, JSON, Protobuf} {
		seed := seeds[kind]
		for range 2000 {
			text := []byte(seed)
			for range 1 + random.IntN(3) {
				from, to := random.IntN(len(text)), random.IntN(len(text))
				copy(text[to:], seed[from:min(from+random.IntN(8), len(seed))])
			}
			s, err := ParseStored(kind, string(text), nil)
			if err != nil {
				continue
			}
			read[kind]++
			if found := Backward(s, s); len(found) > 0 {
				t.Errorf("%s is not compatible with itself: %v", text, found)
			}
			if again, err := ParseStored(kind, s.Canonical(), nil); err != nil || again.Canonical() != s.Canonical() {
				t.Errorf("%s: the canonical text %s has another one: %v", text, s.Canonical(), err)
			}
			if got, err := s.Decode([]byte{2, 0, 1, 2}); err == nil && !json.Valid(got) {
				t.Errorf("%s: a record is read as %s, which is not JSON", text, got)
			}
		}
	}
	if len(read) != len(seeds) {
		t.Errorf("no changed text could be read of some kinds: %v", read)
	}
}
