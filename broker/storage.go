package broker

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/oncelog/oncelog/broker/internal/membership"
	"github.com/oncelog/oncelog/broker/internal/settings"
	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/replication"
	"github.com/oncelog/oncelog/replication/cluster"
)

// openStorage creates and locks the data directory, checks its format, and opens the replication node and the cluster
// metadata in it.
func (b *core) openStorage(ctx context.Context, s *settings.Broker) error {
	dir := s.LogDirs[0]
	if err := b.cfg.FS.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("log.dirs: %w", err)
	}
	lock, err := b.cfg.FS.Lock(filepath.Join(dir, lockName))
	if err != nil {
		return fmt.Errorf("log.dirs: directory %s: %w", dir, err)
	}
	b.lock = lock
	b.dir = dir
	isNew, mark, err := b.member.CheckDir(dir)
	if err != nil {
		return fmt.Errorf("log.dirs: %w", err)
	}
	if err := s.CheckZooKeeper(b.plan, isNew, b.logger); err != nil { // before mark, after which the directory is not new
		return fmt.Errorf("%w: %w", ErrConfig, err)
	}
	if err := warnOfForeignData(b.cfg.FS, dir, b.logger); err != nil {
		return fmt.Errorf("log.dirs: %w", err)
	}
	b.releaseReserve()
	mesh, err := b.member.OpenMesh(b.servePeer)
	if err != nil {
		return err
	}
	fsync, interval := s.FsyncPolicy()
	openNode := func() (err error) {
		if b.node != nil {
			return nil
		}
		b.node, err = replication.Open(replication.Config{
			NodeID: s.NodeID, Dir: dir, FS: b.cfg.FS, Logger: b.logger, Mesh: mesh, Fsync: fsync, FsyncInterval: interval,
			RetentionCheckInterval: s.LogRetentionCheck, CleanerBackoff: s.CleanerPause(), ProducerExpiryInterval: s.ProducerIDChecks,
			ReplicaLagTimeMax: s.ReplicaLagMax,
			Events:            b.events,
		})
		return err
	}
	if err := b.retryWhileDiskFull(ctx, isNew, func() error { return vfs.SyncTogether(openNode, mark) }); err != nil {
		if mesh != nil && b.node == nil {
			err = errors.Join(err, mesh.Listener.Close())
		}
		return fmt.Errorf("log.dirs: %w", err)
	}
	b.life.allowElections = b.node.HoldElections(replication.PartitionID{TopicID: cluster.MetadataTopicID})
	b.member.AttachNode(b.node)
	return b.openMetadata(ctx, s, isNew)
}

// openMetadata opens the cluster metadata, waits until it has a leader, and tries to catch up with that leader. isNew
// is whether the data directory is new.
func (b *core) openMetadata(ctx context.Context, s *settings.Broker, isNew bool) (err error) {
	dir := s.LogDirs[0]
	voters, err := b.member.FirstVoters(ctx)
	if err != nil {
		return fmt.Errorf("metadata: %w", err)
	}
	metadata := cluster.Config{
		NodeID: s.NodeID, ClusterID: s.ClusterID, Dir: dir, Features: b.cfg.Features,
		NumPartitions: s.NumPartitions, ReplicationFactor: s.ReplicationFactor, Rules: settings.Rules{Current: b.settings}, Logger: b.logger,
	}
	if _, inMemory := b.cfg.FS.(*vfs.Mem); !inMemory || s.FirstProducerID >= 0 {
		metadata.FirstProducerID = int64(s.FirstProducerID)
	}
	if b.plan.Joins {
		metadata.Forward, metadata.Fenced = b.forwardChange, b.isFencedOrStopping
	}
	if err := b.retryWhileDiskFull(ctx, isNew, func() (err error) {
		b.metadata, err = cluster.Open(ctx, b.node, voters, b.cfg.FS, metadata)
		return err
	}); err != nil {
		return fmt.Errorf("metadata: %w", err)
	}
	b.member.AttachMetadata(b.metadata)
	if err := b.member.AwaitMajority(ctx); err != nil {
		return fmt.Errorf("metadata: %w", err)
	}
	if err := b.metadata.CatchUp(ctx); err == nil {
		b.caughtUp = true
	} else {
		b.logger.Warn("the controller does not respond; starting with the metadata that this broker has", "error", err)
	}
	return nil
}

// A Folder identifies the broker that owns a data directory.
type Folder struct {
	NodeID    int32
	ClusterID string // empty for a single broker
}

// ReadFolder returns the owner of the data directory dir in the operating system's file system. found is false if dir
// is not a broker's data directory.
//
// Errors: ErrNewerFormat.
func ReadFolder(dir string) (owner Folder, found bool, err error) {
	owner.NodeID, owner.ClusterID, found, err = membership.ReadOwner(vfs.OS, dir)
	return owner, found, err
}
