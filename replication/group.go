package replication

import (
	"errors"
	"fmt"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"github.com/oncelog/oncelog/internal/iomutex"
	"github.com/oncelog/oncelog/internal/memory"
	"github.com/oncelog/oncelog/log"
)

// A group is this node's part in the replication of a partition, on an open log. It runs a Raft instance, or as the only
// member none (only_member.go). A disk error ends it, and so does a change between the two ways; the partition then opens
// the log again and starts another.
//
// A leader costs four goroutines, all Raft's own: main, state machine, snapshots and metrics. A follower costs three, and
// a group without Raft none.
type group struct {
	partition          *Partition
	log                *log.Log
	joined             bool // Partition.joins when the group started
	store              *store
	state              *stateMachine
	snapshots          *snapshots
	transport          *groupTransport
	raft               *raft.Raft  // nil if startAlone has found that the group needs no Raft
	alone              *onlyMember // not nil exactly if raft is nil
	stopped            atomic.Bool
	sendingCommitIndex atomic.Bool             // sendCommitIndex is running
	voteRequest        raft.RequestVoteRequest // the last one that Raft has begun to process; only its main goroutine uses it
	wait               readmissionWait
	lease              readLease
	tasks              sync.WaitGroup
	stop               func() error // stops the group and waits for its goroutines; the log stays open
	closeLog           func() error

	releaseMemory func() // from memory.CountPartition
}

// Raft's timeouts for peers. The detector starts elections, not Raft's timers, so these may be long. A node without
// peers has none to wait for, so its timers fire even less often. Raft sends a heartbeat after a tenth to a fifth of
// peerTimeout, which adds up with a thousand idle groups. Appends without entries are held back while they carry
// nothing new (groupTransport.quiesce).
const (
	peerTimeout  = 2 * time.Minute
	aloneTimeout = 10 * time.Minute

	// resumeTimeout is Raft's CommitTimeout. Raft's goroutine for a follower sends nothing after a failed append or a broken
	// pipeline until the next write, or until up to twice this time has passed. Nothing else can wake it.
	resumeTimeout = 50 * time.Millisecond
)

// raftConfig returns the settings for the Raft group of p. Timeouts are long because the node's failure detector starts
// elections, and Raft takes no snapshots because the log's boundary (its last deleted entry) serves as the only one.
func (n *Node) raftConfig(p *Partition) *raft.Config {
	timeout := peerTimeout
	if n.cfg.links == nil {
		timeout = aloneTimeout
	}
	return &raft.Config{
		ProtocolVersion:    raft.ProtocolVersionMax,
		HeartbeatTimeout:   timeout,
		ElectionTimeout:    timeout,
		LeaderLeaseTimeout: timeout * 6 / 10,
		CommitTimeout:      resumeTimeout,
		MaxAppendEntries:   maxAppendEntries,
		BatchApplyCh:       true,
		SnapshotInterval:   time.Hour,
		SnapshotThreshold:  math.MaxInt64,
		TrailingLogs:       math.MaxInt64,
		LocalID:            serverID(n.cfg.NodeID),
		Logger:             newRaftLogger(p.logger),
		NoLegacyTelemetry:  true,
	}
}

// startGroup starts a group of p on the open log l, with Raft unless it needs none. v holds the replica's term and vote.
func startGroup(p *Partition, l *log.Log, v *slot) (*group, error) {
	g := newGroup(p, l)
	g.store.catchingUp.Store(v.value.catchingUp)
	isAlone, err := g.startAlone(v)
	if err == nil && !isAlone {
		err = g.startRaft(v)
	}
	if err != nil {
		return nil, err
	}
	g.releaseMemory = memory.CountPartition(p.node.cfg.Dir, !isAlone, p.node.cfg.Logger)
	if g.store.failed.Load() {
		return nil, errors.Join(errOffline, g.stop())
	}
	return g, nil
}

