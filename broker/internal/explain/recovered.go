package explain

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/event"
)

// successes indexes the evidence that clients have recovered from errors.
type successes struct {
	all   []event.Event
	last  map[any]int  // the index of the newest success, by its clientAction or sequencedBatch
	fates map[int]fate // of rejected batches, by the index of their event
}

// A clientAction is a kind of request of one client. api is -1 for any request; of is a group, a transactional id, or empty.
type clientAction struct {
	client, of string
	api        int16
}

type sequencedBatch struct {
	topic                  string
	producer               int64
	epoch                  int16
	partition, first, last int32
}

func sequencedBatchOf(e *event.Event) sequencedBatch {
	return sequencedBatch{e.Topic, e.ProducerID, e.ProducerEpoch, e.Partition, e.Sequence, e.LastSequence}
}

func successesOf(a *Audit) successes {
	s := successes{a.all, map[any]int{}, map[int]fate{}}
	for i := range a.all {
		switch e := &a.all[i]; {
		case e.Code != 0:
		case e.Kind == event.Request:
			s.last[clientAction{e.Client, "", -1}], s.last[clientAction{e.Client, "", e.API}] = i, i
		case e.Kind == event.Transaction, e.Kind == event.Commit:
			s.last[clientAction{e.Client, e.Group + e.TransactionalID, -1}] = i
		case (e.Kind == event.Append || e.Kind == event.Duplicate) && e.ProducerID >= 0:
			s.last[sequencedBatchOf(e)] = i
		}
	}
	for _, one := range a.attempts {
		s.fates[one.at] = one.fate
	}
	return s
}

// recovered reports whether the rejection s.all[at] is temporary, and later events show that its client has got past it.
// An injected error never counts, because the user wants to see its effect.
func (s successes) recovered(at int) bool {
	e := &s.all[at]
	code := kerr.TypedErrorForCode(realCode(e))
	if e.Kind == event.Fault || code == nil {
		return false
	}
	if e.API == kmsg.Produce.Int16() {
		// Any other error needs the same sequence numbers: with new ones, the order of the records may have changed.
		return s.fates[at] == fateStored && code.Retriable || s.fates[at] != fateMissing && s.last[sequencedBatchOf(e)] > at
	}
	switch code {
	case kerr.UnknownTopicOrPartition, kerr.UnknownTopicID:
		return createdSince(s.all, at) >= 0 && s.last[clientAction{e.Client, "", -1}] > at
	case kerr.ConcurrentTransactions, kerr.RebalanceInProgress, kerr.IllegalGeneration, kerr.StaleMemberEpoch, kerr.FencedLeaderEpoch:
	default:
		if !code.Retriable {
			return false
		}
	}
	switch key := kmsg.Key(e.API); {
	case e.TransactionalID != "", key == kmsg.OffsetCommit && e.Group != "":
		return s.last[clientAction{e.Client, e.Group + e.TransactionalID, -1}] > at
	case e.Group != "", key == kmsg.Metadata, key == kmsg.ListOffsets, key == kmsg.OffsetFetch, key == kmsg.OffsetForLeaderEpoch:
		return s.last[clientAction{e.Client, "", -1}] > at // a successful lookup or heartbeat leaves no event
	}
	return s.last[clientAction{e.Client, "", e.API}] > at
}
