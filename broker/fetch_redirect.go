package broker

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/replication"
	"github.com/oncelog/oncelog/replication/cluster"
)

// This file has the leader's part of KIP-392: it redirects a consumer to a follower in the consumer's rack. The leader
// first asks the follower whether it would serve that fetch. So no consumer is sent to a follower that would send it
// back.

const (
	// offerTimeout is how long a fetch waits for followers to respond. A follower may itself wait 500 ms for its lease.
	offerTimeout = 750 * time.Millisecond
	// offerMargin is how long a follower's read lease must remain valid, so that a follower whose lease is about to expire
	// gets no consumers.
	offerMargin = 1500 * time.Millisecond
	// maxOffers limits the partitions in one call to a follower. The next fetch redirects the rest.
	maxOffers = 10_000
	// A follower that declines is not asked again until a pause has passed, which doubles each time.
	minOfferPause = 250 * time.Millisecond
	maxOfferPause = 10 * time.Second
)

// A readOffer is a leader's request to a follower to confirm that it would serve a consumer.
type readOffer struct {
	Topic            cluster.UUID `json:"topic"`
	Partition        int32        `json:"partition"`
	LeaderEpoch      int32        `json:"leaderEpoch"`
	Offset           int64        `json:"offset"`
	LastFetchedEpoch int32        `json:"lastFetchedEpoch"`
}

// redirect marks partitions that this broker leads for redirection to a follower in the consumer's rack, after that
// follower has agreed. It reports whether it redirected any.
func (r *fetchReply) redirect(ctx context.Context) (redirected bool) {
	if s := r.b.settings(); !r.mayBeRedirected() || !s.SelectsByRack() || r.rack == s.Rack {
		return false
	}
	byFollower := map[int32][]*fetchItem{}
	for i := range r.items {
		item := &r.items[i]
		if node, found := r.chooseFollower(item); found && len(byFollower[node]) < maxOffers {
			byFollower[node] = append(byFollower[node], item)
		}
	}
	if len(byFollower) == 0 {
		return false
	}
	ctx, cancel := context.WithDeadline(ctx, r.deadline)
	defer cancel()
	responses := gather(maps.Keys(byFollower), func(node int32) ([]bool, bool) { return r.b.offerReads(ctx, node, byFollower[node]), true })
	for node, items := range byFollower {
		for i, item := range items {
			key := replicaKey{item.partition.ID(), node}
			if !responses[node][i] {
				r.b.fetches.pausedReplicas.pause(key, minOfferPause, maxOfferPause)
				continue
			}
			r.b.fetches.pausedReplicas.forget(key)
			item.redirected = true
			item.replica = node
			item.limit = -1
			r.tracked.Leave(item.name())
			redirected = true
		}
	}
	return redirected
}

// chooseFollower returns the most up-to-date follower in the consumer's rack that has the fetch offset. Source:
// RackAwareReplicaSelector and ReplicaManager.findPreferredReadReplica.
func (r *fetchReply) chooseFollower(item *fetchItem) (node int32, found bool) {
	if !item.isValid() || item.atFollower || item.limit < 0 {
		return -1, false
	}
	placed := &item.topic.Partitions[item.part.key.partition]
	eligible := func(node int32) bool {
		return r.isInRack(node) && !slices.Contains(placed.Removing, node) &&
			!r.b.fetches.pausedReplicas.has(replicaKey{item.partition.ID(), node})
	}
	if !slices.ContainsFunc(placed.Replicas, eligible) {
		return -1, false
	}
	for _, node := range item.partition.FollowersHolding(item.part.requested.FetchOffset) {
		if slices.Contains(placed.Replicas, node) && eligible(node) {
			return node, true
		}
	}
	return -1, false
}

// isInRack reports whether a broker is in the consumer's rack, and has the listener that the consumer uses.
func (r *fetchReply) isInRack(node int32) bool {
	known, ok := r.b.image().Broker(node)
	return ok && known.Rack == r.rack &&
		slices.ContainsFunc(known.Listeners, func(l cluster.Listener) bool { return r.conn == nil || l.Name == r.conn.Listener })
}

