package cluster

import (
	"context"
	"fmt"

	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/replication"
	"github.com/oncelog/oncelog/replication/shard"
)

// Open opens the metadata partition on node, and returns the Metadata on top of it. Closing the node closes the
// partition; close the Metadata first.
//
// voters lists the nodes that create the metadata's Raft group, if the log is empty. Without voters, this node joins an
// existing cluster; see JoinBroker. fs is the file system of cfg.Dir; there is a state file only on the operating system's.
func Open(ctx context.Context, node *replication.Node, voters []int32, fs vfs.FS, cfg Config) (*Metadata, error) {
	p, err := node.OpenPartition(ctx, replication.Spec{
		ID:      replication.PartitionID{TopicID: MetadataTopicID},
		Topic:   MetadataTopic,
		Voters:  voters,
		Joins:   len(voters) == 0,
		Existed: true, // this node cannot rule that out before it has asked the others
		Log:     log.Config{Retention: log.Unlimited, RetentionBytes: log.Unlimited},
		Prompt:  true, // a node that requested a change waits until it has applied it
		Sync:    true, // otherwise producer ids that were lost in a power failure would be granted again
	})
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", MetadataTopic, err)
	}
	if fs != nil && fs != vfs.OS {
		cfg.Dir = ""
	}
	cfg.Leader, cfg.WaitLed = func() int32 { return p.Leadership().Serving() }, p.WaitLed
	m, err := OpenOn(ctx, shard.OnReplica(p, cfg.NodeID, 1), cfg)
	if err != nil {
		return nil, err
	}
	m.group = p
	return m, nil
}
