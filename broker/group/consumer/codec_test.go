package consumer

import (
	"bytes"
	"encoding/hex"
	"os"
	"strings"
	"testing"
)

// recorded returns the key and value of each group record in a testdata file, as Apache Kafka 4.3.1 wrote them to
// __consumer_offsets.
func recorded(t testing.TB) (records [][2][]byte) {
	text, err := os.ReadFile("testdata/records/kafka-4.3.1.txt")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		var r [2][]byte
		for i, field := range strings.Fields(line) {
			if r[i], err = hex.DecodeString(field); err != nil {
				t.Fatal(err)
			}
		}
		records = append(records, r)
	}
	return records
}

func TestRecordsAreThoseOfKafka(t *testing.T) {
	kinds := map[Kind]int{}
	for _, r := range recorded(t) {
		got, err := new(Decoder).Decode(r[0], r[1])
		if err != nil {
			t.Fatalf("%x: %v", r, err)
		}
		key, value, err := new(Encoder).Encode(got)
		if err != nil || !bytes.Equal(key, r[0]) || !bytes.Equal(value, r[1]) {
			t.Errorf("%+v, %v\n got %x %x\nwant %x %x", got, err, key, value, r[0], r[1])
		}
		kinds[got.Kind]++
	}
	if len(kinds) != 6 {
		t.Errorf("kinds of records: %v", kinds)
	}
}

// Decoding arbitrary bytes as a group record never panics. A decoded record can be applied to a group, encoded, and decoded again.
func FuzzDecode(f *testing.F) {
	for _, r := range recorded(f) {
		f.Add(r[0], r[1])
	}
	f.Fuzz(func(t *testing.T, key, value []byte) {
		r, err := new(Decoder).Decode(key, value)
		if err != nil || !r.Kind.Knows() {
			return
		}
		g := New(r.Group)
		g.Apply(r)
		g.Apply(Record{Kind: r.Kind, Group: r.Group, Name: r.Name})
		key, value, err = new(Encoder).Encode(r)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := new(Decoder).Decode(key, value); err != nil {
			t.Fatalf("%+v cannot be read again: %v", r, err)
		}
	})
}
