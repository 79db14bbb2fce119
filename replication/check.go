package replication

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/protocol/record"
)

// A Guard records that a producer's transaction is being verified with its coordinator. It is created before the
// request to the coordinator, and any marker or change of leadership removes it. So a batch whose transaction ended
// during the verification does not open another one (KAFKA-14884).
type Guard struct {
	verifying []verifyingBatch
	created   time.Time
}

// A verifyingBatch is a batch whose transaction is being verified.
type verifyingBatch struct {
	epoch    int16
	sequence int32 // its first sequence number
}

// Guard returns the producer's transaction verification guard, creating it if necessary. A batch needs it to open a
// transaction, and a marker or a change of leader invalidates it. Guard returns nil if this replica is not the leader.
func (p *Partition) Guard(producerID int64) *Guard { return p.GuardFrom(producerID, -1, -1) }

// GuardFrom returns the producer's transaction verification guard, creating it if necessary, or nil if this replica is
// not the leader. It registers on the guard a batch with this producer epoch and first sequence. While the guard
// exists, no batch of that epoch with a higher sequence may open the transaction, because it would skip this one. If
// the verification fails, the caller must call Withdraw.
func (p *Partition) GuardFrom(producerID int64, epoch int16, firstSequence int32) *Guard {
	if p.found(context.Background()) != nil {
		return nil
	}
	o := &p.proposer
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.lead == nil {
		return nil
	}
	g := o.guards[producerID]
	if g == nil {
		if o.guards == nil {
			o.guards = make(map[int64]*Guard)
		}
		g = &Guard{created: time.Now()}
		o.guards[producerID] = g
	}
	if firstSequence >= 0 {
		g.verifying = append(g.verifying, verifyingBatch{epoch, firstSequence})
	}
	return g
}

// Withdraw unregisters from the transaction verification guard g a batch that GuardFrom registered and that will not be
// appended. The guard is removed if no other batch needs it.
func (p *Partition) Withdraw(producerID int64, g *Guard, epoch int16, firstSequence int32) {
	o := &p.proposer
	o.mu.Lock()
	defer o.mu.Unlock()
	if g == nil || o.guards[producerID] != g {
		return
	}
	if i := slices.Index(g.verifying, verifyingBatch{epoch, firstSequence}); i >= 0 {
		g.verifying = slices.Delete(g.verifying, i, i+1)
	}
	if len(g.verifying) == 0 {
		delete(o.guards, producerID)
	}
}

// guardOf returns the producer's transaction verification guard, or nil, and the lowest first sequence of the given
// producer epoch that is being verified under it, or -1. Batches of a fenced epoch do not count for the next one.
// Source: VerificationStateEntry.
func (o *proposer) guardOf(producerID int64, epoch int16) (g *Guard, lowest int32) {
	o.mu.Lock()
	defer o.mu.Unlock()
	g, lowest = o.guards[producerID], -1
	if g == nil {
		return g, lowest
	}
	for _, v := range g.verifying {
		if v.epoch == epoch && (lowest < 0 || v.sequence < lowest) {
			lowest = v.sequence
		}
	}
	return g, lowest
}

func (o *proposer) dropGuard(producerID int64) {
	o.mu.Lock()
	delete(o.guards, producerID)
	o.mu.Unlock()
}

// expireGuards removes the transaction verification guards created before the given time. Their requests to the
// coordinator never completed.
func (o *proposer) expireGuards(before time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for id, g := range o.guards {
		if g.created.Before(before) {
			delete(o.guards, id)
		}
	}
}

// A roundCheck checks the proposals of one round against the log and against the batches that the
// round has accepted so far.
type roundCheck struct {
	proposer  *proposer
	lead      *leaderTerm
	tentative *log.TentativeProducers
}

// checkOrRefuse validates the proposals that the leader is about to append together, and sets their outcomes. If the
// check panics, which is a bug, it rejects all of them. Otherwise the append token would never be released, and no
// append would ever complete again. Continuing is safe because the check changes nothing.
func (o *proposer) checkOrRefuse(lead *leaderTerm, proposals []*proposal) {
	defer func() {
		if r := recover(); r != nil {
			err := fmt.Errorf("panic in the check of an append: %v\n%s", r, debug.Stack())
			for _, q := range proposals {
				q.outcome, q.err = refused, err
			}
		}
	}()
	o.checkRound(lead, proposals)
}

