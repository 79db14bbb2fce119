package explain

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/await"
	"github.com/oncelog/oncelog/protocol/event"
)

// Refusals returns explanations of the newest rejected requests that satisfy wanted, at most limit, newest first. all
// holds the brokers' events, oldest first.
func Refusals(all []event.Event, wanted func(*event.Event) bool, limit int) []Explanation {
	return refusals(all, func(at int) bool { return wanted(&all[at]) }, limit)
}

func refusals(all []event.Event, wanted func(at int) bool, limit int) []Explanation {
	found := []Explanation{}
	for _, at := range rejections(all) {
		if len(found) < limit && wanted(at) {
			found = append(found, explainRefusal(all, at))
		}
	}
	return found
}

// rejections returns the indexes of the rejected requests in all, newest first.
func rejections(all []event.Event) (found []int) {
	refused := map[event.RequestID]bool{} // requests with a Refused event, whose Request event is then skipped
	for i := range all {
		if id, ok := all[i].RequestID(); ok && all[i].Kind == event.Refused {
			refused[id] = true
		}
	}
	for i := len(all) - 1; i >= 0; i-- {
		e := &all[i]
		id, _ := e.RequestID()
		failed := e.Kind == event.Request && e.Code != 0 && !routine(all, i) && !refused[id]
		injected := e.Kind == event.Fault && e.Code != 0 // injected by a rule, not sent by the broker
		if e.Kind == event.Refused || failed || injected {
			found = append(found, i)
		}
	}
	return found
}

// probeTopic is the missing topic that a search asks for, to learn whether permissions hide topics.
const probeTopic = "any-topic.oncelog-find"

// routine reports whether the error response all[at] is part of normal operation, such as NOT_COORDINATOR, so that
// clients simply retry.
func routine(all []event.Event, at int) bool {
	if all[at].Topic == probeTopic || all[at].Client == await.ClientID {
		return true
	}
	switch all[at].Code {
	case kerr.MemberIDRequired.Code, kerr.RebalanceInProgress.Code, kerr.CoordinatorNotAvailable.Code, kerr.CoordinatorLoadInProgress.Code,
		kerr.NotCoordinator.Code, kerr.FetchSessionIDNotFound.Code, kerr.InvalidFetchSessionEpoch.Code:
		return true
	case kerr.GroupIDNotFound.Code: // tools try one kind of group after the other
		describes := []kmsg.Key{kmsg.DescribeGroups, kmsg.ConsumerGroupDescribe, kmsg.ShareGroupDescribe, kmsg.DescribeShareGroupOffsets}
		return slices.Contains(describes, kmsg.Key(all[at].API))
	}
	created := createdSince(all, at)
	return created >= 0 && created < at // the request itself has created the topic
}

// retried reports whether all[at] is a rejection that clients retry automatically and successfully:
// CONCURRENT_TRANSACTIONS, or an unknown topic that has since been created.
func retried(all []event.Event, at int) bool {
	return realCode(&all[at]) == kerr.ConcurrentTransactions.Code || createdSince(all, at) >= 0
}

// createdSince returns the index of the topic's first leader event since the start of the Metadata request all[at],
// which did not find the topic. It returns -1 if there is none, or if all[at] is another kind of event.
func createdSince(all []event.Event, at int) int {
	e := &all[at]
	if e.Kind != event.Request || e.API != kmsg.Metadata.Int16() || e.Code != kerr.UnknownTopicOrPartition.Code || e.Topic == "" {
		return -1
	}
	began := e.At - e.Took.Nanoseconds()
	for at > 0 && all[at-1].At >= began {
		at--
	}
	for ; at < len(all); at++ {
		if o := &all[at]; o.Kind == event.Leader && o.Topic == e.Topic && o.Leader >= 0 {
			return at
		}
	}
	return -1
}

// explainRefusal returns the cause, the advice and the related events for the rejected request all[i]. It uses the
// earlier events, and later ones of batches that the request overtook.
func explainRefusal(all []event.Event, i int) Explanation {
	e := &all[i]
	p := past{all: all, at: i, e: e}
	refused := *e
	x := Explanation{Problem: Refused, Refused: &refused, Error: e.CodeName()}
	cause, do := p.findCause()
	x.Cause, x.Do = cause, cmp.Or(do, cause.Do())
	p.show(faultsOf(all, i)...)
	x.Because = p.because()
	return x
}
