package explain

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/event"
)

// Losses returns explanations for the lost batches whose events in all satisfy wanted, newest first: those that a
// broker acknowledged but a new leader does not have.
func Losses(all []event.Event, wanted func(*event.Event) bool) (found []Explanation) {
	responses := map[event.RequestID]int{} // index of each request's Request event
	for i := range all {
		if id, ok := all[i].RequestID(); ok && all[i].Kind == event.Request {
			responses[id] = i
		}
	}
	type place struct {
		topic     string
		partition int32
	}
	lowest := map[place]int64{} // the lowest offset of a later append or truncation
	for i := len(all) - 1; i >= 0; i-- {
		e := &all[i]
		switch e.Kind {
		case event.Append, event.Truncate:
			at := place{e.Topic, e.Partition}
			later, ok := lowest[at]
			id, _ := e.RequestID()
			response, responded := responses[id]
			if ok && e.Kind == event.Append && later <= e.LastOffset && responded && all[response].Code == 0 && wanted(e) {
				found = appendReplaced(found, all, i, response)
			}
			if !ok || e.Offset < later {
				lowest[at] = e.Offset
			}
		}
	}
	return found
}

// appendReplaced appends an explanation to found if a newer leader has truncated or overwritten the acknowledged batch
// all[i]. response is the index of its Request event.
func appendReplaced(found []Explanation, all []event.Event, i, response int) []Explanation {
	e := &all[i]
	for j := i + 1; j < len(all); j++ {
		o := &all[j]
		if o.Kind != event.Append && o.Kind != event.Truncate || o.Topic != e.Topic || o.Partition != e.Partition || o.Offset > e.LastOffset {
			continue
		}
		if o.LeaderEpoch <= e.LeaderEpoch {
			return found // a re-created topic with this name
		}
		p := past{all: all, at: i, e: e, shown: []int{i, response, j}}
		for k := i + 1; k < j; k++ {
			if l := &all[k]; l.Kind == event.Leader && l.Topic == e.Topic && l.Partition == e.Partition && l.Leader >= 0 && l.LeaderEpoch > e.LeaderEpoch {
				p.show(k)
				break
			}
		}
		return append(found, p.explanation(Lost, LeaderReplaced))
	}
	return found
}

// neverPassedOn reports whether a fault event dropped a Produce request before it reached the broker.
func neverPassedOn(e *event.Event) bool {
	return e.Kind == event.Fault && e.API == kmsg.Produce.Int16() && e.Code == 0 && e.Topic != "" && e.State == "drop"
}
