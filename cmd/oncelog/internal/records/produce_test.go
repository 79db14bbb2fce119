package records

import "testing"

func TestValueJSONIsNoTombstone(t *testing.T) {
	t.Parallel()
	const alone, both = `{"value_json": {"a": 1}}`, `{"value": "bytes", "value_json": {"a":1}}`
	for _, test := range []struct{ schema, line, want string }{{"", alone, `{"a":1}`}, {"", both, "bytes"}, {"latest", both, `{"a":1}`}} {
		flags := produceFlags{input: "json", schema: test.schema}
		if r, err := flags.record("t", []byte(test.line)); err != nil || string(r.Value) != test.want {
			t.Errorf("%s with --schema %q: %v, %v; want the value %s", test.line, test.schema, r, err, test.want)
		}
	}
}
