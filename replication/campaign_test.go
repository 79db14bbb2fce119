package replication

import (
	"fmt"
	"testing"
	"time"

	"github.com/hashicorp/raft"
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

// Raft keeps the loser of an election a candidate while it follows the winner of the same term, and a candidate ignores
// TimeoutNow.
func TestLeadershipMovesToTheLoserOfAnElection(t *testing.T) {
	ledBy1(t, false, []int32{1, 2, 3}, func(t *testing.T, c *cluster) {
		c.letPass(func(from, to int32, _ any) bool { return from != 3 && to != 3 })
		c.campaign(3)
		c.campaign(2)
		time.Sleep(time.Second)
		c.letPass(nil)
		winner, loser := c.partition(2), c.partition(3)
		if _, err := winner.Append(within(3*time.Second), Append{Batch: plainBatch(1), Acks: -1}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(15 * time.Second)
		if state := loser.group.Load().raft.State(); state != raft.Candidate || loser.EndOffset() != winner.EndOffset() {
			t.Fatalf("the loser is a %v and ends at %d, want a candidate with the whole log", state, loser.EndOffset())
		}
		if err := winner.Transfer(t.Context(), 3); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		if l := loser.Leadership(); !l.Ready {
			t.Errorf("node 3 has %+v, want it to lead", l)
		}
	})
}

func TestCampaignCanWin(t *testing.T) {
	for name, c := range map[string]struct {
		votes       map[int32]bool
		unavailable []int32
		leaderTerm  uint64
		want        bool
	}{
		"no response yet":                  {want: true},
		"two have refused":                 {votes: map[int32]bool{2: false, 3: false}, want: true},
		"three have refused":               {votes: map[int32]bool{2: false, 3: false, 4: false}},
		"it needs a busy voter":            {votes: map[int32]bool{2: false, 3: false, 4: true}, unavailable: []int32{5}},
		"the busy voter has granted since": {votes: map[int32]bool{4: true, 5: true}, unavailable: []int32{2, 3, 5}, want: true},
		"its term has a leader":            {leaderTerm: 7},
	} {
		var campaign campaign
		campaign.begin(7, 1, []int32{1, 2, 3, 4, 5})
		for voter, granted := range c.votes {
			campaign.recordVote(7, voter, granted)
			campaign.recordVote(6, voter, !granted) // a late response to an earlier campaign
		}
		campaign.setUnavailable(c.unavailable)
		if got := campaign.canWin(c.leaderTerm); got != c.want {
			t.Errorf("%s: %t, want %t", name, got, c.want)
		}
	}
}
