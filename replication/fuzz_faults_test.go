package replication

import (
	"strings"
	"testing"

	"github.com/oncelog/oncelog/protocol/record"
)

// The append fuzz test finds a violation within 100 seeds for each of several deliberately broken versions of the
// leader's append path, each with one rule left out.
func TestFuzzFindsFaults(t *testing.T) {
	if testing.Short() {
		t.Skip("long test")
	}
	const bubbles = 100 // the rarest bug shows in one of four bubbles
	for name, faulty := range map[string]func(*proposer) proposalTracker{
		"stale commands are stored":             storeStale,
		"batches are checked outside the round": checkOutside,
		"a duplicate is answered at once":       answerDuplicates,
		"acks=all is acknowledged when stored":  answerStored,
		"the high watermark is the log end":     commitStored,
	} {
		t.Run(name, func(t *testing.T) {
			for bubble := range uint64(bubbles) {
				seed := bubble + 1
				if strings.HasPrefix(name, "stale") {
					seed *= viaRaftEvery // a sole voter wins immediately, before Raft has rejected its queue
				}
				if count, violations := fuzzBubble(t, seed, faulty); len(violations) > 0 {
					t.Logf("found in bubble %d (%v): %.200s", bubble+1, count, violations[0])
					return
				}
			}
			t.Errorf("not found in %d bubbles", bubbles)
		})
	}
}

// faultyTracker is a proposer with a bug in some of its steps.
type faultyTracker struct {
	*proposer
	storeStale, commitStored bool
	stale                    map[*proposal]bool
}

func (l *faultyTracker) claimProposal(term, ticket, storeTerm uint64) *proposal {
	q := l.proposer.claimProposal(term, ticket, storeTerm)
	if q == nil && l.storeStale {
		q = &proposal{data: make([]byte, record.HeaderSize)}
		l.stale[q] = true
	}
	return q
}

func (l *faultyTracker) finishStore(claimed []*proposal, err error, mark *watermark) {
	var own []*proposal
	for _, q := range claimed {
		if !l.stale[q] {
			own = append(own, q)
		}
	}
	if l.commitStored && err == nil && len(own) > 0 {
		g := l.p.group.Load()
		last := own[len(own)-1]
		m := watermarkAt(g.log, last.index, g.term(), last.last+1)
		mark = &m
	}
	l.proposer.finishStore(own, err, mark)
}

func storeStale(o *proposer) proposalTracker {
	return &faultyTracker{proposer: o, storeStale: true, stale: make(map[*proposal]bool)}
}

func commitStored(o *proposer) proposalTracker {
	return &faultyTracker{proposer: o, commitStored: true}
}

func checkOutside(o *proposer) proposalTracker {
	o.checkRound = func(lead *leaderTerm, batch []*proposal) {
		for _, q := range batch {
			o.checkProposals(lead, []*proposal{q})
		}
	}
	return o
}

func answerDuplicates(o *proposer) proposalTracker {
	o.checkRound = func(lead *leaderTerm, batch []*proposal) {
		o.checkProposals(lead, batch)
		for _, q := range batch {
			if q.outcome == duplicate {
				q.acks = 1
			}
		}
	}
	return o
}

func answerStored(o *proposer) proposalTracker {
	o.checkRound = func(lead *leaderTerm, batch []*proposal) {
		o.checkProposals(lead, batch)
		for _, q := range batch {
			q.acks = 1
		}
	}
	return o
}
