package explain

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/connfail"
	"github.com/oncelog/oncelog/protocol/event"
)

// settingsOf has, for each error that a setting can cause, a request that gets it and the settings that the advice must name.
var settingsOf = map[*kerr.Error]struct {
	api      kmsg.Key
	settings string
}{
	kerr.IllegalSaslState:           {kmsg.SASLHandshake, "security.protocol"},
	kerr.UnsupportedSaslMechanism:   {kmsg.SASLHandshake, "sasl.mechanism sasl.enabled.mechanisms"},
	kerr.SaslAuthenticationFailed:   {kmsg.SASLAuthenticate, "sasl.jaas.config"},
	kerr.RebootstrapRequired:        {kmsg.ApiVersions, "advertised.listeners"},
	kerr.UnknownTopicOrPartition:    {kmsg.Metadata, "auto.create.topics.enable allow.auto.create.topics"},
	kerr.InvalidReplicationFactor:   {kmsg.CreateTopics, "default.replication.factor"},
	kerr.ThrottlingQuotaExceeded:    {kmsg.CreateTopics, "controller_mutation_rate"},
	kerr.TopicDeletionDisabled:      {kmsg.DeleteTopics, "delete.topic.enable"},
	kerr.MessageTooLarge:            {kmsg.Produce, "max.message.bytes batch.size"},
	kerr.RecordListTooLarge:         {kmsg.Produce, "segment.bytes"},
	kerr.InvalidTimestamp:           {kmsg.Produce, "message.timestamp.before.max.ms message.timestamp.after.max.ms"},
	kerr.InvalidRecord:              {kmsg.Produce, "cleanup.policy"},
	kerr.UnsupportedCompressionType: {kmsg.Produce, "compression.type"},
	kerr.InvalidRequiredAcks:        {kmsg.Produce, "acks"},
	kerr.NotEnoughReplicas:          {kmsg.Produce, "min.insync.replicas"},
	kerr.NotLeaderForPartition:      {kmsg.Produce, "advertised.listeners"},
	kerr.KafkaStorageError:          {kmsg.Produce, "log.dirs"},
	kerr.InvalidRequest:             {kmsg.InitProducerID, "transactional.id"},
	kerr.InvalidTransactionTimeout:  {kmsg.InitProducerID, "transaction.timeout.ms transaction.max.timeout.ms"},
	kerr.ProducerFenced:             {kmsg.EndTxn, "transactional.id transaction.timeout.ms"},
	kerr.InvalidGroupID:             {kmsg.JoinGroup, "group.id"},
	kerr.InvalidSessionTimeout:      {kmsg.JoinGroup, "group.min.session.timeout.ms group.max.session.timeout.ms"},
	kerr.InconsistentGroupProtocol:  {kmsg.JoinGroup, "partition.assignment.strategy group.id"},
	kerr.GroupMaxSizeReached:        {kmsg.JoinGroup, "group.max.size group.consumer.max.size group.share.max.size"},
	kerr.FencedInstanceID:           {kmsg.Heartbeat, "group.instance.id"},
	kerr.UnknownMemberID:            {kmsg.Heartbeat, "max.poll.interval.ms"},
	kerr.UnsupportedVersion:         {kmsg.ConsumerGroupHeartbeat, "group.protocol group.version"},
	kerr.UnsupportedAssignor:        {kmsg.ConsumerGroupHeartbeat, "group.remote.assignor group.consumer.assignors"},
	kerr.GroupIDNotFound:            {kmsg.ConsumerGroupHeartbeat, "group.id"},
	kerr.InvalidRegularExpression:   {kmsg.ConsumerGroupHeartbeat, "group.protocol"},
	kerr.UnreleasedInstanceID:       {kmsg.ConsumerGroupHeartbeat, "group.instance.id"},
	kerr.OffsetMetadataTooLarge:     {kmsg.OffsetCommit, "offset.metadata.max.bytes"},
	kerr.InvalidCommitOffsetSize:    {kmsg.OffsetCommit, "max.message.bytes"},
	kerr.UnstableOffsetCommit:       {kmsg.OffsetFetch, "transaction.timeout.ms"},
	kerr.OffsetOutOfRange:           {kmsg.Fetch, "auto.offset.reset retention.ms"},
	kerr.InvalidRecordState:         {kmsg.ShareAcknowledge, "share.record.lock.duration.ms"},
	kerr.ShareSessionLimitReached:   {kmsg.ShareFetch, "group.share.max.share.sessions"},
}

