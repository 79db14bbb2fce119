// Package cluster maintains the metadata of the cluster: brokers, topics and their partitions, configurations, features
// and blocks of producer ids.
//
// This package is part of oncelog's implementation; docs/guides/go.md lists the packages to use.
//
// The metadata is a partition of its own, __cluster_metadata-0, whose records are commands. A change is decided by a
// pure function on the newest image, is appended, and takes effect once it is committed and applied. Every node follows
// the log and publishes the applied state as an immutable Image; readers take no lock. A state file caches the image
// between starts.
//
// The package contains neither the wire protocol nor Raft. It does not store the leader of a partition; the partition's
// own replica knows that.
package cluster

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/replication"
	"github.com/oncelog/oncelog/replication/shard"
)

const (
	// stateName is the state file's name in Config.Dir.
	stateName = "metadata.db"
	// saveInterval is the minimum time between two writes of the state file while commands are applied; Close writes the rest.
	saveInterval = time.Second
	// followInterval is the minimum time between two runs in which a node applies the commands that other nodes decided.
	followInterval = 5 * time.Millisecond
)

// Config holds the settings of a Metadata. Zero values select the defaults.
type Config struct {
	NodeID int32
	// ClusterID is the id of the cluster if this node founds it. If it is empty, a random one is used.
	ClusterID string
	// Dir is the directory of the state file, on the operating system's file system. If it is empty, there is no state
	// file, and every start replays the whole log.
	Dir string
	// Features are finalized when this node founds the cluster. They override the default, which is the newest level of each.
	Features map[string]int16
	// NumPartitions applies to topics that are created without a number of partitions (num.partitions). The default is 1.
	NumPartitions int32
	// ReplicationFactor applies to topics that are created without one (default.replication.factor). The default is 1.
	ReplicationFactor int16
	// FirstProducerID applies if this node grants the cluster's first block of producer ids. If it is negative, the clock decides.
	FirstProducerID int64
	// Rules validates configurations. If it is nil, all are accepted.
	Rules ConfigRules
	// Forward sends a request to Metadata.Serve on another node. It is nil if this node is the only one.
	// It returns NOT_CONTROLLER if it has sent nothing.
	Forward func(ctx context.Context, node int32, request []byte) ([]byte, error)
	// Leader returns the node that leads the metadata, or -1 while none is known. If it is nil, this node leads.
	Leader func() int32
	// WaitLed blocks until the metadata has a leader. It is required if Forward is set.
	WaitLed func(ctx context.Context) error
	// Fenced reports whether a broker is unresponsive or stopping. If it is nil, none is.
	Fenced func(node int32) bool
	Logger *slog.Logger // if nil, nothing is logged

	mapFlags int // 0, except in tests, which set flags that make mapping the state file fail
}

// Metadata is this node's replica of the cluster metadata. It serves the current Image and submits changes to the leader.
//
// The shard owns all state; image is the state that it last published. The state file is used only while the shard
// applies its log, which one goroutine does at a time, and by Close after the shard is closed.
type Metadata struct {
	cfg       Config
	logger    *slog.Logger
	shard     *shard.Shard[*view]
	group     *replication.Partition // nil if the shard runs on another kind of partition
	partition shard.Partition
	view      *view
	state     *stateFile // nil if there is no state file
	stateDue  bool       // the log was empty, so the state file is created on its first write and does not delay the start
	saved     time.Time  // when the state file was last written
	image     atomic.Pointer[Image]
	changed   atomic.Pointer[chan struct{}]
}

// OpenOn opens the metadata on p, the partition __cluster_metadata-0. It returns immediately with the image from the
// state file, and applies the rest of the log in the background.
func OpenOn(ctx context.Context, p shard.Partition, cfg Config) (*Metadata, error) {
	if err := cfg.check(); err != nil {
		return nil, err
	}
	m := &Metadata{cfg: cfg, logger: cfg.Logger, partition: p}
	first := newImage()
	if _, err := os.Stat(filepath.Join(cfg.Dir, stateName)); cfg.Dir != "" && p.EndOffset() == 0 && errors.Is(err, fs.ErrNotExist) {
		m.stateDue = true
		m.saved = time.Now()
	} else if cfg.Dir != "" {
		if first, err = m.restore(p.EndOffset()); err != nil {
			return nil, err
		}
	}
	m.publish(first)
	m.view = &view{image: first, shared: true, dirty: map[part]struct{}{}}
	runCtx := context.WithoutCancel(ctx) // ctx bounds only the start; Close stops the background work
	m.shard = shard.Open(runCtx, p, func(int32) *view { return m.view }, shard.Options[*view]{
		Follow: true, LimitCommits: true, Persist: m.publishApplied, Park: 5 * time.Second, WakeInterval: followInterval, Logger: cfg.Logger,
	})
	return m, nil
}

