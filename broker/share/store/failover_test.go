package store

import (
	"testing"
	"testing/synctest"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"pgregory.net/rapid"

	"github.com/oncelog/oncelog/broker/share/delivery"
	"github.com/oncelog/oncelog/replication/shard/shardtest"
)

// A successful Write to the share coordinator is visible to every later Read, despite restarts, pruning and log faults.
// A Write that failed is applied completely or not at all.
func TestAnsweredChangesStay(t *testing.T) {
	key := delivery.Key{Group: "workers"}
	rapid.Check(t, func(r *rapid.T) {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t)
			ask := func(kind Kind, u delivery.Update) (delivery.Snapshot, error) {
				return w.c.Do(t.Context(), Request{Kind: kind, Key: key, Update: u})
			}
			if _, err := ask(Initialize, delivery.Update{StateEpoch: 1}); err != nil {
				t.Fatal(err)
			}
			known, err := ask(Read, delivery.Update{LeaderEpoch: 5})
			if err != nil {
				t.Fatal(err)
			}
			for range rapid.IntRange(1, 30).Draw(r, "steps") {
				switch rapid.IntRange(0, 9).Draw(r, "event") {
				case 0:
					w.run("restart")
				case 1:
					w.run("advance 5m")
				case 2:
					w.p.Fail(rapid.SampledFrom([]shardtest.Fault{shardtest.Refused, shardtest.Lost, shardtest.Stored}).Draw(r, "fault"))
				}
				first := known.Start + rapid.Int64Range(0, 10).Draw(r, "first")
				u := delivery.Update{Created: known.Created, StateEpoch: 1, LeaderEpoch: 5, Start: known.Start + rapid.Int64Range(0, 2).Draw(r, "more")}
				u.Batches = []delivery.Batch{{First: first, Last: first + 2, State: delivery.Acknowledged, Deliveries: 1}}
				changed := (&entry{Snapshot: known}).copied()
				apply(&changed, &u)
				_, failure := ask(Write, u)
				now, err := ask(Read, delivery.Update{LeaderEpoch: 5})
				switch {
				case err != nil:
					t.Fatal(err)
				case failure == nil || cmp.Equal(changed, now, cmpopts.EquateEmpty()):
					known = changed
				}
				if diff := cmp.Diff(known, now, cmpopts.EquateEmpty()); diff != "" {
					t.Fatalf("after a write that ended in %v (-want +got):\n%s", failure, diff)
				}
			}
		})
	})
}
