package explain

import (
	"cmp"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/library"
	"github.com/oncelog/oncelog/internal/manual"
	"github.com/oncelog/oncelog/protocol/connfail"
	"github.com/oncelog/oncelog/protocol/event"
)

// A verdict is the cause and the advice for a rejection, regardless of any history. The advice names the settings that can cause it.
type verdict struct {
	cause Cause  // for programs; empty for Kafka's description of the error code
	text  string // for people; empty if the cause is clear enough
	do    string
	final bool // no retry can succeed, so the client does not recover by itself
}

const (
	ownInstanceID    = "If both must run, give each its own group.instance.id"
	readAgain        = "Records since the last commit may be read again"
	pollSooner       = library.PollSooner
	longerSession    = library.RaiseSessionTimeout + " (with the new consumer protocol: group.consumer.session.timeout.ms of the broker)"
	missedHeartbeats = "If a running consumer missed its session timeout, keep heartbeat.interval.ms below a third of it, " +
		"and do not let work or a pause block the heartbeats, or " + longerSession
	newProducer = "create a new producer, unless a newer instance has replaced this one. " +
		"If both must run, give each its own transactional.id. If the transaction took too long, raise transaction.timeout.ms"
	classicProtocol  = "set group.protocol=classic and remove any group.remote.assignor"
	checkLogin       = "check the user and the password or token (sasl.jaas.config). The user must exist for the client's SASL mechanism"
	negotiateVersion = library.NoFixedVersion + ". Otherwise compare the client with the versions in " + manual.URL + "reference/apis.md"
)

