package replication

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"

	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/replication/transport"
)

// An empty append to a follower that is known to be up to date is sent with the heartbeats, and does not delay the
// response to the next append. With Spec.Prompt it is sent immediately, and responses stay in order.
func TestIdleAppendsKeepNoneWaiting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := openNode(t, vfs.NewMem())
		defer closeNode(t, n)
		p := openOne(t, n, 0)
		for _, prompt := range []bool{false, true} {
			var links slowLinks
			tr := newSlowTransport(p, &links)
			tr.prompt = prompt
			pipe, err := tr.AppendEntriesPipeline("2", "2")
			if err != nil {
				t.Fatal(err)
			}
			send := func(follows uint64) raft.AppendFuture {
				t.Helper()
				f, err := pipe.AppendEntries(&raft.AppendEntriesRequest{PrevLogEntry: follows}, &raft.AppendEntriesResponse{})
				if err != nil {
					t.Fatal(err)
				}
				return f
			}
			success := &raft.AppendEntriesResponse{Success: true}
			first := send(5)
			links.respondWith(success, nil)
			if got := <-pipe.Consumer(); got != first {
				t.Fatal("the first append is not answered first")
			}
			idle, next := send(5), send(6)
			if _, waits := links.requests[1].(transport.Idle); waits == prompt {
				t.Errorf("prompt %v: what follows all that the follower holds is sent as a %T", prompt, links.requests[1])
			}
			if _, waits := links.requests[2].(transport.Idle); waits {
				t.Error("what follows more than the follower is known to hold goes by another way than that")
			}
			slices.Reverse(links.waiting)
			links.respondWith(success, nil)
			select {
			case got := <-pipe.Consumer():
				if prompt || got != next {
					t.Errorf("prompt %v: an answer came before that of the append before it", prompt)
				}
			default:
				if !prompt {
					t.Error("the idle append keeps the one behind it waiting")
				}
			}
			links.respondWith(success, nil)
			if got := <-pipe.Consumer(); got != idle {
				t.Errorf("prompt %v: the idle append is not answered", prompt)
			}
			if err := pipe.Close(); err != nil {
				t.Error(err)
			}
		}
	})
}

// The pipeline continues up to the last entry that Raft has stored, unless the leadership has ended.
func TestALaggingFollowerGetsAllStoredEntriesAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := openNode(t, vfs.NewMem())
		defer closeNode(t, n)
		p := openOne(t, n, 0)
		const first, stored = 10, 4 * maxAppendEntries
		for p.Log().LastIndex() < stored+5 {
			b := record.NewBuilder(record.NoProducer())
			b.Append(record.Record{Value: []byte("v")})
			mustAppend(t, p, Append{Batch: b.Build(), Acks: 1})
		}
		for leads, want := range map[bool]uint64{true: stored, false: first + maxAppendEntries - 1} {
			var links slowLinks
			tr := newSlowTransport(p, &links)
			tr.leads = func(int32, uint64) bool { return leads }
			tr.lastStored = func() uint64 { return stored }
			tr.catchUpEntries = maxAppendEntries + 16
			pipe, err := tr.AppendEntriesPipeline("2", "2")
			if err != nil {
				t.Fatal(err)
			}
			args := &raft.AppendEntriesRequest{PrevLogEntry: first - 1}
			for i := range uint64(maxAppendEntries) {
				args.Entries = append(args.Entries, new(raft.Log))
				if err := tr.store.GetLog(first+i, args.Entries[i]); err != nil {
					t.Fatal(err)
				}
			}
			go func() {
				if _, err := pipe.AppendEntries(args, &raft.AppendEntriesResponse{}); err != nil {
					t.Error(err)
				}
			}()
			reached := uint64(first - 1)
			for synctest.Wait(); links.sent() > 0; synctest.Wait() {
				links.respondWith(&raft.AppendEntriesResponse{Success: true}, nil)
				sent := (<-pipe.Consumer()).Request()
				if sent.PrevLogEntry != reached || sent.Entries[0].Index != reached+1 {
					t.Fatalf("after entry %d, an append follows %d and begins with %d", reached, sent.PrevLogEntry, sent.Entries[0].Index)
				}
				reached += uint64(len(sent.Entries))
			}
			if told := args.Entries[len(args.Entries)-1].Index; reached != want || told != want {
				t.Errorf("leads %v: sent up to entry %d, and Raft continues after %d; want %d", leads, reached, told, want)
			}
		}
	})
}
