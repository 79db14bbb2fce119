package replication

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/record"
)

// A partition's only replica whose log ends below its saved log start opens, and stores the next record at the log
// start. A power failure leaves such a log if the log start was synced without the batches below it.
func TestOnlyReplicaThatEndsBelowItsStartContinuesThere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		open := func(disk *vfs.Mem) *Partition {
			node, err := Open(Config{NodeID: 1, FS: disk, Dir: "data"})
			must(err)
			t.Cleanup(func() { must(node.Close(context.WithoutCancel(t.Context()))) })
			spec := Spec{ID: PartitionID{TopicID: [16]byte{1}}, Topic: "t", Voters: []int32{1}}
			spec.Log.CleanupDelete = true
			p, err := node.OpenPartition(t.Context(), spec)
			must(err)
			must(p.WaitReady(t.Context()))
			return p
		}
		write := func(p *Partition) int64 {
			b := record.NewBuilder(record.NoProducer())
			b.Append(record.Record{Value: []byte("x")})
			appended, err := p.Append(t.Context(), Append{Batch: b.Build(), Acks: -1})
			must(err)
			return appended.BaseOffset
		}
		disk := vfs.NewMem()
		p := open(disk)
		must(p.Log().Sync())
		left := disk.Clone()
		for range 5 {
			write(p)
		}
		_, err := p.DeleteRecords(t.Context(), 4)
		must(err)
		left.Crash(vfs.Lost, 1)
		must(copyBetween(disk, left, filepath.Join(p.dir, "meta")))

		p = open(left)
		offset := write(p)
		read, err := p.Log().Read(nil, 4, p.HighWatermark(), 1<<20, true)
		if offset != 4 || p.StartOffset() != 4 || len(read) == 0 || err != nil {
			t.Errorf("stored at offset %d with the log start %d; a read there gets %d bytes, %v", offset, p.StartOffset(), len(read), err)
		}
	})
}

// copyBetween copies a file from one disk to another.
func copyBetween(from, to vfs.FS, name string) error {
	source, err := from.OpenFile(name, os.O_RDONLY, 0)
	if err != nil {
		return err
	}
	defer source.Close()
	size, err := source.Size()
	if err != nil {
		return err
	}
	b := make([]byte, size)
	if n, err := source.ReadAt(b, 0); n < len(b) {
		return err
	}
	target, err := to.OpenFile(name, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	defer target.Close()
	_, err = target.WriteAt(b, 0)
	return err
}
