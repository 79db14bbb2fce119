package consumer

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// An Env holds the inputs of a decision other than the group and the request.
type Env struct {
	Now    time.Time
	Topics Topics
	Config Config
	// TopicsChanged is true if Topics may differ from the metadata that MetadataHash was computed from.
	TopicsChanged bool
}

// Topics is the cluster's metadata at one moment.
type Topics interface {
	ByName(name string) (Topic, bool)
	ByID(id TopicID) (Topic, bool)
	// Racks returns the racks of a partition's replicas.
	Racks(t Topic, partition int32) []string
	// Version returns a number that increases with each change.
	Version() int64
}

// A Topic is a topic that exists.
type Topic struct {
	Name       string
	ID         TopicID
	Partitions int32
}

// Config holds the effective settings of one group.
type Config struct {
	HeartbeatInterval  time.Duration
	SessionTimeout     time.Duration
	AssignmentInterval time.Duration // the shortest time between two target assignments
	MaxSize            int           // members
	MaxMetadataSize    int           // bytes of all subscriptions
	Assignors          []string      // the assignors that members may choose; the first is the default
	Migration          Migration
	ClassicMaxSize     int // the largest classic group that this one may be downgraded to
}

// A Migration specifies which groups may change their protocol while they have members. Source: ConsumerGroupMigrationPolicy.
type Migration struct{ Upgrade, Downgrade bool }

// A Client identifies the client of a member.
type Client struct {
	ID   string // client.id
	Host string // as Kafka prints it, with a leading slash
}

// An Outcome is the result of a decision.
type Outcome struct {
	Records []Record
	// Classic is the classic group that this one is downgraded to, or nil. The caller stores it after Records.
	Classic *ClassicGroup
	// Resolve lists the regular expressions that the caller must match against the topics; see Group.Resolve.
	Resolve []string
	Reason  string // why the group epoch increased; "" if it did not
	// Removed maps the id of each removed member to the reason.
	Removed map[string]string
	// TopicsCompared is true if Env.Topics was found to match MetadataHash.
	TopicsCompared bool
	// ClientReasons maps the id of a classic member that has left to the reason that it gave (KIP-800).
	ClientReasons map[string]string
}

// A change is a decision in progress: the group as it will be, and the records that produce it.
type change struct {
	*Group // the caller's until the first record, then a copy
	env    Env
	copied bool
	out    Outcome
}

// put adds a group record to those that the change will store, and applies it to a private copy of the group. name is
// the member id or regular expression in the record's key, or "". A nil v makes it a tombstone.
func (c *change) put(kind Kind, name string, v Value) {
	if !c.copied {
		c.Group, c.copied = c.clone(), true
		c.out.Records = make([]Record, 0, 5) // for a member that joins
	}
	r := Record{Kind: kind, Share: c.Share, Group: c.ID, Name: name, Value: v}
	c.Apply(r)
	c.out.Records = append(c.out.Records, r)
}

// bumpEpoch increments the group epoch, storing hash as the new metadata hash and reason in the outcome.
func (c *change) bumpEpoch(hash int64, reason string) {
	c.put(KindGroup, "", GroupValue{Epoch: c.Epoch + 1, MetadataHash: hash})
	c.out.Reason = reason
}

// Heartbeat handles a ConsumerGroupHeartbeat of a member that joins, stays or leaves. It returns the records to store
// and the response, and does not modify g. The request must have passed CheckHeartbeat and have a member id.
//
// Errors: GroupMaxSizeReached, UnknownMemberID, FencedMemberEpoch, UnreleasedInstanceID,
// FencedInstanceID, InvalidRegularExpression. Source: GroupMetadataManager.consumerGroupHeartbeat.
func (g *Group) Heartbeat(
	req *kmsg.ConsumerGroupHeartbeatRequest, client Client, env Env,
) (Outcome, kmsg.ConsumerGroupHeartbeatResponse, error) {
	resp := kmsg.NewConsumerGroupHeartbeatResponse()
	c := &change{Group: g, env: env}
	if req.MemberEpoch < joinEpoch {
		err := c.leave(req)
		resp.MemberID, resp.MemberEpoch = &req.MemberID, req.MemberEpoch
		return c.out, resp, err
	}
	was, now, err := c.heartbeat(req, client, ownedPartitions(req))
	if err != nil {
		return Outcome{}, resp, err
	}
	resp.MemberID, resp.MemberEpoch = &req.MemberID, now.Epoch
	resp.HeartbeatIntervalMillis = int32(env.Config.HeartbeatInterval.Milliseconds())
	full := req.RebalanceTimeoutMillis != -1 && (req.SubscribedTopicNames != nil || req.SubscribedTopicRegex != nil) && req.Topics != nil
	if req.MemberEpoch == joinEpoch || full || !slices.Equal(was.Assigned, now.Assigned) {
		resp.Assignment = wireAssignment(now.Assigned)
	}
	return c.out, resp, nil
}

