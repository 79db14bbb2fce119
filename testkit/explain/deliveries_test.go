package explain_test

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/internal/sharegroup"
	"github.com/oncelog/oncelog/internal/sharegroup/sharetest"
)

// worker configures a share group to start at the earliest offset with a delivery limit of 2, and returns a named
// member that fetches one record at a time.
func (s *stage) worker(name, group string, more ...kgo.Opt) *kgo.Client {
	s.t.Helper()
	s.must(sharegroup.Configure(s.t.Context(), s.client("admin"), group, map[string]string{
		sharegroup.OffsetReset: "earliest", sharegroup.DeliveryLimit: "2",
	}))
	return s.shareMember(name, group, more...)
}

// shareMember returns a named member of a share group that fetches one record at a time. The member joins at once, which fixes the
// start offset of a new group.
func (s *stage) shareMember(name, group string, more ...kgo.Opt) *kgo.Client {
	s.t.Helper()
	c, err := kgo.NewClient(append([]kgo.Opt{
		kgo.SeedBrokers(s.servers[0].Address()), kgo.Dialer(s.servers[0].Dial), kgo.ClientID(name),
		kgo.ShareGroup(group), kgo.ConsumeTopics(topic), kgo.ShareMaxRecords(1), kgo.ShareMaxRecordsStrict(),
		kgo.ConnIdleTimeout(10 * time.Minute), sharetest.NoPrefetch(s.t),
	}, more...)...)
	s.must(err)
	s.t.Cleanup(c.Close)
	return c
}

// takes makes a share-group member fetch a record and acknowledge it with how. If how is 0, the record stays unacknowledged.
func (s *stage) takes(worker *kgo.Client, how kgo.AckStatus) {
	s.t.Helper()
	fetches := worker.PollRecords(s.t.Context(), 1)
	s.must(fetches.Err())
	if how == 0 {
		return
	}
	fetches.Records()[0].Ack(how)
	s.must(worker.FlushAcks(s.t.Context()))
}

// acknowledgesLate produces a record, makes a share-group member accept it after its lock has expired, and returns the
// broker's error.
func (s *stage) acknowledgesLate() (refused error) {
	s.must(s.send(sending{id: -1, epoch: -1, first: -1}))
	note := func(_ *kgo.Client, results kgo.ShareAckResults) { refused = results.Error() }
	slow := s.worker("slow", "g", kgo.ShareAckCallback(note))
	got := slow.PollRecords(s.t.Context(), 1).Records()
	time.Sleep(time.Minute)
	got[0].Ack(kgo.AckAccept)
	s.must(slow.FlushAcks(s.t.Context()))
	return refused
}

// The answer of explain.Ask about a record describes what share groups did with it, such as why it was redelivered or
// never will be. It matches the golden file with and without the brokers' events, and has advice only where the user
// can act.
func TestWhatShareGroupsDid(t *testing.T) {
	said := newGoldenFile(t, "deliveries.txt")
	for _, c := range []struct {
		name   string
		do     func(*stage)
		advice bool // whether the answer includes advice
	}{
		{"accepted", func(s *stage) { s.takes(s.worker("anna", "g"), kgo.AckAccept) }, false},
		{"rejected", func(s *stage) { s.takes(s.worker("anna", "g"), kgo.AckReject) }, false},
		{"released", func(s *stage) { s.takes(s.worker("anna", "g"), kgo.AckRelease) }, false},
		{"locked", func(s *stage) { s.takes(s.worker("anna", "g"), 0) }, false},
		{"not delivered yet", func(s *stage) {
			s.must(s.send(sending{id: -1, epoch: -1, first: -1, value: "next"}))
			s.takes(s.worker("anna", "g"), 0)
		}, false},
		{"the lock expired", func(s *stage) {
			s.takes(s.worker("anna", "g"), 0)
			s.takes(s.worker("bert", "g"), kgo.AckAccept)
		}, true},
		{"the worker was killed", func(s *stage) {
			var conns []net.Conn
			s.takes(s.worker("anna", "g", kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
				c, err := s.servers[0].Dial(ctx, network, address)
				conns = append(conns, c)
				return c, err
			})), 0)
			for _, c := range conns {
				s.must(c.Close())
			}
			s.takes(s.worker("bert", "g"), kgo.AckAccept)
		}, true},
		{"given up", func(s *stage) {
			anna := s.worker("anna", "g")
			s.takes(anna, kgo.AckRelease)
			s.takes(anna, kgo.AckRelease)
		}, true},
		{"older than the group", func(s *stage) {
			s.must(sharegroup.Configure(s.t.Context(), s.client("admin"), "g", map[string]string{sharegroup.OffsetReset: "latest"}))
			sent := make(chan error, 1)
			time.AfterFunc(time.Minute, func() { sent <- s.send(sending{id: -1, epoch: -1, first: -1}) })
			s.takes(s.shareMember("anna", "g"), kgo.AckAccept)
			s.must(<-sent)
		}, true},
		{"two groups", func(s *stage) {
			s.takes(s.worker("anna", "g"), kgo.AckAccept)
			s.takes(s.worker("bert", "h"), 0)
		}, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newStage(t, 1, nil)
				// the stage's other clients use versions that are too old
				asks, err := kgo.NewClient(kgo.SeedBrokers(s.servers[0].Address()), kgo.Dialer(s.servers[0].Dial))
				s.must(err)
				t.Cleanup(asks.Close)
				s.clients["asks"] = asks
				s.must(s.send(sending{id: -1, epoch: -1, first: -1}))
				c.do(s)
				offset := int64(0)
				if c.name == "not delivered yet" {
					offset = 1
				}
				for _, source := range []string{"with events", "by the log alone"} {
					got := s.ask(offset, source == "with events")
					if got.Error != "" || source == "with events" && (got.Do != "") != c.advice {
						t.Errorf("%s: %+v", source, got)
					}
					said.add(c.name+", "+source, got.Text+"\n"+got.Do)
				}
			})
		})
	}
}
