package replication

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/replication/transport"
)

// A cluster is a set of nodes in one process, connected in memory, on in-memory disks that can fail.
type cluster struct {
	t    testing.TB
	spec Spec
	cfg  Config

	members []int32      // the nodes, all of them voters
	elects  bool         // the nodes start elections by themselves
	delay   atomic.Int64 // the network's maximum one-way delay, in microseconds

	mu      sync.Mutex
	rng     *rand.Rand
	nodes   map[int32]*Node
	cut     map[[2]int32]bool                  // keyed by {from, to}
	sent    map[[2]int32]chan struct{}         // closed when the newest request has arrived
	resumed map[[2]int32]time.Time             // when a node regained contact with another
	silent  map[int32]bool                     // the node gets no responses to its pings; all other traffic continues
	passes  func(from, to int32, req any) bool // reports whether a request is delivered; nil delivers all
	changed wakeup                             // signaled when a node starts or a link changes
	tasks   sync.WaitGroup
	mem     map[int32]*vfs.Mem
	disk    map[int32]*vfs.Err
}

func newCluster(t testing.TB, seed uint64, cfg Config, members ...int32) *cluster {
	c := &cluster{
		t:       t,
		members: members,
		cfg:     cfg,
		rng:     rand.New(rand.NewPCG(seed, 0)),
		spec: Spec{
			ID:     PartitionID{TopicID: [16]byte{1}},
			Topic:  "fuzz",
			Voters: members,
			Log:    log.Config{SegmentBytes: 8 << 10, Retention: log.Unlimited},
		},
		nodes:   make(map[int32]*Node),
		cut:     make(map[[2]int32]bool),
		sent:    make(map[[2]int32]chan struct{}),
		resumed: make(map[[2]int32]time.Time),
		silent:  make(map[int32]bool),
		mem:     make(map[int32]*vfs.Mem),
		disk:    make(map[int32]*vfs.Err),
	}
	for _, id := range members {
		c.mem[id] = vfs.NewMem()
		c.disk[id] = vfs.NewErr(c.mem[id])
	}
	return c
}

// start opens the node id of the test cluster, and its replica of the cluster's partition.
func (c *cluster) start(id int32) error { return c.startWith(id, c.spec) }

func (c *cluster) startWith(id int32, spec Spec) error {
	cfg := c.cfg
	cfg.NodeID = id
	cfg.Dir = "data"
	cfg.FS = c.disk[id]
	cfg.links = memoryLinks{c, id}
	cfg.manualElections = !c.elects
	cfg.noteAppliedEvery = 5                   // so that restarts resume in the middle of the log
	cfg.catchUpEntries = maxAppendEntries + 16 // so that a log of a hundred entries takes several appends
	n, err := Open(cfg)
	if err != nil {
		return err
	}
	// The node is reachable before its partition is open.
	c.mu.Lock()
	c.nodes[id] = n
	c.changed.signal()
	c.mu.Unlock()
	if _, err := n.OpenPartition(context.Background(), spec); err != nil {
		c.stop(id)
		return err
	}
	return nil
}

func (c *cluster) stop(id int32) {
	c.mu.Lock()
	n := c.nodes[id]
	delete(c.nodes, id)
	last := len(c.nodes) == 0
	c.mu.Unlock()
	if last {
		defer c.tasks.Wait() // for the requests in flight
	}
	if n == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Duration(c.intn(50))*time.Millisecond)
	defer cancel()
	if err := n.Close(ctx); err != nil && !isDiskError(err) {
		c.t.Errorf("close of node %d: %v", id, err)
	}
}

func isDiskError(err error) bool {
	return errors.Is(err, vfs.EIO) || errors.Is(err, vfs.ENOSPC) || errors.Is(err, log.ErrFailed) || errors.Is(err, vfs.ErrCrashed)
}

// partition returns the replica on a node, or nil while the node is down.
func (c *cluster) partition(id int32) *Partition {
	n := c.node(id)
	if n == nil {
		return nil
	}
	return n.Partition(c.spec.ID)
}

// campaign makes a replica start an election.
func (c *cluster) campaign(id int32) {
	if p := c.partition(id); p != nil {
		p.reelect()
	}
}

// reelect begins an election without waiting for it. An only member without Raft has one when its group starts.
func (p *Partition) reelect() {
	if g := p.group.Load(); g.raft == nil {
		p.restartGroup(g, errNotLeader)
	} else {
		g.campaign()
	}
}

// silence sets whether a node misses the responses to its pings, and so considers contact with all other nodes lost.
// All other traffic continues.
func (c *cluster) silence(id int32, silent bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.silent[id] = silent
}

// leader returns the ready leader with the highest epoch, or nil if there is none.
func (c *cluster) leader() *Partition {
	var best *Partition
	for _, id := range c.members {
		p := c.partition(id)
		if p != nil && p.Leadership().Ready && (best == nil || p.Leadership().Epoch > best.Leadership().Epoch) {
			best = p
		}
	}
	return best
}

func (c *cluster) intn(n int) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.rng.IntN(n)
}

// anyone returns the id of a random node of the test cluster.
func (c *cluster) anyone() int32 { return c.members[c.intn(len(c.members))] }

func (c *cluster) chance(percent int) bool { return c.intn(100) < percent }

func (c *cluster) setCut(from, to int32, cut bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.cut[[2]int32{from, to}] = cut
	c.changed.signal()
}

func (c *cluster) isCut(from, to int32) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.cut[[2]int32{from, to}]
}

func (c *cluster) heal() {
	c.mu.Lock()
	defer c.mu.Unlock()
	clear(c.cut)
	c.changed.signal()
	c.passes = nil
}

