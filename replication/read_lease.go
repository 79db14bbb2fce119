package replication

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"
)

// A follower may serve the records that it has applied, because they are committed and never truncated. But a follower
// that is cut off, removed or far behind would report "nothing new" to its readers forever. So it serves only under a
// read lease: it requests the leader's high watermark and log start offset, and once it has applied that much, it may
// serve until readLeaseTime after the request.
//
// Only readers cause such requests, so a partition without readers on followers costs nothing. read_lease_call.go
// contains the call and the leader's part (decision 0208).

const (
	// ReadLeaseCheck is how often a reader that waits at a follower must call CheckReadLease.
	ReadLeaseCheck = 500 * time.Millisecond

	readLeaseTime    = 3 * time.Second
	readLeaseRenewal = 400 * time.Millisecond // between two requests while the lease is valid
	readLeaseRetry   = 100 * time.Millisecond // between two requests while it is not
	readLeasePause   = time.Second            // after this long without a request, the next reader waits for the response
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

// A readRange is the range of offsets that readers can fetch.
type readRange struct{ logStart, highWatermark int64 }

func (p *Partition) readRange() readRange { return readRange{p.StartOffset(), p.HighWatermark()} }

// A leaseGrant is the leader's readRange at some moment after the time requested.
type leaseGrant struct {
	requested time.Time
	readRange
}

// A readLease is a follower's permission to serve readers.
type readLease struct {
	mu         sync.Mutex   // guards the fields below
	grants     []leaseGrant // oldest first
	revoked    bool         // by the newest response
	requesting bool         // a request is queued or in flight
	requested  time.Time    // when the newest request was queued
	epoch      int32        // epoch of the leader to which it was addressed
	waitUntil  time.Time    // until then, readers wait for the lease instead of being rejected
	responded  wakeup
}

// checkLocked returns a nil error if the read lease stays valid until now+margin for a follower whose log start and
// high watermark are own. Otherwise err gives the reason, and pending reports whether waiting may help.
func (l *readLease) checkLocked(now time.Time, margin time.Duration, own readRange) (pending bool, err error) {
	err = errLeaseUnconfirmed
	if l.revoked {
		err = errLeaseRevoked
	}
	for _, g := range l.grants {
		if now.Add(margin).Sub(g.requested) >= readLeaseTime {
			continue
		}
		if g.highWatermark <= own.highWatermark && g.logStart <= own.logStart {
			return false, nil
		}
		err = errLeaseBehind
	}
	return l.requesting || errors.Is(err, errLeaseBehind), err
}

// beginRenewal reports whether a follower's read lease is due for renewal by the leader of the given epoch; own is the
// follower's log start and high watermark. If so, it marks a request as in flight, and the caller must send it.
func (l *readLease) beginRenewal(now time.Time, epoch int32, own readRange) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	age, interval := now.Sub(l.requested), readLeaseRenewal
	if _, err := l.checkLocked(now, 0, own); err != nil {
		interval = readLeaseRetry
	}
	if l.requesting || age < interval && epoch == l.epoch {
		return false
	}
	if age >= readLeasePause || epoch != l.epoch {
		l.waitUntil = now.Add(readLeaseWait)
	}
	l.requesting = true
	l.requested = now
	l.epoch = epoch
	return true
}

// endRenewal completes a renewal with the leader's response: it adds a grant or revokes the lease, and wakes waiting
// readers. The zero value of r means that there was no response.
func (l *readLease) endRenewal(r leaseResponse) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.requesting, l.revoked = false, r.verdict == leaseRevoked
	l.grants = slices.DeleteFunc(l.grants, func(g leaseGrant) bool { return l.revoked || time.Since(g.requested) >= readLeaseTime })
	if r.verdict == leaseGranted {
		l.grants = append(l.grants, leaseGrant{l.requested, r.readRange})
	}
	l.responded.signal()
}

// RenewReadLease requests a renewal of this follower's read lease from the leader if one is due, without waiting for
// the response. CheckReadLease does so too; a reader of many partitions calls RenewReadLease for all of them first, so
// that they share one request.
func (p *Partition) RenewReadLease() {
	g, l := p.group.Load(), p.Leadership()
	if p.checkFollower(g, l) == nil && g.lease.beginRenewal(time.Now(), l.Epoch, p.readRange()) {
		p.node.requestLease(l.Leader, g)
	}
}

// CheckReadLease returns nil if this follower may serve reads below its high watermark, now and for the duration
// margin. It then has all records that were committed 3 s ago. Otherwise the error gives the reason, worded to follow
// "because". The first reader after a pause waits up to 500 ms for the leader's response.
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

// check returns a nil error if the read lease stays valid for the duration margin for a follower whose log start and
// high watermark are own, and otherwise the reason. If wait is positive, the caller should check again after that time,
// or when responded is closed or the high watermark moves.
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

// checkFollower returns an error if this replica cannot hold a read lease (permission to serve fetches), regardless of
// the leader's response: it is offline, may have lost entries, or is not in contact with a leader.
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

// FollowersHolding returns the followers that are in sync, in contact with this leader, and known to hold all records
// below offset. The most complete log comes first. On a follower the result is empty.
func (p *Partition) FollowersHolding(offset int64) []int32 {
	g := p.group.Load()
	ends := map[int32]int64{}
	followers := slices.DeleteFunc(p.InSync(), func(node int32) bool {
		if node == p.node.cfg.NodeID || !p.node.cfg.links.contact(node).recent {
			return true
		}
		progress := g.transport.reportedProgress(node)
		ends[node] = g.endOffsetAt(progress.match)
		return progress.failed || progress.waiting || ends[node] < offset
	})
	slices.SortFunc(followers, func(a, b int32) int { return cmp.Or(cmp.Compare(ends[b], ends[a]), cmp.Compare(b, a)) })
	return followers
}

// endOffsetAt returns the log end offset of a replica whose last entry is at the given Raft index, or -1 if that is unknown.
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
