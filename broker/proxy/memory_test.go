package proxy

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/memory"
)

// largeBatch is the size of each batch of a smallStand.
const largeBatch = 900_000

// A smallStand is a stand with a proxy whose budget is 2 MiB, a watcher, and eight large batches in the topic orders.
type smallStand struct {
	*stand
	fetched atomic.Int32 // large Fetch responses that the proxy has read
}

func newSmallStand(t *testing.T) *smallStand {
	t.Helper()
	s := &smallStand{stand: &stand{T: t, broker: openBroker(t)}}
	before := *memory.Current()
	memory.Use(memory.For(16<<20, 1, 1))
	p, err := Open(Config{
		Upstream: []string{s.broker.Address()}, Listen: "127.0.0.1:19092", Listener: s.broker.Listen, Dial: s.broker.Dial,
		Observe: func(m Message) {
			if m.Event.Key == kmsg.Fetch.Int16() && m.Size > largeBatch {
				s.fetched.Add(1)
			}
		},
	})
	memory.Use(before)
	if err != nil {
		t.Fatal(err)
	}
	s.proxy = p
	t.Cleanup(func() {
		if err := p.Close(); err != nil {
			t.Error(err)
		}
	})
	client, value := s.client(kgo.ProducerBatchCompression(kgo.NoCompression())), make([]byte, largeBatch)
	rand.Read(value)
	for range 8 {
		s.produce(client, string(value))
	}
	return s
}

// ask sends a Fetch for so many batches on a new connection.
func (s *smallStand) ask(batches int32) net.Conn {
	s.Helper()
	c, err := s.broker.Dial(context.Background(), "tcp", s.proxy.Address())
	if err != nil {
		s.Fatal(err)
	}
	s.Cleanup(func() { _ = c.Close() }) // the proxy may have closed it
	partitions := []kmsg.FetchRequestTopicPartition{{PartitionMaxBytes: batches * (largeBatch + 1000)}}
	r := &kmsg.FetchRequest{Version: 4, ReplicaID: -1, MaxBytes: 50 << 20, Topics: []kmsg.FetchRequestTopic{{Topic: "orders", Partitions: partitions}}}
	if _, err := c.Write(kmsg.NewRequestFormatter().AppendRequest(nil, r, 1)); err != nil {
		s.Fatal(err)
	}
	return c
}

// receive fails the test unless c gets a response with so many batches.
func (s *smallStand) receive(c net.Conn, batches int32) {
	var size int32
	err := binary.Read(c, binary.BigEndian, &size)
	if err == nil {
		_, err = io.CopyN(io.Discard, c, int64(size))
	}
	if err != nil || size < batches*largeBatch {
		s.Errorf("the response has %d bytes, want %d batches: %v", size, batches, err)
	}
}

func TestResponsesWaitForTheBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSmallStand(t)
		var conns []net.Conn
		for range 5 {
			conns = append(conns, s.ask(7)) // each exceeds the budget
		}
		synctest.Wait()
		if n := s.fetched.Load(); n != 1 {
			t.Errorf("the proxy holds %d responses, want 1", n)
		}
		var clients sync.WaitGroup
		for _, c := range conns {
			clients.Go(func() { s.receive(c, 7) })
		}
		clients.Wait()
	})
}

func TestAClientThatDoesNotReadStopsNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSmallStand(t)
		late := s.ask(7)
		time.Sleep(10 * stallTime)
		s.receive(late, 7) // no other response has needed its memory

		s.ask(7)
		synctest.Wait()
		began := time.Now()
		s.receive(s.ask(1), 1)
		if took := time.Since(began); took < stallTime || took > 2*stallTime {
			t.Errorf("the other client got its response after %v, want about %v", took, stallTime)
		}
	})
}
