package main

import (
	"encoding/json"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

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

func TestIsolatedBrokerKeepsItsAddressAndDirectory(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "data")
	cmd := command(t, "dev", "--isolated", "--port", "0", "--topic", "orders", "-o", "json")
	cmd.Env = append(cmd.Env, "KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://other.invalid:9093", "KAFKA_LOG_DIR="+dir,
		"KAFKA_COMPRESSION_TYPE=none", "KAFKA_NUM_PARTITIONS=3")
	p := launchCommand(t, cmd)
	p.awaitBanner(t)
	if code, _, errOut := execute(t, "one\n", "produce", "orders", "--partition", "2", "-b", p.Bootstrap); code != exitOK {
		t.Errorf("produce to the third partition: exit %d, %s", code, errOut)
	}
	if _, err := os.Stat(dir); err == nil {
		t.Errorf("the broker has created %s", dir)
	}
	p.kill()
	for _, name := range []string{"KAFKA_ADVERTISED_LISTENERS", "KAFKA_LOG_DIR", "KAFKA_COMPRESSION_TYPE"} {
		if !strings.Contains(p.errs.String(), "oncelog: warning: the variable "+name+" is skipped: ") {
			t.Errorf("no warning names %s:\n%s", name, p.errs)
		}
	}
}

func TestTwoRegistriesStartWithPortZero(t *testing.T) {
	t.Parallel()
	first, second := start(t, "dev", "--port", "0", "--schema-registry"), start(t, "dev", "--port", "0", "--schema-registry")
	if first.SchemaRegistry == "" || second.SchemaRegistry == "" || first.SchemaRegistry == second.SchemaRegistry {
		t.Errorf("the registries are at %q and %q", first.SchemaRegistry, second.SchemaRegistry)
	}
}

func TestABrokerDeletesItsDataWhenItsParentDies(t *testing.T) {
	t.Parallel()
	cmd := command(t, "dev", "--until-eof", "--verbose", "--port", "0", "-o", "json")
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	log, logErr := cmd.StderrPipe()
	if err := errors.Join(inErr, outErr, logErr, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	var started banner
	if err := errors.Join(json.NewDecoder(out).Decode(&started), log.Close(), in.Close(), cmd.Wait()); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(started.LogDirs); err == nil {
		t.Errorf("%s is left", started.LogDirs)
	}
}
