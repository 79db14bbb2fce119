package group

import (
	"testing"
	"time"

	"github.com/oncelog/oncelog/broker/group/consumer"
)

func TestPassTimeEndsSessions(t *testing.T) {
	bubble(t, Config{}, func(w *world) {
		a := w.client()
		w.stable(a)
		w.passTime(a.session - time.Second)
		w.wantState(Stable, 1)
		w.passTime(2 * time.Second)
		w.wantState(Empty, 0)
	})
}

func TestPassTimeEndsSessionsOfConsumerGroups(t *testing.T) {
	newProtocol(t, func(w *world) {
		want(w.t, "join", w.modern("a").beat(), nil)
		w.passTime(44 * time.Second)
		w.wantConsumer(consumer.Stable, 2, 1)
		w.passTime(2 * time.Second)
		w.wantConsumer(consumer.Empty, 3, 0)
	})
}

func (w *world) passTime(d time.Duration) {
	w.t.Helper()
	if err := w.c.PassTime(w.t.Context(), d); err != nil {
		w.t.Fatal(err)
	}
	w.settle()
}
