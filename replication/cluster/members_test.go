package cluster

import (
	"context"
	"testing"
)

// registered returns an image in which the brokers ids are registered with an address, and the brokers left have unregistered.
func registered(ids, left []int32) *Image {
	commands := []command{{Found: &foundCluster{ClusterID: "c"}}}
	for _, id := range append(ids, left...) {
		commands = append(commands, command{Register: &Broker{ID: id, Address: "host:9093"}})
	}
	for _, id := range left {
		commands = append(commands, command{Unregister: &unregister{id}})
	}
	return state(commands...)
}

func TestNextMember(t *testing.T) {
	type ids = []int32
	for _, tt := range []struct {
		name       string
		registered ids
		left       ids
		now        members
		want       memberChange
	}{
		{"nobody has registered yet", nil, nil, members{voters: ids{1, 2, 3}}, memberChange{nothing, -1}},
		{"founders are what they are", ids{1, 2, 3}, nil, members{voters: ids{1, 2, 3}, ready: ids{1, 2, 3}}, memberChange{nothing, -1}},
		{"a fourth follows", ids{1, 2, 3, 4}, nil, members{voters: ids{1, 2, 3}}, memberChange{addObserver, 4}},
		{
			"a fourth has no vote", ids{1, 2, 3, 4}, nil,
			members{voters: ids{1, 2, 3}, observers: ids{4}, ready: ids{1, 2, 3, 4}}, memberChange{nothing, -1},
		},
		{
			"a voter that left is followed by an observer", ids{1, 2, 4}, ids{3},
			members{voters: ids{1, 2, 3}, observers: ids{4}, ready: ids{1, 2, 4}}, memberChange{addVoter, 4},
		},
		{"and then taken off", ids{1, 2, 4}, ids{3}, members{voters: ids{1, 2, 3, 4}, ready: ids{1, 2, 4}}, memberChange{remove, 3}},
		{
			"a voter that left goes even if none follows it", ids{1, 2}, ids{3},
			members{voters: ids{1, 2, 3}, ready: ids{1, 2}}, memberChange{remove, 3},
		},
		{
			"an observer that is behind follows nobody", ids{1, 2, 4}, ids{3},
			members{voters: ids{1, 2, 3}, observers: ids{4}, ready: ids{1, 2}}, memberChange{remove, 3},
		},
		{
			"the place is taken later", ids{1, 2, 4}, ids{3},
			members{voters: ids{1, 2}, observers: ids{4}, ready: ids{1, 2, 4}}, memberChange{addVoter, 4},
		},
		{
			"or waits until the observer is there", ids{1, 2, 4}, nil,
			members{voters: ids{1, 2}, observers: ids{4}, ready: ids{1, 2}}, memberChange{await, -1},
		},
		{
			"one of five leaves", ids{1, 2, 3, 4, 6}, ids{5},
			members{voters: ids{1, 2, 3, 4, 5}, observers: ids{6}, ready: ids{1, 2, 3, 4, 6}}, memberChange{remove, 5},
		},
		{
			"the leader that left hands over", ids{2, 3}, ids{1}, members{self: 1, voters: ids{1, 2, 3}, ready: ids{1, 3}},
			memberChange{handOver, 3},
		},
		{"or waits until somebody is ready", ids{2, 3}, ids{1}, members{self: 1, voters: ids{1, 2, 3}, ready: ids{1}}, memberChange{await, -1}},
		{
			"others that left go before the leader", ids{3}, ids{1, 2},
			members{self: 1, voters: ids{1, 2, 3}, ready: ids{1, 3}}, memberChange{remove, 2},
		},
		{"an observer that left goes", ids{1, 2, 3}, ids{4}, members{voters: ids{1, 2, 3}, observers: ids{4}}, memberChange{remove, 4}},
		{
			"one that is alone stays so with a second", ids{1, 2}, nil,
			members{voters: ids{1}, observers: ids{2}, ready: ids{1, 2}}, memberChange{nothing, -1},
		},
		{
			"with a third it has voters beside it", ids{1, 2, 3}, nil,
			members{voters: ids{1}, observers: ids{2, 3}, ready: ids{1, 2, 3}}, memberChange{addVoter, 2},
		},
		{"both of them", ids{1, 2, 3}, nil, members{voters: ids{1, 2}, observers: ids{3}, ready: ids{1, 2, 3}}, memberChange{addVoter, 3}},
		{
			"the only voter leaves to its observer", ids{2}, ids{1},
			members{self: 1, voters: ids{1}, observers: ids{2}, ready: ids{1, 2}}, memberChange{addVoter, 2},
		},
		{"and hands over", ids{2}, ids{1}, members{self: 1, voters: ids{1, 2}, ready: ids{1, 2}}, memberChange{handOver, 2}},
		{
			"the last voter waits for a successor", ids{2}, ids{1},
			members{self: 1, voters: ids{1}, observers: ids{2}, ready: ids{1}}, memberChange{await, -1},
		},
	} {
		if got := tt.now.next(registered(tt.registered, tt.left)); got != tt.want {
			t.Errorf("%s: %+v, want %+v", tt.name, got, tt.want)
		}
	}
}

// applyMemberStep returns an error for a "change" of the metadata group's members that only says to wait, without using
// the Raft group.
func TestUnknownStep(t *testing.T) {
	if err := new(Metadata).applyMemberStep(context.Background(), memberChange{kind: await}); err == nil {
		t.Error("waiting is taken for a change")
	}
}
