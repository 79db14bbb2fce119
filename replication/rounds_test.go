package replication

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/log"
)

// A Raft command that was checked in an older term, was already stored or matches no pending proposal is stored as a
// void row, an entry that takes no offset.
func TestStaleCommandBecomesAVoidRow(t *testing.T) {
	onOne(t, func(t *testing.T, p *Partition) {
		if err := p.keepRaft(t.Context(), true); err != nil {
			t.Fatal(err)
		}
		mustAppend(t, p, Append{Batch: plainBatch(1), Acks: -1})
		g := p.group.Load()
		term := g.raft.CurrentTerm()
		stale := []command{
			{kind: log.KindBatch, term: term - 1, ticket: 1, data: plainBatch(1)},   // of an older term
			{kind: log.KindBatch, term: term, ticket: 1, data: plainBatch(1)},       // already stored
			{kind: log.KindBatch, term: term, ticket: 1 << 40, data: plainBatch(1)}, // belongs to no round
		}
		for _, c := range stale {
			g.propose(c)
		}
		synctest.Wait()
		if p.EndOffset() != 1 || p.HighWatermark() != 1 {
			t.Errorf("log end %d, hw %d: a stale command took an offset", p.EndOffset(), p.HighWatermark())
		}
		last := g.log.LastIndex()
		for i := range uint64(len(stale)) {
			if row, err := g.log.Row(last - i); err != nil || row.Kind != log.KindVoid {
				t.Errorf("row %+v, %v, want a void row", row, err)
			}
		}
		mustAppend(t, p, Append{Batch: plainBatch(1), Acks: -1})
	})
}

// If a proposal reaches the store without its predecessor, claimProposal refuses it and all other unclaimed ones that
// were proposed with it. They fail with NOT_LEADER_OR_FOLLOWER.
func TestBatchesAfterARefusedOneAreRefused(t *testing.T) {
	var o proposer
	entries := []*proposal{newTestProposal(), newTestProposal(), newTestProposal()}
	o.round = &round{term: 4, firstTicket: 10, nextTicket: 10, entries: entries, pending: 3}
	for i, q := range entries {
		q.phase, q.ticket = proposed, uint64(10+i)
	}
	entries[0].startsNextRound = true
	if q := o.claimProposal(4, 10, 4); q != entries[0] {
		t.Fatal("the first is not claimed")
	}
	if q := o.claimProposal(4, 12, 4); q != nil { // Raft rejected ticket 11
		t.Error("a batch was stored without its predecessor")
	}
	if q := o.claimProposal(4, 11, 4); q != nil {
		t.Error("a broken round goes on")
	}
	for i, q := range entries[1:] {
		if q.phase != completed || !errors.Is(q.err, kerr.NotLeaderForPartition) {
			t.Errorf("entry %d: phase %d, %v", i+1, q.phase, q.err)
		}
	}
	if o.round == nil || entries[0].roundEnded {
		t.Error("the round ended while the store still writes for it")
	}
}

// If the log grows during a check, a duplicate of a stored batch looks like one of a batch in its own round. Only a bug can cause
// that, such as one in TestFuzzFindsFaults, but the append must still end.
func TestADuplicateWithoutItsOriginalFails(t *testing.T) {
	o, q := proposer{lead: &leaderTerm{term: 4}}, newTestProposal()
	q.phase, q.outcome = checking, duplicateInRound
	if o.propose(o.lead, []*proposal{q}) {
		t.Error("a round without entries has started")
	}
	if q.phase != completed || !errors.Is(q.err, kerr.NotLeaderForPartition) {
		t.Errorf("phase %d, %v", q.phase, q.err)
	}
}

func newTestProposal() *proposal {
	return &proposal{kind: log.KindBatch, data: plainBatch(1), wake: make(chan struct{}, 1)}
}

// Canceling the context fails a queued Append, but an Append whose batch the store is writing returns only after the
// write, because the store still reads the batch's memory.
func TestCallerWaitsForTheStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		release := make(chan struct{})
		c := newCluster(t, 1, Config{faultyTracker: func(o *proposer) proposalTracker { return gate{o, release} }}, 1)
		if err := c.start(1); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		defer c.stop(1)
		p := c.partition(1)
		ctx, cancel := context.WithCancel(t.Context())
		answered := make(chan error)
		go func() {
			_, err := p.Append(ctx, Append{Batch: plainBatch(1), Acks: -1})
			answered <- err
		}()
		synctest.Wait()
		queuedBehind := make(chan error)
		go func() {
			_, err := p.Append(ctx, Append{Batch: plainBatch(1), Acks: -1})
			queuedBehind <- err
		}()
		synctest.Wait()
		cancel()
		if err := <-queuedBehind; !errors.Is(err, kerr.RequestTimedOut) || !errors.Is(err, ErrRefused) {
			t.Errorf("a queued batch: %v", err)
		}
		select {
		case err := <-answered:
			t.Errorf("answered while the store had the batch: %v", err)
		case <-time.After(time.Minute):
		}
		close(release)
		if err := <-answered; err != nil || p.EndOffset() != 1 {
			t.Errorf("%v, log end %d", err, p.EndOffset())
		}
	})
}

