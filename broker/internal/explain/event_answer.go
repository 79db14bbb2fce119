package explain

import (
	"fmt"
	"strings"

	"github.com/oncelog/oncelog/protocol/event"
)

// AboutEvents returns the answers about all events and requests, by their questions. A request is named by its first event.
func AboutEvents(events []event.Event) map[string]Answer {
	answers, requests := map[string]Answer{}, map[event.RequestID][]int{}
	for i := range events {
		answers[fmt.Sprintf("event:%d", events[i].N)] = TellEvent(events, i)
		if id, ok := events[i].RequestID(); ok {
			requests[id] = append(requests[id], i)
		}
	}
	for _, of := range requests {
		answers[fmt.Sprintf("request:%d", events[of[0]].N)] = TellRequest(events, of)
	}
	return answers
}

// TellEvent returns an explanation of the event all[at]: what happened, and its cause or consequence.
func TellEvent(all []event.Event, at int) Answer {
	n := &narrator{all: all}
	e := &all[at]
	n.addf("%s", sentence(e))
	switch e.Kind {
	case event.Refused, event.Request:
		if e.Code != 0 {
			n.refusal(at)
		}
	case event.Duplicate:
		n.addf("The batch with these sequence numbers is at %s. The broker does not compare the records; oncelog why %s:%d@%d does.",
			event.Offsets(e.Offset, e.LastOffset), e.Topic, e.Partition, e.Offset)
	case event.Fence:
		n.advise(ownID)
	case event.Marker:
		n.markerOf(e)
	case event.Leader:
		n.leaderBefore(at)
	case event.Truncate:
		n.lostBy(e)
	case event.Fault:
		n.consequence(e, nil)
	case event.Delivery:
		n.returned(e)
	}
	return n.answer()
}

// sentence returns the description of an event with exactly one final period.
func sentence(e *event.Event) string { return strings.TrimSuffix(e.String(), ".") + "." }

// refusal adds to the answer the cause of the rejected request in the event n.all[at], and its advice. For a Request
// event, it uses the earlier Refused event of the same request, which has the details.
func (n *narrator) refusal(at int) {
	if e := &n.all[at]; e.Kind == event.Request {
		named := lastBefore(n.all, at, func(o *event.Event) bool { return o.Kind == event.Refused && sameRequest(o, e) })
		if named >= 0 {
			at = named
		}
	}
	x := explainRefusal(n.all, at)
	if why := meanings[x.Cause].means; why != "" {
		n.addf("%s", why)
	} else if x.Refused.Reason == "" {
		n.addf("The cause: %s.", x.Cause)
	}
	n.advise(x.Do)
}

// markerOf adds a sentence on what a commit or abort marker means for read_committed consumers.
func (n *narrator) markerOf(e *event.Event) {
	if e.Offset < 0 {
		return
	}
	if e.State == "commit" {
		n.addf("The transaction's records in this partition became readable for read_committed consumers.")
	} else {
		n.addf("read_committed consumers skip the transaction's records in this partition.")
	}
}

// leaderBefore adds sentences for the leader event n.all[at]: which broker was the previous leader, whether it went
// down, and what the change means for clients.
func (n *narrator) leaderBefore(at int) {
	e := &n.all[at]
	before := lastBefore(n.all, at, func(o *event.Event) bool {
		newer := o.LeaderEpoch >= e.LeaderEpoch && e.Leader >= 0
		return o.Kind == event.Leader && samePartition(o, e) && o.Leader >= 0 && o.Leader != e.Leader && !newer
	})
	if before >= 0 {
		leader := n.all[before].Leader
		n.addf("Before, broker %d was the leader.", leader)
		since := lastBefore(n.all, at, func(o *event.Event) bool { return o.Kind == event.Broker && o.Node == leader })
		if since > before && isDown(&n.all[since]) {
			n.addf("%s at %s.", &n.all[since], timeOf(&n.all[since]))
		}
	}
	if e.Leader >= 0 {
		n.addf("Clients write to the leader and read from it. They find a new one by themselves.")
	} else {
		n.addf("Until there is one, nothing can be written. An election needs a majority of the replicas.")
	}
}

// lostBy adds a sentence on whether the truncation e has lost records that the old leader had acknowledged.
func (n *narrator) lostBy(e *event.Event) {
	lost := Losses(n.all, func(o *event.Event) bool {
		return o.Kind == event.Append && samePartition(o, e) && o.Offset <= e.LastOffset && o.LastOffset >= e.Offset && o.LeaderEpoch < e.LeaderEpoch
	})
	if len(lost) == 0 {
		n.unacknowledged(e)
		return
	}
	records := event.Pronoun(e.Offset, e.LastOffset)
	// with acks=0, the producer got no response
	n.addf("The old leader had accepted %s from %s, so %s lost.", records, lost[0].Batch.Who(), isOrAre(e.Offset, e.LastOffset))
	n.advise(lost[0].Do)
}

// unacknowledged adds a sentence on the records that the truncation e has removed, of which no acknowledgment is known.
func (n *narrator) unacknowledged(e *event.Event) {
	requests, failed := indexRequests(n.all), int64(0)
	for i := range n.all {
		o := &n.all[i]
		if o.Kind != event.Append || !samePartition(o, e) || o.LeaderEpoch >= e.LeaderEpoch || o.Offset < e.Offset || o.Offset > e.LastOffset {
			continue
		}
		if doubt := requests.writeAt(i).doubt; doubt != "" && doubt != DeliveredTwice {
			failed += o.LastOffset - o.Offset + 1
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
func (n *narrator) consequence(fault, batch *event.Event) {
	switch fault.State {
	case "lose-answer", "close":
		n.addf("The client cannot know whether its request was carried out, so it may send it again.")
		switch {
		case batch == nil:
		case batch.ProducerID < 0:
			n.addf("Without a producer id, the broker would store the copy too.")
			n.advise(noID)
		default:
			n.addf("The broker can recognize a copy by its producer id and sequence number.")
		}
	case "drop":
		n.addf("The client gets no answer. The request is lost unless the client sends it again.")
	case "duplicate":
		n.addf("The broker gets the same request twice, as after a retry.")
	case "error":
		n.addf("%s", meanings[Injected].means)
	case "hold":
		if fault.Lasting {
			n.addf("It waits until you let it go, with Next on the page or with oncelog fault next %s.", fault.Rule)
		}
	}
}

// maxRequestEvents is the maximum number of a request's events that an answer describes.
const maxRequestEvents = 5

// TellRequest returns an explanation of the outcome of a request. of lists the indexes of its events in all. The
// Request event itself only has the response, so it is omitted if the others are more informative.
func TellRequest(all []event.Event, of []int) Answer {
	n := &narrator{all: all}
	refusal := -1
	var batch, fault *event.Event
	for i, at := range of {
		e := &all[at]
		switch {
		case e.Kind == event.Fault:
			fault = e
		case e.Kind == event.Append || e.Kind == event.Duplicate:
			batch = e
		case e.Kind == event.Refused, e.Kind == event.Request && e.Code != 0 && refusal < 0:
			refusal = at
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
	if refusal >= 0 {
		n.refusal(refusal)
	} else if fault != nil {
		n.consequence(fault, batch)
	}
	return n.answer()
}

func sameRequest(a, b *event.Event) bool {
	of, ok := a.RequestID()
	other, _ := b.RequestID()
	return ok && of == other
}
