package broker

import (
	"bytes"
	"errors"
	"log/slog"
	"maps"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/memnet"
)

const (
	zooKeeper = "zookeeper.connect"
	// sharedZooKeeper is in both the warning and the error for a broker whose peers only ZooKeeper would know.
	sharedZooKeeper = "oncelog does not use ZooKeeper"
)

// startOnce starts a broker on files and stops it. It returns the broker's log, and the error of its start.
func startOnce(t *testing.T, network *memnet.Network, files vfs.FS, properties map[string]string) (string, error) {
	var lines bytes.Buffer
	logger := slog.New(slog.NewTextHandler(&lines, nil))
	b, err := openCore(t.Context(), Config{Properties: properties, FS: files, Listen: network.Listen, Dial: network.Dial, Logger: logger})
	if err == nil {
		err = b.Close(t.Context())
	}
	return lines.String(), err
}

// The second broker of a file for ZooKeeper would be a cluster of its own. It starts only if it has data already.
func TestALaterBrokerForZooKeeperNeedsData(t *testing.T) {
	const own = "127.0.0.1:9093"
	listening := map[string]string{
		"node.id": "2", "controller.listener.names": "CONTROLLER", "listeners": "PLAINTEXT://127.0.0.1:9092,CONTROLLER://" + own,
	}
	with := func(base map[string]string, name, value string) map[string]string {
		all := maps.Clone(base)
		all[name] = value
		return all
	}
	for _, plain := range []map[string]string{
		{"broker.id": "2"},
		{"node.id": "1001"},
		with(listening, "cluster.id", "shop"),
		with(listening, "controller.quorum.voters", "2@"+own),
		with(listening, "controller.quorum.bootstrap.servers", own),
	} {
		synctest.Test(t, func(t *testing.T) {
			network, files := memnet.New(), vfs.NewMem()
			shared := with(plain, zooKeeper, "zookeeper:2181")
			for start := range 2 {
				_, err := startOnce(t, network, files, shared)
				if !errors.Is(err, ErrConfig) {
					t.Fatalf("%v, start %d: got %v, want a refusal", shared, start, err)
				}
				for _, want := range []string{sharedZooKeeper, "KAFKA_CONTROLLER_QUORUM_VOTERS", "remove " + zooKeeper} {
					if !strings.Contains(err.Error(), want) {
						t.Errorf("the error lacks %q: %v", want, err)
					}
				}
			}
			if _, err := startOnce(t, network, files, plain); err != nil {
				t.Fatalf("%v: %v", plain, err)
			}
			if lines, err := startOnce(t, network, files, shared); err != nil || !strings.Contains(lines, sharedZooKeeper) {
				t.Errorf("%v with data: got %v, want a start with a warning:\n%s", shared, err, lines)
			}
		})
	}
}

func TestAFirstBrokerForZooKeeperOnlyWarns(t *testing.T) {
	for _, id := range []string{"0", "1"} {
		synctest.Test(t, func(t *testing.T) {
			lines, err := startOnce(t, memnet.New(), vfs.NewMem(), map[string]string{"broker.id": id, zooKeeper: "zookeeper:2181"})
			if err != nil || !strings.Contains(lines, sharedZooKeeper) {
				t.Errorf("broker.id=%s: got %v, want a start with a warning:\n%s", id, err, lines)
			}
		})
	}
}

func TestABrokerWithPeersIgnoresZooKeeper(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memnet.New()
		openInMemory(t, network, growing(1, nil), new(bytes.Buffer))
		byBootstrap := growing(2, map[string]string{zooKeeper: "zookeeper:2181"})
		byVoter := growing(3, map[string]string{zooKeeper: "zookeeper:2181", "controller.quorum.voters": "1@127.0.0.1:9193"})
		delete(byVoter, "controller.quorum.bootstrap.servers")
		for _, properties := range []map[string]string{byBootstrap, byVoter} {
			if lines, err := startOnce(t, network, vfs.NewMem(), properties); err != nil || strings.Contains(lines, sharedZooKeeper) {
				t.Errorf("%v: got %v, want a start without the warning:\n%s", properties, err, lines)
			}
		}
	})
}
