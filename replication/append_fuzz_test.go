package replication

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"log/slog"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oncelog/oncelog/internal/testing/testseed"
)

var (
	fuzzRuns = flag.Uint64("runs", 0, "how many seeds TestAppendFuzz runs; 0: 80, or one with -short")
	fuzzSeed = flag.Uint64("seed", 0, "run the append fuzz with this seed only")
)

// soloEvery selects the runs with one voter instead of three: one in this many.
const soloEvery = 5

// viaRaftEvery selects the single-voter runs that append through Raft, as during a membership change: one in this many.
const viaRaftEvery = 2 * soloEvery

// TestAppendFuzz runs three replicas, or in some runs one, and idempotent producers with five batches in flight,
// while leaders change, disks fail and nodes are cut off. Every acknowledged batch must be
// in the log once, at its offset and in order.
func TestAppendFuzz(t *testing.T) {
	if *fuzzSeed != 0 {
		t.Log(runFuzz(t, *fuzzSeed, nil))
		return
	}
	runs := cmp.Or(*fuzzRuns, 80)
	if testing.Short() {
		runs = cmp.Or(*fuzzRuns, 1)
	}
	first := testseed.Get(t)
	var total fuzzCount
	for seed := first; seed < first+runs && !t.Failed(); seed++ {
		total.add(runFuzz(t, seed, nil))
	}
	t.Log(total)
}

type fuzzCount struct {
	leaderships, acked, duplicates, kicks, cuts, transfers, diskErrors, reopened, powerCuts int

	installs int // boundaries installed on followers
	unseen   int // acked batches that retention deleted before they were observed
}

func (c *fuzzCount) add(o fuzzCount) {
	c.leaderships += o.leaderships
	c.acked += o.acked
	c.duplicates += o.duplicates
	c.kicks += o.kicks
	c.cuts += o.cuts
	c.transfers += o.transfers
	c.diskErrors += o.diskErrors
	c.reopened += o.reopened
	c.powerCuts += o.powerCuts
	c.installs += o.installs
	c.unseen += o.unseen
}

func (c fuzzCount) String() string {
	return fmt.Sprintf("leaderships %d, batches acked %d, duplicates %d, kicks %d, cuts %d, transfers %d, disk errors %d, "+
		"reopened %d (%d after a power cut), installs %d, deleted unseen %d",
		c.leaderships, c.acked, c.duplicates, c.kicks, c.cuts, c.transfers, c.diskErrors, c.reopened, c.powerCuts, c.installs, c.unseen)
}

// A fuzz is one run of the append fuzz, in its own bubble.
type fuzz struct {
	*cluster
	seed uint64
	ctx  context.Context // canceled when the nemesis ends
	over chan struct{}   // closed when a stuck producer must give up

	faulty bool        // a proposal tracker is broken on purpose
	logged lastLines   // the nodes' log output
	ambush atomic.Bool // if set, an election starts just before the next proposal is stored

	mu         sync.Mutex
	count      fuzzCount
	epochs     map[int32]bool
	acked      map[ackKey]ackedBatch
	seen       map[int64]seenBatch // the committed batches, by offset
	violations []string
}

// lastLines keeps the last warnings about partitions that a logger wrote. It counts the
// installed boundaries, and the replicas that found acknowledged entries missing.
type lastLines struct {
	mu       sync.Mutex
	lines    []string
	installs int
	losses   int
}

func (l *lastLines) logger() *slog.Logger {
	return slog.New(slog.NewTextHandler(l, &slog.HandlerOptions{Level: slog.LevelInfo}))
}

func (l *lastLines) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if strings.Contains(string(b), `msg="the disk lost entries`) {
		l.losses++
	}
	switch {
	case strings.Contains(string(b), `msg="installed the leader's boundary"`):
		l.installs++
	case !strings.Contains(string(b), "msg=raft") && !strings.Contains(string(b), "level=INFO"):
		l.lines = append(l.lines[max(0, len(l.lines)-9):], string(b))
	}
	return len(b), nil
}

