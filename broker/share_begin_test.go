package broker

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/share"
	"github.com/oncelog/oncelog/broker/share/delivery"
	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/record"
)

// leave ends the share group member's share session and its connection. The member can then fetch again in a new session.
func (s *sharer) leave() {
	s.t.Helper()
	s.pause()
	s.b.shares.EndConnection(1)
	synctest.Wait()
}

// pause ends the member's share session but keeps its connection. It fails the test if the closing ShareFetch returns
// records or an error.
func (s *sharer) pause() {
	s.t.Helper()
	if got := s.fetch(func(r *kmsg.ShareFetchRequest) { r.ShareSessionEpoch = -1 }); got != "" {
		s.t.Errorf("leaving: got %q", got)
	}
	s.epoch = 0
	synctest.Wait()
}

// A share group's start offset is fixed once it has acquired its first record. Until then, share.auto.offset.reset
// applies again whenever all members have left and one returns.
func TestShareGroupBeginsAnewUntilItHasRecords(t *testing.T) {
	sharing(t, nil, []string{"abc"}, func(t *testing.T, b *core, member func(string) *sharer) {
		anna := member("anna")
		begin := func(group string) {
			anna.group = group
			key := delivery.Key{Group: group, Topic: anna.topic.ID}
			if err := (shareStore{b}).Initialize(t.Context(), key, 1, -1); err != nil {
				t.Fatal(err)
			}
			want(t, "latest", anna.fetch(), "")
			if s, err := (shareStore{b}).Summary(t.Context(), key); err != nil || s.Start != -1 {
				t.Errorf("group %s has used nothing, and is told to begin at %d: %v", group, s.Start, err)
			}
		}
		begin("h")
		anna.leave()
		setShareGroup(t, b, "h", "share.auto.offset.reset", "earliest")
		want(t, "earliest", anna.fetch(), "0-2x1")
		anna.leave()
		setShareGroup(t, b, "h", "share.auto.offset.reset", "latest")
		want(t, "latest, but the group has begun", anna.fetch(), "0-2x2")
		anna.leave()

		begin("i")
		anna.leave()
		put(t, b, "t", 0, batchOf(record.NoProducer(), "d"), nil)
		want(t, "a record that came while nobody was there", anna.fetch(), "")
		anna.pause()
		put(t, b, "t", 0, batchOf(record.NoProducer(), "e"), nil)
		want(t, "the same connection goes on", anna.fetch(), "4-4x1")
	})
}

// An unwritableStore is a share.Store whose Write fails while down is set.
type unwritableStore struct {
	share.Store
	down atomic.Bool
}

func (s *unwritableStore) Write(ctx context.Context, key delivery.Key, u delivery.Update) error {
	if s.down.Load() {
		return kerr.CoordinatorNotAvailable
	}
	return s.Store.Write(ctx, key, u)
}

// A share group keeps its start offset once it has acquired a record, even if the release of that record could not be
// stored. Otherwise the next member would begin at the latest offset, and skip the record.
func TestShareGroupKeepsItsStartIfAReleaseIsNotStored(t *testing.T) {
	sharing(t, nil, nil, func(t *testing.T, b *core, member func(string) *sharer) {
		synctest.Wait()
		store := &unwritableStore{Store: shareStore{b}}
		b.shares.Close()
		b.shares = share.NewLeader(share.Config{
			Store: store, Settings: b.shareSettings, MaxSessions: func() int { return 10 },
			Logger: b.logger, Events: b.events, DeadLetters: deadLetters{b},
		})
		anna := member("anna")
		anna.group = "h"
		if err := store.Initialize(t.Context(), delivery.Key{Group: "h", Topic: anna.topic.ID}, 1, -1); err != nil {
			t.Fatal(err)
		}
		want(t, "latest", anna.fetch(), "")
		put(t, b, "t", 0, batchOf(record.NoProducer(), "a"), nil)
		want(t, "the first record", anna.fetch(), "0-0x1")
		store.down.Store(true)
		anna.leave()
		store.down.Store(false)
		want(t, "after the lost release", anna.fetch(), "0-0x1")
	})
}