// settingsInHistory has the errors whose cause is found in the history, and the setting that the advice for a cause must name.
var settingsInHistory = map[*kerr.Error]map[Cause]string{
	kerr.InvalidProducerEpoch:     {NewerInstance: "transactional.id", TimedOut: "transaction.timeout.ms"},
	kerr.InvalidTxnState:          {TimedOut: "transaction.timeout.ms"},
	kerr.TransactionAbortable:     {TimedOut: "transaction.timeout.ms"},
	kerr.InvalidProducerIDMapping: {ExpiredID: "transactional.id.expiration.ms"},
	kerr.OutOfOrderSequenceNumber: {
		RepeatedLate: "max.in.flight.requests.per.connection", UnknownProducer: "producer.id.expiration.ms",
	},
	kerr.RequestTimedOut:              {StoredAnyway: "request.timeout.ms"},
	kerr.NotEnoughReplicasAfterAppend: {StoredAnyway: "min.insync.replicas"},
}

// withoutSetting lists the other errors, by the reason why their advice names no setting.
var withoutSetting = map[string]string{
	"it passes, and clients retry": `BrokerNotAvailable ConcurrentTransactions CoordinatorLoadInProgress CoordinatorNotAvailable
		FencedLeaderEpoch FencedMemberEpoch FetchSessionIDNotFound FetchSessionTopicIDError IllegalGeneration InconsistentTopicID
		InvalidFetchSessionEpoch
		InvalidShareSessionEpoch LeaderNotAvailable MemberIDRequired NetworkException NotController NotCoordinator OffsetNotAvailable
		OperationNotAttempted RebalanceInProgress ReplicaNotAvailable ShareSessionNotFound StaleMemberEpoch UnknownLeaderEpoch
		UnknownTopicID`,
	"the advice is the command that grants the permission": `ClusterAuthorizationFailed GroupAuthorizationFailed
		TopicAuthorizationFailed TransactionalIDAuthorizationFailed`,
	"the content of the request is the cause":   `CorruptMessage InvalidTopicException UnknownServerError`,
	"the reason names the setting or the limit": `InvalidConfig PolicyViolation`,
	"only brokers get it":                       `FencedStateEpoch InvalidFetchSize TransactionCoordinatorFenced`,
	"only administrative requests get it": `BrokerIDNotRegistered DuplicateResource ElectionNotNeeded EligibleLeadersNotAvailable
		GroupSubscribedToTopic InvalidPartitions InvalidReplicaAssignment InvalidUpdateVersion LogDirNotFound MismatchedEndpointType
		NoReassignmentInProgress NonEmptyGroup PreferredLeaderNotAvailable ResourceNotFound SecurityDisabled TopicAlreadyExists
		TransactionalIDNotFound UnacceptableCredential UnsupportedEndpointType`,
}

const moduleRoot = "../.."

// errorsOfTheBroker returns the errors that the source of the broker mentions, by their names in Go.
func errorsOfTheBroker(t *testing.T) map[string]*kerr.Error {
	known := map[string]*kerr.Error{}
	for code := int16(-1); code < 256; code++ {
		if err := kerr.TypedErrorForCode(code); err != nil {
			known[strings.ReplaceAll(err.Message, "_", "")] = err
		}
	}
	found, mention := map[string]*kerr.Error{}, regexp.MustCompile(`kerr\.([A-Z]\w+)(\(?)`)
	for dir := range strings.FieldsSeq(`protocol protocol/* log replication replication/* txn broker broker/group broker/group/*
		broker/share broker/share/* broker/internal/access broker/internal/server broker/internal/settings`) {
		files, err := filepath.Glob(filepath.Join(moduleRoot, dir, "*.go"))
		if err != nil || len(files) == 0 {
			t.Fatalf("no source in %s: %v", dir, err)
		}
		for _, file := range slices.DeleteFunc(files, func(name string) bool { return strings.HasSuffix(name, "_test.go") }) {
			source, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			for _, match := range mention.FindAllStringSubmatch(string(source), -1) {
				if name, isCall := match[1], match[2] != ""; name != "Error" && !isCall {
					found[name] = known[strings.ToUpper(name)]
				}
			}
		}
	}
	return found
}

func rejectedWith(api kmsg.Key, code *kerr.Error) event.Event {
	e := event.Of(event.Refused)
	e.Client, e.API, e.Code, e.Reason = "app", api.Int16(), code.Code, code.Description
	return e
}

func explainAlone(t *testing.T, e event.Event) Explanation {
	t.Helper()
	found := Refusals([]event.Event{e}, func(*event.Event) bool { return true }, 1)
	if len(found) != 1 {
		t.Fatalf("no explanation of: %s", &e)
	}
	return found[0]
}

