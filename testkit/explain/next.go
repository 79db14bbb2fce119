package explain

import (
	"fmt"
	"time"

	"github.com/oncelog/oncelog/txn"
)

// next returns sentences on what will happen to the transactional id without further action, and what clients will see.
func (k *Evidence) next(s *History) []string {
	switch state, _ := txn.ParseState(s.State); {
	case s.State == unknownState:
		return []string{"no coordinator has this id: it was never used, has expired, or is misspelled. A client that still uses it gets INVALID_PRODUCER_ID_MAPPING until it calls InitProducerId"}
	case state == txn.Ongoing:
		return k.nextOngoing(s)
	case state == txn.PrepareCommit || state == txn.PrepareAbort:
		return []string{"the outcome is decided. When all partitions have their marker, the state becomes " + completes[state].String() + ". Until then, a new transaction gets CONCURRENT_TRANSACTIONS"}
	}
	next := []string{"no transaction is open. The producer's next write begins one; another instance that calls InitProducerId fences the producer"}
	if last := k.last(); last != nil && k.Expires > 0 {
		at := time.UnixMilli(last.LastUpdate).Add(k.Expires).UTC()
		next = append(next, fmt.Sprintf("if it is not used, the id expires after %s (transactional.id.expiration.ms)", at.Format(time.DateTime)))
	}
	return next
}

var completes = map[txn.State]txn.State{txn.PrepareCommit: txn.CompleteCommit, txn.PrepareAbort: txn.CompleteAbort}

// last returns the newest state that was read from __transaction_state, or nil if there is none.
func (k *Evidence) last() *txn.Transaction {
	if len(k.Records) == 0 {
		return nil
	}
	return k.Records[len(k.Records)-1].Transaction
}

// nextOngoing returns sentences on when an open transaction times out, and which errors its producer gets afterward,
// which depends on its transaction version.
func (k *Evidence) nextOngoing(s *History) []string {
	at := time.UnixMilli(k.Described.StartTimestamp).Add(time.Duration(s.TimeoutMs) * time.Millisecond).UTC()
	next := []string{
		fmt.Sprintf("if the producer does not end the transaction, the coordinator aborts it after %s and raises the epoch from %d to %d", at.Format("15:04:05.000"), s.ProducerEpoch, s.ProducerEpoch+1),
	}
	switch last := k.last(); {
	case last == nil:
	case last.ClientVersion >= txn.TV2:
		next = append(next, "after that, the producer gets INVALID_PRODUCER_EPOCH for a write and INVALID_TXN_STATE for a commit")
	default:
		next = append(next, "after that, the producer gets INVALID_PRODUCER_EPOCH for a write and PRODUCER_FENCED for AddPartitionsToTxn or a commit")
	}
	return next
}
