package broker

import (
	"context"
	"crypto/rand"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/log/vfs"
)

// filesPerReplica is how many files a replica keeps open: its newest segment and
// the entries of it.
const filesPerReplica = 2

// keptFiles are open files that new partitions leave to connections and to reading
// older segments: an eighth of all, within these bounds.
const (
	leastKeptFiles = 32
	mostKeptFiles  = 10_000
)

// thisProcess tells brokers of one process, which share its open files, from others.
var thisProcess = rand.Text()

// A fileCounter remembers what openFiles said. With 10,000 open files that takes
// 30 ms, so what it said is good for countAgain times as long as it took. What is
// opened meanwhile is little beside the files that are kept free.
type fileCounter struct {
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
	if c.open, c.limit, err = openFiles(); err == nil {
		c.until = time.Now().Add(countAgain * time.Since(began))
	}
	return c.open, c.limit, err
}

// forget makes the next call of count count again.
func (c *fileCounter) forget() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.until = time.Time{}
}

// A fileRoom says how many open files a broker's process has left for partitions.
type fileRoom struct {
	Process string `json:"process"`
	Free    int    `json:"free"`
	Limit   int    `json:"limit"`
	Wanted  int    `json:"wanted"`           // by replicas that this broker is about to open
	Excess  int    `json:"excess,omitempty"` // how many of the files that are kept free are open; Free is 0 then
}

// localFileRoom is how many more files this broker can open. If that is unknown, or the
// files are in memory, there is no limit.
func (b *Broker) localFileRoom() fileRoom {
	room := fileRoom{Process: thisProcess, Free: math.MaxInt32, Limit: math.MaxInt32}
	if _, inMemory := b.cfg.FS.(*vfs.Mem); inMemory {
		return room
	}
	open, limit, err := b.openFiles()
	if err != nil {
		b.logger.Debug("could not count open files", "error", err)
		return room
	}
	room.Limit = limit
	free := limit - open - min(max(limit/8, leastKeptFiles), mostKeptFiles)
	room.Free, room.Excess = max(0, free), max(0, -free)
	room.Wanted = b.unopened() * filesPerReplica
	return room
}

// unopened counts the replicas that the metadata gives to this node and that it has
// not come to yet.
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

// checkFiles refuses new partitions with so many replicas, all together, where a
// process would have too few open files for them. Replicas are spread evenly, and a
// broker that does not answer has room.
//
// Errors: POLICY_VIOLATION.
func (b *Broker) checkFiles(ctx context.Context, partitions, replicas int) error {
	return checkFileRooms(b.fileRooms(ctx), partitions, replicas)
}

// fileRooms returns those of all brokers that run, or nil if there is no limit.
func (b *Broker) fileRooms(ctx context.Context) []fileRoom {
	here := b.localFileRoom()
	if here.Free == math.MaxInt32 {
		return nil
	}
	return append(b.remoteFileRooms(ctx), here)
}

// checkFileRooms is checkFiles for the given rooms.
func checkFileRooms(rooms []fileRoom, partitions, replicas int) error {
	if len(rooms) == 0 {
		return nil
	}
	share := (replicas + len(rooms) - 1) / len(rooms) * filesPerReplica
	need, wanted := map[string]int{}, map[string]int{}
	for _, room := range rooms {
		need[room.Process] += share
		wanted[room.Process] += room.Wanted
	}
	for _, room := range rooms {
		if need, free := need[room.Process], max(0, room.Free-wanted[room.Process]); need > free {
			return refuse(kerr.PolicyViolation, "%d partitions need %d open files, but only %d of %d are left for partitions: raise the limit (ulimit -n) or create fewer partitions",
				partitions, need, free, room.Limit)
		}
	}
	return nil
}

// remoteFileRooms asks the other brokers.
func (b *Broker) remoteFileRooms(ctx context.Context) (rooms []fileRoom) {
	if !b.plan.joins {
		return nil
	}
	heard := b.heardPeers()
	answers := askNodes(ctx, b, slices.Values(heard), "the files that it can open", func(ctx context.Context, node int32) (fileRoom, error) {
		return askPeer[struct{}, fileRoom](ctx, b, node, peerFiles, struct{}{})
	})
	for _, node := range heard {
		room, answered := answers[node]
		if !answered {
			room = fileRoom{Process: nodeName(node), Free: math.MaxInt32}
		}
		rooms = append(rooms, room)
	}
	return rooms
}
