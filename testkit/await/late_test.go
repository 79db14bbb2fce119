package await_test

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/testkit/await"
)

// The command oncelog wait does not know the rules, so it cannot wait for their effects.
func TestAReadNotesAHeldProduceRequest(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		rule, offsets, note string
		transactional       bool
	}{
		{"delay api=Produce for=5s", "", "still holds a Produce request", false},
		{"hold api=Produce for=5s", "", "still holds a Produce request", true},
		{"delay api=Produce at=response for=5s", "0", "", false},
		{"duplicate api=Produce after=5s", "0", "", false},
	} {
		onNotedStage(t, brokertest.Options{}, func(s stage, notes *notebook) {
			s.server.Fault(s.T, c.rule+" topic=orders")
			s.delayed.Go(func() {
				if c.transactional {
					s.end(s.transaction("pay", 1), kgo.TryCommit)
				} else {
					s.produce(s.client(), 1)
				}
			})
			time.Sleep(2 * time.Second) // virtual
			notes.expect(0, c.note, s.readWith(s.throughProxy(notes, kgo.ClientID(await.ClientID)), "orders", 0, c.offsets))
			time.Sleep(5 * time.Second) // until the rule has let the request go
			notes.expect(0, "", s.readWith(s.throughProxy(notes, kgo.ClientID(await.ClientID)), "orders", 0, "0"))
		})
	}
}

func TestNotesAtTheEndOfATest(t *testing.T) {
	t.Parallel()
	const late = "since the test last read it, such as offset 1"
	for name, c := range map[string]struct {
		then func(stage)
		note string
	}{
		"nothing": {func(stage) {}, ""},
		"write":   {func(s stage) { s.produce(s.client(), 1) }, late},
		"commit":  {func(s stage) { s.end(s.transaction("pay", 1), kgo.TryCommit) }, late},
		"abort":   {func(s stage) { s.end(s.transaction("pay", 1), kgo.TryAbort) }, ""},
		"behind an open transaction": {func(s stage) {
			s.transaction("pay", 1)
			s.produce(s.client(), 1)
		}, "since the test last read it, such as offset 2"},
		"read again": {func(s stage) { s.produce(s.client(), 1); s.keys("orders", 0) }, ""},
		"open at the read": {func(s stage) {
			open := s.transaction("pay", 1)
			s.keys("orders", 1)
			s.end(open, kgo.TryCommit)
		}, late},
		"reset": {func(s stage) {
			if err := s.server.Reset(s.Context()); err != nil {
				s.Fatal(err)
			}
		}, ""},
	} {
		var notes *notebook
		onNotedStage(t, brokertest.Options{}, func(s stage, n *notebook) {
			notes = n
			s.produce(s.client(), 1)
			s.keys("orders", 0)
			c.then(s)
		})
		if got := notes.take(); !strings.Contains(got, c.note) || c.note == "" && got != "" {
			t.Errorf("%s: the notes are %q, want %q", name, got, c.note)
		}
	}
}

func TestARepeatedCommitAfterAKillIsNoProgress(t *testing.T) {
	t.Parallel()
	for offset, noted := range map[int64]bool{1: true, 2: false} {
		notes := new(notebook)
		synctest.Test(t, func(t *testing.T) {
			notes.T = t
			cluster := brokertest.StartCluster(notes, 3, brokertest.Options{Topics: []broker.NewTopic{{Name: "orders", Partitions: 1}}})
			s := newStage(t, cluster.Servers[0])
			s.commit("billing", 1)
			if err := errors.Join(cluster.Kill(3), cluster.Start(t.Context(), 3)); err != nil {
				t.Fatal(err)
			}
			s.commit("billing", offset)
			s.commit("inspection", 1)
		})
		if got := notes.take(); strings.Contains(got, "no client has written or committed progress") != noted {
			t.Errorf("offset %d: the notes are %q", offset, got)
		}
	}
}
