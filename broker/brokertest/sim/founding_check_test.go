//go:build synctests

package sim_test

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/conformance/verify"
	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/log/compare"
	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/record"
)

// A guardian of a starting broker has the data of the first cluster, and must keep that broker from founding a second one. It
// is in the broker's list of voters, or it has been running and could reach the broker ever since that started.

// guard sets the guardians of h, which is starting now.
func (f *foundingTrial) guard(h *host) {
	h.guardians = slices.Clone(f.hosts)
	f.dropGuardians()
}

// dropGuardians removes the guardians that no longer meet the conditions.
func (f *foundingTrial) dropGuardians() {
	for _, h := range f.hosts {
		h.guardians = slices.DeleteFunc(h.guardians, func(g *host) bool {
			reaches := g.runs && !g.isIsolated && !h.isIsolated
			return !g.hasCluster || !reaches && !slices.Contains(h.list, g.node)
		})
	}
}

// mayFoundAgain reports whether nothing can keep h from founding a second cluster: it and all others in its list are running
// founders without a guardian.
func (f *foundingTrial) mayFoundAgain(h *host) bool {
	unguarded := f.where(func(other *host) bool {
		return slices.Contains(h.list, other.node) && other.runs && !other.hasCluster && len(other.guardians) == 0
	})
	return h.isFounder() && len(unguarded) == len(h.list)
}

// checkLogs adds an anomaly if the metadata logs of one founding differ. It reports whether the trial can go on, which it cannot
// after founders without a guardian have begun a second cluster.
func (f *foundingTrial) checkLogs() bool {
	copies, closeAll := f.readMetadata()
	defer closeAll()
	f.anomalies = append(f.anomalies, compareMetadata(copies)...)
	for i, c := range copies {
		if f.founding != "" && c.founding != f.founding && c.LastIndex() > 0 && f.mayFoundAgain(f.hosts[i]) {
			f.counts[unguardedFoundings]++
			return false
		}
	}
	return true
}

// readMetadata returns a copy of each host's metadata, in the order of the hosts, and a function that closes them.
func (f *foundingTrial) readMetadata() (copies []metadataCopy, closeAll func()) {
	synctest.Wait()
	for _, h := range f.hosts {
		c, err := h.readMetadata()
		if err != nil {
			f.t.Fatalf("read the metadata of node %d: %v", h.node, err)
		}
		copies = append(copies, c)
	}
	return copies, func() {
		for _, c := range copies {
			if err := c.Close(); err != nil {
				f.t.Error(err)
			}
		}
	}
}

// compareMetadata returns an anomaly for each difference at the same index and term between two logs with the same first batch.
// Other logs can differ there, and their brokers refuse each other.
func compareMetadata(copies []metadataCopy) (found []verify.Anomaly) {
	for i, a := range copies {
		for _, b := range copies[:i] {
			if a.founding == "" || a.founding != b.founding {
				continue
			}
			pair := []compare.Replica{{Name: brokertest.HostName(a.node), Log: a.Log}, {Name: brokertest.HostName(b.node), Log: b.Log}}
			for _, d := range compare.Replicas(pair).Differences {
				found = append(found, anomaly("replica-differs", "the metadata: %v", d))
			}
		}
	}
	return found
}

// acknowledgedBy returns an anomaly unless node has the founding of the first broker that acknowledged a record.
func (f *foundingTrial) acknowledgedBy(node int32, founding string) []verify.Anomaly {
	switch {
	case founding == "":
		return []verify.Anomaly{anomaly("broken", "node %d acknowledged a record without a founding", node)}
	case f.founding == "":
		f.founding = founding
	case founding != f.founding:
		return []verify.Anomaly{anomaly("second-cluster", "node %d acknowledged a record for the founding %s, after one of %s",
			node, founding, f.founding)}
	}
	return nil
}

func TestARecordOfAnotherFoundingIsAnAnomaly(t *testing.T) {
	f := new(foundingTrial)
	for _, c := range []struct{ founding, want string }{{"a", ""}, {"a", ""}, {"b", "second-cluster"}, {"", "broken"}} {
		if got := namesOf(f.acknowledgedBy(1, c.founding)); got != c.want {
			t.Errorf("%+v: found %q", c, got)
		}
	}
}

func TestOnlyFoundersWithoutAGuardianMayFoundAgain(t *testing.T) {
	for name, c := range map[string]struct {
		list  []int32
		third host
		want  bool
	}{
		"the broker with the data runs":  {[]int32{1, 2}, host{runs: true}, false},
		"it is down":                     {[]int32{1, 2}, host{}, true},
		"it is cut off":                  {[]int32{1, 2}, host{runs: true, isIsolated: true}, true},
		"it is down, but it is a voter":  {[]int32{1, 2, 3}, host{}, false},
		"a voter of the list is missing": {[]int32{1, 2, 9}, host{}, false},
	} {
		c.third.node = 3
		c.third.hasCluster = true
		f := &foundingTrial{hosts: []*host{{node: 1, list: c.list, runs: true}, {node: 2, list: c.list, runs: true}, &c.third}}
		f.guard(f.hosts[0])
		f.guard(f.hosts[1])
		if got := f.mayFoundAgain(f.hosts[0]); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestAnotherFirstEntryIsAnAnomaly(t *testing.T) {
	batch := record.NewBuilder(record.NoProducer())
	batch.Append(record.Record{})
	first := batch.Build()
	first.SetLeaderEpoch(2)
	open := func(node int32, voters string) metadataCopy {
		h := &host{node: node, disk: vfs.NewMem()}
		l, err := log.Open(metadataDirectory, log.Config{}, log.Options{FS: h.disk})
		if err != nil {
			t.Fatal(err)
		}
		err = l.Append([]log.Entry{
			{Index: 1, Term: 1, Kind: log.KindConfiguration, Data: []byte(voters)}, {Index: 2, Term: 2, Kind: log.KindBatch, Data: first},
		})
		c, readErr := h.readMetadata()
		if err := errors.Join(err, readErr, l.Close()); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if err := c.Close(); err != nil {
				t.Error(err)
			}
		})
		return c
	}
	for voters, want := range map[string]string{"123": "", "124": "replica-differs", "1234": "replica-differs"} {
		if got := namesOf(compareMetadata([]metadataCopy{open(1, "123"), open(2, voters)})); got != want {
			t.Errorf("the voters %s beside 123: found %q, want %q", voters, got, want)
		}
	}
}
