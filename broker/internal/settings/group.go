package settings

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/group/consumer"
	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
)

// Group holds the settings of one group: a consumer group of the new protocol, or a share group.
type Group struct {
	Session, Heartbeat, Assignment time.Duration
	Share                          ShareLimits
	OffsetReset                    string // see share.ParseOffsetReset
	isolation                      string
	Renew                          bool // members may renew the lock of a record
	DeadLetterTopic                string
	DeadLetterCopy                 bool
}

// groupKeys defines the group configs of Kafka 4.4 (GroupConfig), except those for streams groups.
var groupKeys = newKeyTable(append(shareGroupKeys, []key[Group]{
	{name: "consumer.assignment.interval.ms", typ: typeInt, def: "1000", synonyms: same("group.consumer.assignment.interval.ms"),
		check: atLeast(0),
		bind:  func(s *Group) any { return &s.Assignment },
		doc:   "The shortest time between two assignments of the group's partitions."},
	{name: "consumer.assignor.offload.enable", typ: typeBoolean, def: "true", internal: true, doc: noOffload},
	{name: "consumer.heartbeat.interval.ms", typ: typeInt, def: "5000", synonyms: same("group.consumer.heartbeat.interval.ms"),
		check: atLeast(1),
		bind:  func(s *Group) any { return &s.Heartbeat },
		doc:   "How often a member sends a heartbeat."},
	{name: "consumer.session.timeout.ms", typ: typeInt, def: "45000", synonyms: same("group.consumer.session.timeout.ms"), check: atLeast(1),
		bind: func(s *Group) any { return &s.Session },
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
		return kafkaerr.New(kerr.InvalidConfig, "%s%s must be greater than or equal to group.%s.min.%s", prefix, l.name, kind, rest)
	}
	if *l.value > l.upper {
		return kafkaerr.New(kerr.InvalidConfig, "%s%s must be less than or equal to group.%s.max.%s", prefix, l.name, kind, rest)
	}
	return nil
}

func (l limit[T]) clamp() { *l.value = max(l.lower, min(*l.value, l.upper)) }

func (g *Group) limits(s *Broker) []groupLimit {
	own := &g.Share
	lower, upper := &s.shareMin, &s.shareMax
	return []groupLimit{
		limit[time.Duration]{"consumer.heartbeat.interval.ms", &g.Heartbeat, s.consumerMinHeartbeat, s.consumerMaxHeartbeat},
		limit[time.Duration]{"consumer.session.timeout.ms", &g.Session, s.consumerMinSession, s.consumerMaxSession},
		limit[time.Duration]{"consumer.assignment.interval.ms", &g.Assignment, s.consumerMinAssignment, s.consumerMaxAssignment},
		limit[time.Duration]{"share.heartbeat.interval.ms", &own.Heartbeat, lower.Heartbeat, upper.Heartbeat},
		limit[time.Duration]{"share.session.timeout.ms", &own.Session, lower.Session, upper.Session},
		limit[time.Duration]{"share.record.lock.duration.ms", &own.Lock, lower.Lock, upper.Lock},
		limit[int16]{"share.delivery.count.limit", &own.Deliveries, lower.Deliveries, upper.Deliveries},
		limit[int32]{"share.partition.max.record.locks", &own.Locks, lower.Locks, upper.Locks},
		limit[time.Duration]{"share.assignment.interval.ms", &own.Assignment, lower.Assignment, upper.Assignment},
	}
}

// check returns an error if the group's settings are inconsistent or exceed the limits in the broker's settings s.
// prefix precedes the settings' names in the message.
//
// Errors: INVALID_CONFIG. Source: GroupConfig.validateValues, GroupCoordinatorConfig, ShareGroupConfig.
func (g Group) check(s *Broker, prefix string) error {
	for _, l := range g.limits(s) {
		if err := l.check(prefix); err != nil {
			return err
		}
	}
	switch {
	case g.Session <= g.Heartbeat:
		return kafkaerr.New(kerr.InvalidConfig, "%sconsumer.session.timeout.ms must be greater than %[1]sconsumer.heartbeat.interval.ms", prefix)
	case g.Share.Session <= g.Share.Heartbeat:
		return kafkaerr.New(kerr.InvalidConfig, "%sshare.session.timeout.ms must be greater than %[1]sshare.heartbeat.interval.ms", prefix)
	case strings.HasPrefix(g.DeadLetterTopic, "__"):
		return kafkaerr.New(kerr.InvalidConfig, "errors.deadletterqueue.topic.name: DLQ topic name must not start with '__'")
	}
	return nil
}

// GroupDefaults returns the settings of a group that has no configs of its own.
func (s *Broker) GroupDefaults() Group {
	return Group{
		Session: s.consumerSession, Heartbeat: s.consumerHeartbeat, Assignment: s.consumerAssignment,
		Share: s.share, OffsetReset: defaultOffsetReset, isolation: defaultIsolation, Renew: defaultRenew == "true",
	}
}

// CheckGroup validates a group's configs against the broker's settings s. It returns INVALID_CONFIG for an
// unknown name or an invalid value.
func CheckGroup(configs map[string]string, s *Broker) error {
	g := s.GroupDefaults()
	for _, name := range slices.Sorted(maps.Keys(configs)) {
		k := groupKeys.byName[name]
		if k == nil {
			return kafkaerr.New(kerr.InvalidConfig, "Unknown group config name: %s", name)
		}
		v, err := k.parse(configs[name])
		if err != nil {
			return kafkaerr.New(kerr.InvalidConfig, "%v", err)
		}
		if k.bind != nil {
			store(k.bind(&g), v)
		}
	}
	return g.check(s, "")
}

// ForGroup returns the effective settings of a group with the given configs. Values are clamped to the broker's
// limits, which may have changed since they were set. Source: GroupConfig.evaluateValues.
func ForGroup(configs map[string]string, s *Broker) Group {
	g := s.GroupDefaults()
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

// assignorClasses maps Kafka's assignor classes, which group.consumer.assignors also accepts, to assignor names.
var assignorClasses = map[string]string{
	"org.apache.kafka.coordinator.group.assignor.UniformAssignor": consumer.UniformAssignor,
	"org.apache.kafka.coordinator.group.assignor.RangeAssignor":   consumer.RangeAssignor,
}

// AssignorNames returns a copy of list in which Kafka's assignor class names are replaced by the assignors' short names.
func AssignorNames(list []string) []string {
	names := slices.Clone(list)
	for i, class := range list {
		if name, ok := assignorClasses[class]; ok {
			names[i] = name
		}
	}
	return names
}

func knownAssignors(v any) error {
	return someOf(consumer.UniformAssignor, consumer.RangeAssignor)(AssignorNames(v.([]string)))
}

// ConsumerMigration returns the directions of migration that group.consumer.migration.policy allows.
func (s *Broker) ConsumerMigration() consumer.Migration {
	policy := strings.ToLower(s.consumerPolicy)
	return consumer.Migration{
		Upgrade: policy == "bidirectional" || policy == "upgrade", Downgrade: policy == "bidirectional" || policy == "downgrade",
	}
}

// IsGroupConfig reports whether the broker has a group config of this name.
func IsGroupConfig(name string) bool { return groupKeys.byName[name] != nil }