// checkProposals validates each proposal against the leader epoch and the producer state, in order, and sets its
// outcome: accepted, duplicate or refused. The caller must hold the append token.
func (o *proposer) checkProposals(lead *leaderTerm, proposals []*proposal) {
	c := &roundCheck{proposer: o, lead: lead, tentative: lead.group.log.TentativeProducers()}
	for _, q := range proposals {
		switch {
		case q.epoch > 0 && q.epoch != int32(lead.term):
			q.outcome, q.err = refused, errNotLeader
		case q.marker != nil:
			c.checkMarker(q)
		case q.kind == log.KindBatch:
			c.checkBatch(q)
		default:
			q.outcome = accepted
		}
	}
}

// checkBatch validates a producer's batch, sets the outcome of q, and adds an accepted batch to the tentative producer
// state, against which the following batches are checked. A duplicate is reported as such even if something else is
// wrong. Among errors, a stale producer epoch takes precedence, then an unverified transaction, then the sequence.
// Source: UnifiedLog.analyzeAndValidateProducerState.
func (c *roundCheck) checkBatch(q *proposal) {
	b := q.batch()
	id := b.ProducerID()
	if b.IsTransactional() && !c.isTransactionOpen(b) {
		if _, lowest := c.proposer.guardOf(id, b.ProducerEpoch()); lowest >= 0 {
			q.info.Verifying, q.info.LowestSequence = true, lowest
		}
	}
	result, err := c.tentative.Check(b, q.info)
	if result.Duplicate {
		q.outcome = duplicate
		q.base = result.BaseOffset
		q.last = result.LastOffset
		q.appendTime = result.AppendTime
		q.coveredBy = c.lead.group.log.LastIndex()
		if result.Pending {
			q.outcome = duplicateInRound
		}
		return
	}
	if gone := c.checkGuard(b, q.guard); gone != nil && !errors.Is(err, kerr.InvalidProducerEpoch) {
		err = gone
	}
	if err == nil {
		_, err = c.tentative.Install(b)
	}
	if err != nil {
		q.outcome, q.err = refused, err
		return
	}
	if b.IsTransactional() {
		c.proposer.dropGuard(id) // the transaction is open in the log from here on
	}
	q.outcome = accepted
}

// checkGuard returns ErrGuardGone if b would open a transaction and guard is not the producer's current verification
// guard. The transaction may have ended since the coordinator verified it.
func (c *roundCheck) checkGuard(b record.Batch, guard *Guard) error {
	if !b.IsTransactional() || b.ProducerID() < 0 || c.isTransactionOpen(b) {
		return nil
	}
	if standing, _ := c.proposer.guardOf(b.ProducerID(), b.ProducerEpoch()); guard == nil || standing != guard {
		return fmt.Errorf("producer %d epoch %d: %w", b.ProducerID(), b.ProducerEpoch(), ErrGuardGone)
	}
	return nil
}

// isTransactionOpen reports whether the batch's producer has an open transaction in the batch's epoch. If so, the
// transaction is already verified, and a verification guard left behind by a late copy of an earlier batch is ignored.
func (c *roundCheck) isTransactionOpen(b record.Batch) bool {
	_, epoch, open := c.tentative.OpenTransaction(b.ProducerID())
	return open && epoch == b.ProducerEpoch()
}

// checkMarker validates a transaction marker, sets the outcome of q, and removes the producer's verification guard. A
// marker that was already written becomes a void entry. Its commit shows that the original is committed, and that no
// other replica has taken over, in whose log the producer could have an open transaction.
func (c *roundCheck) checkMarker(q *proposal) {
	if q.admit != nil {
		if err := q.admit(int32(c.lead.term)); err != nil {
			q.outcome, q.err = refused, err
			return
		}
	}
	need, err := c.tentative.CheckMarker(*q.marker)
	c.proposer.dropGuard(q.marker.ProducerID)
	switch {
	case err != nil:
		q.outcome, q.err = refused, err
	case !need:
		q.kind = log.KindVoid
		q.data = nil
		q.marker = nil
		q.outcome = accepted
	default:
		if _, err := c.tentative.Install(q.batch()); err != nil {
			q.outcome, q.err = refused, err
			return
		}
		q.outcome = accepted
	}
}
