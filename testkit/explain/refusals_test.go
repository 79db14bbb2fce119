package explain_test

import (
	"errors"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/explain"
)

// For each kind of rejected request, Refusals returns the expected cause, the events that led to it, and some advice.
func TestRefusalsNameTheirCause(t *testing.T) {
	for _, c := range []struct {
		name    string
		brokers int
		want    error
		cause   explain.Cause
		because string // the kinds of the events that led to it
		refused func(s *stage) error
	}{
		{"a batch is missing", 1, kerr.OutOfOrderSequenceNumber, explain.MissingBatch, "append", func(s *stage) error {
			p := s.init("app", "")
			s.must(s.send(p))
			return s.send(p.then(3))
		}},
		{"two batches change places", 1, kerr.OutOfOrderSequenceNumber, explain.MissingBatch, "append append", func(s *stage) error {
			p := s.init("app", "")
			s.must(s.send(p))
			err := s.send(p.then(2))
			time.Sleep(5 * time.Millisecond)
			s.must(s.send(p.then(1)))
			return err
		}},
		{"the batch before was refused", 1, kerr.OutOfOrderSequenceNumber, explain.MissingBatch, "append refused", func(s *stage) error {
			p := s.init("app", "")
			s.must(s.send(p))
			large := p.then(1)
			large.value = strings.Repeat("a", 2000)
			if err := s.send(large); err == nil {
				s.t.Error("a large batch is stored")
			}
			return s.send(p.then(2))
		}},
		{"repeated outside of the window", 1, kerr.OutOfOrderSequenceNumber, explain.RepeatedLate, "append append", func(s *stage) error {
			p := s.init("app", "")
			for i := range 7 {
				s.must(s.send(p.then(int32(i))))
			}
			return s.send(p)
		}},
		{"cut in another way", 1, kerr.OutOfOrderSequenceNumber, explain.Overlaps, "append", func(s *stage) error {
			p := s.init("app", "")
			p.count = 3
			s.must(s.send(p))
			p.count = 2
			return s.send(p.then(2))
		}},
		{"an older epoch", 1, kerr.InvalidProducerEpoch, explain.OlderEpoch, "append", func(s *stage) error {
			p := s.init("app", "")
			newer := p
			newer.epoch, newer.client = 1, "newer"
			s.must(s.send(newer))
			return s.send(p)
		}},
		{"a zombie", 1, kerr.InvalidProducerEpoch, explain.NewerInstance, "transaction fence", func(s *stage) error {
			zombie := s.init("app-0", "pay")
			s.must(s.send(zombie))
			s.init("app-1", "pay")
			return s.send(zombie.then(1))
		}},
		{"a producer that the partition does not know", 1, kerr.OutOfOrderSequenceNumber, explain.UnknownProducer, "", func(s *stage) error {
			return s.send(s.init("app", "pay").then(4))
		}},
		{"outside of a transaction", 1, kerr.TransactionAbortable, explain.NotAdded, "", func(s *stage) error {
			return s.send(s.init("old", "pay"))
		}},
		{"too large", 1, kerr.MessageTooLarge, "batch too large", "", func(s *stage) error {
			return s.send(sending{id: -1, epoch: -1, first: -1, value: strings.Repeat("a", 2000)})
		}},
		{"from the future", 1, kerr.InvalidTimestamp, "timestamp out of bounds", "", func(s *stage) error {
			return s.send(sending{id: -1, epoch: -1, first: -1, at: time.Now().Add(48 * time.Hour)})
		}},
		{"damaged", 1, kerr.CorruptMessage, "corrupt batch", "", func(s *stage) error {
			return s.send(sending{id: -1, epoch: -1, first: -1, value: "a", damage: true})
		}},
		{"that cannot be read", 1, kerr.UnknownServerError, "corrupt batch", "", func(s *stage) error {
			return s.send(sending{id: -1, epoch: -1, first: -1, value: "a", garble: true})
		}},
		{"to nowhere", 1, kerr.UnknownTopicOrPartition, "no such topic or partition", "", func(s *stage) error {
			return s.send(sending{id: -1, epoch: -1, first: -1, topic: "ordres"})
		}},
		{"to a coordinator's topic", 1, kerr.InvalidTopicException, "a topic of the broker's own", "", func(s *stage) error {
			s.coordinator("app", 0, "g") // creates the topic
			return s.send(sending{id: -1, epoch: -1, first: -1, topic: "__consumer_offsets"})
		}},
		{"a topic with a blank in its name", 1, kerr.InvalidTopicException, "a name that no topic can have", "", func(s *stage) error {
			return s.create("a b")
		}},
		{"a topic named like another", 1, kerr.InvalidTopicException, "a name too similar to another topic's", "", func(s *stage) error {
			s.must(s.create("a.b"))
			return s.create("a_b")
		}},
		{"a commit of a member that hung", 1, kerr.UnknownMemberID, "no member of the group any more", "group group", func(s *stage) error {
			member := s.join("g")
			time.Sleep(time.Minute)
			return s.commitOf(member, 1)
		}},
		{"a heartbeat with an older member epoch", 1, kerr.FencedMemberEpoch, "an older member epoch", "group group", func(s *stage) error {
			s.beats("one", "", 0)
			_, err := s.beat("one", "", 1)
			return err
		}},
		{"a commit with an older member epoch", 1, kerr.StaleMemberEpoch, "a commit with an older member epoch", "group group", func(s *stage) error {
			s.beats("one", "", 0)
			old := s.beats("two", "", 0)
			s.beats("one", "", -1)
			time.Sleep(time.Minute / 2)
			s.beats("two", "", old)
			return s.commitOf("two", old)
		}},
		{"a commit of a member whose partition has moved", 1, kerr.UnknownMemberID, "no member of the group any more", "group group group", func(s *stage) error {
			old := s.beats("one", "", 0)
			epoch := s.beats("two", "", 0)
			time.Sleep(30 * time.Second)
			epoch = s.beats("two", "", epoch)
			time.Sleep(30 * time.Second)
			s.beats("two", "", epoch)
			return s.commitOf("one", old)
		}},
		{"a second consumer with the same group.instance.id", 1, kerr.UnreleasedInstanceID, "another member still has its group.instance.id", "group", func(s *stage) error {
			s.beats("one", "till", 0)
			_, err := s.beat("two", "till", 0)
			return err
		}},
		{"a late worker", 1, kerr.InvalidRecordState, "the worker no longer has the record", "delivery", (*stage).acknowledgesLate},
		{"to a follower", 3, kerr.NotLeaderForPartition, "another broker leads", "leader", func(s *stage) error {
			return s.send(sending{id: -1, epoch: -1, first: -1, node: s.leader()%3 + 1})
		}},
		{"with a replica missing", 3, kerr.NotEnoughReplicas, "too few replicas in sync", "broker", func(s *stage) error {
			leader := s.leader()
			other := 2 + leader%2 // not the first broker, which is the client's seed
			if other == leader {
				other = 5 - other
			}
			s.must(s.servers[other-1].Stop())
			time.Sleep(time.Minute)
			return s.send(sending{id: -1, epoch: -1, first: -1, node: leader})
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				s := newStage(t, c.brokers, map[string]string{"message.max.bytes": "1000", "min.insync.replicas": strconv.Itoa(c.brokers)})
				if err := c.refused(s); !errors.Is(err, c.want) {
					t.Fatalf("answered %v, want %v", err, c.want)
				}
				found := explain.Refusals(s.events(), func(e *event.Event) bool { return e.Code == kerr.TypedErrorForCode(codeOf(c.want)).Code }, 1)
				if len(found) != 1 {
					t.Fatalf("%d refusals are explained", len(found))
				}
				var text strings.Builder
				s.must(found[0].Write(&text))
				t.Log(text.String())
				if x := found[0]; x.Cause != c.cause || x.Do == "" || x.Refused.Reason == "" {
					t.Errorf("cause %q, want %q; do %q", x.Cause, c.cause, x.Do)
				}
				var because []string
				for _, fact := range found[0].Because {
					because = append(because, fact.Event.Kind.String())
				}
				if got := strings.Join(because, " "); got != c.because {
					t.Errorf("because %q, want %q", got, c.because)
				}
			})
		})
	}
}