func TestEachErrorOfTheBrokerNamesItsSettings(t *testing.T) {
	exempt := strings.Fields(strings.Join(slices.Collect(maps.Values(withoutSetting)), " "))
	for name, code := range errorsOfTheBroker(t) {
		for cause, setting := range settingsInHistory[code] {
			if !strings.Contains(cause.Do(), setting) {
				t.Errorf("%s: the advice for %q lacks %s", name, cause, setting)
			}
		}
		want, listed := settingsOf[code]
		if !listed {
			if settingsInHistory[code] == nil && !slices.Contains(exempt, name) {
				t.Errorf("can a setting cause %s? Add it to settingsOf or to withoutSetting", name)
			}
			continue
		}
		x := explainAlone(t, rejectedWith(want.api, code))
		for setting := range strings.FieldsSeq(want.settings) {
			if !strings.Contains(x.Do, setting) {
				t.Errorf("%s: the advice lacks %s: %s", name, setting, x.Do)
			}
		}
		if text := x.text(); strings.Count(text, code.Description) > 1 {
			t.Errorf("%s: the description is printed twice:\n%s", name, text)
		}
	}
}

// Programs compare causes, so a better text for people must not change them.
func TestVerdictsKeepTheReleasedCauses(t *testing.T) {
	for _, c := range []struct {
		api    kmsg.Key
		code   *kerr.Error
		action string
		want   string
	}{
		{kmsg.SASLHandshake, kerr.IllegalSaslState, connfail.WrongProtocol, kerr.IllegalSaslState.Description},
		{kmsg.Metadata, kerr.UnknownServerError, connfail.WrongProtocol, "the connection was closed"},
		{kmsg.Produce, kerr.UnknownServerError, connfail.Version, "the connection was closed"},
		{kmsg.JoinGroup, kerr.InconsistentGroupProtocol, "", kerr.InconsistentGroupProtocol.Description},
		{kmsg.OffsetCommit, kerr.UnknownMemberID, "", "no member of the group any more"},
		{kmsg.ConsumerGroupHeartbeat, kerr.UnsupportedVersion, "", "a version that is not served"},
	} {
		e := rejectedWith(c.api, c.code)
		e.Action, e.Reason = c.action, "a reason"
		if x := explainAlone(t, e); string(x.Cause) != c.want || strings.Contains(x.text(), c.want) {
			t.Errorf("the cause is %q, want %q and other words in the text:\n%s", x.Cause, c.want, x.text())
		}
	}
}

func TestWarningsNameASetting(t *testing.T) {
	slow, expired, zombie := event.Of(event.Group), event.Of(event.Group), rejectedWith(kmsg.Produce, kerr.InvalidProducerEpoch)
	slow.Action, slow.ClientReason = event.Leave, "consumer poll timeout has expired."
	expired.Action, zombie.TransactionalID = event.Expire, "pay"
	late := rejectedWith(kmsg.OffsetCommit, kerr.UnknownMemberID)
	join := rejectedWith(kmsg.ConsumerGroupHeartbeat, kerr.GroupIDNotFound)
	late.Generation, join.Generation = 1, 0
	for setting, e := range map[string]event.Event{
		"max.poll.interval.ms": slow, "session timeout": expired, "transactional.id": zombie,
		"transaction.timeout.ms": event.Of(event.Fence),
		"heartbeat.interval.ms":  expired,
		"between two polls":      late, "group.protocol=classic": join,
		"group.id":           rejectedWith(kmsg.OffsetCommit, kerr.UnknownMemberID),
		"session.timeout.ms": rejectedWith(kmsg.JoinGroup, kerr.InvalidSessionTimeout),
	} {
		if cause, do := Warning(&e); cause == "" || !strings.Contains(do, setting) {
			t.Errorf("%s: the warning is %q, %q; want %s", &e, cause, do, setting)
		}
	}
}

func TestWhatHealthyProgramsCauseIsNoWarning(t *testing.T) {
	left, streams, restart := event.Of(event.Group), event.Of(event.Group), event.Of(event.Fence)
	left.Action, left.ClientReason = event.Leave, "the consumer is being closed"
	streams.Action, streams.Client = event.Expire, "bank-7f-StreamThread-1-consumer"
	restart.API = kmsg.InitProducerID.Int16()
	healthy := []event.Event{
		left, streams, restart,
		rejectedWith(kmsg.CreateTopics, kerr.TopicAlreadyExists), rejectedWith(kmsg.Heartbeat, kerr.UnknownMemberID),
		rejectedWith(kmsg.OffsetCommit, kerr.RebalanceInProgress), rejectedWith(kmsg.OffsetCommit, kerr.IllegalGeneration),
		rejectedWith(kmsg.OffsetCommit, kerr.StaleMemberEpoch), rejectedWith(kmsg.DescribeGroups, kerr.GroupIDNotFound),
		rejectedWith(kmsg.ApiVersions, kerr.UnsupportedVersion), rejectedWith(kmsg.Fetch, kerr.OffsetOutOfRange),
	}
	for _, code := range errorsOfTheBroker(t) {
		if code != nil && code.Retriable {
			healthy = append(healthy, rejectedWith(kmsg.Produce, code))
		}
	}
	for _, e := range healthy {
		if cause, _ := Warning(&e); cause != "" {
			t.Errorf("%s: the warning is %q", &e, cause)
		}
	}
}
