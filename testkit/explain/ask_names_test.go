package explain

import (
	"encoding/json"
	"fmt"
	"os"
	"testing"
)

// tools/pages tests the page's parser with the same cases.
func TestNamesOfRecords(t *testing.T) {
	var cases map[string]string
	text, err := os.ReadFile("testdata/record-names.json")
	if err == nil {
		err = json.Unmarshal(text, &cases)
	}
	if err != nil || len(cases) == 0 {
		t.Fatalf("no cases: %v", err)
	}
	for name, want := range cases {
		got := ""
		if q, err := ParseQuestion(name); err == nil {
			got = fmt.Sprintf("%s:%d@%d", q.topic, q.partition, q.offset)
		}
		if got != want {
			t.Errorf("%q is read as %q, want %q", name, got, want)
		}
	}
}
