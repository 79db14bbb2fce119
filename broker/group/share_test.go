package group

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/group/consumer"
)

// heldStates is an in-memory share coordinator.
type heldStates struct {
	mu        sync.Mutex
	starts    map[consumer.Partition]int64
	failed    error         // if not nil, requests fail with this error
	slow      time.Duration // how long it takes to store
	requested int
}

func (h *heldStates) Initialize(_ context.Context, _ string, _ int32, starts []ShareStart) []error {
	time.Sleep(h.slow) // in virtual time
	h.mu.Lock()
	defer h.mu.Unlock()
	h.requested++
	errs := make([]error, len(starts))
	for i, s := range starts {
		if errs[i] = h.failed; errs[i] != nil {
			continue
		}
		if _, known := h.starts[s.Partition]; !known || s.Anew {
			h.starts[s.Partition] = s.Offset
		}
	}
	return errs
}

func (h *heldStates) Delete(_ context.Context, _ string, partitions []consumer.Partition) []error {
	h.mu.Lock()
	defer h.mu.Unlock()
	errs := make([]error, len(partitions))
	for i, p := range partitions {
		if errs[i] = h.failed; errs[i] == nil {
			delete(h.starts, p)
		}
	}
	return errs
}

// shareGroups runs f in a synctest bubble, with a group coordinator that serves share groups. states is its in-memory
// share coordinator.
func shareGroups(t *testing.T, f func(w *world, states *heldStates)) {
	t.Helper()
	newProtocol(t, func(w *world) {
		states := &heldStates{starts: map[consumer.Partition]int64{}}
		w.config.Share.States = states
		w.restart()
		f(w, states)
	})
}

// A sharer is a member of the share group g.
type sharer struct {
	w      *world
	id     string
	epoch  int32
	topics []string
	has    []int32 // partitions of orders
}

func (w *world) sharer(id string) *sharer { return &sharer{w: w, id: id, topics: []string{"orders"}} }

func (c *sharer) beat() *kerr.Error {
	req, resp := kmsg.NewPtrShareGroupHeartbeatRequest(), kmsg.NewPtrShareGroupHeartbeatResponse()
	req.Version = 1
	req.GroupID = "g"
	req.MemberID = c.id
	req.MemberEpoch = c.epoch
	if c.epoch == 0 {
		req.SubscribedTopicNames = c.topics
	}
	if err := c.w.c.ShareGroupHeartbeat(context.Background(), ClientInfo{"app", "/10.0.0.3"}, req, resp); err != nil {
		c.w.t.Error(err)
	}
	if resp.ErrorCode != 0 {
		return errOf(resp.ErrorCode)
	}
	c.epoch = resp.MemberEpoch
	if resp.Assignment != nil {
		c.has = nil
		for _, t := range resp.Assignment.TopicPartitions {
			c.has = append(c.has, t.Partitions...)
		}
	}
	return nil
}

func (c *sharer) leave() *kerr.Error {
	c.epoch = -1
	return c.beat()
}

// wantShare fails the test unless the share group "g" has the given state and number of members.
func (w *world) wantShare(state string, members int) {
	w.t.Helper()
	req, resp := kmsg.NewPtrShareGroupDescribeRequest(), kmsg.NewPtrShareGroupDescribeResponse()
	req.GroupIDs = []string{"g"}
	if err := w.c.ShareGroupDescribe(context.Background(), req, resp); err != nil {
		w.t.Error(err)
	}
	if g := resp.Groups[0]; g.GroupState != state || len(g.Members) != members {
		w.t.Errorf("group is %q with %d members, error %d; want %s with %d", g.GroupState, len(g.Members), g.ErrorCode, state, members)
	}
}

func TestMembersOfAShareGroupHaveTheSamePartitions(t *testing.T) {
	shareGroups(t, func(w *world, states *heldStates) {
		all := []*sharer{w.sharer("a"), w.sharer("b"), w.sharer("c"), w.sharer("d")}
		want(t, "a joins", all[0].beat(), nil)
		if !slices.Equal(all[0].has, []int32{0, 1, 2}) {
			t.Errorf("the first member has %v when it has joined, want all partitions", all[0].has)
		}
		for range 2 {
			time.Sleep(2 * time.Second) // the assignment interval is over
			for _, one := range all {
				want(t, one.id+" sends a heartbeat", one.beat(), nil)
			}
		}
		held := map[int32]int{}
		for _, one := range all {
			for _, p := range one.has {
				held[p]++
			}
			if len(one.has) == 0 {
				t.Errorf("%s has no partition", one.id)
			}
		}
		if len(held) != 3 {
			t.Errorf("partitions by the number of their members: %v, want all three", held)
		}
		w.wantShare("Stable", 4)
		end := w.p.EndOffset()
		for range 20 {
			time.Sleep(5 * time.Second)
			for _, one := range all {
				want(t, "heartbeat", one.beat(), nil)
			}
		}
		if got := w.p.EndOffset(); got != end {
			t.Errorf("heartbeats without a change stored %d records", got-end)
		}
		if states.requested != 1 {
			t.Errorf("the share coordinator was asked %d times, want once", states.requested)
		}
	})
}