// letPass makes the test network deliver from now on only those requests between nodes for which passes returns true. A
// nil passes delivers all.
func (c *cluster) letPass(passes func(from, to int32, req any) bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.passes = passes
}

func (c *cluster) isLost(from, to int32, req any) bool {
	c.mu.Lock()
	passes := c.passes
	c.mu.Unlock()
	return passes != nil && !passes(from, to, req)
}

// memoryLinks connects the nodes of a cluster. Requests are copied, as on a real network, and may be delayed.
type memoryLinks struct {
	c    *cluster
	from int32
}

var errUnreachable = errors.New("unreachable")

// up returns a channel to wait on before sending to the node to. It is already closed if the node is reachable or if
// elections are manual, because such tests need Raft to keep retrying. Otherwise it is closed at the next change of the
// test network.
func (m memoryLinks) up(to int32) <-chan struct{} {
	m.c.mu.Lock()
	changed := m.c.changed.next()
	m.c.mu.Unlock()
	if !m.c.elects || m.c.reaches(m.from, to) {
		return reachable
	}
	return changed
}

func (m memoryLinks) peer(node int32) peer { return memoryPeer{m, node} }

// A memoryPeer is another node of a cluster. It is alive while it runs and is not cut off.
type memoryPeer struct {
	memoryLinks
	to int32
}

func (p memoryPeer) Call(ctx context.Context, request []byte) ([]byte, error) {
	if err := p.travel(p.from, p.to); err != nil {
		return nil, err
	}
	n := p.c.node(p.to)
	if n == nil {
		return nil, errUnreachable
	}
	b, err := n.callHandler(nil)(ctx, p.from, request)
	return b, errors.Join(err, p.travel(p.to, p.from))
}

func (p memoryPeer) Alive() bool { return p.c.reaches(p.from, p.to) }

func (p memoryPeer) LastContact() (time.Duration, bool) { return 0, true }

func (p memoryPeer) Reaches(node int32) (alive, known bool) {
	return p.c.reaches(p.to, node), p.Alive()
}

func (c *cluster) reaches(from, to int32) bool {
	return c.node(to) != nil && !c.isCut(from, to) && !c.isCut(to, from)
}

// node returns a node, or nil while it is down.
func (c *cluster) node(id int32) *Node {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.nodes[id]
}

// contact returns the state of this node's contact with the node to. It counts as recent unless the test has silenced
// this node, so only that fences a leader. Fencing by lost contact is tested on real connections.
func (m memoryLinks) contact(to int32) contact {
	m.c.mu.Lock()
	defer m.c.mu.Unlock()
	return contact{recent: !m.c.silent[m.from], resumed: m.c.resumed[[2]int32{m.from, to}]}
}

// reachable is a closed channel, so requests to a node that is cut off are sent, and fail after a delay.
var reachable = func() chan struct{} {
	c := make(chan struct{})
	close(c)
	return c
}()

// send delivers a copy of req to the partition id on the node to in the background, in order as a connection does, and
// calls done with the response or an error. It pauses before it reads the request's bytes, like a connection whose
// buffer is full.
func (m memoryLinks) send(to int32, id PartitionID, generation uint32, req any, done func(any, error)) {
	m.linger()
	req = m.c.copyRequest(req)
	way := [2]int32{m.from, to}
	arrived := make(chan struct{})
	m.c.mu.Lock()
	before := m.c.sent[way]
	m.c.sent[way] = arrived
	m.c.mu.Unlock()
	m.c.tasks.Go(func() {
		wait := m.deliver(to, id, generation, req, before)
		close(arrived)
		response, err := wait(context.Background())
		if err != nil {
			err = fmt.Errorf("node %d: %w", to, err)
		} else if err = m.travel(to, m.from); err != nil {
			response = nil
		}
		done(response, err)
	})
}

func (m memoryLinks) deliver(to int32, id PartitionID, generation uint32, req any, before chan struct{}) transport.Wait {
	err := m.travel(m.from, to)
	if m.c.isLost(m.from, to, req) {
		<-time.After(100 * time.Millisecond)
		err = errUnreachable
	}
	if before != nil {
		<-before
	}
	m.c.mu.Lock()
	n := m.c.nodes[to]
	m.c.mu.Unlock()
	if err == nil && n == nil {
		err = errUnreachable
	}
	if err != nil {
		return failedWait(err)
	}
	return n.receiveRequest(id, generation, req)
}

func (m memoryLinks) linger() {
	if delay := time.Duration(m.c.intn(int(m.c.delay.Load())+1)) * time.Microsecond; delay > 0 {
		<-time.After(delay)
	}
}

func (m memoryLinks) travel(from, to int32) error {
	cut := m.c.isCut(from, to)
	if cut {
		<-time.After(100 * time.Millisecond)
	} else {
		m.linger()
	}
	if cut || m.c.isCut(from, to) {
		return errUnreachable
	}
	return nil
}

func (c *cluster) copyRequest(req any) any {
	switch r := req.(type) {
	case transport.Idle:
		req = r.AppendEntriesRequest
	case transport.Urgent:
		req = r.AppendEntriesRequest
	}
	a, ok := req.(*raft.AppendEntriesRequest)
	if !ok {
		return req // Raft does not modify other requests
	}
	out := *a
	out.Entries = make([]*raft.Log, len(a.Entries))
	for i, e := range a.Entries {
		if batch := record.Batch(e.Data); isBatch(e) && batch.Checksum() != batch.CRC() {
			c.t.Errorf("index %d is sent with bytes that are no longer its batch", e.Index)
		}
		entry := *e
		entry.Data, entry.Extensions = bytes.Clone(e.Data), bytes.Clone(e.Extensions)
		out.Entries[i] = &entry
	}
	return &out
}
