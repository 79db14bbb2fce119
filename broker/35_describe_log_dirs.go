package broker

import (
	"context"
	"path/filepath"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
	"github.com/oncelog/oncelog/replication"
)

// DescribeLogDirs: v1-5
//
// describeLogDirs returns the broker's log directory with the size and lag of each requested local replica.
//
//   - There is one log directory. A null list selects all partitions; a topic without a local replica is omitted.
//   - Size counts the bytes of records, without the indexes and the .raft files.
//   - No replica is ever moving to another directory.
//   - The size of the disk is not reported (-1, as before KIP-827).
//
// Versions: v2 flexible; v3 top-level error; v4 sizes of the volume (KIP-827); v5 cordoned folders (KIP-1066). Source: ReplicaManager.describeLogDirs.
func (b *core) describeLogDirs(ctx context.Context, req *kmsg.DescribeLogDirsRequest, resp *kmsg.DescribeLogDirsResponse) error {
	if err := b.permissionsOf(ctx).RequireCluster(acl.Describe); err != nil {
		resp.ErrorCode = protocol.Code(err) // versions below v3 have no such field, so their response is empty
		return nil
	}
	set := b.topics.load()
	dir := protocol.Append(&resp.Dirs)
	dir.Dir = set.settings.LogDirs[0]
	if absolute, err := filepath.Abs(dir.Dir); err == nil { // if the working directory no longer exists, keep the configured name
		dir.Dir = absolute
	}
	requested := requestedPartitions(req, set)
	for _, one := range set.image.Topics() {
		t, ok := set.ids[one.ID]
		if !ok {
			continue
		}
		result := kmsg.NewDescribeLogDirsResponseDirTopic()
		result.Topic = t.Name
		for i, p := range t.partitions {
			if p == nil || req.Topics != nil && !requested[t.partitionID(i)] {
				continue
			}
			one := protocol.Append(&result.Partitions)
			one.Partition, one.Size = int32(i), p.Log().Size()
			one.OffsetLag = max(p.HighWatermark()-p.EndOffset(), 0)
		}
		if len(result.Partitions) > 0 {
			dir.Topics = append(dir.Topics, result)
		}
	}
	return nil
}

// requestedPartitions returns the set of existing partitions that req names.
func requestedPartitions(req *kmsg.DescribeLogDirsRequest, set *topicSet) map[replication.PartitionID]bool {
	requested := map[replication.PartitionID]bool{}
	for _, one := range req.Topics {
		t, ok := set.names[one.Topic]
		for _, i := range one.Partitions {
			if ok && t.has(i) {
				requested[t.partitionID(int(i))] = true
			}
		}
	}
	return requested
}
