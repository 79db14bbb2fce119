package broker

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/memnet"
	"github.com/oncelog/oncelog/protocol/record"
)

// InitProducerId with a transaction timeout of 0 fails with INVALID_TRANSACTION_TIMEOUT, before the coordinator lookup,
// and returns -1 as producer id and epoch.
func TestRefusedProducerIDHasNoEpoch(t *testing.T) {
	b, _ := open(t, nil)
	r := kmsg.NewPtrInitProducerIDRequest()
	r.Version, r.TransactionalID, r.TransactionTimeoutMillis = 4, new("t"), 0
	resp := ask(t, b, r, kmsg.NewPtrInitProducerIDResponse())
	if resp.ErrorCode != kerr.InvalidTransactionTimeout.Code || resp.ProducerID != -1 || resp.ProducerEpoch != -1 {
		t.Errorf("got %v, producer id %d, epoch %d; want %v, -1, -1", kerr.ErrorForCode(resp.ErrorCode), resp.ProducerID, resp.ProducerEpoch, kerr.InvalidTransactionTimeout)
	}
}

// A producer of an earlier cluster and a new producer take turns. If both clusters begin at 0, as Kafka does, half of the records are lost.
func TestAProducerOutlivesItsCluster(t *testing.T) {
	for first, lastOffset := range map[string]int64{"": 5, "0": 2} {
		synctest.Test(t, func(t *testing.T) {
			_, old := newClusterWithProducer(t, first)
			time.Sleep(20 * time.Millisecond)
			b, current := newClusterWithProducer(t, first)
			withTopic(t, b, "orders", 1)
			var last kmsg.ProduceResponseTopicPartition
			for sequence := range int32(3) {
				for _, id := range []int64{old, current} {
					last = put(t, b, "orders", 0, batchOf(record.BuilderOptions{ProducerID: id, BaseSequence: sequence}, "a"), nil)
					if err := kerr.ErrorForCode(last.ErrorCode); err != nil {
						t.Fatal(err)
					}
				}
			}
			if last.BaseOffset != lastOffset {
				t.Errorf("first id %q, producers %d and %d: the last offset is %d, want %d", first, old, current, last.BaseOffset, lastOffset)
			}
		})
	}
}

// newClusterWithProducer starts a broker with a fixed cluster id on an empty disk, and returns the first producer id that it gives out.
func newClusterWithProducer(t *testing.T, first string) (*core, int64) {
	t.Helper()
	properties := map[string]string{"log.dirs": "d", "cluster.id": "fixed"}
	if first != "" {
		properties["oncelog.first.producer.id"] = first
	}
	network := memnet.New()
	disk := vfs.NewErr(vfs.NewMem()) // the broker takes this for a real disk
	b, err := openCore(t.Context(), Config{Properties: properties, FS: disk, Listen: network.Listen, Dial: network.Dial})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := b.Close(context.WithoutCancel(t.Context())); err != nil {
			t.Error(err)
		}
	})
	resp := ask(t, b, kmsg.NewPtrInitProducerIDRequest(), kmsg.NewPtrInitProducerIDResponse())
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		t.Fatal(err)
	}
	return b, resp.ProducerID
}