// verdicts has the verdicts that follow from an error code alone.
var verdicts = map[*kerr.Error]verdict{
	// Connections and logins
	kerr.IllegalSaslState: {
		text: "the listener did not expect this step of a login", final: true,
		do: "if the listener has no logins, turn off SASL in the client (security.protocol)",
	},
	kerr.UnsupportedSaslMechanism: {
		text: "the listener does not offer this SASL mechanism", final: true,
		do: "set sasl.mechanism of the client to one of the broker's sasl.enabled.mechanisms",
	},
	kerr.SaslAuthenticationFailed: {text: "the broker does not accept these credentials", do: checkLogin, final: true},
	kerr.UnsupportedVersion:       {cause: "a version that is not served", do: negotiateVersion},
	kerr.RebootstrapRequired: {
		text: "the client expected another broker or cluster at this address",
		do:   "nothing, if the broker was replaced. Otherwise give each broker its own address in advertised.listeners",
	},

	// Topics
	kerr.UnknownTopicOrPartition: {
		cause: "no such topic or partition",
		do: "check the name and the partition, or create the topic: oncelog topic create NAME. Automatic creation needs " +
			"auto.create.topics.enable in the broker, and a client that asks for it (allow.auto.create.topics)",
	},
	kerr.UnknownTopicID: {
		cause: "the topic was deleted, or made again", text: "no topic has this id: it was deleted, or is not known here yet",
		do: "if the topic was created again, restart the client, unless it finds the new topic by itself",
	},
	kerr.TopicAlreadyExists: {text: "the topic exists already", do: "nothing, if the program only makes sure that the topic exists"},
	kerr.InvalidReplicationFactor: {
		text: "the cluster cannot provide this number of replicas", final: true,
		do: "set the topic's replication.factor, or default.replication.factor of the broker, to between 1 and the number of brokers. " +
			"oncelog dev --brokers 3 starts three",
	},
	kerr.TopicDeletionDisabled: {text: "the broker does not delete topics", do: "to allow it, set delete.topic.enable=true in the broker"},
	kerr.ThrottlingQuotaExceeded: {
		cause: "too many changes of topics in a short time",
		do:    "wait and retry, as most clients do. To allow more, raise controller_mutation_rate of the client's quota",
	},

	// Writes
	kerr.MessageTooLarge: {
		cause: "batch too large", final: true,
		do: "raise max.message.bytes of the topic, or send smaller records. If the batch has several records, lower batch.size",
	},
	kerr.RecordListTooLarge: {
		cause: "batch larger than a segment", final: true,
		do: "raise segment.bytes of the topic. If the batch has several records, you can lower batch.size instead",
	},
	kerr.CorruptMessage: {
		cause: "corrupt batch",
		do:    "find out what changes bytes between the client and the broker: a proxy, bad memory, or a client that builds batches itself",
	},
	kerr.InvalidTimestamp: {
		cause: "timestamp out of bounds", final: true,
		do: "correct the client's clock, or the timestamp of the record, which is in milliseconds. " +
			"If it is right, raise message.timestamp.before.max.ms or message.timestamp.after.max.ms of the topic",
	},
	kerr.InvalidRecord: {
		cause: "a record that the topic does not take", text: "the topic does not accept this record", final: true,
		do: "if the topic has cleanup.policy=compact, give each record a key. Otherwise the client builds invalid batches",
	},
	kerr.UnsupportedCompressionType: {
		text: "this version of the request does not allow zstd", final: true,
		do: "choose another compression.type, or let the client use the protocol of Kafka 2.1 or later",
	},
	kerr.InvalidRequiredAcks: {
		cause: "acks that mean nothing", text: "acks has an invalid value", do: "set acks to all, 1 or 0", final: true,
	},
	kerr.NotEnoughReplicas: {
		cause: "too few replicas in sync",
		do: "if brokers are down, restart them: a retry succeeds only when enough replicas have caught up. " +
			"With a lower min.insync.replicas, one more failure can lose records",
	},
	kerr.NotLeaderForPartition: {
		cause: "another broker leads", text: "this broker is not the leader of the partition",
		do: findsLeader + ". If it never finds the leader, check that each broker has its own address in advertised.listeners",
	},
	kerr.FencedLeaderEpoch: {cause: "the client knows an older leader", text: "the request has an older leader epoch", do: findsLeader},
	kerr.KafkaStorageError: {
		cause: "the disk failed", text: "the broker cannot use the partition's files",
		do: "check the broker's log, and the disk of log.dirs",
	},

	// Transactions, if their history does not show more
	kerr.InvalidTransactionTimeout: {
		text: "the transaction timeout is out of bounds", final: true,
		do: "keep the timeout between 1 and transaction.max.timeout.ms of the broker. If it is above that, raise the limit, or " +
			library.LowerTransactionTimeout,
	},
	kerr.ProducerFenced: {text: "the producer is fenced", do: newProducer, final: true},
	kerr.TransactionalIDAuthorizationFailed: {
		cause: "transactional records without a transactional id", do: "send the transactional id in the request",
	},

	// Joins
	kerr.InvalidGroupID: {text: "the group id is empty or too long", do: "set group.id to a name of 1 to 32,767 bytes", final: true},
	kerr.InvalidSessionTimeout: {
		cause: "session timeout out of bounds", final: true,
		do: "if the timeout is below group.min.session.timeout.ms of the broker, " + library.RaiseSessionTimeout +
			". If it is above group.max.session.timeout.ms, lower it, and keep heartbeat.interval.ms below a third of it",
	},
	kerr.InconsistentGroupProtocol: {
		text: "the consumer has no protocol in common with the group", final: true,
		do: "if it is another application, give it its own group.id. " +
			"Otherwise give all members the same group protocol, and a common partition.assignment.strategy",
	},
	kerr.UnsupportedAssignor: {
		text: "the broker does not have this assignor", final: true,
		do: "remove group.remote.assignor, or set it to one of the broker's group.consumer.assignors",
	},
	kerr.GroupMaxSizeReached: {
		text: "the group is full", final: true,
		do: "run fewer members. If their number is the limit, raise group.max.size of the broker " +
			"(for the other kinds of groups: group.consumer.max.size or group.share.max.size)",
	},
	kerr.GroupIDNotFound: {
		text: "no group of this kind has this id", do: "check group.id: oncelog group list shows the groups",
	},
	kerr.InvalidRegularExpression: {
		text: "the broker cannot use this pattern", final: true,
		do: "write it in the syntax of RE2, which has no lookahead. With group.protocol=classic, a consumer matches its pattern itself",
	},
	kerr.FencedInstanceID: {
		cause: "another member has its group.instance.id", final: true,
		do: "stop this consumer if the other one replaces it. " + ownInstanceID,
	},
	kerr.UnreleasedInstanceID: {
		cause: "another member still has its group.instance.id", final: true,
		do: "close the older consumer. If it is gone, wait until its session ends (group.consumer.session.timeout.ms). " + ownInstanceID,
	},
	kerr.FencedMemberEpoch: {
		cause: "an older member epoch",
		do:    "nothing, if it happens once: the client gives up its partitions and joins again. " + readAgain,
	},

	// Commits
	kerr.UnknownMemberID: {
		cause: "no member of the group any more", text: "the consumer is not a member of the group any more",
		do: "if the work between two polls took too long, " + pollSooner, // adviceAfter is more precise
	},
	kerr.IllegalGeneration: {
		cause: "a member of an older generation",
		do:    "clients join again automatically. " + readAgain,
	},
	kerr.StaleMemberEpoch: {
		cause: "a commit with an older member epoch",
		do: "commit again with the newest epoch, as clients do automatically, if this member still has the partition. " +
			"Otherwise another member reads the records since the last commit again",
	},
	kerr.RebalanceInProgress: {
		cause: "the group rebalances",
		do:    "join the group again, then commit if this member still has the partition. Otherwise another member reads its records again",
	},
	kerr.OffsetMetadataTooLarge: {
		text: "the metadata of the commit is too long", final: true,
		do: "commit shorter metadata, or raise offset.metadata.max.bytes of the broker",
	},
	kerr.InvalidCommitOffsetSize: {
		text: "the commit does not fit into one batch", final: true,
		do: "commit fewer partitions or shorter metadata in one request, or raise max.message.bytes of the topic __consumer_offsets",
	},

	// Reads
	kerr.OffsetOutOfRange: {
		cause: "nothing is stored at that offset",
		do: "check auto.offset.reset: the consumer continues at the oldest or the newest record, or fails. " +
			"If retention has deleted unread records, raise retention.ms or retention.bytes of the topic",
	},
	kerr.InvalidRecordState:   {cause: "the worker no longer has the record", do: workFaster},
	kerr.ShareSessionNotFound: {cause: "the share session has ended", do: "begin another session, as clients do automatically"},
	kerr.ShareSessionLimitReached: {
		text: "the broker has too many share sessions", do: "run fewer workers, or raise group.share.max.share.sessions of the broker",
	},
}

