package try

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/broker/share/delivery"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/internal/sharegroup"
	"github.com/oncelog/oncelog/protocol/record"
)

var acks = map[int8]story.Ack{
	delivery.Gap: story.Gap, delivery.Accept: story.Accept, delivery.Release: story.Release, delivery.Reject: story.Reject,
	delivery.Renew: story.Renew,
}

// acknowledgedLocked appends of, a share group's acknowledgement batch, to l.Parts, one part for each range of offsets
// with the same type.
func (t *traffic) acknowledgedLocked(l *story.Line, topic [16]byte, partition int32, of delivery.Ack) {
	of.Each(func(first, last int64, typ int8) {
		l.Parts = append(l.Parts, story.Part{Topic: t.nameLocked("", topic), Partition: partition, Offset: first, Last: last, Ack: acks[typ]})
		l.EmptyPoll = false
	})
}

// A shareSession tracks the share fetches of one instance from one broker.
type shareSession struct {
	partitions   map[story.TopicPartition]bool
	pendingSince time.Time // when the pending fetch was sent; zero if there is none
	empty        bool      // the last response had no records
}

const (
	// shareFetchLatency is the time within which a broker usually responds to a ShareFetch for which it has records.
	shareFetchLatency = 200 * time.Millisecond
	// slowShareFetch is the same on a busy machine.
	slowShareFetch = 3 * time.Second
)

// isDrained reports whether the session has no more records to get. An empty response shows that. Without one, a
// fetch must have been pending for slowShareFetch, because a client may let the broker wait much longer.
func (s *shareSession) isDrained() bool {
	if s.pendingSince.IsZero() {
		return s.empty
	}
	pending := time.Since(s.pendingSince)
	return s.empty && pending > shareFetchLatency || pending > slowShareFetch
}

// readsShared reports whether the instance reads the partition with a share group and has received all records that are
// available to it.
func (i *instance) readsShared(at story.TopicPartition) (drained bool) {
	for _, s := range i.shared {
		if s.partitions[at] && s.isDrained() {
			return true
		}
	}
	return false
}

// shareFetchLocked records the ShareFetch request r to the broker node: it updates the instance's share session, and
// adds the acknowledgements to l.
func (t *traffic) shareFetchLocked(l *story.Line, node int32, r *kmsg.ShareFetchRequest) {
	of := t.instances[l.Program]
	s := of.shared[node]
	if s == nil || r.ShareSessionEpoch == 0 {
		s = &shareSession{partitions: map[story.TopicPartition]bool{}}
		of.shared[node] = s
	}
	if r.ShareSessionEpoch < 0 {
		delete(of.shared, node)
	}
	for _, topic := range r.Topics {
		for _, p := range topic.Partitions {
			at := story.At(t.nameLocked("", topic.TopicID), p.Partition)
			s.partitions[at] = true
			for _, b := range p.AcknowledgementBatches {
				t.acknowledgedLocked(l, topic.TopicID, p.Partition, delivery.Ack{First: b.FirstOffset, Last: b.LastOffset, Types: b.AcknowledgeTypes})
			}
		}
	}
	for _, topic := range r.ForgottenTopicsData {
		for _, partition := range topic.Partitions {
			delete(s.partitions, story.At(t.nameLocked("", topic.TopicID), partition))
		}
	}
	if r.MaxRecords > 0 {
		s.pendingSince = time.Now()
	}
}

// shareFetchedLocked adds the records acquired in the ShareFetch response r to l, the request's entry in the traffic
// log. If the request also acknowledged records, the new ones get a separate entry.
func (t *traffic) shareFetchedLocked(l *story.Line, node int32, r *kmsg.ShareFetchResponse) {
	t.lock = max(t.lock, time.Duration(r.AcquisitionLockTimeoutMillis)*time.Millisecond)
	got := l
	if l.Acknowledges() {
		got = &story.Line{Ms: l.AnsweredMs, AnsweredMs: l.AnsweredMs, Program: l.Program, API: l.API, Port: l.Port, Group: l.Group}
	}
	for _, topic := range r.Topics {
		for _, p := range topic.Partitions {
			for _, a := range p.AcquiredRecords {
				part := story.Part{Topic: t.nameLocked("", topic.TopicID), Partition: p.Partition, Offset: a.FirstOffset}
				t.acquiredLocked(&part, a.LastOffset, p.Records)
				got.Parts = append(got.Parts, part)
			}
		}
	}
	if s := t.instances[l.Program].shared[node]; s != nil {
		s.pendingSince, s.empty = time.Time{}, len(got.Parts) == 0
	}
	if len(got.Parts) == 0 {
		return
	}
	t.busy = time.Now()
	got.EmptyPoll = false
	t.countLocked(got)
	if got != l {
		l.Steps = append(l.Steps, got.Steps...) // for the watches, which see only l
		got.Steps = nil
		t.addLocked(got)
	}
}

// acquiredLocked adds to part the count and the keys of the records in batches with offsets from part.Offset to last,
// the range that a share group delivered. The batches may contain other records, too.
func (t *traffic) acquiredLocked(part *story.Part, last int64, batches []byte) {
	for len(batches) > 0 {
		b, err := record.Peek(batches)
		if err != nil {
			return
		}
		batches = batches[b.Size():]
		if b.IsControl() || b.LastOffset() < part.Offset || b.BaseOffset() > last {
			continue
		}
		for r, err := range b.Records(&t.decoding) {
			if err != nil {
				break
			}
			if r.Offset < part.Offset || r.Offset > last {
				continue
			}
			if part.Records++; len(part.Keys) < maxKeys {
				part.Keys = append(part.Keys, story.Identity(r.Key, r.Value))
			}
		}
	}
}

// lockTime returns the duration of the record locks of the program's share group, or 0 if it is in none.
func (t *traffic) lockTime() time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.lock
}

// startShareGroup applies c.shareSettings to a share group if m is the first heartbeat for it. The settings make the
// group start at the first record instead of the end, because the input is written earlier. An error is stored for
// shareGroupError.
func (c *cluster) startShareGroup(m proxy.Message) {
	if m.Answer || m.Event.Key != kmsg.ShareGroupHeartbeat.Int16() || len(m.Event.Groups) == 0 {
		return
	}
	group := m.Event.Groups[0]
	c.mu.Lock()
	defer c.mu.Unlock()
	if slices.Contains(c.shared, group) {
		return
	}
	c.shared = append(c.shared, group)
	ctx, cancel := context.WithTimeout(context.Background(), closeTime)
	defer cancel()
	c.failed = sharegroup.Configure(ctx, c.plain, group, c.shareSettings)
}

// shareGroupError returns the error from configuring the most recent share group, or nil.
func (c *cluster) shareGroupError() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.failed
}

// expireLocks advances the brokers' clock until the record locks expire, as if the work had taken too long, and then
// releases the held acknowledgement.
func (t *trial) expireLocks(ctx context.Context, _ *program, in *injection) error {
	if err := t.cluster.expire(ctx, t.cluster.traffic.lockTime()); err != nil {
		return err
	}
	return in.release()
}
