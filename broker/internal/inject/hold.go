package inject

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/proxy"
)

// Holds has the active hold-markers and hold-coordinator faults of a cluster. It is safe for concurrent use, and the zero
// value has none.
type Holds struct {
	mu     sync.Mutex // guards the fields below
	holds  []*hold
	closed bool
}

// A hold blocks the completion of matching transactions whose outcome is decided.
type hold struct {
	act   fault.Act
	match fault.Match
	over  chan struct{}
	used  bool // it has held a transaction; guarded by Holds.mu
}

// Begin injects a fault that blocks the markers or the completion of transactions: those that an immediate
// rule matches, or else those with the transactional id of the triggering request e. It returns a description of the
// outcome, and a function that ends the fault.
func (s *Holds) Begin(rule fault.Rule, e fault.Event) (string, proxy.End, error) {
	h := &hold{act: rule.Act, match: rule.Match, over: make(chan struct{})}
	if !rule.AtOnce() {
		if e.TransactionalID == "" {
			return "", nil, errNoID
		}
		h.match = fault.Match{Transactional: e.TransactionalID}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return "", nil, ErrClosed
	}
	s.holds = append(s.holds, h)
	what, whose := "get their markers, but stay incomplete", "transactions"
	if rule.Act == fault.HoldMarkers {
		what = "get no markers"
	}
	if h.match.Transactional != "" {
		whose += " of " + h.match.Transactional
	}
	return fmt.Sprintf("%s that end %s", whose, what), func(context.Context) (string, error) {
		s.mu.Lock()
		defer s.mu.Unlock()
		if at := slices.Index(s.holds, h); at >= 0 {
			s.holds = slices.Delete(s.holds, at, at+1)
			close(h.over)
		}
		if !h.used {
			return fault.NothingHeld, nil
		}
		return whose + " that end are complete", nil
	}, nil
}

// Close releases all transactions. Begin fails from then on.
func (s *Holds) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, h := range s.holds {
		close(h.over)
	}
	s.holds, s.closed = nil, true
}

// Await implements broker.Config.HoldTransaction for the broker node. It blocks while an injected fault holds back the
// transaction's marker for the partition or, if topic is "", its completion, or until ctx ends.
func (s *Holds) Await(ctx context.Context, node int32, txid, topic string, partition int32) {
	act := fault.HoldCoordinator
	e := fault.Event{Key: -1, Correlation: -1, Node: node, TransactionalID: txid, ProducerID: -1}
	if topic != "" {
		act = fault.HoldMarkers
		e.Parts = []fault.Part{{Topic: topic, Partition: partition, ProducerID: -1, Sequence: -1}}
	}
	for {
		h := s.findHold(act, &e)
		if h == nil {
			return
		}
		select {
		case <-h.over:
		case <-ctx.Done():
			return
		}
	}
}

// findHold returns the first active fault of the kind act, HoldMarkers or HoldCoordinator, that holds back the
// transaction in e, or nil.
func (s *Holds) findHold(act fault.Act, e *fault.Event) *hold {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, h := range s.holds {
		if h.act == act && h.match.Matches(e) {
			h.used = true
			return h
		}
	}
	return nil
}
