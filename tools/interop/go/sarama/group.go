package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"
	"github.com/oncelog/oncelog/tools/interop/go/driven"
)

// A member forwards the messages of sarama's handler one by one. next holds the offsets that Poll has reached.
type member struct {
	topic    string
	options  memberOptions
	group    sarama.ConsumerGroup
	messages chan *sarama.ConsumerMessage
	session  atomic.Pointer[sarama.ConsumerGroupSession]
	assigned atomic.Int32
	next     map[int32]int64
	failed   chan error
	stop     context.CancelFunc
	running  sync.WaitGroup
}

type memberOptions struct {
	skipTo          int64 // unless negative, the member advances to this offset of partition 0 before it fetches
	commitInCleanup bool  // it commits the marked offsets at the end of each session
	returnErrors    bool  // Poll also returns the errors after which sarama continues
}

// join starts a member.
func join(bootstrap, group, topic string, c *sarama.Config, options memberOptions) (*member, error) {
	g, err := sarama.NewConsumerGroup([]string{bootstrap}, group, c)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	m := &member{topic: topic, group: g, messages: make(chan *sarama.ConsumerMessage), next: map[int32]int64{}, failed: make(chan error, 1), stop: cancel}
	m.options = options
	m.running.Go(func() {
		for ctx.Err() == nil {
			if err := g.Consume(ctx, []string{topic}, m); err != nil && !errors.Is(err, sarama.ErrClosedConsumerGroup) {
				m.fail(err)
				return
			}
		}
	})
	m.running.Go(func() {
		for err := range g.Errors() {
			sarama.Logger.Println("consumer group error:", err)
			if options.returnErrors {
				m.fail(err)
			}
		}
	})
	return m, nil
}

// fail passes err to Poll, unless an earlier error is still pending.
func (m *member) fail(err error) {
	select {
	case m.failed <- err:
	default:
	}
}

func (m *member) Setup(s sarama.ConsumerGroupSession) error {
	if m.options.skipTo >= 0 {
		s.MarkOffset(m.topic, 0, m.options.skipTo, "")
	}
	m.session.Store(&s)
	m.assigned.Store(int32(len(s.Claims()[m.topic])))
	return nil
}

func (m *member) Cleanup(s sarama.ConsumerGroupSession) error {
	if m.options.commitInCleanup {
		s.Commit()
	}
	m.assigned.Store(0)
	return nil
}

func (m *member) ConsumeClaim(s sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		select {
		case m.messages <- message:
		case <-s.Context().Done():
			return nil
		}
	}
	return nil
}

func (m *member) poll(onlyOne bool) ([]driven.Record, error) {
	var all []driven.Record
	enough := time.After(100 * time.Millisecond)
	for {
		select {
		case message := <-m.messages:
			m.next[message.Partition] = message.Offset + 1
			all = append(all, incoming(message))
			if onlyOne {
				return all, nil
			}
		case err := <-m.failed:
			return all, fmt.Errorf("consumer group: %w", err)
		case <-enough:
			return all, nil
		}
	}
}

func (m *member) Commit() error {
	session := *m.session.Load()
	for p, offset := range m.next {
		session.MarkOffset(m.topic, p, offset, "")
	}
	session.Commit()
	return nil
}

func (m *member) Close() {
	m.stop()
	if err := m.group.Close(); err != nil {
		sarama.Logger.Println("close of a consumer group:", err)
	}
	m.running.Wait()
}
