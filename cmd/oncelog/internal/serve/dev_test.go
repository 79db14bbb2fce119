package serve

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/login"
	"github.com/oncelog/oncelog/internal/quorum"
	"github.com/oncelog/oncelog/internal/strictmode"
)

func TestDevGivesEachBrokerItsRack(t *testing.T) {
	f := devFlags{brokers: 3, racks: []string{"a", " b", "a"}, headless: true}
	properties, err := f.devProperties(true)
	if err != nil {
		t.Fatal(err)
	}
	nodes, err := f.nodes(properties, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []string{"a", "b", "a"} {
		got := nodes[i].Properties
		if got["broker.rack"] != want || !strings.HasSuffix(got["replica.selector.class"], ".RackAwareReplicaSelector") {
			t.Errorf("broker %d has %v, want rack %s and the selector", i+1, got, want)
		}
	}
}

func TestDevDoesNotWaitForACluster(t *testing.T) {
	properties, err := (&devFlags{brokers: 1}).devProperties(false)
	if err != nil || properties[quorum.FoundingWait] != "0" {
		t.Errorf("%s=%q, %v; want 0", quorum.FoundingWait, properties[quorum.FoundingWait], err)
	}
}

func TestInherit(t *testing.T) {
	for _, c := range []struct {
		name          string
		brokers       int
		kept, skipped []string
	}{
		{"valid settings", 1, []string{"KAFKA_NODE_ID=0", "KAFKA_NUM_PARTITIONS=3", "KAFKA_ONCELOG_SCHEMA_REGISTRY=on"}, nil},
		{"variables of the application", 1, []string{"KAFKA_BROKERS=kafka:9092", "KAFKA_TOPIC=orders"}, []string{"KAFKA_PORT=9092"}},
		{"a Compose file", 1, []string{"KAFKA_CFG_NUM_PARTITIONS=2"}, []string{
			"KAFKA_LISTENERS=PLAINTEXT://:9092", "KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://localhost:9093", "KAFKA_LOG_DIRS=/data",
			"KAFKA_CFG_ADVERTISED_LISTENERS=PLAINTEXT://kafka:9092", "KAFKA_ADVERTISED_HOST_NAME=kafka", "KAFKA_ADVERTISED_PORT=1",
			"KAFKA_CONTROLLER_QUORUM_VOTERS=1@kafka:9093", "KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER", "KAFKA_LOG_DIR=/data",
			"KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=PLAINTEXT:SSL", "KAFKA_INTER_BROKER_LISTENER_NAME=INNER",
			"KAFKA_PROCESS_ROLES=controller", "KAFKA_ONCELOG_SCHEMA_REGISTRY=:8081", "KAFKA_ADVERTISED_LISTENER=misspelled",
		}},
		{"values that a broker rejects", 1, []string{"KAFKA_NUM_PARTITIONS=3"}, []string{
			"KAFKA_COMPRESSION_TYPE=none", "KAFKA_REQUEST_TIMEOUT_MS=30s", "KAFKA_CLIENT_USERS=anna", "KAFKA_AUTHORIZER_CLASS_NAME=com.Own",
		}},
		{"a value that a later one makes valid", 1, []string{
			"KAFKA_GROUP_CONSUMER_HEARTBEAT_INTERVAL_MS=100", "KAFKA_GROUP_CONSUMER_MIN_HEARTBEAT_INTERVAL_MS=100",
		}, []string{"KAFKA_COMPRESSION_TYPE=none"}},
		{"the id of one broker in a cluster", 3, nil, []string{"KAFKA_NODE_ID=1", "KAFKA_BROKER_ID=1"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			in := inherit(t.Context(), slices.Concat(c.kept, c.skipped, []string{"ALLOW_PLAINTEXT_LISTENER=no"}), c.brokers)
			if got := slices.Sorted(slices.Values(in.variables)); !slices.Equal(got, c.kept) {
				t.Errorf("kept %v, want %v; skipped %v", got, c.kept, in.skipped)
			}
			var names []string
			for _, variable := range c.skipped {
				name, _, _ := strings.Cut(variable, "=")
				names = append(names, name)
			}
			slices.Sort(names)
			if got := slices.Sorted(maps.Keys(in.skipped)); !slices.Equal(got, names) {
				t.Errorf("skipped %v, want %v", got, names)
			}
		})
	}
}

// The client settings that oncelog dev --tls prints list all brokers in each client's syntax and name the CA file by
// its absolute path, so that they can be pasted into a client that runs in another directory.
func TestSettingsAreReadyToPaste(t *testing.T) {
	t.Chdir(t.TempDir())
	s := devSecurity{TLS: true, Users: []login.User{{Name: "alice", Password: "secret"}}}
	if err := s.Open("data"); err != nil {
		t.Fatal(err)
	}
	var text strings.Builder
	s.write(&text, "localhost:1,localhost:2", false)
	for _, want := range []string{`kgo.SeedBrokers("localhost:1", "localhost:2"),`, `brokers: ["localhost:1", "localhost:2"],`, "bootstrap.servers=localhost:1,localhost:2\n"} {
		if !strings.Contains(text.String(), want) {
			t.Errorf("no %s in\n%s", want, &text)
		}
	}
	if ca := s.client("localhost:1")["ssl.ca.location"]; !filepath.IsAbs(ca) || strings.Count(text.String(), ca) != 4 {
		t.Errorf("the file %s is not in each client's settings:\n%s", ca, &text)
	}
}

func TestSettingsForALogHaveNoPassword(t *testing.T) {
	s := devSecurity{Users: []login.User{{Name: "al", Password: "sesame77"}}}
	if err := s.Open(t.TempDir()); err != nil {
		t.Fatal(err)
	}
	var log, terminal strings.Builder
	s.write(&log, "localhost:1", true)
	if text := log.String(); strings.Contains(text, "sesame77") || !strings.Contains(text, "the one in "+s.File()) {
		t.Errorf("a log gets\n%s", text)
	}
	if s.write(&terminal, "localhost:1", false); strings.Count(terminal.String(), "sesame77") != 4 {
		t.Errorf("a terminal gets\n%s", &terminal)
	}
}

func TestOwnSettingsWinOverTheVariableOfTheStrictMode(t *testing.T) {
	t.Setenv(strictmode.Variable, "1")
	for name, c := range map[string]struct {
		flag          *bool
		set           []string
		strict, delay string
	}{
		"only the variable": {nil, nil, "true", ""},
		"the flag":          {new(false), nil, "false", "0"},
		"the setting":       {nil, []string{"oncelog.strict=false"}, "false", "0"},
		"another delay":     {nil, []string{RebalanceDelaySetting + "=5"}, "true", "5"},
	} {
		f := devFlags{brokers: 1, strict: c.flag, set: c.set}
		got, err := f.devProperties(false)
		if err != nil || got[strictmode.Setting] != c.strict || got[RebalanceDelaySetting] != c.delay {
			t.Errorf("%s: got %v, %v", name, got, err)
		}
	}
	for asImage, want := range map[bool]string{true: "true", false: ""} {
		got, err := (&brokerFlags{asImage: asImage, set: []string{"log.dirs=" + t.TempDir()}}).properties()
		if err != nil || got[strictmode.Setting] != want {
			t.Errorf("serve, as the image %v: got %v, %v", asImage, got, err)
		}
	}
	t.Setenv(strictmode.Variable, "yes")
	if _, err := (&devFlags{brokers: 1}).devProperties(false); err == nil || !strings.Contains(err.Error(), strictmode.Variable) {
		t.Errorf("a wrong value: %v", err)
	}
}
