package match

import (
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

func TestMatcher(t *testing.T) {
	for _, c := range []struct{ match, text, want string }{
		{"", "paid order-1", "order-1"},
		{"", "paid order-12.", "order-12"},
		{"", "paid order-123", ""},
		{"id", `{"id":"order-7"}`, "order-7"},
		{"id", `{"id":7}`, "7"},
		{"id", `{"id":1000001}`, "1000001"},
		{"order.id", `{"order":{"id":"a"}}`, "a"},
		{"id", "order-1", ""},
		{`#(\d+)`, "order #12 is paid", "12"},
	} {
		m, err := New(c.match, []string{"order-1", "order-12"})
		if err != nil {
			t.Fatal(err)
		}
		if got, ok := m.Line(c.text); got != c.want || ok != (c.want != "") {
			t.Errorf("--match %q finds %q in %q, want %q", c.match, got, c.text, c.want)
		}
	}
	for _, wrong := range []string{"(", "(?:a)"} {
		if _, err := New(wrong, nil); err == nil {
			t.Errorf("--match %s is taken", wrong)
		}
	}
}

// The matcher assigns an output record to the right input key, by its key or its value, even if two keys share a prefix
// longer than maxIdentity.
func TestLongKeysAreToldApart(t *testing.T) {
	one, other := []byte(strings.Repeat("k", 1100)+"1"), []byte(strings.Repeat("k", 1100)+"2")
	m, err := New("", []string{story.Identity(one, nil), story.Identity(other, nil)})
	if err != nil {
		t.Fatal(err)
	}
	for _, key := range [][]byte{one, other} {
		for _, record := range [][2][]byte{{key, []byte("paid")}, {nil, key}} {
			if got, ok := m.Record(record[0], record[1]); !ok || got != story.Identity(key, nil) {
				t.Errorf("found %t, %.20q", ok, got)
			}
		}
	}
}
