package explain_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/sharegroup"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/testkit/console"
	"github.com/oncelog/oncelog/testkit/explain"
)

// getHistory requests the history of a record in partition 0 from a new console handler, and returns the HTTP response.
// If events is nil, the console has no broker events, as with any Kafka broker.
func (s *stage) getHistory(topic string, offset int64, events *event.Ring) *httptest.ResponseRecorder {
	options := []kgo.Opt{kgo.SeedBrokers(s.servers[0].Address()), kgo.Dialer(s.servers[0].Dial)}
	page := console.New(console.Config{Client: options, History: explain.RecordHistories(options, events)})
	defer page.Close()
	w := httptest.NewRecorder()
	target := fmt.Sprintf("http://localhost/api/history?topic=%s&partition=0&offset=%d", topic, offset)
	page.ServeHTTP(w, httptest.NewRequest(http.MethodGet, target, nil))
	return w
}

func (s *stage) historyOf(offset int64, events *event.Ring) (h explain.RecordHistory) {
	s.t.Helper()
	w := s.getHistory(topic, offset, events)
	if err := json.Unmarshal(w.Body.Bytes(), &h); err != nil || w.Code != http.StatusOK {
		s.t.Fatalf("offset %d: %d, %v: %s", offset, w.Code, err, w.Body)
	}
	return h
}

// sendValues sends one batch without a producer id. All its records have the key k and the same timestamp.
func (s *stage) sendValues(partition int32, timestamp int64, values ...string) {
	s.t.Helper()
	builder := record.NewBuilder(record.BuilderOptions{ProducerID: -1, ProducerEpoch: -1, BaseSequence: -1})
	for _, value := range values {
		builder.Append(record.Record{Timestamp: timestamp, Key: []byte("k"), Value: []byte(value)})
	}
	r := kmsg.NewPtrProduceRequest()
	r.Acks, r.TimeoutMillis = -1, 1000
	r.Topics = []kmsg.ProduceRequestTopic{
		{Topic: topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: partition, Records: builder.Build()}}},
	}
	s.must(kerr.ErrorForCode(ask[*kmsg.ProduceResponse](s, "shop", 1, r).Topics[0].Partitions[0].ErrorCode))
}

func numbered(prefix string, n int) (values []string) {
	for i := range n {
		values = append(values, fmt.Sprint(prefix, i))
	}
	return values
}

func (s *stage) addPartition() {
	_, err := kadm.NewClient(s.client("admin")).CreatePartitions(s.t.Context(), 1, topic)
	s.must(err)
	time.Sleep(time.Second)
}

var keepForever = map[string]string{"log.retention.ms": "-1", "group.initial.rebalance.delay.ms": "0"}

// The histories of two records with the same key and value name each other as original and copy, and give the expected
// cause of the duplication, with and without the brokers' events.
func TestHistoryOfCopies(t *testing.T) {
	for _, c := range []struct {
		name          string
		do            func(*stage)
		first, second int64
		cause, says   string
	}{
		{"a large batch is sent again", func(s *stage) {
			for _, prefix := range []string{"a", "b", "c", "a"} {
				s.sendValues(0, 1, numbered(prefix, 5000)...)
			}
		}, 1234, 16234, "unknown", "are equal"},
		{"the application repeats a record and its timestamp", func(s *stage) {
			s.sendValues(0, 1, "a")
			s.sendValues(0, 1, "a")
		}, 0, 1, "unknown", "are equal"},
		{"twice in one batch", func(s *stage) { s.sendValues(0, 1, "a", "b", "a") }, 0, 2, "application", "one batch"},
		{"again much later", func(s *stage) {
			s.sendValues(0, 1000, "a")
			s.sendValues(0, 1000, numbered("b", 5000)...)
			s.sendValues(0, 4000, "a")
		}, 0, 5001, "unknown", "are equal"},
		{"the same timestamp in another batch", func(s *stage) {
			s.sendValues(0, 1, "a")
			s.sendValues(0, 1, "a", "b")
		}, 0, 1, "unknown", "are equal"},
		{"twice by an idempotent producer", func(s *stage) {
			p := s.init("shop", "")
			s.must(s.send(p))
			s.must(s.send(p.then(1)))
		}, 0, 1, "application", "as new records"},
		{"after a restart", func(s *stage) {
			s.must(s.send(s.init("shop", "")))
			s.must(s.send(s.init("shop", "")))
		}, 0, 1, "producers", "Two producers"},
		{"after an abort", func(s *stage) {
			for _, commit := range []bool{false, true} {
				p := s.init("shop", "pay")
				s.must(s.send(p))
				s.must(s.end(p, commit))
				time.Sleep(time.Second)
			}
		}, 0, 2, "aborted", "was aborted"},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newStage(t, 1, keepForever)
				c.do(s)
				for _, events := range []*event.Ring{s.ring, nil} {
					if events == nil && c.says == "as new records" {
						c.cause = "unknown" // only events can rule out a retry with new sequence numbers
					}
					withoutAdvice := c.cause == "unknown" || c.cause == "application" || c.cause == "aborted"
					for role, pair := range map[string][2]int64{"original": {c.first, c.second}, "copy": {c.second, c.first}} {
						got := s.historyOf(pair[0], events).Copies
						if got.Role != role || got.Cause != c.cause || got.Count != 1 || got.Others[0].Offset != pair[1] ||
							!got.Complete || !strings.Contains(got.Text, c.says) || (got.Do == "") != withoutAdvice {
							t.Errorf("the %s: %+v", role, got)
						}
					}
				}
			})
		})
	}
}

