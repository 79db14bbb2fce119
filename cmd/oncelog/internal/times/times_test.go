package times

import (
	"encoding/json"
	"os"
	"testing"
	"time"
	_ "time/tzdata"
)

// tools/pages tests the page's parser with the same cases.
func TestParse(t *testing.T) {
	var table struct {
		Now   time.Time
		Zone  string
		Cases []struct {
			Text  string
			First *time.Time
		}
	}
	text, err := os.ReadFile("testdata/times.json")
	if err == nil {
		err = json.Unmarshal(text, &table)
	}
	if err != nil || len(table.Cases) == 0 {
		t.Fatalf("no cases: %v", err)
	}
	zone, err := time.LoadLocation(table.Zone)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range table.Cases {
		if ms, ok := Parse(c.Text, table.Now.In(zone)); ok != (c.First != nil) || ok && ms != c.First.UnixMilli() {
			t.Errorf("%q: %v, %t; want %v", c.Text, time.UnixMilli(ms).UTC(), ok, c.First)
		}
	}
}