// Refusals cites a batch that a fault rule dropped as the reason for a sequence gap. It also explains injected errors
// and rejections known only from their response, but skips routine error codes.
func TestFaultsAndAnswersExplain(t *testing.T) {
	of := func(kind event.Kind, correlation int32, code int16) event.Event {
		e := event.Of(kind)
		e.Client, e.Port, e.Correlation, e.Code = "app", 40000, correlation, code
		return e
	}
	batch := func(e event.Event, sequence int32) event.Event {
		e.Topic, e.Partition, e.ProducerID, e.ProducerEpoch = topic, 0, 7, 0
		e.Sequence, e.LastSequence = sequence, sequence
		return e
	}
	lost := batch(of(event.Fault, 8, 0), 1)
	gap := batch(of(event.Refused, 9, kerr.OutOfOrderSequenceNumber.Code), 2)
	gap.WantSequence = 1
	answer := of(event.Request, 9, gap.Code)
	routine := of(event.Request, 10, kerr.MemberIDRequired.Code)
	there := of(event.Request, 11, kerr.TopicAlreadyExists.Code)
	made := of(event.Fault, 12, kerr.NotEnoughReplicas.Code)
	found := explain.Refusals([]event.Event{lost, gap, answer, routine, there, made}, every, 10)
	if len(found) != 3 || found[0].Cause != explain.Injected || found[1].Error != "TOPIC_ALREADY_EXISTS" || found[2].Cause != explain.MissingBatch {
		t.Fatalf("%+v", found)
	}
	if b := found[2].Because; len(b) != 1 || b[0].Event != lost {
		t.Errorf("%+v", b)
	}
}

