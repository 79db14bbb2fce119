package broker

import (
	"context"
	"encoding/hex"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/replication"
	"github.com/oncelog/oncelog/replication/cluster"
)

// removeStalePartitions deletes the partitions in dir that do not belong on this broker according to image: those of
// topics that were deleted while it was down, replicas that moved to other brokers, and those whose removal a crash
// interrupted. It runs once, at startup. Moved replicas are deleted only if the metadata is as recent as the
// controller's, because they may have moved back.
func (b *core) removeStalePartitions(ctx context.Context, dir string, image *cluster.Image) error {
	entries, err := b.cfg.FS.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		name, removed := log.RemovedFolder(entry.Name())
		id, ok := parsePartitionDir(name)
		if ok && removed {
			if err := b.cfg.FS.RemoveAll(filepath.Join(dir, entry.Name())); err != nil {
				b.logger.Warn("could not delete the rest of a removed replica", "folder", entry.Name(), "error", err)
			}
		}
		if !ok || !entry.IsDir() || id.TopicID == cluster.MetadataTopicID {
			continue
		}
		if t, alive := image.TopicByID(id.TopicID); alive {
			if int(id.Partition) >= len(t.Partitions) || slices.Contains(t.Partitions[id.Partition].Replicas, b.nodeID()) || !b.caughtUp {
				continue
			}
			if err := b.removePartition(ctx, id, b.node.RemoveReplica); err != nil {
				b.logger.Warn("could not delete the files of a replica that has moved", "folder", entry.Name(), "error", err)
			}
			continue
		}
		if _, dead := image.Dead(id.TopicID); !dead {
			b.logger.Warn("a partition directory belongs to no topic; it is not deleted", "folder", entry.Name())
			continue
		}
		if err := b.removePartition(ctx, id, b.node.DeletePartition); err != nil {
			b.logger.Warn("could not delete the files of a deleted partition", "folder", entry.Name(), "error", err)
		}
	}
	b.forgetTerms(func(id [16]byte) bool {
		_, dead := image.Dead(id)
		return dead
	})
	return nil
}

// forgetTerms frees the Raft terms that this broker kept for replicas that moved away, for the topics for which deleted
// returns true.
func (b *core) forgetTerms(deleted func(topicID [16]byte) bool) {
	if err := b.node.ForgetTerms(deleted); err != nil {
		b.logger.Warn("could not free the Raft terms of deleted topics", "error", err)
	}
}

// removePartition opens a partition that is not open yet, and then deletes it by calling remove.
func (b *core) removePartition(ctx context.Context, id replication.PartitionID, remove removal) error {
	spec := replication.Spec{ID: id, Topic: "(deleted)", Joins: true, Log: log.Config{}}
	if _, err := b.node.OpenPartition(ctx, spec); err != nil {
		return err
	}
	return remove(ctx, id)
}

// parsePartitionDir parses the name of a partition's directory, which is the topic id in hex, a dash and the partition
// number. It reports whether the name has that form.
func parsePartitionDir(name string) (replication.PartitionID, bool) {
	text, number, ok := strings.Cut(name, "-")
	id, err := hex.DecodeString(text)
	partition, notNumber := strconv.ParseInt(number, 10, 32)
	if !ok || err != nil || len(id) != 16 || notNumber != nil || partition < 0 {
		return replication.PartitionID{}, false
	}
	return replication.PartitionID{TopicID: [16]byte(id), Partition: int32(partition)}, true
}
