package broker

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/memnet"
	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/replication"
)

// A broker with a new data directory waits for exactly six consecutive disk syncs from its start until it acknowledges
// its first record. See decision 0103.
func TestFirstRecordWaitsSixTimesForTheDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk, network, began := vfs.NewErr(vfs.NewMem()), memnet.New(), time.Now()
		disk.SetRules(vfs.Rule{Op: vfs.OpSync, Delay: time.Second}, vfs.Rule{Op: vfs.OpSyncDir, Delay: time.Second})
		b, err := openCore(t.Context(), Config{FS: disk, Listen: network.Listen, Dial: network.Dial})
		if err != nil {
			t.Fatal(err)
		}
		defer func() {
			disk.SetRules()
			if err := b.Close(t.Context()); err != nil {
				t.Error(err)
			}
		}()
		if err := b.EnsureTopic(t.Context(), "t", 1); err != nil {
			t.Fatal(err)
		}
		topic, _ := b.topics.load().names["t"]
		batch := record.NewBuilder(record.NoProducer())
		batch.Append(record.Record{Value: []byte("first")})
		if _, err := topic.partitions[0].Append(t.Context(), replication.Append{Batch: batch.Build(), Acks: -1}); err != nil {
			t.Fatal(err)
		}
		if took := time.Since(began); took != 6*time.Second {
			t.Errorf("the first record took %v with syncs of 1s, want 6s", took)
		}
	})
}
