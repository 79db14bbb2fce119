package settings

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/broker/share"
)

// ShareLimits holds those settings of share groups for which the broker has bounds.
type ShareLimits struct {
	Session, Heartbeat, Assignment time.Duration
	Lock                           time.Duration // how long a member holds an acquired record
	Deliveries                     int16         // maximum deliveries of a record
	Locks                          int32         // maximum locked records of a partition
}

// Defaults of the share group configs that have no corresponding broker setting.
const (
	defaultOffsetReset = "latest"
	defaultIsolation   = "read_uncommitted"
	defaultRenew       = "true"
)

// DeadLetterEnable is the setting that allows share groups to write dead letters to a topic.
const DeadLetterEnable = "errors.deadletterqueue.group.enable"

// noOffload is the documentation of the settings with which Kafka computes assignments in the background.
const noOffload = "Has no effect: the coordinator computes an assignment during the heartbeat that needs it."

// simpleAssignor is the class name of Kafka's assignor for share groups, whose short name is "simple".
const simpleAssignor = "org.apache.kafka.coordinator.group.assignor.SimpleAssignor"

// shareKeys are the broker's settings for share groups. Source: GroupCoordinatorConfig, ShareGroupConfig.
var shareKeys = []key[Broker]{
	{name: "errors.deadletterqueue.auto.create.topics.enable", typ: typeBoolean, def: "false", dynamic: true,
		bind: func(s *Broker) any { return &s.DeadLetterCreate },
		doc:  "Whether the broker creates the dead-letter topic of a share group if it does not exist."},
	{name: "errors.deadletterqueue.topic.name.prefix", typ: typeString, def: "dlq.", dynamic: true,
		bind: func(s *Broker) any { return &s.DeadLetterPrefix },
		doc:  "The prefix that the name of a dead-letter topic must have. If it is empty, any name is allowed."},
	{name: "group.share.assignment.interval.ms", typ: typeInt, def: "1000", dynamic: true, check: atLeast(0),
		bind: func(s *Broker) any { return &s.share.Assignment },
		doc:  "The shortest time between two assignments of the partitions of a share group."},
	{name: "group.share.assignor.offload.enable", typ: typeBoolean, def: "true", dynamic: true, internal: true, doc: noOffload},
	{name: "group.share.assignors", typ: typeList, def: "simple", check: someOf("simple", simpleAssignor),
		doc: "Has no effect: share groups have one assignor, simple."},
	{name: "group.share.delivery.count.limit", typ: typeInt, def: "5", check: between(2, 10),
		bind: func(s *Broker) any { return &s.share.Deliveries },
		doc:  "How often a share group gets a record that no member accepts. After that, the record is given up."},
	{name: "group.share.heartbeat.interval.ms", typ: typeInt, def: "5000", check: atLeast(1),
		bind: func(s *Broker) any { return &s.share.Heartbeat },
		doc:  "How often members of share groups send a heartbeat."},
	{name: "group.share.max.assignment.interval.ms", typ: typeInt, def: "15000", check: atLeast(0),
		bind: func(s *Broker) any { return &s.shareMax.Assignment },
		doc:  "The longest assignment interval that a share group can have."},
	{name: "group.share.max.delivery.count.limit", typ: typeInt, def: "10", check: between(5, 25),
		bind: func(s *Broker) any { return &s.shareMax.Deliveries },
		doc:  "The highest delivery count limit that a share group can have."},
	{name: "group.share.max.heartbeat.interval.ms", typ: typeInt, def: "15000", check: atLeast(1),
		bind: func(s *Broker) any { return &s.shareMax.Heartbeat },
		doc:  "The longest heartbeat interval that a share group can have."},
	{name: "group.share.max.partition.max.record.locks", typ: typeInt, def: "4000", check: between(2000, 10000),
		bind: func(s *Broker) any { return &s.shareMax.Locks },
		doc:  "The highest number of locked records of a partition that a share group can allow."},
	{name: "group.share.max.record.lock.duration.ms", typ: typeInt, def: "60000", check: between(30000, 3600000),
		bind: func(s *Broker) any { return &s.shareMax.Lock },
		doc:  "The longest record lock that a share group can have."},
	{name: "group.share.max.session.timeout.ms", typ: typeInt, def: "60000", check: atLeast(1),
		bind: func(s *Broker) any { return &s.shareMax.Session },
		doc:  "The longest session timeout that a share group can have."},
	{name: "group.share.max.share.sessions", typ: typeInt, def: "2000", check: atLeast(1),
		bind: func(s *Broker) any { return &s.ShareMaxSessions },
		doc:  "The maximum number of members of share groups that read from this broker."},
	{name: "group.share.max.size", typ: typeInt, def: "200", check: between(1, 1000),
		bind: func(s *Broker) any { return &s.ShareMaxSize },
		doc:  "The maximum number of members in a share group."},
	{name: "group.share.min.assignment.interval.ms", typ: typeInt, def: "0", check: atLeast(0),
		bind: func(s *Broker) any { return &s.shareMin.Assignment },
		doc:  "The shortest assignment interval that a share group can have."},
	{name: "group.share.min.delivery.count.limit", typ: typeInt, def: "2", check: between(2, 5),
		bind: func(s *Broker) any { return &s.shareMin.Deliveries },
		doc:  "The lowest delivery count limit that a share group can have."},
	{name: "group.share.min.heartbeat.interval.ms", typ: typeInt, def: "5000", check: atLeast(1),
		bind: func(s *Broker) any { return &s.shareMin.Heartbeat },
		doc:  "The shortest heartbeat interval that a share group can have."},
	{name: "group.share.min.partition.max.record.locks", typ: typeInt, def: "100", check: between(100, 2000),
		bind: func(s *Broker) any { return &s.shareMin.Locks },
		doc:  "The lowest number of locked records of a partition that a share group can allow."},
	{name: "group.share.min.record.lock.duration.ms", typ: typeInt, def: "15000", check: between(1000, 30000),
		bind: func(s *Broker) any { return &s.shareMin.Lock },
		doc:  "The shortest record lock that a share group can have."},
	{name: "group.share.min.session.timeout.ms", typ: typeInt, def: "45000", check: atLeast(1),
		bind: func(s *Broker) any { return &s.shareMin.Session },
		doc:  "The shortest session timeout that a share group can have."},
	{name: "group.share.partition.max.record.locks", typ: typeInt, def: "2000", check: between(100, 10000),
		bind: func(s *Broker) any { return &s.share.Locks },
		doc:  "How many records of a partition the members of a share group can have locked at the same time."},
	{name: "group.share.record.lock.duration.ms", typ: typeInt, def: "30000", check: between(1000, 3600000),
		bind: func(s *Broker) any { return &s.share.Lock },
		doc:  "How long a member of a share group has a record. Then others can get it, unless it has acknowledged it or renewed the lock."},
	{name: "group.share.session.timeout.ms", typ: typeInt, def: "45000", check: atLeast(1),
		bind: func(s *Broker) any { return &s.share.Session },
		doc:  "A member of a share group is removed if the broker gets no heartbeat for this time."},
}

