package serve

import (
	"maps"
	"path/filepath"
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

func TestIsolatedBrokerIgnoresVariables(t *testing.T) {
	settings := []string{"listeners=SASL_PLAINTEXT://localhost:0", "num.partitions=${env:KAFKA_ORDERS}", "config.providers=env",
		"config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider"}
	t.Setenv("KAFKA_ORDERS", "4")
	want, err := (&brokerFlags{isolated: true, set: settings}).properties()
	if err != nil || want["num.partitions"] != "4" {
		t.Fatalf("a placeholder that names a variable: %v, %v", want, err)
	}
	for name, value := range map[string]string{
		"KAFKA_MESSAGE_MAX_BYTES": "10000000", "KAFKA_CFG_LOG_RETENTION_HOURS": "1", "KAFKA_PORT": "9092", "KAFKA_LOG_DIRS": "/data",
		"KAFKA_OPTS": loginFileOption + "client.jaas",
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv(name, value)
			got, err := (&brokerFlags{isolated: true, set: settings}).properties()
			if err != nil || !maps.Equal(got, want) {
				t.Errorf("got %v, %v; want %v", got, err, want)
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
