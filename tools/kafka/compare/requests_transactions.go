package main

import "github.com/twmb/franz-go/pkg/kmsg"

// maxTransactionMillis is the default of transaction.max.timeout.ms, so that the edge "next" exceeds it.
const maxTransactionMillis = 900_000

type producer struct {
	id    int64
	epoch int16
}

func (s *session) initProducerID(p producer) *kmsg.InitProducerIDRequest {
	return &kmsg.InitProducerIDRequest{
		Version: 4, TransactionalID: &s.name, TransactionTimeoutMillis: maxTransactionMillis, ProducerID: p.id, ProducerEpoch: p.epoch,
	}
}

// newProducer returns a transactional producer that has fenced an earlier one.
func (s *session) newProducer() producer {
	s.do(s.initProducerID(producer{-1, -1}))
	r := must[*kmsg.InitProducerIDResponse](s, s.initProducerID(producer{-1, -1}))
	return producer{r.ProducerID, r.ProducerEpoch}
}

func (s *session) addPartitions(p producer, t topic) *kmsg.AddPartitionsToTxnRequest {
	topics := []kmsg.AddPartitionsToTxnRequestTopic{{Topic: t.name, Partitions: []int32{0}}}
	return &kmsg.AddPartitionsToTxnRequest{TransactionalID: s.name, ProducerID: p.id, ProducerEpoch: p.epoch, Topics: topics}
}

func (s *session) addOffsets(p producer) *kmsg.AddOffsetsToTxnRequest {
	return &kmsg.AddOffsetsToTxnRequest{TransactionalID: s.name, ProducerID: p.id, ProducerEpoch: p.epoch, Group: s.name}
}

// beginTransaction returns a producer whose open transaction contains the first partition of t.
func (s *session) beginTransaction(t topic) producer {
	p := s.newProducer()
	s.do(s.addPartitions(p, t))
	return p
}

func (s *session) endTxn(p producer) *kmsg.EndTxnRequest {
	return &kmsg.EndTxnRequest{Version: s.version, TransactionalID: s.name, ProducerID: p.id, ProducerEpoch: p.epoch, Commit: true}
}

var transactionTemplates = []template{
	{key: kmsg.InitProducerID, read: readTransaction, build: func(s *session) kmsg.Request { return s.initProducerID(s.newProducer()) }},
	{key: kmsg.InitProducerID, variant: "first", build: func(s *session) kmsg.Request { return s.initProducerID(producer{-1, -1}) }},
	{key: kmsg.AddPartitionsToTxn, read: readTransaction, build: func(s *session) kmsg.Request {
		return s.addPartitions(s.newProducer(), s.markers)
	}},
	{key: kmsg.AddOffsetsToTxn, read: readTransaction, build: func(s *session) kmsg.Request { return s.addOffsets(s.newProducer()) }},
	{key: kmsg.EndTxn, read: readTransaction, build: func(s *session) kmsg.Request { return s.endTxn(s.beginTransaction(s.markers)) }},
	{key: kmsg.EndTxn, variant: "repeated", only: "Producer|Commit", read: readTransaction, build: func(s *session) kmsg.Request {
		r := s.endTxn(s.beginTransaction(s.markers))
		s.do(r)
		s.readBack(readTransaction, s.name, "", map[string]string{}) // waits for the markers
		return r
	}},
	{key: kmsg.TxnOffsetCommit, repeat: "Topics.Partitions", read: readOffsets, build: func(s *session) kmsg.Request {
		m, p := s.stableGroup(), s.newProducer()
		s.do(s.addOffsets(p))
		partitions := []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: 2, LeaderEpoch: -1, Metadata: new("metadata")}}
		return &kmsg.TxnOffsetCommitRequest{
			TransactionalID: s.name, Group: s.name, ProducerID: p.id, ProducerEpoch: p.epoch, Generation: m.epoch, MemberID: m.id,
			Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: s.records.name, TopicID: s.records.id, Partitions: partitions}},
		}
	}},
	{key: kmsg.DescribeTransactions, build: func(s *session) kmsg.Request {
		s.newProducer()
		return &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{s.name}}
	}},
	{key: kmsg.ListTransactions, lists: true, build: func(*session) kmsg.Request {
		return &kmsg.ListTransactionsRequest{StateFilters: []string{"Ongoing"}, ProducerIDFilters: []int64{1 << 50}, DurationFilterMillis: -1}
	}},
}
