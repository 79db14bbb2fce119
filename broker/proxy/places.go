package proxy

import (
	"cmp"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/protocol/logfetch"
	"github.com/oncelog/oncelog/protocol/record"
)

// This file reads and changes the single partitions of requests and responses that carry records.

// A place is a partition as a request or a response names it.
type place struct {
	topic     string
	id        [16]byte
	partition int32
}

// partAt returns the Part for a place, without the fields of a batch.
func (p *Proxy) partAt(at place) fault.Part {
	return fault.Part{Topic: cmp.Or(at.topic, p.topicName(at.id)), Partition: at.partition, ProducerID: -1, ProducerEpoch: -1, Sequence: -1}
}

// withParts returns an event for the request of e that has only the given parts.
func withParts(e *fault.Event, parts ...fault.Part) *fault.Event {
	return &fault.Event{
		Key: e.Key, Version: e.Version, Conn: e.Conn, Port: e.Port, Correlation: e.Correlation, Node: e.Node, ClientID: e.ClientID,
		Member: e.Member,
		Groups: e.Groups, TransactionalID: e.TransactionalID, ProducerID: e.ProducerID, ProducerEpoch: e.ProducerEpoch, Parts: parts,
	}
}

// selects reports whether the rule of hit selects one part of its request.
func selects(hit *fault.Hit, part fault.Part) bool {
	return hit.Rule.Match.Matches(withParts(&hit.Event, part))
}

func setOf(places []place) map[place]bool {
	set := make(map[place]bool, len(places))
	for _, at := range places {
		set[at] = true
	}
	return set
}

// distinct returns the places of the lists, each once.
func distinct(lists ...[]place) []place {
	seen := map[place]bool{}
	return slices.DeleteFunc(slices.Concat(lists...), func(at place) bool {
		isRepeated := seen[at]
		seen[at] = true
		return isRepeated
	})
}

// requestedParts returns the partitions that a Produce or Fetch request names, and the Part for each.
func (p *Proxy) requestedParts(request kmsg.Request) (places []place, parts []fault.Part) {
	add := func(at place, records []byte) {
		part := p.partAt(at)
		if b := record.Batch(records); len(b) >= record.HeaderSize {
			part.ProducerID, part.ProducerEpoch, part.Sequence = b.ProducerID(), b.ProducerEpoch(), b.BaseSequence()
		}
		places, parts = append(places, at), append(parts, part)
	}
	switch r := request.(type) {
	case *kmsg.ProduceRequest:
		for _, t := range r.Topics {
			for _, one := range t.Partitions {
				add(place{t.Topic, t.TopicID, one.Partition}, one.Records)
			}
		}
	case *kmsg.FetchRequest:
		for _, t := range r.Topics {
			for _, one := range t.Partitions {
				add(place{t.Topic, t.TopicID, one.Partition}, nil)
			}
		}
	}
	return places, parts
}

// placesOf returns the partitions of a Produce or Fetch response.
func placesOf(response kmsg.Response) (places []place) {
	switch r := response.(type) {
	case *kmsg.ProduceResponse:
		for _, t := range r.Topics {
			for _, one := range t.Partitions {
				places = append(places, place{t.Topic, t.TopicID, one.Partition})
			}
		}
	case *kmsg.FetchResponse:
		for _, t := range r.Topics {
			for _, one := range t.Partitions {
				places = append(places, place{t.Topic, t.TopicID, one.Partition})
			}
		}
	}
	return places
}

// deliveredParts returns the partitions for which a Fetch or ShareFetch response has records, and the Part for each.
func (p *Proxy) deliveredParts(response kmsg.Response) (places []place, parts []fault.Part) {
	add := func(at place, delivers bool) {
		if delivers {
			places, parts = append(places, at), append(parts, p.partAt(at))
		}
	}
	switch r := response.(type) {
	case *kmsg.FetchResponse:
		for _, t := range r.Topics {
			for _, one := range t.Partitions {
				add(place{t.Topic, t.TopicID, one.Partition}, hasRecords(&one))
			}
		}
	case *kmsg.ShareFetchResponse:
		for _, t := range r.Topics {
			for _, one := range t.Partitions {
				batches := kmsg.FetchResponseTopicPartition{RecordBatches: one.Records}
				add(place{"", t.TopicID, one.Partition}, len(one.AcquiredRecords) > 0 && hasRecords(&batches))
			}
		}
	}
	return places, parts
}

