package proxy

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/internal/decision"
	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/internal/wire"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/event"
)

// This file gives the code of an Error rule to those partitions of a Produce or Fetch request that the rule selects.

// maxNamesText is the length after which a list of partitions leaves out further ones.
const maxNamesText = 2 << 10

// A rejection is the hit of an Error rule that affects only some partitions of a request.
type rejection struct {
	hit    *fault.Hit
	places []place
}

// rejectPartitions carries out e.hit, an error for single partitions, together with those of other rules for the other partitions.
func (s *session) rejectPartitions(ctx context.Context, e *exchange, request kmsg.Request, frame []byte, answered bool) error {
	places, parts := s.p.requestedParts(request)
	fetch, isFetch := request.(*kmsg.FetchRequest)
	hasOthers := slices.ContainsFunc(parts, func(part fault.Part) bool { return !selects(e.hit, part) })
	if inSession := isFetch && fetch.SessionEpoch > 0; !hasOthers && !inSession {
		return s.injectError(ctx, e, request, frame, answered)
	}
	s.assignPlaces(e, e.takeHit(), places, parts)
	if !isFetch {
		return s.forwardRemainder(ctx, e, request.(*kmsg.ProduceRequest), frame, answered)
	}
	// The broker gets all partitions, so that its session stays equal to the client's. But an error does not wait for records.
	if slices.ContainsFunc(e.rejections, func(r rejection) bool { return r.hit.Rule.At != "response" }) {
		fetch.MaxWaitMillis = 0
		frame = e.reframe(frame, fetch)
	}
	return s.forward(ctx, e, frame, true)
}

// assignPlaces adds hit to e.rejections with the places that it selects, and offers the others to further rules.
// parts has the Part for each place.
func (s *session) assignPlaces(e *exchange, hit *fault.Hit, places []place, parts []fault.Part) {
	for ; hit != nil; hit = s.decide(e, decision.Remainder, withParts(&hit.Event, parts...)) {
		r := rejection{hit: hit}
		places, parts = r.take(places, parts)
		hit.Forwarded, e.rejections = event.Passed, append(e.rejections, r)
	}
}

// take adds the places that its rule selects to r, and returns the others. parts has the Part for each place.
func (r *rejection) take(places []place, parts []fault.Part) (otherPlaces []place, otherParts []fault.Part) {
	taken := setOf(r.places)
	for i, at := range places {
		if !selects(r.hit, parts[i]) {
			otherPlaces, otherParts = append(otherPlaces, at), append(otherParts, parts[i])
		} else if !taken[at] {
			r.places, taken[at] = append(r.places, at), true
		}
	}
	return otherPlaces, otherParts
}

// missRejections records why the client has not got the errors of e.rejections, and clears them.
func (e *exchange) missRejections(outcome func(*fault.Hit) string) {
	for _, r := range e.rejections {
		r.hit.Miss(outcome(r.hit))
	}
	e.rejections = nil
}

// forwardRemainder forwards a Produce request without the batches that e.rejections keep from the broker.
func (s *session) forwardRemainder(ctx context.Context, e *exchange, request *kmsg.ProduceRequest, frame []byte, answered bool) (err error) {
	for _, r := range e.rejections {
		if r.hit.Rule.At != "response" {
			s.p.withhold(r.hit, event.Dropped, extractBatches(request, r.places))
		}
	}
	if answered && len(request.Topics) > 0 {
		return s.forward(ctx, e, e.reframe(frame, request), true)
	}
	if answered {
		e.local, err = s.reject(e, request.ResponseKind(), 0)
	} else if len(request.Topics) > 0 {
		_, err = s.upstream.Write(e.reframe(frame, request))
	}
	if err != nil {
		s.abandon(e)
		return err
	}
	if !answered { // as Kafka does, store the other batches and then disconnect
		e.ends, e.silent = true, true
		forwarded, _ := s.p.requestedParts(request)
		s.p.finishRejections(e, forwarded, false)
	}
	return s.enqueue(ctx, e)
}

// reframe returns a frame with the header of the request frame of e, and a new body.
func (e *exchange) reframe(frame []byte, body kmsg.Request) []byte {
	changed := body.AppendTo(append(make([]byte, 0, len(frame)), frame[:e.bodyAt]...))
	binary.BigEndian.PutUint32(changed, uint32(len(changed)-4))
	return changed
}

// reject puts the errors of e.rejections into response, records their outcomes, and returns the new frame, which has about size bytes.
func (s *session) reject(e *exchange, response kmsg.Response, size int) ([]byte, error) {
	for _, r := range e.rejections {
		failPlaces(response, r.places, r.hit.Rule.Code)
	}
	s.p.finishRejections(e, placesOf(response), true)
	return protocol.AppendResponse(make([]byte, 0, size), e.request.CorrelationID, response)
}

// finishRejections records the outcomes of e.rejections, and clears them. all has at least the partitions that were served.
func (p *Proxy) finishRejections(e *exchange, all []place, answered bool) {
	for _, r := range e.rejections {
		rejected := setOf(r.places)
		all = slices.DeleteFunc(all, func(at place) bool { return rejected[at] })
	}
	for _, r := range e.rejections {
		hit := r.hit
		hit.Rejected, hit.Served, hit.Delivered = p.namesOf(r.places), p.namesOf(all), event.Replaced
		names, code := someOf(hit.Rejected, len(r.places)), wire.CodeName(hit.Rule.Code)
		outcome := fmt.Sprintf("rejected %s with %s", names, code)
		switch {
		case !answered:
			hit.Action, hit.Delivered = event.NoResponse, event.Dropped
			outcome = fmt.Sprintf("closed the connection because of %s for %s", code, names)
		case hit.Forwarded == event.Passed:
			outcome = fmt.Sprintf("replaced the broker's response for %s with %s", names, code)
		}
		if len(all) > 0 {
			outcome += ", and left " + someOf(hit.Served, len(all)) + " to the broker"
		}
		hit.Done(outcome)
	}
	e.rejections = nil
}

// namesOf returns the names of the first places, such as orders-0.
func (p *Proxy) namesOf(places []place) (names []string) {
	for length := 0; len(names) < len(places) && length < maxNamesText; {
		part := p.partAt(places[len(names)])
		names = append(names, fmt.Sprintf("%.249s-%d", part.Topic, part.Partition))
		length += len(names[len(names)-1]) + 1
	}
	return names
}

// someOf lists a few names, and counts the rest of a total.
func someOf(names []string, total int) string {
	const shown = 3
	return phrase.AndMore(strings.Join(names[:min(len(names), shown)], ", "), total-shown)
}
