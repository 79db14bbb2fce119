package broker

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/share"
	"github.com/oncelog/oncelog/broker/share/delivery"
	"github.com/oncelog/oncelog/protocol"
)

// ShareAcknowledge: v1-2
//
//   - The request acknowledges records that the member has acquired from this broker. The acknowledgements of one
//     partition are applied atomically.
//   - The broker responds once they are stored.
//   - Epoch -1 ends the share session, which releases the member's records to other members.
//
// Versions: v2 renews locks (KIP-1222). v0 was that of a preview.
func (b *core) shareAcknowledge(ctx context.Context, req *kmsg.ShareAcknowledgeRequest, resp *kmsg.ShareAcknowledgeResponse) error {
	permissions := b.permissionsOf(ctx)
	group, member, err := b.shareMember(permissions, req.GroupID, req.MemberID)
	if err != nil {
		return err
	}
	session, err := b.shares.UseSession(ctx, group, member, req.ShareSessionEpoch, shareCaller(ctx), nil)
	if err != nil {
		return err
	}
	defer b.shares.ReturnSession(session)
	var all []shareAck
	acknowledges := false
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			a := shareAck{id: t.TopicID, partition: p.Partition}
			for _, batch := range p.AcknowledgementBatches {
				a.acks = append(a.acks, delivery.Ack{First: batch.FirstOffset, Last: batch.LastOffset, Types: batch.AcknowledgeTypes})
			}
			acknowledges = acknowledges || len(a.acks) > 0
			all = append(all, a)
		}
	}
	b.acknowledge(ctx, permissions, group, member, all, req.IsRenewAck)
	awaitStored(ctx, all)
	if !acknowledges { // Kafka lists partitions without acknowledgements only if others have some (KafkaApis.handleAcknowledgements)
		all = slices.DeleteFunc(all, func(a shareAck) bool { return a.err == nil })
	}
	if share.IsFinal(req.ShareSessionEpoch) {
		b.shares.CloseSession(group, member)
	}
	resp.AcquisitionLockTimeoutMillis = int32(b.shareSettings(group).LockDuration.Milliseconds())
	b.addAcknowledgeResults(ctx, resp, all)
	return nil
}

// addAcknowledgeResults adds each partition's result to resp. For leadership errors it also adds the current leader and
// its endpoint.
func (b *core) addAcknowledgeResults(ctx context.Context, resp *kmsg.ShareAcknowledgeResponse, all []shareAck) {
	hints := encoder{}
	for i := range all {
		a := &all[i]
		if len(resp.Topics) == 0 || resp.Topics[len(resp.Topics)-1].TopicID != a.id {
			protocol.Append(&resp.Topics).TopicID = a.id
		}
		result := protocol.Append(&resp.Topics[len(resp.Topics)-1].Partitions)
		result.Partition, result.ErrorCode = a.partition, protocol.Code(a.err)
		result.ErrorMessage = protocol.Message(a.err)
		if isLeaderError(a.err) {
			result.CurrentLeader.LeaderID, result.CurrentLeader.LeaderEpoch = a.leader.id, a.leader.epoch
			hints.hint(a.leader)
		}
		b.logUnexpected("records of a share group could not be acknowledged", a.err, "partition", a.partition)
	}
	conn := protocol.RequestFrom(ctx).Conn
	for _, node := range b.hintedNodes(&hints) {
		endpoint := protocol.Append(&resp.NodeEndpoints)
		endpoint.NodeID = node.ID
		endpoint.Host, endpoint.Port = b.addressOn(conn, node)
		if node.Rack != "" {
			endpoint.Rack = &node.Rack
		}
	}
}

// shareCaller returns the client id and the connection id of the request in ctx.
func shareCaller(ctx context.Context) share.Caller {
	r := protocol.RequestFrom(ctx)
	caller := share.Caller{Client: r.ClientName()}
	if r.Conn != nil {
		caller.Conn = r.Conn.ID
	}
	return caller
}
