package jsonschema

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/internal/testing/sweep"
)

const (
	draft4    = `"$schema":"http://json-schema.org/draft-04/schema#",`
	draft2019 = `"$schema":"https://json-schema.org/draft/2019-09/schema",`
	draft2020 = `"$schema":"https://json-schema.org/draft/2020-12/schema",`
)

func mustParse(t *testing.T, text string, references map[string]string) *Schema {
	t.Helper()
	s, err := Parse(text, references)
	if err == nil {
		err = s.Check()
	}
	if err != nil {
		t.Fatalf("%.200s: %v", text, err)
	}
	return s
}

// expect checks that a schema accepts the valid record, and rejects the invalid one with the given message.
func expect(t *testing.T, s *Schema, valid, invalid, message string) {
	t.Helper()
	if got, err := s.Encode([]byte(valid)); err != nil || string(got) != valid {
		t.Errorf("%s: %s gives %s, %v", s.Canonical(), valid, got, err)
	}
	if _, err := s.Encode([]byte(invalid)); err == nil || !strings.Contains(err.Error(), message) {
		t.Errorf("%s: %s gives the error %v, want %q", s.Canonical(), invalid, err, message)
	}
}

func TestKeywords(t *testing.T) {
	for _, test := range []struct{ keywords, valid, invalid, message string }{
		{`"multipleOf":0.01`, `19.99`, `19.999`, "the record must be a multiple of 0.01"},
		{`"multipleOf":3`, `3e999999999`, `1e999999999`, "multiple of 3"},
		{`"maximum":9007199254740992`, `9007199254740992`, `9007199254740993`, "at most"},
		{`"minimum":-1.5`, `-15e-1`, `-1.51`, "at least -1.5"},
		{`"exclusiveMaximum":0`, `-1e-400`, `-0.0`, "less than 0"},
		{draft4 + `"minimum":0,"exclusiveMinimum":true`, `1`, `0`, "more than 0"},
		{draft4 + `"maximum":0,"exclusiveMaximum":false,"const":5`, `0`, `1`, "at most 0"},
		{`"type":["integer","null"]`, `1.0`, `1.5`, `type ["integer","null"]`},
		{`"enum":[{"a":1,"b":[2]}]`, `{"b":[2.0],"a":1}`, `{"a":1,"b":["2"]}`, "one of"},
		{`"const":null`, `null`, `false`, "must be null"},
		{`"maxLength":2`, `"😀😀"`, `"abc"`, "3 characters"},
		{`"pattern":"^(?!x).*$"`, `"a"`, `"xa"`, "must match"},
		{`"pattern":"^(?!^[-+.]*$)[+-]?0*\\d*\\.?\\d*$"`, `"12.5"`, `"+."`, "must match"},
		{`"pattern":"^[\\u0020-\\u007e]*$"`, `"a"`, `"é"`, "must match"},
		{`"pattern":"^[\\ud83d\\ude00-\\ud83d\\ude4f]$"`, `"😁"`, `"a"`, "must match"},
		{`"pattern":"^.[.]\\.$"`, `"a.."`, `"\r.."`, "must match"},
		{`"pattern":"^(?!x).\\S[\\s]$"`, `"ab\u000b"`, `"a\u000b "`, "must match"},
		{`"pattern":"^\\h\\H$"`, `"\ta"`, `"hH"`, "must match"},
		{`"pattern":"^[a-z&&[^b]]$"`, `1`, `"b]"`, "is not supported"},
		{`"pattern":"^.{1,2048}$"`, `"a"`, `""`, "must match"},
		{`"pattern":"^\\p{Alpha}[\\p{Digit}_]\\P{Upper}\\p{IsGreek}$"`, `"a1bα"`, `"a1Bα"`, "must match"},
		{`"items":{"items":{"type":"string"}}`, `[["a"]]`, `[[],["a",1]]`, `the value at "/1/1"`},
		{`"items":[{"type":"string"}],"additionalItems":false`, `["a"]`, `["a",1]`, `"/1" is not allowed`},
		{draft2020 + `"prefixItems":[{"type":"string"}],"items":{"type":"number"}`, `["a",1]`, `["a","b"]`, `"/1"`},
		{`"uniqueItems":true,"minItems":1`, `[1,"1",true]`, `[1,1.0]`, "repeats"},
		{`"contains":{"const":1}`, `[0,1]`, `[0]`, "at least 1"},
		{draft2020 + `"contains":{"const":1},"minContains":0,"maxContains":1`, `[]`, `[1,1]`, "at most 1"},
		{`"required":["a"],"properties":{"a":{"default":1}}`, `{"a":2}`, `{}`, `the property "a"`},
		{`"patternProperties":{"^(?!x)":{"type":"string"}},"additionalProperties":false`, `{"a":""}`, `{"x":""}`, `"/x" is not allowed`},
		{`"propertyNames":{"maxLength":1},"maxProperties":1`, `{"a":1}`, `{"ab":1}`, "whose name"},
		{`"dependencies":{"a":["b"],"c":{"minProperties":2}}`, `{"a":1,"b":1}`, `{"c":1}`, "minProperties"},
		{draft2019 + `"dependentRequired":{"a":["b"]}`, `{"b":1}`, `{"a":1}`, `the property "b"`},
		{`"oneOf":[{"minimum":1},{"maximum":2}]`, `3`, `2`, "fits 2 branches"},
		{`"anyOf":[{"type":"null"},{"properties":{"a":false}}]`, `null`, `{"a":1}`, `"/a" is not allowed, unless another branch`},
		{`"not":{"type":"string"}`, `1`, `"a"`, `"not"`},
		{`"if":{"minimum":5},"then":{"multipleOf":2},"else":{"const":1}`, `6`, `2`, "must be 1"},
		{draft2020 + `"anyOf":[{"properties":{"a":{"const":1}}},{"properties":{"b":true}}],"unevaluatedProperties":false`,
			`{"a":1,"b":1}`, `{"a":2,"b":1}`, `"/a" is not allowed`},
		{draft2020 + `"allOf":[{"prefixItems":[true]}],"unevaluatedItems":false`, `[1]`, `[1,2]`, `"/1" is not allowed`},
		{`"$ref":"#/$defs/a","maximum":0,"$defs":{"a":{"$ref":"#/definitions/b"}},"definitions":{"b":{"minimum":1}}`, `1`, `0`, "at least"},
		{draft2020 + `"$ref":"#/components/schemas/A","maximum":1,"components":{"schemas":{"A":{"minimum":1}}}`, `1`, `2`, "at most"},
		{`"items":{"$id":"part","items":{"$ref":"#/definitions/a"}},"definitions":{"a":{"const":1}}`, `[[1]]`, `[[2]]`, "must be 1"},
		{draft2020 + `"$id":"http://a.invalid/top","$ref":"list","$defs":{"item":{"$dynamicAnchor":"item","const":1},` +
			`"list":{"$id":"list","items":{"$dynamicRef":"#item"},"$defs":{"any":{"$dynamicAnchor":"item"}}}}`, `[1]`, `[2]`, "must be 1"},
		{`"title":"any"`, `{}`, `{} // note`, "invalid character"},
		{`"title":"any"`, `"é"`, "\"\xe9\"", "UTF-8"},
	} {
		expect(t, mustParse(t, "{"+test.keywords+"}", nil), test.valid, test.invalid, test.message)
	}
}

