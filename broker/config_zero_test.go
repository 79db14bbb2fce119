package broker_test

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/settings"
	"github.com/oncelog/oncelog/log/vfs"
)

const compactedEachMinute = minuteSegments + "cleanup.policy=compact "

// zeroEffects has the behavior that a value of 0 causes, and the default does not. base holds other configs of the
// topic, and broker other settings of the broker.
var zeroEffects = map[string]effect{
	"group.min.session.timeout.ms": {seen: func(w *configured) bool { return w.admitsSession(time.Second) }},
	"group.max.session.timeout.ms": {broker: "group.min.session.timeout.ms=0", seen: func(w *configured) bool {
		return !w.admitsSession(time.Minute)
	}},
	"offset.metadata.max.bytes": {seen: func(w *configured) bool { return w.commitsMetadata("") && !w.commitsMetadata("x") }},
	"max.message.bytes":         {seen: func(w *configured) bool { return w.refused(kgo.Record{}, kerr.MessageTooLarge) }},
	"message.timestamp.before.max.ms": {seen: func(w *configured) bool {
		return w.refused(kgo.Record{Timestamp: time.Now().Add(-time.Second)}, kerr.InvalidTimestamp)
	}},
	"message.timestamp.after.max.ms": {seen: func(w *configured) bool {
		return w.refused(kgo.Record{Timestamp: time.Now().Add(time.Minute)}, kerr.InvalidTimestamp)
	}},
	"retention.ms":         effectNamed("retention.ms"),
	"retention.bytes":      effectNamed("retention.bytes of nothing"),
	"index.interval.bytes": effectNamed("index.interval.bytes"),
	"delete.retention.ms":  effectNamed("delete.retention.ms"),
	"min.cleanable.dirty.ratio": {base: compactedEachMinute, seen: func(w *configured) bool {
		w.must(kgo.Record{Key: []byte("k"), Value: make([]byte, 100_000)})
		w.roll()
		time.Sleep(time.Minute) // from now on, most of the log is clean
		return w.superseded()
	}},
	"flush.ms": {seen: func(w *configured) bool {
		w.must(kgo.Record{})
		w.must(kgo.Record{})
		name := w.segments(".log")[0]
		disk := w.s.FS.(*vfs.Mem).Clone()
		disk.Crash(vfs.Lost, 0)
		kept, err := disk.Stat(name)
		return err == nil && kept.Size() > 0
	}},
}

// literalZeros lists the settings whose value reaches the code that uses it through no struct in which zero is unset.
var literalZeros = []string{
	"broker.id", "node.id", "connection.failed.authentication.delay.ms", "connections.max.idle.ms", "max.connections",
	"max.connections.per.ip", "max.incremental.fetch.session.cache.slots", "sasl.server.max.receive.size",
	"sasl.oauthbearer.clock.skew.seconds", "sasl.oauthbearer.jwks.endpoint.refresh.ms", "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms",
	"group.consumer.assignment.interval.ms", "group.share.assignment.interval.ms",
	"consumer.assignment.interval.ms", "share.assignment.interval.ms",
}

// otherZeros explains the remaining settings.
var otherZeros = map[string]string{
	"max.decompressed.message.bytes":                         "Kafka refuses it, so the broker warns and uses the default",
	"broker.session.timeout.ms":                              "only the fault proxy reads it; see TestWritesWaitAsLongAsOnKafka",
	"compression.zstd.level":                                 "zstd itself takes 0 for its default level",
	"queued.max.request.bytes":                               "see TestZeroQueuedBytesIsNoLimit",
	"group.initial.rebalance.delay.ms":                       "brokertest sets 0 for every test",
	"log.cleaner.backoff.ms":                                 "CleanerPause converts it",
	"share.coordinator.snapshot.update.records.per.snapshot": "explicit converts it",
}

func effectNamed(name string) effect {
	e := effects[slices.IndexFunc(effects, func(e effect) bool { return e.name == name })]
	return effect{base: e.base, seen: e.seen}
}

