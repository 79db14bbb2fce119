package conformance

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	leaderArea     = "leader"
	compactionArea = "compaction"

	compactionTime = 35 * time.Second // Kafka looks for logs to compact every 15 s
)

// A stateRule is a state that must survive disruptions. It gives one case for each of them.
type stateRule struct {
	id          string // section/n
	title       string // continues "after a crash, "
	requirement string
	level       Level
	areas       []string       // of the disruptions
	protocols   func(*T) []int // the transaction protocols; nil for a rule without transactions
	needs       []Need
	configs     []string // of the topic, as name, value pairs
	coordinator bool     // the state is not in the partition's log, so one placement is enough
	// prepare creates the state, and returns the function that checks it after the disruption.
	prepare func(*state) (check func())
}

// A disruption is an event that states must survive.
type disruption struct {
	area, name string
	needs      []Need
	placements []placement
	configs    []string // of the topic, as name, value pairs
	replicas   int      // 0 for those of newTopic
	// run causes the event, and then has the states checked.
	run func(*T, []*state)
}

var allPlacements = []placement{newestSegment, olderSegment, afterDeletion}

var crashDisruption = disruption{
	area: crashArea, name: "a crash", placements: allPlacements,
	run: func(t *T, states []*state) {
		t.afterCrash = func(seen crash) {
			for _, s := range states {
				s.crash = seen
			}
			t.checkStates(states)
		}
	},
}

var leaderDisruption = disruption{
	area: leaderArea, name: "a change of the partition's leader", placements: allPlacements, replicas: 3,
	needs: []Need{
		{Brokers: 3}, api(keyElectLeaders, 1), api(keyAlterReassignments, 0), api(keyListReassignments, 0), api(keyCreateTopics, 0),
	},
	run: func(t *T, states []*state) {
		t.quietly(func() { t.changeLeaders(states[0].log.topic) })
		t.checkStates(states)
	},
}

var compactionDisruption = disruption{
	area: compactionArea, name: "compaction", placements: []placement{olderSegment},
	needs:   []Need{api(keyCreateTopics, 0)},
	configs: []string{"cleanup.policy", "compact", "min.cleanable.dirty.ratio", "0"},
	run: func(t *T, states []*state) {
		for states[0].check != nil {
			t.quietly(func() { t.awaitCompaction(states) })
			t.checkStates(states)
			for _, s := range states {
				s.check, s.recheck, s.obsolete = s.recheck, nil, ""
			}
		}
	},
}

// cases returns a case for each of stateRules that applies to d.
func (d disruption) cases() (cases []Case) {
	for _, rule := range stateRules {
		if !slices.Contains(rule.areas, d.area) {
			continue
		}
		cases = append(cases, Case{
			ID: d.area + "/" + rule.id, Title: "after " + d.name + ", " + rule.title, Requirement: rule.requirement, Level: rule.level,
			Needs: slices.Concat(d.needs, rule.needs, []Need{api(keyInitProducerID, 0)}),
			Run:   func(t *T) { d.run(t, d.prepare(t, rule)) },
		})
	}
	return cases
}

// prepare creates the rule's state for each placement and transaction protocol that the broker supports.
func (d disruption) prepare(t *T, rule stateRule) (states []*state) {
	defer t.fixture()()
	d.configs = slices.Concat(d.configs, rule.configs)
	placements, configs := d.supported(t)
	if rule.coordinator {
		placements = placements[:1]
	}
	protocols := []int{0}
	if rule.protocols != nil {
		protocols = rule.protocols(t)
	}
	logs := d.newLogs(t, len(placements)*len(protocols), configs)
	for _, tv := range protocols {
		for _, where := range placements {
			s := &state{t: t, log: logs[len(states)], placement: where, tv: tv}
			states = append(states, s)
			t.quietly(func() { s.labeled(func() { s.prepare(rule) }) })
		}
	}
	return states
}

func (s *state) prepare(rule stateRule) {
	s.check = rule.prepare(s)
	if s.placement == olderSegment {
		s.roll()
	}
}

// supported returns the placements and the topic configs that the broker allows. It skips the case if the broker
// rejects the configs that d requires.
func (d disruption) supported(t *T) (placements []placement, configs []string) {
	placements = slices.Clone(d.placements)
	leaveOut := func(where placement, reason string) {
		if i := slices.Index(placements, where); i >= 0 {
			placements = slices.Delete(placements, i, i+1)
			t.observe(string(where), "left out: "+reason)
		}
	}
	if !t.cluster.offers(keyDeleteRecords) {
		leaveOut(afterDeletion, "DeleteRecords is not offered")
	}
	if !t.cluster.offers(keyCreateTopics) { // a disruption with configs needs it
		leaveOut(olderSegment, "CreateTopics is not offered")
		return placements, nil
	}
	configs = append([]string{"segment.ms", fmt.Sprint(segmentTime.Milliseconds())}, d.configs...)
	if t.acceptsConfigs(configs) {
		return placements, configs
	}
	if len(d.configs) > 0 {
		t.skipf("needs a topic with the configs %v, which CreateTopics rejects", configs)
	}
	leaveOut(olderSegment, "CreateTopics rejects segment.ms")
	return placements, nil
}

