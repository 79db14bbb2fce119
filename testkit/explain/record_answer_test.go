package explain_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker/brokertest"
)

// The explanation of an offset (stored once, copied, transactional, deleted, compacted and so on) matches a golden
// file, both with the brokers' events and from the log alone. Clocks start at midnight.
func TestWhatBecameOfARecord(t *testing.T) {
	plain := func(value string, count int) sending {
		return sending{client: "shop", id: -1, epoch: -1, first: -1, value: value, count: count, at: time.Unix(0, 0)}
	}
	said := newGoldenFile(t, "answers.txt")
	for _, c := range []struct {
		name   string
		do     func(*stage)
		offset int64
		advice bool // whether the answer includes advice
	}{
		{"stored once", func(s *stage) { s.sendValues(0, 1, "a", "b", "c") }, 1, false},
		{"equal to earlier records", func(s *stage) {
			for _, value := range []string{"a", "b", "a"} {
				s.must(s.send(plain(value, 2)))
			}
		}, 5, false},
		{"equal to later records", func(s *stage) {
			for range 3 {
				s.must(s.send(plain("a", 1)))
			}
		}, 0, false},
		{"recognized", func(s *stage) {
			p := s.init("shop", "")
			p.at = time.Now()
			for range 3 {
				s.must(s.send(p))
			}
		}, 0, false},
		{"in an open transaction", func(s *stage) { s.must(s.send(s.init("shop", "pay"))) }, 0, false},
		{"behind an open transaction", func(s *stage) {
			s.must(s.send(s.init("bank", "pay")))
			s.must(s.send(plain("a", 1)))
		}, 1, true},
		{"committed", func(s *stage) { s.ended(true) }, 0, false},
		{"the marker of a commit", func(s *stage) { s.ended(true) }, 2, false},
		{"aborted by its producer", func(s *stage) { s.ended(false) }, 0, false},
		{"the marker of an abort", func(s *stage) { s.ended(false) }, 2, false},
		{"aborted by a newer instance", func(s *stage) {
			s.must(s.send(s.init("shop", "pay")))
			s.init("shop-2", "pay")
		}, 0, true},
		{"timed out", func(s *stage) {
			s.must(s.send(s.init("shop", "pay")))
			time.Sleep(time.Minute)
		}, 0, true},
		{"deleted", func(s *stage) {
			s.must(s.send(plain("a", 3)))
			upTo := kadm.Offsets{}
			upTo.AddOffset(topic, 0, 2, -1)
			_, err := kadm.NewClient(s.client("admin")).DeleteRecords(s.t.Context(), upTo)
			s.must(err)
		}, 1, false},
		{"compacted", func(s *stage) {
			for _, value := range []string{"a", "b", "c"} {
				b := plain(value, 1)
				b.key, b.at = "k", time.Now()
				s.must(s.send(b))
				time.Sleep(time.Hour)
			}
		}, 0, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newStage(t, 1, map[string]string{"log.cleanup.policy": "compact,delete", "log.retention.ms": "-1", "log.roll.ms": "60000", "log.cleaner.min.cleanable.ratio": "0"})
				c.do(s)
				for _, source := range []string{"with events", "by the log alone"} {
					got := s.ask(c.offset, source == "with events")
					if got.Error != "" || source == "with events" && (got.Do != "") != c.advice {
						t.Errorf("%s: %+v", source, got)
					}
					said.add(c.name+", "+source, got.Text+"\n"+got.Do)
				}
			})
		})
	}
}

// ended writes a transaction of two records, and commits or aborts it.
func (s *stage) ended(commit bool) {
	s.t.Helper()
	p := s.init("shop", "pay")
	s.must(s.send(p))
	p.value = "second"
	s.must(s.send(p.then(1)))
	s.must(s.end(p, commit))
	time.Sleep(time.Second)
}

// A record that only the leader has stored is explained as waiting on that broker, and as removed once its log is
// truncated to match a new leader's.
func TestARecordOfTheLeaderAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 3, nil)
		b := sending{client: "shop", id: -1, epoch: -1, first: -1, node: s.leader()}
		s.must(s.send(b)) // replicated to all brokers
		link := func(do func(from, to string)) {
			for _, other := range s.servers {
				if id := other.NodeID(); int(id) != b.node {
					do(brokertest.HostName(id), brokertest.HostName(int32(b.node)))
					do(brokertest.HostName(int32(b.node)), brokertest.HostName(id))
				}
			}
		}
		link(s.cluster.Network.Cut)
		if err := s.send(b); !errors.Is(err, kerr.RequestTimedOut) {
			t.Fatalf("without followers: %v", err)
		}
		leader := fmt.Sprint("broker ", b.node)
		if got := s.ask(1, true); got.Error != "" || !strings.Contains(got.Text, leader) {
			t.Errorf("waiting: %+v", got)
		}
		time.Sleep(time.Minute)
		link(s.cluster.Network.Heal)
		time.Sleep(time.Minute)
		if got := s.ask(1, true); got.Error != "" || got.Do != "" || !strings.Contains(got.Text, leader+" removed offset 1") {
			t.Errorf("after the election: %+v", got)
		}
	})
}

// Asking for the explanation of an offset that does not exist returns an error with the reason, even if a deleted topic
// of the same name had that offset.
func TestNoSuchRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, nil)
		if got := s.ask(0, true); got.Error != "orders-0 is empty" {
			t.Errorf("%+v", got)
		}
		for range 3 {
			s.must(s.send(sending{id: -1, epoch: -1, first: -1}))
		}
		_, err := kadm.NewClient(s.client("admin")).DeleteTopics(t.Context(), topic)
		s.must(err)
		s.must(s.create(topic))
		s.must(s.send(sending{id: -1, epoch: -1, first: -1}))
		if got := s.ask(1, true); got.Error != "orders-0 has no offset 1 yet: the next record gets offset 1" {
			t.Errorf("%+v", got)
		}
	})
}