// connectionVerdicts has the verdicts for clients that cannot use their connection, by the Action of the event.
var connectionVerdicts = map[string]verdict{
	connfail.UntrustedBroker: {
		text: "the client does not accept the broker's certificate", final: true,
		do: "give the client the broker's CA (ssl.truststore.location). " +
			"If it has that, check the certificate's dates, and that it names the bootstrap hosts and those in advertised.listeners",
	},
	connfail.NoTokenKeys: {
		text: "the broker cannot get the keys of the identity provider", final: true,
		do: "check that the broker can reach the URL of these keys. In a Go test, that needs brokertest.Options{TCP: true}",
	},
	connfail.SlowHandshake: {
		text: "the TLS handshake timed out", do: "if the client is only slow, raise oncelog.first.request.max.ms of the broker",
	},
	connfail.Handshake: {
		text: "the TLS handshake failed", final: true,
		do: "if the broker has ssl.client.auth, give the client a valid certificate that the broker trusts (ssl.keystore.location). " +
			"Otherwise compare the client's TLS versions and ciphers with ssl.enabled.protocols and ssl.cipher.suites of the broker",
	},
	connfail.Version: {text: "the broker does not serve this version of the request", do: negotiateVersion, final: true},
	connfail.TooLarge: {
		text: "the request is too large", final: true,
		do: "raise the limit that is named above. If the request has several records, " +
			"you can lower max.request.size instead",
	},
	connfail.TooMany: {
		text: "the broker has reached a limit on connections",
		do:   "if the program creates a client for each task, reuse one. Otherwise raise the limit that is named above",
	},
}

// verdictOf returns the verdict for the rejection e. Its cause is always set, and its advice is empty if e alone allows none.
func verdictOf(e *event.Event) verdict {
	code := kerr.TypedErrorForCode(cmp.Or(e.RealCode, e.Code, kerr.UnknownServerError.Code))
	v := verdicts[code]
	cause := cmp.Or(v.cause, Cause(code.Description))
	if specific, ok := connectionVerdict(e); ok {
		v = specific
		if code == kerr.UnknownServerError {
			cause = Closed
		}
	} else if specific, ok := requestVerdict(e, code); ok {
		v = specific
	}
	v.cause = cause
	return v
}

// connectionVerdict returns the verdict if e reports that a client cannot use its connection, and says more than its error code.
func connectionVerdict(e *event.Event) (verdict, bool) {
	if e.Action == connfail.WrongProtocol {
		do := "set security.protocol=" + e.State + " in the client"
		if strings.HasPrefix(e.State, "SASL_") {
			do += ", with a mechanism (sasl.mechanism) and credentials (sasl.jaas.config)"
		}
		if strings.HasSuffix(e.State, "SSL") {
			do += ", and let it trust the broker's CA (ssl.truststore.location)"
		}
		return verdict{text: "the client and the listener have different security protocols", do: do, final: true}, true
	}
	v, ok := connectionVerdicts[e.Action]
	return v, ok
}

