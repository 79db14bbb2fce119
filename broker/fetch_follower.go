package broker

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/internal/server"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/replication"
)

// This file has the follower's part of KIP-392; fetch_redirect.go has the leader's. Decision 0208 explains both.

// followerFetch is the first version of Fetch that followers serve.
const followerFetch = 11

// unreadablePause is how long a follower that could not read its log sends all consumers to the leader.
const unreadablePause = 30 * time.Second

const (
	// leaseWait limits how long one check of a fetch's partitions waits for all their read leases together.
	leaseWait = 500 * time.Millisecond
	// peerGrace is how long a fetch may outlast its MaxWaitMillis while it waits for other brokers: for read leases, for a
	// follower that would take over, and for the names of leaders. Even a fetch that must not wait can thus be redirected.
	peerGrace = offerTimeout
)

// A followerRefusal is the error with which a follower sends a consumer back to the leader.
type followerRefusal struct{ cause error }

func (f followerRefusal) Error() string {
	return "this follower does not serve the partition, because " + f.cause.Error()
}

// Unwrap returns NOT_LEADER_OR_FOLLOWER instead of the cause, whose error code could make a consumer reset its offset.
func (f followerRefusal) Unwrap() error { return kerr.NotLeaderForPartition }

var errUnreadableReplica = errors.New("it could not read its log")

// isFollower reports whether another broker is known to lead a partition.
func (b *core) isFollower(l replication.Leadership) bool {
	return l.Leader >= 0 && l.Leader != b.nodeID()
}

// mayUseLeases reports whether this broker could serve a partition of the fetch as a follower.
func (r *fetchReply) mayUseLeases() bool {
	return r.version >= followerFetch && r.b.member.Address() != ""
}

// limitLeaseWait returns the context for one check of all partitions. Each lease limits only its own wait, and a replica that
// is reopened meanwhile begins a new one.
func (r *fetchReply) limitLeaseWait(ctx context.Context) (context.Context, context.CancelFunc) {
	if !r.mayUseLeases() {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, min(leaseWait, time.Until(r.deadline)))
}

// renewLeases requests a read lease (the leader's time-limited permission to serve consumers) for each partition of the
// fetch that this broker follows, so that the fetch waits only once for all of them.
func (r *fetchReply) renewLeases() {
	if !r.mayUseLeases() || len(r.plan.parts) == 1 {
		return
	}
	set := r.b.topics.load()
	for i, part := range r.plan.parts {
		t := set.names[part.key.name]
		if r.version >= 13 {
			t = set.ids[part.key.id]
		}
		if t == nil || !t.has(part.key.partition) || r.items[i].missing != nil {
			continue
		}
		if p := t.partitions[part.key.partition]; p != nil && r.b.isFollower(p.Leadership()) {
			p.RenewReadLease()
		}
	}
}

// checkAtFollower determines which records of item this follower can serve, and stores the offsets or an error in item.
// The follower's read lease, the leader's permission to serve consumers, must remain valid for at least margin.
// committed selects read_committed.
//
// A follower never reports an offset as out of range or diverging, because its log may be short, or end with records
// that the leader does not have. It waits if the offset lies between its high watermark and its log end, and sends the
// consumer to the leader in all doubtful cases.
func (b *core) checkAtFollower(ctx context.Context, item *fetchItem, committed bool, margin time.Duration) {
	item.atFollower = true
	if b.fetches.pausedReplicas.has(replicaKey{item.partition.ID(), b.nodeID()}) {
		item.err = followerRefusal{errUnreadableReplica}
		return
	}
	if err := item.partition.CheckReadLease(ctx, margin); err != nil {
		item.err = followerRefusal{err}
		return
	}
	item.takeView(committed)
	if item.held {
		item.limit = -1
		return
	}
	item.checkOffset()
	if item.err != nil || item.diverging {
		item.diverging = false
		item.err = followerRefusal{fmt.Errorf("offset %d does not match its log", item.part.requested.FetchOffset)}
	}
}

// followerReadError converts a read error on a follower to an error that sends the consumer to the leader, which has
// its own copy. After corruption or a storage error, it also pauses follower reads of this replica.
func (b *core) followerReadError(item *fetchItem, err error) error {
	if errors.Is(err, kerr.CorruptMessage) || errors.Is(err, kerr.KafkaStorageError) || errors.Is(err, kerr.UnknownServerError) {
		b.fetches.pausedReplicas.pause(replicaKey{item.partition.ID(), b.nodeID()}, unreadablePause, unreadablePause)
		return followerRefusal{errUnreadableReplica}
	}
	return followerRefusal{fmt.Errorf("its log no longer has offset %d", item.part.requested.FetchOffset)}
}

// waitForMove blocks until a partition of the fetch has changed, and then returns true. It returns false if timer fires
// or ctx is done first. At a follower it also returns true twice a second, so that the fetch renews the read lease or
// notices its expiry.
func (r *fetchReply) waitForMove(ctx context.Context, timer *time.Timer) bool {
	defer server.EndWait(ctx, server.BeginWait(ctx))
	if !r.atFollower {
		return waitAny(ctx, timer, r.moved)
	}
	due := make(chan struct{})
	defer time.AfterFunc(replication.ReadLeaseCheck, func() { close(due) }).Stop()
	r.moved = append(r.moved, due)
	return waitAny(ctx, timer, r.moved)
}

// mayBeRedirected reports whether a leader may have sent the consumer to this broker (KIP-392), which requires Fetch
// v11 or later and a client rack.
func (r *fetchReply) mayBeRedirected() bool { return r.version >= followerFetch && r.rack != "" }

// isLeaderNeeded reports whether an error means that a consumer with a rack must return to the leader.
func (r *fetchReply) isLeaderNeeded(err error) bool {
	if err == nil || !r.mayBeRedirected() {
		return false
	}
	code := protocol.Code(err)
	return code == kerr.NotLeaderForPartition.Code || code == kerr.KafkaStorageError.Code
}

// preferredReplica returns the broker from which the consumer should read a partition instead of this one, or -1.
//
// A follower that rejects a consumer names the leader here. franz-go needs that: after an error alone, it stays with
// the follower until the leader changes.
func (r *fetchReply) preferredReplica(item *fetchItem) int32 {
	switch {
	case item.redirected:
		return item.replica
	case r.isLeaderNeeded(item.err) && item.leader.id != r.b.nodeID():
		return item.leader.id
	}
	return -1
}
