package replication

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// These helpers stop a call between two of its steps, so that a test can end a leadership or cancel a caller there.
// The simulator cannot do that, because it switches goroutines only where they block.

// inBackground starts call, and returns once it has ended or is blocked. The channel receives its result.
func inBackground(call func() error) <-chan error {
	result := make(chan error, 1)
	go func() { result <- call() }()
	synctest.Wait()
	return result
}

// startAppend starts an append in the background.
func startAppend(ctx context.Context, p *Partition, a Append) <-chan error {
	return inBackground(func() error {
		_, err := p.Append(ctx, a)
		return err
	})
}

// resultOf returns the result of a background call. It fails the test if that takes more than a second.
func resultOf(t *testing.T, result <-chan error) error {
	t.Helper()
	select {
	case err := <-result:
		return err
	case <-time.After(time.Second):
		t.Fatal("the call does not return")
		return nil
	}
}

// wantRefused fails the test unless err is NOT_LEADER_OR_FOLLOWER for a batch that is certainly not stored.
func wantRefused(t *testing.T, what string, err error) {
	t.Helper()
	if !errors.Is(err, kerr.NotLeaderForPartition) || !errors.Is(err, ErrRefused) {
		t.Errorf("%s: %v, want NOT_LEADER_OR_FOLLOWER with ErrRefused", what, err)
	}
}

// wantNextOffset fails the test unless p acknowledges another record within a second, at the given offset.
func wantNextOffset(t *testing.T, p *Partition, offset int64) {
	t.Helper()
	got, err := p.Append(within(time.Second), Append{Batch: plainBatch(1), Acks: -1})
	if err != nil || got.BaseOffset != offset {
		t.Errorf("the next append: offset %d, %v; want offset %d", got.BaseOffset, err, offset)
	}
}

// pauseAfterCheck makes the next round of p wait between its check and its proposal, until resume is called.
func pauseAfterCheck(t *testing.T, p *Partition) (resume func()) {
	check, resumed := p.proposer.checkRound, make(chan struct{})
	p.proposer.checkRound = func(lead *leaderTerm, proposals []*proposal) {
		check(lead, proposals)
		select {
		case <-resumed:
		case <-t.Context().Done():
		}
	}
	return func() { close(resumed) }
}

// afterNextWrite calls f once, when the store of p has written entries and has not reported them to the proposer yet.
func afterNextWrite(p *Partition, f func()) {
	synctest.Wait()
	s := p.group.Load().store
	stored, once := s.onStored, sync.OnceFunc(f)
	s.onStored = func() {
		stored()
		once()
	}
}

// holdAppends takes the append token of p. The appends that arrive until release is called form one round.
func holdAppends(t *testing.T, p *Partition) (release func()) {
	t.Helper()
	if _, err := p.proposer.acquireToken(t.Context()); err != nil {
		t.Fatal(err)
	}
	return p.proposer.runRounds
}

// pass lets d of the bubble's virtual time pass, and waits until all other goroutines are blocked.
func pass(d time.Duration) {
	synctest.Sleep(d)
}