// newGroup creates the store, state machine and transport of p on the open log l.
func newGroup(p *Partition, l *log.Log) *group {
	n := p.node
	g := &group{partition: p, log: l, joined: p.joins}
	g.state = &stateMachine{g: g}
	g.closeLog = sync.OnceValue(func() error {
		g.state.noteApplied(min(noteAppliedAtStop, n.cfg.noteAppliedEvery)) // the group has stopped
		return l.Close()
	})
	g.stop = sync.OnceValue(g.shutdown)
	fail := func(err error) { p.takeOffline(g, err) }
	var tracker proposalTracker = &p.proposer
	if n.cfg.faultyTracker != nil {
		tracker = n.cfg.faultyTracker(&p.proposer)
	}
	g.store = &store{
		log:        l,
		writer:     iomutex.New(),
		proposals:  tracker,
		syncAlways: p.syncsAlways(),
		config:     &p.config,
		synced:     l.EndOffset(),
		self:       n.cfg.NodeID,
		onFailure:  fail,
	}
	g.transport = newGroupTransport(p.id, p.recovery, n.cfg.NodeID, n.cfg.links, g.store, n.throttle,
		p.proposer.recheckUncommitted, p.proposer.observeTerm)
	g.transport.prompt, g.transport.catchUpEntries = p.prompt, n.cfg.catchUpEntries
	g.transport.logger = p.logger
	g.transport.onInformant, g.transport.isHeld = n.detector.wake, g.isHeld
	g.store.onTruncated = p.emitTruncateEvent
	g.store.onStored = func() {
		g.transport.unquiesce()
		g.transport.readmitIfCaughtUp()
	}
	g.snapshots = &snapshots{store: g.store, stop: g.transport.stop}
	return g
}

// startRaft starts the Raft instance of g. v holds the replica's term and vote.
func (g *group) startRaft(v *slot) error {
	p, n := g.partition, g.partition.node
	stable := newStable(n.slots, v, g)
	g.transport.markComplete = stable.markComplete
	if p.isForgetful(v.value) {
		g.transport.forgetful.Store(new(readmission))
	}
	r, err := raft.NewRaft(n.raftConfig(p), g.state, g.store, stable, g.snapshots, g.transport)
	if err != nil {
		return fmt.Errorf("start raft of %v: %w", p.id, err)
	}
	g.raft = r
	g.transport.term, g.store.commitIndex = r.CurrentTerm, r.CommitIndex
	g.transport.voters = g.voters
	g.transport.leads = g.leads
	g.transport.lastStored = r.LastIndex
	g.snapshots.started.Store(true)
	g.store.setMembers(g.members())
	if g.store.isOnlyVoter.Load() { // no other voter has a more complete log
		stable.clearUncleanShutdown()
		g.transport.forgetful.Store(nil)
	}
	r.RegisterObserver(raft.NewObserver(nil, false, g.observe))
	return nil
}

// term returns the replica's current term.
func (g *group) term() uint64 {
	if g.raft == nil {
		return g.alone.term.Load()
	}
	return g.raft.CurrentTerm()
}

// members returns the newest configuration, committed or not.
func (g *group) members() raft.Configuration {
	if g.raft == nil {
		return configurationOf([]int32{g.store.self})
	}
	return g.raft.GetConfiguration().Configuration()
}

func (g *group) voters() []int32 { return votersOf(g.members()) }

// leadingTerm returns the term in which Raft is the leader, or 0.
func (g *group) leadingTerm() uint64 {
	term := g.term() // read before the state, so that this replica led in this term
	if g.raft == nil || g.raft.State() != raft.Leader {
		return 0
	}
	return term
}

// writeFirstConfiguration writes the group's first members into an empty log. All voters write the same entry. It needs
// no sync, because the group has promised nothing before its first vote, and votes are synced.
func writeFirstConfiguration(l *log.Log, voters []int32) error { return appendVoters(l, 1, voters) }

// appendVoters appends to l a configuration entry of the given term that makes voters the only members.
func appendVoters(l *log.Log, term uint64, voters []int32) error {
	return l.Append([]log.Entry{{Index: l.LastIndex() + 1, Term: term, Kind: log.KindConfiguration, Data: encodeVoters(voters)}})
}

// encodeVoters returns the stored form of a configuration with these voters and no observers.
func encodeVoters(voters []int32) []byte { return encodeMembers(configurationOf(voters)) }

func configurationOf(voters []int32) (c raft.Configuration) {
	for _, v := range voters {
		c.Servers = append(c.Servers, raft.Server{Suffrage: raft.Voter, ID: serverID(v), Address: serverAddress(v)})
	}
	return c
}