// acceptsConfigs reports whether a topic may have the configs, which are name, value pairs.
func (t *T) acceptsConfigs(configs []string) bool {
	if t.cluster.apis[keyCreateTopics].max < 4 { // the first version with a default number of replicas
		return true
	}
	one := kmsg.CreateTopicsRequestTopic{Topic: t.name("topic"), NumPartitions: 1, ReplicationFactor: -1, Configs: topicConfigs(configs)}
	code := single(t, t.createTopics(true, one)).ErrorCode
	return code != codeInvalidConfig && code != kerr.PolicyViolation.Code
}

// newLogs returns n new partitions. They share a topic, unless the broker chooses the number of a topic's partitions.
func (d disruption) newLogs(t *T, n int, configs []string) (logs []partition) {
	if !t.cluster.offers(keyCreateTopics) {
		for range n {
			logs = append(logs, t.oneLog())
		}
		return logs
	}
	tp := d.newTopic(t, n, configs)
	for i := range int32(n) {
		logs = append(logs, tp.at(i))
	}
	return logs
}

func (d disruption) newTopic(t *T, partitions int, configs []string) *topic {
	if d.replicas == 0 {
		return t.newTopic(int32(partitions), configs...)
	}
	tp := &topic{name: t.name("topic"), leaders: make([]int32, partitions)}
	t.mustBeCreated(tp, t.createTopic(tp.name, int32(partitions), int16(d.replicas), configs...))
	t.awaitLeaders(tp)
	return tp
}

// checkStates runs the checks of the states. From here on, each failure breaks the case's rule.
func (t *T) checkStates(states []*state) {
	t.setup.over = true
	for i, s := range states { // first, because a check may end the case
		if i == 0 || s.log.topic != states[i-1].log.topic {
			t.readBack(func() { t.awaitLeaders(s.log.topic) })
		}
		s.labeled(func() { t.readBack(s.awaitRecords) })
	}
	for _, s := range states {
		s.labeled(s.check)
	}
}

// awaitLeaders waits until all partitions of tp are served, and updates its leaders.
func (t *T) awaitLeaders(tp *topic) {
	t.until("metadata and leaders of "+tp.name, func() (string, bool) { return t.located(tp, len(tp.leaders)) })
}

// changeLeaders makes a follower the preferred replica of each partition of tp, and waits until it has been elected.
func (t *T) changeLeaders(tp *topic) {
	defer t.fixture()()
	orders := make([][]int32, len(tp.leaders))
	for i := range orders {
		p := tp.at(int32(i))
		followers := slices.DeleteFunc(t.replicas(t.any(), p), func(node int32) bool { return node == p.leader() })
		if len(followers) == 0 {
			t.skipf("needs a partition with followers, but the metadata lists only its leader")
		}
		orders[i] = append(followers, p.leader())
		t.mustCode("another order of the replicas", t.reassign(p, orders[i]), codeNone)
	}
	for i, order := range orders {
		p := tp.at(int32(i))
		t.moved(p, order)
		lagging := func(code int16) bool { return code == codePreferredNotAvailable }
		code := t.settle("election", lagging, func() int16 { return t.electLeader(electPreferred, p) })
		t.mustCode("election", code, codeNone, codeElectionNotNeeded)
		t.untilEqual("the new leader", order[0], func() any {
			t.awaitLeaders(tp)
			return p.leader()
		})
	}
}

// closeForCompaction ends the segment with a record that another one replaces. When it is gone, compaction has come this far.
func (s *state) closeForCompaction() {
	s.t.stable(s.log)
	s.obsolete = s.fill(time.Now())
	s.fill(time.Now())
	s.roll()
}

// awaitCompaction waits until the broker has compacted the log of each state. It skips the case if that does not happen.
func (t *T) awaitCompaction(states []*state) {
	done := t.fixture()
	for _, s := range states {
		if s.obsolete == "" {
			s.closeForCompaction()
		}
	}
	done()
	deadline, _ := t.ctx.Deadline() // every case has one
	began, limit := time.Now(), min(compactionTime, time.Until(deadline)*3/4)
	defer t.wire.Retried(t.wire.Mark())
	for _, s := range states {
		for slices.Contains(s.read(readUncommitted), s.obsolete) {
			if time.Since(began) > limit {
				t.skipf("needs compaction, but a replaced record was still there after %v", limit.Round(time.Second))
			}
			t.pause(250 * time.Millisecond)
		}
	}
}
