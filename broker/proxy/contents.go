package proxy

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/internal/decision"
	"github.com/oncelog/oncelog/internal/traffic"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/record"
)

// This file finds out whether a request is idle, for rules with idle=no and for the verdict on a rule that has hit only idle requests.

// findChanges sets the partitions in which the decoded request of e changes an offset or acknowledges records.
func (p *Proxy) findChanges(e *exchange, request kmsg.Request) {
	switch request := request.(type) {
	case *kmsg.OffsetCommitRequest:
		for i, t := range request.Topics {
			request.Topics[i].Topic = cmp.Or(t.Topic, p.topicName(t.TopicID))
		}
		e.decision.Changes, e.confirm = traffic.Of(p.faults).Offsets.BeginCommit(e.event.ClientID, request)
	case *kmsg.ShareFetchRequest:
		e.decision.Changes = traffic.Changes{}
		for _, t := range request.Topics {
			for _, one := range t.Partitions {
				if len(one.AcknowledgementBatches) > 0 {
					e.decision.Changes[traffic.Partition{Topic: p.topicName(t.TopicID), Index: one.Partition}] = traffic.Work
				}
			}
		}
	}
}

// tracksPositions reports whether a rule for OffsetCommit needs the request r and its response, to judge a first commit.
func (p *Proxy) tracksPositions(r protocol.Request) bool {
	return r.Key == keyFetch && p.faults.Wants(kmsg.OffsetCommit.Int16())
}

// seePositions records from where the client of e fetches, according to its request or its response. A Fetch that was already
// waiting, or a partition that its session leaves out, is at the end of the log, so its next batch begins at its position.
func (s *session) seePositions(e *exchange, message any) {
	p := s.p
	if !p.tracksPositions(e.request) {
		return
	}
	see := func(at place, offset int64) {
		partition := traffic.Partition{Topic: p.partAt(at).Topic, Index: at.partition}
		traffic.Of(p.faults).Offsets.SeePosition(traffic.Fetcher{Client: e.request.ClientName(), Conn: s.id, Partition: partition}, offset)
	}
	switch message := message.(type) {
	case *kmsg.FetchRequest:
		for _, t := range message.Topics {
			for _, one := range t.Partitions {
				see(place{t.Topic, t.TopicID, one.Partition}, one.FetchOffset)
			}
		}
	case *kmsg.FetchResponse:
		for _, t := range message.Topics {
			for _, one := range t.Partitions {
				if first, err := record.Peek(one.RecordBatches); err == nil {
					see(place{t.Topic, t.TopicID, one.Partition}, first.BaseOffset())
				}
			}
		}
	}
}

// deletesOffsets reports whether a commit after r can change an offset although it repeats an earlier one.
func deletesOffsets(r protocol.Request) bool {
	return slices.Contains([]kmsg.Key{kmsg.DeleteGroups, kmsg.OffsetDelete, kmsg.DeleteTopics}, kmsg.Key(r.Key))
}

// changesFor returns what the request of e changes in the partitions that match selects, or 0.
func (e *exchange) changesFor(match *fault.Match) traffic.Content {
	return e.decision.Changes.In(func(at traffic.Partition) bool {
		event := withParts(e.event, fault.Part{Topic: at.Topic, Partition: at.Index, ProducerID: -1, Sequence: -1})
		event.Acknowledges = e.event.Acknowledges
		return match.Matches(event)
	})
}

// contentOf returns what hit has met at this stage of e. For a fetch whose response shows that later, it returns 0.
func (e *exchange) contentOf(hit *fault.Hit) traffic.Content {
	rule, key := &hit.Rule, kmsg.Key(e.request.Key)
	switch {
	case rule.Idle == "any":
		return traffic.Work
	case key == kmsg.OffsetCommit:
		content := cmp.Or(e.changesFor(&rule.Match), traffic.SameOffsets)
		if content == traffic.FirstCommit && rule.Idle != "no" { // only that key promises a new offset
			return traffic.Work
		}
		return content
	case e.decision.Stage == decision.Delivery, !needsRecords(hit):
		return traffic.Work
	case rule.At == "response", rule.Act == fault.Duplicate, rule.Act == fault.LoseAnswer && !rule.Hangs():
		return 0
	case key == kmsg.ShareFetch && rule.Act != fault.LoseAnswer:
		return traffic.UnseenAcquired
	}
	return traffic.UnseenFetch
}

// needsRecords reports whether hit is pointless unless its request is a fetch that has records. A client gets an error either way.
func needsRecords(hit *fault.Hit) bool {
	rule, onlyFetches := &hit.Rule, protocol.IsFetch(hit.Event.Key) && !hit.Event.Acknowledges
	canBeUsedUp := len(rule.Match.APIs) > 0 && rule.Times > 0 && rule.Act != fault.Close
	return onlyFetches && !rule.Act.Apart() && rule.Act != fault.Error && (rule.Match.Topic != "" || canBeUsedUp)
}

// seeRecords records whether a fetch that hit affects has selected records. delivered has the partitions with records.
func (p *Proxy) seeRecords(hit *fault.Hit, delivered []fault.Part) {
	p.seeContent(hit, contentIn(hit, delivered))
}

func contentIn(hit *fault.Hit, delivered []fault.Part) traffic.Content {
	if slices.ContainsFunc(delivered, func(part fault.Part) bool { return selects(hit, part) }) {
		return traffic.Work
	}
	return traffic.NoRecords
}

func (p *Proxy) seeContent(hit *fault.Hit, content traffic.Content) {
	traffic.Of(p.faults).Contents.See(hit.RuleID, content)
}

// prepareHold returns the frame to forward for the request that e.hit has hit. A Fetch that a rule holds for a fixed time does not wait
// again in the broker, so its response has just the records that came before the hold ended.
func (e *exchange) prepareHold(request kmsg.Request, frame []byte) []byte {
	fetch, isFetch := request.(*kmsg.FetchRequest)
	isTimedHold := e.hit.Act == fault.Hold && e.hit.Rule.For > 0
	if !isFetch || !isTimedHold || e.contentOf(e.hit) != traffic.UnseenFetch {
		return frame
	}
	const size = 4 // of max_wait_ms, and of the replica id that precedes it before version 15
	at := e.bodyAt
	if fetch.Version < 15 {
		at += size
	}
	e.held, frame = e.hit, slices.Clone(frame) // watchers have the original
	clear(frame[at : at+size])
	return frame
}

// seeHeld records whether a record came while the Fetch of e was held. That stays unknown if the broker has responded with an
// error, or if the end of the test has cut the hold short.
func (p *Proxy) seeHeld(e *exchange, response kmsg.Response, delivered []fault.Part) {
	if e.held == nil || outcomeOf(response) != "ok" {
		return
	}
	select {
	case <-e.held.Finished():
	default:
		traffic.Of(p.faults).Contents.Reveal(e.held.RuleID, contentIn(e.held, delivered))
	}
}
