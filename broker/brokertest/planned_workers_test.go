package brokertest_test

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/record"
)

// txnVersions are the request versions of one generation of transactional clients.
type txnVersions struct{ produce, commit, end int16 }

var (
	tv1          = txnVersions{produce: 9, commit: 3, end: 3}
	tv1Abortable = txnVersions{produce: 11, commit: 4, end: 4}
	tv2          = txnVersions{produce: 12, commit: 5, end: 5}
)

// A worker is an application with a group of its own. In each round it sends a heartbeat, writes two batches to the topic "t"
// without waiting in between, reads that topic, and commits its position. Any failure ends it.
type worker struct {
	*bareClient
	name        string       // of its group, and the key of its records
	txn         *txnVersions // nil if it is only idempotent
	newProtocol bool         // its group has the protocol of KIP-848

	member     string
	generation int32
	producer   record.BuilderOptions
	txnID      *string
	position   int64

	written, read []string // its own values: acknowledged or committed, and fetched
}

// roundsPerProducer is how long a worker keeps a producer id. A partition accepts any sequence from a producer that it does not know,
// so the first batches are a case of their own.
const roundsPerProducer = 2

func (w *worker) round(n int) error {
	steps := []func() error{w.heartbeat, w.write, w.fetch, w.commit, w.checkCommit}
	if n%roundsPerProducer == 0 {
		w.txnID = nil
		if w.txn != nil {
			w.txnID = new(fmt.Sprint(w.name, " ", n))
		}
		if err := w.initProducer(); err != nil {
			return err
		}
	}
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

func (w *worker) join() error {
	if w.newProtocol {
		w.member = "member of " + w.name
		req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
		req.Version, req.Group, req.MemberID, req.RebalanceTimeoutMillis = 1, w.name, w.member, 30_000
		req.SubscribedTopicNames, req.Topics = []string{"t"}, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
		return w.sendHeartbeat(req)
	}
	resp, err := w.call(coordinatorOfGroup(w.name), &kmsg.JoinGroupRequest{
		Version: 3, Group: w.name, SessionTimeoutMillis: 30_000, RebalanceTimeoutMillis: 30_000, ProtocolType: "consumer",
		Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: (&kmsg.ConsumerMemberMetadata{Topics: []string{"t"}}).AppendTo(nil)}},
	})
	if err != nil {
		return err
	}
	joined := resp.(*kmsg.JoinGroupResponse)
	w.member, w.generation = joined.MemberID, joined.Generation
	_, err = w.call(coordinatorOfGroup(w.name), &kmsg.SyncGroupRequest{
		Version: 3, Group: w.name, MemberID: w.member, Generation: w.generation,
		GroupAssignment: []kmsg.SyncGroupRequestGroupAssignment{{MemberID: w.member, MemberAssignment: []byte{}}},
	})
	return err
}

func (w *worker) heartbeat() error {
	if w.newProtocol {
		req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
		req.Version, req.Group, req.MemberID, req.MemberEpoch = 1, w.name, w.member, w.generation
		return w.sendHeartbeat(req)
	}
	_, err := w.call(coordinatorOfGroup(w.name), &kmsg.HeartbeatRequest{Version: 4, Group: w.name, MemberID: w.member, Generation: w.generation})
	return err
}

func (w *worker) sendHeartbeat(req *kmsg.ConsumerGroupHeartbeatRequest) error {
	resp, err := w.call(coordinatorOfGroup(w.name), req)
	if err == nil {
		w.generation = resp.(*kmsg.ConsumerGroupHeartbeatResponse).MemberEpoch
	}
	return err
}

func (w *worker) initProducer() error {
	to := coordinatorOfGroup(w.name) // any broker will do
	if w.txn != nil {
		to = coordinatorOfTxn(*w.txnID)
	}
	resp, err := w.call(to, &kmsg.InitProducerIDRequest{
		Version: 4, TransactionalID: w.txnID, TransactionTimeoutMillis: 60_000, ProducerID: -1, ProducerEpoch: -1,
	})
	if err == nil {
		r := resp.(*kmsg.InitProducerIDResponse)
		w.producer = record.BuilderOptions{ProducerID: r.ProducerID, ProducerEpoch: r.ProducerEpoch, Transactional: w.txn != nil}
	}
	return err
}

// addsExplicitly reports whether the worker must add partitions and offsets to its transaction, as with TV1.
func (w *worker) addsExplicitly() bool { return w.txn != nil && *w.txn != tv2 }