func codeOf(err error) int16 {
	var known *kerr.Error
	errors.As(err, &known)
	return known.Code
}

// The advice that Refusals gives for a missing permission ends with the shell-quoted command that grants it. A request
// that a deny ACL forbids gets the standard advice instead.
func TestMissingPermissionNamesItsGrant(t *testing.T) {
	for _, c := range []struct{ operation, resource, principal, state, do string }{
		{"write", "topic:orders", "User:alice", "", "grant the permission: oncelog acl add alice write topic:orders"},
		{"alter", "cluster:kafka-cluster", "User:alice", "", "grant the permission: oncelog acl add alice alter cluster"},
		{"read", "group:it's; rm *", "User:CN=a b", "", `grant the permission: oncelog acl add 'CN=a b' read 'group:it'\''s; rm *' --literal`},
		{"idempotent-write", "cluster:kafka-cluster", "User:alice", "",
			"grant write on the topic to which the client writes: oncelog acl add alice write topic:NAME"},
		{"read", "topic:a", "User:alice", "deny", explain.ForbiddenByACL.Do()},
	} {
		e := event.Of(event.Refused)
		e.Code, e.Operation, e.Resource, e.Principal, e.State = kerr.TopicAuthorizationFailed.Code, c.operation, c.resource, c.principal, c.state
		found := explain.Refusals([]event.Event{e}, func(*event.Event) bool { return true }, 1)
		if len(found) != 1 || found[0].Do != c.do {
			t.Errorf("%s on %s: %+v, want %q", c.operation, c.resource, found, c.do)
		}
	}
}

func TestARequestThatIsNotServedHasOneEntry(t *testing.T) {
	for _, request := range []kmsg.Request{&kmsg.FetchRequest{Version: 3}, &kmsg.ProduceRequest{Version: 2}, &kmsg.LeaderAndISRRequest{}} {
		synctest.Test(t, func(t *testing.T) {
			s := newStage(t, 1, nil)
			conn, err := s.servers[0].Dial(t.Context(), "tcp", s.servers[0].Address())
			s.must(err)
			defer conn.Close()
			_, err = conn.Write(kmsg.NewRequestFormatter(kmsg.FormatterClientID("agent")).AppendRequest(nil, request, 1))
			s.must(err)
			time.Sleep(time.Second)
			summary, text := s.summary(s.ring.Kept(), 5)
			if len(summary.Entries) != 1 || len(summary.Entries[0]) != 1 || !strings.Contains(text, "closed the connection of agent") {
				t.Errorf("%T:\n%s", request, text)
			}
		})
	}
}
