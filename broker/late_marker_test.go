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

// openTappedCluster starts three brokers, and stores each marker that one sends to another in last.
func openTappedCluster(t *testing.T, last *atomic.Pointer[json.RawMessage]) map[int32]*core {
	network := memnet.New()
	dial := func(ctx context.Context, kind, address string) (net.Conn, error) {
		conn, err := network.Dial(ctx, kind, address)
		if err != nil {
			return nil, err
		}
		return markerTap{conn, last}, nil
	}
	brokers := map[int32]*core{}
	for id := int32(1); id <= 3; id++ {
		cfg := Config{Properties: growing(id, withDefaultReplicas(3)), FS: vfs.NewMem(), Listen: network.Listen, Dial: dial}
		b, err := openCore(t.Context(), cfg)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if err := b.Close(context.Background()); err != nil {
				t.Error(err)
			}
		})
		brokers[id] = b
	}
	return brokers
}

// A marker's call to a leader is delayed. The marker is stored anyway, and the TV1 producer opens its next transaction at
// another leader. The first one leads again when the call arrives, and has seen no later session.
func TestALateMarkerDoesNotEndTheNextTransactionAfterTheLeaderReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const producer = 7
		var sent atomic.Pointer[json.RawMessage]
		brokers := openTappedCluster(t, &sent)
		orders := withTopic(t, brokers[1], "orders", 1)
		replica := func(id int32) *replication.Partition {
			return brokers[id].topics.load().names["orders"].partitions[0]
		}
		openTransaction := func(id, sequence int32) {
			batch := batchOf(record.BuilderOptions{ProducerID: producer, BaseSequence: sequence, Transactional: true}, "order")
			_, err := replica(id).Append(t.Context(), replication.Append{Batch: batch, Acks: -1, Guard: replica(id).Guard(producer)})
			if err != nil {
				t.Fatal(err)
			}
		}
		transfer := func(from, to int32) {
			if err := replica(from).Transfer(t.Context(), to); err != nil {
				t.Fatal(err)
			}
			synctest.Sleep(time.Second)
		}
		first := replica(1).Leadership().Leader
		other := first%3 + 1

		openTransaction(first, 0)
		marker := txn.Marker{Participant: txn.Participant{TopicID: orders.ID, Topic: "orders"}, ProducerID: producer, Commit: true}
		if err := (markers{brokers[other]}).WriteMarker(t.Context(), marker); err != nil {
			t.Fatal(err)
		}
		if sent.Load() == nil {
			t.Fatal("no call with a marker was seen")
		}
		transfer(first, other)
		openTransaction(other, 1)
		transfer(other, first)

		response, err := brokers[first].servePeer(t.Context(), other, slices.Concat([]byte{peerMarker}, *sent.Load()))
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
		if p := replica(first); !p.Leadership().Ready || p.LastStableOffset() != 2 {
			t.Errorf("%+v with the last stable offset %d, want a leader with an open transaction at 2", p.Leadership(), p.LastStableOffset())
		}
	})
}
