package broker

import (
	"cmp"
	"context"
	"path/filepath"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
)

// AlterReplicaLogDirs: v1-2
//
// alterReplicaLogDirs validates requests to move replicas to a log directory, but moves nothing.
//
//   - A broker has one log directory, so a replica stays where it is.
//
// Errors: LOG_DIR_NOT_FOUND for any other directory; REPLICA_NOT_AVAILABLE for a partition without a replica on this
// broker. Source: ReplicaManager.alterReplicaLogDirs.
func (b *core) alterReplicaLogDirs(ctx context.Context, req *kmsg.AlterReplicaLogDirsRequest, resp *kmsg.AlterReplicaLogDirsResponse) error {
	set := b.topics.load()
	missing := b.permissionsOf(ctx).RequireCluster(acl.Alter)
	own, err := filepath.Abs(set.settings.LogDirs[0])
	if err != nil {
		own = set.settings.LogDirs[0] // the working directory no longer exists
	}
	type move struct {
		dir string
		kmsg.AlterReplicaLogDirsRequestDirTopic
	}
	var moves []move
	for _, dir := range req.Dirs {
		for _, t := range dir.Topics {
			moves = append(moves, move{dir.Dir, t})
		}
	}
	at := map[string]int{}
	for _, m := range lastOfEach(moves, func(m *move) (topicKey, *[]int32) { return topicKey{name: m.Topic}, &m.Partitions }, itself) {
		if _, ok := at[m.Topic]; !ok {
			at[m.Topic] = len(resp.Topics)
			protocol.Append(&resp.Topics).Topic = m.Topic
		}
		for _, i := range m.Partitions {
			one := protocol.Append(&resp.Topics[at[m.Topic]].Partitions)
			one.Partition, one.ErrorCode = i, protocol.Code(cmp.Or(missing, checkReplicaDir(set, own, m.dir, m.Topic, i)))
		}
	}
	return nil
}

// checkReplicaDir returns an error unless dir is own, the broker's only log directory, and the partition of the named
// topic has a replica on this broker.
func checkReplicaDir(set *topicSet, own, dir, name string, partition int32) error {
	if dir != own {
		return kafkaerr.New(kerr.LogDirNotFound, "Log dir %s is not found in the config.", dir)
	}
	t, ok := set.names[name]
	if !ok || !t.has(partition) || t.partitions[partition] == nil {
		return kerr.ReplicaNotAvailable
	}
	return nil
}
