package settings

import (
	"fmt"
	"math"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// DescribeTopic shortens an oversized value that was stored before lengths were checked, so that the other settings can
// still be described.
func TestLongStoredValueIsDescribed(t *testing.T) {
	var replicas []string
	for i := range 10_000 {
		replicas = append(replicas, fmt.Sprintf("%d:101", i))
	}
	long := strings.Join(replicas, ",")
	for _, c := range DescribeTopic(map[string]string{"leader.replication.throttled.replicas": long}, mustSettings(t, nil), nil) {
		if c.Name == "leader.replication.throttled.replicas" && (len(*c.Value) > math.MaxInt16 || !strings.HasPrefix(long, (*c.Value)[:30_000])) {
			t.Errorf("%d bytes: %.50q", len(*c.Value), *c.Value)
		}
	}
}

// DescribeConfigs for a topic without configs returns exactly what Apache Kafka 4.3.1 did, plus the 4.4.0 setting for
// dead-letter topics.
func TestTopicConfigsAreThoseOfKafka(t *testing.T) {
	want, err := os.ReadFile("testdata/topic-configs-kafka-4.3.1.txt")
	if err != nil {
		t.Fatal(err)
	}
	var got strings.Builder
	for _, c := range DescribeTopic(nil, mustSettings(t, nil), nil) {
		fmt.Fprintf(&got, "%s|%s|%v|%v|", c.Name, *c.Value, c.Source, c.ConfigType)
		for _, s := range c.ConfigSynonyms {
			fmt.Fprintf(&got, " %s=%s(%v)", s.Name, *s.Value, s.Source)
		}
		got.WriteString("\n")
	}
	const next, added = "file.delete.delay.ms|", DeadLetterEnable + "|false|DEFAULT_CONFIG|BOOLEAN|\n"
	if diff := cmp.Diff(strings.Replace(string(want), next, added+next, 1), got.String()); diff != "" {
		t.Error(diff)
	}
}

// As recorded from Apache Kafka 4.3.1, log.retention.hours determines a topic's described retention.ms, but is listed
// as a synonym only if log.retention.ms is set too.
func TestRetentionInHoursIsToldAsByKafka(t *testing.T) {
	for _, c := range []struct {
		configs, static, dynamic map[string]string
		want                     string
	}{
		{nil, map[string]string{"log.retention.hours": "2"}, nil, "7200000(DEFAULT_CONFIG)"},
		{
			map[string]string{"retention.ms": "5"}, map[string]string{"log.retention.hours": "2"}, nil,
			"5(DYNAMIC_TOPIC_CONFIG) retention.ms=5(DYNAMIC_TOPIC_CONFIG)",
		},
		{
			nil, map[string]string{"log.retention.hours": "2"}, map[string]string{"log.retention.ms": "3600000"},
			"3600000(DYNAMIC_DEFAULT_BROKER_CONFIG) log.retention.ms=3600000(DYNAMIC_DEFAULT_BROKER_CONFIG)" +
				" log.retention.hours=2(STATIC_BROKER_CONFIG) log.retention.hours=168(DEFAULT_CONFIG)",
		},
	} {
		s := mustSettings(t, c.static)
		if c.dynamic != nil {
			s.dynamicDefault = c.dynamic
		}
		for _, d := range DescribeTopic(c.configs, s, nil) {
			if d.Name != "retention.ms" {
				continue
			}
			got := fmt.Sprintf("%s(%v)", *d.Value, d.Source)
			for _, s := range d.ConfigSynonyms {
				got += fmt.Sprintf(" %s=%s(%v)", s.Name, *s.Value, s.Source)
			}
			if got != c.want {
				t.Errorf("got  %s\nwant %s", got, c.want)
			}
		}
	}
}

// topicOrder, the order in which DescribeConfigs reports topic settings, lists each setting that is not internal exactly once.
func TestEveryTopicSettingHasItsPlace(t *testing.T) {
	placed := map[string]bool{}
	for _, name := range topicOrder {
		if placed[name] {
			t.Errorf("%s has two places", name)
		}
		placed[name] = true
	}
	for _, k := range topicKeys.keys {
		if placed[k.name] == k.internal {
			t.Errorf("%s: placed %v, internal %v; want one of both", k.name, placed[k.name], k.internal)
		}
	}
}

// A broker's described configs have its id as both node.id and broker.id, whichever was set, as in Kafka.
func TestBrokerIDIsToldUnderBothNames(t *testing.T) {
	for _, name := range []string{"node.id", "broker.id"} {
		told := map[string]string{}
		for _, c := range DescribeBroker(mustSettings(t, map[string]string{name: "7"}), nil) {
			if c.Value != nil {
				told[c.Name] = *c.Value
			}
		}
		if told["node.id"] != "7" || told["broker.id"] != "7" {
			t.Errorf("with %s=7: node.id %q and broker.id %q, want 7 for both", name, told["node.id"], told["broker.id"])
		}
	}
}

// As in Kafka, a broker describes an internal setting if it is set, and only then.
func TestAnInternalSettingIsDescribedIfItIsSet(t *testing.T) {
	for _, k := range brokerKeys.keys {
		if !k.internal {
			continue
		}
		only := Filter{k.name: true}
		if got := DescribeBroker(mustSettings(t, nil), only); len(got) != 0 {
			t.Errorf("%s is described, although it is not set", k.name)
		}
		if got := DescribeBroker(mustSettings(t, map[string]string{k.name: k.def}), only); len(got) != 1 || *got[0].Value != k.def {
			t.Errorf("%s=%s is described as %+v", k.name, k.def, got)
		}
	}
}
