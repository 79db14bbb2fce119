package group

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/replication/shard"
)

// If the coordinator's read of __consumer_offsets fails at a member's deadline, the member is removed one session later.
func TestSessionOutlivesAFailedRead(t *testing.T) {
	bubble(t, Config{InitialRebalanceDelay: -1}, func(w *world) {
		c := w.client()
		w.stable(c)
		time.Sleep(c.session - 100*time.Millisecond)
		w.p.FailReads(2) // the shard's own, and the one at the deadline
		w.mark(7, 0, true)
		time.Sleep(1100 * time.Millisecond)
		w.wantState(Stable, 1)
		time.Sleep(c.session)
		w.wantState(Empty, 0)
	})
}

// A TxnOffsetCommit that arrives right after a leader election waits until the partition is ready, and is then verified
// and succeeds. Only a ready leader issues verification guards.
func TestTxnOffsetCommitIsVerifiedUnderALeader(t *testing.T) {
	var w *world
	verify := func(ctx context.Context, req *kmsg.TxnOffsetCommitRequest, index int32, guard func(int64) shard.Guard) (shard.Guard, error) {
		if !w.p.Leadership().Ready {
			t.Error("verified before the leader is ready")
		}
		return verifyAny(ctx, req, index, guard)
	}
	bubble(t, Config{Verify: verify}, func(started *world) {
		w = started
		w.settle()
		w.p.Elect(2)
		a := later(func() *kerr.Error { return w.client().commitInTxn(7, 0, 1, 6) })
		wantNone(t, "commit", a)
		w.p.Barrier()
		wantResult(t, "commit", a, nil)
	})
}
