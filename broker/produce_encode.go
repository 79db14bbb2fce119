package broker

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/replication"
)

// AppendTo appends the Produce response to dst, encoded in the request's version, and releases r.
func (r *produceReply) AppendTo(dst []byte) ([]byte, error) {
	defer r.release()
	version := r.req.Version
	e := encoder{b: dst, flexible: version >= 9}
	e.count(len(r.req.Topics))
	all := r.all
	for i := range r.req.Topics {
		t := &r.req.Topics[i]
		if version >= 13 {
			e.b = append(e.b, t.TopicID[:]...)
		} else {
			e.string(t.Topic)
		}
		e.count(len(t.Partitions))
		for range t.Partitions {
			r.encode(&e, &all[0])
			all = all[1:]
		}
		e.tags()
	}
	e.int32(int32(r.throttle.Milliseconds()))
	r.b.encodeNodeEndpoints(&e, r.conn)
	return e.done()
}

// encode appends the result of one partition to the Produce response.
func (r *produceReply) encode(e *encoder, p *producePartition) {
	version := r.req.Version
	done := p.done
	if p.err != nil {
		r.b.logUnexpected("produce failed", p.err)
		done = p.refused()
	}
	code := protocol.Code(p.err)
	e.int32(p.number)
	e.int16(code)
	e.int64(done.BaseOffset)
	e.int64(done.LogAppendTime)
	if version >= 5 {
		e.int64(done.LogStartOffset)
	}
	if version >= 8 {
		e.rejected(p.err)
		e.nullable(protocol.Message(p.err))
	}
	if version >= leaderHintProduce && isLeaderError(p.err) {
		e.leaderHint(0, p.leader)
		return
	}
	e.tags()
}

// refused returns the offsets to report for a batch that was not stored. They are -1, except for the log start offset
// if the log rejected the batch with an error that Kafka does not expect there. Source:
// ReplicaManager.appendToLocalLog.
func (p *producePartition) refused() replication.Appended {
	none := replication.Appended{BaseOffset: -1, LogAppendTime: -1, LogStartOffset: -1}
	switch protocol.Code(p.err) {
	case kerr.CorruptMessage.Code, kerr.MessageTooLarge.Code, kerr.NotLeaderForPartition.Code, kerr.KafkaStorageError.Code:
		return none
	}
	if p.fromLog {
		none.LogStartOffset = p.partition.StartOffset()
	}
	return none
}

// rejected appends the array of record errors, which names the records that made a batch invalid (KIP-467). It is empty
// for other errors.
func (e *encoder) rejected(err error) {
	var invalid *record.Invalid
	if err == nil || !errors.As(err, &invalid) || invalid.Record < 0 {
		e.count(0)
		return
	}
	e.count(1 + len(invalid.More))
	e.rejectedRecord(invalid.Record, invalid.Reason)
	for _, more := range invalid.More {
		e.rejectedRecord(more.Record, more.Reason)
	}
}

func (e *encoder) rejectedRecord(number int32, reason string) {
	e.int32(number)
	e.string(reason)
	e.tags()
}
