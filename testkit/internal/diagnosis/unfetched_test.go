package diagnosis_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/sleep"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/await"
)

// A deafConn discards its requests from the first one with a key on. A broker responds in order, so it responds to no later one either.
type deafConn struct {
	net.Conn
	key    kmsg.Key
	isDeaf bool
}

func (c *deafConn) Write(frame []byte) (int, error) {
	if c.isDeaf = c.isDeaf || kmsg.Key(binary.BigEndian.Uint16(frame[4:])) == c.key; c.isDeaf {
		return len(frame), nil
	}
	return c.Conn.Write(frame)
}

// timeoutWithout returns the error of a wait for billing whose requests with one key get no response.
func (s stage) timeoutWithout(key kmsg.Key, timeout time.Duration) string {
	s.Helper()
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := s.server.Dial(ctx, network, address)
		return &deafConn{Conn: conn, key: key}, err
	}
	c, err := kgo.NewClient(kgo.SeedBrokers(s.server.Address()), kgo.Dialer(dial), kgo.ClientID(await.ClientID))
	s.must(err)
	defer c.Close()
	ctx, cancel := context.WithTimeout(s.Context(), timeout)
	defer cancel()
	cluster := await.Cluster{Client: c, Events: func(context.Context) []event.Event { return s.server.Events().Kept() }}
	if err = cluster.Group(ctx, "billing", "orders"); err == nil {
		s.Fatal("the wait has succeeded")
	}
	return err.Error()
}

func TestAWaitGivesNoAdviceFromFactsThatItCouldNotFetch(t *testing.T) {
	for _, key := range []kmsg.Key{kmsg.DescribeProducers, kmsg.DescribeGroups} {
		withEvents(t, key.Name(), func(s stage) {
			s.join("classic", "worker", kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()))
			got := s.timeoutWithout(key, 5*time.Second)
			s.wantIn(got, []string{"the time limit was reached", "!not respond", "!check that it commits", "!deadline", "!shard"})
			if !strings.Contains(got, "not all causes could be checked: ") && !strings.Contains(got, "the cause is not known: ") {
				s.Error("the message does not say that facts are missing")
			}
		})
	}
	withEvents(t, "no response at all", func(s stage) {
		s.wantIn(s.timeoutWithout(kmsg.ListOffsets, 5*time.Second), []string{"the cluster did not respond in time", "!deadline", "!shard"})
	})
	withEvents(t, "too little time for a response", func(s stage) {
		s.wantIn(s.timeoutWithout(kmsg.ListOffsets, time.Second/2), []string{"the time limit was reached", "!not respond"})
	})
}

func TestAWaitLeavesTimeForASlowDiagnosis(t *testing.T) {
	withEvents(t, "the events take 800 ms", func(s stage) {
		for range 3 {
			s.join("classic", "worker").Close()
		}
		cluster := await.Cluster{Client: s.tool, Events: func(ctx context.Context) []event.Event {
			if !sleep.For(ctx, 800*time.Millisecond) {
				return nil
			}
			return s.server.Events().Kept()
		}}
		s.wantIn(fmt.Sprint(cluster.Group(s.Context(), "billing", "orders")), []string{"stuck at offset 0", "left the group"})
	})
}
