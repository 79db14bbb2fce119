package serve

import (
	"maps"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/internal/quorum"
)

func TestListenersOfTheImage(t *testing.T) {
	for advertised, want := range map[string]string{
		"":                            "PLAINTEXT://:9092",
		"auto":                        "PLAINTEXT://:9092",
		"PLAINTEXT://localhost:9092":  "PLAINTEXT://:9092",
		"PLAINTEXT://localhost:19092": "PLAINTEXT://:19092,PLAINTEXT://:9092",
		"PLAINTEXT://broker:29092, HOST://localhost:9092": "PLAINTEXT://:29092,HOST://:9092",
		"IN://[::1]:1,OUT://x:2":                          "IN://:1,OUT://:2,IN://:9092",
	} {
		if got := imageListeners(advertised); got != want {
			t.Errorf("%q: %s, want %s", advertised, got, want)
		}
	}
}

func TestImageWaitsForAClusterOnlyIfOthersCanConnect(t *testing.T) {
	for voters, want := range map[string]string{"1@localhost:9094": "0", "1@127.0.0.1:9094": "0", "1@broker:9094": "", "": ""} {
		properties := map[string]string{"controller.quorum.voters": voters}
		imageDefaults(properties, "c")
		if got := properties[quorum.FoundingWait]; got != want {
			t.Errorf("voters %q: %s=%q, want %q", voters, quorum.FoundingWait, got, want)
		}
	}
}

func TestTopicsToCreate(t *testing.T) {
	properties := map[string]string{topicsSetting: "orders:3:1, users:1:2:compact,plain", "node.id": "1"}
	got, err := takeTopics(properties)
	if err != nil || len(got) != 3 || len(properties) != 1 {
		t.Fatalf("%v, %v, left %v", got, err, properties)
	}
	if t0 := got[0]; t0.Name != "orders" || t0.Partitions != 3 || t0.Replicas != 1 || t0.Configs != nil {
		t.Errorf("orders:3:1: %+v", t0)
	}
	if t1 := got[1]; t1.Replicas != 2 || t1.Configs["cleanup.policy"] != "compact" {
		t.Errorf("users:1:2:compact: %+v", t1)
	}
	for _, wrong := range []string{":1:1", "a:0:1", "a:x", "a:1:1:compact:more"} {
		if _, err := takeTopics(map[string]string{topicsSetting: wrong}); err == nil {
			t.Errorf("%s was accepted", wrong)
		}
	}
}

func TestFormatArguments(t *testing.T) {
	var f serveFlags
	properties := map[string]string{"controller.quorum.bootstrap.servers": "a:1,b:1"}
	err := f.applyFormatArguments("--add-scram SCRAM-SHA-256=[name=a,password=b] --initial-controllers=1@a:1:ABC,2@b:1:DEF -g --feature transaction.version=1", properties)
	if want := map[string]string{"controller.quorum.voters": "1@a:1,2@b:1"}; err != nil || !maps.Equal(properties, want) {
		t.Errorf("%v, %v; want %v", properties, err, want)
	}
	if len(f.scram) != 1 || f.scram[0] != "SCRAM-SHA-256=[name=a,password=b]" || len(f.features) != 1 {
		t.Errorf("users %v, features %v", f.scram, f.features)
	}
	f.scram = nil
	const quoted = `SCRAM-SHA-256=[name=a,password="b c"]`
	if err := f.applyFormatArguments("-N --add-scram '"+quoted+"'", properties); err != nil || len(f.scram) != 1 || f.scram[0] != quoted {
		t.Errorf("a value with a space: %v, %v", f.scram, err)
	}
	if err := f.applyFormatArguments("--add-scram SCRAM-SHA-256=[name=a,password=b s3cret]", properties); err == nil || strings.Contains(err.Error(), "s3cret") {
		t.Errorf("a space without quotation marks: %v", err)
	}
	for text, want := range map[string]string{"--release-version 4.0": "--release-version is not supported", "--initial-controllers 1": "must be ID@HOST:PORT:DIRECTORY_ID"} {
		if err := f.applyFormatArguments(text, properties); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", text, err, want)
		}
	}
}
