package replication

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

// The leader waits for a query of a replica that has refused its append. A replica must send that query even if a commit
// index names the leader before the detector's next check.
func TestAnOpenedReplicaAlwaysQueriesItsLeader(t *testing.T) {
	inSettledFleet(t, 3, 1, func(t *testing.T, f *fleet) {
		leader := f.groupOn(1)
		commit := leader.raft.CommitIndex()
		f.stop(3)
		if err := f.nodes[2].ClosePartition(context.Background(), f.specs[0].ID); err != nil {
			t.Fatal(err)
		}
		written := make(chan error)
		go func() {
			_, err := leader.partition.Append(context.Background(), Append{Batch: plainBatch(1), Acks: -1})
			written <- err
		}()
		time.Sleep(2*commitIdle + checkInterval/2) // until Raft has repeated the append, which then waits for a query
		f.nodes[2].detector.wake()                 // it then pauses between two checks
		synctest.Wait()
		f.openAll(2)
		began := time.Now()
		accepted := make(chan bool, 1)
		leader.transport.sendCommitIndexTo(2, leader.term(), commit, commit, func(ok bool) { accepted <- ok })
		if !<-accepted || time.Since(began) >= minCheckPause {
			t.Error("the commit index did not arrive before the detector's next check")
		}
		err := <-written
		if took := time.Since(began); err != nil || took > leaderlessInterval {
			t.Errorf("%v after %v, want an acknowledgement within %v", err, took, leaderlessInterval)
		}
	})
}

// Each query of a forgetful follower wakes the appends that the leader holds back. That must not put them off for good.
func TestQueriesDoNotPutOffTheCommitIndex(t *testing.T) {
	inSettledFleet(t, 3, 1, func(t *testing.T, f *fleet) {
		leader := f.groupOn(1)
		if _, err := leader.partition.Append(context.Background(), Append{Batch: plainBatch(1), Acks: -1}); err != nil {
			t.Fatal(err)
		}
		for range 2*commitIdle/leaderlessInterval + 10 {
			leader.transport.unquiesce()
			synctest.Sleep(leaderlessInterval)
		}
		if got, want := f.groupOn(2).partition.HighWatermark(), leader.partition.HighWatermark(); got != want {
			t.Errorf("the follower has the high watermark %d, want %d", got, want)
		}
	})
}
