package consumer

import (
	"errors"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"pgregory.net/rapid"
)

// A modelled is a group with well-behaved members: each uses only the partitions assigned to it, and eventually
// releases the revoked ones.
type modelled struct {
	*rapid.T
	w       *world
	members map[string]*modelMember
	made    int
	epochs  map[string]int32
}

type modelMember struct {
	id       string
	instance *string
	epoch    int32
	classic  bool
	eager    bool // a classic member that gives up all partitions before it joins
	lost     int  // the responses that it has missed in a row
	topics   []string
	uses     map[Partition]bool // partitions that it currently reads
	told     map[Partition]bool // partitions that it last reported to the group
	wants    map[Partition]bool // its new assignment; nil if there is none
	away     bool               // a static member that will come back
}

// anyone returns a random member of the simulated group. If the group is empty, a member joins first.
func (m *modelled) anyone() *modelMember {
	if len(m.members) == 0 {
		m.enter(m.T)
	}
	ids := slices.Sorted(maps.Keys(m.members))
	return m.members[rapid.SampledFrom(ids).Draw(m.T, "who")]
}

func (m *modelled) subscription() []string {
	return rapid.SampledFrom([][]string{{"a"}, {"a"}, {"a", "b"}, {"b"}, {"a", "b", "c"}, {}}).Draw(m.T, "topics")
}

func (m *modelled) enter(*rapid.T) {
	if len(m.members) >= 8 {
		return
	}
	m.made++
	one := &modelMember{id: string(rune('A'+m.made%26)) + time.Duration(m.made).String(), topics: m.subscription(), uses: map[Partition]bool{}}
	if rapid.IntRange(0, 3).Draw(m.T, "static") == 0 {
		one.instance = new("i-" + one.id)
	}
	one.classic = m.w.group.Size() > 0 && rapid.IntRange(0, 3).Draw(m.T, "classic") == 0
	one.eager = one.classic && rapid.Bool().Draw(m.T, "eager")
	m.members[one.id] = one
	m.beat(one)
}

// beat sends a simulated member's heartbeat and records the epoch and assignment of the response, or fails the test. A
// classic member rejoins instead, and a static member that has left temporarily does nothing.
func (m *modelled) beat(one *modelMember) {
	if one.away {
		return
	}
	if one.classic {
		m.rejoin(one)
		return
	}
	resp, err := m.w.heartbeat(m.request(one))
	if err != nil {
		m.recoverFrom(err, one)
		return
	}
	one.epoch, one.lost = resp.MemberEpoch, 0
	if resp.Assignment != nil {
		one.wants = map[Partition]bool{}
		for _, t := range resp.Assignment.Topics {
			for _, index := range t.Partitions {
				one.wants[Partition{t.TopicID, index}] = true
			}
		}
	}
}

func (m *modelled) rejoin(one *modelMember) {
	if one.epoch > 0 {
		req := kmsg.NewPtrHeartbeatRequest()
		req.MemberID = one.id
		req.InstanceID = one.instance
		req.Generation = one.epoch
		if err := m.w.group.ClassicHeartbeat(req); !errors.Is(err, kerr.RebalanceInProgress) {
			if err != nil {
				m.Fatalf("heartbeat of classic %s at %d: %v", one.id, one.epoch, err)
			}
			return
		}
	}
	if one.eager {
		one.uses, one.wants = map[Partition]bool{}, nil
	}
	req := m.w.joinRequest(one.id, one.instance, one.topics, slices.Collect(maps.Keys(one.uses)))
	out, resp, err := m.w.group.Join(req, one.epoch == 0, Client{ID: "old"}, m.w.env())
	if err != nil {
		m.Fatalf("join of %s: %v", one.id, err)
	}
	if out.Classic != nil {
		m.Fatalf("a join without a replaced member makes the group a classic one")
	}
	m.w.commit(out)
	one.epoch = resp.Generation
	sync := kmsg.NewPtrSyncGroupRequest()
	sync.MemberID = one.id
	sync.InstanceID = one.instance
	sync.Generation = one.epoch
	if _, err := m.w.group.Sync(sync, m.w.topics); errors.Is(err, kerr.RebalanceInProgress) {
		return
	} else if err != nil {
		m.Fatalf("sync of %s: %v", one.id, err)
	}
	one.wants = map[Partition]bool{}
	for _, held := range m.w.group.Member(one.id).Assigned {
		one.wants[held.Partition] = true
	}
}

func (m *modelled) heartbeat(*rapid.T) { m.beat(m.anyone()) }

// settle makes a random member stop reading its revoked partitions and start reading its new ones.
func (m *modelled) settle(*rapid.T) { m.anyone().settle() }

