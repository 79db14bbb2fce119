package replication

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/log"
)

// A partition whose only replica is on this node needs no log and no group before it is used (Spec.OnDemand).
// Until then it has no files, and this node leads it with an empty log. The first append founds it: its
// directory, its files and its group are created, and the group elects this node.
//
// After a restart, a partition without a directory was either never founded or lost. The slot file distinguishes the
// two, because a group saves its first vote there before it stores a record.

// FirstLeaderEpoch is the term of a new group's first leader, unless Spec.FirstEpoch is higher: term 1 has no leader, only
// the first configuration.
const FirstLeaderEpoch = 2

// termFrom returns the term in which a replica with the given saved term begins. That is at least the one before its group's
// first leader. No vote is cast in that term, so it need not be saved.
func (p *Partition) termFrom(saved uint64) uint64 {
	return max(saved, uint64(max(p.firstEpoch, FirstLeaderEpoch))-1)
}

// HighestEpoch returns the leader epoch of the partition or, if it has no working leader, the lowest that the next one can have.
func (p *Partition) HighestEpoch() int32 {
	l := p.Leadership()
	g := p.group.Load()
	if l.Serving() >= 0 || g == nil {
		return l.Epoch
	}
	return max(l.Epoch, int32(g.term())) + 1
}

// maxConcurrentFoundings is the maximum number of partitions of a node that create their files concurrently. Their
// elections are not limited, and share syncs.
const maxConcurrentFoundings = 64

// A founding is the creation of a partition's log and group. It lasts from the partition's first use until its leader is ready.
type founding struct {
	done chan struct{}
	err  error // set before done is closed
}

// foundsAlone reports whether this node creates the partition's group as its only voter.
func (p *Partition) foundsAlone() bool {
	return !p.joins && slices.Equal(p.voters, []int32{p.node.cfg.NodeID})
}

// lacksDirectory reports whether the partition's directory is certain not to exist.
func (p *Partition) lacksDirectory() bool {
	_, err := p.node.cfg.FS.Stat(p.dir)
	return errors.Is(err, fs.ErrNotExist)
}

// replaceLostTerm saves Spec.LostTerm as the term of an only voter that has none, because no other replica remembers it.
func (p *Partition) replaceLostTerm() error {
	if p.lostTerm == 0 || !p.foundsAlone() || p.node.slots.stateOf(p.id).term > 0 {
		return nil
	}
	v, err := p.node.slots.openSlot(p.id)
	if err != nil {
		return err
	}
	if p.lacksDirectory() {
		p.logger.Warn("the partition begins empty: its only replica was on an earlier disk, and any records that it had are lost",
			"leader_epoch", p.lostTerm+1)
	}
	return p.node.slots.save(v, hardState{term: p.lostTerm})
}

// canDeferFounding reports whether the creation of the partition's log and group can wait until its first use.
// That requires an on-demand partition whose only voter is this node, and which has neither a vote nor files here.
func (p *Partition) canDeferFounding(spec Spec) bool {
	return spec.OnDemand && p.foundsAlone() && p.recovery.Generation == 0 && p.node.slots.stateOf(p.id).voteTerm == 0 && p.lacksDirectory()
}

// awaitFirstUse marks the partition as unfounded (without a log or group yet), and publishes this node as its
// ready leader. It does not block.
func (p *Partition) awaitFirstUse() {
	p.unfounded.Store(true)
	epoch := int32(p.termFrom(p.node.slots.stateOf(p.id).term)) + 1 // the term of its first election
	o := &p.proposer
	o.mu.Lock()
	defer o.mu.Unlock()
	v := view{leadership: Leadership{Leader: p.node.cfg.NodeID, Epoch: epoch, Ready: true}}
	o.publishViewLocked(v)
	o.addAdvanceEventLocked(v, 0)
}

// emptyLog returns the empty, read-only log that readers see until the partition's real log is created by its first
// append. It allocates that stand-in on the first call.
func (p *Partition) emptyLog() *log.Log {
	if l := p.empty.Load(); l != nil {
		return l
	}
	p.empty.CompareAndSwap(nil, log.Empty(*p.config.Load(), p.Leadership().Epoch))
	return p.empty.Load()
}

// found creates the log and the group of a partition that was never used, and blocks until its leader is ready or
// ctx is done. It does nothing if they already exist.
//
// Errors: KAFKA_STORAGE_ERROR, REQUEST_TIMED_OUT, ErrClosed.
func (p *Partition) found(ctx context.Context) error {
	if !p.unfounded.Load() {
		return nil
	}
	f := p.startFounding()
	if f == nil {
		return nil
	}
	select {
	case <-f.done:
		return f.err
	case <-ctx.Done():
		return fmt.Errorf("create the log of %v: %w: %w", p.id, ctx.Err(), kerr.RequestTimedOut)
	}
}

// startFounding starts to create the partition's log and group in the background, unless that is already in
// progress, and returns a handle to wait for the result. It returns nil if they already exist.
func (p *Partition) startFounding() *founding {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case !p.unfounded.Load():
		return nil
	case p.founding != nil:
		return p.founding
	}
	f := &founding{done: make(chan struct{})}
	if p.closed {
		f.err = ErrClosed
		close(f.done)
		return f
	}
	p.founding = f
	p.tasks.Go(func() {
		f.err = p.createGroup()
		p.mu.Lock()
		defer p.mu.Unlock()
		p.founding = nil
		if p.group.Load() != nil { // otherwise the next use tries again
			p.unfounded.Store(false)
			p.empty.Store(nil)
		}
		close(f.done)
	})
	return f
}

// createGroup creates the partition's log, starts its group, and blocks until the group has elected this node.
// After a failure that follows the start, the partition is offline, as after any other failure.
func (p *Partition) createGroup() error {
	p.node.foundings <- struct{}{}
	g, err := p.openGroup()
	<-p.node.foundings
	if err != nil {
		p.logger.Error("could not create the partition's log", "error", err)
		return storageError(err)
	}
	elected := p.proposer.startFirstElection()
	p.useGroup(g)
	select {
	case err := <-elected:
		return err
	case <-p.closing:
		return ErrClosed
	}
}

// startFirstElection marks that a new group is electing this node, during which readers continue to see this node
// as the leader. The returned channel receives nil when the leader is ready, or an error.
func (o *proposer) startFirstElection() <-chan error {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.elected = make(chan error, 1)
	return o.elected
}

func (o *proposer) endFirstElectionLocked(err error) {
	if o.elected != nil {
		o.elected <- err
		o.elected = nil
	}
}

// closeUnfounded cleans up a partition whose group was never created. If remove is true, it deletes the
// partition's directory, part of which a failed attempt to create the log may have left. Otherwise there is nothing to
// do.
func (p *Partition) closeUnfounded(remove bool) error {
	if !remove {
		return nil
	}
	return p.node.cfg.FS.RemoveAll(p.dir)
}

// IsUnfounded reports whether the partition has never been used (Spec.OnDemand), and so has no files.
func (p *Partition) IsUnfounded() bool { return p.unfounded.Load() }

// hasFailed reports whether a disk error has stopped the partition's current group.
func hasFailed(p *Partition) bool {
	g := p.group.Load()
	return g != nil && g.store.failed.Load()
}
