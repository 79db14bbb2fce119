package group

import (
	"fmt"
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/group/consumer"
	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/replication/shard"
)

// A view is the coordinator's state for one __consumer_offsets partition. The offsets and the durable part of the
// groups are a function of the log up to the high watermark; once the view is live, it also holds the membership, which
// is only in memory. The shard's view lock guards it: a method of another type that takes a view and ends in Locked
// runs under that lock.
type view struct {
	offsets      offsets
	groups       map[string]*group         // classic groups, and those that only hold offsets
	consumers    map[string]*consumerGroup // groups of the new protocol, and share groups; no id is in both maps
	coordinating bool                      // the load has ended, so the members have live sessions
	config       *Config                   // set once live
	wake         func(*consumerGroup)      // sets the timer of a group; set once live
	stopped      chan struct{}             // closed when this node stops being the coordinator
	logger       *slog.Logger
	replaced     *group        // the classic group that a group of the new protocol has replaced in the batch being applied
	unknown      int           // records of a kind this version does not know
	ahead        time.Duration // offset of the clock used for deadlines and stored timestamps
	resumed      time.Time     // the end of the last outage; zero if there was none
}

func newView(logger *slog.Logger) *view {
	return &view{
		offsets:   newOffsets(),
		groups:    map[string]*group{},
		consumers: map[string]*consumerGroup{},
		stopped:   make(chan struct{}),
		logger:    logger,
	}
}

// Apply updates the offsets and groups from a committed batch of __consumer_offsets. A transaction marker commits or
// discards its producer's pending offsets, and records of unknown types are skipped. It implements shard.View.
func (v *view) Apply(b shard.Batch) error {
	if b.Control != nil {
		v.offsets.endTransaction(b.ProducerID, b.Control.Commit)
		return nil
	}
	v.replaced = nil
	var decoder consumer.Decoder
	for _, r := range b.Records {
		kind, err := keyVersion(r.Key)
		if err != nil {
			return fmt.Errorf("offset %d: %w", r.Offset, err)
		}
		switch {
		case kind == 0 || kind == offsetCommitKeyVersion:
			err = v.applyOffset(b, r)
		case kind == groupMetadataKeyVersion:
			err = v.applyGroup(r, len(b.Records) > 1 && isConsumerRecord(b.Records[len(b.Records)-1]))
		case consumer.Kind(kind).Knows():
			err = v.applyConsumer(&decoder, r)
		default:
			// As Kafka does: a newer version may have written more.
			v.unknown++
		}
		if err != nil {
			return fmt.Errorf("offset %d: %w", r.Offset, err)
		}
	}
	v.endSessionsOfDeparted()
	return nil
}

// now returns the current time on the cluster's clock.
func (v *view) now() time.Time { return time.Now().Add(v.ahead) }

// isConsumerRecord reports whether a record belongs to a KIP-848 consumer group or a share group.
func isConsumerRecord(r record.Record) bool {
	kind, err := keyVersion(r.Key)
	return err == nil && consumer.Kind(kind).Knows()
}

func (v *view) applyOffset(b shard.Batch, r record.Record) error {
	id, p, c, tombstone, err := decodeOffset(r)
	switch {
	case err != nil:
		return err
	case tombstone:
		v.offsets.remove(id, p)
		return nil
	case b.Transactional:
		v.offsets.addPending(b.ProducerID, id, p, c)
	default:
		v.offsets.commit(id, p, c)
	}
	v.holdOffsets(id)
	return nil
}

// holdOffsets ensures that a group exists for stored offsets, creating an empty classic group if necessary.
func (v *view) holdOffsets(id string) {
	if v.consumers[id] != nil {
		return
	}
	if v.groups[id] == nil {
		v.groups[id] = newGroup(id, -1)
	}
	v.groups[id].stored = true
}

