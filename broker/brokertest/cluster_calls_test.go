package brokertest_test

import (
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/internal/testing/sweep"
	"github.com/oncelog/oncelog/log/vfs"
)

// A misusingTest collects the errors with which a Cluster would fail its test.
type misusingTest struct {
	testing.TB
	err error
}

func (m *misusingTest) Errorf(format string, args ...any) { m.err = fmt.Errorf(format, args...) }

func TestWrongCallsOfAClusterAreErrors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		user := &misusingTest{TB: t}
		c := brokertest.StartCluster(user, 1, brokertest.Options{})
		expect := func(err error, text string) {
			t.Helper()
			if err == nil || !strings.Contains(err.Error(), text) {
				t.Errorf("got %v, want %q", err, text)
			}
		}
		for _, node := range []int32{-1, 0, 2} {
			unknown := fmt.Sprintf("there is no broker %d: the node ids are 1 to 1", node)
			expect(c.Kill(node), unknown)
			expect(c.Stop(node), unknown)
			expect(c.Start(t.Context(), node), unknown)
			expect(c.Remove(t.Context(), node), unknown)
			c.Crash(node, vfs.Killed, 1)
			expect(user.err, "Crash: "+unknown)
			c.Wipe(node)
			expect(user.err, "Wipe: "+unknown)
			c.Faults(node).SetRules()
			expect(user.err, "Faults: "+unknown)
		}
		expect(c.Start(t.Context(), 1), "call Stop or Kill first")
		if err := c.Kill(1); err != nil {
			t.Fatal(err)
		}
		expect(c.Kill(1), "broker 1 is not running")
		expect(c.Stop(1), "broker 1 is not running")
		expect(c.WaitFor(t.Context(), "billing", "orders"), "no broker runs")
		expect(c.WaitForMembers(t.Context(), "billing", 1), "no broker runs")
		_, err := c.Records(t.Context(), "orders", 0)
		expect(err, "no broker runs")
		_, err = c.WaitForTransaction(t.Context(), "shop")
		expect(err, "no broker runs")
	})
}

func TestWaitsSurviveAKilledBroker(t *testing.T) {
	for _, node := range sweep.Slice(0, []int32{1, 2, 3}) {
		synctest.Test(t, func(t *testing.T) {
			ctx := t.Context()
			c := brokertest.StartCluster(t, 3, brokertest.Options{Topics: []broker.NewTopic{{Name: "orders"}}})
			client, err := kgo.NewClient(kgo.SeedBrokers(c.Addresses()...), kgo.Dialer(c.Network.Dial),
				kgo.DefaultProduceTopic("orders"), kgo.TransactionalID("shop"))
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			var read kadm.Offsets
			read.AddOffset("orders", 0, 1, -1)
			killed := c.Servers[node-1]
			err = errors.Join(client.BeginTransaction(), client.ProduceSync(ctx, kgo.StringRecord("one order")).FirstErr(),
				client.EndTransaction(ctx, kgo.TryCommit), kadm.NewClient(client).CommitAllOffsets(ctx, "billing", read), c.Kill(node))
			if err != nil {
				t.Fatal(err)
			}
			if records, err := killed.Records(ctx, "orders", 1); err != nil || len(records) != 1 {
				t.Errorf("without broker %d: %d records, %v", node, len(records), err)
			}
			if committed, err := c.WaitForTransaction(ctx, "shop"); err != nil || !committed {
				t.Errorf("without broker %d: committed %t, %v", node, committed, err)
			}
			if err := errors.Join(killed.WaitFor(ctx, "billing", "orders"), c.WaitFor(ctx, "billing", "orders")); err != nil {
				t.Errorf("without broker %d: %v", node, err)
			}
			if err := c.WaitFor(ctx, "shipping", "orders"); err == nil {
				t.Errorf("without broker %d, the wait for a group that has read nothing succeeds", node)
			}
		})
	}
}

func TestAStoppedServerRefusesConnectionsAndKeepsItsPort(t *testing.T) {
	first := brokertest.Start(t, brokertest.Options{TCP: true})
	address := first.Address()
	if err := first.Stop(); err != nil {
		t.Fatal(err)
	}
	brokertest.Start(t, brokertest.Options{TCP: true})
	if conn, err := net.Dial("tcp", address); err == nil {
		t.Errorf("the stopped broker's address accepts connections: %v", conn.Close())
	}
	if again := brokertest.Start(t, brokertest.Options{TCP: true, FS: first.FS}).Address(); again != address {
		t.Errorf("the broker has moved from %s to %s", address, again)
	}
}
