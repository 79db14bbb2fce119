package consumer

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// protocolType is the protocol type of consumers, the only one that these groups accept.
const protocolType = "consumer"

// Join handles the JoinGroup of a classic member in a KIP-848 consumer group. It returns the records to store and the
// response, which does not wait for other members, and does not modify g. The request must have a member id; joins is
// true if that id was generated for this request.
//
// Errors: InconsistentGroupProtocol, and those of Heartbeat. Source:
// GroupMetadataManager.classicGroupJoinToConsumerGroup.
func (g *Group) Join(req *kmsg.JoinGroupRequest, joins bool, client Client, env Env) (Outcome, kmsg.JoinGroupResponse, error) {
	resp := kmsg.NewJoinGroupResponse()
	c := &change{Group: g, env: env}
	if err := c.checkProtocols(req); err != nil {
		return Outcome{}, resp, err
	}
	replaced := c.staticMember(req.InstanceID)
	was, err := c.subscriber(req.MemberID, req.InstanceID, joins || req.InstanceID == nil, true, func(*Member) error { return nil })
	if err != nil {
		return Outcome{}, resp, err
	}
	var reported kmsg.ConsumerMemberMetadata
	if err := readSubscription(&reported, req.Protocols[0].Metadata); err != nil {
		return Outcome{}, resp, fmt.Errorf("the metadata of protocol %q is no subscription: %w",
			req.Protocols[0].Name, kerr.InconsistentGroupProtocol)
	}
	now, changed, err := c.updateMember(was, was.classicSubscription(req, reported, client))
	if err != nil {
		return Outcome{}, resp, err
	}
	owned := c.named(reported.OwnedPartitions)
	if replaced != nil && replaced.Classic == nil && c.becomesClassic(nil) {
		stale := c.AssignmentEpoch < c.Epoch
		if !stale {
			now = c.reconcile(now, changed, owned)
		}
		c.downgrade(nil, fmt.Sprintf("classic member %s takes the place of the last member of the new protocol", now.ID))
		c.out.Classic.Rebalance = stale
	} else {
		c.updateTargets()
		now = c.reconcile(now, changed, owned)
	}
	resp.MemberID, resp.Generation = now.ID, now.Epoch
	resp.ProtocolType, resp.Protocol = new(protocolType), &now.Classic.Protocols[0].Name
	return c.out, resp, nil
}

// CheckJoin returns an error if a classic member may not join. It is called before the member is given a member id.
//
// Errors: GroupMaxSizeReached, InconsistentGroupProtocol.
func (g *Group) CheckJoin(req *kmsg.JoinGroupRequest, env Env) error {
	c := &change{Group: g, env: env}
	if err := c.checkFull(req.MemberID); err != nil {
		return err
	}
	return c.checkProtocols(req)
}

// checkProtocols returns InconsistentGroupProtocol unless the migration policy admits classic members and the request
// has a protocol that all classic members support.
func (c *change) checkProtocols(req *kmsg.JoinGroupRequest) error {
	if m := c.env.Config.Migration; !m.Upgrade && !m.Downgrade {
		return fmt.Errorf("group.consumer.migration.policy does not let classic members join: %w", kerr.InconsistentGroupProtocol)
	}
	supported := func(p kmsg.JoinGroupRequestProtocol) bool { return c.allSupport(p.Name) }
	if req.ProtocolType != protocolType || !slices.ContainsFunc(req.Protocols, supported) {
		return fmt.Errorf("the classic members of the group support none of the protocols: %w", kerr.InconsistentGroupProtocol)
	}
	return nil
}

// maxSubscription limits the size of a classic member's metadata, which takes several times as much memory when parsed.
const maxSubscription = 1 << 20

func readSubscription(reported *kmsg.ConsumerMemberMetadata, metadata []byte) error {
	if len(metadata) > maxSubscription {
		return fmt.Errorf("it has %d bytes", len(metadata))
	}
	return reported.ReadFrom(metadata)
}

// allSupport reports whether every classic member supports the protocol.
func (g *Group) allSupport(protocol string) bool {
	for _, e := range g.members {
		if m := e.Value; m.Classic != nil && !slices.ContainsFunc(m.Classic.Protocols, func(p Protocol) bool { return p.Name == protocol }) {
			return false
		}
	}
	return true
}

// classicSubscription returns m's subscription, updated from a classic JoinGroup request and its parsed metadata.
func (m *Member) classicSubscription(req *kmsg.JoinGroupRequest, reported kmsg.ConsumerMemberMetadata, client Client) Subscription {
	s := *m.Subscription
	s.ClientID = client.ID
	s.ClientHost = client.Host
	s.Pattern = ""
	s.Topics = sortedSet(reported.Topics)
	if req.InstanceID != nil {
		s.InstanceID = req.InstanceID
	}
	if reported.Rack != nil && *reported.Rack != "" {
		s.RackID = reported.Rack
	}
	if req.RebalanceTimeoutMillis != -1 {
		s.RebalanceTimeout = req.RebalanceTimeoutMillis
	}
	s.Classic = &Classic{SessionTimeout: req.SessionTimeoutMillis}
	for _, p := range req.Protocols {
		s.Classic.Protocols = append(s.Classic.Protocols, Protocol{p.Name, slices.Clone(p.Metadata)})
	}
	return s
}