// observe is Raft's observer callback. It passes changes of state and of leader to the proposer, and records vote requests. Raft calls it
// from the goroutine that makes the change, so it must never wait for Raft. It always returns false, so that Raft
// queues no observation.
func (g *group) observe(o *raft.Observation) bool {
	if g.stopped.Load() {
		return false
	}
	switch v := o.Data.(type) {
	case raft.RaftState:
		if v == raft.Leader {
			g.startLeaderTerm()
		} else {
			g.partition.proposer.stepDown(g, errNotLeader)
			g.transport.unquiesce()
		}
		if v != raft.Candidate {
			g.transport.campaign.end()
		}
	case raft.RequestVoteRequest:
		g.voteRequest = v
	case raft.LeaderObservation:
		node, ok := nodeOf(v.LeaderID)
		if !ok {
			node = -1
		}
		g.partition.proposer.followLeader(g, node, int32(g.raft.CurrentTerm()))
		if node < 0 {
			g.partition.node.detector.wake()
		}
	}
	return false
}

// startLeaderTerm sets up this replica as the leader after it won an election. The only voter of a group is ready once
// its no-op entry is stored. With several voters, an entry of the new term is proposed, and the leader is ready once
// that is committed.
func (g *group) startLeaderTerm() {
	term := g.raft.CurrentTerm()
	g.transport.becomeIntact() // before its first entry: after a crash, the most complete log must not seem half copied
	g.transport.resetFollowers()
	g.partition.proposer.becomeLeader(&leaderTerm{group: g, term: term})
	if g.store.isOnlyVoter.Load() {
		return
	}
	g.tasks.Go(func() {
		g.raft.ApplyLog(raft.Log{Extensions: marks[log.KindVoid]}, 0)
	})
}

// leads reports whether this replica is the leader in term, and node is a member of the group.
func (g *group) leads(node int32, term uint64) bool {
	return g.raft.State() == raft.Leader && g.raft.CurrentTerm() == term &&
		g.memberIs(node, func(member bool, _ raft.ServerSuffrage) bool { return member })
}

// verifyLeadership asks the followers, in the background, to confirm immediately that this replica is still their
// leader. Raft would otherwise ask within two seconds. Calls within verifyInterval of the last one do nothing.
func (g *group) verifyLeadership() {
	if g.raft == nil || g.transport.verifying.Swap(true) {
		return
	}
	g.partition.startTask(func() {
		g.raft.VerifyLeader() // the transport records the responses
		select {
		case <-time.After(verifyInterval):
		case <-g.transport.stop:
		}
		g.transport.verifying.Store(false)
	})
}

// verifyInterval is the minimum time between two calls of Raft's VerifyLeader.
const verifyInterval = 100 * time.Millisecond

// propose passes a command to Raft. It does not wait for Raft's future, which may never complete if Raft shuts down.
// The store and the observer report the command's outcome.
func (g *group) propose(c command) {
	g.raft.ApplyLog(raft.Log{Data: c.data, Extensions: c.extensions()}, 0)
}

// sendCommitIndex sends the commit index to the followers immediately, in the background, if this replica leads and the
// partition asks for prompt commits (Spec.Prompt). Only one such send runs at a time; Raft sends later commits after
// resumeTimeout.
func (g *group) sendCommitIndex(commit uint64) {
	term := g.leadingTerm()
	if !g.partition.prompt || term == 0 || !g.sendingCommitIndex.CompareAndSwap(false, true) {
		return
	}
	g.tasks.Go(func() {
		defer g.sendingCommitIndex.Store(false)
		g.transport.sendCommitIndex(term, commit, g.partition.Voters())
	})
}

func (g *group) shutdown() (err error) {
	g.stopped.Store(true)
	g.transport.background.end()
	close(g.transport.stop)
	if g.raft != nil {
		err = g.raft.Shutdown().Error()
	}
	g.transport.background.all.Wait()
	g.tasks.Wait()
	g.store.close()
	g.releaseMemory()
	return err
}

// votersOf returns the node ids of the voters in c, in their order.
func votersOf(c raft.Configuration) []int32 {
	var voters []int32
	for _, s := range c.Servers {
		if node, ok := nodeOf(s.ID); ok && s.Suffrage == raft.Voter {
			voters = append(voters, node)
		}
	}
	return voters
}