// requestVerdict returns the verdict if code has a special meaning for the request of e.
func requestVerdict(e *event.Event, code *kerr.Error) (verdict, bool) {
	// A Request event never names a member. A consumer that has left may have no member id either, but keeps its generation.
	withoutMember := e.Kind == event.Refused && e.Member == "" && e.Generation < 0
	api := kmsg.Key(e.API)
	joins := (api == kmsg.ConsumerGroupHeartbeat || api == kmsg.ShareGroupHeartbeat) && e.Generation == 0
	v := verdict{final: true}
	// Only its sequence numbers show how many records a batch has.
	hasOne, hasSeveral := e.Sequence >= 0 && e.LastSequence == e.Sequence, e.LastSequence != e.Sequence
	switch {
	case code == kerr.UnsupportedVersion && api == kmsg.ConsumerGroupHeartbeat:
		v.text = "the cluster has not enabled the new consumer protocol"
		v.do = classicProtocol + ", or upgrade the feature group.version to 1 and allow consumer in group.coordinator.rebalance.protocols"
	case code == kerr.UnsupportedVersion && api == kmsg.ShareGroupHeartbeat:
		v.text, v.do = "the cluster has not enabled share groups", "upgrade the feature share.version to 1"
	case code == kerr.CoordinatorNotAvailable && api == kmsg.FindCoordinator && e.Kind == event.Refused && e.Topic != "":
		v.text = "the coordinator's topic needs more brokers"
		v.do = "lower or remove the setting that is named above, or start more brokers: oncelog dev --brokers 3 starts three"
	case code == kerr.GroupIDNotFound && joins:
		v.text = "a group of another kind has this id"
		v.do = "choose another group.id. If it is a classic group that cannot be upgraded, stop its members, or " + classicProtocol
	case code == kerr.UnknownMemberID && api == kmsg.OffsetCommit && withoutMember:
		v.text = "the commit comes from outside the group"
		v.do = "if it assigns partitions itself, give it its own group.id. If it resets offsets, stop the members first. " +
			"If it has left the group because its work took too long, " + pollSooner
	case code == kerr.MessageTooLarge && e.Code == kerr.UnknownServerError.Code:
		v.text = "the coordinator cannot store the change in one batch"
		v.do = "raise max.message.bytes of the internal topic that is named above, or make the group, the commit or the transaction smaller"
	case code == kerr.MessageTooLarge && hasOne:
		v.do = "raise max.message.bytes of the topic, or send smaller records"
	case code == kerr.MessageTooLarge && hasSeveral:
		v.do = "lower batch.size, or raise max.message.bytes of the topic"
	case code == kerr.RecordListTooLarge && hasOne:
		v.do = "raise segment.bytes of the topic, or send smaller records"
	case code == kerr.RecordListTooLarge && hasSeveral:
		v.do = "lower batch.size, or raise segment.bytes of the topic"
	case code == kerr.InvalidRecord && e.State == "large-record":
		v.text, v.do = "a record is too large after decompression", "raise max.decompressed.message.bytes of the broker, or send smaller records"
	case code == kerr.InvalidRecord && e.State == "compacted":
		v.text, v.do = verdicts[code].text, "give each record a key: the topic has cleanup.policy=compact"
	case code == kerr.InvalidRecord && e.State == "not-compacted":
		v.text, v.do = verdicts[code].text, "correct or replace the client: it builds invalid batches"
	case code == kerr.InvalidRequest && api == kmsg.InitProducerID:
		v.text, v.do = "the producer cannot start with these values", "if transactional.id is empty, remove the setting or give it a name"
	case code == kerr.InvalidRequest && api == kmsg.ConsumerGroupHeartbeat:
		v.text = "the heartbeat has an invalid field"
		v.do = "if group.id, group.instance.id or client.rack is empty, give it a value; the last two can also be removed"
	default:
		return verdict{}, false
	}
	return v, true
}

// rejectionText returns the words for people that stand for cause, which was found for the rejection e. It returns "" if they would
// only repeat the reason of e.
func rejectionText(e *event.Event, cause Cause) string {
	if v := verdictOf(e); v.cause == cause && v.text != "" {
		return v.text
	}
	if string(cause) == e.Reason {
		return ""
	}
	return cause.text()
}
