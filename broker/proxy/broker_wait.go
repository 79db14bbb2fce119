package proxy

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/internal/settings"
	"github.com/oncelog/oncelog/protocol"
)

// This file finds the partitions whose writes would wait on Kafka after the rule kill, pause or isolate, and for how long.
// broker_wait_request.go holds those writes back. Decision 0613 gives the reasons.

// Stalls makes writes wait for a broker after the rules kill, pause and isolate, as they do on Kafka. With the zero value,
// they do not.
type Stalls struct {
	Brokers        Targets
	SessionTimeout time.Duration // the longest that writes wait for a broker
	CommitTimeout  time.Duration // after which a commit of offsets that waits gets an error
}

// Targets describes the brokers that rules can break.
type Targets interface {
	// Target returns the ID of the broker that a fault applies to, given the event of its hit.
	Target(ctx context.Context, event fault.Event) (int32, error)
	// State returns "down", "paused" or "isolated", or "" for a healthy broker.
	State(node int32) string
}

// StallsOf returns the Stalls for brokers with the given settings.
func StallsOf(brokers Targets, properties map[string]string) (Stalls, error) {
	own := maps.Clone(properties)
	maps.DeleteFunc(own, func(name, _ string) bool { // the others may contain placeholders
		return name != "broker.session.timeout.ms" && name != "offsets.commit.timeout.ms"
	})
	s, err := settings.New(own, nil, nil, nil)
	if err != nil {
		return Stalls{}, err
	}
	return Stalls{Brokers: brokers, SessionTimeout: s.SessionTimeout, CommitTimeout: s.OffsetsTimeout}, nil
}

const (
	// surveyTime bounds how long a fault waits for the list of its broker's partitions.
	surveyTime = 2 * time.Second
	// returnCheck is how often a broker wait checks whether its broker is back. Commands and other rules can bring it back too.
	returnCheck = 20 * time.Millisecond
)

// A role is what a broker does for a partition. A higher role includes the lower ones.
type role int8

const (
	noReplica role = iota
	follower
	leader
)

// A victim is a broker as it was before its fault.
type victim struct {
	node  int32
	roles map[string][]role // by topic and partition
	other role              // for the partitions that are not in roles
	due   time.Time         // when Kafka would end its session; zero until its first fault begins
}

func (v *victim) roleFor(topic string, partition int32) role {
	if roles := v.roles[topic]; partition >= 0 && int(partition) < len(roles) {
		return roles[partition]
	}
	return v.other
}

// A brokerWait is a time in which writes wait for a broker.
type brokerWait struct {
	hit    *fault.Hit
	victim *victim
	role   role            // it affects the partitions for which the victim has this role
	ctx    context.Context // ends with it
	end    context.CancelFunc

	queue []*turn // the requests that it holds, in the order of their arrival; guarded by brokerWaits.mu
}

// brokerWaits holds the broker waits of a proxy.
type brokerWaits struct {
	mu      sync.Mutex // guards the fields below
	all     []*brokerWait
	victims map[int32]*victim // the newest of each broker
}

// active returns the broker waits that have not ended, oldest first.
func (s *brokerWaits) active() []*brokerWait {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all = slices.DeleteFunc(s.all, func(one *brokerWait) bool { return one.ctx.Err() != nil })
	return slices.Clone(s.all)
}

// causesBrokerWait reports whether writes wait after the fault of rule.
func (p *Proxy) causesBrokerWait(rule fault.Rule) bool {
	isOutage := rule.Act == fault.Kill || rule.Act == fault.Pause || rule.Act == fault.Isolate
	return isOutage && !rule.Fast && p.config.Stalls.SessionTimeout > 0
}

