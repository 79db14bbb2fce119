package broker

import (
	"context"
	"crypto/rand"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/log/vfs"
)

// filesPerReplica is the number of files that a replica keeps open: its newest segment and that segment's .raft file.
const filesPerReplica = 2

// New partitions must leave an eighth of the file descriptor limit free, within these bounds, for connections and for
// reading older segments.
const (
	minKeptFiles = 32
	maxKeptFiles = 10_000
)

// thisProcess identifies this process, so that brokers that share its file descriptors can be distinguished from others.
var thisProcess = rand.Text()

// A fileCounter caches the result of openFiles. Counting 10,000 open files takes 30 ms, so a result stays valid for
// countAgain times as long as it took. The files that are opened meanwhile are few compared to those that are kept
// free.
type fileCounter struct {
	read func() (open, limit int, err error) // openFiles, except in tests

	mu          sync.Mutex // guards the fields below
	until       time.Time
	open, limit int
}

const countAgain = 20

func (c *fileCounter) count() (open, limit int, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	began := time.Now()
	if began.Before(c.until) {
		return c.open, c.limit, nil
	}
	if c.open, c.limit, err = c.read(); err == nil {
		c.until = time.Now().Add(countAgain * time.Since(began))
	}
	return c.open, c.limit, err
}

// forget invalidates the cached count of open files.
func (c *fileCounter) forget() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.until = time.Time{}
}

// A fileCapacity holds the number of file descriptors that a broker's process has left for partitions.
type fileCapacity struct {
	Process string `json:"process"`
	Free    int    `json:"free"`
	Limit   int    `json:"limit"`
	Wanted  int    `json:"wanted"`           // needed by replicas that this broker is about to open
	Excess  int    `json:"excess,omitempty"` // reserved descriptors that are in use; Free is then 0
}

// localFileCapacity returns how many more files this broker can open for partitions. If that is unknown, or the files
// are in memory, the result is unlimited (math.MaxInt32).
func (b *Broker) localFileCapacity() fileCapacity {
	capacity := fileCapacity{Process: thisProcess, Free: math.MaxInt32, Limit: math.MaxInt32}
	if _, inMemory := b.cfg.FS.(*vfs.Mem); inMemory {
		return capacity
	}
	open, limit, err := b.fileCounter.count()
	if err != nil {
		b.logger.Debug("could not count open files", "error", err)
		return capacity
	}
	capacity.Limit = limit
	free := limit - open - min(max(limit/8, minKeptFiles), maxKeptFiles)
	capacity.Free, capacity.Excess = max(0, free), max(0, -free)
	capacity.Wanted = b.unopened() * filesPerReplica
	return capacity
}

// unopened returns the number of replicas that the metadata assigns to this node and that it has not opened yet.
func (b *Broker) unopened() (count int) {
	image, set := b.image(), b.topics.load()
	if image == set.image {
		return 0
	}
	for _, t := range image.Topics() {
		have := 0
		if was, ok := set.ids[t.ID]; ok {
			have = len(was.partitions)
		}
		one := topic{Topic: t}
		for i := have; i < len(t.Partitions); i++ {
			if one.isHere(i, b.nodeID()) {
				count++
			}
		}
	}
	return count
}

// checkFiles returns an error if new partitions, with the given total number of replicas, would exceed the free file
// descriptors of any broker's process. It assumes that replicas are spread evenly, and that a broker that does not
// respond has enough.
//
// Errors: POLICY_VIOLATION.
func (b *Broker) checkFiles(ctx context.Context, partitions, replicas int) error {
	return checkFileCapacities(b.fileCapacities(ctx), partitions, replicas)
}

// fileCapacities returns the free file descriptors of all running brokers, or nil if this broker has no limit.
func (b *Broker) fileCapacities(ctx context.Context) []fileCapacity {
	here := b.localFileCapacity()
	if here.Free == math.MaxInt32 {
		return nil
	}
	return append(b.remoteFileCapacities(ctx), here)
}

// checkFileCapacities returns POLICY_VIOLATION if new partitions, whose given total number of replicas is spread evenly
// over the brokers in capacities, need more file descriptors than a broker's process has free.
func checkFileCapacities(capacities []fileCapacity, partitions, replicas int) error {
	if len(capacities) == 0 {
		return nil
	}
	share := (replicas + len(capacities) - 1) / len(capacities) * filesPerReplica
	need, wanted := map[string]int{}, map[string]int{}
	for _, capacity := range capacities {
		need[capacity.Process] += share
		wanted[capacity.Process] += capacity.Wanted
	}
	for _, capacity := range capacities {
		if need, free := need[capacity.Process], max(0, capacity.Free-wanted[capacity.Process]); need > free {
			return kafkaerr.New(kerr.PolicyViolation, "%d partitions need %d open files, but only %d of %d are left for "+
				"partitions: raise the limit (ulimit -n) or create fewer partitions",
				partitions, need, free, capacity.Limit)
		}
	}
	return nil
}

// remoteFileCapacities queries the other running brokers for their free file descriptors. A broker that does not
// respond counts as unlimited.
func (b *Broker) remoteFileCapacities(ctx context.Context) (capacities []fileCapacity) {
	if !b.plan.Joins {
		return nil
	}
	heard := b.heardPeers()
	ask := func(ctx context.Context, node int32) (fileCapacity, error) {
		return askPeer[struct{}, fileCapacity](ctx, b, node, peerFiles, struct{}{})
	}
	results := askNodes(ctx, b, slices.Values(heard), "the files that it can open", ask)
	for _, node := range heard {
		capacity, ok := results[node]
		if !ok {
			capacity = fileCapacity{Process: nodeName(node), Free: math.MaxInt32}
		}
		capacities = append(capacities, capacity)
	}
	return capacities
}
