package replication

import (
	"errors"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/oncelog/oncelog/internal/lease"
	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/replication/transport"
)

// replaceGroup restarts the Raft instance of p, and returns the one that has ended.
func replaceGroup(t *testing.T, p *Partition) (old *group) {
	t.Helper()
	old = p.group.Load()
	p.restartGroup(old, errNotLeader)
	pass(time.Second)
	if p.group.Load() == old {
		t.Fatal("Raft has not restarted")
	}
	return old
}

// A notice from a Raft instance that has been replaced, or a response to a status query from before the election, changes
// nothing on a leader.
func TestLeaderIgnoresLateNotices(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, lead *Partition) {
		old := replaceGroup(t, lead)
		c.elect(1)
		o, want := &lead.proposer, lead.Leadership()
		for i, late := range []struct {
			name   string
			notify func()
		}{
			{"the old instance is elected", func() { o.becomeLeader(&leaderTerm{group: old, term: 2}) }},
			{"the old instance steps down", func() { o.stepDown(old, errNotLeader) }},
			{"the old instance fails", func() { lead.takeOffline(old, vfs.EIO) }},
			{"the old instance asks for a restart", func() { lead.restartGroup(old, errNotLeader) }},
			{"Raft reports that it has no leader", func() { o.followLeader(lead.group.Load(), -1, want.Epoch) }},
			{"another node responds that it leads", func() { o.acceptLeader(2, want.Epoch) }},
			{"the known leader is dropped", func() { o.dropLeader(1) }},
		} {
			late.notify()
			pass(time.Second)
			if got := lead.Leadership(); got != want {
				t.Fatalf("%s: %+v, want %+v", late.name, got, want)
			}
			wantNextOffset(t, lead, int64(i))
		}
	})
}

// A follower keeps its leader after late notices about an earlier one.
func TestFollowerIgnoresLateNotices(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, _ *Partition) {
		p := c.partition(3)
		old := replaceGroup(t, p)
		c.elect(2)
		o, want := &p.proposer, Leadership{Leader: 2, Epoch: c.partition(2).Leadership().Epoch}
		for name, notify := range map[string]func(){
			"the old instance follows the old leader":    func() { o.followLeader(old, 1, want.Epoch-1) },
			"the old leader responds that it leads":      func() { o.acceptLeader(1, want.Epoch-1) },
			"the old leader responds that it is deposed": func() { o.dropLeader(1) },
		} {
			notify()
			if got := p.Leadership(); got != want {
				t.Fatalf("%s: %+v, want %+v", name, got, want)
			}
		}
	})
}

// During a transfer, the old leader can still respond to the candidate that it leads. The winner must not name it until it is
// ready, or its coordinators would send clients away.
func TestWinnerForgetsItsPredecessor(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, lead *Partition) {
		p, epoch := c.partition(3), lead.Leadership().Epoch
		o, g := &p.proposer, p.group.Load()
		o.stepDown(g, errNotLeader) // as when it becomes a candidate
		o.acceptLeader(1, epoch)
		o.becomeLeader(&leaderTerm{group: g, term: uint64(epoch) + 1})
		if got, want := p.Leadership(), (Leadership{Leader: -1, Epoch: epoch}); got != want {
			t.Errorf("%+v, want %+v", got, want)
		}
	})
}