// The history of a record written in several transactions gives "aborted" as the cause of its copies only if at most
// one is not aborted. Otherwise it warns that read_committed consumers can get it twice.
func TestAbortedAttemptsHideNoDuplicate(t *testing.T) {
	for _, c := range []struct {
		outcomes string // one letter per transaction: aborted, committed or open
		harmless bool
	}{
		{"acc", false}, {"cac", false}, {"cca", false}, {"aco", false}, {"aaaaaaaaaaaacc", false},
		{"aac", true}, {"aaa", true}, {"aaaaaaaaaaaac", true},
	} {
		t.Run(c.outcomes, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newStage(t, 1, keepForever)
				for _, outcome := range c.outcomes {
					p := s.init("shop", "pay")
					s.must(s.send(p))
					if outcome != 'o' {
						s.must(s.end(p, outcome == 'c'))
					}
					time.Sleep(time.Second)
				}
				for i := range c.outcomes {
					got := s.historyOf(int64(2*i), nil).Copies // a marker follows each record
					if (got.Cause == "aborted") != c.harmless || strings.Contains(got.Text, "can get it 2 times") == c.harmless {
						t.Errorf("offset %d: %+v", 2*i, got)
					}
					if !c.harmless && c.outcomes[got.Others[0].Offset/2] == 'a' {
						t.Errorf("offset %d is explained by an aborted record: %+v", 2*i, got)
					}
				}
			})
		})
	}
}

func TestHistoryFindsNoFalseCopies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, keepForever)
		s.addPartition()
		s.sendValues(0, 1, "a", "b")
		s.must(s.send(sending{id: -1, epoch: -1, first: -1, key: "other", value: "a"}))
		s.sendValues(1, 2, "b")
		if got := s.historyOf(0, s.ring).Copies; got.Role != "single" || got.Compared != 4 {
			t.Errorf("the same value under another key: %+v", got)
		}
		if got := s.historyOf(1, s.ring).Copies; got.Role != "original" || got.Others[0].Partition != 1 {
			t.Errorf("a copy in another partition: %+v", got)
		}
		for range 9 {
			s.sendValues(1, 3, make([]string, 50_000)...)
		}
		if got := s.historyOf(0, s.ring).Copies; got.Role != "unknown" || got.Complete {
			t.Errorf("in a topic that is too large to compare: %+v", got)
		}
	})
}

func TestHistoryNeedsOnlyTheLeaderOfItsPartition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 3, keepForever)
		create := kmsg.NewPtrCreateTopicsRequest()
		create.Topics = []kmsg.CreateTopicsRequestTopic{{
			Topic: "apart", NumPartitions: -1, ReplicationFactor: -1,
			ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{1}}, {Partition: 1, Replicas: []int32{3}}},
		}}
		s.must(kerr.ErrorForCode(ask[*kmsg.CreateTopicsResponse](s, "admin", 1, create).Topics[0].ErrorCode))
		time.Sleep(10 * time.Second)
		s.must(s.send(sending{topic: "apart", id: -1, epoch: -1, first: -1}))
		s.must(s.cluster.Kill(3))
		time.Sleep(time.Minute)
		var got explain.RecordHistory
		w := s.getHistory("apart", 0, s.ring)
		if err := json.Unmarshal(w.Body.Bytes(), &got); err != nil || w.Code != http.StatusOK {
			t.Fatalf("%d, %v: %s", w.Code, err, w.Body)
		}
		if got.Writer.Client != "app" || got.Copies.Role != "unknown" || got.Copies.Complete || got.Copies.Compared != 1 {
			t.Errorf("%s", w.Body)
		}
	})
}