// hasRecords reports whether a consumer gets a record from p. It skips markers, and with read_committed also aborted records.
func hasRecords(p *kmsg.FetchResponseTopicPartition) bool {
	aborts := logfetch.AbortsOf(p)
	for rest := p.RecordBatches; len(rest) > 0; {
		b, err := record.Peek(rest)
		if err != nil { // a response can end within a batch, and an old broker can have records in an older format
			return !errors.Is(err, record.ErrShort)
		}
		if !aborts.Next(b) && !b.IsControl() && b.Count() > 0 {
			return true
		}
		rest = rest[len(b):]
	}
	return false
}

// extractBatches removes the batches for places from request, and returns a request with only these.
func extractBatches(request *kmsg.ProduceRequest, places []place) *kmsg.ProduceRequest {
	extracted, selected := new(kmsg.ProduceRequest), setOf(places)
	for i, t := range request.Topics {
		taken := kmsg.ProduceRequestTopic{Topic: t.Topic, TopicID: t.TopicID}
		request.Topics[i].Partitions = nil
		for _, one := range t.Partitions {
			to := &request.Topics[i]
			if selected[place{t.Topic, t.TopicID, one.Partition}] {
				to = &taken
			}
			to.Partitions = append(to.Partitions, one)
		}
		extracted.Topics = append(extracted.Topics, taken)
	}
	request.Topics = slices.DeleteFunc(request.Topics, func(t kmsg.ProduceRequestTopic) bool { return len(t.Partitions) == 0 })
	return extracted
}

// failPlaces replaces the results for places in a Produce or Fetch response with an error, or adds them.
func failPlaces(response kmsg.Response, places []place, code int16) {
	switch r := response.(type) {
	case *kmsg.ProduceResponse:
		topics := indexTopics(r.Topics, func(t kmsg.ProduceResponseTopic) place { return place{topic: t.Topic, id: t.TopicID} })
		failed, selected := kmsg.NewProduceResponseTopicPartition(), setOf(places)
		failed.ErrorCode, failed.BaseOffset = code, -1
		for i, t := range r.Topics {
			r.Topics[i].Partitions = slices.DeleteFunc(t.Partitions, func(p kmsg.ProduceResponseTopicPartition) bool {
				return selected[place{t.Topic, t.TopicID, p.Partition}]
			})
		}
		for _, at := range places {
			t := topicAt(&r.Topics, topics, at)
			t.Topic, t.TopicID, failed.Partition = at.topic, at.id, at.partition
			t.Partitions = append(t.Partitions, failed)
		}
	case *kmsg.FetchResponse:
		topics := indexTopics(r.Topics, func(t kmsg.FetchResponseTopic) place { return place{topic: t.Topic, id: t.TopicID} })
		failed, selected := kmsg.NewFetchResponseTopicPartition(), setOf(places)
		failed.ErrorCode, failed.HighWatermark = code, -1
		failed.RecordBatches = []byte{} // librdkafka cannot parse null records, and would never see the code
		for i, t := range r.Topics {
			r.Topics[i].Partitions = slices.DeleteFunc(t.Partitions, func(p kmsg.FetchResponseTopicPartition) bool {
				return selected[place{t.Topic, t.TopicID, p.Partition}]
			})
		}
		for _, at := range places {
			t := topicAt(&r.Topics, topics, at)
			t.Topic, t.TopicID, failed.Partition = at.topic, at.id, at.partition
			t.Partitions = append(t.Partitions, failed)
		}
	}
}

// indexTopics returns the position of each topic of a response, by the place of its partition 0.
func indexTopics[T any](topics []T, placeOf func(T) place) map[place]int {
	index := make(map[place]int, len(topics))
	for i, t := range topics {
		index[placeOf(t)] = i
	}
	return index
}

// topicAt returns the element of topics for a place, and adds an empty one if necessary. index is from indexTopics.
func topicAt[T any](topics *[]T, index map[place]int, at place) *T {
	at.partition = 0
	if _, found := index[at]; !found {
		index[at] = len(*topics)
		*topics = append(*topics, *new(T))
	}
	return &(*topics)[index[at]]
}
