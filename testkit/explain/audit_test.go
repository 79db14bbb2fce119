package explain_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/explain"
)

// overflowed returns the events that are left when a busy producer has displaced those of earlier writes.
func (s *stage) overflowed() []event.Event {
	return slices.DeleteFunc(s.events(), func(e event.Event) bool { return e.Kind <= event.Advance })
}

func TestRecordsOfAFailedRequest(t *testing.T) {
	for script, lost := range map[string]bool{
		"a": true, "a / b c": true, "ab / a": true, "aa / a": true, "a / @ a": true,
		"a / a": false, "ab / c b da": false, "a / > a": false,
	} {
		for _, rule := range []string{"drop", "error code=NOT_LEADER_OR_FOLLOWER"} {
			t.Run(rule+" "+script, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					s := newStage(t, 1, keepForever)
					s.addPartition()
					s.behindFaults(rule).play(script)
					found, _ := s.problems(s.events())
					isLost := func(x explain.Explanation) bool {
						return x.Problem == explain.Lost || strings.HasPrefix(x.Records, "not stored")
					}
					isUnknown := func(x explain.Explanation) bool {
						return x.Problem == explain.Unknown || strings.Contains(x.Records, "not known")
					}
					if slices.ContainsFunc(found, isLost) != lost || slices.ContainsFunc(found, isUnknown) {
						t.Errorf("%+v", found)
					}
					if found, _ = s.problems(s.overflowed()); len(found) != 1 || !isUnknown(found[0]) {
						t.Errorf("after an overflow: %+v", found)
					}
				})
			})
		}
	}
}

func TestAnOvertakenFirstBatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, nil)
		first := s.init("shop", "")
		second := first.then(1)
		second.value = "second"
		s.must(s.send(second))
		if err := s.send(first); !errors.Is(err, kerr.OutOfOrderSequenceNumber) {
			t.Fatal(err)
		}
		want := func(all []event.Event, cause explain.Cause, records string) {
			t.Helper()
			if found, _ := s.problems(all); len(found) != 1 || found[0].Cause != cause || !strings.HasPrefix(found[0].Records, records) {
				t.Errorf("%+v, want %q and %q", found, cause, records)
			}
		}
		want(s.events(), explain.Overtaken, "not stored")
		want(s.overflowed(), explain.SequenceBehind, "it is not known")
		first.epoch++
		s.must(s.send(first))
		want(s.events(), explain.Overtaken, "stored")
	})
}

func TestARuleThatHitsAFirstBatchGetsAWarning(t *testing.T) {
	for _, byRule := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			s := newStage(t, 1, nil)
			first := s.init("shop", "")
			if byRule {
				hit := event.Of(event.Fault)
				hit.Rule, hit.State, hit.Code, hit.Forwarded = "1", "error", kerr.NotLeaderForPartition.Code, event.Dropped
				hit.Client, hit.API, hit.Topic, hit.Partition = "shop", kmsg.Produce.Int16(), topic, 0
				hit.At, hit.ProducerID, hit.ProducerEpoch, hit.Sequence = time.Now().UnixNano(), first.id, first.epoch, 0
				s.ring.Relay(&hit)
			}
			second := first.then(1)
			second.value = "second"
			s.must(s.send(second))
			s.wantRejected(s.send(first))
			found, _ := s.problems(s.events())
			if found[0].Cause != explain.Overtaken || strings.Contains(found[0].Do, "nth=2") != byRule {
				t.Errorf("by a rule=%t: %+v", byRule, found[0])
			}
		})
	}
}

// Two producers with one id are told apart by their records, because their client ids can be equal.
func TestAReusedProducerID(t *testing.T) {
	for _, c := range []struct {
		client, value string
		lost          int
	}{{"shop", "", 0}, {"shop", "other", 1}, {"bank", "", 1}} {
		synctest.Test(t, func(t *testing.T) {
			s := newStage(t, 1, nil)
			p := s.init("shop", "")
			s.must(s.send(p))
			time.Sleep(time.Second)
			p.client, p.value = c.client, c.value
			s.must(s.send(p))
			found, _ := s.problems(s.events())
			if len(found) != c.lost || c.lost > 0 && (found[0].Problem != explain.Lost || found[0].Cause != explain.ReusedID) {
				t.Errorf("%+v: %+v", c, found)
			}
			if got := s.ask(0, true).Text; strings.Count(got, "are lost") != c.lost || s.logs()[0].Batches[0].Mistaken != c.lost {
				t.Errorf("%+v: %s", c, got)
			}
		})
	}
}

func TestAnAuditNamesItsGaps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, keepForever)
		s.ended(true)
		restart := len(s.events())
		s.sendValues(0, 1, "a")
		for gaps, all := range [][]event.Event{s.events(), s.events()[restart:]} {
			if _, audit := s.problems(all); len(audit.Gaps) != gaps {
				t.Errorf("%q, want %d", audit.Gaps, gaps)
			}
		}
	})
}

