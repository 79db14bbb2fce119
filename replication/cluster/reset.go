package cluster

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
)

// resetRequest asks to return the cluster to its state when it was founded.
type resetRequest struct{}

// Reset deletes all topics, and reverts the changes made while the cluster ran: dynamic configurations, quotas, ACLs,
// feature levels and the clock. The brokers stay registered, and producer ids, topic ids and epochs are not reused.
//
// Errors: NOT_CONTROLLER, UNSUPPORTED_VERSION if the controller runs an older release.
func (m *Metadata) Reset(ctx context.Context) error {
	before := m.Image()
	if _, err := m.change(ctx, change{Reset: &resetRequest{}}); err != nil {
		return err
	}
	after := m.Image()
	for id, t := range before.ids {
		if _, lives := after.TopicByID(id); lives { // an older release treats it as an empty change
			return fmt.Errorf("metadata: topic %s was not deleted, because node %d runs a version without reset; upgrade it: %w",
				t.Name, m.Leader(), kerr.UnsupportedVersion)
		}
	}
	return nil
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
