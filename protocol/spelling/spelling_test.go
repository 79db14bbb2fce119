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
