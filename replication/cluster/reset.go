package cluster

import (
	"cmp"
	"context"
	"maps"
	"slices"
)

// resetRequest asks to return the cluster to its state when it was founded.
type resetRequest struct {
	HighestEpoch int32 `json:"highestEpoch,omitempty"` // of the leaders of all partitions
}

// Reset deletes all topics, and reverts the changes made while the cluster ran: dynamic configurations, quotas, ACLs,
// feature levels and the clock. The brokers stay registered, and producer ids, topic ids and epochs are not reused.
// If highestEpoch, the highest leader epoch of any partition, is above Image.FirstLeaderEpoch, later partitions begin above it.
//
// Errors: NOT_CONTROLLER.
func (m *Metadata) Reset(ctx context.Context, highestEpoch int32) error {
	_, err := m.change(ctx, change{Reset: &resetRequest{highestEpoch}})
	return err
}

// resetFeatures returns the feature levels that a reset of the cluster restores: the defaults,
// overridden by Config.Features. A cluster that was not founded with share.version 2 returns to 1.
func (m *Metadata) resetFeatures(img *Image) map[string]int16 {
	features := defaultFeatures()
	if img.ClusterID != "" && img.foundedShare < 2 {
		features[ShareVersion] = 1
	}
	maps.Copy(features, m.cfg.Features)
	return features
}

// decideReset returns the commands that delete all topics, dynamic configurations, quotas and ACLs, reset the clock,
// and restore the initial feature levels given in founded. time is the current time in ms. metadata.version is left
// unchanged, because it cannot be lowered.
func decideReset(img *Image, founded map[string]int16, time int64) (commands []command, err error) {
	for _, t := range img.Topics() {
		commands = append(commands, command{DeleteTopic: &deleteTopic{ID: t.ID, Time: time}})
	}
	if img.ahead != 0 {
		commands = append(commands, command{MoveClock: &moveClock{Time: time}})
	}
	for _, r := range slices.SortedFunc(maps.Keys(img.configs), func(a, b Resource) int { return cmp.Compare(configKey(a), configKey(b)) }) {
		if r == resetState {
			continue
		}
		commands = append(commands, command{SetConfigs: &setConfigs{Resource: r, Values: difference(img.configs[r], nil)}})
	}
	for _, q := range img.Quotas() {
		commands = append(commands, command{SetQuotas: &setQuotas{Entity: q.Entity, Values: difference(q.Values, nil)}})
	}
	rules, _ := img.ACLs()
	for _, r := range rules {
		commands = append(commands, command{SetACL: &setACL{Rule: r, Remove: true}})
	}
	for _, name := range slices.Sorted(maps.Keys(founded)) {
		if name == MetadataVersion {
			continue
		}
		change, err := decideFeature(img, name, founded[name])
		if err != nil {
			return nil, err
		}
		commands = append(commands, change...)
	}
	return commands, nil
}