// named converts owned partitions from topic names to topic ids, omitting unknown topics.
func (c *change) named(reported []kmsg.ConsumerMemberMetadataOwnedPartition) []Partition {
	owned := []Partition{}
	for _, t := range reported {
		if topic, ok := c.env.Topics.ByName(t.Topic); ok {
			for _, index := range t.Partitions {
				owned = append(owned, Partition{topic.ID, index})
			}
		}
	}
	return owned
}

// classicMember returns the classic member that sent a request, after validating its instance id and generation.
//
// Errors: UnknownMemberID, FencedInstanceID, IllegalGeneration.
func (g *Group) classicMember(id string, instance *string, generation int32) (*Member, error) {
	m := g.members.Get(id)
	if instance != nil {
		var err error
		if m, err = g.checkInstance(id, *instance); err != nil {
			return nil, err
		}
	}
	switch {
	case m == nil:
		return nil, g.unknownMember(id)
	case m.Classic == nil:
		return nil, fmt.Errorf("member %s does not use the classic protocol: %w", id, kerr.UnknownMemberID)
	case m.Epoch != generation:
		return nil, fmt.Errorf("member %s has generation %d, but the group expects %d; it must join again: %w",
			id, generation, m.Epoch, kerr.IllegalGeneration)
	}
	return m, nil
}

// Sync returns the response to a classic member's SyncGroup, with the assignment that Join has computed. It changes nothing.
//
// Errors: UnknownMemberID, FencedInstanceID, IllegalGeneration, InconsistentGroupProtocol,
// RebalanceInProgress if there is a newer target assignment. Source:
// GroupMetadataManager.classicGroupSyncToConsumerGroup.
func (g *Group) Sync(req *kmsg.SyncGroupRequest, topics Topics) (kmsg.SyncGroupResponse, error) {
	resp := kmsg.NewSyncGroupResponse()
	m, err := g.classicMember(req.MemberID, req.InstanceID, req.Generation)
	if err != nil {
		return resp, err
	}
	used := m.Classic.Protocols[0]
	if req.ProtocolType != nil && *req.ProtocolType != protocolType || req.Protocol != nil && *req.Protocol != used.Name {
		return resp, fmt.Errorf("the member joined with protocol %q: %w", used.Name, kerr.InconsistentGroupProtocol)
	}
	if g.AssignmentEpoch > m.Epoch && m.State != UnrevokedPartitions {
		return resp, rebalancing(m)
	}
	resp.ProtocolType, resp.Protocol = req.ProtocolType, req.Protocol
	resp.MemberAssignment = classicAssignment(m.Assigned.partitions(), used.Metadata, topics)
	return resp, nil
}

func rebalancing(m *Member) error {
	return fmt.Errorf("member %s must join again to get its new assignment: %w", m.ID, kerr.RebalanceInProgress)
}

// ClassicHeartbeat validates the Heartbeat of a classic member, and returns the error for its response.
//
// Errors: UnknownMemberID, FencedInstanceID, IllegalGeneration; RebalanceInProgress if the member must revoke
// partitions or can get new ones. Source: GroupMetadataManager.classicGroupHeartbeatToConsumerGroup.
func (g *Group) ClassicHeartbeat(req *kmsg.HeartbeatRequest) error {
	m, err := g.classicMember(req.MemberID, req.InstanceID, req.Generation)
	if err != nil {
		return err
	}
	if m.Epoch < g.AssignmentEpoch || m.State == UnrevokedPartitions || m.State == UnreleasedPartitions && !g.waitsForOthers(m) {
		return rebalancing(m)
	}
	return nil
}

// Leave handles a LeaveGroup without modifying g. It returns the outcome with the records that remove the members, and
// a result for each member. Static members may be identified by their instance ids alone. Source:
// GroupMetadataManager.classicGroupLeaveToConsumerGroup.
func (g *Group) Leave(members []kmsg.LeaveGroupRequestMember, env Env) (Outcome, []kmsg.LeaveGroupResponseMember) {
	results := make([]kmsg.LeaveGroupResponseMember, 0, len(members))
	gone, reasons := map[string]string{}, map[string]string{}
	for _, requested := range members {
		result := kmsg.NewLeaveGroupResponseMember()
		result.MemberID, result.InstanceID = requested.MemberID, requested.InstanceID
		m := g.members.Get(requested.MemberID)
		if requested.InstanceID != nil {
			m = g.staticMember(requested.InstanceID)
		}
		switch {
		case m == nil:
			result.ErrorCode = kerr.UnknownMemberID.Code
		case requested.MemberID != "" && requested.MemberID != m.ID:
			result.ErrorCode = kerr.FencedInstanceID.Code
		default:
			gone[m.ID] = "it left"
			if requested.Reason != nil {
				reasons[m.ID] = *requested.Reason
			}
		}
		results = append(results, result)
	}
	out := g.Remove(gone, env)
	out.ClientReasons = reasons
	return out, results
}
