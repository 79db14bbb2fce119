package broker

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/memnet"
	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/replication"
	"github.com/oncelog/oncelog/txn"
)

// A markerTap is a connection between brokers that keeps a copy of the last call with a marker.
type markerTap struct {
	net.Conn
	last *atomic.Pointer[json.RawMessage]
}

func (c markerTap) Write(frames []byte) (int, error) {
	start := bytes.Index(frames, []byte(`{"TopicID"`))
	if start >= 0 {
		var call json.RawMessage
		if err := json.NewDecoder(bytes.NewReader(frames[start:])).Decode(&call); err != nil {
			return 0, err
		}
		c.last.Store(&call)
	}
	return c.Conn.Write(frames)
}

// A markerCluster is three brokers with the topic orders, to whose only partition the TV1 producer 7 writes.
type markerCluster struct {
	t       *testing.T
	brokers map[int32]*core
	sent    atomic.Pointer[json.RawMessage] // the last marker that one broker has sent to another
	commit  txn.Marker

	first       int32 // the first leader of orders
	coordinator int32 // another broker, which sends commit
}

func openMarkerCluster(t *testing.T) *markerCluster {
	c := &markerCluster{t: t, brokers: map[int32]*core{}}
	network := memnet.New()
	dial := func(ctx context.Context, kind, address string) (net.Conn, error) {
		conn, err := network.Dial(ctx, kind, address)
		if err != nil {
			return nil, err
		}
		return markerTap{conn, &c.sent}, nil
	}
	for id := int32(1); id <= 3; id++ {
		cfg := Config{Properties: growing(id, withDefaultReplicas(3)), FS: vfs.NewMem(), Listen: network.Listen, Dial: dial}
		c.brokers[id] = openUntilTestEnds(t, cfg)
	}
	orders := withTopic(t, c.brokers[1], "orders", 1)
	c.commit = txn.Marker{Participant: txn.Participant{TopicID: orders.ID, Topic: "orders"}, ProducerID: 7, Commit: true}
	if err := c.brokers[1].ensureInternal(t.Context(), txnTopic); err != nil {
		t.Fatal(err)
	}
	synctest.Sleep(time.Second)
	c.coordinator = c.replica(txnTopic, 1).Leadership().Leader
	c.first = c.coordinator%3 + 1
	if leader := c.replica("orders", 1).Leadership().Leader; leader != c.first {
		c.transfer("orders", leader, c.first)
	}
	c.commit.CoordinatorTopic = c.replica(txnTopic, 1).ID().TopicID
	c.commit.CoordinatorEpoch = c.replica(txnTopic, 1).Leadership().Epoch
	return c
}

func (c *markerCluster) replica(topic string, id int32) *replication.Partition {
	return c.brokers[id].topics.load().names[topic].partitions[0]
}

func (c *markerCluster) openTransaction(leader, sequence int32) {
	c.t.Helper()
	p := c.replica("orders", leader)
	batch := batchOf(record.BuilderOptions{ProducerID: c.commit.ProducerID, BaseSequence: sequence, Transactional: true}, "order")
	_, err := p.Append(c.t.Context(), replication.Append{Batch: batch, Acks: -1, Guard: p.Guard(c.commit.ProducerID)})
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *markerCluster) transfer(topic string, from, to int32) {
	c.t.Helper()
	if err := c.replica(topic, from).Transfer(c.t.Context(), to); err != nil {
		c.t.Fatal(err)
	}
	synctest.Sleep(time.Second)
}

// A marker's call to a leader is delayed. The marker is stored anyway, and the TV1 producer opens its next transaction at
// another leader. The first one leads again when the call arrives, and has seen no later session.
func TestALateMarkerDoesNotEndTheNextTransactionAfterTheLeaderReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := openMarkerCluster(t)
		first, other := c.first, c.coordinator

		c.openTransaction(first, 0)
		if err := (markers{c.brokers[other]}).WriteMarker(t.Context(), c.commit); err != nil {
			t.Fatal(err)
		}
		late := c.sent.Load()
		if late == nil {
			t.Fatal("no call with a marker was seen")
		}
		c.transfer("orders", first, other)
		c.openTransaction(other, 1)
		c.transfer("orders", other, first)

		response, err := c.brokers[first].servePeer(t.Context(), other, slices.Concat([]byte{peerMarker}, *late))
		if err != nil {
			t.Fatal(err)
		}
		var result kafkaerr.Remote
		if err := json.Unmarshal(response, &result); err != nil {
			t.Fatal(err)
		}
		if err := result.Err(first); !errors.Is(err, kerr.NotLeaderForPartition) {
			t.Errorf("the late marker got %v, want NOT_LEADER_OR_FOLLOWER", err)
		}
		if p := c.replica("orders", first); !p.Leadership().Ready || p.LastStableOffset() != 2 {
			t.Errorf("%+v with the last stable offset %d, want a leader with an open transaction at 2", p.Leadership(), p.LastStableOffset())
		}
	})
}

// A coordinator repeats a marker after its successor has completed that transaction. The partition has a new leader, which
// has seen no session of the successor.
func TestAReplacedCoordinatorDoesNotEndTheNextTransaction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := openMarkerCluster(t)
		successor := c.first%3 + 1
		write := func(from int32, m txn.Marker) error { return markers{c.brokers[from]}.WriteMarker(t.Context(), m) }

		c.openTransaction(c.first, 0)
		if err := write(c.coordinator, c.commit); err != nil {
			t.Fatal(err)
		}
		c.transfer(txnTopic, c.coordinator, successor)
		resent := c.commit
		resent.CoordinatorEpoch = c.replica(txnTopic, successor).Leadership().Epoch
		if err := write(successor, resent); err != nil {
			t.Fatal(err)
		}
		c.openTransaction(c.first, 1)
		c.transfer("orders", c.first, successor)

		if err := write(c.coordinator, c.commit); !errors.Is(err, kerr.NotCoordinator) {
			t.Errorf("the late marker got %v, want NOT_COORDINATOR", err)
		}
		if got := c.replica("orders", successor).LastStableOffset(); got != 2 {
			t.Errorf("the last stable offset is %d, want an open transaction at 2", got)
		}
	})
}

// During a reassignment, a coordinator that knows only an old leadership still ends the transaction.
func TestAMarkerFindsTheLeaderOfAMovingPartition(t *testing.T) {
	for _, leaderReturns := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c := openMarkerCluster(t)
			c.openTransaction(c.first, 0)
			old := peerState{Leader: c.first, Epoch: c.replica("orders", c.first).Leadership().Epoch}
			third := c.first%3 + 1
			c.transfer("orders", c.first, third)
			if leaderReturns {
				c.transfer("orders", third, c.first)
			}

			sender := c.brokers[c.coordinator]
			moving := *sender.topics.load().names["orders"].Topic
			moving.Partitions = slices.Clone(moving.Partitions)
			moving.Partitions[0].Removing = []int32{c.coordinator}
			if err := (markers{sender}).writeToLeader(t.Context(), placedPartition{&moving, 0}, old, c.commit); err != nil {
				t.Fatal(err)
			}
			leader := c.replica("orders", third).Leadership().Leader
			if got := c.replica("orders", leader).LastStableOffset(); got != 2 {
				t.Errorf("the last stable offset is %d, want 2", got)
			}
		})
	}
}