// heartbeat updates a member's subscription and the target assignment, and reconciles the member. It returns the member
// before and after. owned lists the partitions that the member reports, or is nil if it reports none.
func (c *change) heartbeat(req *kmsg.ConsumerGroupHeartbeatRequest, client Client, owned []Partition) (was, now *Member, err error) {
	was, err = c.subscriber(req.MemberID, req.InstanceID, req.MemberEpoch == joinEpoch, false, func(m *Member) error {
		return m.checkEpoch(req.MemberEpoch, owned)
	})
	if err != nil {
		return nil, nil, err
	}
	now, changed, err := c.updateMember(was, was.subscriptionAfter(req, client))
	if err != nil {
		return nil, nil, err
	}
	c.updateTargets()
	return was, c.reconcile(now, changed, owned), nil
}

// checkFull returns GroupMaxSizeReached if the group is full and id is not already a member.
func (c *change) checkFull(id string) error {
	if len(c.members) >= c.env.Config.MaxSize && c.members.Get(id) == nil {
		return fmt.Errorf("the group has %d members, its maximum: %w", len(c.members), kerr.GroupMaxSizeReached)
	}
	return nil
}

// subscriber returns the member that sent a request. If joins is set, it may return a new member or replace a static
// one. classic is true for a request of the classic protocol. check validates the member's epoch.
//
// Errors: GroupMaxSizeReached, UnknownMemberID, UnreleasedInstanceID, FencedInstanceID, and those of check.
func (c *change) subscriber(id string, instance *string, joins, classic bool, check func(*Member) error) (*Member, error) {
	if err := c.checkFull(id); err != nil {
		return nil, err
	}
	switch m := c.staticMember(instance); {
	case instance != nil && !joins:
		m, err := c.checkInstance(id, *instance)
		if err != nil {
			return nil, err
		}
		return m, check(m)
	case m != nil:
		return c.replaceStatic(m, id, classic)
	}
	if c.members.Get(id) == nil && !joins {
		return nil, c.unknownMember(id)
	}
	m := c.memberOrNew(id)
	return &m, check(&m)
}

// replaceStatic replaces a static member with a new member that has the given id and inherits its subscription, target
// assignment and partitions. classic is true if the new member uses the classic protocol.
//
// Errors: UnreleasedInstanceID unless the old one has left, or one of them is a classic member.
func (c *change) replaceStatic(old *Member, id string, classic bool) (*Member, error) {
	if !classic && old.Classic == nil && old.Epoch != leaveStaticEpoch {
		return nil, fmt.Errorf("member %s still uses the group.instance.id %q: %w", old.ID, *old.InstanceID, kerr.UnreleasedInstanceID)
	}
	target, current := c.targets.Get(old.ID), *old.Current
	current.Epoch, current.PreviousEpoch = 0, 0
	c.dropMember(old.ID)
	c.put(KindMember, id, old.Subscription)
	c.put(KindTarget, id, Target(target))
	c.put(KindCurrent, id, new(current))
	return c.members.Get(id), nil
}

func fencedInstance(m *Member, id string) error {
	return fmt.Errorf("member %s has taken over the group.instance.id of %q: %w", m.ID, id, kerr.FencedInstanceID)
}

func (g *Group) unknownMember(id string) error {
	return fmt.Errorf("member %q is not in the group, which is at epoch %d with %d members: %w",
		id, g.Epoch, len(g.members), kerr.UnknownMemberID)
}

// checkEpoch returns FencedMemberEpoch unless epoch is the member's current epoch or the join epoch. The previous epoch
// is also accepted if the member reports only assigned partitions, because the response with the new epoch may have
// been lost.
func (m *Member) checkEpoch(epoch int32, owned []Partition) error {
	if epoch == joinEpoch || epoch == m.Epoch || epoch < m.Epoch && epoch == m.PreviousEpoch && m.hasAll(owned) {
		return nil
	}
	return fmt.Errorf("member %s has epoch %d, but the group expects %d; it must give up its partitions and join again: %w",
		m.ID, epoch, m.Epoch, kerr.FencedMemberEpoch)
}

