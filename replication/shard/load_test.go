package shard_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/replication"
	"github.com/oncelog/oncelog/replication/shard"
)

// A deleted key stays deleted in a shard's loaded state, even if DeleteRecords or compaction removes its tombstone
// after the load has read the key but before it reaches the tombstone.
func TestLoadSeesOneConsistentLog(t *testing.T) {
	removals := map[string]func(t *testing.T, p *replication.Partition){
		"DeleteRecords": func(t *testing.T, p *replication.Partition) {
			_, err := p.DeleteRecords(t.Context(), p.EndOffset()-2)
			wantErr(t, err, nil)
		},
		"compaction": func(t *testing.T, p *replication.Partition) {
			for _, later := range []time.Duration{0, time.Hour} {
				fill(t, p, 2)
				_, err := p.Log().Compact(t.Context(), log.CompactLimits{
					HighWatermark: p.EndOffset(), LastStableOffset: p.EndOffset(), Applied: p.Log().LastIndex(), Now: time.Now().Add(later),
				})
				wantErr(t, err, nil)
			}
		},
	}
	for name, remove := range removals {
		bubble(t, name, func(t *testing.T) {
			disk := vfs.NewErr(vfs.NewMem())
			node, err := replication.Open(replication.Config{NodeID: 1, FS: disk, Dir: "data"})
			wantErr(t, err, nil)
			defer func() { wantErr(t, node.Close(context.WithoutCancel(t.Context())), nil) }()
			p, err := node.OpenPartition(t.Context(), replication.Spec{
				ID: replication.PartitionID{TopicID: [16]byte{1}}, Topic: "__consumer_offsets", Voters: []int32{1},
				Log: log.Config{
					SegmentBytes: 1 << 20, CleanupCompact: true, CleanupDelete: true, MinCleanableRatio: -1, DeleteRetention: time.Minute,
				},
			})
			wantErr(t, err, nil)
			wantErr(t, p.WaitReady(t.Context()), nil)
			store(t, p, "deleted", "x")
			fill(t, p, 6)
			store(t, p, "deleted", "-")
			fill(t, p, 2)
			disk.SetRules(vfs.Rule{Op: vfs.OpRead, Pattern: "*.log", After: 2, Times: 1, Delay: time.Second})
			s := shard.Open(t.Context(), shard.OnReplica(p, 1, 0), func(int32) *kv {
				return &kv{values: map[string]string{}}
			}, shard.Options[*kv]{})
			defer s.Close()
			time.Sleep(time.Second / 2)
			remove(t, p)
			wantErr(t, s.WaitReady(t.Context()), nil)
			if values := (&rig{Shard: s}).values(t); values["deleted"] != "" || values["filler"] == "" {
				t.Errorf("the deleted key is %q, and the filler has %d bytes", values["deleted"], len(values["filler"]))
			}
		})
	}
}

func store(t *testing.T, p *replication.Partition, key, value string) {
	t.Helper()
	_, err := p.Append(t.Context(), replication.Append{Batch: batch(key, value), Acks: -1})
	wantErr(t, err, nil)
}

// fill appends to p n batches of 600 KiB, so that each needs its own segment, and its own read when a shard replays the log.
func fill(t *testing.T, p *replication.Partition, n int) {
	t.Helper()
	for range n {
		store(t, p, "filler", strings.Repeat("x", 600<<10))
	}
}
