package brokertest_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/testing/sweep"
	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/record"
)

// A plainProducer writes to the topic "t" on broker 1, without idempotence and without retries.
type plainProducer struct {
	*bareClient
	acks    int16
	timeout time.Duration // of its requests
	written []string
}

func (s *scene) newPlainProducer(acks int16) *plainProducer {
	p := &plainProducer{bareClient: s.newBareClient(), acks: acks, timeout: 30 * time.Second}
	s.Cleanup(p.close)
	return p
}

func (p *plainProducer) prefix() string { return fmt.Sprintf("acks %d, record ", p.acks) }

// write sends the next record, and returns its error. With acks=0, an error closes the connection, which a second request detects.
func (p *plainProducer) write() error {
	value, batch := fmt.Sprint(p.prefix(), len(p.written)), record.NewBuilder(record.NoProducer())
	batch.Append(record.Record{Timestamp: time.Now().UnixMilli(), Value: []byte(value)})
	p.written = append(p.written, value)
	var req kmsg.Request = &kmsg.ProduceRequest{
		Version: 9, Acks: p.acks, TimeoutMillis: int32(p.timeout.Milliseconds()),
		Topics: []kmsg.ProduceRequestTopic{{Topic: "t", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch.Build()}}}},
	}
	if p.acks == 0 {
		if err := p.sendOnly(req); err != nil {
			return err
		}
		req = kmsg.NewPtrApiVersionsRequest()
	}
	responses, err := p.exchange(p.seeds[0], req)
	if err != nil || p.acks == 0 {
		return err
	}
	return kerr.ErrorForCode(responses[0].(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode)
}

// sendOnly sends a request that gets no response.
func (p *plainProducer) sendOnly(req kmsg.Request) error {
	if _, err := p.exchange(p.seeds[0]); err != nil { // it connects
		return err
	}
	_, err := p.conns[p.seeds[0]].Write(kmsg.NewRequestFormatter().AppendRequest(nil, req, 0))
	return err
}

// startPlainProducers starts a producer for each value of acks. stop ends them, and fails the test unless broker 1 has all their
// records, once and in order.
func (s *scene) startPlainProducers() (stop func()) {
	running, cancel := context.WithCancel(s.Context())
	all := []*plainProducer{s.newPlainProducer(0), s.newPlainProducer(1), s.newPlainProducer(-1)}
	var done sync.WaitGroup
	for i, p := range all {
		done.Go(func() {
			for ; running.Err() == nil; <-time.After(time.Duration(3+2*i) * time.Millisecond) {
				if err := p.write(); err != nil {
					s.Errorf("%s: %v", p.written[len(p.written)-1], err)
					return
				}
			}
		})
	}
	s.Cleanup(done.Wait)
	return func() {
		cancel()
		done.Wait()
		s.Faults(1).SetRules()
		<-time.After(time.Second) // until the last records are committed
		stored, err := s.read(1, 0)
		s.must(err)
		for _, p := range all {
			var own []string
			for _, r := range stored {
				if _, value, _ := strings.Cut(r, "="); strings.HasPrefix(value, p.prefix()) {
					own = append(own, value)
				}
			}
			if len(own) == 0 || !slices.Equal(own, p.written) {
				s.Errorf("with acks=%d, the %d stored records are not the %d written ones in order", p.acks, len(own), len(p.written))
			}
		}
	}
}

// A move that keeps its leader fails no write, although the leader begins a new term when it gets its first follower or loses its
// last one. A producer without idempotence would lose a record after an error, or store it late.
func TestAMoveThatKeepsItsLeaderFailsNoWrite(t *testing.T) {
	type move struct {
		from, to []int32
		delay    time.Duration // of each operation of the leader's disk
	}
	moves := map[string]move{}
	for _, delay := range []time.Duration{0, 40 * time.Millisecond, 150 * time.Millisecond} {
		for _, several := range [][]int32{{1, 2}, {1, 2, 3}} {
			moves[fmt.Sprintf("1 to %d replicas/%v", len(several), delay)] = move{[]int32{1}, several, delay}
			moves[fmt.Sprintf("%d to 1 replica/%v", len(several), delay)] = move{several, []int32{1}, delay}
		}
	}
	for name, m := range sweep.Map("1 to 2 replicas/40ms", moves) {
		t.Run(name, func(t *testing.T) {
			inPlannedScene(t, "t", m.from, func(s *scene) {
				if m.delay > 0 {
					s.Faults(1).SetRules(vfs.Rule{Delay: m.delay})
				}
				stop := s.startPlainProducers()
				<-time.After(100 * time.Millisecond)
				s.moveTopic("t", m.to)
				<-time.After(100 * time.Millisecond)
				stop()
			})
		})
	}
}

// A batch does not wait for the leader's next term for longer than its request's timeout, or after the disk has failed.
func TestTheWaitForTheLeadersNextTermEnds(t *testing.T) {
	const timeout = 5 * time.Second
	for name, c := range map[string]struct {
		disk vfs.Rule // it takes effect when the leader opens its log again
		want error
		wait time.Duration
	}{
		"the disk hangs": {vfs.Rule{Op: vfs.OpOpen, Pattern: "*.raft", Delay: time.Hour}, kerr.NotLeaderForPartition, timeout},
		"the disk fails": {vfs.Rule{Op: vfs.OpOpen, Pattern: "*.raft", Error: vfs.EIO}, kerr.KafkaStorageError, 500 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			inPlannedScene(t, "t", []int32{1}, func(s *scene) {
				p := s.newPlainProducer(1)
				p.timeout = timeout
				s.must(p.write())
				s.Faults(1).SetRules(c.disk)
				defer s.Faults(1).SetRules()
				s.move(false, 1, 2)
				<-time.After(2 * time.Second)
				began := time.Now()
				if err := p.write(); !errors.Is(err, c.want) || time.Since(began) != c.wait {
					s.Errorf("the batch gets %v after %v, want %v after %v", err, time.Since(began), c.want, c.wait)
				}
				s.Faults(1).SetRules()
				s.moveTopic("t", []int32{1, 2})
				s.must(p.write())
			})
		})
	}
}
