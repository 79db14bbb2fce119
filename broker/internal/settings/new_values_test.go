package settings

import (
	"cmp"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/replication/cluster"
)

var recordFrom = flag.String("kafka", "", "host:port of a Kafka from tools/kafka/up.sh, with a topic t, to record "+acceptedFile)

// acceptedFile lists, for each setting that a request can change, the edge values that Apache Kafka 4.4.0 accepts.
const acceptedFile = "testdata/accepted-kafka-4.4.0.txt"

var wholeNumbers = []string{"$", "", "0", "1", "-1", "-2", "-3", "2", "7", "+5", "007", "0x10", "1_000", "1e3", "1.0", "5L",
	" 5 ", "\u00a05", "32768", "2147483647", "2147483648", "9223372036854775807", "9223372036854775808"}

// edgeValues holds the values to try for each type. $ stands for a valid value of the setting, and ^ for that in upper case.
var edgeValues = map[kmsg.ConfigType][]string{
	typeInt: wholeNumbers, typeLong: wholeNumbers,
	typeBoolean: {"", "true", "FALSE", " true ", "1", "t", "yes", "true\u00a0"},
	typeDouble: {"", "0", "1", "-1", "2", ".5", "1.", "5e-1", "0.5d", "0.5F", "0x1p-1", "0x.8", "0x_1p-1", "1_0", "NaN", "nan", "+NaN",
		"Infinity", "-Infinity", "inf", "1e999", "1e-999", "0,5"},
	typeList:   {"", ",", "$", "$,", ",$", "$,,$", "$,$", " $ , $ ", "$\u00a0", "^", "[$]", "x"},
	typeString: {"", "$", " $ ", "$\u00a0", "^", "x"},
}

// ownValues holds further values for the settings with a syntax of their own. The first one is valid.
var ownValues = map[string][]string{
	"follower.replication.throttled.replicas": {"0:1", "*", "*,", "*,*", ":", "0:", ":1", "0:1:2"},
	"leader.replication.throttled.replicas":   {"0:1", "*", "*,", "*,*", ":", "0:", ":1", "0:1:2"},
	"max.connections.per.ip.overrides": {"127.0.0.1:5", "a:-1", "a b:1", "a:1, b : 2", "[::1]:5", "::1:5", "a:2147483648",
		":5", "a/8:1"},
	"share.auto.offset.reset": {"earliest", "none", "by_duration", "by_duration:", "by_duration:pt1h", "by_duration:P1W", "by_duration:PT-1H",
		"by_duration:-PT-1H", "by_duration:PT0S", "by_duration:P1DT", "by_duration:PT1.5H", "by_duration:PT1,5S", "by_duration: PT1H"},
	"ssl.enabled.protocols": {"TLSv1.3"},
}

// An edgeCase holds the values to try for one setting of one resource.
type edgeCase struct {
	scope  string
	target cluster.Resource
	name   string
	values []string
}

func edgeCases[S any](table keyTable[S], scope string, target cluster.Resource) (cases []edgeCase) {
	for _, k := range table.keys {
		if target.Type == cluster.BrokerResource && !k.dynamic || k.sensitive {
			continue
		}
		values, valid := slices.Clone(ownValues[k.name]), cmp.Or(k.def, "a")
		if len(values) > 0 {
			valid = values[0]
		}
		for _, pattern := range edgeValues[k.typ] {
			if value := strings.NewReplacer("$", valid, "^", strings.ToUpper(valid)).Replace(pattern); !slices.Contains(values, value) {
				values = append(values, value)
			}
		}
		cases = append(cases, edgeCase{scope, target, k.name, values})
	}
	return cases
}

