package proxy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/internal/decision"
	"github.com/oncelog/oncelog/internal/wire"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/event"
)

// This file gives the code of an Error rule to those topics of a Metadata request that the rule selects. The rest of the response
// comes from the broker, because clients ignore one without brokers.

// The first versions of Metadata in which a request can forbid the creation of its topics, and can give their ids.
const (
	firstWithoutCreation = 4
	firstWithIDs         = 12
)

// A lookup collects the broker's responses for a client's Metadata request. After the plan, only the goroutine of the responses uses it.
type lookup struct {
	listsAll bool     // the client has requested all topics
	byID     bool     // it has given ids, so the broker ignores all names
	names    []string // the requested topics, if the broker gets other requests than the client's
	pending  int      // how many responses are still to come
	code     int16    // the error of a whole response
	found    []kmsg.MetadataResponseTopic
}

// rejectTopics carries out e.hit, the error of a topic or its partitions, together with those of other rules for the other topics.
// It asks the broker on the client's connection, so the response fits the client's login and listener.
//
// A cache of earlier responses would be empty at a client's first request.
func (s *session) rejectTopics(ctx context.Context, e *exchange, request *kmsg.MetadataRequest, frame []byte) error {
	var places []place
	var parts []fault.Part
	for _, t := range request.Topics {
		at := place{protocol.ValueOr(t.Topic, ""), t.TopicID, -1}
		places, parts = append(places, at), append(parts, s.p.partAt(at))
	}
	s.assignPlaces(e, e.takeHit(), places, parts)
	e.lookup = &lookup{listsAll: request.Topics == nil || request.Version == 0 && len(request.Topics) == 0, pending: 1}
	e.lookup.byID = request.Version >= firstWithIDs && slices.ContainsFunc(places, func(at place) bool { return at.id != [16]byte{} })
	requests := withoutCreation(request, e.rejections)
	if requests == nil {
		return s.forward(ctx, e, frame, true)
	}
	for _, at := range distinct(places) {
		e.lookup.names = append(e.lookup.names, at.topic)
	}
	if e.lookup.pending = len(requests); len(requests) > 1 {
		first := &exchange{request: e.request, lookup: e.lookup}
		if err := s.forward(ctx, first, e.reframe(frame, requests[0]), true); err != nil {
			s.abandon(e)
			return err
		}
	}
	return s.forward(ctx, e, e.reframe(frame, requests[len(requests)-1]), true)
}

// withoutCreation returns one or two requests that replace request, so that the broker creates no topic that a rule rejects before
// it. It returns nil if the request needs no change.
func withoutCreation(request *kmsg.MetadataRequest, rejections []rejection) (requests []*kmsg.MetadataRequest) {
	byID := func(t kmsg.MetadataRequestTopic) bool { return t.TopicID != [16]byte{} }
	if request.Version >= firstWithoutCreation && !request.AllowAutoTopicCreation || slices.ContainsFunc(request.Topics, byID) {
		return nil
	}
	others, selected, withheld := *request, *request, map[place]bool{}
	selected.Topics, selected.AllowAutoTopicCreation = nil, false
	for _, r := range rejections {
		for _, at := range r.places {
			if withheld[at] = r.hit.Rule.At != "response"; withheld[at] {
				selected.Topics = append(selected.Topics, kmsg.MetadataRequestTopic{Topic: &at.topic})
			}
		}
	}
	if len(selected.Topics) == 0 {
		return nil
	}
	others.Topics = slices.DeleteFunc(slices.Clone(request.Topics), func(t kmsg.MetadataRequestTopic) bool {
		return withheld[place{topic: protocol.ValueOr(t.Topic, ""), partition: -1}]
	})
	if !slices.ContainsFunc(rejections, func(r rejection) bool { return !decision.IsTopicError(r.hit.Rule.Code) }) {
		return []*kmsg.MetadataRequest{&others} // no error needs the partitions of its topic
	}
	if len(others.Topics) > 0 {
		requests = append(requests, &others)
	}
	if request.Version < firstWithoutCreation {
		selected.Topics = nil // only a request for all topics creates none
	}
	return append(requests, &selected)
}