// check fills in the defaults of c, and returns an error if one of its feature levels is not supported.
func (c *Config) check() error {
	c.NumPartitions = cmp.Or(c.NumPartitions, 1)
	c.ReplicationFactor = cmp.Or(c.ReplicationFactor, 1)
	c.Rules = cmp.Or[ConfigRules](c.Rules, noRules{})
	c.Logger = cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	if c.Leader == nil {
		c.Leader = func() int32 { return c.NodeID }
	}
	for name, level := range c.Features {
		if err := checkFeature(name, level); err != nil {
			return err
		}
	}
	return nil
}

var (
	errTornState = errors.New("metadata state file is damaged")
	errNoState   = errors.New("no metadata state file can be kept here")
)

// restore opens or creates the state file, which caches the metadata between starts, and returns its image. A damaged
// file is discarded, and the image is then empty. So is a file that is ahead of logEnd, the end offset of the metadata
// log, which a power failure can cause, because it reflects commands that were lost.
func (m *Metadata) restore(logEnd int64) (*Image, error) {
	state, img, why, err := openState(filepath.Join(m.cfg.Dir, stateName), m.cfg.mapFlags)
	if err == nil && img.Offset > logEnd {
		why = fmt.Errorf("applied offset %d is beyond the log end %d: %w", img.Offset, logEnd, errTornState)
		img, err = newImage(), state.reset()
	}
	if errors.Is(err, errNoState) {
		m.logger.Warn("the metadata is kept without its state file; every start replays the whole metadata log", "err", err)
		return newImage(), nil
	}
	if err != nil {
		return nil, fmt.Errorf("metadata state: %w", err)
	}
	m.state = state
	if why != nil {
		m.logger.Warn("metadata state file was thrown away and is built again from the log", "err", why)
	}
	return img, nil
}

// publishApplied makes the metadata image in v visible to readers and, at most once per saveInterval, caches it in the
// state file. It always returns nil: a failed write is logged, and only leaves the file older than it could be.
func (m *Metadata) publishApplied(v *view, _ int64) error {
	v.shared = true
	m.publish(v.image)
	if time.Since(m.saved) < saveInterval || !m.hasState() {
		return nil
	}
	m.saved = time.Now()
	if err := m.save(); err != nil {
		m.logger.Warn("metadata state file could not be written; the next start replays more of the log", "err", err)
	}
	return nil
}

// hasState reports whether there is a state file, which caches the metadata between starts. If its creation was
// deferred, it creates the file first.
func (m *Metadata) hasState() bool {
	if m.stateDue {
		m.stateDue = false
		if _, err := m.restore(0); err != nil {
			m.logger.Warn("metadata state file could not be made; the next start replays the whole metadata log", "err", err)
		}
	}
	return m.state != nil
}

// save writes the parts of the metadata image that have changed since the last save to the state file. If that fails,
// the next save writes them.
func (m *Metadata) save() error {
	err := m.state.save(m.view.image, m.view.dirty)
	if err == nil {
		clear(m.view.dirty)
	}
	return err
}

func (m *Metadata) publish(img *Image) {
	next := make(chan struct{})
	m.image.Store(img)
	if old := m.changed.Swap(&next); old != nil {
		close(*old)
	}
}

// Stop stops applying the metadata log, and fails the changes that wait for it. Image still works. The caller must also call Close.
func (m *Metadata) Stop() { m.shard.Close() }

// Close stops applying the metadata log, and writes and closes the state file that caches the image.
func (m *Metadata) Close() error {
	m.Stop()
	if !m.hasState() || m.state.db == nil {
		return nil
	}
	err := m.save()
	if errors.Is(err, errTornState) { // the file is a cache, which the next start rebuilds
		m.logger.Warn("metadata state file is damaged and was thrown away; the next start replays the log", "err", err)
		err = m.state.reset()
	}
	return errors.Join(err, m.state.close())
}

// Image returns the newest metadata that this node has applied.
func (m *Metadata) Image() *Image { return m.image.Load() }

// Changed returns a channel that is closed when the next Image is published. To miss no change, call Changed first,
// then inspect the image, then wait.
func (m *Metadata) Changed() <-chan struct{} { return *m.changed.Load() }

// WaitReady blocks until this node leads the metadata and can decide changes, or ctx is done.
func (m *Metadata) WaitReady(ctx context.Context) error { return m.shard.WaitReady(ctx) }

// WaitLed blocks until the metadata has a leader that can decide changes, on this node or another, or ctx is done.
func (m *Metadata) WaitLed(ctx context.Context) error {
	if m.cfg.Forward == nil {
		return m.WaitReady(ctx)
	}
	return m.cfg.WaitLed(ctx)
}

// CatchUp blocks until this node has applied all changes that were decided before the call. If the leader cannot be
// reached, it retries until ctx is done.
//
// Errors: the context's error.
func (m *Metadata) CatchUp(ctx context.Context) error {
	_, err := m.retryChange(ctx, change{})
	return err
}

// Leader returns the id of the node that leads the metadata, or -1 while none is known.
func (m *Metadata) Leader() int32 { return m.cfg.Leader() }

