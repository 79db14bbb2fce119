package cli

import (
	"runtime/debug"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/internal/wire"
)

func TestBuiltFrom(t *testing.T) {
	const head = "a2cbc1d37ba06e3e3f4f8d8c2910d9ebdb877891"
	checkout := []debug.BuildSetting{{Key: "vcs", Value: "git"}, {Key: "vcs.revision", Value: head}}
	for name, c := range map[string]struct {
		module          string
		settings        []debug.BuildSetting
		version, commit string
	}{
		"go install of a tag":      {"v1.2.3", nil, "1.2.3", ""},
		"a checkout of a tag":      {"v1.2.3", checkout, "1.2.3", head},
		"a checkout":               {"v0.0.0-20261219210710-a2cbc1d37ba0+dirty", checkout, "0.0.0-20261219210710-a2cbc1d37ba0+dirty", head},
		"go build -buildvcs=false": {"(devel)", nil, "devel", ""},
		"go build FILES":           {"", nil, "devel", ""},
	} {
		info := &debug.BuildInfo{Main: debug.Module{Version: c.module}, Settings: c.settings}
		if version, commit := builtFrom(info, true); version != c.version || commit != c.commit {
			t.Errorf("%s: version %q, commit %q, want %q, %q", name, version, commit, c.version, c.commit)
		}
	}
}

// KafkaRelease is the first Kafka release that has all request versions in the broker's ApiVersions response.
func TestSpeaksWhatTheBrokerAnswers(t *testing.T) {
	server := brokertest.Start(t, brokertest.Options{})
	client, err := kgo.NewClient(kgo.SeedBrokers(server.Address()), kgo.Dialer(server.Dial))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	answer, err := kmsg.NewPtrApiVersionsRequest().RequestWith(t.Context(), client)
	if err != nil {
		t.Fatal(err)
	}
	if got := wire.FirstRelease(answer); got != "v"+KafkaRelease {
		t.Errorf("the broker has all versions of Kafka %s; the program says %s", got, KafkaRelease)
	}
}