func (one *modelMember) settle() {
	if one.wants != nil && !one.away {
		one.uses, one.wants = one.wants, nil
	}
}

// stop makes a random member stop reading its revoked partitions, without starting on new ones.
func (m *modelled) stop(*rapid.T) {
	one := m.anyone()
	for p := range one.uses {
		if one.wants != nil && !one.wants[p] {
			delete(one.uses, p)
		}
	}
}

func (m *modelled) subscribe(*rapid.T) {
	one := m.anyone()
	if one.classic || one.away || one.epoch <= 0 || one.lost > 0 {
		return
	}
	one.topics = m.subscription()
	req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.MemberID = one.id
	req.MemberEpoch = one.epoch
	req.InstanceID = one.instance
	req.SubscribedTopicNames = append([]string{}, one.topics...)
	resp, err := m.w.heartbeat(req)
	if err != nil {
		m.Fatal(err)
	}
	one.epoch = resp.MemberEpoch
	if resp.Assignment != nil {
		one.wants = map[Partition]bool{}
		for _, t := range resp.Assignment.Topics {
			for _, index := range t.Partitions {
				one.wants[Partition{t.TopicID, index}] = true
			}
		}
	}
}

// leave removes a random member, as if it had left or timed out. The last KIP-848 member stays while classic members
// remain, so that the group is not downgraded.
func (m *modelled) leave(*rapid.T) {
	one := m.anyone()
	others := 0
	for _, other := range m.members {
		if other != one && !other.classic {
			others++
		}
	}
	if others == 0 && len(m.members) > 1 {
		return // the group would change its protocol
	}
	delete(m.members, one.id)
	m.w.commit(m.w.group.Remove(map[string]string{one.id: "it is gone"}, m.w.env()))
}

// depart picks a random member and, if it is a static KIP-848 member, makes it leave temporarily or, if it has left,
// return under a new member id.
func (m *modelled) depart(*rapid.T) {
	one := m.anyone()
	if one.instance == nil || one.classic {
		return
	}
	if !one.away {
		m.goAway(one)
		return
	}
	m.comeBack(one)
}

// goAway makes a static member leave temporarily.
func (m *modelled) goAway(one *modelMember) {
	one.away = true
	one.uses = map[Partition]bool{}
	one.wants = nil
	req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.MemberID = one.id
	req.MemberEpoch = leaveStaticEpoch
	req.InstanceID = one.instance
	if _, err := m.w.heartbeat(req); err != nil {
		m.Fatal(err)
	}
}

// comeBack makes a static member rejoin under a new member id.
func (m *modelled) comeBack(one *modelMember) {
	delete(m.members, one.id)
	m.made++
	one.id = one.id[:1] + time.Duration(m.made).String()
	one.away = false
	one.epoch, one.lost = 0, 0
	m.members[one.id] = one
	m.beat(one)
}

func (m *modelled) pass(*rapid.T) {
	m.w.now = m.w.now.Add(time.Duration(rapid.IntRange(0, 2000).Draw(m.T, "ms")) * time.Millisecond)
}

func (m *modelled) grow(*rapid.T) {
	name := rapid.SampledFrom([]string{"a", "b", "c"}).Draw(m.T, "topic")
	if t := m.w.topics.all[name]; t.Partitions < 12 {
		m.w.setTopic(name, t.Partitions+int32(rapid.IntRange(1, 3).Draw(m.T, "more")))
	}
}

// check fails the test if two members read or own the same partition, if the group's index of owners disagrees with the
// assignments, or if a member's epoch has decreased.
func (m *modelled) check(*rapid.T) {
	reads := map[Partition]string{}
	for _, one := range m.members {
		for p := range one.uses {
			if m.isOutdated(one, p) {
				continue
			}
			if other, ok := reads[p]; ok {
				m.Fatalf("%s and %s read from %v at the same time", one.id, other, p)
			}
			reads[p] = one.id
		}
	}
	has := m.holders()
	if owners := m.w.group.ownersOfPartitions(); owners != nil && !maps.Equal(owners, has) {
		m.Fatalf("the owners are %v, but members have %v", owners, has)
	}
	for _, member := range m.w.group.Members() {
		if member.Epoch >= 0 {
			if member.Epoch < m.epochs[member.ID] {
				m.Fatalf("the epoch of %s falls from %d to %d", member.ID, m.epochs[member.ID], member.Epoch)
			}
			m.epochs[member.ID] = member.Epoch
		}
	}
}

// holders returns the id of the member that is assigned, or is still revoking, each partition. It fails the test if a
// partition has two.
func (m *modelled) holders() map[Partition]string {
	has := map[Partition]string{}
	for _, member := range m.w.group.Members() {
		for _, held := range slices.Concat(member.Assigned, member.Revoking) {
			if has[held.Partition] != "" {
				m.Fatalf("%v belongs to %s and %s", held.Partition, member.ID, has[held.Partition])
			}
			has[held.Partition] = member.ID
		}
	}
	return has
}

