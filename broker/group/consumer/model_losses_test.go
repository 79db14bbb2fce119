package consumer

import (
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"pgregory.net/rapid"
)

// request returns the member's next heartbeat. As in Java, librdkafka and franz-go, it has all fields if the member joins or if
// its last heartbeat has failed.
func (m *modelled) request(one *modelMember) *kmsg.ConsumerGroupHeartbeatRequest {
	req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.MemberID, req.MemberEpoch, req.InstanceID = one.id, one.epoch, one.instance
	full := one.epoch == 0 || one.lost > 0
	if full {
		req.RebalanceTimeoutMillis, req.SubscribedTopicNames = 60_000, append([]string{}, one.topics...)
	}
	if full || !maps.Equal(one.told, one.uses) || rapid.Bool().Draw(m.T, "names its partitions") {
		one.told = maps.Clone(one.uses)
		req.Topics = wirePartitions(slices.Collect(maps.Keys(one.uses)))
	}
	return req
}

// loseResponse sends a heartbeat of a random member, which does not get the response.
func (m *modelled) loseResponse(*rapid.T) {
	one := m.anyone()
	if one.classic || one.away {
		return
	}
	if _, err := m.w.heartbeat(m.request(one)); err != nil {
		m.recoverFrom(err, one)
		return
	}
	one.lost++
}

// recoverFrom lets a member whose heartbeat got err give up its partitions and join again. It fails the test unless the member
// was fenced after a lost response. A static member restarts, because as in Kafka it must first release its instance id.
func (m *modelled) recoverFrom(err error, one *modelMember) {
	if !errors.Is(err, kerr.FencedMemberEpoch) || one.lost == 0 {
		m.Fatalf("heartbeat of %s at epoch %d after %d lost responses: %v", one.id, one.epoch, one.lost, err)
	}
	if one.instance != nil {
		m.goAway(one)
		m.comeBack(one)
		return
	}
	one.epoch, one.lost, one.uses, one.wants = 0, 0, map[Partition]bool{}, nil
	m.beat(one)
}

// isOutdated reports whether one reads p only because it has missed a response, and can do no harm, because the group
// rejects its commits for p.
//
// The group takes a partition back at once if the member has not reported it yet, as Kafka does. If that response is lost, the member
// still acts on the one before it.
func (m *modelled) isOutdated(one *modelMember, p Partition) bool {
	if one.lost == 0 || m.holders()[p] == one.id {
		return false
	}
	commit := Commit{MemberID: one.id, InstanceID: one.instance, Epoch: one.epoch, Version: 9, Partitions: []Partition{p}}
	return m.w.group.CheckCommit(commit) != nil
}
