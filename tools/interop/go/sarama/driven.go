package main

import (
	"context"
	"errors"
	"time"

	"github.com/IBM/sarama"
	"github.com/oncelog/oncelog/tools/interop/go/driven"
)

type drivenProducer struct{ sarama.AsyncProducer }

func openProducer(bootstrap string, idempotent bool) (driven.Producer, error) {
	c := config()
	if !idempotent {
		c.Producer.Idempotent = false
		c.Net.MaxOpenRequests = sarama.NewConfig().Net.MaxOpenRequests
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
	return drivenProducer{p}, nil
}

func (p drivenProducer) Send(value []byte, done func(error)) {
	p.Input() <- &sarama.ProducerMessage{
		Topic: driven.Topic, Key: sarama.StringEncoder(driven.Key), Value: sarama.ByteEncoder(value), Metadata: done,
	}
}

func openConsumer(s driven.Subscription) (driven.Consumer, error) {
	c := config()
	c.Consumer.MaxWaitTime = driven.PollTime
	c.Consumer.Group.Session.Timeout = driven.SessionTimeout
	if s.Latest {
		c.Consumer.Offsets.Initial = sarama.OffsetNewest
	}
	if s.Kind != "assign" {
		m, err := join(s.Bootstrap, s.Group, driven.Topic, c, s.Offset)
		return drivenMember{m}, err
	}
	consumer, err := sarama.NewConsumer([]string{s.Bootstrap}, c)
	if err != nil {
		return nil, err
	}
	if s.Offset < 0 {
		s.Offset = c.Consumer.Offsets.Initial
	}
	partition, err := consumer.ConsumePartition(driven.Topic, 0, s.Offset)
	return &drivenPartition{consumer, partition}, err
}

type drivenMember struct{ member *member }

func (d drivenMember) Poll() error {
	polled, err := d.member.Poll(context.Background())
	for _, r := range polled {
		driven.Got(r.Partition, r.Offset)
	}
	return err
}

func (d drivenMember) Commit() error      { return d.member.Commit(context.Background()) }
func (d drivenMember) SeekTo(int64) error { return errors.ErrUnsupported }

func (d drivenMember) Close() error {
	d.member.Close()
	return nil
}

// A drivenPartition reads partition 0 without a group.
type drivenPartition struct {
	consumer  sarama.Consumer
	partition sarama.PartitionConsumer
}

func (d *drivenPartition) Poll() error {
	enough := time.After(driven.PollTime)
	for {
		select {
		case message := <-d.partition.Messages():
			driven.Got(message.Partition, message.Offset)
		case err := <-d.partition.Errors():
			return err
		case <-enough:
			return nil
		}
	}
}

func (d *drivenPartition) SeekTo(offset int64) (err error) {
	if err := d.partition.Close(); err != nil {
		return err
	}
	d.partition, err = d.consumer.ConsumePartition(driven.Topic, 0, offset)
	return err
}

func (d *drivenPartition) Commit() error { return errors.ErrUnsupported }
func (d *drivenPartition) Close() error  { return errors.Join(d.partition.Close(), d.consumer.Close()) }