func TestShareGroupIsThereAfterARestart(t *testing.T) {
	shareGroups(t, func(w *world, _ *heldStates) {
		a, b := w.sharer("a"), w.sharer("b")
		want(t, "a joins", a.beat(), nil)
		time.Sleep(2 * time.Second)
		want(t, "b joins", b.beat(), nil)
		w.restart()
		w.wantShare("Stable", 2)
		want(t, "heartbeat", a.beat(), nil)
		time.Sleep(40 * time.Second)
		want(t, "heartbeat", a.beat(), nil)
		time.Sleep(40 * time.Second) // the session of b is over
		w.wantShare("Stable", 1)
		want(t, "b is removed", b.beat(), kerr.UnknownMemberID)
		want(t, "a gets all", a.beat(), nil)
		if !slices.Equal(a.has, []int32{0, 1, 2}) {
			t.Errorf("a has %v, want all partitions", a.has)
		}
		for range 100 * 24 { // longer than offsets.retention.minutes
			time.Sleep(time.Hour)
		}
		w.wantShare("Empty", 0) // a share group's position does not expire
	})
}

// When several members join a share group together, all succeed, and the share coordinator is asked only once to
// initialize the partitions' state.
func TestStateIsStoredOnceForAllMembers(t *testing.T) {
	shareGroups(t, func(w *world, states *heldStates) {
		states.slow = time.Second
		results := map[*sharer]result{}
		for _, id := range []string{"a", "b", "c"} {
			one := w.sharer(id)
			results[one] = later(one.beat)
		}
		for one, a := range results {
			wantResult(t, one.id+" joins", a, nil)
		}
		if states.requested != 1 {
			t.Errorf("the share coordinator was asked %d times, want once", states.requested)
		}
	})
}

// While the share coordinator is unavailable, a member stays in its share group without partitions. It gets them once a
// later attempt to initialize their state succeeds.
func TestMembersWaitForTheShareCoordinator(t *testing.T) {
	shareGroups(t, func(w *world, states *heldStates) {
		states.failed = kerr.CoordinatorNotAvailable
		a := w.sharer("a")
		want(t, "a joins", a.beat(), nil)
		want(t, "heartbeat", a.beat(), nil)
		if len(a.has) != 0 || states.requested != 1 {
			t.Errorf("a has %v, and the share coordinator was asked %d times; want none and once", a.has, states.requested)
		}
		states.failed = nil
		time.Sleep(stateRetry)
		want(t, "heartbeat", a.beat(), nil)
		if !slices.Equal(a.has, []int32{0, 1, 2}) {
			t.Errorf("a has %v, want all partitions", a.has)
		}
	})
}

// Deleting a topic or an empty share group deletes its state in the share coordinator. The group's deletion fails while
// it has members or the share coordinator fails.
func TestStateIsDeletedWithItsGroupOrTopic(t *testing.T) {
	shareGroups(t, func(w *world, states *heldStates) {
		a := w.sharer("a")
		a.topics = []string{"orders", "other"}
		want(t, "a joins", a.beat(), nil)
		old := w.topics.ids["other"]
		w.topics.recreate("other", [16]byte{9})
		if err := w.c.TopicsDeleted(context.Background(), []DeletedTopic{{"other", old}}); err != nil {
			t.Fatal(err)
		}
		if got := slices.Collect(maps.Keys(states.starts)); len(got) != 3 || got[0].Topic != w.topics.ids["orders"] {
			t.Errorf("after the topic was deleted, there is a state of %v; want those of orders", got)
		}
		want(t, "deletion with a member", w.deleteGroup("g"), kerr.NonEmptyGroup)
		want(t, "a leaves", a.leave(), nil)
		states.failed = errors.New("a disk is full")
		want(t, "deletion without a share coordinator", w.deleteGroup("g"), kerr.CoordinatorNotAvailable)
		states.failed = nil
		want(t, "deletion", w.deleteGroup("g"), nil)
		if len(states.starts) > 0 {
			t.Errorf("after the group was deleted, there is a state of %v", states.starts)
		}
		want(t, "second deletion", w.deleteGroup("g"), kerr.GroupIDNotFound)
	})
}

