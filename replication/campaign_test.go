package replication

import (
	"fmt"
	"testing"
	"time"
)

// Three of five voters are left, so a candidate needs every vote, and asks for it twice. That takes longer than the delay
// of the next candidate.
func TestVotersLetASlowElectionFinish(t *testing.T) {
	members := []int32{1, 2, 3, 4, 5}
	for delay := 80 * time.Millisecond; delay <= 130*time.Millisecond; delay += 10 * time.Millisecond {
		t.Run(fmt.Sprint(delay), func(t *testing.T) {
			inFleetOf(t, members, [][]int32{members}, func(t *testing.T, f *fleet) {
				before := f.write(0).Leadership().Epoch
				time.Sleep(2 * time.Second)
				for _, id := range []int32{5, 4, 3, 2, 1} {
					f.stop(id)
				}
				f.late = true
				for _, from := range members[:3] {
					for _, to := range members[:3] {
						f.network.Slow(hostOf(from), hostOf(to), delay)
					}
					f.start(from)
				}
				time.Sleep(5 * time.Second)
				for _, id := range members[:3] {
					f.openAll(id)
				}
				time.Sleep(3 * time.Second)
				if got := f.nodes[1].Partition(f.specs[0].ID).Leadership(); !got.Ready || got.Epoch != before+1 {
					t.Errorf("node 1 has %+v, want it to win the first election after epoch %d", got, before)
				}
			})
		})
	}
}
