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

// groupSettings are the settings of one group: of a consumer group of the new protocol, and those of a share group.
type groupSettings struct {
	session, heartbeat, assignment time.Duration
	share                          shareLimits
	offsetReset                    string // see share.ParseOffsetReset
	isolation                      string
	renew                          bool // members may renew the lock of a record
	deadLetterTopic                string
	deadLetterCopy                 bool
}

// groupKeys are the settings that Kafka 4.4 has for groups (GroupConfig), but those for streams groups.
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

// A groupLimit bounds a setting of a group by settings of the broker.
type groupLimit interface {
	// check says whether the value fits. prefix comes before the name of the setting.
	check(prefix string) error
	// clamp takes the nearest value that fits.
	clamp()
}

// A limit is a groupLimit. The broker's settings are named like that of the group: consumer.session.timeout.ms is
// bounded by group.consumer.min.session.timeout.ms.
type limit[T cmp.Ordered] struct {
	name        string
	value       *T
	least, most T
}

func (l limit[T]) check(prefix string) error {
	kind, rest, _ := strings.Cut(l.name, ".")
	if *l.value < l.least {
		return refuse(kerr.InvalidConfig, "%s%s must be greater than or equal to group.%s.min.%s", prefix, l.name, kind, rest)
	}
	if *l.value > l.most {
		return refuse(kerr.InvalidConfig, "%s%s must be less than or equal to group.%s.max.%s", prefix, l.name, kind, rest)
	}
	return nil
}

func (l limit[T]) clamp() { *l.value = max(l.least, min(*l.value, l.most)) }

func (g *groupSettings) limits(s *settings) []groupLimit {
	own := &g.share
	least, most := &s.shareLeast, &s.shareMost
	return []groupLimit{
		limit[time.Duration]{"consumer.heartbeat.interval.ms", &g.heartbeat, s.consumerMinHeartbeat, s.consumerMaxHeartbeat},
		limit[time.Duration]{"consumer.session.timeout.ms", &g.session, s.consumerMinSession, s.consumerMaxSession},
		limit[time.Duration]{"consumer.assignment.interval.ms", &g.assignment, s.consumerMinAssignment, s.consumerMaxAssignment},
		limit[time.Duration]{"share.heartbeat.interval.ms", &own.heartbeat, least.heartbeat, most.heartbeat},
		limit[time.Duration]{"share.session.timeout.ms", &own.session, least.session, most.session},
		limit[time.Duration]{"share.record.lock.duration.ms", &own.lock, least.lock, most.lock},
		limit[int16]{"share.delivery.count.limit", &own.deliveries, least.deliveries, most.deliveries},
		limit[int32]{"share.partition.max.record.locks", &own.locks, least.locks, most.locks},
		limit[time.Duration]{"share.assignment.interval.ms", &own.assignment, least.assignment, most.assignment},
	}
}

// check says whether the settings fit the limits of the broker. prefix comes before their names.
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

// groupDefaults are the settings of a group without configs of its own.
func (s *settings) groupDefaults() groupSettings {
	return groupSettings{
		session: s.consumerSession, heartbeat: s.consumerHeartbeat, assignment: s.consumerAssignment,
		share: s.share, offsetReset: defaultOffsetReset, isolation: defaultIsolation, renew: defaultRenew == "true",
	}
}

// checkGroupConfigs checks the settings given for a group.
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

// resolveGroup gives the settings in force for a group with these configs. The limits of the broker may
// have changed since they were set: then the nearest value counts. Source: GroupConfig.evaluateValues.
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

// settingsOfGroup are the settings in force for a group.
func (b *Broker) settingsOfGroup(group string) groupSettings {
	s := b.settings()
	if configs, _ := b.image().Configs(cluster.Resource{Type: cluster.GroupResource, Name: group}); len(configs) > 0 {
		return resolveGroup(configs, s)
	}
	return s.groupDefaults()
}

// consumerSettings are the settings in force for a group of the new protocol.
func (b *Broker) consumerSettings(group string) consumer.Config {
	s, g := b.settings(), b.settingsOfGroup(group)
	return consumer.Config{
		HeartbeatInterval: g.heartbeat, SessionTimeout: g.session, AssignmentInterval: g.assignment,
		MaxSize: int(s.consumerMaxSize), Assignors: assignorNames(s.consumerAssignors), Migration: s.consumerMigration(),
	}
}

// assignorClasses are Kafka's classes of assignors, which group.consumer.assignors may name too.
var assignorClasses = map[string]string{
	"org.apache.kafka.coordinator.group.assignor.UniformAssignor": consumer.UniformAssignor,
	"org.apache.kafka.coordinator.group.assignor.RangeAssignor":   consumer.RangeAssignor,
}

// assignorNames replaces classes by the names of their assignors.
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

// consumerMigration reads group.consumer.migration.policy.
func (s *settings) consumerMigration() consumer.Migration {
	policy := strings.ToLower(s.consumerPolicy)
	return consumer.Migration{Upgrade: policy == "bidirectional" || policy == "upgrade", Downgrade: policy == "bidirectional" || policy == "downgrade"}
}