// knownDifference reports whether the manual states that oncelog and Kafka judge this value differently.
func (c edgeCase) knownDifference(value string) bool {
	switch c.name {
	case "min.insync.replicas":
		return c.scope == "broker"
	case "min.cleanable.dirty.ratio", "log.cleaner.min.cleanable.ratio":
		return strings.HasSuffix(value, "NaN")
	case "log.flush.interval.ms":
		return strings.HasPrefix(value, "-")
	case "max.connections.per.ip.overrides":
		return value == "a:-1" || value == ":5"
	}
	return false
}

// A request can set exactly those edge values that Kafka accepts.
func TestEdgeValuesAreJudgedAsByKafka(t *testing.T) {
	cases := slices.Concat(
		edgeCases(topicKeys, "topic", cluster.Resource{Type: cluster.TopicResource, Name: "t"}),
		edgeCases(groupKeys, "group", cluster.Resource{Type: cluster.GroupResource, Name: "g"}),
		edgeCases(brokerKeys, "broker", cluster.Resource{Type: cluster.BrokerResource, Name: "1"}),
		edgeCases(brokerKeys, "cluster", cluster.Resource{Type: cluster.BrokerResource}))
	if *recordFrom != "" {
		recordAccepted(t, cases)
	}
	recorded, err := os.ReadFile(acceptedFile)
	if err != nil {
		t.Fatal(err)
	}
	accepted := map[string]string{}
	for line := range strings.Lines(string(recorded)) {
		setting, values, _ := strings.Cut(line, ":")
		accepted[setting] = values
	}
	s := mustSettings(t, nil)
	rules := Rules{Current: func() *Broker { return s }}
	for _, c := range cases {
		byKafka, ok := accepted[c.scope+" "+c.name]
		if !ok {
			t.Errorf("%s %s is not in %s; record it with -kafka", c.scope, c.name, acceptedFile)
		}
		for _, value := range c.values {
			want := kerr.InvalidConfig.Code
			if slices.Contains(strings.Split(strings.TrimSuffix(byKafka, "\n"), "\t"), strconv.QuoteToASCII(value)) {
				want = 0
			} else if c.target.Type == cluster.BrokerResource {
				want = kerr.InvalidRequest.Code
			}
			values := map[string]string{c.name: value}
			err := cmp.Or(s.CheckRequested(c.target, values, nil), rules.Validate(c.target, values))
			if protocol.Code(err) != want && !c.knownDifference(value) {
				t.Errorf("%s %s=%+q: %v, want code %d", c.scope, c.name, value, err, want)
			}
		}
	}
}

// recordAccepted lets Kafka validate each value, and writes acceptedFile.
func recordAccepted(t *testing.T, cases []edgeCase) {
	client, err := kgo.NewClient(kgo.SeedBrokers(*recordFrom))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	var out strings.Builder
	for _, c := range cases {
		fmt.Fprintf(&out, "%s %s:", c.scope, c.name)
		for _, value := range c.values {
			req := kmsg.NewPtrIncrementalAlterConfigsRequest()
			req.ValidateOnly = true
			req.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
				ResourceType: kmsg.ConfigResourceType(c.target.Type), ResourceName: c.target.Name,
				Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: c.name, Value: &value}},
			}}
			resp, err := req.RequestWith(t.Context(), client)
			if err != nil {
				t.Fatal(err)
			}
			switch code := resp.Resources[0].ErrorCode; code {
			case 0:
				fmt.Fprintf(&out, "\t%+q", value)
			case kerr.InvalidConfig.Code, kerr.InvalidRequest.Code:
			default:
				t.Errorf("%s %s=%+q: %v", c.scope, c.name, value, kerr.ErrorForCode(code))
			}
		}
		out.WriteString("\n")
	}
	if err := os.WriteFile(acceptedFile, []byte(out.String()), 0o644); err != nil {
		t.Fatal(err)
	}
}

