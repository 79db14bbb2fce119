package settings

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/internal/auth"
	"github.com/oncelog/oncelog/replication/cluster"
)

// Dynamic returns the settings that AlterConfigs has set for all brokers, and those for the broker nodeID.
func Dynamic(image *cluster.Image, nodeID int32) (all, node map[string]string) {
	all, _ = image.Configs(cluster.Resource{Type: cluster.BrokerResource})
	node, _ = image.Configs(cluster.Resource{Type: cluster.BrokerResource, Name: strconv.Itoa(int(nodeID))})
	return all, node
}

// NearestValid returns a copy of the dynamic settings that is valid on this broker. All of them were valid when they
// were set. If the limits in server.properties have changed since, a value is clamped to them. A value that only a
// newer release accepts is dropped. The error lists the changed settings.
//
// Source: GroupCoordinatorConfig.clampDynamicConfigs, DynamicBrokerConfig.fromPersistentProps.
func (s *Broker) NearestValid(dynamic map[string]string) (map[string]string, error) {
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
		{"group.share.assignment.interval.ms", s.shareMin.Assignment, s.shareMax.Assignment},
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

// Altered returns the settings as they would be after a change to the configs of target, which is one broker or all. A nil
// value in change deletes a setting.
func (s *Broker) Altered(target cluster.Resource, change map[string]*string, providers *Providers) (*Broker, error) {
	all, node := maps.Clone(s.dynamicDefault), maps.Clone(s.dynamicNode)
	changed := &all
	if target.Name != "" {
		changed = &node
	}
	if *changed == nil {
		*changed = map[string]string{}
	}
	for name, value := range change {
		if value == nil {
			delete(*changed, name)
		} else {
			(*changed)[name] = *value
		}
	}
	return New(s.Static, all, node, providers)
}

// checkBrokerConfigs validates the dynamic settings that AlterConfigs would set: for this broker if one is true,
// otherwise for all brokers. s holds the current settings.
//
// Errors: INVALID_REQUEST, which Kafka returns for broker configs. Source: DynamicBrokerConfig.
func checkBrokerConfigs(values map[string]string, s *Broker, one bool) error {
	if err := auth.CheckClasses(values); err != nil {
		return kafkaerr.New(kerr.InvalidRequest, "%v", err)
	}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if isProviderSetting(name) {
			return errNotDynamic(name)
		}
		k := brokerKey(name)
		if k == nil {
			continue // Kafka keeps unknown settings, which may belong to plug-ins
		}
		if !k.dynamic && !k.isIgnoredIfStored() {
			return errNotDynamic(name)
		}
		if _, err := k.parse(values[name]); err != nil {
			return kafkaerr.New(kerr.InvalidRequest, "%v", err)
		}
	}
	all, node := s.dynamicDefault, s.dynamicNode
	if one {
		node = values
	} else {
		all = values
	}
	altered, err := New(s.Static, all, node, nil) // no providers: their files may be on other machines
	if err != nil {
		return kafkaerr.New(kerr.InvalidRequest, "%v", err)
	}
	for _, problem := range altered.harmfulZeros() {
		if !slices.Contains(s.harmfulZeros(), problem) { // a zero that is already in effect must not block other changes
			return kafkaerr.New(kerr.InvalidRequest, "%s", problem)
		}
	}
	return nil
}

func errNotDynamic(name string) error {
	return kafkaerr.New(kerr.InvalidRequest, "Cannot update these configs dynamically: [%s]", name)
}

// isIgnoredIfStored reports whether k is a static setting that the stored metadata may contain all the same.
func (k *key[S]) isIgnoredIfStored() bool { return k.lenient && !k.dynamic }

// harmfulZeros describes the zeros in s that Kafka does not let a request set. They would delete the records of all
// topics, or reject every connection, including the one that could undo the change.
func (s *Broker) harmfulZeros() (problems []string) {
	if s.MaxConnections == 0 {
		problems = append(problems, "max.connections must be at least 1")
	}
	if s.maxConnectionsPerIP == 0 && s.maxPerIPOverrides == "" {
		problems = append(problems, "max.connections.per.ip can be 0 only if max.connections.per.ip.overrides is set")
	}
	retention, _, _ := s.topicDefault(topicKeys.byName["retention.ms"])
	if ms, err := strconv.ParseInt(strings.TrimSpace(retention), 10, 64); err == nil && ms == 0 {
		problems = append(problems, "log.retention.ms must be -1 (unlimited) or at least 1")
	}
	return problems
}

// Rules provides the cluster metadata with this broker's validation rules and defaults for configs.
type Rules struct {
	// Current returns the settings that are in effect.
	Current func() *Broker
}

// Validate returns an error unless values, the complete dynamic configs of a topic, group or broker, are valid.
func (r Rules) Validate(resource cluster.Resource, values map[string]string) error {
	switch resource.Type {
	case cluster.TopicResource:
		return CheckTopic(values, r.Current())
	case cluster.GroupResource:
		return CheckGroup(values, r.Current())
	}
	return checkBrokerConfigs(values, r.Current(), resource.Name != "")
}

// List reports whether the named config of a resource is a list, and if so returns the value that applies if the
// resource does not set it.
func (r Rules) List(resource cluster.Resource, name string) (string, bool) {
	s := r.Current()
	if resource.Type == cluster.TopicResource {
		k := topicKeys.byName[name]
		if k == nil || k.typ != typeList {
			return "", false
		}
		if value, _, ok := s.topicDefault(k); ok {
			return value, true
		}
		return k.def, true
	}
	k := brokerKey(name)
	if k == nil || k.typ != typeList || resource.Type == cluster.GroupResource {
		return "", false
	}
	if value, _, ok := s.lookup(name); ok {
		return value, true
	}
	return k.def, true
}
