package try

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/broker/share/delivery"
	"github.com/oncelog/oncelog/conformance/sharegroup"
	"github.com/oncelog/oncelog/protocol/record"
)

// This file is about programs that read with a share group (KIP-932). They have no offsets: they acknowledge records, in a
// ShareAcknowledge or with their next ShareFetch.

// An Ack is what a program says of records.
type Ack string

// What a program can say of records.
const (
	Accept  Ack = "accept"
	Reject  Ack = "reject"
	Release Ack = "release"
	Renew   Ack = "renew"
	Gap     Ack = "gap" // there is none at this offset
)

var acks = map[int8]Ack{
	delivery.Gap: Gap, delivery.Accept: Accept, delivery.Release: Release, delivery.Reject: Reject, delivery.Renew: Renew,
}

// finishes says that the group does not deliver such records again.
func (a Ack) finishes() bool { return a == Accept || a == Reject || a == Gap }

// acknowledges says that the request acknowledges records.
func (l *Line) acknowledges() bool { return len(l.Parts) > 0 && l.Parts[0].Ack != "" }

// acknowledgedLocked adds what a request says of records, a part for each range with the same.
func (t *traffic) acknowledgedLocked(l *Line, topic [16]byte, partition int32, of delivery.Ack) {
	of.Each(func(first, last int64, typ int8) {
		l.Parts = append(l.Parts, Part{Topic: t.nameLocked("", topic), Partition: partition, Offset: first, Last: last, Ack: acks[typ]})
		l.emptyPoll = false
	})
}

// A shareSession is what a start of the program reads from one broker with a share group.
type shareSession struct {
	partitions map[topicPartition]bool
	asked      time.Time // when it asked for records; zero: it has the answer
	got        bool      // the last answer had some
}

// atOnce is how long a broker takes at most to answer a ShareFetch for which it has records.
const atOnce = 200 * time.Millisecond

// isDrained says that there was no record for the program when it asked last.
func (s *shareSession) isDrained() bool {
	if s.asked.IsZero() {
		return !s.got
	}
	return time.Since(s.asked) > atOnce
}

// readsShared says that the program reads a partition with a share group, and has all records of it that there are for it.
func (i *instance) readsShared(at topicPartition) (drained bool) {
	for _, s := range i.shared {
		if s.partitions[at] && s.isDrained() {
			return true
		}
	}
	return false
}

// shareFetchLocked notes what a program reads with a share group. node is the broker that it asks.
func (t *traffic) shareFetchLocked(l *Line, node int32, r *kmsg.ShareFetchRequest) {
	of := t.instances[l.Program]
	s := of.shared[node]
	if s == nil || r.ShareSessionEpoch == 0 {
		s = &shareSession{partitions: map[topicPartition]bool{}}
		of.shared[node] = s
	}
	if r.ShareSessionEpoch < 0 {
		delete(of.shared, node)
	}
	for _, topic := range r.Topics {
		for _, p := range topic.Partitions {
			at := topicPartition{t.nameLocked("", topic.TopicID), p.Partition}
			s.partitions[at] = true
			for _, b := range p.AcknowledgementBatches {
				t.acknowledgedLocked(l, topic.TopicID, p.Partition, delivery.Ack{First: b.FirstOffset, Last: b.LastOffset, Types: b.AcknowledgeTypes})
			}
		}
	}
	for _, topic := range r.ForgottenTopicsData {
		for _, partition := range topic.Partitions {
			delete(s.partitions, topicPartition{t.nameLocked("", topic.TopicID), partition})
		}
	}
	if r.MaxRecords > 0 {
		s.asked = time.Now()
	}
}

// shareFetchedLocked adds the records that a program gets from a share group. If the request has acknowledged others, they are a
// line of their own.
func (t *traffic) shareFetchedLocked(l *Line, node int32, r *kmsg.ShareFetchResponse) {
	t.lock = max(t.lock, time.Duration(r.AcquisitionLockTimeoutMillis)*time.Millisecond)
	got := l
	if l.acknowledges() {
		got = &Line{Ms: l.AnsweredMs, AnsweredMs: l.AnsweredMs, Program: l.Program, API: l.API, Port: l.Port, Group: l.Group}
	}
	for _, topic := range r.Topics {
		for _, p := range topic.Partitions {
			for _, a := range p.AcquiredRecords {
				part := Part{Topic: t.nameLocked("", topic.TopicID), Partition: p.Partition, Offset: a.FirstOffset}
				t.acquiredLocked(&part, a.LastOffset, p.Records)
				got.Parts = append(got.Parts, part)
			}
		}
	}
	if s := t.instances[l.Program].shared[node]; s != nil {
		s.asked, s.got = time.Time{}, len(got.Parts) > 0
	}
	if len(got.Parts) == 0 {
		return
	}
	t.busy = time.Now()
	got.emptyPoll = false
	t.countLocked(got)
	if got != l {
		l.steps = append(l.steps, got.steps...) // for those who watch it
		got.steps = nil
		t.addLocked(got)
	}
}

// acquiredLocked adds the records of a range that a share group gives the program. Their batches may have others, too.
func (t *traffic) acquiredLocked(part *Part, last int64, batches []byte) {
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
				part.Keys = append(part.Keys, identity(r.Key, r.Value))
			}
		}
	}
}

// lockTime is how long a share group locks records for the program; 0: it is in none.
func (t *traffic) lockTime() time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.lock
}

// startShareGroup has a share group that a program joins begin with the first record, since the input is written before. It would
// begin at the end.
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

// shareGroupError says why a share group could not be configured.
func (c *cluster) shareGroupError() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.failed
}

// inShareGroup says that the program reads with a share group.
func (e *evidence) inShareGroup() bool {
	return slices.ContainsFunc(e.story, func(l Line) bool { return l.API == "ShareFetch" || l.acknowledges() })
}

// ofShareGroup says what a mistake is called if the program reads with a share group.
func (e *evidence) ofShareGroup(name string) string {
	said := func(is func(*Line) bool) bool {
		return slices.ContainsFunc(e.story, func(l Line) bool { return l.acknowledges() && is(&l) })
	}
	switch name {
	case "commit-before-work", "commit-during-work", "skipped-in-rebalance", "gives-up":
		if said(func(l *Line) bool {
			return l.OK() && slices.ContainsFunc(l.Parts, func(p Part) bool { return p.Ack == Reject })
		}) {
			return "rejected"
		}
		if name == "gives-up" {
			return name
		}
		return "acknowledged-early"
	case "output-and-offset-apart", "effect-and-offset-apart", "revoked-partition":
		if said(func(l *Line) bool { return slices.Contains(l.Codes, "INVALID_RECORD_STATE") }) {
			return "locks-expired"
		}
		if name == "effect-and-offset-apart" {
			return "effect-and-acknowledgement-apart"
		}
		return "output-and-acknowledgement-apart"
	}
	return name
}

// expireLocks lets the locks of the records end that the program acknowledges, as if the work on them had taken longer.
func (t *trial) expireLocks(ctx context.Context, _ *program, in *injection) error {
	if err := t.cluster.expire(ctx, t.cluster.traffic.lockTime()); err != nil {
		return err
	}
	return in.release()
}