func (w *worker) addPartition() error {
	if !w.addsExplicitly() {
		return nil
	}
	_, err := w.call(coordinatorOfTxn(*w.txnID), &kmsg.AddPartitionsToTxnRequest{
		Version: 3, TransactionalID: *w.txnID, ProducerID: w.producer.ProducerID, ProducerEpoch: w.producer.ProducerEpoch,
		Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: "t", Partitions: []int32{0}}},
	})
	return err
}

func (w *worker) write() error {
	if err := w.addPartition(); err != nil {
		return err
	}
	_, err := w.call(leaderOfTopic("t"), w.nextBatch(), w.nextBatch())
	return err
}

func (w *worker) nextBatch() kmsg.Request {
	value, batch := fmt.Sprint(len(w.written)), record.NewBuilder(w.producer)
	batch.Append(record.Record{Timestamp: time.Now().UnixMilli(), Key: []byte(w.name), Value: []byte(value)})
	w.written = append(w.written, value)
	w.producer.BaseSequence++
	req := &kmsg.ProduceRequest{
		Version: 9, TransactionID: w.txnID, Acks: -1, TimeoutMillis: 5000,
		Topics: []kmsg.ProduceRequestTopic{{Topic: "t", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch.Build()}}}},
	}
	if w.txn != nil {
		req.Version = w.txn.produce
	}
	return req
}

// fetch reads once from the worker's position with read_committed.
func (w *worker) fetch() error {
	req, p := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	p.FetchOffset, p.PartitionMaxBytes = w.position, 1<<19
	req.Version, req.IsolationLevel, req.MaxBytes = 12, 1, 1<<19
	req.Topics = []kmsg.FetchRequestTopic{{Topic: "t", Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	resp, err := w.call(leaderOfTopic("t"), req)
	if err != nil {
		return err
	}
	fetched, next := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{Offset: w.position, IsolationLevel: kgo.ReadCommitted()},
		&resp.(*kmsg.FetchResponse).Topics[0].Partitions[0], kgo.DefaultDecompressor(), nil)
	for _, r := range fetched.Records {
		if string(r.Key) == w.name {
			w.read = append(w.read, string(r.Value))
		}
	}
	w.position = next
	return fetched.Err
}

func (w *worker) commit() error {
	if w.txn != nil {
		return w.commitTransaction()
	}
	_, err := w.call(coordinatorOfGroup(w.name), &kmsg.OffsetCommitRequest{
		Version: 9, Group: w.name, MemberID: w.member, Generation: w.generation,
		Topics: []kmsg.OffsetCommitRequestTopic{{Topic: "t", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: w.position}}}},
	})
	return err
}

func (w *worker) commitTransaction() error {
	id, producerID, epoch := *w.txnID, w.producer.ProducerID, w.producer.ProducerEpoch
	if w.addsExplicitly() {
		if _, err := w.call(coordinatorOfTxn(id), &kmsg.AddOffsetsToTxnRequest{
			Version: 3, TransactionalID: id, ProducerID: producerID, ProducerEpoch: epoch, Group: w.name,
		}); err != nil {
			return err
		}
	}
	if _, err := w.call(coordinatorOfGroup(w.name), &kmsg.TxnOffsetCommitRequest{
		Version: w.txn.commit, TransactionalID: id, ProducerID: producerID, ProducerEpoch: epoch,
		Group: w.name, MemberID: w.member, Generation: w.generation,
		Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: "t", Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: w.position}}}},
	}); err != nil {
		return err
	}
	resp, err := w.call(coordinatorOfTxn(id), &kmsg.EndTxnRequest{
		Version: w.txn.end, TransactionalID: id, ProducerID: producerID, ProducerEpoch: epoch, Commit: true,
	})
	if err == nil && *w.txn == tv2 {
		ended := resp.(*kmsg.EndTxnResponse)
		w.producer = record.BuilderOptions{ProducerID: ended.ProducerID, ProducerEpoch: ended.ProducerEpoch, Transactional: true}
	}
	return err
}

// checkCommit returns an error unless the group's stable offset is the worker's position.
func (w *worker) checkCommit() error {
	resp, err := w.call(coordinatorOfGroup(w.name), &kmsg.OffsetFetchRequest{
		Version: 7, Group: w.name, RequireStable: true, Topics: []kmsg.OffsetFetchRequestTopic{{Topic: "t", Partitions: []int32{0}}},
	})
	if err != nil {
		return err
	}
	if offset := resp.(*kmsg.OffsetFetchResponse).Topics[0].Partitions[0].Offset; offset != w.position {
		return fmt.Errorf("it has committed offset %d, and the group has %d", w.position, offset)
	}
	return nil
}