// The verdicts are those of KafkaConfig in Kafka 4.4.0. An invalid value causes a warning.
func TestPropertiesAreJudgedAsByKafka(t *testing.T) {
	for property, valid := range map[string]bool{
		"listeners=PLAINTEXT://a:1,": false, "advertised.listeners=,PLAINTEXT://a:1": false, "log.dirs=/a,": false,
		"log.cleanup.policy=delete,": false, "log.cleanup.policy=delete,delete": true, "ssl.cipher.suites=": true,
		"process.roles=x": false, "process.roles=BROKER,CONTROLLER": false, "process.roles=broker,controller": true,
		"num.replica.fetchers=0": false, "num.io.threads=32768": true, "num.partitions=\u00a05": false, "broker.rack=a\u00a0": true,
		"log.cleaner.io.buffer.load.factor=inf": false, "log.cleaner.io.buffer.load.factor=0.5d": true,
		"max.connections.per.ip.overrides=[::1]:5": false, "group.consumer.assignors=uniform,uniform": true,
	} {
		name, value, _ := strings.Cut(property, "=")
		var warnings strings.Builder
		mustSettings(t, map[string]string{name: value}).Warn(slog.New(slog.NewTextHandler(&warnings, nil)), nil)
		if (warnings.Len() == 0) != valid {
			t.Errorf("%+q: %q, want valid = %v", property, warnings.String(), valid)
		}
	}
}

// Stored values that Kafka refuses keep their effect, and do not prevent other changes.
func TestStoredValuesKeepTheirEffect(t *testing.T) {
	dynamic := map[string]string{
		"log.cleanup.policy": "compact,", "num.replica.fetchers": "0", "ssl.keystore.type": "PEM",
		"leader.replication.throttled.rate": "fast", "group.coordinator.rebalance.protocols": "classic",
	}
	valid, err := mustSettings(t, nil).NearestValid(dynamic)
	if err != nil {
		t.Fatal(err)
	}
	s, err := New(nil, valid, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	if !s.AllowsConsumerProtocol() {
		t.Error("a stored value of a static setting has an effect")
	}
	topic := map[string]string{
		"cleanup.policy": ",compact", "min.cleanable.dirty.ratio": "0x_1p-2", "leader.replication.throttled.replicas": ":",
	}
	if got, err := ForTopic(nil, s); err != nil || !got.Compacted() {
		t.Errorf("a topic without configs: %+v, %v", got, err)
	}
	if got, err := ForTopic(topic, mustSettings(t, nil)); err != nil || !got.Compacted() || got.Log.MinCleanableRatio != 0.25 {
		t.Errorf("the topic: %+v, %v", got, err)
	}
	group := map[string]string{"share.auto.offset.reset": "earliest\u00a0"}
	if got := ForGroup(group, s).OffsetReset; got != "earliest" {
		t.Errorf("the group begins at %q", got)
	}
	rules := Rules{Current: func() *Broker { return s }}
	for kind, stored := range map[cluster.ResourceType]map[string]string{
		cluster.TopicResource: topic, cluster.GroupResource: group, cluster.BrokerResource: dynamic,
	} {
		target := cluster.Resource{Type: kind}
		if err := cmp.Or(s.CheckRequested(target, stored, stored), rules.Validate(target, stored)); err != nil {
			t.Errorf("%v: %v", stored, err)
		}
		for name, value := range stored {
			if s.CheckRequested(target, map[string]string{name: value}, nil) == nil {
				t.Errorf("%s=%+q is accepted as a new value", name, value)
			}
			inFixture := map[string]string{name: Requestable(name, value)}
			if err := s.CheckRequested(target, inFixture, nil); err != nil && kind != cluster.BrokerResource {
				t.Errorf("%s=%+q in a fixture: %v", name, value, err)
			}
		}
	}
}

func TestOverridesMayHaveSpaces(t *testing.T) {
	s := mustSettings(t, map[string]string{"max.connections.per.ip.overrides": "10.0.0.1:1, 10.0.0.2 : 2"})
	if got := s.ConnectionsFor("10.0.0.2"); got != 2 {
		t.Errorf("%d connections, want 2", got)
	}
}
