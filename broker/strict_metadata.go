package broker

import (
	"context"
	"crypto/rand"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/replication/cluster"
)

const (
	// metadataDelay is how long after the response the strict mode shows a topic as it was before a client changed it.
	metadataDelay = 300 * time.Millisecond
	// While the request runs, its broker shows that state for at most maxChangeTime. The other brokers do so for maxPeerChangeTime,
	// because a failure can keep them from learning of its end.
	maxChangeTime, maxPeerChangeTime = time.Minute, 2 * time.Second
)

// A lateChange is a change of one topic that clients do not see yet.
type lateChange struct {
	request string
	before  *cluster.Topic // nil if the topic did not exist
	id      cluster.UUID   // of the changed topic; zero while the request runs
	until   time.Time
}

// lateTopics holds the late changes that one broker knows. It is safe for concurrent use.
type lateTopics struct {
	mu      sync.Mutex              // guards changes
	changes map[string][]lateChange // by the name of the topic, the oldest first
}

// A lateNotice reports to a broker that a request begins or has ended. The first notice comes before the change, so that no
// client sees the new state and then the old one.
type lateNotice struct {
	Request string                  `json:"request"`
	Begins  []string                `json:"begins,omitempty"`  // the topics that the request may change
	Changed map[string]cluster.UUID `json:"changed,omitempty"` // the topics that it has changed, with their ids
	Exact   bool                    `json:"exact,omitempty"`   // these topics are visible at once, with all earlier changes
}

// apply records n, and forgets the changes that are no longer late. image is the broker's current metadata, and limit
// the time for which a request that begins can be late before it has ended.
func (l *lateTopics) apply(n lateNotice, image *cluster.Image, limit time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now, kept := time.Now(), map[string][]lateChange{}
	for name, changes := range l.changes {
		id, isChanged := n.Changed[name]
		for _, c := range changes {
			if !now.Before(c.until) || isChanged && n.Exact || !isChanged && c.request == n.Request {
				continue
			}
			if c.request == n.Request {
				c.id, c.until = id, now.Add(metadataDelay)
			}
			kept[name] = append(kept[name], c)
		}
	}
	for _, name := range n.Begins {
		before, _ := image.Topic(name)
		kept[name] = append(kept[name], lateChange{request: n.Request, before: before, until: now.Add(limit)})
	}
	l.changes = kept
}

// clear makes all changes visible.
func (l *lateTopics) clear() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.changes = nil
}

// shown returns the earlier state that clients see of the topic with this name and id, or nil if they do not see the topic yet.
// isLate is false if they see its current state. A deleted topic has no effect on a new one of the same name.
func (l *lateTopics) shown(name string, id cluster.UUID) (before *cluster.Topic, isLate bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range l.changes[name] {
		if !time.Now().Before(c.until) || c.id != id && c.id != (cluster.UUID{}) {
			continue
		}
		if c.before == nil || c.before.ID != id {
			return nil, true
		}
		return c.before, true
	}
	return nil, false
}

// notify applies n on all running brokers. This one comes last, so that a slow broker does not shorten its delay.
func (m *strictMode) notify(ctx context.Context, n lateNotice) {
	m.b.notifyPeers(context.WithoutCancel(ctx), peerLateTopics, "late topics", n)
	m.topics.apply(n, m.b.image(), maxChangeTime)
}

// receiveLateNotice applies the notice of another broker, if this one runs in the strict mode.
func (b *core) receiveLateNotice(n lateNotice) struct{} {
	if b.strict != nil {
		b.strict.topics.apply(n, b.image(), maxPeerChangeTime)
	}
	return struct{}{}
}

// changesLate returns a handler that calls handle, whose changes to the topics that topicsOf returns are then seen late.
func changesLate[Q, R any](m *strictMode, handle func(context.Context, Q, R) error, topicsOf func(Q) []string) func(context.Context, Q, R) error {
	return func(ctx context.Context, req Q, resp R) error {
		names := slices.DeleteFunc(topicsOf(req), func(name string) bool { return cluster.CheckTopicName(name) != nil })
		if len(names) == 0 || len(names) > maxChanges { // a larger request is rejected
			return handle(ctx, req, resp)
		}
		return m.changeTopics(ctx, names, func() error { return handle(ctx, req, resp) })
	}
}

// changeTopics calls change, whose changes to the named topics are then seen late, unless one of oncelog's tools makes them.
//
// Metadata calls it only when it creates a topic, because its requests are too frequent to announce.
func (m *strictMode) changeTopics(ctx context.Context, names []string, change func() error) error {
	ended, before := lateNotice{Request: rand.Text(), Changed: map[string]cluster.UUID{}, Exact: isOwnTool(ctx)}, m.b.image()
	if !ended.Exact {
		m.notify(ctx, lateNotice{Request: ended.Request, Begins: names})
	}
	err := change()
	after := m.b.image()
	for _, name := range names {
		was, _ := before.Topic(name)
		if now, exists := after.Topic(name); exists && now != was {
			ended.Changed[name] = now.ID
		}
	}
	m.notify(ctx, ended)
	return err
}

func topicsOfCreateTopics(req *kmsg.CreateTopicsRequest) (names []string) {
	for _, t := range req.Topics {
		names = append(names, t.Topic)
	}
	return names
}

