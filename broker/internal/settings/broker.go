package settings

import (
	"slices"
	"time"

	"github.com/oncelog/oncelog/internal/budget"
)

// Broker holds the broker's effective settings in parsed form. A negative duration or size means "no limit".
type Broker struct {
	// The explicitly set values of each source, by name; see layers.
	Static, dynamicDefault, dynamicNode map[string]string
	Values                              map[string]string // the effective values, merged from all three sources
	Unresolved                          error             // error for placeholders without a value; those dynamic settings are not in effect

	NodeID, brokerID     int32
	Rack                 string
	replicaSelector      string
	ClusterID            string
	LogDirs              []string
	logDir               []string
	listeners            []string
	advertisedListeners  []string
	controllerListeners  []string
	voters               []string
	bootstrapServers     []string
	securityProtocols    string
	AutoCreateTopics     bool
	DeleteTopics         bool
	NumPartitions        int32
	ReplicationFactor    int16
	MinInSyncReplicas    int16
	LogRetentionCheck    time.Duration
	cleanerBackoff       time.Duration
	cleanerBuffer        int64
	RequestMaxBytes      int32
	QueuedMaxBytes       int64
	ConnectionsMaxIdle   time.Duration
	FirstRequestMax      time.Duration
	ResponseMaxBytes     int64
	FoundingWait         time.Duration
	MaxConnections       int32
	maxConnectionsPerIP  int32
	maxPerIPOverrides    string
	FetchMaxBytes        int32
	FetchSessionSlots    int32
	ReplicaLagMax        time.Duration
	SessionTimeout       time.Duration
	LeaderRebalance      bool
	ImbalanceSeconds     int64
	MaxPartitionsPerPage int32

	GroupInitialRebalanceDelay             time.Duration
	GroupMinSession, GroupMaxSession       time.Duration
	GroupMaxSize                           int32
	consumerSession, consumerHeartbeat     time.Duration
	consumerMinSession, consumerMaxSession time.Duration
	consumerMinHeartbeat                   time.Duration
	consumerMaxHeartbeat                   time.Duration
	consumerAssignment                     time.Duration
	consumerMinAssignment                  time.Duration
	consumerMaxAssignment                  time.Duration
	ConsumerMaxSize                        int32
	ConsumerAssignors                      []string
	consumerPolicy                         string
	share, shareMin, shareMax              ShareLimits // a share group's defaults, and the bounds for its configs
	ShareMaxSize, ShareMaxSessions         int32
	DeadLetterCreate                       bool
	DeadLetterPrefix                       string
	OffsetMetadataMaxBytes                 int32
	OffsetsRetentionMinutes                int32
	OffsetsRetentionCheck, OffsetsTimeout  time.Duration
	OffsetsPartitions, TxnPartitions       int32
	OffsetsReplication, TxnReplication     int16
	OffsetsSegmentBytes, TxnSegmentBytes   int32
	TxnMinISR                              int16
	TxnMaxTimeout, TxnIDExpiration         time.Duration
	TxnRemoveInterval                      time.Duration
	TxnVerification                        bool
	producerIDExpiration, ProducerIDChecks time.Duration

	SharePartitions, ShareSegmentBytes    int32 // of __share_group_state
	ShareReplication, ShareMinISR         int16
	ShareUpdatesPerSnapshot               int32
	SharePruneInterval, ShareWriteTimeout time.Duration

	SASLMechanisms  []string
	AuthorizerClass string

	quotaSamples, quotaSampleSeconds       int32
	mutationSamples, mutationSampleSeconds int32
	SuperUsers                             string
	AllowEveryone                          bool
	FailedLoginDelay                       time.Duration
	InterBrokerProtocol                    string
	InterBrokerListener                    string

	fsync           string
	EventsKept      int32
	ResetEnabled    bool
	IdleIgnore      []string
	IdleQuiet       time.Duration
	Strict          bool
	FirstProducerID int32

	rebalanceProtocols    []string
	MaxDecompressedRecord int32
}

