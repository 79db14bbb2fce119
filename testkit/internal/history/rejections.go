package history

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/event"
)

// A Rejection is an error for a request, or for one of its batches or topics.
type Rejection struct {
	*Event
	Injected bool // by a fault, not by the broker
	Detailed bool // the event has the names from the request; otherwise it has only the response's first error and its topic
	// TopicCreated is the first election in the topic since the request began, if that was a lookup which did not find the topic.
	TopicCreated *Event
	// TopicDeleted is true if the request did not find a topic that had existed before the newest DeleteTopics request.
	TopicDeleted bool
	// EndedByDeletion is true for a fetch that was waiting during that request, and for the requests that were queued behind it.
	EndedByDeletion bool
	// Aborted is the aborted transaction that the request was to end, or to continue after its producer was fenced.
	Aborted *Transaction

	Reset    *Event  // that has caused the error; nil if none has
	Remnant  Remnant // what that reset has deleted
	Persists bool    // the client has had such errors for longer than it needs to notice a reset
}

// Err returns the error of e before any translation for old clients, or nil if it has none.
func (e *Event) Err() *kerr.Error { return kerr.TypedErrorForCode(cmp.Or(e.RealCode, e.Code)) }

// RejectionOf returns the rejection that has the details for the error of e, or nil if e has no error.
func (h *History) RejectionOf(e *Event) *Rejection {
	if e.Kind == event.Request && e.Request != nil {
		e = cmp.Or(Newest(e.Request.refusals), e)
	}
	return find(h.Rejections, e)
}

// find returns the element of a list of the history whose event is e, or the zero value.
func find[T ordered](list []T, e *Event) (found T) {
	if i := len(Before(list, e)); i < len(list) && list[i].Position() == e.Position() {
		return list[i]
	}
	return found
}

func (h *History) findRejections() {
	for e := range h.all {
		if IsMissingRetry(e.Event) {
			h.missingRetries = append(h.missingRetries, e)
		} else if e.Code == 0 && e.timeout() == nil {
			h.addSuccess(e)
		}
		if !isRejection(e) {
			continue
		}
		r := &Rejection{Event: e, Injected: e.Kind == event.Fault, Detailed: e.Kind != event.Request}
		if !r.Detailed && e.Code == kerr.UnknownTopicOrPartition.Code && slices.Contains(topicLookups, kmsg.Key(e.API)) {
			r.TopicCreated = First(h.elections[e.Topic], func(elected *Event) bool { return elected.At >= e.Began() })
		}
		h.Rejections = append(append(h.Rejections, r), r.ofOtherTopics()...)
		if e.Group != "" {
			h.Group(e.Group).Rejections = append(h.Group(e.Group).Rejections, r)
		}
	}
}

// ofOtherTopics returns a rejection for each further topic to which the fault of r has given its error.
func (r *Rejection) ofOtherTopics() (others []*Rejection) {
	topics := []string{r.Topic}
	for name := range strings.FieldsSeq(r.Rejected) {
		topic, number, _ := strings.CutLast(name, "-")
		partition, err := strconv.ParseInt(number, 10, 32)
		if err != nil || topic == "" || slices.Contains(topics, topic) { // no topic has a name that cannot be parsed
			continue
		}
		other := *r
		other.Event = &Event{new(*r.Event.Event), r.Request, r.position}
		other.Topic, other.Partition, other.Sequence = topic, int32(partition), -1
		topics, others = append(topics, other.Topic), append(others, &other)
	}
	return others
}

// topicLookups lists the requests with which programs find out whether they must create a topic. They name no partition.
var topicLookups = []kmsg.Key{kmsg.Metadata, kmsg.DescribeTopicPartitions, kmsg.DescribeConfigs, kmsg.DeleteTopics}

func isRejection(e *Event) bool {
	switch e.Kind {
	case event.Refused:
		return true
	case event.Fault:
		return e.Code != 0
	case event.Request:
		hasDetails := e.Request != nil && len(e.Request.refusals) > 0
		return e.Code != 0 && !hasDetails
	}
	return false
}

// An action is something that a client has done. Unused fields are empty, and api is then anyAPI.
type action struct {
	client string
	api    int16
	target string // a group and a transactional id

	batch        sequenced
	lastSequence int32
}

const anyAPI = -1

func anyRequest(e *Event) action { return action{client: e.Client, api: anyAPI} }
func sameAPI(e *Event) action    { return action{client: e.Client, api: e.API} }
func sameBatch(e *Event) action  { return action{batch: sequenceOf(e), lastSequence: e.LastSequence} }
func sameTarget(e *Event) action {
	return action{client: e.Client, api: anyAPI, target: e.Group + e.TransactionalID}
}

func (h *History) addSuccess(e *Event) {
	switch e.Kind {
	case event.Request:
		h.successes[anyRequest(e)], h.successes[sameAPI(e)] = e, e
		if e.API == kmsg.InitProducerID.Int16() && h.starts[e.Client] == nil {
			h.starts[e.Client] = e
		}
	case event.Transaction, event.Commit:
		h.successes[sameTarget(e)] = e
	case event.Append, event.Duplicate:
		if e.ProducerID >= 0 {
			h.successes[sameBatch(e)] = e
		}
	}
}

// eventless lists the requests, besides heartbeats, whose success leaves no event.
var eventless = []kmsg.Key{kmsg.Metadata, kmsg.ListOffsets, kmsg.OffsetFetch, kmsg.OffsetForLeaderEpoch}

// SucceededAfter reports whether the client of r has succeeded later with what was rejected: with the same sequence numbers,
// in the same transactional id or group, or with the same kind of request. If that leaves no event, any request counts.
func (h *History) SucceededAfter(r *Rejection) bool {
	like := sameAPI
	switch key := kmsg.Key(r.API); {
	case key == kmsg.Produce:
		like = sameBatch
	case r.TransactionalID != "", key == kmsg.OffsetCommit && r.Group != "":
		like = sameTarget
	case r.Group != "", r.TopicCreated != nil, slices.Contains(eventless, key):
		like = anyRequest
	}
	return h.successes[like(r.Event)].After(r.Event)
}

// ProducerStart returns the oldest request in which a client id got a producer id, or nil.
func (h *History) ProducerStart(client string) *Event { return h.starts[client] }
