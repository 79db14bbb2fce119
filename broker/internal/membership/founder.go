package membership

import (
	"context"
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/oncelog/oncelog/replication"
	"github.com/oncelog/oncelog/replication/cluster"
)

// A cluster is founded when its configured voters write the first entry of the metadata log, which lists them. Every other
// entry comes from a leader. No leader replaces the first one, because it has index 1 and term 1 in each log.
//
// Invariant: brokers that exchange Raft requests have the same first entry, and no broker writes one after it has
// learned that its cluster exists.
//
// An empty disk does not show whether the cluster exists, and the configuration may be wrong or outdated. So one rule holds for
// one voter and for several:
//
//  1. At a start, a log with only the first entry is deleted. No leader has written to it, and the list may have been corrected.
//  2. A broker is a founder if its log is empty, it is a configured voter, and it remembers no broker besides those voters.
//     Any other broker joins: it keeps its log, or copies all of it from a leader.
//  3. A founder joins as soon as any broker shows a committed founding, or a voter shows an entry of a leader. That broker
//     needs no controller.
//  4. Otherwise it writes the first entry when oncelog.founding.wait.ms has passed, and all voters have responded, name the same
//     list, and have at most that entry. The wait lets a broker that is not in the list call; brokers dial a member that is down
//     about once a second, and also the last founder that was removed.
//
// The responses are the introductions of connections, which a founder refuses until it has decided. Two checks cover the time
// after step 4. founding.conflicts separates logs whose first entries differ, and the first election of package replication needs
// all voters again, with only that entry. A broker with a committed founding never joins another one (founding_guard.go).

// founderWarnInterval is the time between two warnings that a founder waits for other voters.
const founderWarnInterval = 10 * time.Second

// A choice is the decision of a founder.
type choice uint8

const (
	undecided choice = iota
	foundCluster
	joinCluster
)

// A founder holds the decision of a voter with an empty log, and the facts for it. Once choice is not undecided, it never
// changes, and decided is done.
type founder struct {
	self    int32
	voters  []int32 // as configured, and sorted
	decided context.Context
	finish  context.CancelFunc // of decided

	mu        sync.Mutex         // guards the fields below
	heard     map[int32]founding // the newest introduction of each broker
	hasWaited bool               // oncelog.founding.wait.ms has passed
	choice    choice
}

func newFounder(self int32, voters []int32) *founder {
	decided, finish := context.WithCancel(context.Background())
	return &founder{self: self, voters: voters, decided: decided, finish: finish, heard: map[int32]founding{}}
}

// chooseLocked applies steps 3 and 4 of the rule.
func (f *founder) chooseLocked() choice {
	for node, theirs := range f.heard {
		if theirs.Committed || theirs.LastTerm > firstEntryTerm && slices.Contains(f.voters, node) {
			return joinCluster
		}
	}
	silent, disagreeing := f.awaitedLocked()
	if f.hasWaited && len(silent) == 0 && len(disagreeing) == 0 {
		return foundCluster
	}
	return undecided
}

// awaitedLocked returns the other voters that have not responded, and the lists of those that name other voters. A broker that
// is joining a cluster names none.
func (f *founder) awaitedLocked() (silent []int32, disagreeing map[int32][]int32) {
	disagreeing = map[int32][]int32{}
	for _, node := range f.voters {
		theirs, hasResponded := f.heard[node]
		switch {
		case node == f.self:
		case !hasResponded:
			silent = append(silent, node)
		case !slices.Equal(theirs.Voters, f.voters):
			disagreeing[node] = theirs.Voters
		}
	}
	return silent, disagreeing
}

// update calls change, which sets one of the facts, and decides if they suffice. After the decision, it does nothing.
func (f *founder) update(change func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.choice != undecided {
		return
	}
	change()
	f.choice = f.chooseLocked()
	if f.choice != undecided {
		f.finish()
	}
}

// hear records the founding with which node has introduced itself.
func (f *founder) hear(node int32, theirs founding) { f.update(func() { f.heard[node] = theirs }) }

func (f *founder) endWait() { f.update(func() { f.hasWaited = true }) }

// current returns the decision so far.
func (f *founder) current() choice {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.choice
}

func (f *founder) awaited() (silent []int32, disagreeing map[int32][]int32) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.awaitedLocked()
}

