package broker

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/record"
	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
)

// AppendTo encodes the answer. Records are read from the log to their place in
// the frame: a Fetch copies them once from the disk's cache and once to the socket.
func (r *fetchReply) AppendTo(dst []byte) ([]byte, error) {
	defer r.release()
	start := len(dst)
	r.chooseItems()
	e := encoder{b: r.grow(dst), flexible: r.version >= 12}
	e.int32(0) // throttle time
	if r.version >= 7 {
		e.int16(protocol.Code(r.failure))
		e.int32(r.plan.id)
	}
	groups := 0
	for rest := r.chosen; len(rest) > 0; rest = rest[sameTopic(rest):] {
		groups++
	}
	e.count(groups)
	left, total := r.maxBytes, 0
	for rest := r.chosen; len(rest) > 0; {
		group := rest[:sameTopic(rest)]
		rest = rest[len(group):]
		if key := group[0].part.key; r.version >= 13 {
			e.b = append(e.b, key.id[:]...)
		} else {
			e.string(key.name)
		}
		e.count(len(group))
		for _, item := range group {
			r.encodePart(&e, item, left, total == 0 && !r.postponed)
			left = max(0, left-item.sent)
			total += item.sent
		}
		e.tags()
	}
	r.emitReaders()
	r.b.encodeNodeEndpoints(&e, r.conn)
	if r.conn != nil && r.conn.Throttle != nil {
		if rest := r.conn.Throttle(r.request, len(e.b)-start); rest > 0 {
			return r.encodeThrottled(encoder{b: e.b[:start], flexible: e.flexible}, rest)
		}
	}
	for _, item := range r.chosen {
		if item.sent > 0 {
			item.topic.counters.bytesOut.Add(float64(item.sent))
		}
		if item.sent > 0 && item.atFollower {
			r.b.metrics.followerBytesOut.Add(float64(item.sent))
		}
	}
	return e.done()
}

// encodeThrottled answers without records to a client that is over its quota. It asks for the
// same again later. A new session would begin with what was not sent, so there is none (KIP-219).
func (r *fetchReply) encodeThrottled(e encoder, rest time.Duration) ([]byte, error) {
	for _, item := range r.chosen {
		item.sent, item.part.answered = 0, false
	}
	session := r.plan.id
	if !r.plan.incremental && session != 0 {
		r.b.sessions.removeSession(session)
		session = 0
	}
	e.int32(int32(min(rest.Milliseconds(), math.MaxInt32)))
	if r.version >= 7 {
		e.int16(protocol.Code(r.failure))
		e.int32(session)
	}
	e.count(0)
	e.tags()
	return e.done()
}

// release gives the session and the reply back.
func (r *fetchReply) release() {
	r.b.sessions.returnSession(r.plan, func(i int) bool { return r.items[i].sent > 0 })
	if cap(r.items) > maxPooledPartitions {
		return
	}
	clear(r.items)
	clear(r.chosen)
	clear(r.moved)
	*r = fetchReply{items: r.items[:0], chosen: r.chosen[:0], moved: r.moved[:0], aborted: r.aborted[:0]}
	fetchReplies.Put(r)
}

// chooseItems lists the partitions to answer: all, or in an incremental session those with
// something new.
func (r *fetchReply) chooseItems() {
	for i := range r.items {
		item := &r.items[i]
		part := item.part
		news := item.err != nil || item.diverging || item.redirected || item.available() || !part.answered ||
			part.highWatermark != item.highWatermark || part.answeredStart != item.start
		if news || !r.plan.incremental {
			r.chosen = append(r.chosen, item)
		}
	}
}

// sameTopic counts the items at the front that are of one topic. The order stays
// as it is, so a topic may come twice, as in Kafka.
func sameTopic(items []*fetchItem) int {
	n := 1
	for n < len(items) && items[n].part.key.name == items[0].part.key.name && items[n].part.key.id == items[0].part.key.id {
		n++
	}
	return n
}

// grow exchanges dst for a pooled buffer that probably holds the whole answer.
func (r *fetchReply) grow(dst []byte) []byte {
	size := r.estimate()
	if size <= cap(dst) {
		return dst
	}
	return append(r.b.buffers.take(size), dst...)
}

// estimate returns the probable size of the response.
func (r *fetchReply) estimate() int {
	size := 1 << 10
	for i := range r.items {
		item := &r.items[i]
		size += 64
		if !item.available() {
			continue
		}
		l := item.partition.Log()
		perOffset := l.Size()/max(1, l.EndOffset()-l.StartOffset()) + 1
		size += int(min(int64(item.part.asked.PartitionMaxBytes), perOffset*(item.limit-item.part.asked.FetchOffset)*5/4+1<<10))
	}
	return min(size, r.maxBytes+max(64<<10, 64*len(r.items)))
}

// encodePart appends one partition's answer and notes what was told.
func (r *fetchReply) encodePart(e *encoder, item *fetchItem, left int, first bool) {
	at := len(e.b)
	ok := item.err == nil
	r.encodeHead(e, item)
	if ok && item.available() {
		r.encodeRecords(e, item, left, first)
		end := len(e.b)
		e.b = e.b[:at]
		r.encodeHead(e, item) // again, with the offsets of the view that was read
		e.b = e.b[:end]
	} else {
		listed := isUnreadable(item.err) || r.committed && ok && item.topic != nil && !item.redirected
		e.emptyRecords(r.version, listed, r.preferredReplica(item))
	}
	if ok && item.err != nil { // reading failed
		e.b = e.b[:at]
		r.encodeHead(e, item)
		e.emptyRecords(r.version, false, r.preferredReplica(item))
	}
	r.encodeTags(e, item)
	part := item.part
	part.answered, part.highWatermark, part.answeredStart = item.err == nil, item.highWatermark, item.start
}

