package replication

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oncelog/oncelog/log/vfs"
)

// failDisk applies the given fault rules to a node's disk, reconnects the node and waits for the failure. Then it cuts
// the node off, so that no leader brings it up to date, calls meanwhile if it is not nil, and repairs the disk. It
// returns the replica once its log is open again.
func (c *cluster) failDisk(id int32, meanwhile func(), rules ...vfs.Rule) *Partition {
	c.t.Helper()
	p := c.partition(id)
	g := p.group.Load()
	waitFor := func(what string, holds func() bool) {
		for range 600_000 {
			if holds() {
				return
			}
			time.Sleep(time.Millisecond)
		}
		c.t.Fatalf("node %d: %s", id, what)
	}
	c.disk[id].SetRules(rules...)
	c.heal()
	waitFor("its disk does not fail", g.store.failed.Load)
	c.isolate(id)
	synctest.Wait()
	if meanwhile != nil {
		meanwhile()
	}
	c.disk[id].SetRules()
	waitFor("its log does not open again", func() bool { return p.group.Load() != g })
	return p
}

// A replica may still vote after a disk error interrupted an append, a truncation or the installation of a snapshot.
// The entries that its log then lacks were never acknowledged, or a leader has replaced them. Otherwise, three full
// disks would leave the partition without a leader for seconds, and the brokers would warn of lost records.
func TestVotesAfterAHalfFinishedChange(t *testing.T) {
	for _, change := range []struct {
		name    string
		prepare func(t *testing.T, c *cluster, lead *Partition)
		rule    vfs.Rule
	}{
		{"append", func(t *testing.T, c *cluster, lead *Partition) {
			c.isolate(3)
			fill(t, lead, 0, 40, -1)
		}, vfs.Rule{Op: vfs.OpTruncate, After: 1, Error: vfs.ENOSPC}},
		{"truncation", func(t *testing.T, c *cluster, _ *Partition) {
			c.replace(t, 3, 40)
		}, vfs.Rule{Op: vfs.OpTruncate, Error: vfs.ENOSPC}},
		{"installed snapshot", func(t *testing.T, c *cluster, _ *Partition) {
			c.replace(t, 3, 40)
			if _, err := c.partition(2).DeleteRecords(t.Context(), -1); err != nil {
				t.Fatal(err)
			}
		}, vfs.Rule{Op: vfs.OpSyncDir, Error: vfs.EIO}},
	} {
		t.Run(change.name, func(t *testing.T) {
			inCluster(t, func(t *testing.T, c *cluster, lead *Partition) {
				config := c.spec.Log
				config.SegmentBytes = 1 << 10
				c.partition(3).SetConfig(config)
				change.prepare(t, c, lead)
				before := c.partition(3).Log().LastIndex()
				p := c.failDisk(3, nil, change.rule)
				if p.isStillForgetful() {
					t.Errorf("the log ends at index %d, before the failure at %d, and the replica does not vote", p.Log().LastIndex(), before)
				}
			})
		})
	}
}

// replace gives node id a divergent log: it elects and isolates the node, appends the given number of batches there,
// and then elects node 2, which commits others. Node id is still cut off when replace returns.
func (c *cluster) replace(t *testing.T, id, batches int32) {
	t.Helper()
	c.elect(id)
	c.isolate(id)
	fill(t, c.partition(id), 0, batches, 1)
	c.elect(2)
	fill(t, c.partition(2), 0, 10, -1)
}

// A replica whose disk lost entries does not vote until a leader has sent them again. After
// the next failure, which loses nothing, it votes.
func TestNoVoteAfterLostEntries(t *testing.T) {
	fullDisk := []vfs.Rule{{Op: vfs.OpWrite, Pattern: "*.log", Error: vfs.ENOSPC}, {Op: vfs.OpTruncate, Error: vfs.ENOSPC}}
	inCluster(t, func(t *testing.T, c *cluster, lead *Partition) {
		fill(t, lead, 0, 40, -1)
		time.Sleep(5 * time.Second)
		c.isolate(3)
		fill(t, lead, 40, 1, -1)
		p := c.failDisk(3, func() {
			for _, suffix := range []string{".log", ".raft"} {
				file, err := c.mem[3].OpenFile(filepath.Join(c.partition(3).dir, "00000000000000000000"+suffix), os.O_RDWR, 0)
				if err != nil {
					t.Fatal(err)
				}
				if err := file.Truncate(1000); err != nil {
					t.Fatal(err)
				}
			}
		}, fullDisk...)
		if !p.isStillForgetful() {
			t.Errorf("the log ends at index %d, and the replica votes", p.Log().LastIndex())
		}
		c.heal()
		time.Sleep(time.Minute)
		c.isolate(3)
		fill(t, lead, 41, 1, -1)
		p = c.failDisk(3, nil, fullDisk...)
		if p.isStillForgetful() {
			t.Errorf("the log has all entries up to index %d, but the replica does not vote", p.Log().LastIndex())
		}
	})
}