// shareGroupKeys are the settings of one share group. Source: GroupConfig.
var shareGroupKeys = []key[Group]{
	{name: "errors.deadletterqueue.copy.record.enable", typ: typeBoolean, def: "false",
		bind: func(s *Group) any { return &s.DeadLetterCopy },
		doc:  "Whether a dead letter contains the key and the value of its record, besides the headers that say where the record is."},
	{name: "errors.deadletterqueue.topic.name", typ: typeString, def: "",
		bind: func(s *Group) any { return &s.DeadLetterTopic },
		doc:  "The topic that gets a dead letter for each record that the share group gives up. If it is empty, the group has none."},
	{name: "share.assignment.interval.ms", typ: typeInt, def: "1000", synonyms: same("group.share.assignment.interval.ms"), check: atLeast(0),
		bind: func(s *Group) any { return &s.Share.Assignment },
		doc:  "The shortest time between two assignments of the group's partitions."},
	{name: "share.assignor.offload.enable", typ: typeBoolean, def: "true", internal: true, doc: noOffload},
	{name: "share.auto.offset.reset", typ: typeString, def: defaultOffsetReset, check: knownOffsetReset,
		bind: func(s *Group) any { return &s.OffsetReset },
		doc:  "Where the group begins on a partition that is new to it: latest, earliest or, for records of the last hour, by_duration:PT1H."},
	{name: "share.delivery.count.limit", typ: typeInt, def: "5", synonyms: same("group.share.delivery.count.limit"), check: atLeast(2),
		bind: func(s *Group) any { return &s.Share.Deliveries },
		doc:  "How often the group gets a record that no member accepts. After that, the record is given up."},
	{name: "share.heartbeat.interval.ms", typ: typeInt, def: "5000", synonyms: same("group.share.heartbeat.interval.ms"), check: atLeast(1),
		bind: func(s *Group) any { return &s.Share.Heartbeat },
		doc:  "How often a member sends a heartbeat."},
	{name: "share.isolation.level", typ: typeString, def: defaultIsolation, check: oneOf("read_committed", defaultIsolation),
		bind: func(s *Group) any { return &s.isolation },
		doc:  "Whether the group gets only records of committed transactions (read_committed), or also those of open and aborted ones."},
	{name: "share.partition.max.record.locks", typ: typeInt, def: "2000", synonyms: same("group.share.partition.max.record.locks"),
		check: atLeast(100),
		bind:  func(s *Group) any { return &s.Share.Locks },
		doc:   "How many records of a partition the members can have locked at the same time."},
	{name: "share.record.lock.duration.ms", typ: typeInt, def: "30000", synonyms: same("group.share.record.lock.duration.ms"),
		check: atLeast(1000),
		bind:  func(s *Group) any { return &s.Share.Lock },
		doc:   "How long a member has a record. Then others can get it, unless the member has acknowledged it or renewed its lock."},
	{name: "share.renew.acknowledge.enable", typ: typeBoolean, def: defaultRenew,
		bind: func(s *Group) any { return &s.Renew },
		doc:  "Whether members can renew the lock of a record while they work on it."},
	{name: "share.session.timeout.ms", typ: typeInt, def: "45000", synonyms: same("group.share.session.timeout.ms"), check: atLeast(1),
		bind: func(s *Group) any { return &s.Share.Session },
		doc:  "A member is removed if the broker gets no heartbeat for this time."},
}

// knownOffsetReset validates a value of share.auto.offset.reset. Its error has the wording of Kafka's validator.
func knownOffsetReset(v any) error {
	if _, err := share.ParseOffsetReset(v.(string)); err != nil {
		return kafkaerr.New(kerr.InvalidConfig, "Invalid value `%s` for configuration share.auto.offset.reset. "+
			"The value must be either 'earliest', 'latest' or of the format 'by_duration:<PnDTnHnMn.nS>'.", v)
	}
	return nil
}

// ReadsCommitted reports whether a share group gets only the records of committed transactions.
func (g Group) ReadsCommitted() bool { return g.isolation != defaultIsolation }