func TestATruncationWithoutItsWrites(t *testing.T) {
	e := event.Of(event.Truncate)
	e.Topic, e.Partition = topic, 0
	e.Offset, e.LastOffset = 4, 5
	if got := explain.AboutEvents([]event.Event{e})["event:0"].Text; !strings.Contains(got, "not known") {
		t.Error(got)
	}
}

func TestAPartitionWithoutAMajority(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 3, nil)
		create := kmsg.NewPtrCreateTopicsRequest()
		create.Topics = []kmsg.CreateTopicsRequestTopic{{
			Topic: "pairs", NumPartitions: -1, ReplicationFactor: -1,
			ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{1, 3}}, {Partition: 1, Replicas: []int32{1, 2}}},
		}}
		s.must(kerr.ErrorForCode(ask[*kmsg.CreateTopicsResponse](s, "admin", 1, create).Topics[0].ErrorCode))
		time.Sleep(10 * time.Second)
		s.must(s.cluster.Kill(3))
		time.Sleep(time.Minute)
		if s.send(sending{topic: "pairs", id: -1, epoch: -1, first: -1}) == nil {
			t.Fatal("the partition took a record")
		}
		for problems, all := range map[int][]event.Event{2: s.events(), 1: nil} {
			found, _ := s.problems(all)
			if len(found) != problems || found[0].Stopped == nil || !slices.Equal(found[0].Stopped.Partitions, []int32{0}) {
				t.Fatalf("%+v", found)
			}
			for _, x := range found {
				if x.Cause != explain.NoMajority || !strings.Contains(x.Do, "broker 3") {
					t.Errorf("%+v", x)
				}
			}
		}
		elect := kmsg.NewPtrElectLeadersRequest()
		elect.ElectionType = 1 // unclean
		elect.Topics = []kmsg.ElectLeadersRequestTopic{{Topic: "pairs", Partitions: []int32{0}}}
		s.must(kerr.ErrorForCode(ask[*kmsg.ElectLeadersResponse](s, "admin", 1, elect).Topics[0].Partitions[0].ErrorCode))
		time.Sleep(5 * time.Second)
		if found, _ := s.problems(nil); len(found) != 0 {
			t.Errorf("after an unclean election: %+v", found)
		}
	})
}

func TestRequestsBehindALostResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, keepForever)
		s.behindFaults("lose-response then=hang").play("a b c c / b")
		found, _ := s.problems(s.events())
		if len(found) != 1 || found[0].Problem != explain.Lost || found[0].Batch.Correlation != 4 {
			t.Errorf("only c is lost: %+v", found)
		}
	})
}

func TestARuleKeepsItsNameIfItSwallowsLaterRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, keepForever)
		s.behindFaults("lose-response then=hang").play("a b / b")
		wantPhrases(t, s.brief(), "lose-response hit 2 Produce requests")
	})
}

// After a lost response, KafkaJS gives the sequence number to the next record, and retries with a new one.
func TestARetryWithANewSequenceNumber(t *testing.T) {
	for between, want := range map[string][]explain.Problem{"other": {explain.Duplicated, explain.Lost}, "": nil} {
		synctest.Test(t, func(t *testing.T) {
			s := newStage(t, 1, nil)
			p := s.init("shop", "")
			s.must(s.send(p))
			lost := s.events()[slices.IndexFunc(s.events(), func(e event.Event) bool { return e.Kind == event.Append })]
			lost.Kind, lost.Forwarded, lost.Delivered = event.Fault, event.Passed, event.Dropped
			s.ring.Relay(&lost)
			delete(s.clients, "shop") // for a new connection
			next := p
			next.value = between
			s.must(s.send(next))
			s.must(s.send(p.then(1)))
			found, _ := s.problems(s.events())
			if !slices.EqualFunc(found, want, func(x explain.Explanation, p explain.Problem) bool { return x.Problem == p }) {
				t.Errorf("%+v, want %v", found, want)
			}
		})
	}
}

// A retry that the broker recognizes ends the client's doubt only if its response arrives.
func TestACopyInANewEpoch(t *testing.T) {
	for failures, copies := range map[int]int{1: 0, 2: 1} {
		synctest.Test(t, func(t *testing.T) {
			s := newStage(t, 1, nil)
			p := s.init("shop", "")
			for i, kind := range []event.Kind{event.Append, event.Duplicate} {
				if s.must(s.send(p)); i < failures {
					failed := s.events()[slices.IndexFunc(s.events(), func(e event.Event) bool { return e.Kind == kind })]
					failed.Kind, failed.State, failed.Code, failed.Digests = event.Fault, "error", kerr.RequestTimedOut.Code, ""
					s.ring.Relay(&failed)
				}
			}
			p.epoch++
			s.must(s.send(p))
			found, _ := s.problems(s.events())
			found = slices.DeleteFunc(found, func(x explain.Explanation) bool { return x.Problem != explain.Duplicated })
			if len(found) != copies || copies > 0 && !strings.Contains(found[0].Do, "new epoch") {
				t.Errorf("after %d failures:\n%s", failures, textOf(t, found...))
			}
		})
	}
}
