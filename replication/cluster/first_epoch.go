package cluster

import (
	"strconv"

	"github.com/oncelog/oncelog/replication"
)

// Clients stay connected during a reset, and some ignore a leader whose epoch is below one that they have seen for that
// topic's name. So a reset stores the epoch with which later partitions begin (decision 0209).

// resetState is the resource whose config firstEpochKey holds that epoch. No request can name its type, and every release
// can apply and store it, which is not true of a new command.
var resetState = Resource{Type: 0, Name: "reset"}

const firstEpochKey = "first.leader.epoch"

// epochMargin is how far the first leader epoch lies above the highest that the brokers have reported for a reset. It covers
// the elections between that report and the reset, and those that only a stopped broker has seen.
const epochMargin = 100

// FirstLeaderEpoch returns the lowest leader epoch of all partitions, except that of the metadata. Only a reset changes it.
func (i *Image) FirstLeaderEpoch() int32 {
	return parseFirstEpoch(i.configs[resetState][firstEpochKey])
}

// parseFirstEpoch returns the epoch in value, or the default if it has none.
func parseFirstEpoch(value string) int32 {
	epoch, err := strconv.ParseInt(value, 10, 32)
	if err != nil {
		return replication.FirstLeaderEpoch
	}
	return int32(min(max(epoch, replication.FirstLeaderEpoch), maxTerm))
}

// decideFirstEpoch returns the command that lets later partitions begin above highest, or none if no leader has changed.
func decideFirstEpoch(img *Image, highest int32) []command {
	if highest <= img.FirstLeaderEpoch() {
		return nil
	}
	value := strconv.Itoa(int(min(highest, maxTerm-epochMargin) + epochMargin))
	return []command{{SetConfigs: &setConfigs{Resource: resetState, Values: map[string]*string{firstEpochKey: &value}}}}
}

// firstEpoch returns the first leader epoch from the command c on, and reports whether c changes it.
func (c command) firstEpoch() (epoch int32, changes bool) {
	if c.SetConfigs == nil || c.SetConfigs.Resource != resetState {
		return 0, false
	}
	return parseFirstEpoch(merged(nil, c.SetConfigs.Values)[firstEpochKey]), true
}