type ackKey struct {
	producer int64
	sequence int32
}

type ackedBatch struct {
	offset int64
	crc    uint32
}

func (f *fuzz) violation(format string, args ...any) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.violations) < 10 {
		f.violations = append(f.violations, fmt.Sprintf(format, args...))
	}
}

// checkInvariants records a violation if p breaks an invariant. It skips runs with a faulty tracker, which must show
// that the fuzzer finds the damage in the logs.
func (f *fuzz) checkInvariants(p *Partition) {
	if f.faulty {
		return
	}
	if err := brokenInvariants(p); err != nil {
		f.violation("node %d: broken invariant: %v", p.node.cfg.NodeID, err)
	}
}

// runFuzz runs the append fuzz test once in a synctest bubble with the given seed, fails the test on any violated
// invariant, and returns the counts of faults and batches. faulty, if not nil, substitutes a deliberately broken
// proposal tracker.
func runFuzz(t *testing.T, seed uint64, faulty func(*proposer) proposalTracker) fuzzCount {
	count, violations := fuzzBubble(t, seed, faulty)
	if len(violations) > 0 {
		t.Errorf("seed %d:\n%s", seed, strings.Join(violations, "\n"))
	}
	return count
}

func fuzzBubble(t *testing.T, seed uint64, faulty func(*proposer) proposalTracker) (count fuzzCount, violations []string) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(context.Background())
		defer cancel()
		voters := []int32{1, 2, 3}
		if seed%soloEvery == 0 {
			voters = voters[:1]
		}
		f := &fuzz{
			cluster: newCluster(t, seed, Config{}, voters...), seed: seed, ctx: ctx, over: make(chan struct{}),
			epochs: make(map[int32]bool), acked: make(map[ackKey]ackedBatch), seen: make(map[int64]seenBatch),
		}
		if seed%3 == 0 {
			f.cfg.Fsync = FsyncAlways
		}
		f.cfg.Logger = f.logged.logger()
		if seed%2 == 0 {
			f.keepLittle()
		}
		f.temper(faulty)
		for _, id := range f.members {
			if err := f.start(id); err != nil {
				t.Fatal(err)
			}
		}
		var watchers, producers sync.WaitGroup
		watch, stopWatching := context.WithCancel(context.Background())
		for _, id := range f.members {
			watchers.Go(func() { f.watch(watch, id) })
		}
		crowd := 1 + f.intn(8)
		if len(voters) == 1 {
			crowd = 30 // so that rounds exceed Raft's batch size
		}
		for id := range int64(crowd) {
			producers.Go(func() { (&fuzzProducer{f: f, id: id + 1, window: 1}).run() })
		}
		f.nemesis()
		cancel()
		patience := 20
		if faulty != nil {
			patience = 4
		}
		f.recover(&producers, patience)
		stopWatching()
		watchers.Wait()
		f.judgeLogs()
		for _, id := range f.members {
			f.stop(id)
		}
		if f.logged.losses > 0 { // the power is cut only with fsync=always
			f.violation("%d times a replica missed entries that it had acknowledged", f.logged.losses)
		}
		if len(f.violations) > 0 {
			f.violations = append(f.violations, f.logged.lines...)
		}
		count, violations = f.count, f.violations
		count.leaderships = len(f.epochs)
		count.acked = len(f.acked)
		count.installs = f.logged.installs
	})
	return count, violations
}

