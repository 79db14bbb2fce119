package spelling

import (
	"slices"
	"testing"
)

func TestNearestName(t *testing.T) {
	known := []string{"node.id", "num.partitions", "log.dirs", "log.dir"}
	for name, want := range map[string]string{
		"num.partitons":  "num.partitions",
		"num.partition":  "num.partitions",
		"log.dirr":       "log.dirs", // as near as log.dir, and listed first
		"zookeeper.path": "",
		"id":             "",
		"":               "",
	} {
		if got := Nearest(name, slices.Values(known)); got != want {
			t.Errorf("%s: %q, want %q", name, got, want)
		}
	}
}

func TestTheLimitDependsOnTheLength(t *testing.T) {
	for _, known := range []string{"tls", "port", "topic", "faults", "partitions"} {
		afterTwoEdits := ""
		if len(known) >= 6 {
			afterTwoEdits = known
		}
		for i := range len(known) - 1 {
			first, second := known[i:i+1], known[i+1:i+2]
			typos := map[string]string{"x" + second: known, first + "x" + second: known, second + first: known, "xx": afterTwoEdits}
			for pair, want := range typos {
				name := known[:i] + pair + known[i+2:]
				if got := Nearest(name, slices.Values([]string{known})); got != want {
					t.Errorf("%s: %q, want %q", name, got, want)
				}
			}
		}
	}
}
