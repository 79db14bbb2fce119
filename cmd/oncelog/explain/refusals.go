package explain

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/event"
)

// Refusals explains the newest refusals of which wanted says true, newest first. all is
// what the brokers told, oldest first.
func Refusals(all []event.Event, wanted func(*event.Event) bool, most int) []Explanation {
	return refusals(all, func(at int) bool { return wanted(&all[at]) }, most)
}

func refusals(all []event.Event, wanted func(at int) bool, most int) []Explanation {
	told := map[event.RequestID]bool{} // what is refused with its reason need not be told by its answer
	for i := range all {
		if id, ok := all[i].RequestID(); ok && all[i].Kind == event.Refused {
			told[id] = true
		}
	}
	found := []Explanation{}
	for i := len(all) - 1; i >= 0 && len(found) < most; i-- {
		e := &all[i]
		id, _ := e.RequestID()
		answered := e.Kind == event.Request && e.Code != 0 && !routine(all, i) && !told[id]
		made := e.Kind == event.Fault && e.Code != 0 // by a rule, in the broker's stead
		if (e.Kind == event.Refused || answered || made) && wanted(i) {
			found = append(found, explainRefusal(all, i))
		}
	}
	return found
}

// routine says that clients get the answer all[at] in the ordinary course of things, and ask again.
func routine(all []event.Event, at int) bool {
	switch all[at].Code {
	case kerr.MemberIDRequired.Code, kerr.RebalanceInProgress.Code, kerr.CoordinatorNotAvailable.Code, kerr.CoordinatorLoadInProgress.Code,
		kerr.NotCoordinator.Code, kerr.FetchSessionIDNotFound.Code, kerr.InvalidFetchSessionEpoch.Code:
		return true
	case kerr.GroupIDNotFound.Code: // tools try one kind of group after the other
		describes := []kmsg.Key{kmsg.DescribeGroups, kmsg.ConsumerGroupDescribe, kmsg.ShareGroupDescribe}
		return slices.Contains(describes, kmsg.Key(all[at].API))
	}
	created := createdSince(all, at)
	return created >= 0 && created < at // the request itself has created the topic
}

// retried says that a client asks again by itself, and then gets what it asked for.
func retried(all []event.Event, at int) bool {
	return realCode(&all[at]) == kerr.ConcurrentTransactions.Code || createdSince(all, at) >= 0
}

// createdSince finds the first leader of a topic since the request all[at], which did not find the topic; -1 for none.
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

// explainRefusal explains the refusal all[i] by what came before it, and by what was
// overtaken by it and came after.
func explainRefusal(all []event.Event, i int) Explanation {
	e := &all[i]
	p := past{all: all, at: i, e: e}
	refused := *e
	x := Explanation{Problem: Refused, Refused: &refused, Error: e.CodeName()}
	cause, do := p.judge()
	x.Cause, x.Do = cause, cmp.Or(do, cause.Do())
	p.show(faultsOf(all, i)...)
	x.Because = p.because()
	return x
}
