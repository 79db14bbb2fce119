package conformance

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A call holds the options of a Produce request. The zero value uses the newest version, acks=all, no transactional id,
// and the case's connection.
type call struct {
	version *int16 // nil for the newest
	acks    *int16 // nil for -1 (all)
	txid    string
	on      *conn // nil for the case's connection to the leader
}

func at(v int16) *int16 { return &v }

// versionOr returns *named, or otherwise if named is nil.
func versionOr(named *int16, otherwise int16) int16 {
	if named == nil {
		return otherwise
	}
	return *named
}

// produceRequest builds a Produce request with raw as the records of partition p.
func (t *T) produceRequest(p partition, c call, raw []byte) *kmsg.ProduceRequest {
	req := newest(t, kmsg.NewPtrProduceRequest(), versionOr(c.version, -1))
	req.Acks = -1
	if c.acks != nil {
		req.Acks = *c.acks
	}
	req.TimeoutMillis = 10000
	if c.txid != "" {
		req.TransactionID = &c.txid
	}
	req.Topics = []kmsg.ProduceRequestTopic{{
		Topic: p.topic.name, TopicID: p.topic.id,
		Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: p.index, Records: raw}},
	}}
	return req
}

// produceRaw sends raw as the records of partition p and returns the partition's response.
func (t *T) produceRaw(p partition, c call, raw []byte) kmsg.ProduceResponseTopicPartition {
	req := t.produceRequest(p, c, raw)
	on := c.on
	if on == nil {
		on = t.node(p.leader())
	}
	return t.produced(rpcOn[*kmsg.ProduceResponse](t, on, req))
}

// produced returns the only partition of a Produce response. It ends the case unless there is exactly one.
func (t *T) produced(resp *kmsg.ProduceResponse) kmsg.ProduceResponseTopicPartition {
	topic := single(t, resp.Topics)
	return single(t, topic.Partitions)
}

// produce sends one batch to p and returns the partition's response.
func (t *T) produce(p partition, c call, b batch) kmsg.ProduceResponseTopicPartition {
	return t.produceRaw(p, c, b.encode())
}

// accepted checks that a Produce response has no error and the given base offset. For a duplicate, that is the offset
// of the first copy. what labels the check.
func (t *T) accepted(what string, resp kmsg.ProduceResponseTopicPartition, baseOffset int64) {
	t.code(what, resp.ErrorCode, codeNone)
	t.equal("its base offset", resp.BaseOffset, baseOffset)
}

// fill produces n batches of one record each to p, without a producer id. An error ends the case.
func (t *T) fill(p partition, n int) {
	defer t.step()()
	for i := range n {
		result := t.produce(p, call{}, plain(fmt.Sprintf("plain-%d", i)))
		t.mustCode("plain produce", result.ErrorCode, codeNone)
	}
}

// A producer is one producer id at one epoch, idempotent or transactional. It tracks its next sequence number for each partition.
type producer struct {
	t     *T
	txid  string // "" for a producer that is only idempotent
	id    int64
	epoch int16
	tv    int // transaction protocol: 1 or 2
	next  map[partition]int32
}

// idempotent sends InitProducerId and returns a non-transactional producer with the new producer id.
func (t *T) idempotent() *producer {
	defer t.fixture()()
	result := t.initProducerID(initCall{})
	t.mustCode("InitProducerId", result.ErrorCode, codeNone)
	return &producer{t: t, id: result.ProducerID, epoch: result.ProducerEpoch, next: map[partition]int32{}}
}

// batch builds a batch of n records that starts at sequence seq. Each record's value is "producer id/epoch/sequence".
func (p *producer) batch(seq int32, n int) batch {
	b := batch{producerID: p.id, producerEpoch: p.epoch, baseSequence: seq, transactional: p.txid != ""}
	for i := range n {
		b.values = append(b.values, fmt.Sprintf("%d/%d/%d", p.id, p.epoch, seq+int32(i)))
	}
	return b
}

// call returns the Produce options for this producer: its transactional id, and version 11 for transaction protocol 1
// or otherwise the newest.
func (p *producer) call() call {
	c := call{txid: p.txid}
	if p.tv == 1 {
		c.version = at(11)
	}
	return c
}

// send produces n records at sequence seq and returns the partition's response. It does not retry or advance the
// producer's sequence.
func (p *producer) send(to partition, seq int32, n int) kmsg.ProduceResponseTopicPartition {
	return p.t.produce(to, p.call(), p.batch(seq, n))
}

// append produces n records at the producer's next sequence and returns their base offset. It retries while the
// previous transaction is ending, and ends the case on any other error.
func (p *producer) append(to partition, n int) (baseOffset int64) {
	return p.appendBatch(to, p.batch(p.next[to], n))
}

// appendBatch is like append, for a batch that the caller has built at the producer's next sequence.
func (p *producer) appendBatch(to partition, b batch) (baseOffset int64) {
	defer p.t.step()()
	seq, n := b.baseSequence, len(b.values)
	var result kmsg.ProduceResponseTopicPartition
	code := p.t.settle("Produce", isTransactionEnding, func() int16 {
		result = p.t.produce(to, p.call(), b)
		return result.ErrorCode
	})
	p.t.mustCode(fmt.Sprintf("Produce sequence %d", seq), code, codeNone)
	p.next[to] = int32((int64(seq) + int64(n)) % (1 << 31))
	return result.BaseOffset
}

// appendEach produces the given number of batches of one record each, at the producer's next sequences. An error ends the case.
func (p *producer) appendEach(to partition, batches int) {
	for range batches {
		p.append(to, 1)
	}
}
