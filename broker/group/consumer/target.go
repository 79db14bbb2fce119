package consumer

import (
	"bytes"
	"cmp"
	"hash/fnv"
	"slices"
)

// updateTargets computes and stores the target assignment for the group epoch. It does nothing if the assignment is up
// to date, or if the last one is more recent than AssignmentInterval; a later heartbeat then computes it for all
// changes so far. Unlike in Kafka, a group whose members have all left does not wait: a client that restarts within a
// second would get no partitions for five seconds. Source: GroupMetadataManager.maybeUpdateTargetAssignment,
// TargetAssignmentBuilder.
func (c *change) updateTargets() {
	if c.AssignmentEpoch >= c.Epoch {
		return
	}
	now := c.env.Now.UnixMilli()
	next := c.AssignedAt + c.env.Config.AssignmentInterval.Milliseconds()
	if len(c.targets) > 0 && c.AssignedAt != 0 && c.env.Config.AssignmentInterval > 0 && now < next {
		return
	}
	members := c.assignees()
	targets := c.assign(members)
	for i, m := range members {
		if at, ok := c.targets.find(m.id); !ok || !slices.Equal(c.targets[at].Value, targets[i]) {
			c.put(KindTarget, m.id, Target(targets[i]))
		}
	}
	c.put(KindTargets, "", TargetsValue{Epoch: c.Epoch, Time: now})
}

// assign runs the group's assignor and returns the target partitions of each member, indexed like members.
func (c *change) assign(members []assignee) [][]Partition {
	if c.Share {
		return assignShared(members, c.states.Initialized)
	}
	if c.assignor() == RangeAssignor {
		return assignRanges(members)
	}
	return assignUniformly(members)
}

// assignor returns the name of the assignor of a consumer group.
func (c *change) assignor() string {
	return cmp.Or(c.preferredAssignor(), c.env.Config.Assignors[0])
}

// preferredAssignor returns the assignor that most members prefer, or "" if no member has a preference. In a tie, the
// first name in alphabetical order wins.
func (g *Group) preferredAssignor() string {
	var votes Table[int]
	for _, e := range g.members {
		if m := e.Value; m.Assignor != nil {
			votes.Set(*m.Assignor, votes.Get(*m.Assignor)+1)
		}
	}
	var best Named[int]
	for _, v := range votes {
		if v.Value > best.Value {
			best = v
		}
	}
	return best.Name
}

// An assignee is a member as an assignor sees it.
type assignee struct {
	id       string
	instance *string
	topics   []Topic     // its subscribed topics, sorted by id
	has      []Partition // its last target assignment
}

func (c *change) assignees() []assignee {
	list := make([]assignee, 0, len(c.members))
	for _, e := range c.members {
		m := e.Value
		list = append(list, assignee{id: m.ID, instance: m.InstanceID, topics: c.subscribedTopics(m), has: c.targets.Get(m.ID)})
	}
	return list
}

func compareTopics(a, b Topic) int { return bytes.Compare(a.ID[:], b.ID[:]) }

// topicNames returns the sorted names of the topics that a member subscribes to, by name or by its regular expression.
// Some of them may not exist.
func (g *Group) topicNames(m *Member) []string {
	matched := g.patterns[m.Pattern].Topics
	if m.Pattern == "" || len(matched) == 0 {
		return m.Topics
	}
	return sortedSet(slices.Concat(m.Topics, matched))
}

// subscribedTopics returns the existing topics that a member subscribes to, sorted by id.
func (c *change) subscribedTopics(m *Member) []Topic {
	names := c.topicNames(m)
	topics := make([]Topic, 0, len(names))
	for _, name := range names {
		if t, ok := c.env.Topics.ByName(name); ok {
			topics = append(topics, t)
		}
	}
	slices.SortFunc(topics, compareTopics)
	return topics
}

// containsTopic reports whether topics, which must be sorted by id, contains the topic id.
func containsTopic(topics []Topic, id TopicID) bool {
	_, ok := slices.BinarySearchFunc(topics, Topic{ID: id}, compareTopics)
	return ok
}

// IsSubscribed reports whether any member subscribes to the topic.
func (g *Group) IsSubscribed(topic string) bool {
	for _, e := range g.members {
		if _, ok := slices.BinarySearch(g.topicNames(e.Value), topic); ok {
			return true
		}
	}
	return false
}

// metadataHash returns a hash of the subscribed topics: their ids, partition counts and the racks of their partitions.
// It differs from Kafka's hash; only the group itself compares it. Source: KIP-1101.
func (c *change) metadataHash() int64 {
	var names, last []string
	for _, e := range c.members {
		if topics := c.topicNames(e.Value); !slices.Equal(topics, last) {
			names, last = append(names, topics...), topics
		}
	}
	slices.Sort(names)
	var b []byte
	for _, name := range slices.Compact(names) {
		t, ok := c.env.Topics.ByName(name)
		if !ok {
			continue
		}
		b = appendInt32(append(b, t.ID[:]...), t.Partitions)
		for i := range t.Partitions {
			for _, rack := range c.env.Topics.Racks(t, i) {
				b = appendString(appendInt32(b, i), rack)
			}
		}
	}
	if len(b) == 0 {
		return 0
	}
	hash := fnv.New64a()
	hash.Write(b)
	return int64(hash.Sum64())
}
