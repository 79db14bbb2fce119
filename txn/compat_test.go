package txn

import (
	"testing"
	"time"
)

func TestPassTimeAbortsTransactions(t *testing.T) {
	bubble(t, nil, func(t *testing.T, w *world) {
		if err := w.add("a", w.init("a"), orders(0)); err != nil {
			t.Fatal(err)
		}
		for _, want := range []State{Ongoing, CompleteAbort} { // the timeout is a minute
			if err := w.c.PassTime(t.Context(), 40*time.Second); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
			if got := w.state("a"); got != want {
				t.Errorf("state %v, want %v", got, want)
			}
		}
	})
}
