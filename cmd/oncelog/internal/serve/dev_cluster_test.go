package serve

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// writeDataDir creates the data directory of one broker of a cluster with size brokers.
func writeDataDir(t *testing.T, dir, clusterID string, node, size int) {
	t.Helper()
	nodes := strings.Join([]string{`"1":"a:1"`, `"2":"b:1"`, `"3":"c:1"`, `"4":"d:1"`, `"5":"e:1"`}[:size], ",")
	format := fmt.Appendf(nil, `{"version":2,"node.id":%d,"cluster.id":%q,"nodes":{%s}}`, node, clusterID, nodes)
	own := filepath.Join(dir, fmt.Sprint(node))
	if err := errors.Join(os.Mkdir(own, 0o700), os.WriteFile(filepath.Join(own, "oncelog.json"), format, 0o600)); err != nil {
		t.Fatal(err)
	}
}

func TestDevFindsItsClusterWithoutSomeDirectories(t *testing.T) {
	for size, otherSize := range map[int]int{3: 5, 5: 3} {
		for kept := 1; kept < 1<<size; kept++ {
			dir := t.TempDir()
			for i := range size {
				if kept&(1<<i) != 0 {
					writeDataDir(t, dir, "old", i+1, size)
				}
			}
			if id, err := clusterIn(dir, size); id != "old" || err != nil {
				t.Errorf("directories %0*b: cluster id %q, error %v", size, kept, id, err)
			}
			advice := fmt.Sprint("use --brokers ", size)
			if err := refuseCluster(dir); err == nil || !strings.Contains(err.Error(), advice) {
				t.Errorf("directories %0*b, one broker: %v, want %q", size, kept, err, advice)
			}
			if size == 5 && kept == 0b111 {
				continue // three brokers that two others have joined look the same
			}
			if _, err := clusterIn(dir, otherSize); err == nil || !strings.Contains(err.Error(), advice) {
				t.Errorf("directories %0*b, %d brokers: %v, want %q", size, kept, otherSize, err, advice)
			}
		}
	}
}

func TestDevRefusesDirectoriesOfTwoClusters(t *testing.T) {
	dir := t.TempDir()
	writeDataDir(t, dir, "one", 1, 3)
	writeDataDir(t, dir, "another", 3, 3)
	if _, err := clusterIn(dir, 3); err == nil || !strings.Contains(err.Error(), "1 and 3") {
		t.Errorf("got %v, want an error that names both", err)
	}
}