// The deadline of an append applies only to replication: a batch that waits for an earlier one is stored, however late.
func TestQueuedBatchOutlivesItsDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		release := make(chan struct{})
		c := newCluster(t, 1, Config{faultyTracker: func(o *proposer) proposalTracker { return gate{o, release} }}, 1)
		if err := c.start(1); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		defer c.stop(1)
		answers := make(chan error)
		for range 3 {
			go func() {
				_, err := c.partition(1).Append(t.Context(), Append{Batch: plainBatch(1), Acks: -1, Deadline: time.Now()})
				answers <- err
			}()
		}
		time.Sleep(time.Minute)
		close(release)
		for range 3 {
			if err := <-answers; err != nil {
				t.Error(err)
			}
		}
		if end := c.partition(1).EndOffset(); end != 3 {
			t.Errorf("log end %d, want 3", end)
		}
	})
}

// gate blocks the store between claiming a proposal and writing it.
type gate struct {
	proposalTracker
	release chan struct{}
}

func (g gate) claimProposal(term, ticket, storeTerm uint64) *proposal {
	q := g.proposalTracker.claimProposal(term, ticket, storeTerm)
	<-g.release
	return q
}

// limitToCompared caps the commit index of an AppendEntries request at its last entry, so that a follower commits no
// entry that was not compared with the leader's.
func TestFollowerCommitsOnlyComparedEntries(t *testing.T) {
	onOne(t, func(t *testing.T, p *Partition) {
		transport := p.group.Load().transport
		a := &raft.AppendEntriesRequest{PrevLogEntry: 10, Entries: []*raft.Log{{Index: 11}, {Index: 12}}, LeaderCommitIndex: 150}
		transport.limitToCompared(a)
		if a.LeaderCommitIndex != 12 || a.PrevLogEntry != 10 || len(a.Entries) != 2 {
			t.Errorf("limited to %+v", a)
		}
	})
}

// limitToCompared drops the entries of an AppendEntries request up to the follower's last deleted entry (its boundary),
// because they are committed. A request wholly below it becomes empty and commits nothing.
func TestRequestBelowTheBoundaryIsMovedUp(t *testing.T) {
	onOne(t, func(t *testing.T, p *Partition) {
		p.SetConfig(log.Config{SegmentBytes: 1 << 10})
		for range 50 {
			mustAppend(t, p, Append{Batch: plainBatch(10), Acks: -1})
		}
		if _, err := p.DeleteRecords(t.Context(), -1); err != nil {
			t.Fatal(err)
		}
		b := p.Log().Boundary()
		if b.Index < 10 {
			t.Fatalf("boundary %+v", b)
		}
		request := func(first, last uint64) *raft.AppendEntriesRequest {
			a := &raft.AppendEntriesRequest{PrevLogEntry: first - 1, PrevLogTerm: 1, LeaderCommitIndex: 1 << 20}
			for i := first; i <= last; i++ {
				a.Entries = append(a.Entries, &raft.Log{Index: i})
			}
			p.group.Load().transport.limitToCompared(a)
			return a
		}
		a := request(b.Index-3, b.Index+2)
		if a.PrevLogEntry != b.Index || a.PrevLogTerm != b.Term || len(a.Entries) != 2 || a.Entries[0].Index != b.Index+1 ||
			a.LeaderCommitIndex != b.Index+2 {
			t.Errorf("across the boundary: %+v", a)
		}
		if a := request(2, 5); len(a.Entries) != 0 || a.PrevLogEntry != 0 || a.LeaderCommitIndex != 0 {
			t.Errorf("wholly below: %+v", a)
		}
	})
}

// A panic while appends are checked fails them with an error, and the next append succeeds.
func TestPanicOfTheCheckKeepsTheTurn(t *testing.T) {
	onOne(t, func(t *testing.T, p *Partition) {
		check := p.proposer.checkRound
		p.proposer.checkRound = func(*leaderTerm, []*proposal) { panic("a bug") }
		_, err := p.Append(t.Context(), Append{Batch: plainBatch(1), Acks: -1})
		if err == nil || !strings.Contains(err.Error(), "a bug") {
			t.Errorf("got %v, want the panic", err)
		}
		p.proposer.checkRound = check
		mustAppend(t, p, Append{Batch: plainBatch(1), Acks: -1})
	})
}
