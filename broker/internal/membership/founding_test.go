package membership

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oncelog/oncelog/replication/cluster"
)

func TestWhichFoundingsConflict(t *testing.T) {
	a, b := cluster.UUID{1}, cluster.UUID{2}
	two, three := []int32{1, 2}, []int32{1, 2, 3}
	committed := founding{ID: a, Term: 3, Committed: true}
	for _, c := range []struct {
		name       string
		one, other founding
		want       bool
	}{
		{"the same", committed, committed, false},
		{"another one", committed, founding{ID: b, Term: 2, Committed: true}, true},
		{"an empty log", committed, founding{}, false},
		{"the same, not known to be committed", committed, founding{ID: a, Term: 3, LastTerm: 4, Leads: true}, false},
		{"a follower that lacks the batch", committed, founding{LastTerm: 3}, false},
		{"the batch of a first leader that crashed", committed, founding{ID: b, Term: 2, LastTerm: 2}, false},
		{"a deposed first leader", committed, founding{LastTerm: 2, Leads: true}, false},
		{"another batch in the same term", committed, founding{ID: b, Term: 3, LastTerm: 3}, true},
		{"another leader in the same term", committed, founding{LastTerm: 3, Leads: true}, true},
		{"a later term without the batch", committed, founding{LastTerm: 4}, true},
		{"the same first entry", founding{ID: a, Term: 3, Committed: true, Voters: three}, founding{LastTerm: 1, Voters: three}, false},
		{"another first entry", founding{ID: a, Term: 3, Committed: true, Voters: three}, founding{LastTerm: 1, Voters: two}, true},
		{"two first entries", founding{LastTerm: 1, Voters: three}, founding{LastTerm: 1, Voters: two}, true},
		{"another list that is not written", founding{LastTerm: 1, Voters: three}, founding{Voters: two}, false},
		{"another first entry before the same batch", founding{ID: a, Committed: true, Voters: three},
			founding{ID: a, Committed: true, Voters: two}, false},
		{"two batches of a first start", founding{ID: a, Term: 2, LastTerm: 2}, founding{ID: b, Term: 3, LastTerm: 3}, false},
	} {
		if got, back := c.one.conflicts(c.other), c.other.conflicts(c.one); got != c.want || back != c.want {
			t.Errorf("%s: conflicts = %v, and %v in the other direction; want %v", c.name, got, back, c.want)
		}
	}
}

func TestWhichClusterStopsServing(t *testing.T) {
	older, newer := founding{Time: 1, Committed: true}, founding{Time: 2, Committed: true}
	firstEntry := founding{LastTerm: firstEntryTerm}
	for _, c := range []struct {
		own, dialer introduction
		want        bool
	}{
		{introduction{Founding: newer}, introduction{Founding: older}, false},
		{introduction{Founding: older}, introduction{Founding: newer, Claims: true}, true},
		{introduction{Founding: newer, Claims: true}, introduction{Founding: older, Claims: true}, true},
		{introduction{Founding: older, Claims: true}, introduction{Founding: newer, Claims: true}, false},
		{introduction{Founding: firstEntry}, introduction{Founding: older}, true},
		{introduction{Founding: firstEntry}, introduction{Founding: firstEntry}, false},
	} {
		if got := c.own.yieldsTo(c.dialer); got != c.want {
			t.Errorf("%+v yields to %+v: %v, want %v", c.own, c.dialer, got, c.want)
		}
	}
}

func TestFoundingsOfTheSameMomentDiffer(t *testing.T) {
	var all []founding
	for range 2 {
		synctest.Test(t, func(t *testing.T) { // each bubble begins at the same time
			own, err := openFounder(t).guard.own(t.Context(), 2)
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, own.Founding)
		})
	}
	if all[0].Time != all[1].Time || !all[0].conflicts(all[1]) {
		t.Errorf("foundings %v, want two of the same time that conflict", all)
	}
}

func TestEmptyBrokerFollowsOneFoundingAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newFoundingGuard(openFounder(t))
		a, b := founding{ID: cluster.UUID{1}}, founding{ID: cluster.UUID{2}}
		if err := errors.Join(g.follow(2, a), g.follow(3, a)); err != nil {
			t.Fatal(err)
		}
		if g.follow(4, b) == nil {
			t.Error("a second founding was accepted")
		}
		time.Sleep(followFor)
		if err := g.follow(4, b); err != nil {
			t.Errorf("after the first has become silent: %v", err)
		}
	})
}
