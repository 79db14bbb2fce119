package broker

import (
	"context"
	"fmt"

	"github.com/oncelog/oncelog/internal/memory"
	"github.com/oncelog/oncelog/protocol"
)

// apis returns the table of all supported APIs with their lowest and highest versions. ApiVersions, the dispatcher,
// docs/reference/apis.md and the sweep test all derive from it.
func (b *core) apis() []protocol.API {
	return []protocol.API{
		protocol.OnReply(0, 13, resetProduceRequest, b.produce), // v0-2 are advertised but not served (KAFKA-18659)
		protocol.OnReply(4, 18, resetFetchRequest, b.fetch),
		protocol.On(1, 11, b.listOffsets),
		protocol.On(0, 13, b.handleMetadata),
		protocol.On(2, 10, b.offsetCommit),
		protocol.On(1, 10, b.offsetFetch),
		protocol.On(0, 6, b.findCoordinator),
		protocol.On(0, 9, b.joinGroup),
		protocol.On(0, 4, b.heartbeat),
		protocol.On(0, 5, b.leaveGroup),
		protocol.On(0, 5, b.syncGroup),
		protocol.On(0, 6, b.describeGroups),
		protocol.On(0, 5, b.listGroups),
		protocol.On(0, 1, b.saslHandshake),
		protocol.On(0, 5, b.apiVersions),
		protocol.On(2, 7, b.createTopics),
		protocol.On(1, 6, b.deleteTopics),
		protocol.On(0, 2, b.deleteRecords),
		protocol.On(0, 5, b.initProducerID),
		protocol.On(2, 4, b.offsetForLeaderEpoch),
		protocol.On(0, 3, b.addPartitionsToTxn),
		protocol.On(0, 4, b.addOffsetsToTxn),
		protocol.On(0, 5, b.endTxn),
		protocol.On(1, 2, b.writeTxnMarkers),
		protocol.On(0, 6, b.txnOffsetCommit),
		protocol.On(1, 3, b.describeACLs),
		protocol.On(1, 3, b.createACLs),
		protocol.On(1, 3, b.deleteACLs),
		protocol.On(1, 4, b.describeConfigs),
		protocol.On(0, 2, b.alterConfigs),
		protocol.On(1, 2, b.alterReplicaLogDirs),
		protocol.On(1, 5, b.describeLogDirs),
		protocol.On(0, 2, b.saslAuthenticate),
		protocol.On(0, 3, b.createPartitions),
		protocol.On(0, 3, b.deleteGroups),
		protocol.On(0, 2, b.electLeaders),
		protocol.On(0, 1, b.incrementalAlterConfigs),
		protocol.On(0, 1, b.alterPartitionReassignments),
		protocol.On(0, 0, b.listPartitionReassignments),
		protocol.On(0, 0, b.offsetDelete),
		protocol.On(0, 1, b.describeClientQuotas),
		protocol.On(0, 1, b.alterClientQuotas),
		protocol.On(0, 0, b.describeUserScramCredentials),
		protocol.On(0, 0, b.alterUserScramCredentials),
		protocol.On(0, 2, b.describeQuorum),
		protocol.On(0, 2, b.updateFeatures),
		protocol.On(0, 2, b.describeCluster),
		protocol.On(0, 0, b.describeProducers),
		protocol.On(0, 0, b.unregisterBroker),
		protocol.On(0, 0, b.describeTransactions),
		protocol.On(0, 2, b.listTransactions),
		protocol.On(0, 1, b.consumerGroupHeartbeat),
		protocol.On(0, 1, b.consumerGroupDescribe),
		protocol.On(0, 1, b.listConfigResources),
		protocol.On(0, 0, b.describeTopicPartitions),
		protocol.On(1, 1, b.shareGroupHeartbeat),
		protocol.On(1, 1, b.shareGroupDescribe),
		protocol.OnReply(1, 2, resetShareFetchRequest, b.shareFetch),
		protocol.On(1, 2, b.shareAcknowledge),
		protocol.On(0, 1, b.describeShareGroupOffsets),
		protocol.On(0, 0, b.alterShareGroupOffsets),
		protocol.On(0, 0, b.deleteShareGroupOffsets),
	}
}

// newTable builds the dispatch table of API handlers, with versions capped by Config.APIMax.
func (b *core) newTable() (*protocol.Table, error) {
	apis, answered := b.apis(), b.emitRequest
	if b.strict != nil {
		b.strict.wrap(apis)
		answered = b.strict.emitRequest
	}
	table, err := protocol.NewTable(apis...)
	if err != nil {
		return nil, err
	}
	for key, highest := range b.cfg.APIMax {
		if err := table.Cap(key, highest); err != nil {
			return nil, fmt.Errorf("api max: %w", err)
		}
	}
	table.MaxDecoded = memory.Current().Decoded
	table.Unexpected = func(_ context.Context, r *protocol.Request, err error) {
		b.logger.Error("request failed", "api_key", r.Key, "api_version", r.Version, "client_id", r.ClientName(), "error", err)
	}
	if b.events.On() {
		table.Answered = answered
	}
	return table, nil
}