// encodeHead appends what comes before the aborted transactions.
func (r *fetchReply) encodeHead(e *encoder, item *fetchItem) {
	e.int32(item.part.key.partition)
	e.int16(protocol.Code(item.err))
	hw, lso, start := item.highWatermark, item.lastStable, item.start
	if item.err != nil {
		hw, lso, start = -1, -1, -1
	}
	e.int64(hw)
	e.int64(lso)
	if r.version >= 5 {
		e.int64(start)
	}
}

// encodeRecords appends the aborted transactions and the records. The records
// are read first, since they decide how far the list must reach; a list that is
// not empty then moves them up.
func (r *fetchReply) encodeRecords(e *encoder, item *fetchItem, left int, first bool) {
	at := len(e.b)
	e.aborted(nil, r.committed)
	if r.version >= followerFetch {
		e.int32(-1) // preferred read replica
	}
	guess := min(int(item.part.asked.PartitionMaxBytes), left)
	prefix := e.lengthSize(guess)
	begin := len(e.b) + prefix
	e.b = r.read(slices.Grow(e.b, prefix)[:begin], item, left, first)
	if item.err != nil {
		return
	}
	item.sent = len(e.b) - begin
	e.putLength(begin, prefix, item.sent)
	e.insertAborted(at, r.aborted)
}

// encodeTags appends the tagged fields of a partition (v12+).
func (r *fetchReply) encodeTags(e *encoder, item *fetchItem) {
	if !e.flexible {
		return
	}
	switch {
	case item.diverging:
		e.pairTag(0, func() { e.int32(item.endEpoch); e.int64(item.endOffset) })
	case r.version >= leaderHintFetch && isLeaderError(item.err):
		e.leaderHint(1, item.leader)
	default:
		e.tags()
	}
}

// isUnreadable says whether a partition was refused before its log was looked at. Kafka then lists no
// aborted transactions instead of answering null, whatever the reader's isolation level is.
func isUnreadable(err error) bool {
	switch protocol.Code(err) {
	case kerr.UnknownTopicOrPartition.Code, kerr.UnknownTopicID.Code, kerr.TopicAuthorizationFailed.Code:
		return true
	}
	return false
}

// readError turns an error of the log into one for the reader.
func (b *Broker) readError(item *fetchItem, err error) error {
	err = b.withErrorCode(item, err)
	if item.atFollower {
		return b.followerReadError(item, err)
	}
	return err
}

// withErrorCode adds Kafka's error code to an error of the log, and logs the unexpected ones.
func (b *Broker) withErrorCode(item *fetchItem, err error) error {
	switch {
	case errors.Is(err, log.ErrOutOfRange):
		return fmt.Errorf("%w: %w", err, kerr.OffsetOutOfRange)
	case errors.Is(err, log.ErrClosed):
		return fmt.Errorf("%w: %w", err, kerr.NotLeaderForPartition)
	case errors.Is(err, log.ErrCorrupt), errors.Is(err, record.ErrCorrupt):
		b.logger.Error("stored records are corrupt", "topic", item.topic.Name, "partition", item.part.key.partition, "offset", item.part.asked.FetchOffset, "error", err)
		return fmt.Errorf("%w: %w", err, kerr.CorruptMessage)
	}
	b.logger.Error("records cannot be read", "topic", item.topic.Name, "partition", item.part.key.partition, "offset", item.part.asked.FetchOffset, "error", err)
	return fmt.Errorf("%w: %w", err, kerr.KafkaStorageError)
}

// aborted appends the list of aborted transactions: null for readers of
// uncommitted data, who need none.
func (e *encoder) aborted(list []log.AbortedTxn, committed bool) {
	if !committed {
		e.count(-1)
		return
	}
	e.count(len(list))
	for _, txn := range list {
		e.int64(txn.ProducerID)
		e.int64(txn.FirstOffset)
		e.tags()
	}
}

// insertAborted puts a list in the place of the empty one at at.
func (e *encoder) insertAborted(at int, list []log.AbortedTxn) {
	if len(list) == 0 {
		return
	}
	filled := encoder{flexible: e.flexible}
	filled.aborted(list, true)
	e.b = slices.Replace(e.b, at, at+e.lengthSize(0), filled.b...)
}

// emptyRecords appends what follows the head when there are no records.
func (e *encoder) emptyRecords(version int16, committed bool, preferredReplica int32) {
	e.aborted(nil, committed)
	if version >= followerFetch {
		e.int32(preferredReplica)
	}
	e.count(0)
}

// lengthSize is how many bytes the length of a list, or of so many bytes of records, takes.
func (e *encoder) lengthSize(guess int) int {
	if !e.flexible {
		return 4
	}
	return kbin.UvarintLen(uint32(max(guess, 0) + 1))
}

// putLength writes the length of the records that begin at begin into the
// prefix bytes before them; if it needs another number of bytes, they move.
func (e *encoder) putLength(begin, prefix, length int) {
	if !e.flexible {
		binary.BigEndian.PutUint32(e.b[begin-4:], uint32(length))
		return
	}
	need := kbin.UvarintLen(uint32(length + 1))
	if need != prefix {
		records := e.b[begin:]
		e.b = slices.Grow(e.b, need)[:begin-prefix+need+length]
		copy(e.b[begin-prefix+need:], records)
	}
	binary.PutUvarint(e.b[begin-prefix:], uint64(length+1))
}
