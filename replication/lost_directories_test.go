package replication

import (
	"testing"
	"time"

	"github.com/oncelog/oncelog/log/vfs"
)

func (f *fleet) removeDirectory(id int32, dir string) {
	f.t.Helper()
	if err := f.disks[id].RemoveAll(dir); err != nil {
		f.t.Fatal(err)
	}
}

// If all three replicas lose their directories, the partition begins empty in a higher leader epoch, and the nodes warn.
func TestAllReplicasLoseTheirDirectories(t *testing.T) {
	for name, lose := range map[string]func(f *fleet, dir string){
		"while running": func(f *fleet, dir string) {
			for _, id := range f.members {
				f.removeDirectory(id, dir)
				f.groupOn(id).store.markFailed(vfs.EIO)
			}
		},
		"across a restart": func(f *fleet, dir string) {
			for _, id := range f.members {
				f.stop(id)
				f.removeDirectory(id, dir)
			}
			for _, id := range f.members {
				f.start(id)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			inFleet(t, 1, func(t *testing.T, f *fleet) {
				for range 40 {
					f.write(0)
				}
				pass(5 * time.Second)
				old := f.write(0)
				epoch := old.Leadership().Epoch
				lose(f, old.dir)
				if l := f.write(0).Leadership(); l.Epoch <= epoch {
					t.Errorf("the leader epoch is %d, and was %d", l.Epoch, epoch)
				}
				pass(5 * time.Second)
				for id, n := range f.nodes {
					if p := n.Partition(old.id); p.EndOffset() != 1 || p.HighWatermark() != 1 || p.isStillForgetful() {
						t.Errorf("node %d: log end %d, %+v, forgetful %v; want one record", id, p.EndOffset(), p.LogInfo(), p.isStillForgetful())
					}
				}
				if len(f.logged.containing("the partition begins empty")) == 0 {
					t.Error("no node warns that the records are lost")
				}
			})
		})
	}
}

// Replicas of a partition that has been moved do not found it again, because others may have its log. It takes an unclean
// recovery to begin empty.
func TestAllReplicasOfAMovedPartitionLoseTheirDirectories(t *testing.T) {
	inFleet(t, 1, func(t *testing.T, f *fleet) {
		dir := f.write(0).dir
		restart := func(change func(spec *Spec)) {
			change(&f.specs[0])
			for _, id := range f.members {
				f.stop(id)
				f.removeDirectory(id, dir)
			}
			for _, id := range f.members {
				f.start(id)
			}
		}
		restart(func(spec *Spec) { spec.Joins = true })
		pass(waitWarningDelay + time.Second)
		if id := f.leads(0); id != 0 || len(f.logged.containing("request an unclean election")) == 0 {
			t.Errorf("node %d leads, or no node recommends an unclean election", id)
		}
		restart(func(spec *Spec) {
			spec.Joins, spec.Voters, spec.Recovery = false, []int32{1}, Recovery{Generation: 1, Survivor: 1, Term: 1000}
		})
		if p := f.write(0); p.HighWatermark() != 1 {
			t.Errorf("high watermark %d after the recovery, want 1", p.HighWatermark())
		}
	})
}
