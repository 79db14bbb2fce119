package replication

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/oncelog/oncelog/log/vfs"
)

// The Raft pipeline holds back an empty append that carries nothing new. New entries make it skip the append, and Close
// fails it. After a new commit, doubt about the follower's state or a timeout, an append is sent.
func TestIdleAppendsQuiesce(t *testing.T) {
	const match, commit = 5, 5
	for _, c := range []struct {
		name  string
		wake  func(tr *groupTransport, pipe *pipeline)
		sent  bool // this append, or Raft's next one, is sent
		fails bool // Raft gets an error that the pipeline has ended
	}{
		{"entries were stored", func(tr *groupTransport, _ *pipeline) { tr.unquiesce() }, false, false},
		{"more is committed", func(tr *groupTransport, _ *pipeline) { tr.setCommitted(commit + 1) }, true, false},
		{"the follower's node connected again", func(tr *groupTransport, _ *pipeline) { tr.resendCommitIndex(2) }, true, false},
		{"a heartbeat was not answered", func(tr *groupTransport, _ *pipeline) {
			tr.recordAppendResult("2", &raft.AppendEntriesRequest{}, nil, time.Now(), errNoLink)
		}, true, false},
		{"the follower holds less than it did", func(tr *groupTransport, _ *pipeline) {
			tr.recordAppendResponse("2", &raft.AppendEntriesRequest{}, &raft.AppendEntriesResponse{Success: true, LastLog: match - 1}, time.Now())
		}, true, false},
		{"the pipeline is closed", func(_ *groupTransport, pipe *pipeline) {
			if err := pipe.Close(); err != nil {
				t.Error(err)
			}
		}, false, true},
		{"nothing happened for long", func(*groupTransport, *pipeline) { time.Sleep(2 * maxQuiesce) }, true, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := openNode(t, vfs.NewMem())
				defer closeNode(t, n)
				p := openOne(t, n, 0)
				var links slowLinks
				tr := newSlowTransport(p, &links)
				pipe, err := tr.AppendEntriesPipeline("2", "2")
				if err != nil {
					t.Fatal(err)
				}
				defer pipe.Close()
				idle := func() error {
					_, err := pipe.AppendEntries(&raft.AppendEntriesRequest{PrevLogEntry: match, LeaderCommitIndex: commit}, &raft.AppendEntriesResponse{})
					return err
				}
				if err := idle(); err != nil {
					t.Fatal(err)
				}
				links.respondWith(&raft.AppendEntriesResponse{Success: true, LastLog: match}, nil)
				<-pipe.Consumer()
				before := links.sent()
				returned := make(chan error, 2)
				go func() {
					err := idle()
					returned <- err
					if err == nil && c.sent && links.sent() == before {
						err = idle()
					}
					returned <- err
				}()
				synctest.Wait()
				if len(returned) > 0 || links.sent() != before {
					t.Fatal("what the follower knows is sent to it again")
				}
				c.wake(tr, pipe.(*pipeline))
				if err := <-returned; (err != nil) != c.fails {
					t.Errorf("the rest ended with %v; an error is wanted: %v", err, c.fails)
				}
				<-returned
				if got := links.sent() > before; got != c.sent {
					t.Errorf("it is sent: %v, want %v", got, c.sent)
				}
			})
		})
	}
}
