package demo

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/protocol/memnet"
)

// The advice that no scene of a demo shows is played here.
func TestAdviceWithoutAScene(t *testing.T) { synctest.Test(t, playAdvice) }

func playAdvice(t *testing.T) {
	s := openStageWith(t, &Options{Network: memnet.New()})
	err := s.Play(t.Context(),
		Plan{Name: "zombie: repeat only the commit", Effect: "booked", Play: with(loseCommitResponse, false)},
		Plan{Name: "idempotence: a transaction alone does not help", Effect: "booked", Doubled: 1, Play: with(loseCommitResponse, true)},
		Plan{Name: "ordering: one request in flight can duplicate", Doubled: 1, Play: func(ctx context.Context, sc *Scene) {
			sc.lose(ctx, "lose-response", oneAtATime, "")
		}},
		Plan{Name: "missed: none reports a missing offset", Play: func(ctx context.Context, sc *Scene) {
			sc.Send(ctx, "letter", 1)
			ctx, cancel := context.WithTimeout(ctx, runTime)
			defer cancel()
			err := sc.Consumer("reader", none()).openLetter(ctx)
			sc.Check(err != nil && ctx.Err() == nil, "the poll returns %v", err)
		}},
	)
	if err != nil || len(s.failed) > 0 {
		t.Errorf("%v; unmet expectations: %q", err, s.failed)
	}
}

// loseCommitResponse lets a producer give up on a commit that has succeeded. It then repeats the commit or, if restart
// is set, a new producer repeats the transaction.
func loseCommitResponse(ctx context.Context, sc *Scene, restart bool) {
	rule := sc.Fault("lose-response api=EndTxn then=hang")
	bank := sc.Transactor("bank", "1")
	waiting, giveUp := context.WithCancel(ctx)
	defer giveUp()
	result := make(chan error, 1)
	sc.working.Go(func() { result <- write(waiting, bank.Client, kgo.TryCommit, "transfer") })
	sc.Struck(ctx, rule)
	giveUp()
	sc.Check(<-result != nil, "the commit reports no error")
	if restart {
		sc.must(write(ctx, sc.Transactor("bank-again", "1").Client, kgo.TryCommit, "transfer"))
	} else {
		sc.Check(bank.EndTransaction(ctx, kgo.TryAbort) != nil, "the abort reports no error")
		sc.must(bank.EndTransaction(ctx, kgo.TryCommit))
	}
	sc.book(ctx)
}