// recover ends all faults, and waits until the producers finish and the replicas are equal; otherwise it records a
// violation. patience is the number of 10 s waits for the producers, after each of which it starts an election.
func (f *fuzz) recover(producers *sync.WaitGroup, patience int) {
	f.heal()
	for _, id := range f.members {
		f.disk[id].SetRules()
		if f.partition(id) != nil {
			continue
		}
		if err := f.start(id); err != nil {
			f.violation("node %d does not start again: %v", id, err)
		}
	}
	done := make(chan struct{})
	go func() {
		producers.Wait()
		close(done)
	}()
	for range patience {
		select {
		case <-done:
		case <-time.After(10 * time.Second):
			f.campaign(f.anyone())
			continue
		}
		break
	}
	select {
	case <-done:
	case <-time.After(10 * time.Second): // for the last election
		f.violation("a producer is stuck: %s\n%s", f.describe(), raftStacks())
		close(f.over)
		select {
		case <-done:
		case <-time.After(time.Minute): // the bubble cannot end, and its timers would run until the test times out
			panic(fmt.Sprintf("seed %d: an append never returns: %s", f.seed, f.describe()))
		}
	}
	for range 100 {
		if f.level() {
			return
		}
		if f.leader() == nil {
			f.campaign(f.anyone())
		}
		time.Sleep(5 * time.Second)
	}
	f.violation("replicas do not become equal: %s", f.describe())
}

// level reports whether all replicas hold and have committed the same entries, and retention has nothing left to delete.
func (f *fuzz) level() bool {
	lead := f.leader()
	if lead == nil {
		return false
	}
	if _, more := lead.Log().RetentionStart(time.Now(), lead.HighWatermark()); more {
		return false
	}
	for _, id := range f.members {
		p := f.partition(id)
		if p == nil || p.Log().LastIndex() != lead.Log().LastIndex() || p.HighWatermark() != lead.EndOffset() ||
			p.StartOffset() != lead.StartOffset() {
			return false
		}
	}
	return true
}

func (f *fuzz) describe() string {
	var s strings.Builder
	for _, id := range f.members {
		p := f.partition(id)
		if p == nil {
			fmt.Fprintf(&s, "node %d down; ", id)
			continue
		}
		g := p.group.Load()
		p.proposer.mu.Lock()
		fmt.Fprintf(&s, "node %d %+v raft leads in %d term %d ", id, p.Leadership(), g.leadingTerm(), g.term())
		fmt.Fprintf(&s, "last %d hw %d end %d ", g.log.LastIndex(), p.HighWatermark(), g.log.EndOffset())
		fmt.Fprintf(&s, "failed %v unclean %v ", g.store.failed.Load(), g.transport.forgetful.Load() != nil)
		fmt.Fprintf(&s, "requests %d turn %v ", len(g.transport.consumer), p.proposer.tokenHeld)
		fmt.Fprintf(&s, "waiting %d commits %d ", len(p.proposer.queue), len(p.proposer.uncommitted))
		fmt.Fprintf(&s, "round %v; ", p.proposer.round)
		p.proposer.mu.Unlock()
	}
	return s.String()
}

// raftStacks returns the stacks of Raft's main goroutines, which handle all requests of a group.
func raftStacks() string {
	buf := make([]byte, 16<<20)
	var found []string
	for stack := range strings.SplitSeq(string(buf[:runtime.Stack(buf, true)]), "\n\n") {
		if strings.Contains(stack, "(*Raft).run(") {
			found = append(found, stack)
		}
	}
	return strings.Join(found, "\n\n")
}

// watch checks the replica on node id until ctx is done, and records a violation if it breaks an invariant, its high
// watermark falls, or the batches below that change.
func (f *fuzz) watch(ctx context.Context, id int32) {
	var last *Partition
	var hw, from int64
	for {
		p := f.partition(id)
		if p == nil {
			select {
			case <-time.After(10 * time.Millisecond):
				continue
			case <-ctx.Done():
				return
			}
		}
		if p != last {
			last = p
			hw = 0
			from = 0
		}
		moved := p.Moved()
		l, now := p.Leadership(), p.HighWatermark()
		if now < hw {
			f.violation("node %d: high watermark fell from %d to %d", id, hw, now)
		}
		f.checkInvariants(p)
		hw = now
		if l.Ready {
			f.mu.Lock()
			f.epochs[l.Epoch] = true
			f.mu.Unlock()
		}
		from = f.sample(p, from, hw)
		select {
		case <-moved:
		case <-ctx.Done():
			return
		}
		select {
		case <-time.After(time.Millisecond):
		case <-ctx.Done():
			return
		}
	}
}
