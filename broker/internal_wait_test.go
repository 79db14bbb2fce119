package broker

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/internal/quorum"
	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/memnet"
)

// growing returns the settings of a broker in a cluster whose only configured voter is broker 1.
func growing(node int32, more map[string]string) map[string]string {
	clients, controller := fmt.Sprintf("PLAINTEXT://127.0.0.1:9%d92", node), fmt.Sprintf("127.0.0.1:9%d93", node)
	all := quorum.Settings(node, clients, controller, map[int32]string{1: "127.0.0.1:9193"})
	all["cluster.id"] = "shop"
	maps.Copy(all, more)
	return all
}

// openInMemory starts a broker that runs until the test ends, and logs its errors to lines.
func openInMemory(t *testing.T, network *memnet.Network, properties map[string]string, lines *bytes.Buffer) *core {
	t.Helper()
	logger := slog.New(slog.NewTextHandler(lines, &slog.HandlerOptions{Level: slog.LevelError}))
	return openUntilTestEnds(t, Config{Properties: properties, FS: vfs.NewMem(), Listen: network.Listen, Dial: network.Dial, Logger: logger})
}

func openUntilTestEnds(t *testing.T, cfg Config) *core {
	t.Helper()
	b, err := openCore(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := b.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
	return b
}

func withDefaultReplicas(factor int) map[string]string {
	return map[string]string{
		"default.replication.factor": fmt.Sprint(factor), "offsets.topic.num.partitions": "1",
		"transaction.state.log.num.partitions": "1", "share.coordinator.state.topic.num.partitions": "1",
	}
}

// A client that comes before the other brokers must not leave an internal topic with one replica.
func TestAnInternalTopicWaitsForTheBrokersOfTheDefaultReplicationFactor(t *testing.T) {
	for _, c := range []struct{ factor, replicas int }{{2, 2}, {3, 3}, {5, 3}} {
		synctest.Test(t, func(t *testing.T) {
			network, lines := memnet.New(), new(bytes.Buffer)
			first := openInMemory(t, network, growing(1, withDefaultReplicas(c.factor)), lines)
			for brokers := 1; brokers < c.replicas; brokers++ {
				for _, topic := range coordinatorTopics {
					if err := first.ensureInternal(t.Context(), topic); !errors.Is(err, kerr.CoordinatorNotAvailable) {
						t.Fatalf("factor %d, %d brokers: %s gives %v, want COORDINATOR_NOT_AVAILABLE", c.factor, brokers, topic, err)
					}
				}
				next := openInMemory(t, network, growing(int32(brokers+1), withDefaultReplicas(c.factor)), new(bytes.Buffer))
				if err := errors.Join(first.WaitReady(t.Context(), next.MetadataOffset()), first.WaitReaches(t.Context(), next.NodeID())); err != nil {
					t.Fatal(err)
				}
			}
			for _, topic := range coordinatorTopics {
				made, err := first.makeInternal(t.Context(), topic)
				if err != nil || len(made.Partitions[0].Replicas) != c.replicas {
					t.Errorf("factor %d: %s has %+v, %v; want %d replicas", c.factor, topic, made.Partitions, err, c.replicas)
				}
			}
			synctest.Wait()
			want := fmt.Sprintf("default.replication.factor is %d, but the cluster has 1 broker: start more brokers", c.factor)
			if strings.Count(lines.String(), want) != len(coordinatorTopics) {
				t.Errorf("the log must say %q for each topic:\n%s", want, lines)
			}
		})
	}
}

func TestAnInternalTopicDoesNotWaitForBrokersThatItDoesNotNeed(t *testing.T) {
	ownSetting := withDefaultReplicas(3)
	ownSetting["offsets.topic.replication.factor"] = "1"
	for name, properties := range map[string]map[string]string{
		"no controller listener": withDefaultReplicas(3),
		"one replica by default": growing(1, withDefaultReplicas(1)),
		"a setting of its own":   growing(1, ownSetting),
	} {
		synctest.Test(t, func(t *testing.T) {
			b := openInMemory(t, memnet.New(), properties, new(bytes.Buffer))
			if err := b.ensureInternal(t.Context(), offsetsTopic); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		})
	}
}
