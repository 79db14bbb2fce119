package broker

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/group/consumer"
	"github.com/oncelog/oncelog/replication/cluster"
)

// groupSettings holds the settings of one group: a consumer group of the new protocol, or a share group.
type groupSettings struct {
	session, heartbeat, assignment time.Duration
	share                          shareLimits
	offsetReset                    string // see share.ParseOffsetReset
	isolation                      string
	renew                          bool // members may renew the lock of a record
	deadLetterTopic                string
	deadLetterCopy                 bool
}

// groupKeys defines the group configs of Kafka 4.4 (GroupConfig), except those for streams groups.
var groupKeys = newKeyTable(append(shareGroupKeys, []key[groupSettings]{
	{name: "consumer.assignment.interval.ms", typ: typeInt, def: "1000", synonyms: same("group.consumer.assignment.interval.ms"), check: atLeast(0),
		bind: func(s *groupSettings) any { return &s.assignment },
		doc:  "The shortest time between two assignments of the group's partitions."},
	{name: "consumer.assignor.offload.enable", typ: typeBoolean, def: "true", internal: true, doc: noOffload},
	{name: "consumer.heartbeat.interval.ms", typ: typeInt, def: "5000", synonyms: same("group.consumer.heartbeat.interval.ms"), check: atLeast(1),
		bind: func(s *groupSettings) any { return &s.heartbeat },
		doc:  "How often a member sends a heartbeat."},
	{name: "consumer.session.timeout.ms", typ: typeInt, def: "45000", synonyms: same("group.consumer.session.timeout.ms"), check: atLeast(1),
		bind: func(s *groupSettings) any { return &s.session },
		doc:  "A member is removed if the broker gets no heartbeat for this time."},
}...))

// A groupLimit bounds a group config by a minimum and a maximum from the broker's settings.
type groupLimit interface {
	// check returns an error if the value is out of bounds. prefix precedes the setting's name in the message.
	check(prefix string) error
	// clamp sets the value to the nearest one within bounds.
	clamp()
}

// A limit implements groupLimit. The names of the bounds derive from the group config's name:
// consumer.session.timeout.ms is bounded by group.consumer.min.session.timeout.ms.
type limit[T cmp.Ordered] struct {
	name         string
	value        *T
	lower, upper T
}

func (l limit[T]) check(prefix string) error {
	kind, rest, _ := strings.Cut(l.name, ".")
	if *l.value < l.lower {
		return refuse(kerr.InvalidConfig, "%s%s must be greater than or equal to group.%s.min.%s", prefix, l.name, kind, rest)
	}
	if *l.value > l.upper {
		return refuse(kerr.InvalidConfig, "%s%s must be less than or equal to group.%s.max.%s", prefix, l.name, kind, rest)
	}
	return nil
}

func (l limit[T]) clamp() { *l.value = max(l.lower, min(*l.value, l.upper)) }

func (g *groupSettings) limits(s *settings) []groupLimit {
	own := &g.share
	lower, upper := &s.shareMin, &s.shareMax
	return []groupLimit{
		limit[time.Duration]{"consumer.heartbeat.interval.ms", &g.heartbeat, s.consumerMinHeartbeat, s.consumerMaxHeartbeat},
		limit[time.Duration]{"consumer.session.timeout.ms", &g.session, s.consumerMinSession, s.consumerMaxSession},
		limit[time.Duration]{"consumer.assignment.interval.ms", &g.assignment, s.consumerMinAssignment, s.consumerMaxAssignment},
		limit[time.Duration]{"share.heartbeat.interval.ms", &own.heartbeat, lower.heartbeat, upper.heartbeat},
		limit[time.Duration]{"share.session.timeout.ms", &own.session, lower.session, upper.session},
		limit[time.Duration]{"share.record.lock.duration.ms", &own.lock, lower.lock, upper.lock},
		limit[int16]{"share.delivery.count.limit", &own.deliveries, lower.deliveries, upper.deliveries},
		limit[int32]{"share.partition.max.record.locks", &own.locks, lower.locks, upper.locks},
		limit[time.Duration]{"share.assignment.interval.ms", &own.assignment, lower.assignment, upper.assignment},
	}
}

