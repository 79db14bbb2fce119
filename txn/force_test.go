package txn

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

func TestExpireAbortsAsTheTimeoutDoes(t *testing.T) {
	bubble(t, nil, func(t *testing.T, w *world) {
		p := w.init("a")
		for id, want := range map[string]error{"a": kerr.InvalidTxnState, "nobody": kerr.TransactionalIDNotFound} {
			if err := w.c.Expire(t.Context(), id); !errors.Is(err, want) {
				t.Errorf("%s: %v, want %v", id, err, want)
			}
		}
		if err := w.add("a", p, orders(0)); err != nil {
			t.Fatal(err)
		}
		if err := w.c.Expire(t.Context(), "a"); err != nil {
			t.Fatal(err)
		}
		if _, err := w.end("a", p, true, 5); err == nil {
			t.Error("the producer committed what had expired")
		}
		synctest.Wait()
		if s := w.state("a"); s != CompleteAbort {
			t.Errorf("state %v", s)
		}
	})
}

func TestTimeoutsFollowTheClock(t *testing.T) {
	var ahead atomic.Int64
	moved := func(c *Config) { c.Ahead = func() time.Duration { return time.Duration(ahead.Load()) } }
	bubble(t, moved, func(t *testing.T, w *world) {
		w.init("idle")
		if err := w.add("short", w.init("short"), orders(0)); err != nil {
			t.Fatal(err)
		}
		pass := func(d time.Duration) {
			ahead.Add(int64(d))
			w.c.FollowClock(t.Context())
		}
		began := time.Now()
		pass(59 * time.Second)
		if s := w.state("short"); s != Ongoing {
			t.Errorf("%v after 59 s", s)
		}
		pass(time.Second)
		if s := w.state("short"); s != CompleteAbort {
			t.Errorf("%v after 60 s", s)
		}
		pass(7*24*time.Hour - time.Minute)
		if _, err := w.c.Describe(t.Context(), "idle"); !errors.Is(err, kerr.TransactionalIDNotFound) {
			t.Errorf("an id that nobody used for 7 days: %v", err)
		}
		if s := w.state("short"); s != CompleteAbort {
			t.Errorf("an id that was used since: %v", s)
		}
		if took := time.Since(began); took > time.Second {
			t.Errorf("a week took %v", took)
		}
	})
}

// When the clock jumps by 8 days, one call of FollowClock both aborts an open transaction and expires its transactional id.
func TestAnIDExpiresWithItsTransaction(t *testing.T) {
	var ahead atomic.Int64
	moved := func(c *Config) { c.Ahead = func() time.Duration { return time.Duration(ahead.Load()) } }
	bubble(t, moved, func(t *testing.T, w *world) {
		if err := w.add("a", w.init("a"), orders(0)); err != nil {
			t.Fatal(err)
		}
		synctest.Wait() // the transaction's start has woken watchTimeouts, which must not see the clock move
		ahead.Store(int64(8 * 24 * time.Hour))
		w.c.FollowClock(t.Context())
		if _, err := w.c.Describe(t.Context(), "a"); !errors.Is(err, kerr.TransactionalIDNotFound) {
			t.Errorf("an id whose transaction timed out 8 days ago: %v", err)
		}
		if n := len(w.markers.news()); n != 1 {
			t.Errorf("%d markers, want 1", n)
		}
		if err := w.add("b", w.init("b"), orders(0)); err != nil {
			t.Fatal(err)
		}
		w.restart()
		synctest.Wait()
		if s := w.state("b"); s != Ongoing {
			t.Errorf("a new leader finds the new transaction in state %v", s)
		}
	})
}

// While Config.Hold blocks, the transaction stays prepared. It completes when Hold returns.
func TestHoldKeepsATransactionPrepared(t *testing.T) {
	for _, c := range []struct {
		name    string
		at      Participant // the step that is held
		markers int
	}{{"completion", Participant{}, 1}, {"marker", orders(0), 0}} {
		t.Run(c.name, func(t *testing.T) {
			let := make(chan struct{})
			hold := func(ctx context.Context, id string, at Participant) {
				if id != "a" || at != c.at {
					return
				}
				select {
				case <-let:
				case <-ctx.Done():
				}
			}
			synctest.Test(t, func(t *testing.T) {
				let = make(chan struct{})
				w := newWorld(t, func(cfg *Config) { cfg.Hold = hold })
				synctest.Wait()
				p := w.init("a")
				if err := w.add("a", p, orders(0)); err != nil {
					t.Fatal(err)
				}
				if _, err := w.end("a", p, true, 5); err != nil {
					t.Fatal(err)
				}
				time.Sleep(time.Hour)
				if s := w.state("a"); s != PrepareCommit {
					t.Errorf("state %v", s)
				}
				if n := len(w.markers.news()); n != c.markers {
					t.Errorf("%d markers, want %d", n, c.markers)
				}
				w.restart() // the end of the leadership cancels the context of Hold
				close(let)
				synctest.Wait()
				if s := w.state("a"); s != CompleteCommit {
					t.Errorf("state %v", s)
				}
			})
		})
	}
}
