package server

import "github.com/twmb/franz-go/pkg/kmsg"

// MaxKey is greater than every API key.
const MaxKey = 128

// changesState marks the API keys of requests that change state. These emit an event on success too, not only on
// errors. A Fetch counts if it returned records.
var changesState = func() (keys [MaxKey]bool) {
	for _, key := range []kmsg.Key{
		kmsg.Produce, kmsg.Fetch, kmsg.OffsetCommit, kmsg.JoinGroup, kmsg.LeaveGroup, kmsg.SyncGroup, kmsg.CreateTopics,
		kmsg.DeleteTopics, kmsg.DeleteRecords, kmsg.InitProducerID, kmsg.AddPartitionsToTxn, kmsg.AddOffsetsToTxn, kmsg.EndTxn,
		kmsg.WriteTxnMarkers, kmsg.TxnOffsetCommit, kmsg.AlterConfigs, kmsg.AlterReplicaLogDirs, kmsg.CreatePartitions,
		kmsg.DeleteGroups, kmsg.ElectLeaders, kmsg.IncrementalAlterConfigs, kmsg.AlterPartitionAssignments, kmsg.OffsetDelete,
		kmsg.AlterClientQuotas, kmsg.UpdateFeatures, kmsg.UnregisterBroker, kmsg.CreateACLs, kmsg.DeleteACLs,
		kmsg.AlterUserSCRAMCredentials, kmsg.ShareFetch, kmsg.ShareAcknowledge, kmsg.AlterShareGroupOffsets,
		kmsg.DeleteShareGroupOffsets,
	} {
		keys[key] = true
	}
	return keys
}()

// onlyReads reports whether requests with this API key have no side effects, and so can be canceled once their client is gone.
func onlyReads(key kmsg.Key) bool {
	switch key {
	case kmsg.Fetch:
		return true
	case kmsg.Heartbeat, kmsg.ConsumerGroupHeartbeat, kmsg.ShareGroupHeartbeat, kmsg.SASLAuthenticate:
		return false
	}
	return key >= 0 && key < MaxKey && !changesState[key]
}

// ChangesState reports whether requests with this API key, which must be below MaxKey, change state.
func ChangesState(key int16) bool { return changesState[key] }
