package explain

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/event"
)

// A partitionLog holds what the events show about the log of one partition, as indexes of events.
type partitionLog struct {
	appends    []int
	cuts       []int           // the first event of each leader epoch, which shows where its log ended, and all truncations
	ends       map[int32]int64 // the log end offset, by leader epoch
	replicated map[int32]int64 // the high watermark, by leader epoch
}

// partitionLogs returns the logs of all partitions. A topic that was created again has a new one.
func partitionLogs(all []event.Event) (logs []*partitionLog) {
	current, deletion := map[partitionID]*partitionLog{}, -1
	for i := range all {
		e := &all[i]
		if e.Kind == event.Request && e.API == kmsg.DeleteTopics.Int16() {
			deletion = i
		}
		if e.Kind != event.Append && e.Kind != event.Advance && e.Kind != event.Truncate {
			continue
		}
		l := current[partitionOf(e)]
		if l == nil || l.isReplacedBy(all, e, deletion) {
			l = &partitionLog{ends: map[int32]int64{}, replicated: map[int32]int64{}}
			current[partitionOf(e)], logs = l, append(logs, l)
		}
		if _, known := l.ends[e.LeaderEpoch]; !known || e.Kind == event.Truncate {
			l.cuts = append(l.cuts, i)
		}
		switch e.Kind {
		case event.Append:
			l.appends, l.ends[e.LeaderEpoch] = append(l.appends, i), e.LastOffset+1
		case event.Advance:
			l.ends[e.LeaderEpoch] = max(l.ends[e.LeaderEpoch], e.HighWatermark)
			l.replicated[e.LeaderEpoch] = e.HighWatermark
		}
	}
	return logs
}

// isReplacedBy reports whether e belongs to a newer topic of the same name. deletion is the index of the newest DeleteTopics request.
func (l *partitionLog) isReplacedBy(all []event.Event, e *event.Event, deletion int) bool {
	if e.Kind == event.Append {
		return len(l.appends) > 0 && all[l.appends[len(l.appends)-1]].LeaderEpoch == e.LeaderEpoch &&
			e.Offset <= all[l.appends[len(l.appends)-1]].LastOffset
	}
	newest := l.cuts[len(l.cuts)-1]
	if len(l.appends) > 0 {
		newest = max(newest, l.appends[len(l.appends)-1])
	}
	return e.LogEndOffset == 0 && (l.ends[e.LeaderEpoch] > 0 || e.LeaderEpoch < all[newest].LeaderEpoch || deletion > newest)
}

// cutOf returns the index of an event that shows a newer leader without the batch all[at], or -1.
func (l *partitionLog) cutOf(all []event.Event, at int) int {
	for _, i := range l.cuts {
		o, e := &all[i], &all[at]
		applies := o.Kind != event.Truncate || o.Node == e.Node && i > at // another replica can have had other records there
		if applies && o.LeaderEpoch > e.LeaderEpoch && max(o.Offset, o.LogEndOffset) <= e.LastOffset {
			return i
		}
	}
	return -1
}

// Losses returns explanations for the lost batches whose events in all satisfy wanted, newest first: those that a
// broker acknowledged, and before which the log of a newer leader has ended.
func Losses(all []event.Event, wanted func(*event.Event) bool) (found []Explanation) {
	responses := map[event.RequestID]int{} // index of each request's Request event
	for i := range all {
		if id, ok := all[i].RequestID(); ok && all[i].Kind == event.Request {
			responses[id] = i
		}
	}
	for _, l := range partitionLogs(all) {
		for _, at := range slices.Backward(l.appends) {
			id, _ := all[at].RequestID()
			response, responded := responses[id]
			if cut := l.cutOf(all, at); cut >= 0 && responded && all[response].Code == 0 && wanted(&all[at]) {
				found = append(found, l.explainLoss(&past{all: all, at: at, e: &all[at], shown: []int{at, response, cut}}, cut))
			}
		}
	}
	return mostUrgent(found, len(found))
}

// explainLoss explains the loss of the batch p.e, which the event at index cut shows.
func (l *partitionLog) explainLoss(p *past, cut int) Explanation {
	cause, newer := LeaderReplaced, &p.all[cut]
	for epoch, end := range l.replicated {
		if p.e.LeaderEpoch <= epoch && epoch < newer.LeaderEpoch && end > p.e.LastOffset {
			cause = UncleanElection
		}
	}
	elected := lastBefore(p.all, cut, func(o *event.Event) bool {
		return o.Kind == event.Leader && samePartition(o, p.e) && o.Leader >= 0 && o.LeaderEpoch == newer.LeaderEpoch
	})
	if elected >= 0 {
		if p.show(elected); p.all[elected].Leader == p.e.Node {
			cause = LogShortened
		}
	}
	return p.explanation(Lost, cause)
}

// neverPassedOn reports whether a fault event dropped a Produce request before it reached the broker.
func neverPassedOn(e *event.Event) bool {
	return e.Kind == event.Fault && e.API == kmsg.Produce.Int16() && e.Code == 0 && e.Topic != "" && e.State == "drop"
}