// A response does not count as a follower's progress if the follower may have lost or replaced the entries since.
func TestLateResponseIsNoProgress(t *testing.T) {
	for name, test := range map[string]struct {
		meanwhile func(c *cluster, g *group)
		newerTerm uint64
	}{
		"sent in an earlier leadership":  {meanwhile: func(c *cluster, _ *group) { c.elect(2); c.elect(1) }},
		"sent before the node returned":  {meanwhile: func(_ *cluster, g *group) { g.transport.addFollower(3) }},
		"sent before the node lost data": {meanwhile: func(_ *cluster, g *group) { g.dropConfirmations(3) }},
		"from a newer term":              {meanwhile: func(*cluster, *group) {}, newerTerm: 1},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, func(t *testing.T, c *cluster, lead *Partition) {
				c.isolate(3)
				wantNextOffset(t, lead, 0)
				g, sent := lead.group.Load(), time.Now()
				request := &raft.AppendEntriesRequest{Term: g.raft.CurrentTerm(), PrevLogEntry: g.log.LastIndex()}
				response := &raft.AppendEntriesResponse{Term: request.Term + test.newerTerm, Success: true}
				pass(time.Millisecond)
				test.meanwhile(c, g)
				g.transport.recordAppendResponse(serverID(3), request, response, sent)
				if n := lead.countHolding(request.PrevLogEntry); n != 2 {
					t.Errorf("%d replicas count as holding the record, want 2", n)
				}
			})
		})
	}
}

// Responses to the vote requests of an earlier term do not count for the current campaign.
func TestLateVotesDoNotCount(t *testing.T) {
	var c campaign
	earlier := c.ballotOf(4, 5)
	c.begin(5, 1, []int32{1, 2, 3})
	current := c.ballotOf(5, 5)
	if c.ballotOf(4, 5) != nil || c.count(earlier, true) || current.needed != 2 {
		t.Errorf("a vote of term 4 counts in term 5, which needs %d more", current.needed)
	}
	c.recordVote(4, 2, false)
	c.recordVote(4, 3, false)
	if !c.canWin(0) {
		t.Error("refusals of term 4 end the campaign of term 5")
	}
}

// The detector does not act on a status query if an election has taken place since.
func TestQueryIsOutdatedByAnElection(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, _ *Partition) {
		p := c.partition(3)
		q := &groupStatus{partition: p, group: p.group.Load(), own: p.replicaStatus(p.group.Load()), leader: 1}
		if q.isOutdated() {
			t.Error("a new query is outdated")
		}
		c.elect(1) // the same leader in a new term
		if !q.isOutdated() || q.group.campaignIfIdle(q.own.term) {
			t.Error("a query of an earlier term can start an election")
		}
	})
}

// A deposed leader's goroutines may still build an append after the next leader has replaced the log. They add none of
// the new entries to it, and do not send the new bytes under the old term.
func TestDeposedLeaderSendsNothingOfItsSuccessor(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, lead *Partition) {
		g := lead.group.Load()
		c.isolate(1)
		first, term := g.log.LastIndex()+1, g.raft.CurrentTerm()
		fill(t, lead, 0, 3, 1)
		entries := []*raft.Log{{}, {}, {}}
		for i, e := range entries {
			if err := g.store.GetLog(first+uint64(i), e); err != nil {
				t.Fatal(err)
			}
		}
		c.elect(2)
		fill(t, c.partition(2), 0, 10, -1)
		c.heal()
		wantSame(t, c, 1, c.partition(2))
		if _, err := g.store.loadBatches(entries[2:], new(sendBuffer)); err == nil {
			t.Error("a replaced entry gets the batch of its replacement")
		}
		request := raft.AppendEntriesRequest{Term: term, Entries: entries}
		if _, ok := (&pipeline{t: g.transport, id: serverID(3)}).nextAppend(request, g.log.LastIndex()); ok {
			t.Error("the pipeline continues with entries of the next leader")
		}
		if g.transport.extendAppend(serverID(3), &request); len(request.Entries) != len(entries) {
			t.Error("the append is extended with entries of the next leader")
		}
	})
}

