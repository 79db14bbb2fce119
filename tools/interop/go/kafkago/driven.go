package main

import (
	"context"
	"errors"
	"reflect"
	"strings"
	"sync/atomic"
	"time"

	"github.com/oncelog/oncelog/tools/interop/go/driven"
	"github.com/segmentio/kafka-go"
)

type drivenProducer struct{ *kafka.Writer }

// constants are the values that driven.Options can name.
var constants = map[string]any{"kafka.FirstOffset": kafka.FirstOffset}

func openProducer(bootstrap string, idempotent bool, s driven.Settings) (driven.Producer, error) {
	if idempotent {
		return nil, errors.ErrUnsupported
	}
	transport, _, err := connect()
	writer := &kafka.Writer{
		Addr: kafka.TCP(bootstrap), Topic: s.Topic, Transport: transport, Async: true, ErrorLogger: errorLogger,
		Balancer: kafka.BalancerFunc(func(m kafka.Message, _ ...int) int { return m.Partition }),
		Completion: func(messages []kafka.Message, err error) {
			for _, m := range messages {
				m.WriterData.(func(error))(err)
			}
		},
	}
	if !s.Defaults {
		writer.RequiredAcks = kafka.RequireAll
		writer.BatchTimeout = 10 * time.Millisecond
	}
	return drivenProducer{writer}, errors.Join(err, s.Options.SetFields(writer, constants))
}

func (p drivenProducer) Send(r driven.Record, done func(error)) {
	m := kafka.Message{Partition: int(r.Partition), Time: r.Timestamp, Key: r.Key, Value: r.Value, WriterData: done}
	for _, h := range r.Headers {
		m.Headers = append(m.Headers, kafka.Header(h))
	}
	if err := p.WriteMessages(context.Background(), m); err != nil {
		done(err)
	}
}

func (p drivenProducer) Close() error {
	defer p.Transport.(*kafka.Transport).CloseIdleConnections()
	return p.Writer.Close()
}

type drivenConsumer struct {
	*kafka.Reader
	polled   []kafka.Message
	settings driven.Settings
	assigned atomic.Int32
	reading  chan readResult // of the call of ReadMessage that an earlier poll has begun, or nil
}

type readResult struct {
	message kafka.Message
	err     error
}

// Printf takes the assignment from the log of the reader, which has no method for it.
func (c *drivenConsumer) Printf(format string, args ...any) {
	if strings.HasPrefix(format, "subscribed to topics and partitions") {
		c.assigned.Store(int32(reflect.ValueOf(args[0]).Len()))
	}
}

func (c *drivenConsumer) Assigned() int { return int(c.assigned.Load()) }

func openConsumer(s driven.Subscription) (driven.Consumer, error) {
	_, dialer, err := connect()
	if err != nil {
		return nil, err
	}
	c := &drivenConsumer{settings: s.Settings}
	config := kafka.ReaderConfig{
		Brokers: []string{s.Bootstrap}, Topic: s.Input, StartOffset: kafka.FirstOffset,
		Partition: int(s.InputPartition), Dialer: dialer, Logger: c, ErrorLogger: errorLogger,
	}
	if !s.Defaults {
		// MaxWait is also the timeout of the socket. With a short one, a busy machine loses responses, which the output does not show.
		config.MaxWait = 3 * time.Second
		config.HeartbeatInterval = driven.Heartbeat
		config.SessionTimeout = s.SessionTimeout()
		config.JoinGroupBackoff = driven.Heartbeat
	}
	if s.Safest || s.Committed {
		config.IsolationLevel = kafka.ReadCommitted
	}
	if s.FetchBytes > 0 {
		config.MinBytes, config.MaxBytes = 1, int(s.FetchBytes)
	}
	if s.Latest {
		config.StartOffset = kafka.LastOffset
	}
	if err := s.Options.SetFields(&config, constants); err != nil {
		return nil, err
	}
	if s.Kind != "assign" {
		config.GroupID = s.Group
	}
	c.Reader = kafka.NewReader(config)
	switch {
	case s.Offset >= 0:
		return c, c.SetOffset(s.Offset)
	case s.Kind == "assign":
		return c, c.SetOffset(config.StartOffset)
	}
	return c, nil
}

// next returns the next record. If the context of ReadMessage ends during its commit, it returns an error in place of the record.
// So with automatic commits, next ignores the deadline, and needs OneByOne and enough input. With Defaults, it keeps the deadline,
// and the next poll continues the call.
func (c *drivenConsumer) next(ctx context.Context) (kafka.Message, error) {
	if c.settings.Commits != "auto" {
		return c.FetchMessage(ctx)
	}
	if !c.settings.Defaults {
		return c.ReadMessage(context.Background())
	}
	if c.reading == nil {
		reading := make(chan readResult, 1)
		c.reading = reading
		go func() {
			message, err := c.ReadMessage(context.Background())
			reading <- readResult{message, err}
		}()
	}
	select {
	case read := <-c.reading:
		c.reading = nil
		return read.message, read.err
	case <-ctx.Done():
		return kafka.Message{}, ctx.Err()
	}
}

func (c *drivenConsumer) Poll() error {
	ctx, cancel := context.WithTimeout(context.Background(), driven.PollTime)
	defer cancel()
	for {
		m, err := c.next(ctx)
		if errors.Is(err, context.DeadlineExceeded) {
			return nil
		} else if err != nil {
			return err
		}
		c.polled = append(c.polled, m)
		r := driven.Record{Partition: int32(m.Partition), Offset: m.Offset, Timestamp: m.Time, Key: m.Key, Value: m.Value}
		for _, h := range m.Headers {
			r.Headers = append(r.Headers, driven.Header(h))
		}
		c.settings.Got(r)
		if c.settings.OneByOne {
			return nil
		}
	}
}

func (c *drivenConsumer) Commit() error {
	polled := c.polled
	c.polled = nil
	return c.CommitMessages(context.Background(), polled...)
}

func (c *drivenConsumer) SeekTo(offsets map[int32]int64) error { return c.SetOffset(offsets[0]) }
