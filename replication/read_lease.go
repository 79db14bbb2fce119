package replication

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"
)

// A follower may serve what it has applied, because that is committed and never cut. But a follower that is cut off, removed or
// far behind would tell its readers "nothing new" for ever. So it serves only under a read lease: it asks the leader for its high
// watermark and log start offset, and may serve for readLeaseTime from the moment it asked, once it has applied that much.
//
// Only readers cause such requests, so a partition without readers on followers costs nothing. read_lease_call.go has the call
// and the leader's part (docs/decisions/0208-follower-reads.md).

const (
	// ReadLeaseCheck is how often a reader that waits at a follower must call CheckReadLease.
	ReadLeaseCheck = 500 * time.Millisecond

	readLeaseTime    = 3 * time.Second
	readLeaseRenewal = 400 * time.Millisecond // between two requests while the lease is valid
	readLeaseRetry   = 100 * time.Millisecond // between two requests while it is not
	readLeasePause   = time.Second            // after so long without a request, the next reader waits for the response
	readLeaseWait    = 500 * time.Millisecond // the longest such wait
)

// The reasons why a follower has no read lease.
var (
	errLeaseNoLeader    = errors.New("it has no contact with the leader")
	errLeaseForgetful   = errors.New("it may have lost records and has not caught up yet")
	errLeaseOffline     = errors.New("its replica is offline")
	errLeaseUnconfirmed = errors.New("the leader has not confirmed it lately")
	errLeaseRevoked     = errors.New("the leader does not count it as a voter")
	errLeaseBehind      = errors.New("it is too far behind the leader")
)

// A readRange is the part of a log that readers can get.
type readRange struct{ logStart, highWatermark int64 }

func (p *Partition) readRange() readRange { return readRange{p.StartOffset(), p.HighWatermark()} }

// A leaseGrant is the leader's readRange at some moment after asked.
type leaseGrant struct {
	asked time.Time
	readRange
}

// A readLease is a follower's permission to serve readers.
type readLease struct {
	mu        sync.Mutex   // guards the fields below
	grants    []leaseGrant // the oldest first
	revoked   bool         // by the newest response
	asking    bool         // a request is queued or under way
	asked     time.Time    // when the newest request was queued
	epoch     int32        // of the leader that it was for
	waitUntil time.Time    // until then, readers wait for the lease instead of being refused
	responded wakeup
}

// checkLocked returns why the lease does not last for another margin, and whether waiting may change that.
func (l *readLease) checkLocked(now time.Time, margin time.Duration, own readRange) (pending bool, err error) {
	err = errLeaseUnconfirmed
	if l.revoked {
		err = errLeaseRevoked
	}
	for _, g := range l.grants {
		if now.Add(margin).Sub(g.asked) >= readLeaseTime {
			continue
		}
		if g.highWatermark <= own.highWatermark && g.logStart <= own.logStart {
			return false, nil
		}
		err = errLeaseBehind
	}
	return l.asking || errors.Is(err, errLeaseBehind), err
}

// beginRenewal reports whether the caller must ask the leader of an epoch now.
func (l *readLease) beginRenewal(now time.Time, epoch int32, own readRange) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	age, interval := now.Sub(l.asked), readLeaseRenewal
	if _, err := l.checkLocked(now, 0, own); err != nil {
		interval = readLeaseRetry
	}
	if l.asking || age < interval && epoch == l.epoch {
		return false
	}
	if age >= readLeasePause || epoch != l.epoch {
		l.waitUntil = now.Add(readLeaseWait)
	}
	l.asking = true
	l.asked = now
	l.epoch = epoch
	return true
}

// endRenewal records the leader's response. The zero response stands for none.
func (l *readLease) endRenewal(r leaseResponse) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.asking, l.revoked = false, r.verdict == leaseRevoked
	l.grants = slices.DeleteFunc(l.grants, func(g leaseGrant) bool { return l.revoked || time.Since(g.asked) >= readLeaseTime })
	if r.verdict == leaseGranted {
		l.grants = append(l.grants, leaseGrant{l.asked, r.readRange})
	}
	l.responded.signal()
}

// RenewReadLease asks the leader for this follower's read lease if that is due, and does not wait. CheckReadLease does so too; a
// reader of many partitions calls RenewReadLease for all of them first, so that they share one request.
func (p *Partition) RenewReadLease() {
	g, l := p.group.Load(), p.Leadership()
	if p.checkFollower(g, l) == nil && g.lease.beginRenewal(time.Now(), l.Epoch, p.readRange()) {
		p.node.requestLease(l.Leader, g)
	}
}

// CheckReadLease returns nil if this follower may serve readers below its high watermark, now and for another margin. It then
// has all records that were committed 3 s ago. Otherwise the error says why not, in words that follow "because". The first
// reader after a pause waits up to 500 ms for the leader's response.
func (p *Partition) CheckReadLease(ctx context.Context, margin time.Duration) error {
	p.RenewReadLease()
	for {
		moved, g := p.Moved(), p.group.Load()
		if err := p.checkFollower(g, p.Leadership()); err != nil {
			return err
		}
		responded, wait, err := g.lease.check(margin, p.readRange())
		if wait <= 0 {
			return err
		}
		select {
		case <-responded:
		case <-moved:
		case <-time.After(wait):
		case <-p.closing:
			return errLeaseOffline
		case <-ctx.Done():
			return err
		}
	}
}

// check returns why the lease does not last for another margin. If wait is positive, the caller should check again after that
// time, or when responded is closed or the high watermark moves.
func (l *readLease) check(margin time.Duration, own readRange) (responded <-chan struct{}, wait time.Duration, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	pending, err := l.checkLocked(now, margin, own)
	if !pending {
		return nil, 0, err
	}
	return l.responded.next(), l.waitUntil.Sub(now), err
}

// checkFollower returns why this replica cannot have a read lease, whatever the leader says.
func (p *Partition) checkFollower(g *group, l Leadership) error {
	switch {
	case g == nil || g.stopped.Load() || g.store.failed.Load():
		return errLeaseOffline
	case g.transport.forgetful.Load() != nil:
		return errLeaseForgetful
	case l.Leader < 0 || !p.node.detector.alive(l.Leader):
		return errLeaseNoLeader
	}
	return nil
}

// FollowersHolding lists the followers that are in sync, in contact with this leader, and known to hold all records below an
// offset. The most complete log comes first. The list is empty on a follower.
func (p *Partition) FollowersHolding(offset int64) []int32 {
	g := p.group.Load()
	ends := map[int32]int64{}
	followers := slices.DeleteFunc(p.InSync(), func(node int32) bool {
		if node == p.node.cfg.NodeID || !p.node.cfg.links.contact(node).recent {
			return true
		}
		progress := g.transport.lastAnswerOf(node)
		ends[node] = g.endOffsetAt(progress.match)
		return progress.failed || progress.waiting || ends[node] < offset
	})
	slices.SortFunc(followers, func(a, b int32) int { return cmp.Or(cmp.Compare(ends[b], ends[a]), cmp.Compare(b, a)) })
	return followers
}

// endOffsetAt returns the end offset of a log that ends with an index of this one, or -1 if that is unknown.
func (g *group) endOffsetAt(index uint64) int64 {
	if index == 0 {
		return 0
	}
	if row, err := g.log.Row(index); err == nil {
		return row.NextOffset()
	}
	if b := g.log.Boundary(); b.Index == index {
		return b.NextOffset
	}
	return -1
}