// A share group rejects classic members, KIP-848 consumers and offset commits, and a KIP-848 consumer group rejects
// share consumers.
func TestShareGroupTakesNoOtherMembers(t *testing.T) {
	shareGroups(t, func(w *world, _ *heldStates) {
		want(t, "a joins", w.sharer("a").beat(), nil)
		classic := w.client()
		want(t, "classic member", classic.join(), kerr.InconsistentGroupProtocol)
		classic.id, classic.generation = "a", 2
		want(t, "classic heartbeat", classic.heartbeat(), kerr.UnknownMemberID)
		want(t, "classic member leaves", classic.leave(), kerr.UnknownMemberID)
		want(t, "commit", classic.commit(0, 1), kerr.GroupIDNotFound)
		w.wantFetch("g", 0, false, -1, nil)
		want(t, "member of the new protocol", w.modern("m").beat(), kerr.GroupIDNotFound)
		if g := w.describeConsumer(); g.ErrorCode != kerr.GroupIDNotFound.Code {
			t.Errorf("a share group is described as a consumer group: %+v", g)
		}
	})
	shareGroups(t, func(w *world, _ *heldStates) {
		want(t, "consumer joins", w.modern("m").beat(), nil)
		want(t, "share consumer joins", w.sharer("a").beat(), kerr.GroupIDNotFound)
	})
}

func TestAlterShareGroupOffsets(t *testing.T) {
	shareGroups(t, func(w *world, states *heldStates) {
		alter := func(start int64, topics ...string) (group *kerr.Error, partitions []int16) {
			t.Helper()
			req, resp := kmsg.NewPtrAlterShareGroupOffsetsRequest(), kmsg.NewPtrAlterShareGroupOffsetsResponse()
			req.GroupID = "g"
			for _, topic := range topics {
				requested := kmsg.NewAlterShareGroupOffsetsRequestTopic()
				requested.Topic = topic
				requested.Partitions = []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{Partition: 1, StartOffset: start}, {Partition: 7}}
				req.Topics = append(req.Topics, requested)
			}
			if err := w.c.AlterShareGroupOffsets(context.Background(), req, resp); err != nil {
				errors.As(err, &group)
				return group, nil
			}
			for _, topic := range resp.Topics {
				for _, p := range topic.Partitions {
					partitions = append(partitions, p.ErrorCode)
				}
			}
			return nil, partitions
		}
		unknown := kerr.UnknownTopicOrPartition.Code
		if err, codes := alter(1, "absent"); err != nil || !slices.Equal(codes, []int16{unknown, unknown}) {
			t.Errorf("without a group and a topic: %v, %v", err, codes)
		}
		for _, start := range []int64{5, 3} {
			err, codes := alter(start, "orders", "absent")
			want(t, "alter", err, nil)
			if !slices.Equal(codes, []int16{0, unknown, unknown, unknown}) {
				t.Errorf("errors of the partitions: %v", codes)
			}
			if got := states.starts[consumer.Partition{Topic: w.topics.ids["orders"], Index: 1}]; got != start {
				t.Errorf("the group begins at %d, want %d", got, start)
			}
		}
		a := w.sharer("a")
		want(t, "a joins", a.beat(), nil)
		err, _ := alter(1, "orders")
		want(t, "alter with a member", err, kerr.NonEmptyGroup)
		if got := states.starts[consumer.Partition{Topic: w.topics.ids["orders"], Index: 1}]; got != 3 || len(a.has) != 3 {
			t.Errorf("the group is at %d, and its member has %v; want 3 and all partitions", got, a.has)
		}
	})
}

func TestDeleteShareGroupOffsets(t *testing.T) {
	shareGroups(t, func(w *world, states *heldStates) {
		remove := func() (group *kerr.Error, topics []int16) {
			t.Helper()
			req, resp := kmsg.NewPtrDeleteShareGroupOffsetsRequest(), kmsg.NewPtrDeleteShareGroupOffsetsResponse()
			req.GroupID = "g"
			req.Topics = []kmsg.DeleteShareGroupOffsetsRequestTopic{{Topic: "orders"}, {Topic: "other"}, {Topic: "absent"}}
			if err := w.c.DeleteShareGroupOffsets(context.Background(), req, resp); err != nil {
				errors.As(err, &group)
				return group, nil
			}
			for _, topic := range resp.Topics {
				topics = append(topics, topic.ErrorCode)
			}
			return nil, topics
		}
		err, _ := remove()
		want(t, "delete without a group", err, kerr.GroupIDNotFound)
		a := w.sharer("a")
		want(t, "a joins", a.beat(), nil)
		err, _ = remove()
		want(t, "delete with a member", err, kerr.NonEmptyGroup)
		want(t, "a leaves", a.leave(), nil)
		unknown := kerr.UnknownTopicOrPartition.Code
		err, codes := remove()
		want(t, "delete", err, nil)
		if !slices.Equal(codes, []int16{0, unknown, unknown}) || len(states.starts) > 0 {
			t.Errorf("errors of the topics: %v; the share coordinator has %v", codes, states.starts)
		}
	})
}
