package group

import (
	"context"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/replication"
	"github.com/oncelog/oncelog/replication/shard"
	"github.com/oncelog/oncelog/replication/shard/shardtest"
)

// A guarded is a partition that accepts transactional batches only under its newest guard, like a replica on which a
// marker has invalidated the older guards.
type guarded struct {
	*shardtest.Partition
	newest int
}

func (g *guarded) Guard(int64) shard.Guard { return g.newest }

func (g *guarded) Append(ctx context.Context, b record.Batch, o shard.AppendOptions) (int64, error) {
	if b.IsTransactional() && o.Guard != g.newest {
		return -1, fmt.Errorf("%w: %w", shard.ErrRefused, replication.ErrGuardGone)
	}
	return g.Partition.Append(ctx, b, o)
}

// If a transaction marker arrives between the verification of a TxnOffsetCommit and its append, the commit of a KIP-890
// client (v5) is verified again, a limited number of times. An older client gets an error. If an election has ended
// the verification, each client gets an error that it retries.
func TestGuardGoneBeforeTheAppend(t *testing.T) {
	for _, c := range []struct {
		name     string
		version  int16
		markers  int  // number of verifications that a marker follows
		elects   bool // the guard ends with a change of leadership instead
		verified int
		want     *kerr.Error
	}{
		{"no marker", 5, 0, false, 1, nil},
		{"v5 verifies again", 5, 1, false, 2, nil},
		{"v5 gives up", 5, 9, false, maxVerifications, kerr.InvalidTxnState},
		{"v4", 4, 1, false, 1, kerr.TransactionAbortable},
		{"v3", 3, 1, false, 1, kerr.InvalidTxnState},
		{"v3 after an election", 3, 1, true, 1, kerr.NotCoordinator},
		{"v4 after an election", 4, 1, true, 1, kerr.NotCoordinator},
		{"v5 after an election", 5, 1, true, 1, kerr.NotCoordinator},
	} {
		t.Run(c.name, func(t *testing.T) {
			var p *guarded
			verified := 0
			verify := func(_ context.Context, _ *kmsg.TxnOffsetCommitRequest, _ int32, guard func(int64) shard.Guard) (shard.Guard, error) {
				held := guard(7)
				if verified++; verified <= c.markers {
					p.newest++
				}
				if c.elects {
					p.Lead(p.Leadership().Epoch + 1)
				}
				return held, nil
			}
			bubble(t, Config{Verify: verify}, func(w *world) {
				w.c.Close()
				p = &guarded{Partition: w.p}
				coordinator, err := New(w.config)
				if err != nil {
					t.Fatal(err)
				}
				if err := coordinator.Lead(0, p); err != nil {
					t.Fatal(err)
				}
				w.c = coordinator
				member := w.client()
				want(t, "commit", member.commitInTxnAt(c.version, 7, 0, 0, 10), c.want)
				if verified != c.verified {
					t.Errorf("verified %d times, want %d", verified, c.verified)
				}
			})
		})
	}
}