// check returns an error if the group's settings are inconsistent or exceed the limits in the broker's settings s.
// prefix precedes the settings' names in the message.
//
// Errors: INVALID_CONFIG. Source: GroupConfig.validateValues, GroupCoordinatorConfig, ShareGroupConfig.
func (g groupSettings) check(s *settings, prefix string) error {
	for _, l := range g.limits(s) {
		if err := l.check(prefix); err != nil {
			return err
		}
	}
	switch {
	case g.session <= g.heartbeat:
		return refuse(kerr.InvalidConfig, "%sconsumer.session.timeout.ms must be greater than %[1]sconsumer.heartbeat.interval.ms", prefix)
	case g.share.session <= g.share.heartbeat:
		return refuse(kerr.InvalidConfig, "%sshare.session.timeout.ms must be greater than %[1]sshare.heartbeat.interval.ms", prefix)
	case strings.HasPrefix(g.deadLetterTopic, "__"):
		return refuse(kerr.InvalidConfig, "errors.deadletterqueue.topic.name: DLQ topic name must not start with '__'")
	}
	return nil
}

// groupDefaults returns the settings of a group that has no configs of its own.
func (s *settings) groupDefaults() groupSettings {
	return groupSettings{
		session: s.consumerSession, heartbeat: s.consumerHeartbeat, assignment: s.consumerAssignment,
		share: s.share, offsetReset: defaultOffsetReset, isolation: defaultIsolation, renew: defaultRenew == "true",
	}
}

// checkGroupConfigs validates a group's configs against the broker's settings s. It returns INVALID_CONFIG for an
// unknown name or an invalid value.
func checkGroupConfigs(configs map[string]string, s *settings) error {
	g := s.groupDefaults()
	for _, name := range slices.Sorted(maps.Keys(configs)) {
		k := groupKeys.byName[name]
		if k == nil {
			return refuse(kerr.InvalidConfig, "Unknown group config name: %s", name)
		}
		v, err := k.parse(configs[name])
		if err != nil {
			return refuse(kerr.InvalidConfig, "%v", err)
		}
		if k.bind != nil {
			store(k.bind(&g), v)
		}
	}
	return g.check(s, "")
}

// resolveGroup returns the effective settings of a group with the given configs. Values are clamped to the broker's
// limits, which may have changed since they were set. Source: GroupConfig.evaluateValues.
func resolveGroup(configs map[string]string, s *settings) groupSettings {
	g := s.groupDefaults()
	for name, value := range configs {
		if k := groupKeys.byName[name]; k != nil && k.bind != nil {
			if v, err := k.parse(value); err == nil {
				store(k.bind(&g), v)
			}
		}
	}
	for _, l := range g.limits(s) {
		l.clamp()
	}
	return g
}

// settingsOfGroup returns the effective settings of a group.
func (b *Broker) settingsOfGroup(group string) groupSettings {
	s := b.settings()
	if configs, _ := b.image().Configs(cluster.Resource{Type: cluster.GroupResource, Name: group}); len(configs) > 0 {
		return resolveGroup(configs, s)
	}
	return s.groupDefaults()
}

// consumerSettings returns the effective configuration of a consumer group of the new protocol (KIP-848).
func (b *Broker) consumerSettings(group string) consumer.Config {
	s, g := b.settings(), b.settingsOfGroup(group)
	return consumer.Config{
		HeartbeatInterval: g.heartbeat, SessionTimeout: g.session, AssignmentInterval: g.assignment,
		MaxSize: int(s.consumerMaxSize), Assignors: assignorNames(s.consumerAssignors), Migration: s.consumerMigration(),
	}
}

// assignorClasses maps Kafka's assignor classes, which group.consumer.assignors also accepts, to assignor names.
var assignorClasses = map[string]string{
	"org.apache.kafka.coordinator.group.assignor.UniformAssignor": consumer.UniformAssignor,
	"org.apache.kafka.coordinator.group.assignor.RangeAssignor":   consumer.RangeAssignor,
}

// assignorNames returns a copy of list in which Kafka's assignor class names are replaced by the assignors' short names.
func assignorNames(list []string) []string {
	names := slices.Clone(list)
	for i, class := range list {
		if name, ok := assignorClasses[class]; ok {
			names[i] = name
		}
	}
	return names
}

func knownAssignors(v any) error {
	return someOf(consumer.UniformAssignor, consumer.RangeAssignor)(assignorNames(v.([]string)))
}

// consumerMigration returns the directions of migration that group.consumer.migration.policy allows.
func (s *settings) consumerMigration() consumer.Migration {
	policy := strings.ToLower(s.consumerPolicy)
	return consumer.Migration{Upgrade: policy == "bidirectional" || policy == "upgrade", Downgrade: policy == "bidirectional" || policy == "downgrade"}
}