// hasAll reports whether owned is not nil and all its partitions are assigned to the member.
func (m *Member) hasAll(owned []Partition) bool {
	for _, p := range owned {
		if !m.Assigned.has(p) {
			return false
		}
	}
	return owned != nil
}

// subscriptionAfter returns the member's subscription with the changes of a heartbeat applied. A heartbeat omits unchanged fields.
func (m *Member) subscriptionAfter(req *kmsg.ConsumerGroupHeartbeatRequest, client Client) Subscription {
	s := *m.Subscription
	s.ClientID = client.ID
	s.ClientHost = client.Host
	s.Classic = nil
	if req.InstanceID != nil {
		s.InstanceID = req.InstanceID
	}
	if req.RackID != nil {
		s.RackID = req.RackID
	}
	if req.RebalanceTimeoutMillis != -1 {
		s.RebalanceTimeout = req.RebalanceTimeoutMillis
	}
	if req.ServerAssignor != nil {
		s.Assignor = req.ServerAssignor
	}
	if req.SubscribedTopicNames != nil {
		s.Topics = sortedSet(req.SubscribedTopicNames)
	}
	if req.SubscribedTopicRegex != nil {
		s.Pattern = *req.SubscribedTopicRegex
	}
	return s
}

// updateMember stores a member's subscription s, and bumps the group epoch if the target assignment must change. It
// returns the updated member; changed reports whether its subscribed topics or pattern changed.
func (c *change) updateMember(was *Member, s Subscription) (now *Member, changed bool, err error) {
	otherAssignor := false
	if c.members.Get(was.ID) == nil || !was.Subscription.Equal(s) {
		otherAssignor = c.putSubscription(was, s)
		if size := c.metadataSize(); size > c.env.Config.MaxMetadataSize {
			return nil, false, fmt.Errorf("the subscriptions of all members would have %d bytes: %w", size, kerr.GroupMaxSizeReached)
		}
	}
	names := !slices.Equal(was.Topics, s.Topics)
	pattern, err := c.updatePattern(was.Pattern, s.Pattern)
	if err != nil {
		return nil, false, err
	}
	subscription := names || pattern == patternResolved
	bump := subscription || otherAssignor
	if bump || c.env.TopicsChanged {
		hash := c.metadataHash()
		if c.out.TopicsCompared = !bump && hash == c.MetadataHash; !c.out.TopicsCompared {
			c.bumpEpoch(hash, c.bumpReason(was, s, subscription, otherAssignor))
		}
	}
	return c.members.Get(was.ID), names || pattern != patternSame, nil
}

// putSubscription stores a member's subscription s, and reports whether that gives the group another assignor. Source:
// GroupMetadataManager.hasPreferredServerAssignorChanged (KAFKA-20434).
func (c *change) putSubscription(was *Member, s Subscription) (otherAssignor bool) {
	if equalPointers(was.Assignor, s.Assignor) {
		c.put(KindMember, was.ID, new(s))
		return false
	}
	before := c.assignor()
	c.put(KindMember, was.ID, new(s))
	return c.assignor() != before
}

func (c *change) bumpReason(was *Member, s Subscription, subscription, otherAssignor bool) string {
	switch {
	case !subscription && otherAssignor:
		return "most members now prefer the assignor " + c.assignor()
	case !subscription:
		return "the subscribed topics have changed"
	case was.Epoch == joinEpoch && s.InstanceID != nil:
		return fmt.Sprintf("static member %s joins as %s", *s.InstanceID, was.ID)
	case was.Epoch == joinEpoch:
		return "member " + was.ID + " joins"
	}
	return fmt.Sprintf("member %s changes its subscription", was.ID)
}

// metadataSize returns the approximate size in bytes of all members' subscriptions.
func (g *Group) metadataSize() (size int) {
	for _, e := range g.members {
		m := e.Value
		size += len(m.Pattern)
		for _, name := range m.Topics {
			size += len(name)
		}
		if m.Classic != nil {
			for _, p := range m.Classic.Protocols {
				size += len(p.Name) + len(p.Metadata)
			}
		}
	}
	return size
}
