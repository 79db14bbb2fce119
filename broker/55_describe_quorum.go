package broker

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/hostport"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/acl"
	"github.com/oncelog/oncelog/replication/cluster"
)

// A quorumState is the state of the metadata's Raft group, as reported by its leader.
type quorumState struct {
	Leader        int32          `json:"leader"` // -1 if the queried node is not the leader
	Epoch         int32          `json:"epoch"`
	HighWatermark int64          `json:"highWatermark"`
	Members       []quorumMember `json:"members"`
}

// A quorumMember is the replication state of one node. Times are Unix milliseconds, or -1 for never.
type quorumMember struct {
	Node      int32 `json:"node"`
	Voter     bool  `json:"voter"`
	EndOffset int64 `json:"endOffset"` // -1 if the leader has had no contact with the node
	Contact   int64 `json:"contact"`
	CaughtUp  int64 `json:"caughtUp"`
}

// localQuorum returns the state of the metadata's Raft group. Leader is -1 unless this node leads the group
// and is in contact with a majority. An idle leader notices the loss of its majority only much later.
func (b *core) localQuorum() quorumState {
	group := b.metadata.Group()
	l := group.Leadership()
	if voters := group.Voters(); !l.Ready || len(b.member.Heard(voters)) <= len(voters)/2 {
		return quorumState{Leader: -1}
	}
	state := quorumState{Leader: l.Leader, Epoch: l.Epoch, HighWatermark: group.HighWatermark()}
	for _, m := range group.Members() {
		share := quorumMember{
			Node: m.Node, Voter: m.Voter, EndOffset: m.EndOffset,
			Contact: max(m.Contact.UnixMilli(), -1), CaughtUp: max(m.CaughtUp.UnixMilli(), -1), // the zero time is long before 1970
		}
		if share.Contact < 0 {
			share.EndOffset = -1
		}
		state.Members = append(state.Members, share)
	}
	return state
}

// quorum returns the state of the metadata's Raft group from its leader, which may be another node.
//
// Errors: NOT_LEADER_OR_FOLLOWER if there is no leader or it does not respond.
func (b *core) quorum(ctx context.Context) (quorumState, error) {
	leader := b.metadata.Leader()
	state := quorumState{Leader: -1}
	var err error
	if leader == b.nodeID() {
		state = b.localQuorum()
	} else if leader >= 0 {
		ctx, cancel := context.WithTimeout(ctx, peerWaitTime)
		defer cancel()
		state, err = b.askPeer[quorumState](ctx, leader, peerQuorum, struct{}{})
	}
	if err != nil {
		// The cause is not wrapped, or its own error code would be returned.
		return state, fmt.Errorf("the leader of the metadata does not respond (%v): %w", err, kerr.NotLeaderForPartition)
	}
	if state.Leader < 0 {
		return state, fmt.Errorf("the metadata has no leader: %w", kerr.NotLeaderForPartition)
	}
	return state, nil
}

// DescribeQuorum: v0-2
//
// describeQuorum returns the leader, high watermark and replica states of the metadata's Raft group.
//
//   - There is one quorum, that of the metadata: partition 0 of __cluster_metadata.
//   - Observers are the brokers that follow it without a vote.
//   - Nodes have no directory id: a node that lost its disk is identified by its node id alone.
//
// Versions: v1 times of each replica (KIP-836); v2 directory ids, nodes and messages (KIP-853).
func (b *core) describeQuorum(ctx context.Context, req *kmsg.DescribeQuorumRequest, resp *kmsg.DescribeQuorumResponse) error {
	if err := b.permissionsOf(ctx).RequireCluster(acl.Describe); err != nil {
		return err
	}
	known := len(req.Topics) == 1 && req.Topics[0].Topic == cluster.MetadataTopic && len(req.Topics[0].Partitions) == 1 && req.Topics[0].Partitions[0].Partition == 0
	var state quorumState
	var err error = kerr.UnknownTopicOrPartition
	if known {
		state, err = b.quorum(ctx)
	}
	for _, t := range req.Topics {
		topic := protocol.Append(&resp.Topics)
		topic.Topic = t.Topic
		for _, requested := range t.Partitions {
			p := protocol.Append(&topic.Partitions)
			p.Partition, p.ErrorCode, p.ErrorMessage = requested.Partition, protocol.Code(err), protocol.Message(err)
			if err == nil {
				state.describe(p)
				resp.Nodes = b.quorumNodes(state)
			}
		}
	}
	return nil
}

func (s quorumState) describe(p *kmsg.DescribeQuorumResponseTopicPartition) {
	p.LeaderID, p.LeaderEpoch, p.HighWatermark = s.Leader, s.Epoch, s.HighWatermark
	for _, m := range s.Members {
		list := &p.Observers
		if m.Voter {
			list = &p.CurrentVoters
		}
		one := protocol.Append(list)
		one.ReplicaID, one.LogEndOffset = m.Node, m.EndOffset
		one.LastFetchTimestamp, one.LastCaughtUpTimestamp = m.Contact, m.CaughtUp
	}
}

// quorumNodes returns the voters of s with their controller listeners. A single broker has no such listener.
func (b *core) quorumNodes(s quorumState) []kmsg.DescribeQuorumResponseNode {
	var nodes []kmsg.DescribeQuorumResponseNode
	image := b.image()
	for _, m := range s.Members {
		known, ok := image.Broker(m.Node)
		if !ok || !m.Voter {
			continue
		}
		node := protocol.Append(&nodes)
		node.NodeID = m.Node
		if known.Address != "" && b.plan.Controller != nil {
			host, port := hostport.Split(known.Address)
			listener := protocol.Append(&node.Listeners)
			listener.Name, listener.Host, listener.Port = b.plan.Controller.Name, host, uint16(port)
		}
	}
	return nodes
}
