package explain

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/oncelog/oncelog/internal/shell"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/history"
)

// AboutEvents returns the answers about all events and requests, by their questions. A request is named by its first event.
func AboutEvents(events []event.Event) map[string]Answer {
	h, answers := history.New(events), map[string]Answer{}
	for i := range events {
		e := h.At(i)
		answers[fmt.Sprintf("event:%d", e.N)] = explainEvent(h, e)
		if r := e.Request; r != nil && r.Events[0] == e {
			answers[fmt.Sprintf("request:%d", e.N)] = explainRequest(h, r.Events)
		}
	}
	return answers
}

// explainEvent returns an explanation of an event: what happened, and its cause or consequence.
func explainEvent(h *history.History, e *history.Event) Answer {
	n := &narrator{history: h, library: h.Libraries().Of(e.Event)}
	n.addf("%s", sentence(e))
	switch e.Kind {
	case event.Refused, event.Request:
		if e.Code != 0 {
			n.refusal(e)
		}
	case event.Duplicate:
		n.addf("The batch with these sequence numbers is at %s. The broker does not compare the records; oncelog why %s does.",
			event.Offsets(e.Offset, e.LastOffset), shell.Argument(fmt.Sprintf("%s:%d@%d", e.Topic, e.Partition, e.Offset)))
	case event.Fence:
		n.advise(ownID)
	case event.Marker:
		n.markerOf(e)
	case event.Leader:
		n.leaderBefore(e)
	case event.Truncate:
		n.lostBy(e)
	case event.Fault:
		n.consequence(e, nil)
	case event.Delivery:
		n.returned(e.Event)
	}
	return n.answer()
}

// sentence returns the description of an event with exactly one final period.
func sentence(e *history.Event) string { return strings.TrimSuffix(e.String(), ".") + "." }

// refusal adds to the answer the cause of the error in e, and its advice.
func (n *narrator) refusal(e *history.Event) {
	x := explainRefusal(n.history, n.history.RejectionOf(e))
	if why := meanings[x.Cause].means; why != "" {
		n.addf("%s", why)
	} else if x.Refused.Reason == "" {
		n.addf("The cause: %s.", x.causeText())
	}
	n.advise(x.Do)
}

// markerOf adds a sentence on what a commit or abort marker means for read_committed consumers.
func (n *narrator) markerOf(e *history.Event) {
	if e.Offset < 0 {
		return
	}
	if e.State == "commit" {
		n.addf("The transaction's records in this partition became readable for read_committed consumers.")
	} else {
		n.addf("read_committed consumers skip the transaction's records in this partition.")
	}
}

// leaderBefore adds sentences for the leader event e: which broker was the previous leader, whether it went
// down, and what the change means for clients.
func (n *narrator) leaderBefore(e *history.Event) {
	before := history.Last(history.Before(n.history.Partition(e.PartitionID()).Leaders, e), func(o *history.Event) bool {
		newer := o.LeaderEpoch >= e.LeaderEpoch && e.Leader >= 0
		return o.Leader >= 0 && o.Leader != e.Leader && !newer
	})
	if before != nil {
		n.addf("Before, broker %d was the leader.", before.Leader)
		for _, down := range history.After(n.history.DownAt(e), before) {
			if down.Node == before.Leader {
				n.addf("%s at %s.", down, timeOf(down.Event))
			}
		}
	}
	if e.Leader >= 0 {
		n.addf("Clients write to the leader and read from it. They find a new one by themselves.")
	} else {
		n.addf("Until there is one, nothing can be written. An election needs a majority of the replicas.")
	}
}

// lostBy adds a sentence on whether the truncation e has lost records that the old leader had acknowledged.
func (n *narrator) lostBy(e *history.Event) {
	lost := lostAt(n.history.Partition(e.PartitionID()), e.Offset, e.LastOffset, e.LeaderEpoch)
	if lost == nil {
		n.unacknowledged(e)
		return
	}
	records := event.Pronoun(e.Offset, e.LastOffset)
	// with acks=0, the producer got no response
	n.addf("The old leader had accepted %s from %s, so %s lost.", records, lost.Who(), isOrAre(e.Offset, e.LastOffset))
	n.advise(explainLoss(n.history, lost).Do)
}

// unacknowledged adds a sentence on the records that the truncation e has removed, of which no acknowledgment is known.
func (n *narrator) unacknowledged(e *history.Event) {
	failed := int64(0)
	for _, b := range n.history.Partition(e.PartitionID()).Batches {
		removed := b.LeaderEpoch < e.LeaderEpoch && e.Overlaps(b.Offset, b.Offset)
		if removed && !b.Acknowledged && b.Outcome().Failure != history.NoFailure {
			failed += b.LastOffset - b.Offset + 1
		}
	}
	if is := isOrAre(e.Offset, e.LastOffset); failed > e.LastOffset-e.Offset {
		n.addf("No producer was told that %s stored. Unless the producer has retried, %[1]s not in the topic.", is)
	} else {
		n.addf("It is not known whether a producer was told that %s stored: the events do not show it.", is)
	}
}

// consequence adds sentences on what an injected fault means for the client. batch is the event in which the broker
// stored the affected request's batch, or nil if there is none or it is unknown.
func (n *narrator) consequence(fault, batch *history.Event) {
	switch {
	case fault.Code != 0:
		n.addf("%s", meanings[Injected].means)
	case fault.Forwarded == event.Dropped:
		n.addf("The client gets no response. The request is lost unless the client sends it again.")
	case fault.Delivered == event.Dropped:
		n.addf("The client cannot know whether its request was carried out, so it may send it again.")
		switch {
		case batch == nil:
		case batch.ProducerID < 0:
			n.addf("Without a producer id, the broker would store the duplicate too.")
			n.advise(noID)
		default:
			n.addf("The broker can recognize a duplicate by its producer id and sequence number.")
		}
	case fault.Forwarded == event.Repeated:
		n.addf("The broker gets the same request twice, as after a retry.")
	case fault.Lasting && fault.State == "hold":
		n.addf("It waits until you let it go, with Next in the console or with oncelog fault next %s.", fault.Rule)
	}
}

// maxRequestEvents is the maximum number of a request's events that an answer describes.
const maxRequestEvents = 5

// explainRequest returns an explanation of the outcome of a request. of lists its events. The
// Request event itself only has the response, so it is omitted if the others are more informative.
func explainRequest(h *history.History, of []*history.Event) Answer {
	n := &narrator{history: h}
	var refusal, batch, fault *history.Event
	for i, e := range of {
		n.library = cmp.Or(n.library, h.Libraries().Of(e.Event))
		switch {
		case e.Kind == event.Fault:
			fault = e
		case e.Kind == event.Append || e.Kind == event.Duplicate:
			batch = e
		case e.Kind == event.Refused, e.Kind == event.Request && e.Code != 0 && refusal == nil:
			refusal = e
		case e.Kind == event.Request && len(of) > 1:
			continue
		}
		if i < maxRequestEvents {
			n.addf("%s", sentence(e))
		}
	}
	if more := len(of) - maxRequestEvents; more > 0 {
		n.addf("%d more events belong to this request.", more)
	}
	if refusal != nil {
		n.refusal(refusal)
	} else if fault != nil {
		n.consequence(fault, batch)
	}
	return n.answer()
}
