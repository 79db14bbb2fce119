package protobuf

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/oncelog/oncelog/internal/testing/testseed"
)

// samples lists values of each type, as Decode writes them.
var samples = []struct {
	kind   string
	values []any
}{
	{"int32", []any{0.0, -2147483648.0}},
	{"sint64", []any{"-9223372036854775808", "1"}},
	{"fixed64", []any{"18446744073709551615"}},
	{"bool", []any{true, false}},
	{"float", []any{0.1, "NaN"}},
	{"double", []any{1e300, "-Infinity"}},
	{"string", []any{"", "é\x00\"😀"}},
	{"bytes", []any{"", "AP8="}},
	{"E", []any{"ZERO", "LESS", 99.0}},
	{"google.protobuf.Timestamp", []any{"2024-02-29T00:00:00.005Z"}},
	{"google.protobuf.Int64Value", []any{"0"}},
	{"google.protobuf.Struct", []any{map[string]any{"a": []any{nil, 1.5}}}},
	{"google.protobuf.Any", []any{map[string]any{"@type": "type.googleapis.com/google.protobuf.Int64Value", "value": "7"}}},
}

// A randomFile has messages that are nested in each other, and that can contain each other.
type randomFile struct {
	*rand.Rand
	names  []string
	fields [][]func(into map[string]any, depth int) // for each message, a function for each statement
}

func (f *randomFile) value(message, depth int) map[string]any {
	value := map[string]any{}
	for _, set := range f.fields[message] {
		set(value, depth)
	}
	return value
}

// kind returns the name of a random Protobuf field type, and a function that returns a random JSON value of it.
func (f *randomFile) kind() (string, func(depth int) any) {
	if message := f.IntN(3 * len(f.names)); message < len(f.names) {
		return f.names[message], func(depth int) any { return f.value(message, depth+1) }
	}
	sample := samples[f.IntN(len(samples))]
	return sample.kind, func(int) any { return sample.values[f.IntN(len(sample.values))] }
}

// statement returns the Protobuf text of a random field or oneof with the given field number, and a function that may
// add a random value for it to a JSON object.
func (f *randomFile) statement(number int) (string, func(into map[string]any, depth int)) {
	kind, value := f.kind()
	name := fmt.Sprint("f", number)
	count := func(depth int) int { return f.IntN(max(1, 3-depth)) }
	switch f.IntN(4) {
	case 0:
		return fmt.Sprintf("repeated %s %s = %d;", kind, name, number), func(into map[string]any, depth int) {
			items := []any{}
			for range count(depth) {
				items = append(items, value(depth))
			}
			into[name] = items
		}
	case 1:
		return fmt.Sprintf("map<sint64, %s> %s = %d;", kind, name, number), func(into map[string]any, depth int) {
			entries := map[string]any{}
			for i := range count(depth) {
				entries[fmt.Sprint(-i)] = value(depth)
			}
			into[name] = entries
		}
	}
	text := fmt.Sprintf("optional %s %s = %d;", kind, name, number)
	if f.IntN(2) == 0 {
		text = fmt.Sprintf("oneof o%d { bool g%[1]d = 10%[1]d; %s %s = %[1]d; }", number, kind, name)
	}
	return text, func(into map[string]any, depth int) {
		if count(depth) > 0 {
			into[name] = value(depth)
		}
	}
}

func (f *randomFile) text() string {
	f.names = []string{"A", "A.B", "A.B.C", "A.D", "F"}
	f.fields = make([][]func(map[string]any, int), len(f.names))
	var bodies []any
	for message := range f.names {
		var body strings.Builder
		for _, number := range f.Perm(f.IntN(6)) {
			text, set := f.statement(number + 1)
			body.WriteString(text)
			f.fields[message] = append(f.fields[message], set)
		}
		bodies = append(bodies, body.String())
	}
	return proto3 + `package p; import "google/protobuf/timestamp.proto"; import "google/protobuf/wrappers.proto";
		import "google/protobuf/struct.proto"; import "google/protobuf/any.proto"; enum E { ZERO = 0; LESS = -1; }` +
		fmt.Sprintf("message A { %s message B { %s message C { %s } } message D { %s } } message F { %s }", bodies...)
}

// For random Protobuf schemas, the original, normalized and serialized forms are equivalent, and a record that is
// encoded with any of them decodes to the same value with the canonical text. make protobuf-compare also uses Google's
// library.
func TestRandomRoundTrips(t *testing.T) {
	f := &randomFile{Rand: rand.New(rand.NewPCG(testseed.Get(t), 0))}
	for range 40 {
		s := mustParse(t, f.text(), nil)
		stored := mustParse(t, s.Canonical(), nil)
		for _, form := range []*Schema{s, mustParse(t, s.Normalized(), nil), mustParse(t, s.Formatted("serialized"), nil)} {
			if form.Normalized() != s.Normalized() || len(form.Backward(s)) > 0 {
				t.Fatalf("%s is another schema than %s", form.Canonical(), s.Canonical())
			}
			for message, name := range f.names {
				want := f.value(message, 0)
				got, err := writeAndRead(form, stored, "p."+name, want)
				if diff := cmp.Diff(want, got); err != nil || diff != "" {
					t.Fatalf("%s in %s: %v (-want +got)\n%s", name, form.Canonical(), err, diff)
				}
			}
		}
	}
}

func writeAndRead(writer, reader *Schema, message string, value map[string]any) (got map[string]any, err error) {
	data, err := json.Marshal(value)
	if err != nil {
		return nil, err
	}
	if writer, err = writer.WithMessage(message); err != nil {
		return nil, err
	}
	if data, err = writer.Encode(data); err != nil {
		return nil, err
	}
	if data, err = reader.Decode(data); err != nil {
		return nil, err
	}
	err = json.Unmarshal(data, &got)
	return got, err
}