func TestWhyFindsEqualRecordsInALargeBatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, keepForever)
		for _, prefix := range []string{"x", "a", "b", "c", "a"} {
			s.sendValues(0, 1, numbered(prefix, 5000)...)
		}
		for offset, want := range map[int64]string{5001: "equal to those at offset 20001", 24000: "equal to those at offset 9000"} {
			if got := s.ask(offset, true); !strings.Contains(got.Text, want) {
				t.Errorf("offset %d: %+v", offset, got)
			}
		}
	})
}

func TestHistoryOfWriterAndTransaction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, keepForever)
		p := s.init("shop", "pay")
		s.must(s.send(p))
		for range 10 {
			s.sendValues(0, 1, numbered("a", 500)...)
		}
		if got := s.historyOf(0, s.ring); got.Transaction.State != "open" || got.Writer.Client != "shop" || got.Writer.Unknown != "" {
			t.Errorf("%+v", got)
		}
		s.must(s.end(p, false))
		time.Sleep(time.Second)
		for events, why := range map[*event.Ring]string{nil: "does not store", event.NewRing(1): "no longer known"} {
			got := s.historyOf(0, events)
			if w := got.Writer; w.Client != "" || !strings.Contains(w.Unknown, why) || w.TransactionalID != "pay" || w.ProducerID != p.id {
				t.Errorf("without its events: %+v", w)
			}
			if got.Transaction.State != "aborted" {
				t.Errorf("with a marker far away: %+v", got.Transaction)
			}
		}
		if got := s.historyOf(1, s.ring).Transaction; got.State != "none" {
			t.Errorf("outside the transaction: %+v", got)
		}
		for _, offset := range []int64{5001, 5002} { // the marker, and the end
			if w := s.getHistory(topic, offset, s.ring); w.Code != http.StatusNotFound {
				t.Errorf("offset %d: %d, %s", offset, w.Code, w.Body)
			}
		}
	})
}

// setOffset commits an offset from outside a group.
func (s *stage) setOffset(group string, partition int32, offset int64) {
	s.t.Helper()
	s.coordinator("admin", 0, group)
	offsets := kadm.Offsets{}
	offsets.AddOffset(topic, partition, offset, -1)
	s.must(kadm.NewClient(s.client("admin")).CommitAllOffsets(s.t.Context(), group, offsets))
}

// member joins a consumer to a group, with from as its reset offset, and returns a function that polls up to the given
// number of records and commits them immediately.
func (s *stage) member(group string, from kgo.Offset) func(records int) {
	client, err := kgo.NewClient(kgo.SeedBrokers(s.servers[0].Address()), kgo.Dialer(s.servers[0].Dial), kgo.ClientID(group+"-1"),
		kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.ConsumeResetOffset(from), kgo.DisableAutoCommit())
	s.must(err)
	s.t.Cleanup(client.Close)
	time.Sleep(10 * time.Second)
	return func(n int) {
		s.must(client.CommitRecords(s.t.Context(), client.PollRecords(s.t.Context(), n).Records()...))
	}
}

