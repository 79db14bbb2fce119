package history

import (
	"cmp"
	"encoding/binary"
	"encoding/hex"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/event"
)

// A Result is the reason why a batch was not appended.
type Result int

// The results of attempts.
const (
	Rejected      Result = iota // by the broker, or by a fault
	Dropped                     // on its way, without an error
	TakenForRetry               // the broker has responded with the offsets of an earlier batch
)

// An Attempt is a batch that a client has sent, and that was not appended.
type Attempt struct {
	*Event  // with the topic and the partition of this batch, although a fault has one event for the whole request
	Result  Result
	Records []uint64 // the digests of its first records; nil if they are not known

	// WithoutHeaders is like Records, for only their keys and values. It equals Records for a batch without headers.
	WithoutHeaders []uint64
}

// BeginsIn reports whether b contains the first sequence number of a.
func (a *Attempt) BeginsIn(b *Batch) bool {
	sameProducer := a.ProducerID >= 0 && a.SameEpoch(b.Event) && a.PartitionID() == b.PartitionID()
	return sameProducer && b.Sequence <= a.Sequence && a.Sequence <= b.LastSequence
}

func (h *History) findAttempts() {
	for e := range h.all {
		for _, a := range attemptsOf(e) {
			p := h.Partition(a.PartitionID())
			h.Attempts, p.Attempts = append(h.Attempts, a), append(p.Attempts, a)
		}
	}
}

// resultOf returns why the records of e were not appended. ok is false if e is not about records that can be traced.
func resultOf(e *Event) (result Result, ok bool) {
	switch {
	case e.Kind == event.Duplicate:
		return TakenForRetry, true
	case e.Forwarded == event.Dropped && e.Code == 0:
		return Dropped, e.API == kmsg.Produce.Int16() && e.Topic != ""
	case e.Kind == event.Refused && e.Digests == "": // a transaction's batch can be traced by its sequence number
		return Rejected, e.TransactionalID != "" && e.Sequence >= 0 && e.Offset < 0
	}
	return Rejected, e.Digests != ""
}

func attemptsOf(e *Event) (found []*Attempt) {
	result, ok := resultOf(e)
	if !ok {
		return nil
	}
	if !strings.Contains(e.Digests, ":") {
		return []*Attempt{{e, result, parseDigests(e.Digests), parseDigests(cmp.Or(e.DigestsWithoutHeaders, e.Digests))}}
	}
	for batch := range strings.FieldsSeq(e.Digests) {
		fields := strings.Split(batch, ":")
		if len(fields) != 3 {
			continue // a part of a name that no topic can have
		}
		partition, err := strconv.ParseInt(fields[1], 10, 32)
		if err != nil {
			continue
		}
		own := &Event{new(*e.Event), e.Request, e.position}
		own.Topic, own.Partition = fields[0], int32(partition)
		if own.PartitionID() != e.PartitionID() {
			own.Sequence = -1
		}
		_, bare, _ := strings.Cut(" "+e.DigestsWithoutHeaders, " "+fields[0]+":"+fields[1]+":")
		bare, _, _ = strings.Cut(bare, " ")
		found = append(found, &Attempt{own, result, parseDigests(fields[2]), parseDigests(cmp.Or(bare, fields[2]))})
	}
	return found
}

// parseDigests decodes the result of record.Batch.Digests. It returns nil for any other text.
func parseDigests(text string) (digests []uint64) {
	raw, err := hex.DecodeString(text)
	if err != nil || len(raw)%8 != 0 {
		return nil
	}
	for digest := range slices.Chunk(raw, 8) {
		digests = append(digests, binary.BigEndian.Uint64(digest))
	}
	return digests
}