// The cases come from the tables of settings, so a new setting that accepts 0 fails until its meaning is stated above.
func TestZeroIsNotTheDefault(t *testing.T) {
	accepted := settingsThatAcceptZero(t)
	for _, name := range slices.Concat(literalZeros, slices.Collect(maps.Keys(otherZeros)), slices.Collect(maps.Keys(zeroEffects))) {
		if !slices.Contains(accepted, name) {
			t.Errorf("%s is listed, but does not accept 0", name)
		}
	}
	for _, name := range accepted {
		if slices.Contains(literalZeros, name) || otherZeros[name] != "" {
			continue
		}
		t.Run(name, func(t *testing.T) {
			e, ok := zeroEffects[name]
			if !ok {
				t.Fatal("the setting accepts 0: add what Kafka does then to zeroEffects")
			}
			e.try(t, "unset", false, nil, nil)
			if settings.IsTopicConfig(name) {
				e.try(t, "with the topic", true, pairs(name+"=0"), nil)
				return
			}
			e.broker += " " + name + "=0"
			e.try(t, "static", true, nil, nil)
		})
	}
}

// settingsThatAcceptZero returns the broker, topic and group settings for which 0 is valid and is not the default.
func settingsThatAcceptZero(t *testing.T) (names []string) {
	defaults, err := settings.New(nil, nil, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	numbers := []kmsg.ConfigType{kmsg.ConfigTypeShort, kmsg.ConfigTypeInt, kmsg.ConfigTypeLong, kmsg.ConfigTypeDouble}
	add := func(table []settings.Entry, check func(map[string]string, *settings.Broker) error) {
		for _, e := range table {
			switch {
			case !slices.Contains(numbers, e.ConfigType), e.Value != nil && *e.Value == "0":
			case strings.HasPrefix(*e.Documentation, "Has no effect"):
			case strings.HasPrefix(*e.Documentation, "The default of "): // the topic's setting stands for it
			case check(pairs(e.Name+"=0"), defaults) == nil:
				names = append(names, e.Name)
			}
		}
	}
	add(settings.DescribeTopic(nil, defaults, nil), settings.CheckTopic)
	add(settings.DescribeGroup(nil, defaults, nil), settings.CheckGroup)
	add(settings.DescribeBroker(defaults, nil), func(static map[string]string, _ *settings.Broker) error {
		_, err := settings.New(static, nil, nil, nil)
		return err
	})
	return names
}

func TestZeroQueuedBytesIsNoLimit(t *testing.T) {
	e := effect{broker: "queued.max.request.bytes=0", seen: func(w *configured) bool {
		w.c = client(w.T, w.s, kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.DisableIdempotentWrite(), kgo.RecordRetries(3))
		return w.write(kgo.Record{Value: make([]byte, 500_000)}) == nil
	}}
	e.try(t, "static", true, nil, nil)
}

// admitsSession reports whether the coordinator accepts a member with this session timeout.
func (w *configured) admitsSession(timeout time.Duration) bool {
	req := kmsg.NewPtrJoinGroupRequest()
	req.Group, req.ProtocolType, req.SessionTimeoutMillis = "g", "consumer", int32(timeout.Milliseconds())
	req.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "range"}}
	resp, err := req.RequestWith(w.Context(), w.c)
	if err != nil {
		w.Fatal(err)
	}
	if resp.ErrorCode != kerr.MemberIDRequired.Code && resp.ErrorCode != kerr.InvalidSessionTimeout.Code {
		w.Fatalf("JoinGroup: error code %d", resp.ErrorCode)
	}
	return resp.ErrorCode == kerr.MemberIDRequired.Code
}

// commitsMetadata reports whether the coordinator accepts an offset with this metadata.
func (w *configured) commitsMetadata(metadata string) bool {
	done, err := w.admin.CommitOffsets(w.Context(), "g", kadm.Offsets{"t": {0: {Topic: "t", Metadata: metadata}}})
	if err = errors.Join(err, done.Error()); err != nil && !errors.Is(err, kerr.OffsetMetadataTooLarge) {
		w.Fatal(err)
	}
	return err == nil
}
