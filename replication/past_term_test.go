package replication

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/replication/transport"
)

// The Raft transport sends no append, commit index or snapshot of a past term, and returns errTermOver instead. Raft's
// goroutines of such a term may still try to send the current contents of the log.
func TestPastTermSendsNothing(t *testing.T) {
	append := func(match uint64) *raft.AppendEntriesRequest {
		return &raft.AppendEntriesRequest{Term: 1, PrevLogEntry: match, LeaderCommitIndex: match}
	}
	inPipeline := func(tr *groupTransport, args *raft.AppendEntriesRequest) error {
		pipe, err := tr.AppendEntriesPipeline("2", "2")
		if err != nil {
			return err
		}
		defer pipe.Close()
		sent, err := pipe.AppendEntries(args, &raft.AppendEntriesResponse{})
		if err != nil {
			return err
		}
		return sent.Error()
	}
	for name, send := range map[string]func(tr *groupTransport) error{
		"append": func(tr *groupTransport) error {
			return tr.AppendEntries("2", "2", append(1), &raft.AppendEntriesResponse{})
		},
		"append that asks who leads": func(tr *groupTransport) error {
			tr.verifying.Store(true)
			return tr.AppendEntries("2", "2", append(0), &raft.AppendEntriesResponse{})
		},
		"append in a pipeline": func(tr *groupTransport) error { return inPipeline(tr, append(tr.store.log.LastIndex())) },
		"idle append in a pipeline": func(tr *groupTransport) error {
			tr.followers[2] = followerProgress{match: tr.store.log.LastIndex()}
			return inPipeline(tr, append(tr.store.log.LastIndex()))
		},
		"commit index": func(tr *groupTransport) error {
			tr.sendCommitIndexTo(2, 1, 1, 1, func(bool) {})
			return errTermOver // it returns no result
		},
		"snapshot": func(tr *groupTransport) error {
			return tr.InstallSnapshot("2", "2", &raft.InstallSnapshotRequest{Term: 1}, &raft.InstallSnapshotResponse{}, strings.NewReader(""))
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := openNode(t, vfs.NewMem())
				defer closeNode(t, n)
				var links slowLinks
				tr := newSlowTransport(openOne(t, n, 0), &links)
				tr.term = func() uint64 { return 2 }
				returned := make(chan error, 1)
				go func() { returned <- send(tr) }()
				synctest.Wait()
				if links.sent() > 0 {
					t.Errorf("a %T of term 1 is sent in term 2", links.requests[0])
					links.timeOut()
				}
				if err := <-returned; !errors.Is(err, errTermOver) {
					t.Errorf("it ends with %v, want %v", err, errTermOver)
				}
			})
		})
	}
}

// A follower that is still in an old term does not commit an entry through a late request of that term, sent after its
// leader was deposed and elected again. With five voters, the leader of an intermediate term could still replace that
// entry.
func TestPastTermCommitsNothing(t *testing.T) {
	for name, write := range map[string]func(t *testing.T, lead *Partition){
		"batch": func(t *testing.T, lead *Partition) { fill(t, lead, 20, 1, 1) },
		"log start": func(t *testing.T, lead *Partition) {
			if _, err := lead.DeleteRecords(within(time.Second), 20); err == nil {
				t.Fatal("records are deleted without a majority")
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(t, 1, Config{}, 1, 2, 3, 4, 5)
				for _, id := range c.members {
					if err := c.start(id); err != nil {
						t.Fatal(err)
					}
				}
				defer func() {
					c.heal()
					for _, id := range c.members {
						c.stop(id)
					}
				}()
				c.elect(1)
				fill(t, c.partition(1), 0, 20, -1)
				time.Sleep(10 * time.Second)
				testPastTerm(t, c, write)
			})
		})
	}
}

func testPastTerm(t *testing.T, c *cluster, write func(t *testing.T, lead *Partition)) {
	one, five := c.partition(1), c.partition(5)
	termOf := func(p *Partition) uint64 { return p.group.Load().raft.CurrentTerm() }
	past := termOf(one)

	// Only node 1 stores an entry.
	c.letPass(func(from, to int32, _ any) bool { return from != 1 && to != 1 && from != 5 && to != 5 })
	write(t, one)
	entry := one.Log().LastIndex()
	time.Sleep(time.Second)

	// Nodes 3 and 4 elect node 2, which stores an entry on its own disk only.
	c.letPass(func(from, to int32, req any) bool {
		_, isVote := req.(*raft.RequestVoteRequest)
		return from == 2 && (to == 3 || to == 4) && isVote
	})
	c.campaign(2)
	time.Sleep(500 * time.Millisecond)
	between := termOf(c.partition(2))

	// They elect node 1 again, and it commits its entry.
	c.letPass(func(from, to int32, _ any) bool { return from == 1 && (to == 3 || to == 4) })
	for range 40 {
		if leads := termOf(one) > between && one.group.Load().raft.State() == raft.Leader; !leads {
			c.campaign(1)
		} else if one.Leadership().Ready {
			break
		}
		time.Sleep(200 * time.Millisecond)
	}
	row, err := one.Log().Row(entry)
	if err != nil || row.Term != past || termOf(five) != past || one.group.Load().store.applied.Load() < entry {
		t.Fatalf("index %d is of term %d (%v) and node 5 in term %d, want %d twice and the entry committed",
			entry, row.Term, err, termOf(five), past)
	}

	// A sender of the past term wakes up from Raft's backoff, and reads the current commit index. Only its requests reach node 5.
	c.letPass(func(from, to int32, req any) bool {
		term, isLeaders := leaderTermOf(req)
		return from == 1 && (to == 3 || to == 4 || to == 5 && isLeaders && term == past)
	})
	g := one.group.Load()
	late := &raft.AppendEntriesRequest{
		RPCHeader: transport.RequestHeader(1), Term: past, PrevLogEntry: entry - 1, PrevLogTerm: past,
		Entries: []*raft.Log{{}}, LeaderCommitIndex: g.raft.CommitIndex(),
	}
	if err := g.store.GetLog(entry, late.Entries[0]); err != nil {
		t.Fatal(err)
	}
	if err := g.transport.AppendEntries("5", "5", late, new(raft.AppendEntriesResponse)); !errors.Is(err, errTermOver) {
		t.Errorf("the late append ends with %v, want %v", err, errTermOver)
	}
	time.Sleep(15 * time.Second)
	if applied := five.group.Load().store.applied.Load(); applied >= entry {
		t.Errorf("node 5 is in term %d and has committed index %d, which only a later leader has committed", termOf(five), entry)
	}

	// Node 2 still leads the intermediate term, and reaches node 5 first.
	c.letPass(func(from, to int32, _ any) bool { return from == 2 && to == 5 || from == 1 && (to == 3 || to == 4) })
	time.Sleep(20 * time.Second)
	c.heal()
	time.Sleep(time.Minute)
	for _, id := range c.members {
		wantSame(t, c, id, c.leader())
	}
}
