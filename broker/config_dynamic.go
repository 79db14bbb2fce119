package broker

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/oncelog/oncelog/replication/cluster"
)

// dynamicSettings returns the settings that AlterConfigs has set for all brokers, and those for the broker nodeID.
func dynamicSettings(image *cluster.Image, nodeID int32) (all, node map[string]string) {
	all, _ = image.Configs(cluster.Resource{Type: cluster.BrokerResource})
	node, _ = image.Configs(cluster.Resource{Type: cluster.BrokerResource, Name: nodeName(nodeID)})
	return all, node
}

// nearestValid returns a copy of the dynamic settings that is valid on this broker. All of them were valid when they
// were set. If the limits in server.properties have changed since, a value is clamped to them. A value that only a
// newer release accepts is dropped. The error lists the changed settings.
//
// Source: GroupCoordinatorConfig.clampDynamicConfigs, DynamicBrokerConfig.fromPersistentProps.
func (s *settings) nearestValid(dynamic map[string]string) (map[string]string, error) {
	valid := maps.Clone(dynamic)
	var changed []error
	for _, name := range slices.Sorted(maps.Keys(dynamic)) {
		if k := brokerKey(name); k != nil {
			if _, err := k.parse(dynamic[name]); err != nil {
				delete(valid, name)
				changed = append(changed, err)
			}
		}
	}
	for _, bounded := range []struct {
		name         string
		lower, upper time.Duration
	}{
		{"group.consumer.assignment.interval.ms", s.consumerMinAssignment, s.consumerMaxAssignment},
		{"group.share.assignment.interval.ms", s.shareMin.assignment, s.shareMax.assignment},
	} {
		set, err := strconv.ParseInt(strings.TrimSpace(valid[bounded.name]), 10, 32)
		nearest := max(bounded.lower.Milliseconds(), min(set, bounded.upper.Milliseconds()))
		if err == nil && nearest != set {
			valid[bounded.name] = strconv.FormatInt(nearest, 10)
			changed = append(changed, fmt.Errorf("%s is %d, not %d, because of its limits", bounded.name, nearest, set))
		}
	}
	return valid, errors.Join(changed...)
}
