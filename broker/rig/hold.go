package rig

import (
	"context"
	"fmt"
	"slices"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/proxy"
)

// A hold blocks the completion of matching transactions whose outcome is decided.
type hold struct {
	act   fault.Act
	match fault.Match
	over  chan struct{}
	used  bool // it has held a transaction; guarded by Rig.mu
}

// holdTransaction injects a fault that blocks the markers or the completion of transactions: those that an immediate
// rule matches, or else those with the transactional id of the triggering request e. It returns a description of the
// outcome, and a function that ends the fault.
func (r *Rig) holdTransaction(rule fault.Rule, e fault.Event) (string, proxy.End, error) {
	h := &hold{act: rule.Act, match: rule.Match, over: make(chan struct{})}
	if !rule.AtOnce() {
		if e.TransactionalID == "" {
			return "", nil, errNoID
		}
		h.match = fault.Match{Transactional: e.TransactionalID}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		return "", nil, errClosed
	}
	r.holds = append(r.holds, h)
	what, whose := "get their markers, but stay incomplete", "transactions"
	if rule.Act == fault.HoldMarkers {
		what = "get no markers"
	}
	if h.match.Transactional != "" {
		whose += " of " + h.match.Transactional
	}
	return fmt.Sprintf("%s that end %s", whose, what), func(context.Context) (string, error) {
		r.mu.Lock()
		defer r.mu.Unlock()
		if at := slices.Index(r.holds, h); at >= 0 {
			r.holds = slices.Delete(r.holds, at, at+1)
			close(h.over)
		}
		if !h.used {
			return fault.NothingHeld, nil
		}
		return whose + " that end are complete", nil
	}, nil
}

// awaitHolds implements broker.Config.HoldTransaction. It blocks while an injected fault holds back the transaction's
// marker for the partition or, if topic is "", its completion, or until ctx ends.
func (m *member) awaitHolds(ctx context.Context, txid, topic string, partition int32) {
	act := fault.HoldCoordinator
	e := fault.Event{Key: -1, Correlation: -1, Node: m.id.Load(), TransactionalID: txid, ProducerID: -1}
	if topic != "" {
		act = fault.HoldMarkers
		e.Parts = []fault.Part{{Topic: topic, Partition: partition, ProducerID: -1, Sequence: -1}}
	}
	for {
		h := m.rig.findHold(act, &e)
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
func (r *Rig) findHold(act fault.Act, e *fault.Event) *hold {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, h := range r.holds {
		if h.act == act && h.match.Matches(e) {
			h.used = true
			return h
		}
	}
	return nil
}
