package broker

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/settings"
	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/memnet"
)

// A refusedValue is a value that stored settings can have, and with which Kafka 4.4 does not start.
type refusedValue struct {
	value string
	plain string // a value with the same meaning
}

// refusedValues returns, for each kind of such a value, all the settings that can have it.
func refusedValues(t *testing.T) map[string]map[string]refusedValue {
	defaults, err := settings.New(nil, nil, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	kinds := map[string]map[string]refusedValue{
		"last element": {}, "first element": {}, "spaces": {"compression.type": {"gzip\u00a0", "gzip"}}, "underscore": {},
		"others": {
			"log.cleaner.io.max.bytes.per.second": {"inf", "Infinity"},
			"num.replica.fetchers":                {"0", "1"},
			"process.roles":                       {"broker,x", "broker"},
			// These count as the default.
			"group.coordinator.rebalance.protocols": {"CLASSIC", "classic,consumer,streams"},
			"max.decompressed.message.bytes":        {"1MB", "2147483639"},
		},
	}
	examples := map[string]string{
		"log.cleanup.policy": "compact", "advertised.listeners": "PLAINTEXT://kafka:1", "log.dirs": "/data", "num.partitions": "7",
		"auto.create.topics.enable": "false", "controller.listener.names": "C", "process.roles": "broker",
	}
	for _, e := range settings.DescribeBroker(defaults, nil) {
		plain := examples[e.Name]
		if plain == "" && e.Value != nil {
			plain = *e.Value
		}
		if plain == "" {
			continue
		}
		switch e.ConfigType {
		case kmsg.ConfigTypeList:
			kinds["last element"][e.Name], kinds["first element"][e.Name] = refusedValue{plain + ",", plain}, refusedValue{"," + plain, plain}
		case kmsg.ConfigTypeDouble:
			kinds["underscore"][e.Name] = refusedValue{"0.2_5", "0.25"}
		case kmsg.ConfigTypeBoolean, kmsg.ConfigTypeShort, kmsg.ConfigTypeInt, kmsg.ConfigTypeLong:
			kinds["spaces"][e.Name] = refusedValue{"\u2003" + plain + "\u00a0", plain}
		}
	}
	delete(kinds["spaces"], "broker.id") // its default is no id
	return kinds
}

// startWith starts and stops a broker, and returns its settings and its warnings.
func startWith(t *testing.T, properties map[string]string) (s settings.Broker, warnings string) {
	file, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	synctest.Test(t, func(t *testing.T) {
		network, logger := memnet.New(), slog.New(slog.NewTextHandler(file, &slog.HandlerOptions{Level: slog.LevelWarn}))
		b, err := openCore(t.Context(), Config{Properties: properties, FS: vfs.NewMem(), Listen: network.Listen, Dial: network.Dial, Logger: logger})
		if err != nil {
			t.Fatal(err)
		}
		s = *b.settings()
		if err := b.Close(t.Context()); err != nil {
			t.Error(err)
		}
	})
	logged, err := os.ReadFile(file.Name())
	if err != nil {
		t.Fatal(err)
	}
	return s, string(logged)
}

// meaningOf returns what a broker and its topics take from s, without the texts of the values.
func meaningOf(t *testing.T, s settings.Broker) []any {
	topic, err := settings.ForTopic(nil, &s)
	if err != nil {
		t.Fatal(err)
	}
	s.Static, s.Values = nil, nil
	return []any{s, topic}
}

func TestValuesThatKafkaRefusesStartTheBroker(t *testing.T) {
	for kind, values := range refusedValues(t) {
		t.Run(kind, func(t *testing.T) {
			refused, plain := map[string]string{}, map[string]string{}
			for name, v := range values {
				refused[name], plain[name] = v.value, v.plain
			}
			want, none := startWith(t, plain)
			got, warnings := startWith(t, refused)
			if len(values) == 0 || strings.Contains(none, "does not start") {
				t.Errorf("with %d plain values:\n%s", len(values), none)
			}
			if got, want := meaningOf(t, got), meaningOf(t, want); !reflect.DeepEqual(got, want) {
				t.Errorf("got  %+v\nwant %+v", got, want)
			}
			for name := range values {
				if n, isKafkas := strings.Count(warnings, " name="+name+" "), !strings.HasPrefix(name, "oncelog."); n > 1 || (n == 1) != isKafkas {
					t.Errorf("%d warnings for %s=%+q", n, name, refused[name])
				}
			}
		})
	}
}

func TestOverridesThatKafkaRefusesStartTheBroker(t *testing.T) {
	for entry, want := range map[string]string{"[::1]:5": "9", "a b:5": "9", "::1:2147483648": "2147483648"} {
		s, warnings := startWith(t, map[string]string{"max.connections.per.ip": "9", "max.connections.per.ip.overrides": entry + ",127.0.0.1:3"})
		if fmt.Sprint(s.ConnectionsFor("::1")) != want || s.ConnectionsFor("127.0.0.1") != 3 || strings.Count(warnings, "does not start") != 1 {
			t.Errorf("%s: %d connections, want %s\n%s", entry, s.ConnectionsFor("::1"), want, warnings)
		}
	}
}

// Kafka does not validate these at its start either.
func TestUncheckedValuesStartTheBroker(t *testing.T) {
	_, warnings := startWith(t, map[string]string{
		"listener.name.external.sasl.enabled.mechanisms": "PLAIN,", "leader.replication.throttled.replicas": "0:",
		"leader.replication.throttled.rate": "fast",
	})
	if strings.Contains(warnings, "does not start") {
		t.Error(warnings)
	}
}

func TestMissingControllerListenerNamesAreNamed(t *testing.T) {
	properties := map[string]string{
		"process.roles": "broker,controller", "controller.quorum.voters": "1@localhost:9093",
		"listeners": "PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093",
	}
	_, err := openCore(t.Context(), Config{Properties: properties, FS: vfs.NewMem(), Listen: memnet.New().Listen})
	if err == nil || !strings.Contains(err.Error(), "controller.listener.names is missing: set it to CONTROLLER") {
		t.Errorf("without the protocol: %v", err)
	}
	properties["listener.security.protocol.map"] = "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT"
	if _, warnings := startWith(t, properties); !strings.Contains(warnings, "without controller.listener.names") {
		t.Errorf("with the protocol: %s", warnings)
	}
}