// A share group that has not acquired any record keeps its start offset across a broker restart, which does not count
// as its members leaving.
func TestShareGroupKeepsItsStartInARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewMem()
		b, _ := openOn(t, disk, nil)
		anna := &sharer{t: t, b: b, topic: withTopic(t, b, "t", 1), group: "g", member: "anna"}
		if err := (shareStore{b}).Initialize(t.Context(), delivery.Key{Group: "g", Topic: anna.topic.ID}, 1, -1); err != nil {
			t.Fatal(err)
		}
		want(t, "latest", anna.fetch(), "")
		var meanwhile sync.WaitGroup
		meanwhile.Go(func() {
			<-b.life.closed
			b.shares.EndConnection(1)
		})
		if err := b.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
		meanwhile.Wait()
		b, _ = openOn(t, disk, nil)
		anna = &sharer{t: t, b: b, topic: withTopic(t, b, "t", 1), group: "g", member: "anna"}
		put(t, b, "t", 0, batchOf(record.NoProducer(), "a"), nil)
		want(t, "after a restart", anna.fetch(), "0-0x1")
	})
}

// AlterShareGroupOffsets moves a share group to the given offset. Offset -1 makes it start according to
// share.auto.offset.reset, regardless of its previous position.
func TestShareGroupIsMovedToItsBeginning(t *testing.T) {
	sharing(t, nil, []string{"abc"}, func(t *testing.T, b *core, member func(string) *sharer) {
		find := kmsg.NewPtrFindCoordinatorRequest()
		find.Version = 4
		find.CoordinatorKeys = []string{"g"}
		ask(t, b, find, kmsg.NewPtrFindCoordinatorResponse())
		synctest.Wait()
		move := func(to int64) {
			t.Helper()
			r := kmsg.NewPtrAlterShareGroupOffsetsRequest()
			r.GroupID = "g"
			of := kmsg.AlterShareGroupOffsetsRequestTopic{Topic: "t"}
			of.Partitions = append(of.Partitions, kmsg.AlterShareGroupOffsetsRequestTopicPartition{StartOffset: to})
			r.Topics = append(r.Topics, of)
			resp := ask(t, b, r, kmsg.NewPtrAlterShareGroupOffsetsResponse())
			if resp.ErrorCode != 0 || resp.Topics[0].Partitions[0].ErrorCode != 0 {
				t.Fatalf("move to %d: %+v", to, resp)
			}
		}
		anna := member("anna")
		want(t, "all", anna.fetch(), "0-2x1")
		want(t, "accepted", anna.ack(0, 1, delivery.Accept).fetch(), "")
		anna.leave()
		move(1)
		want(t, "from 1", anna.fetch(), "1-2x1")
		anna.leave()
		move(-1)
		want(t, "latest", anna.fetch(), "")
		anna.pause()
		move(0)
		want(t, "from 0", anna.fetch(), "0-2x1")
	})
}

// A share group reads a partition that is added to one of its topics from offset 0, but a newly subscribed topic
// according to share.auto.offset.reset.
func TestAddedPartitionBeginsAtItsFirstRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, _ := open(t, nil)
		join := func(topics ...string) {
			r := kmsg.NewPtrShareGroupHeartbeatRequest()
			r.Version, r.SubscribedTopicNames = 1, topics
			r.GroupID, r.MemberID = "g", "anna"
			if resp := ask(t, b, r, kmsg.NewPtrShareGroupHeartbeatResponse()); resp.ErrorCode != 0 {
				t.Fatalf("join: %+v", resp)
			}
		}
		if err := b.ensureInternal(t.Context(), offsetsTopic); err != nil {
			t.Fatal(err)
		}
		id := withTopic(t, b, "t", 1).ID
		join("t")
		if err := b.metadata.AddPartitions(t.Context(), id, 2, nil, false); err != nil {
			t.Fatal(err)
		}
		other := withTopic(t, b, "other", 1)
		put(t, b, "t", 1, batchOf(record.NoProducer(), "a", "b", "c"), nil)
		put(t, b, "other", 0, batchOf(record.NoProducer(), "a"), nil)
		join("t", "other")
		want(t, "the added partition", (&sharer{t: t, b: b, topic: withTopic(t, b, "t", 2), group: "g", member: "anna"}).fetch(), "0-2x1")
		want(t, "the other topic", (&sharer{t: t, b: b, topic: other, group: "g", member: "bert"}).fetch(), "")
	})
}
