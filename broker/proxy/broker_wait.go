package proxy

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/internal/settings"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/replication/shard"
)

// This file follows the session of a broker after the rule kill, pause or isolate. broker_wait_request.go holds writes back during
// that time, and broker_wait_dead.go keeps clients at a killed broker. Decision 0613 gives the reasons.

// Stalls makes clients wait for a broker after the rules kill, pause and isolate, as they do on Kafka. With the zero value,
// they do not.
type Stalls struct {
	Brokers        Targets
	SessionTimeout time.Duration // the longest that clients wait for a broker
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

// A victim is a broker as it was before its fault. Its fields do not change once a brokerWait has it.
type victim struct {
	broker kmsg.MetadataResponseBroker
	topics map[string][]partitionInfo // of the whole cluster; each list is in the order of the partitions' numbers
	due    time.Time                  // when Kafka would end its session; zero until its first fault begins
}

// A partitionInfo is a partition as Metadata describes it.
type partitionInfo = kmsg.MetadataResponseTopicPartition

// partition returns a partition as it was before the fault. Kafka does not know yet that the broker has failed, and would give
// it replicas of new partitions. So those count as if it followed them.
func (v *victim) partition(topic string, index int32) partitionInfo {
	if all := v.topics[topic]; index >= 0 && int(index) < len(all) {
		return all[index]
	}
	return partitionInfo{Leader: -1, Replicas: []int32{v.broker.NodeID}}
}

// partitionFor returns the partition of an internal topic that has a group or a transactional id.
func (v *victim) partitionFor(topic, key string) partitionInfo {
	return v.partition(topic, shard.PartitionFor(key, int32(max(len(v.topics[topic]), 1))))
}

// A brokerWait is the time from the fault of a broker to the end of its session, or of its rule's test.
type brokerWait struct {
	hit *fault.Hit
	*victim
	ctx context.Context // ends when writes no longer wait: with the session, or when the broker is back
	end context.CancelFunc

	queue []*turn // the requests that it holds, in the order of their arrival; guarded by brokerWaits.mu
}

// isOver reports whether the session or the test has ended.
func (s *brokerWait) isOver() bool {
	select {
	case <-s.hit.TestEnded():
		return true
	default:
		return !time.Now().Before(s.due)
	}
}

// brokerWaits holds the broker waits of a proxy.
type brokerWaits struct {
	mu  sync.Mutex    // guards all
	all []*brokerWait // oldest first
}

// active returns the broker waits that are not over, oldest first.
func (s *brokerWaits) active() []*brokerWait {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all = slices.DeleteFunc(s.all, (*brokerWait).isOver)
	return slices.Clone(s.all)
}

// causesBrokerWait reports whether clients wait after the fault of rule.
func (p *Proxy) causesBrokerWait(rule fault.Rule) bool {
	isOutage := rule.Act == fault.Kill || rule.Act == fault.Pause || rule.Act == fault.Isolate
	return isOutage && !rule.Fast && p.config.Stalls.SessionTimeout > 0
}

// survey describes the broker node, which is about to fail. It returns nil if that has failed already.
func (p *Proxy) survey(ctx context.Context, node int32) *victim {
	if p.config.Stalls.Brokers.State(node) != "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, surveyTime)
	defer cancel()
	v := &victim{broker: kmsg.MetadataResponseBroker{NodeID: node}, topics: map[string][]partitionInfo{}}
	metadata, err := send[*kmsg.MetadataResponse](ctx, p, p.upstreamOf(node), &kmsg.MetadataRequest{Version: 9})
	if err != nil {
		p.logger.Warn("a broker has not listed its partitions before its fault, so it counts as a follower of all", "node", node, "error", err)
		return v
	}
	if at := indexOfBroker(metadata, node); at >= 0 {
		v.broker = metadata.Brokers[at]
	}
	for _, t := range metadata.Topics {
		slices.SortFunc(t.Partitions, func(a, b partitionInfo) int { return cmp.Compare(a.Partition, b.Partition) })
		v.topics[protocol.ValueOr(t.Topic, "")] = t.Partitions
	}
	return v
}

func indexOfBroker(metadata *kmsg.MetadataResponse, node int32) int {
	return slices.IndexFunc(metadata.Brokers, func(b kmsg.MetadataResponseBroker) bool { return b.NodeID == node })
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

// breakWithWait carries out the fault of hit as Inside.Do does, and lets clients wait for its broker. v is the result of
// an earlier survey of that broker, or nil.
func (p *Proxy) breakWithWait(ctx context.Context, hit *fault.Hit, v *victim) (outcome string, end End, err error) {
	event := hit.Event
	event.Node, err = p.config.Stalls.Brokers.Target(ctx, event)
	if err != nil {
		return "", nil, err
	}
	if v == nil {
		v = p.survey(ctx, event.Node)
	}
	s := p.beginBrokerWait(hit, event.Node, v) // first, so that no write passes while the broker fails
	outcome, end, err = p.config.Inside.Do(ctx, hit.Rule, event)
	switch {
	case s == nil:
	case err != nil:
		p.brokerWaits.cancel(s)
	default:
		p.reportDead(s)
		p.wg.Go(func() { p.watchBrokerWait(s) })
	}
	return outcome, end, err
}

// beginBrokerWait starts the broker wait for a fault of the broker node. v is nil if that broker has failed before. Its session is
// then running out since the earlier fault, and the result is nil if that is over.
func (p *Proxy) beginBrokerWait(hit *fault.Hit, node int32, v *victim) *brokerWait {
	if v != nil {
		v.due = time.Now().Add(p.config.Stalls.SessionTimeout)
	}
	for _, earlier := range slices.Backward(p.brokerWaits.active()) {
		if v == nil && earlier.broker.NodeID == node {
			v = earlier.victim
		}
	}
	if v == nil {
		return nil
	}
	s := &brokerWait{hit: hit, victim: v}
	s.ctx, s.end = context.WithDeadline(p.ctx, v.due)
	p.brokerWaits.mu.Lock()
	defer p.brokerWaits.mu.Unlock()
	p.brokerWaits.all = append(p.brokerWaits.all, s)
	return s
}

// cancel undoes beginBrokerWait.
func (s *brokerWaits) cancel(one *brokerWait) {
	one.end()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all = slices.DeleteFunc(s.all, func(other *brokerWait) bool { return other == one })
}

// watchBrokerWait lets the writes that s holds go on when its broker is back, or its rule's test has ended.
func (p *Proxy) watchBrokerWait(s *brokerWait) {
	defer s.end()
	checks := time.Tick(returnCheck)
	for p.config.Stalls.Brokers.State(s.broker.NodeID) != "" {
		select {
		case <-checks:
		case <-s.hit.TestEnded():
			return
		case <-s.ctx.Done():
			return
		}
	}
}
