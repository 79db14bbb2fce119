package avro

import (
	"strings"
	"testing"
)

func fieldOf(attributes string) string {
	return record("R", `{"name":"a",`+attributes+`}`)
}

func decimalOf(attributes string) string {
	return `{"type":"bytes","logicalType":"decimal"` + attributes + `}`
}

// verdicts lists Apache Avro's verdicts on schemas. TestApacheAvro confirms them.
var verdicts = []struct {
	text    string
	stored  string // if it is not the same text
	refused string // a part of the error
}{
	{text: "/* a */ // b\r\n{\"type\": /**/ \"int\", \"p\": \"/* // */\" // c\n}", stored: `{"type":"int","p":"/* // */"}`},
	{text: decimalOf(``)},
	{text: decimalOf(`,"precision":0`)},
	{text: decimalOf(`,"precision":"10"`)},
	{text: decimalOf(`,"precision":2,"scale":-1`)},
	{text: decimalOf(`,"precision":2,"scale":3`)},
	{text: `{"type":"fixed","name":"F","size":1,"logicalType":"decimal","precision":9}`},
	{text: fieldOf(`"type":"int","aliases":["a","b","b"]`), stored: fieldOf(`"type":"int","aliases":["a","b"]`)},
	{text: record("R", id+`,{"name":"a","type":"int","aliases":["id"]}`)},
	{text: fieldOf(`"type":` + enum + `,"default":"C"`)},
	{text: fieldOf(`"type":{"type":"fixed","name":"F","size":2},"default":"x"`)},
	{text: `{"type":"enum","name":"E","symbols":["A","B"],"default":null}`, stored: enum},
	{text: fieldOf(`"type":"int","doc":null`), stored: fieldOf(`"type":"int"`)},
	{text: `{"type":"record","name":"R","namespace":null,"doc":1,"size":1,"fields":[]}`, stored: record("R", "")},
	{text: fieldOf(`"type":"double","default":"0.0"`), stored: fieldOf(`"type":"double","default":0.0`)},
	{text: fieldOf(`"type":"float","default":" 1f"`), stored: fieldOf(`"type":"float","default":1.0`)},
	{text: fieldOf(`"type":"double","default":"-Infinity"`)},
	{text: fieldOf(`"type":["null","int"],"default":1`)},
	{text: `{"type":"record","name":"map","namespace":"a","fields":[{"name":"m","type":["null","a.map"]}]}`},
	{
		text:   record("R", `{"name":"a","type":`+enum+`},{"name":"b","type":{"type":"enum","name":"E","doc":"x","symbols":["A","B"]}}`),
		stored: record("R", `{"name":"a","type":`+enum+`},{"name":"b","type":"E"}`),
	},

	{text: `{"type":"record","name":"R"}`, refused: `"fields" must be an array`},
	{text: `"int" // a`, refused: "goes on after the end"},
	{text: `/* "int"`, refused: "unexpected EOF"},
	{text: `{"type":{"type":"int"}}`, refused: `a string as its "type"`},
	{text: fieldOf(`"doc":"x"`), refused: `the field "a" has no type`},
	{text: record("a-b.R", ""), refused: `the name "a-b" must begin with`},
	{text: record("int", ""), refused: "reserved for a primitive type"},
	{text: `{"type":"enum","name":"E","symbols":["A"],"default":"B"}`, refused: "not one of the symbols"},
	{text: `{"type":"fixed","name":"F","size":"1"}`, refused: `"size" must be`},
	{text: `[["int"]]`, refused: "a union cannot be a branch"},
	{text: fieldOf(`"type":"int","order":"up"`), refused: `"order" must be`},
	{text: fieldOf(`"type":"int","default":1.0`), refused: `the default of the field "a" of "R"`},
	{text: fieldOf(`"type":"double","default":"x"`), refused: `the default of the field "a"`},
	{text: fieldOf(`"type":` + record("S", id) + `,"default":{}`), refused: `the default of the field "a"`},
	{text: fieldOf(`"type":"R","default":{}`), refused: `the default of the field "a"`},
	{text: fieldOf(`"type":` + record("R", "")), refused: "must have one definition"},
	{text: record("R", `{"name":"a","type":`+record("S", id)+`},{"name":"b","type":`+record("S", "")+`}`), refused: "one definition"},
}

func TestVerdictsAndStoredTexts(t *testing.T) {
	for _, test := range verdicts {
		s, err := Parse(test.text, nil, true)
		if err != nil || test.refused != "" {
			if err == nil || test.refused == "" || !strings.Contains(err.Error(), test.refused) {
				t.Errorf("%s: got error %v, want %q", test.text, err, test.refused)
			}
			continue
		}
		want := test.stored
		if want == "" {
			want = test.text
		}
		if got := s.Canonical(); got != want {
			t.Errorf("%s: got %s, want %s", test.text, got, want)
		}
		if parsed(t, want).Identity() != s.Identity() {
			t.Errorf("%s: a lookup with the stored text does not find it", test.text)
		}
	}
}

// A stored Avro schema with invalid names and an invalid default still encodes and decodes records. Only a record that
// needs the default fails.
func TestStoredSchemaWithMistakes(t *testing.T) {
	s, err := Parse(record("a-b", `{"name":"c-d","type":"int","default":"x"}`), nil, false)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := s.Decode(encoded(t, s, `{"c-d":1}`)); err != nil || string(got) != `{"c-d":1}` {
		t.Errorf("got %s, %v", got, err)
	}
	if _, err := s.Encode([]byte(`{}`)); err == nil || !strings.Contains(err.Error(), "its default is not valid") {
		t.Errorf("got error %v, want one about the default", err)
	}
}
