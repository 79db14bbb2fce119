package proxy

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/protocol/record"
)

// maxDigestsText is the length after which the digests of a request leave out further batches.
const maxDigestsText = 4 << 10

// withhold notes in hit that its request is dropped or delayed, and which records the request contains.
func (p *Proxy) withhold(hit *fault.Hit, how event.Transit, request kmsg.Request) {
	hit.Forwarded = how
	hit.Digests, hit.Event.DigestsWithoutHeaders = p.digestsOf(request)
}

// digestsOf returns the fields Digests and DigestsWithoutHeaders of an event about a request. They are "" unless it is a Produce request.
func (p *Proxy) digestsOf(request kmsg.Request) (digests, withoutHeaders string) {
	produce, ok := request.(*kmsg.ProduceRequest)
	if !ok {
		return "", ""
	}
	var text, bare strings.Builder
	for _, t := range produce.Topics {
		name := cmp.Or(t.Topic, p.topicName(t.TopicID))
		for _, part := range t.Partitions {
			if text.Len() >= maxDigestsText {
				break
			}
			digests, withoutHeaders := record.Batch(part.Records).BothDigests()
			fmt.Fprintf(&text, "%.249s:%d:%s ", name, part.Partition, digests)
			if withoutHeaders != "" {
				fmt.Fprintf(&bare, "%.249s:%d:%s ", name, part.Partition, withoutHeaders)
			}
		}
	}
	return strings.TrimSpace(text.String()), strings.TrimSpace(bare.String())
}

// discardRequests discards everything that the client sends after a fault has ended its connection, and reports the records in it.
func (s *session) discardRequests(ctx context.Context) error {
	for s.discardRequest(ctx) == nil {
	}
	// A malformed request must not end the fault early. An error of the connection occurs again here.
	_, err := io.Copy(io.Discard, s.client.in)
	return err
}

func (s *session) discardRequest(ctx context.Context) error {
	size, _, err := s.client.beginFrame(minRequest, s.p.config.MaxFrame)
	if err != nil {
		return err
	}
	if err := s.p.requests.reserve(ctx, size); err != nil {
		return err
	}
	defer s.p.requests.release(size)
	var e exchange
	_, message, err := s.readRequest(&e, size)
	if err == nil && e.event.Key == keyProduce {
		hit := fault.Hit{Event: *e.event}
		s.p.withhold(&hit, event.Dropped, message)
		s.p.faults.Discarded(*s.endedBy.Load(), hit.Event, hit.Digests)
	}
	return err
}
