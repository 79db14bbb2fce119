package avro

import (
	"slices"
	"testing"

	"github.com/oncelog/oncelog/internal/schema/ordered"
	"github.com/oncelog/oncelog/internal/testing/testseed"
)

// shows reports whether got, the output of Decode, equals the generated value want, except that got may omit the
// objects that name a union's branch.
func (g *generator) shows(got, want *ordered.Value) bool {
	if g.wrappers[want] && g.shows(got, want.Members[0].Value) {
		return true
	}
	return got.Kind == want.Kind && got.Content == want.Content && slices.EqualFunc(got.Items, want.Items, g.shows) &&
		slices.EqualFunc(got.Members, want.Members, func(a, b ordered.Member) bool { return a.Key == b.Key && g.shows(a.Value, b.Value) })
}

// A trial is a random schema with values.
type trial struct {
	*generator
	text    string
	schema  *Schema
	samples []sample
}

func newTrial(t *testing.T, seed uint64, number int) trial {
	t.Helper()
	g := newGenerator(seed, number)
	root := pick(g, g.record, g.record, g.shape, func(depth int) shape { return g.union(depth, g.record(depth-1), g.record(depth-1)) })(4)
	one := trial{generator: g, text: root.text, schema: parsed(t, root.text)}
	for range 5 {
		one.samples = append(one.samples, root.sample(7))
	}
	return one
}

// checkDecode fails the test unless payload decodes to value with the random schema one, and the decoded JSON encodes
// to the bytes want.
func (one trial) checkDecode(t *testing.T, payload []byte, value sample, want []byte) {
	t.Helper()
	text, err := one.schema.Decode(payload)
	if err != nil {
		t.Fatalf("%s: decoding %x: %v", one.text, payload, err)
	}
	if shown, err := ordered.Parse(string(text)); err != nil || !one.shows(shown, value.whole) {
		t.Fatalf("%s:\n got %s, %v\nwant %s", one.text, text, err, value.whole.JSON())
	}
	if again, err := one.schema.Encode(text); err != nil || string(again) != string(want) {
		t.Fatalf("%s: %s is written as %x, %v; want %x", one.text, text, again, err, want)
	}
}

func TestRandomRoundTrips(t *testing.T) {
	seed := testseed.Get(t)
	for number := range 300 {
		one := newTrial(t, seed, number)
		for _, value := range one.samples {
			payload := encoded(t, one.schema, value.typed.JSON())
			one.checkDecode(t, payload, value, payload)
		}
	}
}

// Any output of Decode for damaged bytes can be encoded again, and then decodes to the same output.
func TestDamagedRecords(t *testing.T) {
	shown := 0
	seed := testseed.Get(t)
	for number := range 300 {
		one := newTrial(t, seed, number)
		for _, value := range one.samples {
			payload := append(encoded(t, one.schema, value.typed.JSON()), 0)
			payload[one.IntN(len(payload))] = byte(one.IntN(256))
			text, err := one.schema.Decode(payload[:len(payload)-1])
			if err != nil {
				continue
			}
			shown++
			if again, err := one.schema.Decode(encoded(t, one.schema, string(text))); err != nil || string(again) != string(text) {
				t.Fatalf("%s:\n%s became\n%s, %v", one.text, text, again, err)
			}
		}
	}
	if shown < 100 {
		t.Errorf("only %d damaged records could be decoded", shown)
	}
}