// FirstVoters returns the voters that this broker must write as the first entry if its metadata log is empty, or nil if it
// must copy the log from a leader. A founder blocks until it has decided.
//
// Errors: those of AwaitMajority; those of the file system.
func (m *Member) FirstVoters(ctx context.Context) ([]int32, error) {
	plan, self := m.cfg.Plan, m.nodeID()
	if !plan.Joins {
		return []int32{self}, nil
	}
	voters := slices.Sorted(slices.Values(plan.VoterIDs()))
	if len(voters) == 0 {
		voters = []int32{self}
	}
	isEmpty, err := m.discardFirstEntry()
	if err != nil {
		return nil, err
	}
	mayFound := plan.Founds(self) && !m.stored.remembersOthersThan(voters)
	if mayFound && isEmpty {
		m.founder = newFounder(self, voters)
	}
	close(m.examined)
	switch {
	case m.founder != nil:
		return m.awaitChoice(ctx)
	case mayFound && len(voters) == 1: // it has the only copy, so no other replica can have a more complete log
		return voters, nil
	}
	return nil, nil
}

// firstSegment is the file with the first batches of the metadata, which are never deleted.
const firstSegment = "00000000000000000000.log"

// discardFirstEntry applies step 1 of the rule, and reports whether the metadata log is empty afterwards.
func (m *Member) discardFirstEntry() (isEmpty bool, err error) {
	id := replication.PartitionID{TopicID: cluster.MetadataTopicID}
	first, err := m.cfg.FS.Stat(filepath.Join(m.dir, id.String(), firstSegment))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false, err
	}
	if err == nil && first.Size() > 0 { // this spares an ordinary start from opening the log twice
		return false, nil
	}
	return m.node.DiscardIfNeverLed(id)
}

// awaitChoice blocks until the founder has decided. It returns the voters if it founds the cluster, and nil if it joins.
func (m *Member) awaitChoice(ctx context.Context) ([]int32, error) {
	f, wait := m.founder, m.cfg.Settings.FoundingWait
	m.logWait(wait)
	defer time.AfterFunc(wait, f.endWait).Stop()
	probes := time.NewTicker(metadataLeaderWait)
	defer probes.Stop()
	warnings := time.NewTicker(founderWarnInterval)
	defer warnings.Stop()
	for {
		select {
		case <-f.decided.Done():
			if f.current() == foundCluster {
				return f.voters, nil
			}
			m.cfg.Logger.Info("this broker has no data, but its cluster exists; joining it")
			return nil, nil
		case <-probes.C:
			if err := m.probe(ctx); err != nil {
				return nil, err
			}
		case <-warnings.C:
			m.warnOfAwaitedVoters()
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// probe asks to join, if a broker of the configuration has not responded. No such request succeeds before the founder has decided,
// but a response can show the cluster, and an error shows a wrong cluster.id, password or certificate. probe returns such an error
// only while a voter has not responded, because a founder does not need its bootstrap servers.
func (m *Member) probe(ctx context.Context) error {
	silent, _ := m.founder.awaited()
	if len(silent) == 0 && len(m.cfg.Plan.Bootstrap) == 0 {
		return nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(m.founder.decided, cancel)() // the request would then wait for the metadata, which the caller opens
	err := m.requestJoin(ctx)
	if len(silent) == 0 {
		return nil
	}
	return fatalJoinError(ctx, err)
}

func (m *Member) logWait(wait time.Duration) {
	const text = "this broker has no data, so it waits for a cluster that it may belong to before it founds a new one"
	switch {
	case wait == 0:
	case len(m.founder.voters) == 1:
		m.cfg.Logger.Warn(text+". If it is the only broker, set oncelog.founding.wait.ms=0 (KAFKA_ONCELOG_FOUNDING_WAIT_MS=0)",
			"oncelog.founding.wait.ms", wait.Milliseconds())
	default:
		m.cfg.Logger.Info(text, "oncelog.founding.wait.ms", wait.Milliseconds())
	}
}

func (m *Member) warnOfAwaitedVoters() {
	silent, disagreeing := m.founder.awaited()
	if len(silent) > 0 {
		m.cfg.Logger.Warn("this broker has no data, and no broker with data has responded. If its cluster exists, start one of those. "+
			"A new cluster needs all that controller.quorum.voters names: start them, or correct that setting",
			"not_responding", silent, "voters", m.founder.voters)
	}
	for _, node := range m.founder.voters {
		theirs, disagrees := disagreeing[node]
		switch {
		case !disagrees:
		case len(theirs) > 0:
			m.cfg.Logger.Warn("a new cluster needs the same controller.quorum.voters on all its voters: correct that setting",
				"voters", m.founder.voters, "peer", node, "peer_voters", theirs)
		default:
			m.cfg.Logger.Warn("another voter waits for an existing cluster. For a new cluster, give that voter the same program and "+
				"the same controller.quorum.voters, and start it with an empty data directory", "voters", m.founder.voters, "peer", node)
		}
	}
}
