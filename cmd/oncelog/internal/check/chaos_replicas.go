package check

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/logdump"
)

// A replicaReport is the result of comparing the replicas after a run.
type replicaReport struct {
	Partitions int `json:"partitions"`
	Settled    int `json:"settled"`   // partitions whose replicas end with the same entry
	Entries    int `json:"entries"`   // Raft entries compared above the boundaries
	Records    int `json:"records"`   // records compared below the boundaries
	Installed  int `json:"installed"` // how often a follower installed its leader's boundary

	Differences []string `json:"-"`
}

// CompareReplicas compares the replicas of every partition in the data directories of the stopped brokers below dir,
// and returns the totals and the differences (promise 23 in docs/concepts/guarantees.md).
func CompareReplicas(ctx context.Context, dir string) (r replicaReport, err error) {
	dirs, err := brokerDirs(dir)
	if err != nil {
		return r, err
	}
	err = logdump.CompareAll(ctx, dirs, func(c logdump.Comparison) error {
		r.Partitions++
		r.Entries += c.Entries
		r.Records += c.Records
		if c.Settled {
			r.Settled++
		}
		for _, d := range c.Differences {
			r.Differences = append(r.Differences, fmt.Sprintf("%s: %v", c.Partition, d))
		}
		return nil
	})
	if err != nil {
		return r, err
	}
	r.Installed, err = countInstalled(dir)
	return r, err
}

// brokerDirs returns the paths of the brokers' data directories below dir, which are named 1, 2 and so on.
func brokerDirs(dir string) ([]string, error) {
	all, err := filepath.Glob(filepath.Join(dir, "[0-9]*"))
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(all, func(name string) bool {
		info, err := os.Stat(name)
		return err != nil || !info.IsDir()
	}), nil
}

// countInstalled scans the brokers' *.log files in dir and returns how often a follower installed its leader's boundary
// (a Raft snapshot) because the leader no longer had the entries that the follower had missed.
func countInstalled(dir string) (n int, err error) {
	logs, err := filepath.Glob(filepath.Join(dir, "*.log"))
	if err != nil {
		return 0, err
	}
	for _, name := range logs {
		file, err := os.Open(name)
		if err != nil {
			return 0, err
		}
		defer file.Close()
		lines := bufio.NewScanner(file)
		lines.Buffer(nil, 1<<20)
		for lines.Scan() {
			var line struct {
				Installed *int64 `json:"log_end_before"` // no other log line has this field
			}
			if json.Unmarshal(lines.Bytes(), &line) == nil && line.Installed != nil {
				n++
			}
		}
		if err := lines.Err(); err != nil {
			return 0, fmt.Errorf("%s: %w", name, err)
		}
	}
	return n, nil
}