// survey returns the partitions of the broker node, which is about to fail.
//
// Kafka does not know yet that the broker has failed, so it would give it replicas of new topics. If the broker does not
// list its partitions, it counts as the leader of all.
func (p *Proxy) survey(ctx context.Context, node int32) *victim {
	if p.config.Stalls.Brokers.State(node) != "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, surveyTime)
	defer cancel()
	metadata, err := send[*kmsg.MetadataResponse](ctx, p, p.upstreamOf(node), &kmsg.MetadataRequest{Version: 9})
	if err != nil {
		p.logger.Warn("a broker has not listed its partitions before its fault, so all writes wait for it", "node", node, "error", err)
		return &victim{node: node, other: leader}
	}
	v := &victim{node: node, roles: map[string][]role{}, other: follower}
	if len(metadata.Brokers) == 1 {
		v.other = leader
	}
	for _, t := range metadata.Topics {
		v.roles[protocol.ValueOr(t.Topic, "")] = rolesOf(node, t.Partitions)
	}
	return v
}

func rolesOf(node int32, partitions []kmsg.MetadataResponseTopicPartition) []role {
	roles := make([]role, len(partitions))
	for _, one := range partitions {
		switch {
		case one.Partition < 0 || int(one.Partition) >= len(roles):
		case one.Leader == node:
			roles[one.Partition] = leader
		case slices.Contains(one.Replicas, node):
			roles[one.Partition] = follower
		}
	}
	return roles
}

// upstreamOf returns the address of the broker node, or "" if the proxy does not know it.
func (p *Proxy) upstreamOf(node int32) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if n := p.nodes[node]; n != nil {
		return n.upstream
	}
	return ""
}

// breakWithWait carries out the fault of hit as Inside.Do does, and lets writes wait for its broker. v is the result of
// an earlier survey of that broker, or nil.
func (p *Proxy) breakWithWait(ctx context.Context, hit *fault.Hit, v *victim) (outcome string, end End, err error) {
	event := hit.Event
	if event.Node, err = p.config.Stalls.Brokers.Target(ctx, event); err != nil {
		return "", nil, err
	}
	if v == nil {
		v = p.survey(ctx, event.Node)
	}
	begun := p.beginBrokerWaits(hit, event.Node, v) // first, so that no write passes while the broker fails
	outcome, end, err = p.config.Inside.Do(ctx, hit.Rule, event)
	for _, s := range begun {
		if err != nil {
			s.end()
		} else {
			p.wg.Go(func() { p.watchBrokerWait(s) })
		}
	}
	return outcome, end, err
}

// beginBrokerWaits starts the broker waits for a fault of the broker node. v is nil if that broker has failed before: its session is
// then running out since the earlier fault.
func (p *Proxy) beginBrokerWaits(hit *fault.Hit, node int32, v *victim) (begun []*brokerWait) {
	p.brokerWaits.mu.Lock()
	defer p.brokerWaits.mu.Unlock()
	if v != nil {
		v.due = time.Now().Add(p.config.Stalls.SessionTimeout)
		p.brokerWaits.victims[node] = v
	} else if v = p.brokerWaits.victims[node]; v == nil {
		return nil
	}
	roles := []role{follower}
	if hit.Act == fault.Kill {
		roles = []role{leader, follower} // the longer one first, so that its queue has the order of arrival
	}
	for _, r := range roles {
		s := &brokerWait{hit: hit, victim: v, role: r}
		s.ctx, s.end = context.WithDeadline(p.ctx, v.due)
		begun = append(begun, s)
	}
	p.brokerWaits.all = append(p.brokerWaits.all, begun...)
	return begun
}

// watchBrokerWait ends s with its rule's test, or when its broker is back. A broker that was killed follows again as soon as
// it runs, but Kafka lets it register, and gives its partitions a leader, only when its old session has ended.
func (p *Proxy) watchBrokerWait(s *brokerWait) {
	defer s.end()
	var checks <-chan time.Time
	if s.role == follower {
		checks = time.Tick(returnCheck)
	}
	for s.role == leader || p.config.Stalls.Brokers.State(s.victim.node) != "" {
		select {
		case <-checks:
		case <-s.hit.TestEnded():
			return
		case <-s.ctx.Done():
			return
		}
	}
}