func TestFormats(t *testing.T) {
	for _, test := range []struct{ draft, format, valid, invalid string }{
		{"", "date-time", "2024-02-29T12:00:00.123+01:00", "yesterday"},
		{"", "date-time", "1998-12-31t23:59:60z", "2024-01-01T12:00:00"},
		{"", "date", "2024-02-29", "2023-02-29"},
		{"", "time", "15:59:60-08:00", "12:00:60Z"},
		{draft4, "email", "a.b+c@example.com", "a"},
		{"", "email", `\"a b\"@[127.0.0.1]`, "a..b@example.com"},
		{"", "hostname", "a-b.example", "a_b"},
		{"", "ipv4", "10.0.0.1", "::1"},
		{"", "ipv6", "::1", "fe80::1%eth0"},
		{"", "uri", "urn:a:b?c=%20#d", "/a"},
		{draft4, "uri", "/a", "a b"},
		{"", "uri-reference", "../a#b", "%zz"},
		{"", "uri-template", "/a/{b,c:1}", "/a/{b"},
		{"", "json-pointer", "/a~1b/0", "a"},
		{"", "relative-json-pointer", "1/a", "/a"},
		{"", "regex", "(?<=a)b", "("},
	} {
		s := mustParse(t, `{`+test.draft+`"format":"`+test.format+`"}`, nil)
		expect(t, s, `"`+test.valid+`"`, `"`+test.invalid+`"`, "must have the format "+test.format)
	}
	for _, unchecked := range []string{`"format":"uuid"`, draft4 + `"format":"date"`, draft2020 + `"format":"date-time"`} {
		if _, err := mustParse(t, "{"+unchecked+"}", nil).Encode([]byte(`"x"`)); err != nil {
			t.Errorf("%s: %v", unchecked, err)
		}
	}
}

