package records

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/internal/shell"
)

// A partitioner uses the partition that a record names. For -1, it chooses as Java's producer does, by the key if there is one.
type partitioner struct{}

func (partitioner) ForTopic(topic string) kgo.TopicPartitioner {
	const batch = 64 << 10
	chooses := kgo.UniformBytesPartitioner(batch, true, true, nil).ForTopic(topic)
	return topicPartitioner{chooses.(kgo.TopicBackupPartitioner)}
}

type topicPartitioner struct{ kgo.TopicBackupPartitioner }

func (t topicPartitioner) RequiresConsistency(r *kgo.Record) bool {
	return r.Partition >= 0 || t.TopicBackupPartitioner.RequiresConsistency(r)
}

func (t topicPartitioner) PartitionByBackup(r *kgo.Record, n int, backup kgo.TopicBackupIter) int {
	if r.Partition >= 0 {
		return int(r.Partition)
	}
	return t.TopicBackupPartitioner.PartitionByBackup(r, n, backup)
}

// checkKeptPartition returns an error if a line names another topic, and a partition that the record's key would not get
// in this one, unless a flag has chosen the partition. The caller must have called checkPartition for r.
func (s *sender) checkKeptPartition(r *kgo.Record, line []byte) error {
	canCompare := r.Key != nil && r.Partition >= 0 && s.partitions > 0
	if s.flags.hasPartition || s.flags.keepPartitions || s.flags.input != "json" || !canCompare {
		return nil
	}
	byKey := kgo.StickyKeyPartitioner(nil).ForTopic(r.Topic).Partition(r, int(s.partitions))
	if byKey == int(r.Partition) {
		return nil
	}
	var origin struct {
		Topic     string `json:"topic"`
		Partition *int32 `json:"partition"`
	}
	if err := json.Unmarshal(bytes.TrimSpace(bytes.TrimPrefix(line, []byte("\uFEFF"))), &origin); err != nil {
		return err
	}
	if origin.Partition == nil || origin.Topic == "" || origin.Topic == r.Topic {
		return nil
	}
	return fmt.Errorf("the record is from partition %d of %s, but Java's partitioner puts its key into partition %d of %s; "+
		"send the input from here on with -p -1 to let the keys choose, or with --keep-partitions for a copy",
		r.Partition, phrase.Printable(origin.Topic), byKey, r.Topic)
}

// checkPartition returns an error if the record names a partition that its topic does not have, or would not have once
// the record has created it.
func (s *sender) checkPartition(ctx context.Context, r *kgo.Record) error {
	if r.Partition < s.partitions {
		return nil
	}
	if err := s.client.Flush(ctx); err != nil { // an earlier record may be creating the topic
		return err
	}
	return s.app.Admin(ctx, func(ctx context.Context, admin *kadm.Client) error { // this client's requests do not create topics
		return s.lookUpPartition(ctx, admin, r)
	})
}

func (s *sender) lookUpPartition(ctx context.Context, admin *kadm.Client, r *kgo.Record) error {
	topics, err := admin.ListTopicsWithInternal(ctx, r.Topic)
	if err != nil {
		return err
	}
	topic := topics[r.Topic]
	if errors.Is(topic.Err, kerr.UnknownTopicOrPartition) {
		return s.checkNewTopic(ctx, admin, r)
	}
	if s.partitions = int32(len(topic.Partitions)); topic.Err != nil || r.Partition < s.partitions {
		return topic.Err
	}
	return fmt.Errorf("topic %s has no partition %d (it has %s)", r.Topic, r.Partition, upTo(s.partitions))
}

// checkNewTopic returns an error if the record's partition would not exist in a topic that is auto-created with the
// broker's num.partitions.
func (s *sender) checkNewTopic(ctx context.Context, admin *kadm.Client, r *kgo.Record) error {
	const setting = "num.partitions"
	value, err := cli.BrokerSetting(ctx, admin, setting)
	if err != nil {
		return nil // not every broker reveals its settings; it will reject the record itself
	}
	count, err := strconv.ParseInt(value, 10, 32)
	if err != nil {
		return fmt.Errorf("the broker's %s: %w", setting, err)
	}
	if s.partitions = int32(count); r.Partition < s.partitions {
		return nil
	}
	return fmt.Errorf("topic %s does not exist, and a new one has no partition %d (it has %s); create it: oncelog topic create %s",
		r.Topic, r.Partition, upTo(s.partitions), shell.Argument(r.Topic, "--partitions", fmt.Sprint(r.Partition+1)))
}

// upTo formats the range of partition numbers for a partition count, such as "0-2" or "only 0".
func upTo(partitions int32) string {
	if partitions == 1 {
		return "only 0"
	}
	return fmt.Sprintf("0-%d", partitions-1)
}