func topicsOfCreatePartitions(req *kmsg.CreatePartitionsRequest) (names []string) {
	for _, t := range req.Topics {
		names = append(names, t.Topic)
	}
	return names
}

func topicsOfAlterConfigs(req *kmsg.AlterConfigsRequest) (names []string) {
	for _, r := range req.Resources {
		if r.ResourceType == kmsg.ConfigResourceTypeTopic {
			names = append(names, r.ResourceName)
		}
	}
	return names
}

func topicsOfIncrementalAlterConfigs(req *kmsg.IncrementalAlterConfigsRequest) (names []string) {
	for _, r := range req.Resources {
		if r.ResourceType == kmsg.ConfigResourceTypeTopic {
			names = append(names, r.ResourceName)
		}
	}
	return names
}

// metadata removes the late topics and partitions from a Metadata response. A late topic exists, so the request does not create it.
func (m *strictMode) metadata(ctx context.Context, req *kmsg.MetadataRequest, resp *kmsg.MetadataResponse) error {
	if err := m.b.handleMetadata(ctx, req, resp); err != nil || isOwnTool(ctx) {
		return err
	}
	var actual protocol.Outcome
	shown := resp.Topics[:0]
	for _, t := range resp.Topics {
		name := protocol.ValueOr(t.Topic, "")
		before, isLate := m.topics.shown(name, t.TopicID)
		switch {
		case t.ErrorCode != 0 || !isLate:
			actual = firstError(actual, t.ErrorCode, name)
			for _, p := range t.Partitions {
				actual = firstError(actual, p.ErrorCode, name)
			}
		case before != nil:
			m.reportPartitions(ctx, name, len(before.Partitions), len(t.Partitions))
			t.Partitions = t.Partitions[:min(len(t.Partitions), len(before.Partitions))]
		case len(req.Topics) == 0:
			m.reportHidden(ctx, name, false)
			continue
		case slices.ContainsFunc(req.Topics, byID):
			m.reportHidden(ctx, name, true)
			t = topicMetadataError(req, kmsg.MetadataRequestTopic{TopicID: t.TopicID}, kerr.UnknownTopicID)
		default:
			m.reportHidden(ctx, name, true)
			t.ErrorCode, t.TopicID, t.Partitions = kerr.UnknownTopicOrPartition.Code, cluster.UUID{}, nil
		}
		shown = append(shown, t)
	}
	resp.Topics = shown
	m.reportAs(ctx, actual)
	return nil
}

// firstError returns o if it has an error, and otherwise the Outcome for the code, which may be 0, of a topic.
func firstError(o protocol.Outcome, code int16, topic string) protocol.Outcome {
	if o.Code != 0 || code == 0 {
		return o
	}
	return protocol.Outcome{Code: code, Topic: topic}
}

// describeTopicPartitions removes the late topics and partitions from a DescribeTopicPartitions response.
func (m *strictMode) describeTopicPartitions(
	ctx context.Context, req *kmsg.DescribeTopicPartitionsRequest, resp *kmsg.DescribeTopicPartitionsResponse,
) error {
	if err := m.b.describeTopicPartitions(ctx, req, resp); err != nil || isOwnTool(ctx) {
		return err
	}
	var actual protocol.Outcome
	shown := resp.Topics[:0]
	for _, t := range resp.Topics {
		name := protocol.ValueOr(t.Topic, "")
		before, isLate := m.topics.shown(name, t.TopicID)
		switch {
		case t.ErrorCode != 0 || !isLate:
			actual = firstError(actual, t.ErrorCode, name)
		case before != nil:
			all := len(t.Partitions)
			t.Partitions = slices.DeleteFunc(t.Partitions, func(p kmsg.DescribeTopicPartitionsResponseTopicPartition) bool {
				return int(p.Partition) >= len(before.Partitions)
			})
			m.reportPartitions(ctx, name, len(t.Partitions), all)
		case len(req.Topics) == 0:
			m.reportHidden(ctx, name, false)
			continue
		default:
			m.reportHidden(ctx, name, true)
			t = noSuchTopic(m.b.permissionsOf(ctx), name)
		}
		shown = append(shown, t)
	}
	resp.Topics = shown
	m.reportAs(ctx, actual)
	return nil
}

// describeConfigs describes the late topics as they were before their change.
func (m *strictMode) describeConfigs(ctx context.Context, req *kmsg.DescribeConfigsRequest, resp *kmsg.DescribeConfigsResponse) error {
	if isOwnTool(ctx) {
		return m.b.describeConfigs(ctx, req, resp)
	}
	hidden := map[string]bool{}
	m.b.describeConfigsWith(ctx, req, resp, func(name string) (*cluster.Topic, bool) {
		t, exists := m.b.image().Topic(name)
		if !exists {
			return nil, false
		}
		if before, isLate := m.topics.shown(name, t.ID); isLate {
			m.reportConfigs(ctx, before, t)
			t, hidden[name] = before, before == nil
		}
		return t, t != nil
	})
	var actual protocol.Outcome
	for _, r := range resp.Resources {
		isHidden := r.ResourceType == kmsg.ConfigResourceTypeTopic && hidden[r.ResourceName]
		if r.ErrorCode != 0 && !isHidden {
			actual = protocol.Outcome{Code: r.ErrorCode, Reason: protocol.ValueOr(r.ErrorMessage, "")}
			break
		}
	}
	m.reportAs(ctx, actual)
	return nil
}