// offerReads asks the follower node whether it would serve a consumer's fetch of each partition in items, and returns
// one decision for each. If the follower does not respond, all are false.
func (b *core) offerReads(ctx context.Context, node int32, items []*fetchItem) []bool {
	offers := make([]readOffer, len(items))
	for i, item := range items {
		requested := &item.part.requested
		offers[i] = readOffer{item.topic.ID, requested.Partition, item.leader.epoch, requested.FetchOffset, requested.LastFetchedEpoch}
	}
	ctx, cancel := context.WithTimeout(ctx, offerTimeout)
	defer cancel()
	accepted, err := b.askPeer[[]bool](ctx, node, peerReadOffers, offers)
	if err != nil || len(accepted) != len(offers) {
		b.logger.Debug("a follower did not say whether it serves consumers", "peer", node, "error", err)
		return make([]bool, len(offers))
	}
	return accepted
}

// acceptReads handles a leader's request to redirect consumers to this follower. It checks each offer as a fetch would,
// and reports for each whether this broker can serve it.
func (b *core) acceptReads(ctx context.Context, offers []readOffer) []bool {
	set, items := b.topics.load(), make([]fetchItem, len(offers))
	for i, offer := range offers {
		item := &items[i]
		requested := kmsg.FetchRequestTopicPartition{FetchOffset: offer.Offset, LastFetchedEpoch: offer.LastFetchedEpoch}
		item.part = &fetchPartition{requested: requested}
		if item.topic, item.partition, item.err = set.resolve("", offer.Topic, true, offer.Partition); item.err != nil {
			continue
		}
		if l := item.partition.Leadership(); !b.isFollower(l) || l.Epoch != offer.LeaderEpoch {
			item.err = kerr.NotLeaderForPartition
			continue
		}
		item.partition.RenewReadLease()
	}
	ctx, cancel := context.WithTimeout(ctx, leaseWait)
	defer cancel()
	accepted := make([]bool, len(offers))
	for i := range items {
		if items[i].err == nil {
			b.checkAtFollower(ctx, &items[i], false, offerMargin)
		}
		accepted[i] = items[i].err == nil
	}
	return accepted
}

// A replicaKey identifies the replica of a partition on one broker.
type replicaKey struct {
	partition replication.PartitionID
	node      int32
}

// replicaPauses holds the followers that temporarily get no consumers. The zero value is ready to use.
type replicaPauses struct {
	mu     sync.Mutex // guards the fields below
	pauses map[replicaKey]replicaPause
	swept  time.Time // when old pauses were last removed
}

type replicaPause struct {
	until  time.Time
	length time.Duration
}

// pauseMemory is how long a pause that has ended still lengthens the next one.
const pauseMemory = time.Minute

// has reports whether a replica is currently excluded from follower reads.
func (p *replicaPauses) has(key replicaKey) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	pause, known := p.pauses[key]
	return known && time.Now().Before(pause.until)
}

// pause excludes a replica from follower reads for twice as long as last time, within the given bounds. It does nothing
// if the replica is already paused.
func (p *replicaPauses) pause(key replicaKey, shortest, longest time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	if p.pauses == nil {
		p.pauses = map[replicaKey]replicaPause{}
	}
	if now.Sub(p.swept) > pauseMemory {
		maps.DeleteFunc(p.pauses, func(_ replicaKey, old replicaPause) bool { return now.Sub(old.until) > pauseMemory })
		p.swept = now
	}
	if last := p.pauses[key]; !now.Before(last.until) { // concurrent fetches count once
		length := min(max(2*last.length, shortest), longest)
		p.pauses[key] = replicaPause{now.Add(length), length}
	}
}

// forget ends a replica's exclusion from follower reads and resets its backoff.
func (p *replicaPauses) forget(key replicaKey) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.pauses, key)
}