// CreateTopic creates a topic and returns its metadata. With spec.ValidateOnly, it only returns the topic that it would
// create. A partition count or replication factor of -1 selects the default.
//
// Errors: those of decideTopic, NOT_CONTROLLER.
func (m *Metadata) CreateTopic(ctx context.Context, spec TopicSpec) (Topic, error) {
	if len(spec.Assignments) == 0 {
		if spec.Partitions == -1 {
			spec.Partitions = m.cfg.NumPartitions
		}
		if spec.ReplicationFactor == -1 {
			spec.ReplicationFactor = m.cfg.ReplicationFactor
		}
	}
	out, err := m.change(ctx, change{CreateTopic: &spec})
	if out.Topic == nil {
		return Topic{}, err
	}
	return *out.Topic, err
}

// DeleteTopic permanently deletes the topic with the given id from the metadata.
//
// Errors: those of decideDelete, NOT_CONTROLLER.
func (m *Metadata) DeleteTopic(ctx context.Context, id UUID) error {
	_, err := m.change(ctx, change{DeleteTopic: &id})
	return err
}

// AddPartitions grows a topic to count partitions. assignments lists the replicas of each new partition; if it is nil,
// the controller places them. With validateOnly, it only checks the request.
//
// Errors: those of decideGrow, NOT_CONTROLLER.
func (m *Metadata) AddPartitions(ctx context.Context, id UUID, count int32, assignments [][]int32, validateOnly bool) error {
	_, err := m.change(ctx, change{AddPartitions: &addPartitionsRequest{id, count, assignments, validateOnly}})
	return err
}

// AlterConfigs applies operations to the dynamic configurations of a resource, as Kafka's IncrementalAlterConfigs does.
// With validateOnly, it only checks them.
//
// Errors: those of decideConfigs, NOT_CONTROLLER.
func (m *Metadata) AlterConfigs(ctx context.Context, r Resource, ops []ConfigOp, validateOnly bool) error {
	_, err := m.change(ctx, change{AlterConfigs: &alteration{Resource: r, Ops: ops, ValidateOnly: validateOnly}})
	return err
}

// ReplaceConfigs replaces all dynamic configurations of a resource with values, as Kafka's AlterConfigs does. With
// validateOnly, it only checks them.
//
// Errors: UNKNOWN_TOPIC_OR_PARTITION, INVALID_REQUEST, INVALID_CONFIG, NOT_CONTROLLER.
func (m *Metadata) ReplaceConfigs(ctx context.Context, r Resource, values map[string]string, validateOnly bool) error {
	_, err := m.change(ctx, change{AlterConfigs: &alteration{Resource: r, Replace: values, Replaces: true, ValidateOnly: validateOnly}})
	return err
}

// SetFeature finalizes a level of a feature; level 0 removes the feature.
//
// Errors: INVALID_UPDATE_VERSION, NOT_CONTROLLER.
func (m *Metadata) SetFeature(ctx context.Context, name string, level int16) error {
	_, err := m.change(ctx, change{SetFeature: &setFeature{name, level}})
	return err
}

// update calls decide with the newest image, appends the commands that it returns to the metadata log, and returns once
// they are applied on this node. The first update also creates the cluster. decide must be pure, and runs under the
// view lock, which guards the image.
func (m *Metadata) update(ctx context.Context, decide func(*Image) ([]command, error)) error {
	founding := m.firstCommand()
	now := time.Now().UnixMilli()
	_, err := m.shard.Update(ctx, "", func(v *view, _ int32) (shard.Write, error) {
		commands, err := decide(v.image)
		if err != nil || len(commands) == 0 {
			return shard.Write{}, err
		}
		if v.image.ClusterID == "" {
			commands = append([]command{founding}, commands...)
		}
		var w shard.Write
		for _, c := range commands {
			w.Records = append(w.Records, record.Record{Timestamp: now, Value: c.encode()})
		}
		if v.image.ClusterID == "" { // brokers distinguish two foundings with the same cluster id by their first batches
			w.Records[0].Key = []byte(rand.Text())
		}
		return w, nil
	})
	return controllerError(err)
}

// firstCommand returns the metadata command that creates a new cluster, with the configured or a random cluster id and
// the initial feature levels.
func (m *Metadata) firstCommand() command {
	return command{Found: &foundCluster{ClusterID: cmp.Or(m.cfg.ClusterID, NewUUID().String()), Features: m.foundingFeatures()}}
}

// foundingFeatures returns the feature levels that are finalized when this node creates a cluster: the defaults,
// overridden by Config.Features.
func (m *Metadata) foundingFeatures() map[string]int16 {
	features := defaultFeatures()
	maps.Copy(features, m.cfg.Features)
	return features
}

// controllerError converts the errors for a wrong, loading or unavailable coordinator, and for a leader without a
// majority, into NOT_CONTROLLER, on which clients of the metadata retry. Other errors are returned unchanged.
func controllerError(err error) error {
	for _, code := range []error{kerr.NotCoordinator, kerr.CoordinatorLoadInProgress, kerr.CoordinatorNotAvailable, kerr.NotEnoughReplicas} {
		if errors.Is(err, code) {
			return fmt.Errorf("metadata: %v: %w", err, kerr.NotController)
		}
	}
	return err
}