// find returns the group of any type with the given id, or nil if there is none.
func (v *view) find(id string) offsetGroup {
	if g := v.consumers[id]; g != nil {
		return g
	}
	if g := v.groups[id]; g != nil {
		return g
	}
	return nil
}

// applyGroup applies a classic group's metadata record or tombstone. While this node is the coordinator, memory is
// ahead of the log: a record then only marks an existing group as stored, and a tombstone deletes the group unless a
// member has joined meanwhile. During a load a tombstone always deletes it, because the record of the last member's
// departure may never have been stored. upgrade is true if a KIP-848 consumer group replaces it in the same batch.
func (v *view) applyGroup(r record.Record, upgrade bool) error {
	id, stored, err := decodeGroup(r)
	if err != nil {
		return err
	}
	g := v.groups[id]
	switch {
	case stored == nil && g == nil:
	case stored == nil:
		g.stored = false
		if g.vacant() || !v.coordinating {
			v.discard(g)
			if v.coordinating && !upgrade {
				transition{group: g, config: v.config}.emitGroupEvent(g.previous, nil, "it was deleted, or not used for offsets.retention.minutes")
			}
		}
	case v.coordinating && g != nil && !g.onlyHoldsOffsets():
		g.stored = true
	default:
		v.groups[id] = stored
	}
	return nil
}

// onlyHoldsOffsets reports whether no member is known to have ever joined the group.
func (g *group) onlyHoldsOffsets() bool { return g.protocolType == "" && g.vacant() }

// applyConsumer applies a log record of a KIP-848 consumer group or a share group, creating or deleting the group as
// necessary. A new group replaces a classic group with the same id.
func (v *view) applyConsumer(decoder *consumer.Decoder, r record.Record) error {
	one, err := decoder.Decode(r.Key, r.Value)
	if err != nil {
		return err
	}
	g := v.consumers[one.Group]
	switch {
	case g == nil && one.Value == nil:
		return nil
	case g == nil:
		g = v.newConsumerGroup(one.Group)
		g.Share = one.Share
	case one.Kind == consumer.KindGroup && one.Value == nil:
		g.stop()
		delete(v.consumers, one.Group)
		if v.offsets.has(one.Group) {
			v.holdOffsets(one.Group)
		}
		return nil
	}
	g.Apply(one)
	if v.coordinating && one.IsOfMember() {
		g.applied(one, v.config.settings(one.Group, one.Share), v.now())
		v.wake(g)
	}
	return nil
}

// endSessionsOfDeparted expires the sessions of classic members that left their group after its upgrade to the KIP-848
// protocol was decided, but before the batch was applied. It examines the members after the whole batch, because a
// static member that joins with the new protocol starts as a copy of the classic member that it replaces.
func (v *view) endSessionsOfDeparted() {
	if v.replaced == nil || !v.coordinating {
		return
	}
	g, now := v.consumers[v.replaced.id], v.now()
	if g == nil {
		return
	}
	for _, m := range g.Members() {
		if m.Classic != nil && v.replaced.members[m.ID] == nil {
			g.deadlinesOf(m.ID).session = now
			g.wakeBy(now)
		}
	}
	v.wake(g)
}

// newConsumerGroup creates and registers a KIP-848 consumer group. It discards a classic group with the same id, whose
// waiting members get REBALANCE_IN_PROGRESS.
func (v *view) newConsumerGroup(id string) *consumerGroup {
	if old := v.groups[id]; old != nil {
		old.each(func(m *member) {
			old.completeJoinRequest(m, joinRefused(m.id, kerr.RebalanceInProgress))
			m.completeSyncRequest(syncRefused(kerr.RebalanceInProgress))
		})
		v.discard(old)
		v.replaced = old
	}
	g := newConsumerGroup(id)
	v.consumers[id] = g
	return g
}

// discard stops a classic group's timer, marks it Dead and removes it from the coordinator's memory.
func (v *view) discard(g *group) {
	g.stop()
	g.enterState(Dead, g.stateSince)
	delete(v.groups, g.id)
}
