package broker

import (
	"encoding/binary"
	"math"

	"github.com/oncelog/oncelog/broker/internal/server"
	"github.com/oncelog/oncelog/protocol"
)

// AppendTo appends the encoded ShareFetch response to dst, and releases r. It changes no delivery state: the records
// are already acquired, and the acknowledgements stored.
func (r *shareFetchReply) AppendTo(dst []byte) ([]byte, error) {
	defer r.release()
	start := len(dst)
	if size := start + len(r.batches) + server.ReplySize; len(r.batches) > 0 && size > cap(dst) {
		dst = append(r.b.server.Buffers().Take(size), dst...)
	}
	e := encoder{b: dst, flexible: true}
	e.int32(0) // throttle time
	e.int16(0) // error code
	e.nullable(nil)
	e.int32(int32(r.fetch.Settings.LockDuration.Milliseconds()))
	r.encodeTopics(&e)
	r.b.appendEndpoints(&e, r.b.hintedNodes(&e), r.request.Conn)
	e.tags()
	if conn := r.request.Conn; conn != nil && conn.Throttle != nil {
		// The records are sent even if the client is throttled, because the member has already acquired them. The connection
		// pauses afterwards.
		rest := min(conn.Throttle(r.request, len(e.b)-start).Milliseconds(), math.MaxInt32)
		binary.BigEndian.PutUint32(e.b[start:], uint32(rest))
	}
	return e.done()
}

// encodeTopics appends the topics array of the response from r.items. Adjacent items of the same topic share an entry.
func (r *shareFetchReply) encodeTopics(e *encoder) {
	topics := 0
	for rest := r.items; len(rest) > 0; rest = rest[sameShareTopic(rest):] {
		topics++
	}
	e.count(topics)
	for rest := r.items; len(rest) > 0; {
		n := sameShareTopic(rest)
		e.b = append(e.b, rest[0].part.Topic[:]...)
		e.count(n)
		for i := range n {
			r.encodeItem(e, &rest[i])
		}
		e.tags()
		rest = rest[n:]
	}
}

// sameShareTopic returns how many leading items belong to the topic of the first.
func sameShareTopic(items []shareItem) int {
	n := 1
	for n < len(items) && items[n].part.Topic == items[0].part.Topic {
		n++
	}
	return n
}

// encodeItem appends one partition of a ShareFetch response: its errors, leader, record batches and acquired offset ranges.
func (r *shareFetchReply) encodeItem(e *encoder, item *shareItem) {
	e.int32(item.part.Partition)
	e.int16(protocol.Code(item.err))
	e.nullable(nil) // Kafka sends no message
	var ackErr error
	if item.ack != nil {
		ackErr = item.ack.err
	}
	e.int16(protocol.Code(ackErr))
	e.nullable(protocol.Message(ackErr))
	var leader currentLeader
	if isLeaderError(item.err) {
		leader = item.leader
		e.hint(leader)
	}
	e.int32(leader.id)
	e.int32(leader.epoch)
	e.tags()
	e.count(item.sent)
	if item.sent > 0 {
		e.b = append(e.b, r.batches[item.start:][:item.sent]...)
		item.topic.counters.bytesOut.Add(float64(item.sent))
	}
	e.count(len(item.acquired))
	for _, b := range item.acquired {
		e.int64(b.First)
		e.int64(b.Last)
		e.int16(b.Deliveries)
		e.tags()
	}
	e.tags()
}
