// Package group is the coordinator of consumer groups and share groups. It manages their members, generations and
// assignments, and the offsets that consumer groups commit, inside and outside transactions. Package consumer has the
// decision logic for groups of the new protocol and for share groups; the files share*.go contain the code specific to
// share groups.
//
// This package is part of oncelog's implementation; docs/guides/go.md lists the packages to use.
//
// Each partition of __consumer_offsets that this node leads is a shard: its state is the content of the log up to the
// high watermark, stored in Kafka's own format. Membership changes since the last stable generation are kept only in
// memory, as in Kafka; a new coordinator restores the members of the last stable generation, with fresh sessions.
//
// The package does not depend on sockets, Raft or the transaction coordinator. Pending transactional offsets are
// committed or aborted when their marker is replayed.
package group

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/replication/shard"
)

// A Coordinator serves the groups of the __consumer_offsets partitions that this
// node leads. Its methods may be called concurrently.
//
// mu guards the fields below it. It may be acquired under a view lock, never the other way around.
type Coordinator struct {
	config Config
	logger *slog.Logger

	ctx    context.Context // context of timers and sweeps; canceled by Close
	cancel context.CancelFunc
	work   sync.WaitGroup // timers and sweeps; Add only while not closed

	stateLocks groupLocks // serializes, per share group, the initialization and deletion of partition states

	mu     sync.Mutex // guards the fields below
	closed bool
	served map[int32]*servedPartition
}

// A servedPartition is one partition of __consumer_offsets that this node serves.
type servedPartition struct {
	c     *Coordinator
	index int32
	shard *shard.Shard[*view]
}

// New returns a group coordinator and starts its periodic removal of expired offsets. It serves no partition of
// __consumer_offsets until Lead is called.
func New(config Config) (*Coordinator, error) {
	config, err := config.withDefaults()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	c := &Coordinator{config: config, logger: config.Logger, ctx: ctx, cancel: cancel, served: map[int32]*servedPartition{}}
	c.work.Go(c.runCleanup)
	return c, nil
}

// Close stops serving all partitions, fails all waiting requests with NOT_COORDINATOR, and waits for the coordinator's goroutines.
func (c *Coordinator) Close() {
	c.mu.Lock()
	c.closed = true
	all := c.served
	c.served = map[int32]*servedPartition{}
	c.mu.Unlock()
	c.cancel()
	for _, s := range all {
		s.shard.Close()
	}
	c.work.Wait()
}

// Partition returns the partition of __consumer_offsets that stores a group.
func (c *Coordinator) Partition(group string) int32 {
	return shard.PartitionFor(group, c.config.Partitions())
}

// Lead starts serving a partition of __consumer_offsets whose local replica is p. It returns immediately and follows
// p's leadership from then on: requests fail with NOT_COORDINATOR while another node leads, and with
// COORDINATOR_LOAD_IN_PROGRESS during replay.
func (c *Coordinator) Lead(index int32, p shard.Partition) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return errors.New("group coordinator is closed")
	}
	if c.served[index] != nil {
		return fmt.Errorf("partition %d of __consumer_offsets is served already", index)
	}
	s := &servedPartition{c: c, index: index}
	s.shard = shard.Open(c.ctx, p, func(int32) *view { return newView(c.logger) }, shard.Options[*view]{
		LimitCommits: true,
		OnLoad:       s.startCoordinatingLocked,
		OnUnload:     s.stopCoordinatingLocked,
		OnResume:     s.restartDeadlinesLocked,
		Logger:       c.logger.With("topic", "__consumer_offsets", "partition", index),
	})
	c.served[index] = s
	return nil
}

// Resign stops serving a partition. Waiting requests fail with NOT_COORDINATOR.
func (c *Coordinator) Resign(index int32) {
	c.mu.Lock()
	s := c.served[index]
	delete(c.served, index)
	c.mu.Unlock()
	if s != nil {
		s.shard.Close()
	}
}

// runInBackground runs task in a goroutine that Close waits for, unless the coordinator is closed.
func (c *Coordinator) runInBackground(task func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closed {
		c.work.Go(task)
	}
}

// partitionOf returns the local partition of __consumer_offsets that serves a group.
//
// Errors: InvalidGroupID for an id that is too long to store; NotCoordinator.
func (c *Coordinator) partitionOf(group string) (*servedPartition, error) {
	if len(group) > math.MaxInt16 {
		return nil, fmt.Errorf("the group id has %d bytes, but the limit is 32,767: %w", len(group), kerr.InvalidGroupID)
	}
	index := c.Partition(group)
	c.mu.Lock()
	defer c.mu.Unlock()
	if s := c.served[index]; s != nil {
		return s, nil
	}
	return nil, fmt.Errorf("this broker does not lead partition %d of __consumer_offsets: %w", index, kerr.NotCoordinator)
}

// now returns the current time on the cluster's clock, which tests can move ahead.
func (c *Coordinator) now() time.Time { return time.Now().Add(c.config.Ahead()) }

// allServed returns the partitions of __consumer_offsets that are currently served, sorted by index.
func (c *Coordinator) allServed() []*servedPartition {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.SortedFunc(maps.Values(c.served), func(a, b *servedPartition) int { return int(a.index - b.index) })
}

// runCleanup periodically removes expired offsets and groups, until Close.
func (c *Coordinator) runCleanup() {
	ticker := time.NewTicker(c.config.OffsetsRetentionCheckInterval)
	defer ticker.Stop()
	for {
		select {
		case <-c.ctx.Done():
			return
		case <-ticker.C:
		}
		for _, s := range c.allServed() {
			s.logSweepError(s.removeExpired(c.ctx))
		}
	}
}

// logSweepError logs the failure of a background removal of offsets, unless err is nil or is caused by shutdown or a
// change of coordinator.
func (s *servedPartition) logSweepError(err error) {
	s.logBackgroundError("offsets could not be removed", err, "partition", s.index)
}

// logBackgroundError logs the failure of a background task, unless err is nil or is caused by shutdown or a change of
// coordinator. A later request, a later sweep or another coordinator repeats the task.
func (s *servedPartition) logBackgroundError(what string, err error, about ...any) {
	if err != nil && s.c.ctx.Err() == nil && !errors.Is(err, kerr.NotCoordinator) && !errors.Is(err, kerr.CoordinatorLoadInProgress) {
		s.c.logger.Warn(what, append(about, "err", err)...)
	}
}