// failTopics returns the Metadata response frame of e with the errors of e.rejections, and records their outcomes. It returns nil if
// the broker's next response belongs to the same request of the client.
func (s *session) failTopics(e *exchange, frame []byte) ([]byte, error) {
	decoded, err := decodeResponse(e.request, frame)
	if err != nil {
		return nil, err
	}
	response, l := decoded.(*kmsg.MetadataResponse), e.lookup
	l.found, l.code = append(l.found, response.Topics...), cmp.Or(l.code, response.ErrorCode)
	if l.pending--; l.pending > 0 {
		return nil, nil
	}
	if response.Topics, response.ErrorCode = nil, l.code; l.code == 0 {
		response.Topics = s.p.failSelected(l, e.rejections)
		e.rejections = nil
	}
	e.missRejections(func(*fault.Hit) string { return "the broker failed the whole request with " + wire.CodeName(l.code) })
	return protocol.AppendResponse(nil, e.request.CorrelationID, response)
}

// failSelected returns the topics of l with the errors of rejections, and records their outcomes.
func (p *Proxy) failSelected(l *lookup, rejections []rejection) (topics []kmsg.MetadataResponseTopic) {
	rejected, served := make([][]string, len(rejections)), []string(nil)
	for _, t := range l.topics() {
		part := p.partAt(place{protocol.ValueOr(t.Topic, ""), t.TopicID, -1})
		i := slices.IndexFunc(rejections, func(r rejection) bool { return selects(r.hit, part) })
		if i < 0 {
			topics, served = append(topics, t), append(served, topicLabel(part))
			continue
		}
		rejected[i] = append(rejected[i], topicLabel(part))
		if code := rejections[i].hit.Rule.Code; !l.omits(code) {
			topics = append(topics, failTopic(t, code, l.byID))
		}
	}
	for i, r := range rejections {
		l.finish(r.hit, rejected[i], served)
	}
	return topics
}

func topicLabel(part fault.Part) string {
	if part.Topic == "" {
		return "an unknown topic"
	}
	return fmt.Sprintf("%.249s", part.Topic)
}

// topics returns the broker's result for each topic that the client has requested.
func (l *lookup) topics() []kmsg.MetadataResponseTopic {
	if l.names == nil {
		return l.found
	}
	found := make(map[string]kmsg.MetadataResponseTopic, len(l.found))
	for _, t := range slices.Backward(l.found) { // the first response takes precedence over a list of all topics
		found[protocol.ValueOr(t.Topic, "")] = t
	}
	topics := make([]kmsg.MetadataResponseTopic, len(l.names))
	for i, name := range l.names {
		var ok bool
		if topics[i], ok = found[name]; !ok {
			topics[i] = kmsg.NewMetadataResponseTopic()
			topics[i].Topic, topics[i].ErrorCode = &name, kerr.UnknownTopicOrPartition.Code
		}
	}
	return topics
}

// omits reports whether a topic with the error code is missing from the response. Kafka's list of all topics has only those that
// exist, and that the client may describe.
func (l *lookup) omits(code int16) bool { return l.listsAll && decision.IsTopicError(code) }

// failTopic returns the result of Kafka for the topic t with an error code. byID reports whether the client has given its id.
// Unlike on Kafka, a partition that loses its leader keeps its in-sync replicas, and lists no
// offline replica.
func failTopic(t kmsg.MetadataResponseTopic, code int16, byID bool) kmsg.MetadataResponseTopic {
	if decision.IsTopicError(code) || len(t.Partitions) == 0 {
		failed := kmsg.NewMetadataResponseTopic()
		if failed.ErrorCode = code; byID {
			failed.TopicID = t.TopicID
		} else {
			failed.Topic = t.Topic
		}
		return failed
	}
	t.ErrorCode = 0
	for i := range t.Partitions {
		if t.Partitions[i].ErrorCode = code; decision.RemovesLeader(code) {
			t.Partitions[i].Leader = -1
		}
	}
	return t
}

// finish records the outcome of hit, which has affected the topics in rejected. No rule has affected those in served.
func (l *lookup) finish(hit *fault.Hit, rejected, served []string) {
	if len(rejected) == 0 {
		hit.Delivered = event.Passed
		hit.Fail(errors.New("the response to Metadata has no topic that could get the error"))
		return
	}
	names, code := someOf(rejected, len(rejected)), wire.CodeName(hit.Rule.Code)
	outcome := fmt.Sprintf("rejected %s with %s", names, code)
	if hit.Delivered = event.Replaced; hit.Rule.At == "response" {
		outcome = fmt.Sprintf("replaced the broker's response for %s with %s", names, code)
	} else {
		hit.Forwarded = event.Dropped // as for the partitions of a Produce request, this describes only the rejected topics
	}
	if l.omits(hit.Rule.Code) {
		outcome = fmt.Sprintf("removed %s from the list of all topics, as a broker does instead of %s", names, code)
	}
	if len(served) > 0 {
		outcome += ", and left " + someOf(served, len(served)) + " to the broker"
	}
	hit.Done(outcome)
}