// A replica does not believe a leader that is older than its own log, or that belongs to another unclean recovery.
func TestStatusOfAReplacedLeaderIsIgnored(t *testing.T) {
	for name, test := range map[string]struct {
		term       uint64
		generation uint32
		want       int32
	}{"current": {5, 1, 2}, "earlier term": {4, 1, -1}, "earlier generation": {9, 0, -1}} {
		q := groupStatus{own: replicaStatus{lastTerm: 5, generation: 1}, replies: map[int32]replicaStatus{}}
		q.addReply(2, replicaStatus{open: true, leader: 2, ready: true, term: test.term, generation: test.generation})
		if got := q.decideElection(1, func(int32) bool { return true }).leader; got != test.want {
			t.Errorf("%s: the leader is %d, want %d", name, got, test.want)
		}
	}
}

// A leader that has lost its majority or its leadership grants no read lease.
func TestDeposedLeaderGrantsNoReadLease(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, lead *Partition) {
		grants := func() bool { return lead.grantLease(3, 0).verdict != leaseUndecided }
		if !grants() {
			t.Error("the leader grants no lease")
		}
		c.silence(1, true)
		if grants() {
			t.Error("a fenced leader grants a lease")
		}
		c.silence(1, false)
		c.elect(2)
		if grants() {
			t.Error("a follower grants a lease")
		}
	})
}

// A replica on a new disk takes neither a snapshot nor a transfer from a leader before it has learned the term. That
// leader may have been deposed with its vote.
func TestForgetfulReplicaObeysNoUnconfirmedLeader(t *testing.T) {
	ledBy1(t, false, []int32{1, 2, 3}, func(t *testing.T, c *cluster) {
		c.isolate(3)
		c.reboot(3, vfs.Killed, true)
		g := c.partition(3).group.Load()
		if _, err := g.receive(installOf(log.Snapshot{}, 5, 2, 2))(t.Context()); !errors.Is(err, errAwaitingTerm) {
			t.Errorf("a snapshot: %v, want errAwaitingTerm", err)
		}
		if _, err := g.receive(newTimeoutNow())(t.Context()); !errors.Is(err, errForgetful) {
			t.Errorf("a transfer: %v, want errForgetful", err)
		}
	})
}

// An append without entries is not held back if an entry was stored after Raft had built it. Raft sends that entry only
// once the call has returned.
func TestIdleAppendDoesNotDelayANewerEntry(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, lead *Partition) {
		g := lead.group.Load()
		idle := &raft.AppendEntriesRequest{PrevLogEntry: g.log.LastIndex(), LeaderCommitIndex: g.log.LastIndex()}
		c.isolate(1)
		fill(t, lead, 0, 1, 1)
		began := time.Now()
		if dropped := g.transport.quiesce(serverID(2), idle, nil); !dropped || time.Since(began) > 0 {
			t.Errorf("dropped: %v, after %v; want it dropped at once", dropped, time.Since(began))
		}
	})
}

// An entry of an earlier leadership does not borrow the batch that now waits at its index.
func TestEntryOfAnEarlierTermBorrowsNoBatch(t *testing.T) {
	q := &proposal{index: 7, data: plainBatch(1), lease: new(lease.Lease)}
	o := proposer{lead: &leaderTerm{term: 5}, uncommitted: []*proposal{q}}
	for term, borrows := range map[uint64]bool{3: false, 5: true} {
		entry := &raft.Log{Index: 7, Term: term, Extensions: marks[log.KindBatch]}
		if o.lendBatches([]*raft.Log{entry}, new(sendBuffer)); (entry.Data != nil) != borrows {
			t.Errorf("an entry of term %d gets %d bytes in term 5", term, len(entry.Data))
		}
	}
}

// A request that waits for a follower's replica to open ends with its leadership.
func TestWaitForAFollowerEndsWithItsLeadership(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, lead *Partition) {
		g, term := lead.group.Load(), lead.electedTerm()
		waiting := inBackground(func() error {
			return g.transport.whenReachable(serverID(3), term, func() error { return transport.ErrNotOpen }, nil)
		})
		c.elect(2)
		if err := resultOf(t, waiting); !errors.Is(err, errNoLink) {
			t.Errorf("%v, want errNoLink", err)
		}
	})
}