// finish runs all members for a fixed number of heartbeats. It then fails the test unless the group is stable and
// exactly one subscriber reads each subscribed partition.
func (m *modelled) finish() {
	for _, one := range m.members {
		if one.away {
			m.comeBack(one)
		}
	}
	for range 12 {
		m.w.now = m.w.now.Add(5 * time.Second)
		for _, id := range slices.Sorted(maps.Keys(m.members)) {
			one := m.members[id] // a static member can get a new id
			one.settle()
			m.beat(one)
			one.settle()
		}
		m.check(m.T)
	}
	if len(m.members) == 0 {
		return
	}
	if m.w.group.State() != Stable {
		m.Fatalf("the group is %v", m.w.group.State())
	}
	readers, has := map[Partition]string{}, m.holders()
	for _, one := range m.members {
		for p := range one.uses {
			readers[p] = one.id
			if t, _ := m.w.topics.ByID(p.Topic); !slices.Contains(one.topics, t.Name) {
				m.Errorf("%s reads from %s and does not subscribe to it", one.id, t.Name)
			}
		}
		for _, name := range one.topics {
			t := m.w.topics.all[name]
			for index := range t.Partitions {
				if p := (Partition{t.ID, index}); has[p] == "" {
					m.Errorf("nobody has %s-%d", name, index)
				}
			}
		}
	}
	if len(readers) != len(has) {
		m.Errorf("members read from %d partitions, but own %d", len(readers), len(has))
	}
}

func TestGroupModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld(t.Fatalf)
		if rapid.Bool().Draw(t, "range") {
			w.config.Assignors = []string{RangeAssignor, UniformAssignor}
		}
		w.setTopic("a", 4)
		w.setTopic("b", 1)
		m := &modelled{T: t, w: w, members: map[string]*modelMember{}, epochs: map[string]int32{}}
		t.Repeat(map[string]func(*rapid.T){
			"enter": m.enter, "heartbeat": m.heartbeat, "settle": m.settle, "stop": m.stop, "subscribe": m.subscribe,
			"leave": m.leave, "depart": m.depart, "pass": m.pass, "grow": m.grow, "lose": m.loseResponse, "": m.check,
		})
		m.finish()
	})
}

// assignUniformly gives each partition to exactly one subscriber. With equal subscriptions, the members' partition
// counts differ by at most one, and members keep their partitions up to the smaller count.
func TestUniformAssignment(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld(t.Fatalf)
		w.setTopic("a", int32(rapid.IntRange(0, 20).Draw(t, "partitions")))
		w.setTopic("b", int32(rapid.IntRange(0, 20).Draw(t, "partitions")))
		same := rapid.Bool().Draw(t, "same topics")
		members := make([]assignee, rapid.IntRange(1, 7).Draw(t, "members"))
		free := []Partition{}
		for _, topic := range w.topics.all {
			for index := range topic.Partitions {
				free = append(free, Partition{topic.ID, index})
			}
		}
		slices.SortFunc(free, comparePartitions)
		total, before := len(free), map[Partition]string{}
		for i := range members {
			m := &members[i]
			m.id, m.topics = string(rune('A'+i)), []Topic{w.topics.all["a"], w.topics.all["b"]}
			if !same && i > 0 && rapid.Bool().Draw(t, "only a") {
				m.topics = m.topics[:1]
			}
			had := rapid.IntRange(0, len(free)).Draw(t, "had")
			m.has, free = free[:had], free[had:]
			for _, p := range m.has {
				before[p] = m.id
			}
		}
		targets := assignUniformly(members)
		given := map[Partition]bool{}
		least := total
		limit := 0
		kept := 0
		for i, m := range members {
			for _, p := range targets[i] {
				if given[p] || !slices.ContainsFunc(m.topics, func(t Topic) bool { return t.ID == p.Topic }) {
					t.Fatalf("%s wrongly gets %v", m.id, p)
				}
				given[p] = true
				if before[p] == m.id {
					kept++
				}
			}
			least, limit = min(least, len(targets[i])), max(limit, len(targets[i]))
		}
		if len(given) != total {
			t.Fatalf("%d of %d partitions are assigned", len(given), total)
		}
		if !same {
			return
		}
		if limit-least > 1 {
			t.Fatalf("members have %d to %d partitions", least, limit)
		}
		keep := 0 // no member can keep more than the larger share
		for _, m := range members {
			keep += min(len(m.has), least)
		}
		if kept < keep {
			t.Fatalf("members keep %d partitions, but could keep %d", kept, keep)
		}
	})
}
