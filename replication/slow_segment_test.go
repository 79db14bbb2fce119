package replication

import (
	"fmt"
	"testing"
	"time"

	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/log/vfs"
)

// inRollingFleet runs test on three nodes with one partition, in which each batch begins a new segment.
func inRollingFleet(t *testing.T, synced bool, test func(t *testing.T, f *fleet)) {
	t.Helper()
	inSettledFleet(t, 3, 0, func(t *testing.T, f *fleet) {
		f.specs = []Spec{{
			ID: PartitionID{TopicID: [16]byte{9}}, Topic: "orders", Voters: f.members, Replicas: f.members, Sync: synced,
			Log: log.Config{SegmentBytes: int32(len(plainBatch(1))) + 1, Retention: log.Unlimited},
		}}
		for _, node := range f.members {
			f.openAll(node)
		}
		f.write(0)
		time.Sleep(3 * time.Second)
		test(t, f)
	})
}

// The figures of guarantee 29 hold if the slow follower must begin segments: one for each batch that it lacks, and one for
// the batch that is acknowledged.
func TestSlowFailoverWithNewSegments(t *testing.T) {
	const delay = 300 * time.Millisecond
	for _, c := range []struct {
		synced             bool
		delays, perSegment int
	}{{false, slowOperations, 7}, {true, 2 * slowOperations, 20}} {
		for _, lacks := range []int{0, 1, 3, 8} {
			t.Run(fmt.Sprintf("synced %v, lacks %d", c.synced, lacks), func(t *testing.T) {
				inRollingFleet(t, c.synced, func(t *testing.T, f *fleet) {
					f.faults[2].SetRules(
						vfs.Rule{Op: vfs.OpWrite, Delay: delay}, vfs.Rule{Op: vfs.OpSync, Delay: delay}, vfs.Rule{Op: vfs.OpSyncDir, Delay: delay})
					for range lacks {
						f.write(0)
					}
					f.stop(1)
					// The three seconds of the guarantee are left out, because they would hide ten of these delays.
					bound := time.Duration(c.delays+c.perSegment*(lacks+1)) * delay
					if took := f.timeToWrite(2 * bound); took > bound {
						t.Errorf("acknowledged after %v, want at most %v", took, bound)
					}
				})
			})
		}
	}
}
