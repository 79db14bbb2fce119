package settings

import (
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestReadPropertiesTakesValuesAsTheyStand(t *testing.T) {
	got, err := ReadProperties(strings.NewReader(strings.Join([]string{
		"# a comment",
		"node.id=1",
		"node.id = 7",
		"ssl.key.password=${file:/etc/secret:pw}",
		"log.dirs=${HOME}/logs",
		"listeners=PLAINTEXT://a:1,\\",
		"   OTHER://b:2",
		"broker.rack:r\\u00e9",
	}, "\n")))
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]string{
		"node.id": "7", "ssl.key.password": "${file:/etc/secret:pw}", "log.dirs": "${HOME}/logs",
		"listeners": "PLAINTEXT://a:1,OTHER://b:2", "broker.rack": "r\u00e9",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestEnvPropertiesFollowTheContainerImageRule(t *testing.T) {
	got := EnvProperties([]string{
		"KAFKA_NODE_ID=3", "KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://x:1=2", "KAFKA_A__B___C_D=v", "KAFKA_OPTS=-Xmx1G", "KAFKA_HEAP_OPTS=1",
		"HOME=/root", "KAFKA_=x",
	})
	want := map[string]string{"node.id": "3", "advertised.listeners": "PLAINTEXT://x:1=2", "a_b-c.d": "v"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestUnknownNamesAreExplained(t *testing.T) {
	got := withSuggestions([]string{"num.partitons", "rest.bootstrap.servers"})
	if want := []string{"num.partitons (did you mean num.partitions?)", "rest.bootstrap.servers"}; !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}

func mustSettings(t *testing.T, static map[string]string) *Broker {
	t.Helper()
	s, err := New(static, nil, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestEveryKeyHasADefaultThatParses(t *testing.T) {
	s := mustSettings(t, nil)
	if s.NodeID != 1 || s.OffsetsPartitions != 50 || s.ConnectionsMaxIdle != 10*time.Minute {
		t.Errorf("defaults: node %d, offsets partitions %d, idle %v", s.NodeID, s.OffsetsPartitions, s.ConnectionsMaxIdle)
	}
	for _, k := range brokerKeys.keys {
		if k.doc == "" || k.null && k.def != "" {
			t.Errorf("%s: doc %q, null %v, default %q", k.name, k.doc, k.null, k.def)
		}
	}
	for _, k := range topicKeys.keys {
		for _, synonym := range k.synonyms {
			b := brokerKeys.byName[synonym.name]
			if b == nil {
				t.Errorf("%s: no broker setting %s", k.name, synonym.name)
				continue
			}
			if !b.null && synonym.convert(b.def) != k.def {
				t.Errorf("%s has default %s, %s has %s", k.name, k.def, b.name, b.def)
			}
		}
	}
}

func TestStrongestSynonymWins(t *testing.T) {
	s := mustSettings(t, map[string]string{"log.retention.hours": "2", "log.retention.minutes": "5"})
	got, err := ForTopic(nil, s)
	if err != nil || got.retention != 5*time.Minute {
		t.Errorf("retention %v, %v; want 5m", got.retention, err)
	}
	got, err = ForTopic(map[string]string{"retention.ms": "-1"}, s)
	if err != nil || got.retention >= 0 {
		t.Errorf("retention %v, %v; want unlimited", got.retention, err)
	}
}

// CheckTopic accepts and rejects the same topic configs as CreateTopics of Apache Kafka 4.3.1, with the same messages.
func TestTopicConfigsAreJudgedAsByKafka(t *testing.T) {
	s := mustSettings(t, nil)
	for _, c := range []struct{ configs, want string }{
		{"nope=1", "Unknown topic config name: nope"},
		{"segment.bytes=-5", "Invalid value -5 for configuration segment.bytes: Value must be at least 1048576"},
		{"segment.bytes=abc", "Invalid value abc for configuration segment.bytes: Not a number of type INT"},
		{"segment.bytes= 2000000 ", ""},
		{"internal.segment.bytes=100", ""},
		{"cleanup.policy=", ""},
		{"cleanup.policy=foo", "Invalid value foo for configuration cleanup.policy: String must be one of: compact, delete"},
		{"cleanup.policy=compact,delete", ""},
		{"compression.type=none", "Invalid value none for configuration compression.type: String must be one of: uncompressed, " +
			"zstd, lz4, snappy, gzip, producer"},
		{"min.insync.replicas=0", "Invalid value 0 for configuration min.insync.replicas: Value must be at least 1"},
		{"retention.ms=-2", "Invalid value -2 for configuration retention.ms: Value must be at least -1"},
		{"retention.bytes=-5", ""},
		{"min.compaction.lag.ms=10;max.compaction.lag.ms=5",
			"conflict topic config setting min.compaction.lag.ms (10) > max.compaction.lag.ms (5)"},
		{"preallocate=maybe", "Invalid value maybe for configuration preallocate: Expected value to be either true or false"},
		{"preallocate=TRUE", ""},
		{"message.timestamp.type=x",
			"Invalid value x for configuration message.timestamp.type: String must be one of: CreateTime, LogAppendTime"},
		{"leader.replication.throttled.replicas=*", ""},
		{"leader.replication.throttled.replicas=0:1,1:2", ""},
		{"compression.gzip.level=0", "Invalid value 0 for configuration compression.gzip.level: Value must be between 1 and 9 or equal to -1"},
		{"compression.lz4.level=99", "Invalid value 99 for configuration compression.lz4.level: Value must be no more than 17"},
		{"remote.storage.enable=true",
			"Tiered Storage functionality is disabled in the broker. Topic cannot be configured with remote log storage."},
		{"retention.ms=99999999999999999999", "Invalid value 99999999999999999999 for configuration retention.ms: Not a number of type LONG"},
	} {
		configs := map[string]string{}
		for pair := range strings.SplitSeq(c.configs, ";") {
			name, value, _ := strings.Cut(pair, "=")
			configs[name] = value
		}
		got := ""
		if err := CheckTopic(configs, s); err != nil {
			got = err.Error()
		}
		if got != c.want {
			t.Errorf("%s: %q, want %q", c.configs, got, c.want)
		}
	}
}

// The error for an invalid setting quotes only the start of a long value, and a value of more than 32767 bytes, too
// long for a response, is rejected.
func TestLongValues(t *testing.T) {
	k := topicKeys.byName["retention.ms"]
	_, err := k.parse(strings.Repeat("x", 30_000))
	if err == nil || len(err.Error()) > maxShown+200 || !strings.HasSuffix(err.Error(), "Not a number of type LONG") {
		t.Errorf("wrong value: %.100v", err)
	}
	for _, size := range []int{math.MaxInt16, math.MaxInt16 + 1} {
		if _, err := brokerKeys.byName["super.users"].parse(strings.Repeat("x", size)); (err != nil) != (size > math.MaxInt16) {
			t.Errorf("%d bytes: %.100v", size, err)
		}
	}
}

func TestListenerPlans(t *testing.T) {
	for name, c := range map[string]struct {
		static     map[string]string
		listen     []string
		advertised []string
		err        string
	}{
		"loopback by default": {nil, []string{"localhost:9092"}, nil, ""},
		"the controller of a compose file is passed over": {
			map[string]string{
				"listeners": "PLAINTEXT://:9092,CONTROLLER://:9093", "controller.listener.names": "CONTROLLER",
				"listener.security.protocol.map": "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT",
			},
			[]string{":9092"}, nil, ""},
		"listeners with names of their own": {
			map[string]string{
				"listeners": "IN://[::1]:1,OUT://h:2", "listener.security.protocol.map": "IN:PLAINTEXT,OUT:PLAINTEXT",
				"advertised.listeners": "OUT://example:99",
			},
			[]string{"[::1]:1", "h:2"}, []string{"example:99"}, ""},
		"a port alone can be advertised": {map[string]string{"listeners": "PLAINTEXT://h:1", "advertised.listeners": "PLAINTEXT://:9092"},
			[]string{"h:1"}, []string{":9092"}, ""},
		"a wildcard cannot be advertised": {map[string]string{"advertised.listeners": "PLAINTEXT://0.0.0.0:9092"}, nil, nil,
			"clients cannot connect to"},
		"listeners with TLS and logins": {map[string]string{"listeners": "SSL://h:1,SASL_SSL://h:2"}, []string{"h:1", "h:2"}, nil, ""},
		"a listener without a protocol": {map[string]string{"listeners": "IN://h:1"}, nil, nil, "set the security protocol of IN"},
		"an address of no listener": {map[string]string{"advertised.listeners": "OUT://example:99"}, nil, nil,
			"has the name of no listener"},
		"a bad port": {map[string]string{"listeners": "PLAINTEXT://h:70000"}, nil, nil, "port"},
	} {
		plan, err := mustSettings(t, c.static).Plan()
		if c.err != "" {
			if err == nil || !strings.Contains(err.Error(), c.err) {
				t.Errorf("%s: error %v, want %q", name, err, c.err)
			}
			continue
		}
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
		var listen, advertised []string
		for _, l := range plan.Listen {
			listen = append(listen, l.Address())
		}
		for _, l := range plan.Advertised {
			advertised = append(advertised, l.Address())
		}
		if !slices.Equal(listen, c.listen) || !slices.Equal(advertised, c.advertised) {
			t.Errorf("%s: listen %q advertised %q", name, listen, advertised)
		}
	}
}