func TestRelativeReferences(t *testing.T) {
	s := mustParse(t, `{"$id":"https://example.com/events/alert.json","properties":{"at":{"$ref":"../core/place.json"}}}`,
		map[string]string{
			"../core/place.json": `{"$id":"https://example.com/core/place.json","properties":{"x":{"$ref":"unit.json#/definitions/m"}}}`,
			"unit.json":          `{"definitions":{"m":{"$ref":"#/definitions/n"},"n":{"type":"number"}}}`,
		})
	expect(t, s, `{"at":{"x":1}}`, `{"at":{"x":"1"}}`, `"/at/x" must have the type "number"`)
}

func TestReferencesAreNeverFetched(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("a schema was fetched") }))
	defer server.Close()
	file := filepath.Join(t.TempDir(), "a.json")
	if err := os.WriteFile(file, []byte(`{}`), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, address := range []string{server.URL, "file://" + filepath.ToSlash(file), filepath.ToSlash(file)} {
		for _, keyword := range []string{"$ref", "$dynamicRef"} {
			s, err := Parse(fmt.Sprintf(`{%s%q:%q}`, draft2020, keyword, address), nil)
			if err == nil {
				_, err = s.Encode([]byte(`1`))
			}
			if err == nil || !strings.Contains(err.Error(), "neither the schema nor its references") {
				t.Errorf("%s %s: %v", keyword, address, err)
			}
		}
		expect(t, mustParse(t, fmt.Sprintf(`{"$schema":%q,"const":1}`, address), nil), `1`, `2`, "must be 1")
	}
}

