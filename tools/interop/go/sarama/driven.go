package main

import (
	"errors"
	"time"

	"github.com/IBM/sarama"
	"github.com/oncelog/oncelog/tools/interop/go/driven"
)

type drivenProducer struct {
	sarama.AsyncProducer
	topic string
}

// constants are the values that driven.Options can name.
var constants = map[string]any{
	"sarama.WaitForAll": sarama.WaitForAll, "sarama.OffsetOldest": sarama.OffsetOldest, "sarama.ReadCommitted": sarama.ReadCommitted,
}

func drivenConfig(s driven.Settings) *sarama.Config {
	c := config()
	if s.Safest && !s.DefaultVersion {
		c.Version = sarama.MaxVersion
	}
	if s.Safest {
		c.Producer.Retry.Max = 100
		c.Metadata.Retry.Max = 100 // also limits how long a member waits for pending offsets
	}
	if s.Safest || s.Committed {
		c.Consumer.IsolationLevel = sarama.ReadCommitted
	}
	c.Producer.Transaction.ID = s.TransactionalID
	if s.TransactionalID != "" && !s.Defaults {
		c.Producer.Transaction.Timeout = s.TransactionTimeout()
	}
	if s.FetchBytes > 0 {
		c.Consumer.Fetch.Default = s.FetchBytes
	}
	c.Consumer.Offsets.AutoCommit.Enable = s.Commits == "auto"
	return c
}

func openProducer(bootstrap string, idempotent bool, s driven.Settings) (driven.Producer, error) {
	c := drivenConfig(s)
	if !idempotent {
		c.Producer.Idempotent = false
		c.Net.MaxOpenRequests = sarama.NewConfig().Net.MaxOpenRequests
	}
	if !idempotent && s.Defaults {
		c.Producer.RequiredAcks = sarama.NewConfig().Producer.RequiredAcks
	}
	if err := s.Options.SetFields(c, constants); err != nil {
		return nil, err
	}
	p, err := sarama.NewAsyncProducer([]string{bootstrap}, c)
	if err != nil {
		return nil, err
	}
	go func() {
		for message := range p.Successes() {
			message.Metadata.(func(error))(nil)
		}
	}()
	go func() {
		for failure := range p.Errors() {
			failure.Msg.Metadata.(func(error))(failure.Err)
		}
	}()
	return drivenProducer{p, s.Topic}, nil
}

func (p drivenProducer) Send(r driven.Record, done func(error)) {
	m := &sarama.ProducerMessage{Topic: p.topic, Partition: r.Partition, Timestamp: r.Timestamp, Metadata: done}
	m.Key, m.Value = sarama.ByteEncoder(r.Key), sarama.ByteEncoder(r.Value)
	for _, h := range r.Headers {
		m.Headers = append(m.Headers, sarama.RecordHeader{Key: []byte(h.Key), Value: h.Value})
	}
	p.Input() <- m
}

func incoming(m *sarama.ConsumerMessage) driven.Record {
	r := driven.Record{Partition: m.Partition, Offset: m.Offset, Timestamp: m.Timestamp, Key: m.Key, Value: m.Value}
	for _, h := range m.Headers {
		r.Headers = append(r.Headers, driven.Header{Key: string(h.Key), Value: h.Value})
	}
	return r
}

func (p drivenProducer) Begin() error { return p.BeginTxn() }
func (p drivenProducer) Abort() error { return p.AbortTxn() }

func (p drivenProducer) CommitTransaction(consumer driven.Consumer, next map[int32]int64) error {
	if len(next) > 0 {
		d := consumer.(*drivenMember)
		offsets := map[string][]*sarama.PartitionOffsetMetadata{}
		for partition, offset := range next {
			offsets[d.Input] = append(offsets[d.Input], &sarama.PartitionOffsetMetadata{Partition: partition, Offset: offset, LeaderEpoch: -1})
		}
		if err := p.AddOffsetsToTxnWithGroupMetadata(offsets, sarama.NewConsumerGroupMetadataFromSession(d.session, d.Group, nil)); err != nil {
			return err
		}
	}
	return p.CommitTxn()
}

func openConsumer(s driven.Subscription) (driven.Consumer, error) {
	c := drivenConfig(s.Settings)
	c.Producer.Transaction.ID = ""
	if s.Defaults {
		c.Net.MaxOpenRequests = sarama.NewConfig().Net.MaxOpenRequests
		c.Producer.Idempotent = false // it would forbid that
		c.Consumer.Group.Heartbeat = sarama.NewConfig().Consumer.Group.Heartbeat
	} else {
		c.Consumer.MaxWaitTime = driven.PollTime
		c.Consumer.Group.Session.Timeout = s.SessionTimeout()
	}
	if s.Latest {
		c.Consumer.Offsets.Initial = sarama.OffsetNewest
	}
	if err := s.Options.SetFields(c, constants); err != nil {
		return nil, err
	}
	if s.Kind != "assign" {
		options := memberOptions{skipTo: s.Offset, commitInCleanup: s.Commits == "revoke", returnErrors: s.Safest}
		m, err := join(s.Bootstrap, s.Group, s.Input, c, options)
		return &drivenMember{member: m, Subscription: s}, err
	}
	consumer, err := sarama.NewConsumer([]string{s.Bootstrap}, c)
	if err != nil {
		return nil, err
	}
	if s.Offset < 0 {
		s.Offset = c.Consumer.Offsets.Initial
	}
	partition, err := consumer.ConsumePartition(s.Input, s.InputPartition, s.Offset)
	return &drivenPartition{s.Settings, consumer, partition}, err
}

type drivenMember struct {
	driven.Subscription
	member  *member
	session sarama.ConsumerGroupSession // of the last record
}

func (d *drivenMember) Poll() error {
	polled, err := d.member.poll(d.OneByOne)
	for _, r := range polled {
		d.Got(r)
		d.session = *d.member.session.Load()
		if d.Commits != "" {
			d.session.MarkOffset(d.Input, r.Partition, r.Offset+1, "")
		}
	}
	return err
}

func (d *drivenMember) Commit() error                { return d.member.Commit() }
func (d *drivenMember) Assigned() int                { return int(d.member.assigned.Load()) }
func (d *drivenMember) SeekTo(map[int32]int64) error { return errors.ErrUnsupported }

func (d *drivenMember) Close() error {
	d.member.Close()
	return nil
}

// A drivenPartition reads one partition without a group.
type drivenPartition struct {
	driven.Settings
	consumer  sarama.Consumer
	partition sarama.PartitionConsumer
}

func (d *drivenPartition) Poll() error {
	enough := time.After(driven.PollTime)
	for {
		select {
		case message := <-d.partition.Messages():
			d.Got(incoming(message))
			if d.OneByOne {
				return nil
			}
		case err := <-d.partition.Errors():
			return err
		case <-enough:
			return nil
		}
	}
}

func (d *drivenPartition) SeekTo(offsets map[int32]int64) (err error) {
	if err := d.partition.Close(); err != nil {
		return err
	}
	d.partition, err = d.consumer.ConsumePartition(d.Input, d.InputPartition, offsets[0])
	return err
}

func (d *drivenPartition) Pause()        { d.partition.Pause() }
func (d *drivenPartition) Resume()       { d.partition.Resume() }
func (d *drivenPartition) Commit() error { return errors.ErrUnsupported }
func (d *drivenPartition) Close() error  { return errors.Join(d.partition.Close(), d.consumer.Close()) }
