package broker

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"time"

	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/replication"
	"github.com/oncelog/oncelog/replication/cluster"
)

// openStorage creates and locks the data directory, checks its format, and opens the replication node and the cluster
// metadata in it.
func (b *Broker) openStorage(ctx context.Context, s *settings) error {
	dir := s.logDirs[0]
	if err := b.cfg.FS.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("log.dirs: %w", err)
	}
	lock, err := b.cfg.FS.Lock(filepath.Join(dir, lockName))
	if err != nil {
		return fmt.Errorf("log.dirs: folder %s: %w", dir, err)
	}
	b.lock = lock
	b.dir = dir
	_, err = b.cfg.FS.Stat(filepath.Join(dir, formatName))
	isNew := errors.Is(err, fs.ErrNotExist)
	stored, mark, err := checkFormat(b.cfg.FS, dir, b.plan.format(s))
	if err != nil {
		return fmt.Errorf("log.dirs: %w", err)
	}
	if err := warnOfForeignData(b.cfg.FS, dir, b.logger); err != nil {
		return fmt.Errorf("log.dirs: %w", err)
	}
	b.releaseReserve()
	mesh, err := b.openMesh(s, stored)
	if err != nil {
		return err
	}
	fsync, interval := s.fsyncPolicy()
	openNode := func() (err error) {
		if b.node != nil {
			return nil
		}
		b.node, err = replication.Open(replication.Config{
			NodeID: s.nodeID, Dir: dir, FS: b.cfg.FS, Logger: b.logger, Mesh: mesh, Fsync: fsync, FsyncInterval: interval,
			RetentionCheckInterval: s.logRetentionCheck, CleanerBackoff: s.cleanerPause(), ProducerExpiryInterval: s.producerIDChecks, ReplicaLagTimeMax: s.replicaLagMax,
			Events: b.events,
		})
		return err
	}
	if err := b.retryWhileDiskFull(ctx, isNew, func() error { return vfs.SyncTogether(openNode, mark) }); err != nil {
		if mesh != nil && b.node == nil {
			err = errors.Join(err, mesh.Listener.Close())
		}
		return fmt.Errorf("log.dirs: %w", err)
	}
	nodes := map[int32]string{}
	maps.Copy(nodes, stored.Nodes)
	maps.Copy(nodes, b.plan.voterAddresses())
	b.setKnownNodes(nodes)
	return b.openMetadata(ctx, s, isNew)
}

// openMetadata opens the cluster metadata, waits until it has a leader, and tries to catch up with that leader. isNew
// is whether the data directory is new.
func (b *Broker) openMetadata(ctx context.Context, s *settings, isNew bool) (err error) {
	dir := s.logDirs[0]
	joins, err := b.joinsExisting(ctx, s)
	if err != nil {
		return fmt.Errorf("metadata: %w", err)
	}
	metadata := cluster.Config{
		NodeID: s.nodeID, Joins: joins, ClusterID: s.clusterID, Dir: dir, Features: b.cfg.Features,
		NumPartitions: s.numPartitions, ReplicationFactor: s.replicationFactor, Rules: configRules{b}, Logger: b.logger,
	}
	if _, inMemory := b.cfg.FS.(*vfs.Mem); !inMemory || s.firstProducerID >= 0 {
		metadata.FirstProducerID = int64(s.firstProducerID)
	}
	if b.plan.joins {
		metadata.Forward, metadata.Fenced = b.forwardChange, b.fenced
		metadata.CheckSupport = b.checkPeersSupport
	}
	if err := b.retryWhileDiskFull(ctx, isNew, func() (err error) {
		b.metadata, err = cluster.Open(ctx, b.node, b.plan.voterIDs(), b.cfg.FS, metadata)
		return err
	}); err != nil {
		return fmt.Errorf("metadata: %w", err)
	}
	if b.gate != nil {
		close(b.gate.opened)
	}
	if b.guard != nil {
		close(b.guard.opened)
	}
	if err := b.awaitMajority(ctx, s); err != nil {
		return fmt.Errorf("metadata: %w", err)
	}
	if err := b.metadata.CatchUp(ctx); err == nil {
		b.caughtUp = true
	} else {
		b.logger.Warn("the controller does not answer; starting with the metadata that this broker has", "error", err)
	}
	return nil
}

// cleanerPause returns log.cleaner.backoff.ms, but at least 1 ms, so that compaction always lets other work run between its passes.
func (s *settings) cleanerPause() time.Duration { return max(s.cleanerBackoff, time.Millisecond) }

// fsyncPolicy returns the mode and the interval of oncelog.fsync, which has already been validated.
func (s *settings) fsyncPolicy() (replication.Fsync, time.Duration) {
	before, after, _ := cutLast(s.fsync, "=")
	interval, err := time.ParseDuration(after)
	if err != nil {
		interval = 0
	}
	return replication.Fsync(before), interval
}