func TestHistoryOfGroups(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, keepForever)
		s.addPartition()
		s.setOffset("early", 0, 2)
		billing := s.member("billing", kgo.NewOffset().AtStart())
		s.sendValues(0, 1, "a", "b")
		billing(1)
		billing(1)
		late := s.member("late", kgo.NewOffset().AtEnd())
		s.sendValues(0, 1, "c")
		late(1)
		s.member("busy", kgo.NewOffset().AtStart())
		s.setOffset("by-hand", 0, 2)
		s.setOffset("by-hand", 0, 3)
		s.setOffset("next", 0, 1)
		s.setOffset("elsewhere", 1, 0)
		s.setOffset("beyond", 0, 99)
		s.setOffset("back", 0, 3)
		s.setOffset("back", 0, 0)
		want := map[string][2]string{
			"billing": {"passed", "member billing-1 committed"}, "late": {"began_past", "offset is 3"},
			"by-hand": {"set", "offset is 3. The commit that passed the record, of offset 2, came from"},
			"next":    {"before", "is its next"}, "back": {"rewound", "moved back"},
			"early":     {"unknown", "before the record was written"},
			"elsewhere": {"none", "no committed offset"}, "busy": {"none", "no committed offset"}, "beyond": {"unknown", "beyond the end"},
		}
		got := s.historyOf(1, s.ring)
		if len(got.Groups) != len(want) || !got.AllGroups {
			t.Errorf("%+v", got)
		}
		for _, g := range got.Groups {
			if g.State != want[g.Name][0] || !strings.Contains(g.Text, want[g.Name][1]) {
				t.Errorf("%+v, want %q", g, want[g.Name])
			}
		}
		for _, want := range []string{"billing=once", "late=never", "busy=once", "by-hand=never", "next=not-yet"} {
			if !strings.Contains(states(got.Sent), want) {
				t.Errorf("%s, want %s", states(got.Sent), want)
			}
		}
		for _, g := range s.historyOf(1, nil).Groups {
			if g.Name == "billing" && (g.State != "past" || g.Text != "Its committed offset is 2.") {
				t.Errorf("without events: %+v", g)
			}
		}
	})
}

// A record's history does not claim that a group consumed the record ("passed") if the group may have skipped it,
// because its first known commit was already beyond it or its earlier offset was deleted.
func TestHistoryOfGroupsThatMayHaveSkipped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, keepForever)
		s.join("returned") // its session ends without a commit
		s.setOffset("overtaken", 0, 0)
		time.Sleep(time.Minute)
		running := s.member("running", kgo.NewOffset().AtStart())
		s.sendValues(0, 1, "a", "b")
		time.Sleep(time.Second)
		running(2)
		s.must(s.deleteBefore(1))
		returned, overtaken := s.member("returned", kgo.NewOffset().AtEnd()), s.member("overtaken", kgo.NewOffset().AtEnd())
		s.sendValues(0, time.Now().UnixMilli(), "c")
		returned(1)
		overtaken(1)
		got := map[string]string{}
		for _, g := range s.historyOf(1, s.ring).Groups {
			got[g.Name] = g.State
		}
		if want := "map[overtaken:past returned:began_past running:past]"; fmt.Sprint(got) != want {
			t.Errorf("%v, want %s", got, want)
		}
	})
}

func (s *stage) deleteBefore(offset int64) error {
	before := kadm.Offsets{}
	before.AddOffset(topic, 0, offset, -1)
	deleted, err := kadm.NewClient(s.client("admin")).DeleteRecords(s.t.Context(), before)
	return errors.Join(err, deleted.Error())
}

func TestHistoryInAShareGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, keepForever)
		for i := range 4 {
			s.sendValues(0, 1, fmt.Sprint(i))
		}
		worker := s.worker("anna", "g")
		for _, how := range []kgo.AckStatus{kgo.AckAccept, kgo.AckReject, 0} {
			s.takes(worker, how)
		}
		for offset, want := range []string{"acknowledged", "archived", "acquired", "unknown"} {
			if got := s.historyOf(int64(offset), s.ring).Groups; len(got) != 1 || got[0].State != want {
				t.Errorf("offset %d: %+v, want %s", offset, got, want)
			}
		}
		for offset, want := range map[int64]string{0: "past", 2: "unknown"} {
			if got := s.historyOf(offset, nil).Groups; len(got) != 1 || got[0].State != want {
				t.Errorf("offset %d without events: %+v, want %s", offset, got, want)
			}
		}
	})
}

func TestHistoryOfADeadLetter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, keepForever)
		admin := s.client("admin")
		_, err := kadm.NewClient(admin).CreateTopic(t.Context(), 1, 1, map[string]*string{"errors.deadletterqueue.group.enable": new("true")}, "dlq.t")
		s.must(err)
		s.must(sharegroup.Configure(t.Context(), admin, "g", map[string]string{"errors.deadletterqueue.topic.name": "dlq.t"}))
		s.sendValues(0, 1, "a")
		s.takes(s.worker("anna", "g"), kgo.AckReject)
		time.Sleep(10 * time.Second)
		if got := s.historyOf(0, s.ring); got.Groups[0].State != "archived" || !strings.Contains(got.Groups[0].Text, "dlq.t") {
			t.Errorf("%+v", got)
		}
		if got := s.getHistory("dlq.t", 0, s.ring).Body.String(); !strings.Contains(got, "the dead letter of orders:0@0") {
			t.Error(got)
		}
	})
}