// brokerKeys defines the broker settings, sorted by name, with the defaults of Kafka 4.3.1. Some are only accepted and
// described, and have no effect.
var brokerKeys = newKeyTable(slices.Concat(throttleKeys(), securityKeys, shareKeys, shareCoordinatorKeys, []key[Broker]{
	{name: "add.partitions.to.txn.retry.backoff.ms", typ: typeInt, def: "20", check: atLeast(1),
		doc: "Has no effect: the broker does not poll for the end of the previous transaction."},
	{name: "advertised.listeners", typ: typeList, def: "auto", bind: func(s *Broker) any { return &s.advertisedListeners },
		doc: "The addresses that clients get, as NAME://host:port. With auto, a client gets the address that it has connected to."},
	{name: "allow.everyone.if.no.acl.found", typ: typeBoolean, def: "false", bind: func(s *Broker) any { return &s.AllowEveryone },
		doc: "Whether every client can use a resource that no ACL is for."},
	{name: "authorizer.class.name", typ: typeString, def: "", check: knownAuthorizer, bind: func(s *Broker) any { return &s.AuthorizerClass },
		doc: "If this is org.apache.kafka.metadata.authorizer.StandardAuthorizer, clients need permissions (ACLs)."},
	{name: "auto.create.topics.enable", typ: typeBoolean, def: "true", bind: func(s *Broker) any { return &s.AutoCreateTopics },
		doc: "Whether a topic is created when a client requests its metadata."},
	{name: "auto.leader.rebalance.enable", typ: typeBoolean, def: "true", bind: func(s *Broker) any { return &s.LeaderRebalance },
		doc: "Whether the preferred replicas become leaders again automatically."},
	{name: "background.threads", typ: typeInt, def: "10", dynamic: true, check: atLeast(1),
		doc: "Has no effect: there are no separate background threads."},
	{name: "broker.id", typ: typeInt, def: "-1", bind: func(s *Broker) any { return &s.brokerID },
		doc: "The older name of node.id. If both are set, node.id applies. Kafka does not start if they differ."},
	{name: "broker.rack", typ: typeString, null: true, bind: func(s *Broker) any { return &s.Rack },
		doc: "The rack or zone of this broker, which clients can see. " +
			"The replicas of a new partition are spread over the racks."},
	{name: "broker.session.timeout.ms", typ: typeInt, def: "9000", bind: func(s *Broker) any { return &s.SessionTimeout },
		doc: "How long clients wait for a broker after the fault rule kill, pause or isolate. " +
			"With 0, they wait only for the failover, which does not depend on this setting."},
	{name: "cluster.id", typ: typeString, null: true, bind: func(s *Broker) any { return &s.ClusterID },
		doc: "The id of a new cluster. If it is empty, the broker chooses one at random."},
	{name: "compression.gzip.level", typ: typeInt, def: "-1", dynamic: true, check: gzipLevel,
		doc: "The level if the broker itself compresses with gzip."},
	{name: "compression.lz4.level", typ: typeInt, def: "9", dynamic: true, check: between(1, 17),
		doc: "The level if the broker itself compresses with lz4."},
	{name: "compression.type", typ: typeString, def: "producer", dynamic: true,
		check: oneOf("uncompressed", "zstd", "lz4", "snappy", "gzip", "producer"), doc: "The default of compression.type for topics."},
	{name: "compression.zstd.level", typ: typeInt, def: "3", dynamic: true, check: between(-131072, 22),
		doc: "The level if the broker itself compresses with zstd."},
	{name: "connections.max.idle.ms", typ: typeLong, def: "600000", bind: func(s *Broker) any { return &s.ConnectionsMaxIdle },
		doc: "The broker closes a connection without requests after this time. A negative value means never."},
	{name: "controller.listener.names", typ: typeList, def: "", bind: func(s *Broker) any { return &s.controllerListeners },
		doc: "The listener for connections between brokers. Clients cannot use it."},
	{name: "controller.quorum.bootstrap.servers", typ: typeList, def: "", bind: func(s *Broker) any { return &s.bootstrapServers },
		doc: "The controller listeners of some running brokers, as host:port. A broker that is not in controller.quorum.voters " +
			"uses them to join the cluster."},
	{name: "controller.quorum.voters", typ: typeList, def: "", bind: func(s *Broker) any { return &s.voters },
		doc: "The first brokers of the cluster, as id@host:port of their controller listeners. If it is empty, this broker runs " +
			"alone, or joins by controller.quorum.bootstrap.servers."},
	{name: "controller.quota.window.num", typ: typeInt, def: "11", check: atLeast(1),
		bind: func(s *Broker) any { return &s.mutationSamples },
		doc:  "For how many samples a client can save up partitions to create or delete (controller_mutation_rate)."},
	{name: "controller.quota.window.size.seconds", typ: typeInt, def: "1", check: atLeast(1),
		bind: func(s *Broker) any { return &s.mutationSampleSeconds }, doc: "How long each of these samples is."},
	{name: "default.replication.factor", typ: typeInt, def: "1", check: atLeast(1), bind: func(s *Broker) any { return &s.ReplicationFactor },
		doc: "The default number of replicas of a topic. If other brokers can join, an internal topic without a replication factor " +
			"of its own is created only when the cluster has this many brokers, or three."},
	{name: "delete.topic.enable", typ: typeBoolean, def: "true", bind: func(s *Broker) any { return &s.DeleteTopics },
		doc: "Whether clients can delete topics."},
	{name: "fetch.max.bytes", typ: typeInt, def: "57671680", check: atLeast(1024), bind: func(s *Broker) any { return &s.FetchMaxBytes },
		doc: "The maximum size of the records in a fetch response. It is 8 MiB at most, unless the client requires more; a " +
			"single batch can be larger."},
	{name: "group.consumer.assignment.interval.ms", typ: typeInt, def: "1000", dynamic: true, check: atLeast(0),
		bind: func(s *Broker) any { return &s.consumerAssignment },
		doc:  "The shortest time between two assignments of the partitions of a consumer group with the new protocol."},
	{name: "group.consumer.assignor.offload.enable", typ: typeBoolean, def: "true", dynamic: true, internal: true, doc: noOffload},
	{name: "group.consumer.assignors", typ: typeList, def: "uniform,range", check: knownAssignors,
		bind: func(s *Broker) any { return &s.ConsumerAssignors },
		doc:  "The assignors that members of the new protocol can choose. The first is the default. The names of Kafka's classes work too."},
	{name: "group.consumer.heartbeat.interval.ms", typ: typeInt, def: "5000", check: atLeast(1),
		bind: func(s *Broker) any { return &s.consumerHeartbeat },
		doc:  "How often members of the new protocol send a heartbeat."},
	{name: "group.consumer.max.assignment.interval.ms", typ: typeInt, def: "15000", check: atLeast(0),
		bind: func(s *Broker) any { return &s.consumerMaxAssignment }, doc: "The longest assignment interval that a group can have."},
	{name: "group.consumer.max.heartbeat.interval.ms", typ: typeInt, def: "15000", check: atLeast(1),
		bind: func(s *Broker) any { return &s.consumerMaxHeartbeat }, doc: "The longest heartbeat interval that a group can have."},
	{name: "group.consumer.max.session.timeout.ms", typ: typeInt, def: "60000", check: atLeast(1),
		bind: func(s *Broker) any { return &s.consumerMaxSession },
		doc:  "The longest session timeout that a group of the new protocol can have."},
	{name: "group.consumer.max.size", typ: typeInt, def: "10000", check: atLeast(1),
		bind: func(s *Broker) any { return &s.ConsumerMaxSize },
		doc:  "The maximum number of members in a group of the new protocol. Kafka's default is unlimited."},
	{name: "group.consumer.migration.policy", typ: typeString, def: "bidirectional",
		check: anyCase(oneOf("bidirectional", "upgrade", "downgrade", "disabled")), bind: func(s *Broker) any { return &s.consumerPolicy },
		doc: "Whether a group with members can change from the classic protocol to the new one (upgrade), back (downgrade), or both."},
	{name: "group.consumer.min.assignment.interval.ms", typ: typeInt, def: "0", check: atLeast(0),
		bind: func(s *Broker) any { return &s.consumerMinAssignment }, doc: "The shortest assignment interval that a group can have."},
	{name: "group.consumer.min.heartbeat.interval.ms", typ: typeInt, def: "5000", check: atLeast(1),
		bind: func(s *Broker) any { return &s.consumerMinHeartbeat }, doc: "The shortest heartbeat interval that a group can have."},
	{name: "group.consumer.min.session.timeout.ms", typ: typeInt, def: "45000", check: atLeast(1),
		bind: func(s *Broker) any { return &s.consumerMinSession },
		doc:  "The shortest session timeout that a group of the new protocol can have."},
	{name: "group.consumer.session.timeout.ms", typ: typeInt, def: "45000", check: atLeast(1),
		bind: func(s *Broker) any { return &s.consumerSession },
		doc:  "A member of the new protocol is removed if the broker gets no heartbeat for this time."},
	{name: "group.coordinator.rebalance.protocols", typ: typeList, def: "classic,consumer,streams", lenient: true, check: groupProtocols,
		bind: func(s *Broker) any { return &s.rebalanceProtocols },
		doc: "The protocols that groups can use. Without consumer, members of the new consumer protocol get UNSUPPORTED_VERSION. " +
			"The words share and streams change nothing."},
	{name: "group.initial.rebalance.delay.ms", typ: typeInt, def: "3000", bind: func(s *Broker) any { return &s.GroupInitialRebalanceDelay },
		doc: "How long a new group waits for more members before it distributes the partitions."},
	{name: "group.max.session.timeout.ms", typ: typeInt, def: "1800000", bind: func(s *Broker) any { return &s.GroupMaxSession },
		doc: "The longest session timeout that a member of the classic protocol can request."},
	{name: "group.max.size", typ: typeInt, def: "10000", check: atLeast(1), bind: func(s *Broker) any { return &s.GroupMaxSize },
		doc: "The maximum number of members in a group. Kafka's default is unlimited."},
	{name: "group.min.session.timeout.ms", typ: typeInt, def: "6000", bind: func(s *Broker) any { return &s.GroupMinSession },
		doc: "The shortest session timeout that a member of the classic protocol can request."},
	{name: "inter.broker.listener.name", typ: typeString, null: true, bind: func(s *Broker) any { return &s.InterBrokerListener },
		doc: "The listener whose security protocol brokers use among themselves. They connect to the one in controller.listener.names."},
	{name: "leader.imbalance.check.interval.seconds", typ: typeLong, def: "300", check: atLeast(1),
		bind: func(s *Broker) any { return &s.ImbalanceSeconds },
		doc:  "How often the controller checks whether the preferred replicas are leaders."},
	{name: "listener.security.protocol.map", typ: typeString,
		def: "SASL_SSL:SASL_SSL,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT", check: knownProtocols,
		bind: func(s *Broker) any { return &s.securityProtocols },
		doc:  "The security protocol of each listener name."},
	{name: "listeners", typ: typeList, def: "PLAINTEXT://localhost:9092", bind: func(s *Broker) any { return &s.listeners },
		doc: "The addresses to listen on, as NAME://host:port. Port 0 means any free port. The default is loopback; Kafka's " +
			"default is every interface."},
	{name: "log.cleaner.backoff.ms", typ: typeLong, def: "15000", dynamic: true, check: atLeast(0),
		bind: func(s *Broker) any { return &s.cleanerBackoff }, doc: "How long compaction pauses if there was nothing to compact."},
	{name: "log.cleaner.dedupe.buffer.size", typ: typeLong, def: "134217728", dynamic: true, check: atLeast(1 << 20),
		bind: func(s *Broker) any { return &s.cleanerBuffer },
		doc:  "The memory for the keys during compaction, in bytes. If it is too small for all keys, compaction needs more passes."},
	{name: "log.cleaner.delete.retention.ms", typ: typeLong, def: "86400000", dynamic: true, check: atLeast(0),
		doc: "The default of delete.retention.ms for topics."},
	{name: "log.cleaner.enable", typ: typeBoolean, def: "true", doc: "Has no effect: compaction is always on."},
	{name: "log.cleaner.io.buffer.load.factor", typ: typeDouble, def: "0.9", dynamic: true,
		doc: "Has no effect: see log.cleaner.dedupe.buffer.size."},
	{name: "log.cleaner.io.buffer.size", typ: typeInt, def: "524288", dynamic: true, check: atLeast(0),
		doc: "Has no effect: compaction writes 1 MiB at a time."},
	{name: "log.cleaner.io.max.bytes.per.second", typ: typeDouble, def: "1.7976931348623157E308", dynamic: true,
		doc: "Has no effect: compaction is not throttled."},
	{name: "log.cleaner.max.compaction.lag.ms", typ: typeLong, def: maxLong, dynamic: true, check: atLeast(1),
		doc: "The default of max.compaction.lag.ms for topics."},
	{name: "log.cleaner.min.cleanable.ratio", typ: typeDouble, def: "0.5", dynamic: true, check: fraction,
		doc: "The default of min.cleanable.dirty.ratio for topics."},
	{name: "log.cleaner.min.compaction.lag.ms", typ: typeLong, def: "0", dynamic: true, check: atLeast(0),
		doc: "The default of min.compaction.lag.ms for topics."},
	{name: "log.cleaner.threads", typ: typeInt, def: "1", dynamic: true, check: atLeast(1),
		doc: "Has no effect: one partition is compacted at a time."},
	{name: "log.cleanup.policy", typ: typeList, def: "delete", dynamic: true, check: listOf("compact", "delete"),
		doc: "The default of cleanup.policy for topics."},
	{name: "log.dir", typ: typeList, def: "/tmp/kafka-logs", bind: func(s *Broker) any { return &s.logDir },
		doc: "The older name of log.dirs."},
	{name: "log.dirs", typ: typeList, null: true, bind: func(s *Broker) any { return &s.LogDirs },
		doc: "The directory for all data. Only one directory is supported."},
	{name: "log.flush.interval.messages", typ: typeLong, def: maxLong, dynamic: true, check: atLeast(1),
		doc: "The default of flush.messages for topics."},
	{name: "log.flush.interval.ms", typ: typeLong, null: true, dynamic: true, doc: "The default of flush.ms for topics."},
	{name: "log.flush.scheduler.interval.ms", typ: typeLong, def: maxLong,
		doc: "The default of flush.ms for topics, if log.flush.interval.ms is not set. " +
			"It does not delay a sync that flush.ms requires. Kafka checks flush.ms only at this interval."},
	{name: "log.index.interval.bytes", typ: typeInt, def: "4096", dynamic: true, check: atLeast(0),
		doc: "The default of index.interval.bytes for topics."},
	{name: "log.index.size.max.bytes", typ: typeInt, def: "10485760", dynamic: true, check: atLeast(4),
		doc: "The default of segment.index.bytes for topics."},
	{name: "log.local.retention.bytes", typ: typeLong, def: "-2", dynamic: true, check: atLeast(-2),
		doc: "Has no effect: there is no tiered storage."},
	{name: "log.local.retention.ms", typ: typeLong, def: "-2", dynamic: true, check: atLeast(-2),
		doc: "Has no effect: there is no tiered storage."},
	{name: "log.message.timestamp.after.max.ms", typ: typeLong, def: "3600000", dynamic: true, check: atLeast(0),
		doc: "The default of message.timestamp.after.max.ms for topics."},
	{name: "log.message.timestamp.before.max.ms", typ: typeLong, def: maxLong, dynamic: true, check: atLeast(0),
		doc: "The default of message.timestamp.before.max.ms for topics."},
	{name: "log.message.timestamp.type", typ: typeString, def: "CreateTime", dynamic: true, check: oneOf("CreateTime", "LogAppendTime"),
		doc: "The default of message.timestamp.type for topics."},
	{name: "log.preallocate", typ: typeBoolean, def: "false", dynamic: true, doc: "The default of preallocate for topics."},
	{name: "log.retention.bytes", typ: typeLong, def: "-1", dynamic: true, doc: "The default of retention.bytes for topics."},
	{name: "log.retention.check.interval.ms", typ: typeLong, def: "300000", check: atLeast(1),
		bind: func(s *Broker) any { return &s.LogRetentionCheck }, doc: "How often the broker looks for records that retention deletes."},
	{name: "log.retention.hours", typ: typeInt, def: "168",
		doc: "The default of retention.ms for topics, in hours. The settings in minutes and ms take precedence."},
	{name: "log.retention.minutes", typ: typeInt, null: true,
		doc: "The default of retention.ms for topics, in minutes. The setting in ms takes precedence."},
	{name: "log.retention.ms", typ: typeLong, null: true, dynamic: true, doc: "The default of retention.ms for topics."},
	{name: "log.roll.hours", typ: typeInt, def: "168", check: atLeast(1),
		doc: "The default of segment.ms for topics, in hours. The setting in ms takes precedence."},
	{name: "log.roll.jitter.hours", typ: typeInt, def: "0", check: atLeast(0), doc: "The default of segment.jitter.ms for topics, in hours."},
	{name: "log.roll.jitter.ms", typ: typeLong, null: true, dynamic: true, doc: "The default of segment.jitter.ms for topics."},
	{name: "log.roll.ms", typ: typeLong, null: true, dynamic: true, doc: "The default of segment.ms for topics."},
	{name: "log.segment.bytes", typ: typeInt, def: "1073741824", dynamic: true, check: atLeast(1 << 20),
		doc: "The default of segment.bytes for topics."},
	{name: "log.segment.delete.delay.ms", typ: typeLong, def: "60000", dynamic: true, check: atLeast(0),
		doc: "The default of file.delete.delay.ms for topics."},
	{name: "max.connection.creation.rate", typ: typeInt, def: "2147483647", dynamic: true, check: atLeast(0),
		doc: "Has no effect: the rate of new connections is not limited."},
	// The default exceeds the 28,232 connections that one Linux machine can open to a listener.
	{name: "max.connections", typ: typeInt, def: "30000", dynamic: true, check: atLeast(0),
		bind: func(s *Broker) any { return &s.MaxConnections },
		doc: "The maximum number of connections. The broker closes further ones. Kafka's default is unlimited. " +
			"Kafka lets further connections wait, and can also limit those of one listener."},
	{name: "max.connections.per.ip", typ: typeInt, def: "2147483647", dynamic: true, check: atLeast(0),
		bind: func(s *Broker) any { return &s.maxConnectionsPerIP },
		doc:  "The maximum number of connections from one address. The broker closes further ones."},
	{name: "max.connections.per.ip.overrides", typ: typeString, def: "", dynamic: true, check: perIPLimits, checkIfNew: plainAddresses,
		bind: func(s *Broker) any { return &s.maxPerIPOverrides },
		doc: "Other limits of connections for single addresses, as address:limit. " +
			"The address must be an IP address. An entry with a host name, which Kafka resolves, has no effect."},
	{name: "max.decompressed.message.bytes", typ: typeInt, def: "2147483639", dynamic: true, lenient: true, check: between(1, 2147483639),
		bind: func(s *Broker) any { return &s.MaxDecompressedRecord },
		doc:  "The maximum size of one record in a compressed batch, after decompression. A larger one gets INVALID_RECORD."},
	{name: "max.incremental.fetch.session.cache.slots", typ: typeInt, def: "1000", check: atLeast(0),
		bind: func(s *Broker) any { return &s.FetchSessionSlots }, doc: "The maximum number of fetch sessions."},
	{name: "max.request.partition.size.limit", typ: typeInt, def: "2000", check: atLeast(1),
		bind: func(s *Broker) any { return &s.MaxPartitionsPerPage },
		doc:  "The maximum number of partitions in a DescribeTopicPartitions response."},
	{name: "message.max.bytes", typ: typeInt, def: "1048588", dynamic: true, check: atLeast(0),
		doc: "The default of max.message.bytes for topics."},
	{name: "min.insync.replicas", typ: typeInt, def: "1", dynamic: true, check: atLeast(1),
		bind: func(s *Broker) any { return &s.MinInSyncReplicas },
		doc: "The default of min.insync.replicas for topics. " +
			"A request can set it for one broker. A new cluster of Kafka 4.4 rejects that (INVALID_CONFIG), and allows only a value " +
			"for all brokers."},
	{name: "node.id", typ: typeInt, null: true, check: atLeast(0), bind: func(s *Broker) any { return &s.NodeID },
		doc: "The id of this broker in its cluster."},
	{name: "num.io.threads", typ: typeInt, def: "8", dynamic: true, check: atLeast(1), doc: "Has no effect: each connection has a goroutine."},
	{name: "num.network.threads", typ: typeInt, def: "3", dynamic: true, check: atLeast(1),
		doc: "Has no effect: each connection has a goroutine."},
	{name: "num.partitions", typ: typeInt, def: "1", check: atLeast(1), bind: func(s *Broker) any { return &s.NumPartitions },
		doc: "The default number of partitions of a topic."},
	{name: "num.recovery.threads.per.data.dir", typ: typeInt, def: "2", dynamic: true, check: atLeast(1),
		doc: "Has no effect: 64 partitions are opened at a time."},
	{name: "num.replica.fetchers", typ: typeInt, def: "1", dynamic: true, checkIfNew: atLeast(1),
		doc: "Has no effect: partitions replicate independently."},
	{name: "offset.metadata.max.bytes", typ: typeInt, def: "4096", bind: func(s *Broker) any { return &s.OffsetMetadataMaxBytes },
		doc: "The maximum length of the metadata text of a committed offset."},
	{name: "offsets.commit.timeout.ms", typ: typeInt, def: "5000", check: atLeast(1),
		bind: func(s *Broker) any { return &s.OffsetsTimeout }, doc: "How long an offset commit can wait until it is replicated."},
	{name: "offsets.retention.check.interval.ms", typ: typeLong, def: "600000", check: atLeast(1),
		bind: func(s *Broker) any { return &s.OffsetsRetentionCheck }, doc: "How often the broker looks for expired offsets."},
	{name: "offsets.retention.minutes", typ: typeInt, def: "10080", check: atLeast(1),
		bind: func(s *Broker) any { return &s.OffsetsRetentionMinutes },
		doc: "How long the offsets of a group are kept after its last member has left. " +
			"If the group does not subscribe to the topic, as with consumers that assign partitions themselves, the time counts from " +
			"the last commit."},
	{name: "offsets.topic.num.partitions", typ: typeInt, def: "50", check: atLeast(1),
		bind: func(s *Broker) any { return &s.OffsetsPartitions },
		doc:  "The number of partitions of __consumer_offsets. It has no effect after the topic was created."},
	{name: "offsets.topic.replication.factor", typ: typeShort, def: "3", check: atLeast(1),
		bind: func(s *Broker) any { return &s.OffsetsReplication },
		doc:  "The number of replicas of __consumer_offsets and _schemas. If it is not set, they get at most one for each broker."},
	{name: "offsets.topic.segment.bytes", typ: typeInt, def: "104857600", check: atLeast(1),
		bind: func(s *Broker) any { return &s.OffsetsSegmentBytes }, doc: "segment.bytes of __consumer_offsets."},
	{name: "oncelog.events", typ: typeInt, def: "0", check: between(0, 1<<20), bind: func(s *Broker) any { return &s.EventsKept },
		doc: "How many recent events the broker keeps for oncelog why and the console; 0 means none. It keeps the same number " +
			"of frequent events, such as appends, separately. An event needs about 600 bytes."},
	{name: budget.Setting, typ: typeLong, def: "100663296", check: atLeast(1 << 20),
		bind: func(s *Broker) any { return &s.ResponseMaxBytes },
		doc:  "The memory that one response may take while the broker builds it. All responses together may take a quarter more."},
	{name: "oncelog.first.producer.id", typ: typeInt, def: "-1", internal: true, check: atLeast(-1),
		bind: func(s *Broker) any { return &s.FirstProducerID },
		doc: "The first producer id of a new cluster. With -1 it comes from the clock, so that producers that have outlived an earlier " +
			"cluster do not share their ids with new ones. Kafka begins at 0, and so do brokers whose files are in memory."},
	{name: "oncelog.first.request.max.ms", typ: typeLong, def: "10000", check: atLeast(1),
		bind: func(s *Broker) any { return &s.FirstRequestMax },
		doc: "The maximum time between the first and the last byte of the first request on a connection. For later requests it " +
			"is connections.max.idle.ms."},
	{name: "oncelog.founding.wait.ms", typ: typeLong, def: "3000", internal: true, check: atLeast(0),
		bind: func(s *Broker) any { return &s.FoundingWait },
		doc: "How long an empty voter waits for its existing cluster to connect, before it founds a new one. A single broker waits " +
			"only if it has a cluster.id and a controller listener."},
	{name: "oncelog.fsync", typ: typeString, def: "never", check: fsyncPolicy, bind: func(s *Broker) any { return &s.fsync },
		doc: "When the broker forces records to the disk: always (before it acknowledges them), interval=500ms, or never (the " +
			"operating system decides, as with Kafka)."},
	{name: "oncelog.idle.ignore", typ: typeList, def: "", bind: func(s *Broker) any { return &s.IdleIgnore },
		doc: "The groups and topics that are not part of a test's work, so that the wait until idle ignores them. In a name, * stands " +
			"for any text."},
	{name: "oncelog.idle.quiet.ms", typ: typeInt, def: "1500", check: atLeast(1), bind: func(s *Broker) any { return &s.IdleQuiet },
		doc: "How long nothing must happen before the wait until idle ends."},
	{name: "oncelog.reset.enable", typ: typeBoolean, def: "false", bind: func(s *Broker) any { return &s.ResetEnabled },
		doc: "Whether oncelog clear, oncelog reset and their HTTP routes can delete all records, topics and groups, for tests."},
	{name: "oncelog.strict", typ: typeBoolean, def: "false", internal: true, bind: func(s *Broker) any { return &s.Strict },
		doc: "Whether clients meet Kafka's races in every run, such as a new topic that is still unknown. This is the strict mode, for tests."},
	{name: "process.roles", typ: typeList, null: true, checkIfNew: listOf("broker", "controller"),
		doc: "Has no effect: every broker is also a controller."},
	{name: "producer.id.expiration.check.interval.ms", typ: typeInt, def: "600000", internal: true, check: atLeast(1),
		bind: func(s *Broker) any { return &s.ProducerIDChecks }, doc: "How often the broker looks for idle producers to forget."},
	{name: "producer.id.expiration.ms", typ: typeInt, def: "86400000", dynamic: true, check: atLeast(1),
		bind: func(s *Broker) any { return &s.producerIDExpiration }, doc: "How long a partition remembers a producer that does not write."},
	{name: "queued.max.request.bytes", typ: typeLong, def: "536870912", bind: func(s *Broker) any { return &s.QueuedMaxBytes },
		doc: "The maximum size of all requests above 64 KiB together. Further ones wait. If none proceeds for 5 s, the broker closes " +
			"the connection whose request has been arriving for the longest time. 0 or -1 means unlimited, which is Kafka's default."},
	{name: "quota.window.num", typ: typeInt, def: "11", check: atLeast(1), bind: func(s *Broker) any { return &s.quotaSamples },
		doc: "Over how many samples the rates of client quotas are measured."},
	{name: "quota.window.size.seconds", typ: typeInt, def: "1", check: atLeast(1),
		bind: func(s *Broker) any { return &s.quotaSampleSeconds }, doc: "How long each of these samples is."},
	{name: "replica.lag.time.max.ms", typ: typeLong, def: "30000", check: atLeast(1), bind: func(s *Broker) any { return &s.ReplicaLagMax },
		doc: "How long a replica can lag and still count as in sync. " +
			"A broker that does not respond is out of sync after one second, whatever this setting says."},
	{name: "replica.selector.class", typ: typeString, null: true, bind: func(s *Broker) any { return &s.replicaSelector },
		doc: "If this is " + rackAwareSelector + ", consumers with client.rack read from a replica in their rack."},
	{name: "request.timeout.ms", typ: typeInt, def: "30000",
		doc: "Has no effect: each kind of request between brokers has a timeout of its own."},
	{name: "socket.receive.buffer.bytes", typ: typeInt, def: "102400",
		doc: "Has no effect: the operating system sizes this buffer, unless the container has less than 1 GiB of memory."},
	{name: "socket.request.max.bytes", typ: typeInt, def: "104857600", check: atLeast(1),
		bind: func(s *Broker) any { return &s.RequestMaxBytes },
		doc:  "The maximum size of a request. After a larger one, the broker closes the connection."},
	{name: "socket.send.buffer.bytes", typ: typeInt, def: "102400",
		doc: "Has no effect: the operating system sizes this buffer, unless the container has less than 1 GiB of memory."},
	{name: "super.users", typ: typeString, null: true, bind: func(s *Broker) any { return &s.SuperUsers },
		doc: "Users who can do everything, as User:NAME. Semicolons separate them."},
	{name: "transaction.abort.timed.out.transaction.cleanup.interval.ms", typ: typeInt, def: "1000", check: atLeast(1),
		doc: "Has no effect: the coordinator aborts a transaction as soon as it has timed out."},
	{name: "transaction.max.timeout.ms", typ: typeInt, def: "900000", check: atLeast(1),
		bind: func(s *Broker) any { return &s.TxnMaxTimeout }, doc: "The longest transaction timeout that a producer can request."},
	{name: "transaction.partition.verification.enable", typ: typeBoolean, def: "true", dynamic: true,
		bind: func(s *Broker) any { return &s.TxnVerification },
		doc: "Whether a partition verifies a transaction with the coordinator before it stores the first record (KIP-890). " +
			"Even with false, the broker verifies the offsets that a transaction commits, and the records of Produce v12 and later."},
	{name: "transaction.remove.expired.transaction.cleanup.interval.ms", typ: typeInt, def: "3600000", check: atLeast(1),
		bind: func(s *Broker) any { return &s.TxnRemoveInterval },
		doc:  "How often the coordinator looks for expired transactional ids."},
	{name: "transaction.state.log.min.isr", typ: typeInt, def: "2", check: atLeast(1), bind: func(s *Broker) any { return &s.TxnMinISR },
		doc: "min.insync.replicas of __transaction_state."},
	{name: "transaction.state.log.num.partitions", typ: typeInt, def: "50", check: atLeast(1),
		bind: func(s *Broker) any { return &s.TxnPartitions },
		doc:  "The number of partitions of __transaction_state. It has no effect after the topic was created."},
	{name: "transaction.state.log.replication.factor", typ: typeShort, def: "3", check: atLeast(1),
		bind: func(s *Broker) any { return &s.TxnReplication },
		doc:  "The number of replicas of __transaction_state. If it is not set, the topic gets at most one for each broker."},
	{name: "transaction.state.log.segment.bytes", typ: typeInt, def: "104857600", check: atLeast(1),
		bind: func(s *Broker) any { return &s.TxnSegmentBytes }, doc: "segment.bytes of __transaction_state."},
	{name: "transactional.id.expiration.ms", typ: typeInt, def: "604800000", check: atLeast(1),
		bind: func(s *Broker) any { return &s.TxnIDExpiration }, doc: "How long an unused transactional id is kept."},
	{name: "unclean.leader.election.enable", typ: typeBoolean, def: "false", dynamic: true,
		doc: "The default of unclean.leader.election.enable for topics."},
}))
