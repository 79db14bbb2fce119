package replication

import (
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"

	"github.com/oncelog/oncelog/log/vfs"
)

// With Spec.Prompt, a follower whose entries were still in flight when the others committed them is sent the commit
// index once, as soon as its response arrives. Without it, nothing is sent.
func TestALateFollowerOfAPromptGroupIsToldOfTheCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := openNode(t, vfs.NewMem())
		defer closeNode(t, n)
		p := openOne(t, n, 0)
		store := p.group.Load().store
		end := store.log.LastIndex()
		for _, prompt := range []bool{false, true} {
			var links slowLinks
			tr := newSlowTransport(p, &links)
			tr.prompt = prompt
			tr.setCommitted(end)
			late := &raft.AppendEntriesRequest{PrevLogEntry: end, LeaderCommitIndex: end - 1}
			response := &raft.AppendEntriesResponse{Success: true, LastLog: end}
			sendRequest(tr, "2", late, func(a *raft.AppendEntriesResponse, err error) {
				tr.recordAppendResult("2", late, a, tr.leaderSince, err)
			})
			links.respondWith(response, nil)
			synctest.Wait()
			if !prompt {
				if links.sent() > 0 {
					t.Error("a follower of another group is told at once")
				}
				continue
			}
			if links.sent() != 1 || links.requests[1].(*raft.AppendEntriesRequest).LeaderCommitIndex != end {
				t.Fatalf("requests %v, want the commit index %d last", links.requests, end)
			}
			links.respondWith(response, nil)
			synctest.Wait()
			if links.sent() > 0 {
				t.Error("the commit index is sent again")
			}
		}
	})
}