// A JSON Schema with an invalid pattern, keyword value or reference fails Check, but can still be parsed and compared,
// and its records can be read, because a registry can have stored such schemas.
func TestMistakesOfNewSchemas(t *testing.T) {
	for text, want := range map[string]string{
		`{"pattern":"("}`:                        `"(" is not a regular expression`,
		`{"patternProperties":{"[a":{}}}`:        `"[a" is not a regular expression`,
		`{"properties":{"a":{"minLength":"1"}}}`: "#/properties/a: minLength must be a number",
		`{"maxItems":1.5}`:                       "maxItems must be an integer",
		`{"exclusiveMinimum":true}`:              "exclusiveMinimum must be a number",
		`{` + draft4 + `"exclusiveMinimum":1}`:   "exclusiveMinimum must be true or false",
		`{"required":[1]}`:                       "must be a string",
		`{"if":{"$ref":"#/missing"}}`:            "neither",
	} {
		s, err := Parse(text, nil)
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		if err := s.Check(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
		if _, err := s.Decode([]byte(`1`)); err != nil || len(s.Backward(s)) > 0 {
			t.Errorf("%s: %v, %v", text, err, s.Backward(s))
		}
	}
	mustParse(t, `{"pattern":"\\p{javaLowerCase}\\h"}`, nil) // only Java has these
}

func TestLookaheadsCoverProperties(t *testing.T) {
	old := mustParse(t, `{"patternProperties":{"^(?!x)":{"type":"string"}},"additionalProperties":false}`, nil)
	for kind, compatible := range map[string]bool{"string": true, "number": false} {
		next := mustParse(t, `{"properties":{"a":{"type":"`+kind+`"}}}`, nil)
		if found := next.Backward(old); len(found) == 0 != compatible {
			t.Errorf("a property of the type %s: %v", kind, found)
		}
	}
}

// JSON Schema validation fails with an explanatory error when it reaches a limit on branches, recursion, pattern time
// or digits, or an unsupported pattern. An enclosing "not" does not turn that into success.
func TestLimitsOfValidation(t *testing.T) {
	var doubling strings.Builder
	for i := range 60 {
		fmt.Fprintf(&doubling, `"%d":{"anyOf":[{"$ref":"#/$defs/%d"},{"$ref":"#/$defs/%[2]d"}]},`, i, i+1)
	}
	for _, test := range sweep.Slice(1, []struct{ schema, record, want string }{
		{`{"not":{"$ref":"#/$defs/0"},"$defs":{` + doubling.String() + `"60":false}}`, `1`, "too many branches"},
		{`{"not":{"$ref":"#"}}`, `1`, "refer to each other"},
		{`{"not":{"pattern":"^(?=a)(a|aa)+\\1$"}}`, `"` + strings.Repeat("a", 100) + `b"`, "takes more than 2s"},
		{`{"not":{"pattern":"\\p{javaLowerCase}"}}`, `"a"`, "is not supported"},
		{`{"multipleOf":7}`, strings.Repeat("1", 2000), "1000 digits"},
	}) {
		if _, err := mustParse(t, test.schema, nil).Encode([]byte(test.record)); err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%.100s: got %v, want %q", test.schema, err, test.want)
		}
	}
}

func TestLimitsOfSchemas(t *testing.T) {
	longID := `"$id":"http://a.invalid/` + strings.Repeat("a", 100_000) + `/",`
	for text, want := range map[string]string{
		`{"allOf":[` + strings.Repeat(`true,`, maxValues) + `true]}`:                 "at most 100000",
		`{` + longID + `"allOf":[` + strings.Repeat(`{"$id":"b"},`, 1000) + `true]}`: "MB of URLs",
	} {
		if _, err := Parse(text, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.50s: got %.200v, want %q", text, err, want)
		}
	}
}

// Case-insensitive patterns with many wide character ranges, which would take minutes to parse, make validation fail as
// too large and comparison report TOO_COMPLEX. A small such pattern works.
func TestWideRangesWithoutCase(t *testing.T) {
	var wide strings.Builder
	for i := range 20 {
		fmt.Fprintf(&wide, `"(?i)%d%s":{},`, i, strings.Repeat(`[a-\\x{1e000}]`, 1500))
	}
	s := mustParse(t, `{"patternProperties":{`+wide.String()+`"z":{}}}`, nil)
	if _, err := s.Encode([]byte(`{"a":1}`)); err == nil || !strings.Contains(err.Error(), "too large") {
		t.Errorf("got %v, want an error about the size", err)
	}
	if found := mustParse(t, `{"properties":{"a":{}}}`, nil).Backward(s); len(found) != 1 || found[0].Type != "TOO_COMPLEX" {
		t.Errorf("the comparison finds %v", found)
	}
	if err := new(patterns).compile("(?i)(?=a)" + strings.Repeat(`[\W]`, 2000)).err; !errors.Is(err, errLargePatterns) {
		t.Errorf("negated classes: %v", err)
	}
	expect(t, mustParse(t, `{"pattern":"(?i)^[a-zа-я]+$"}`, nil), `"AЯ"`, `"1"`, "must match")
}
