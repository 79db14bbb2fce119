//go:build synctests

package sim_test

import (
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/log/vfs"
)

// withOnePartition runs a test on three brokers that hold one partition, and no clients.
func withOnePartition(t *testing.T, test func(*testing.T, *nemesis)) {
	synctest.Test(t, func(t *testing.T) {
		p := plan{brokers: 3, replicas: 3, coordinators: 3, minInSync: 1}
		n := newNemesis(t, p, slog.New(slog.DiscardHandler), counts{})
		defer n.operator.close()
		options := []kgo.Opt{kgo.SeedBrokers(n.cluster.Addresses()...), kgo.Dialer(n.cluster.Network.Host(outside).Dial)}
		if err := createTopic(t.Context(), "t", nil, options); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		if err := n.fillLedger(t.Context(), nil); err != nil {
			t.Fatal(err)
		}
		test(t, n)
	})
}

func TestAPartitionThatAcceptsNoWriteIsStuck(t *testing.T) {
	withOnePartition(t, func(t *testing.T, n *nemesis) {
		all := func(group) bool { return true }
		n.machines[3].crash(vfs.Killed, 0)
		if served, found := n.awaitProgress(t.Context(), n.operator, []int32{1, 2}, all); served != 1 || found != nil {
			t.Errorf("with two of three: %d served, found %v", served, found)
		}
		n.machines[2].crash(vfs.Killed, 0)
		if served, found := n.awaitProgress(t.Context(), n.operator, []int32{1}, all); served != 0 || namesOf(found) != "stuck" {
			t.Errorf("with one of three: %d served, found %v; want stuck", served, found)
		}
		if found := n.settle(t.Context()); namesOf(found) != "stuck" {
			t.Errorf("with brokers that do not start: found %v, want stuck", found)
		}
	})
}

func TestEachNewSegmentOfASlowDiskExtendsTheLimit(t *testing.T) {
	withOnePartition(t, func(t *testing.T, n *nemesis) {
		p := partition{abortedTopic, 0}
		err := createTopic(t.Context(), p.topic, map[string]string{"internal.segment.bytes": "100"}, n.clientOptions()) // one batch each
		time.Sleep(time.Second)
		if err := errors.Join(err, n.fillLedger(t.Context(), nil)); err != nil {
			t.Fatal(err)
		}
		write := func() {
			if _, found := n.awaitProgress(t.Context(), n.operator, n.nodes(), func(group) bool { return true }); found != nil {
				t.Fatal(found)
			}
			time.Sleep(time.Second)
		}
		write()
		n.lingering = fault{kind: slowDisk, node: 2, delay: time.Second}
		limit := n.limitFor(p, n.slack())
		for segments := range mostSegments + 2 {
			if got, want := limit(), progressTime+time.Duration(15+7*min(segments, mostSegments))*time.Second; got != want {
				t.Errorf("after %d new segments, the limit is %v, want %v", segments, got, want)
			}
			write()
		}
	})
}

func TestAReplicaThatMissesRecordsIsBehind(t *testing.T) {
	withOnePartition(t, func(t *testing.T, n *nemesis) {
		n.machines[3].crash(vfs.Killed, 0)
		n.awaitProgress(t.Context(), n.operator, []int32{1, 2}, func(group) bool { return true })
		if found, err := n.compareReplicas(t.Context()); err != nil || namesOf(found) != "replica-behind" {
			t.Errorf("found %v, %v; want replica-behind", found, err)
		}
	})
}

func TestAMissingReplicaIsMisplaced(t *testing.T) {
	withOnePartition(t, func(t *testing.T, n *nemesis) {
		n.machines[3].crash(vfs.Killed, 0)
		if err := n.machines[3].remove(n.ledger.directories[partition{"t", 0}]); err != nil {
			t.Fatal(err)
		}
		if found, err := n.compareReplicas(t.Context()); err != nil || namesOf(found) != "replica-misplaced" {
			t.Errorf("found %v, %v; want replica-misplaced", found, err)
		}
	})
}

func TestOnlyAnUnusedPartitionNeedsNoDirectoryAfterItsLoss(t *testing.T) {
	for _, c := range []struct {
		planned, written bool
		want             string
	}{{true, false, ""}, {true, true, "replica-misplaced"}, {false, false, "replica-misplaced"}} {
		withOnePartition(t, func(t *testing.T, n *nemesis) {
			p := n.nextTopic()
			n.create(t.Context(), p, []int32{3})
			n.restart(t.Context(), wiped, []int32{3}, nil)
			if found := n.settle(t.Context()); found != nil {
				t.Fatal(found)
			}
			if c.planned {
				n.ledger.emptied = []partition{p}
			}
			if c.written {
				if err := n.produce(t.Context(), n.operator, p, 3); err != nil {
					t.Fatal(err)
				}
				if err := n.machines[3].remove(n.ledger.directories[p]); err != nil {
					t.Fatal(err)
				}
			}
			if found, err := n.compareReplicas(t.Context()); err != nil || namesOf(found) != c.want {
				t.Errorf("%+v: found %v, %v", c, found, err)
			}
		})
	}
}

func TestABrokerThatJoinsLateIsSlow(t *testing.T) {
	for delay, want := range map[time.Duration]string{0: "", returnTime + time.Millisecond: "slow-join"} {
		synctest.Test(t, func(t *testing.T) {
			c := brokertest.StartCluster(t, 1, brokertest.Options{})
			c.Network.Cut(brokertest.HostName(2), brokertest.HostName(1))
			time.AfterFunc(delay, c.Network.HealAll)
			if found := join(t, c); namesOf(found) != want {
				t.Errorf("a connection after %v: found %v, want %q", delay, found, want)
			}
		})
	}
}

func TestAMajorityThatReturnsLateIsSlow(t *testing.T) {
	for delay, want := range map[time.Duration]string{0: "", returnTime: "slow-return", 2 * progressTime: "stuck"} {
		withOnePartition(t, func(t *testing.T, n *nemesis) {
			n.machines[3].crash(vfs.Killed, 0)
			heal := n.network.cut(linksOf(fault{kind: cutOff, node: 1}, []int32{1, 2})[0])
			defer time.AfterFunc(delay, heal).Stop()
			if found := n.awaitPromptProgress(t.Context(), []int32{1, 2}); namesOf(found) != want {
				t.Errorf("a majority after %v: found %v, want %q", delay, found, want)
			}
			n.cluster.Network.HealAll()
		})
	}
}

func TestAnEpochBelowAnEarlierOneFell(t *testing.T) {
	withOnePartition(t, func(t *testing.T, n *nemesis) {
		if found := n.settle(t.Context()); found != nil {
			t.Errorf("with the same epoch: found %v", found)
		}
		n.ledger.epochs[partition{"t", 0}]++
		if found := n.settle(t.Context()); namesOf(found) != "epoch-fell" {
			t.Errorf("found %v, want epoch-fell", found)
		}
	})
}

func TestAMissingRecordOfANewTopicIsUnreadable(t *testing.T) {
	withOnePartition(t, func(t *testing.T, n *nemesis) {
		p := n.nextTopic()
		n.create(t.Context(), p, n.nodes())
		if found := n.requireNewWork(t.Context()); found != nil || len(n.written.late) < 2 {
			t.Errorf("found %v after the writes %v", found, n.written.late)
		}
		n.written.acknowledge("never stored", position{p, 0})
		if found := n.readLateTopics(t.Context()); len(found) != 1 || namesOf(found) != "unreadable" {
			t.Errorf("found %v, want one unreadable record", found)
		}
	})
}
