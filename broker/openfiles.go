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

func keptFiles(limit int) int { return min(max(limit/8, minKeptFiles), maxKeptFiles) }

// thisProcess identifies this process, so that brokers that share its file descriptors can be distinguished from others.
var thisProcess = rand.Text()

// A fileCount is the process's use of file descriptors at one moment.
type fileCount struct {
	open, limit int
	replicas    int // of this broker, whose files are among the open ones
}

// A fileCounter caches a fileCount. Counting 10,000 open files takes 30 ms, so a result stays valid for countAgain
// times as long as it took. Apart from those of replicas, the files that are opened meanwhile are few compared to those
// that are kept free.
type fileCounter struct {
	read func() (open, limit int, err error) // openFiles, except in tests

	mu    sync.Mutex // guards the fields below
	until time.Time
	last  fileCount
}

const countAgain = 20

// count returns the process's open files and their limit, and how many replicas in set have their files open.
func (c *fileCounter) count(set *topicSet) (_ fileCount, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	began := time.Now()
	if began.Before(c.until) {
		return c.last, nil
	}
	c.last.replicas = set.replicasWithFiles()
	if c.last.open, c.last.limit, err = c.read(); err == nil {
		c.until = time.Now().Add(countAgain * time.Since(began))
	}
	return c.last, err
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
	Wanted  int    `json:"wanted"`           // needed by replicas of this broker that are unused, or not open yet
	Excess  int    `json:"excess,omitempty"` // reserved descriptors that are in use; Free is then 0

	node     int32
	assigned int // replicas of node in this broker's metadata when the files were counted
}

// localFileCapacity returns how many more files this broker can open for partitions. If that is unknown, or the files
// are in memory, the result is unlimited (math.MaxInt32).
func (b *core) localFileCapacity() fileCapacity {
	capacity := fileCapacity{Process: thisProcess, Free: math.MaxInt32, Limit: math.MaxInt32, node: b.nodeID()}
	if _, inMemory := b.cfg.FS.(*vfs.Mem); inMemory {
		return capacity
	}
	files, err := b.fileCounter.count(b.topics.load())
	if err != nil {
		b.logger.Debug("could not count open files", "error", err)
		return capacity
	}
	capacity.Limit = files.limit
	free := files.limit - files.open - keptFiles(files.limit)
	capacity.Free, capacity.Excess = max(0, free), max(0, -free)
	capacity.assigned = b.assignedReplicas()
	capacity.Wanted = max(0, capacity.assigned-files.replicas) * filesPerReplica
	return capacity
}

// assignedReplicas returns the number of replicas that the metadata assigns to this node.
func (b *core) assignedReplicas() int { return b.replicasOn(b.nodeID()) }

// replicasOn returns the number of replicas that the metadata assigns to a node.
func (b *core) replicasOn(node int32) (count int) {
	for _, t := range b.image().Topics() {
		one := topic{Topic: t}
		for i := range t.Partitions {
			if one.isHere(i, node) {
				count++
			}
		}
	}
	return count
}

// replicasWithFiles returns the number of open replicas, except those that await their first use.
func (s *topicSet) replicasWithFiles() (count int) {
	for _, t := range s.names {
		for _, p := range t.partitions {
			if p != nil && !p.IsUnfounded() {
				count++
			}
		}
	}
	return count
}

// fileCapacities returns the free file descriptors of all running brokers, this one last, or nil if this broker has no limit.
func (b *core) fileCapacities(ctx context.Context) []fileCapacity {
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
func (b *core) remoteFileCapacities(ctx context.Context) (capacities []fileCapacity) {
	if !b.plan.Joins {
		return nil
	}
	heard := b.heardPeers()
	ask := func(ctx context.Context, node int32) (fileCapacity, error) {
		return b.askPeer[fileCapacity](ctx, node, peerFiles, struct{}{})
	}
	results := b.askNodes(ctx, slices.Values(heard), "the files that it can open", ask)
	for _, node := range heard {
		capacity, ok := results[node]
		if !ok {
			capacity = fileCapacity{Process: nodeName(node), Free: math.MaxInt32}
		}
		capacity.node, capacity.assigned = node, b.replicasOn(node)
		capacities = append(capacities, capacity)
	}
	return capacities
}
