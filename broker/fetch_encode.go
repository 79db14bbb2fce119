package broker

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"slices"
	"time"

	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/record"
	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
)

// AppendTo appends the encoded Fetch response to dst, and releases r. Records are read from the log directly into the
// frame, so a Fetch copies them once from the page cache and once to the socket.
//
// Going through kmsg's response structure costs five times the CPU time.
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
			left = max(0, left-item.sent-item.cut)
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
	r.recordFetch()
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

// encodeThrottled encodes an empty response with the throttle time rest, for a client that is over its quota and will
// repeat the request later. A fetch session that this request created is removed, because its initial state was never
// sent (KIP-219).
func (r *fetchReply) encodeThrottled(e encoder, rest time.Duration) ([]byte, error) {
	for _, item := range r.chosen {
		item.sent, item.part.reported = 0, false
	}
	session := r.plan.id
	if !r.plan.incremental && session != 0 {
		r.b.fetches.sessions.removeSession(session)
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

// release returns the fetch session to its cache and the reply to its pool.
func (r *fetchReply) release() {
	r.b.fetches.sessions.returnSession(r.plan, func(i int) bool { return r.items[i].sent > 0 })
	if cap(r.items) > maxPooledPartitions {
		return
	}
	clear(r.items)
	clear(r.chosen)
	clear(r.moved)
	*r = fetchReply{items: r.items[:0], chosen: r.chosen[:0], moved: r.moved[:0], aborted: r.aborted[:0]}
	fetchReplies.Put(r)
}

// chooseItems collects in r.chosen the partitions that the response includes: all of them or, in an incremental
// session, those that have changed.
func (r *fetchReply) chooseItems() {
	for i := range r.items {
		if item := &r.items[i]; r.includes(item) {
			r.chosen = append(r.chosen, item)
		}
	}
}

// includes reports whether the response has an entry for the partition of item.
func (r *fetchReply) includes(item *fetchItem) bool {
	part := item.part
	hasNews := item.err != nil || item.diverging || item.redirected || item.available() || !part.reported ||
		part.highWatermark != item.highWatermark || part.reportedStart != item.start
	return hasNews || !r.plan.incremental
}

// sameTopic returns the number of leading items that belong to the same topic. Items are not reordered, so a response
// may list a topic twice, as in Kafka.
func sameTopic(items []*fetchItem) int {
	n := 1
	for n < len(items) && items[n].part.key.name == items[0].part.key.name && items[n].part.key.id == items[0].part.key.id {
		n++
	}
	return n
}

// grow returns a buffer for the whole response with the contents of dst: dst itself, or a larger one from the pool.
func (r *fetchReply) grow(dst []byte) []byte {
	if r.bufferSize <= cap(dst) {
		return dst
	}
	return append(r.b.server.Buffers().Take(r.bufferSize), dst...)
}

// encodePart appends one partition's part of the Fetch response, with at most left bytes of records, and records in the
// session which offsets were sent. If first is set, the first batch is included even if it is larger.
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
	part.reported, part.highWatermark, part.reportedStart = item.err == nil, item.highWatermark, item.start
}

// encodeHead appends the fields that precede a partition's aborted transactions: index, error code, high watermark,
// last stable offset and log start offset.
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

// encodeRecords appends a partition's aborted transactions and at most left bytes of its records; if first is set, the
// first batch is included even if it is larger. It reads the records first, because they determine which aborted
// transactions are needed; a non-empty list is then inserted before them.
func (r *fetchReply) encodeRecords(e *encoder, item *fetchItem, left int, first bool) {
	at := len(e.b)
	e.aborted(nil, r.committed)
	if r.version >= followerFetch {
		e.int32(-1) // preferred read replica
	}
	guess := min(int(item.part.requested.PartitionMaxBytes), left)
	prefix := e.lengthSize(guess)
	begin := len(e.b) + prefix
	e.b = r.read(slices.Grow(e.b, prefix)[:begin], item, left, first)
	if item.err != nil {
		return
	}
	item.sent = len(e.b) - begin - item.cut
	if r.isRecorded() {
		item.sentEnd = endOfBatches(e.b[begin:])
	}
	e.putLength(begin, prefix, item.sent+item.cut)
	e.insertAborted(at, r.aborted)
}

// encodeTags appends the tagged fields of a partition in a Fetch response (v12+): the diverging epoch, the current
// leader after a leadership error, or none.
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

// isUnreadable reports whether err rejected a partition before its log was accessed: it is unknown or not authorized.
// Kafka then returns an empty list of aborted transactions instead of null, at any isolation level.
func isUnreadable(err error) bool {
	switch protocol.Code(err) {
	case kerr.UnknownTopicOrPartition.Code, kerr.UnknownTopicID.Code, kerr.TopicAuthorizationFailed.Code:
		return true
	}
	return false
}

// readError converts an error from reading the log of item to the error that the consumer gets.
func (b *core) readError(item *fetchItem, err error) error {
	err = b.withErrorCode(item, err)
	if item.atFollower {
		return b.followerReadError(item, err)
	}
	return err
}

// withErrorCode wraps an error from reading the log with Kafka's error code: OFFSET_OUT_OF_RANGE,
// NOT_LEADER_OR_FOLLOWER for a closed log, UNKNOWN_SERVER_ERROR for a deleted file, CORRUPT_MESSAGE, or else
// KAFKA_STORAGE_ERROR. It logs the last three.
func (b *core) withErrorCode(item *fetchItem, err error) error {
	switch {
	case errors.Is(err, log.ErrOutOfRange):
		return fmt.Errorf("%w: %w", err, kerr.OffsetOutOfRange)
	case errors.Is(err, log.ErrClosed):
		return fmt.Errorf("%w: %w", err, kerr.NotLeaderForPartition)
	case errors.Is(err, log.ErrCorrupt) && errors.Is(err, fs.ErrNotExist):
		b.logger.Error("records cannot be read, because another program has deleted their file",
			"topic", item.topic.Name, "partition", item.part.key.partition, "offset", item.part.requested.FetchOffset, "error", err)
		return fmt.Errorf("%w: %w", err, kerr.UnknownServerError) // the codes below are retriable, so a client may wait forever
	case errors.Is(err, log.ErrCorrupt), errors.Is(err, record.ErrCorrupt):
		b.logger.Error("stored records are corrupt", "topic", item.topic.Name, "partition", item.part.key.partition, "offset", item.part.requested.FetchOffset, "error", err)
		return fmt.Errorf("%w: %w", err, kerr.CorruptMessage)
	}
	b.logger.Error("records cannot be read", "topic", item.topic.Name, "partition", item.part.key.partition, "offset", item.part.requested.FetchOffset, "error", err)
	return fmt.Errorf("%w: %w", err, kerr.KafkaStorageError)
}

// aborted appends the list of aborted transactions if committed is set, and otherwise null, because read_uncommitted
// consumers need none.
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

// insertAborted replaces the empty list of aborted transactions that was encoded at position at with list.
func (e *encoder) insertAborted(at int, list []log.AbortedTxn) {
	if len(list) == 0 {
		return
	}
	filled := encoder{flexible: e.flexible}
	filled.aborted(list, true)
	e.b = slices.Replace(e.b, at, at+e.lengthSize(0), filled.b...)
}

// emptyRecords appends the rest of a partition that has no records: the aborted transactions (empty if committed is
// set, else null), the preferred read replica and an empty record set.
func (e *encoder) emptyRecords(version int16, committed bool, preferredReplica int32) {
	e.aborted(nil, committed)
	if version >= followerFetch {
		e.int32(preferredReplica)
	}
	e.count(0)
}

// lengthSize returns how many bytes it takes to encode guess as the length of an array or of a record set.
func (e *encoder) lengthSize(guess int) int {
	if !e.flexible {
		return 4
	}
	return kbin.UvarintLen(uint32(max(guess, 0) + 1))
}

// putLength writes length into the prefix bytes that were reserved before the records at position begin. If the length
// needs a different number of bytes, it moves the records.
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
