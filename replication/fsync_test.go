package replication

import (
	"bytes"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/record"
)

// largeBatch returns a batch whose record spans several pages of a file.
func largeBatch(producerID int64, sequence int32) record.Batch {
	b := record.NewBuilder(record.BuilderOptions{ProducerID: producerID, BaseSequence: sequence})
	b.Append(record.Record{Timestamp: 1, Value: bytes.Repeat([]byte("x"), 20_000)})
	return b.Build()
}

// With fsync=always, every acknowledged record survives a power failure that follows a failed sync and the producer's
// retries, also if the process was killed in between. The bytes of a failed sync can still be read and a later sync
// succeeds, but they never reach the disk, so no acknowledgment may rely on them.
func TestRetryAfterFailedFsync(t *testing.T) {
	for _, file := range []string{"*.log", "*.raft", "*.snapshot", "*.seal", "*"} {
		for _, killed := range []bool{false, true} {
			t.Run(file+map[bool]string{true: " killed"}[killed], func(t *testing.T) {
				mem := vfs.NewMem()
				disk := vfs.NewErr(mem)
				acked := int64(-1)
				put := func(t *testing.T, p *Partition, sequence int32) error {
					got, err := p.Append(t.Context(), Append{Batch: largeBatch(7, sequence), Acks: -1})
					if err == nil {
						acked = got.BaseOffset
					}
					return err
				}
				open := func(t *testing.T) (*Node, *Partition) {
					n, err := Open(Config{NodeID: 1, Dir: "data", FS: disk, Fsync: FsyncAlways})
					if err != nil {
						t.Fatal(err)
					}
					p, err := n.OpenPartition(t.Context(), Spec{
						ID:     PartitionID{TopicID: [16]byte{7}},
						Topic:  "orders",
						Voters: []int32{1},
						Log:    log.Config{SegmentBytes: 90_000},
					})
					if err != nil {
						closeNode(t, n)
						t.Fatalf("open with %d acknowledged records: %v", acked+1, err)
					}
					if err := p.WaitReady(t.Context()); err != nil {
						t.Error(err)
					}
					return n, p
				}
				next := int32(0)
				synctest.Test(t, func(t *testing.T) {
					n, p := open(t)
					for ; next < 3; next++ {
						if err := put(t, p, next); err != nil {
							t.Fatal(err)
						}
					}
					disk.SetRules(vfs.Rule{Op: vfs.OpSync, Pattern: file, Times: 1, Error: vfs.EIO})
					for ; next < 12; next++ {
						if err := put(t, p, next); err != nil {
							break
						}
					}
					disk.SetRules()
					if killed {
						mem.Crash(vfs.Killed, 1)
						if err := n.Close(t.Context()); err == nil {
							t.Error("the process was killed and Close says nothing")
						}
						n, p = open(t)
					}
					time.Sleep(time.Minute)
					for end := next + 3; next < end; next++ { // the first is the producer's retry
						if err := put(t, p, next); err != nil {
							t.Errorf("batch %d on a disk that works again: %v", next, err)
						}
					}
					mem.Crash(vfs.Lost, 1)
					if err := n.Close(t.Context()); err == nil {
						t.Error("the power was cut and Close says nothing")
					}
				})
				synctest.Test(t, func(t *testing.T) {
					n, p := open(t)
					defer closeNode(t, n)
					if p.HighWatermark() != acked+1 {
						t.Errorf("high watermark %d after a power cut, %d records were acknowledged", p.HighWatermark(), acked+1)
					}
					if _, err := p.Log().Read(nil, 0, acked+1, 1<<30, true); err != nil && !errors.Is(err, log.ErrOutOfRange) {
						t.Error(err)
					}
				})
			})
		}
	}
}
