package explain_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/internal/testing/sweep"
	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/testkit/explain"
)

// All four views name the same records as copies, whether or not the client sets new timestamps.
func TestCopiesAfterFaults(t *testing.T) {
	for _, c := range sweep.Slice(0, []struct {
		name, rule, script string
		copies             string // as PARTITION@OFFSET
		cause              explain.Cause
	}{
		{"a lost response", "lose-response", "a / a", "0@1", explain.AnswerLost},
		{"a larger batch", "lose-response", "ab / cabd", "0@3 0@4", explain.AnswerLost},
		{"smaller batches", "lose-response", "ab / c a b", "0@3 0@4", explain.AnswerLost},
		{"another partition", "lose-response", "a / > a", "1@0", explain.AnswerLost},
		{"two lost responses", "lose-response times=2", "a / a / a", "0@1 0@2", explain.AnswerLost},
		{"heartbeats", "lose-response nth=2", "a a / a a a", "0@2", explain.AnswerLost},
		{"a timeout with requests in flight", "delay at=response for=3s", "a b c / abcd", "0@3 0@4 0@5", explain.GaveUp},
		{"the retry arrives first", "delay at=request for=3s", "a / a", "0@1", explain.GaveUp},
		{"an error after the append", "error at=response code=REQUEST_TIMED_OUT", "a b a", "0@2", explain.ErrorAfterAppend},
		{"a repeated request", "duplicate after=1s", "a a", "0@2", explain.DeliveredTwice},
		{"no retry", "lose-response", "a / b", "", ""},
		{"another client", "lose-response", "a / @ a", "", ""},
		{"other headers", "lose-response", "a / # a", "", ""},
		{"much later", "lose-response", "a / " + strings.Repeat(". ", 61) + "a", "", ""},
		{"no response was due", "lose-response", "0 a / a", "", ""},
		{"a lost request among heartbeats", "drop nth=2", "a a / a", "", ""},
		{"a repeat after a short delay", "delay at=response for=10ms", "a a", "", ""},
		{"a repeat long before the fault", "lose-response nth=3", "a a . b / a", "", ""},
	}) {
		for _, restamps := range sweep.Slice(0, []bool{false, true}) {
			t.Run(fmt.Sprint(c.name, ", restamps=", restamps), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					s := newStage(t, 1, keepForever)
					s.addPartition()
					p := s.behindFaults(c.rule)
					p.restamps = restamps
					p.play(c.script)
					s.wantCopies(strings.Fields(c.copies), c.cause)
				})
			})
		}
	}
}

// wantCopies checks the copies in the list of problems, in the view of logs, and in the answer and the history of each record.
func (s *stage) wantCopies(want []string, cause explain.Cause) {
	s.t.Helper()
	var listed, drawn []string
	problems, _ := s.problems(s.events())
	for _, x := range problems {
		if x.Problem != explain.Duplicated {
			continue
		}
		listed = append(listed, places(x.Batch.Partition, x.Batch.Offset, x.Batch.LastOffset)...)
		if x.Cause != cause || x.Do == "" {
			s.t.Errorf("%+v, want %q", x, cause)
		}
	}
	logs, originals := s.logs(), []string{}
	for _, p := range logs {
		for _, b := range p.Batches {
			for _, c := range b.Copies {
				drawn = append(drawn, places(p.Partition, c.Offset, c.Offset+c.Count-1)...)
				originals = append(originals, places(c.OfPartition, c.OfOffset, c.OfOffset+c.Count-1)...)
			}
		}
	}
	if slices.Sort(listed); !slices.Equal(listed, want) || !slices.Equal(drawn, want) {
		s.t.Errorf("why lists %q, and the logs show %q, want %q", listed, drawn, want)
	}
	for offset := range logs[0].HighWatermark {
		isCopy, hasCopy := slices.Contains(want, fmt.Sprint("0@", offset)), slices.Contains(originals, fmt.Sprint("0@", offset))
		text, history := s.ask(offset, true).Text, s.historyOf(offset, s.ring).Copies
		if strings.HasPrefix(text, "A duplicate") != isCopy || strings.Contains(text, "and again at") != hasCopy {
			s.t.Errorf("offset %d: %s", offset, text)
		}
		if (history.Cause == "retry") != (isCopy || hasCopy) || isCopy && history.Role != "copy" || hasCopy && history.Role != "original" {
			s.t.Errorf("offset %d: %+v", offset, history)
		}
		if text := s.ask(offset, false).Text; strings.Contains(text, "once") || !strings.Contains(text, "not known") {
			s.t.Errorf("offset %d without events: %s", offset, text)
		}
	}
}

func places(partition int32, first, last int64) (all []string) {
	for offset := first; offset <= last; offset++ {
		all = append(all, fmt.Sprintf("%d@%d", partition, offset))
	}
	return all
}

// The broker itself notices a client that stops waiting, without a fault rule.
func TestACopyAfterAClientsTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 3, keepForever)
		leader := s.servers[s.leader()-1]
		link := func(do func(from, to string)) {
			for _, other := range s.servers {
				if other != leader {
					do(brokertest.HostName(leader.NodeID()), brokertest.HostName(other.NodeID()))
				}
			}
		}
		link(s.cluster.Network.Cut)
		time.AfterFunc(200*time.Millisecond, func() { link(s.cluster.Network.Heal) })
		p := &rawProducer{stage: s, dial: leader.Dial, address: leader.Address(), name: "shop", acks: -1, restamps: true}
		p.play("a / a")
		s.wantCopies([]string{"0@1"}, explain.GaveUp)
	})
}

// A response that is lost outside the broker leaves no evidence, so the records are listed, but only as equal.
func TestEqualRecordsOnANewConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, keepForever)
		s.behindFaults().play("a a b / b")
		s.wantCopies(nil, "")
		if found, _ := s.problems(s.events()); len(found) != 1 || found[0].Problem != explain.Equal || found[0].Batch.Offset != 3 {
			t.Errorf("%+v", found)
		}
		if got := s.ask(3, true).Text; !strings.Contains(got, "not known") || s.logs()[0].Batches[3].Checked {
			t.Error(got)
		}
	})
}

func TestEqualRecordsFromAProducerWithAnotherClientID(t *testing.T) {
	for _, c := range []struct{ name, rule, script, want string }{
		{"a lost response", "lose-response", "a / @ a", "equal 1"},
		{"one record for each", "lose-response", "a / @ a a", "equal 1"},
		{"two replacements", "lose-response times=2", "a / @ a / @ a", "equal 2, equal 1"},
		{"an error after the append", "error at=response code=REQUEST_TIMED_OUT", "a / @ a", "equal 1"},
		{"its own retry came first", "lose-response", "a / a / @ a", "duplicated 1"},
		{"other records", "lose-response", "a / @ b", ""},
		{"much later", "lose-response", "a / @ " + strings.Repeat(". ", 61) + "a", ""},
		{"it was acknowledged", "lose-response nth=2", "a b / @ a", ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newStage(t, 1, keepForever)
			s.behindFaults(c.rule).play(c.script)
			var got []string
			found, _ := s.problems(s.events())
			for _, x := range found {
				if x.Batch != nil {
					got = append(got, fmt.Sprint(x.Problem, " ", x.Batch.Offset))
				}
			}
			if got := strings.Join(got, ", "); got != c.want {
				t.Errorf("%s: got %q, want %q", c.name, got, c.want)
			}
			if summary, text := s.summary(s.ring.Kept(), 5); c.name == "a lost response" {
				wantPhrases(t, text, "from shop at offset 0", "from shop-2 at offset 1", "the response was lost", "new producer")
				wantPhrases(t, explain.Brief(summary, false), "offset 1 is equal to an earlier one (offset 0)")
			}
		})
	}
}

// The first request has a record that is acknowledged, and one for another topic that is rejected.
func TestAnAcknowledgedRecordIsACopyOnlyIfItsRequestIsRepeated(t *testing.T) {
	audit := func(size int) []kmsg.ProduceRequestTopic {
		builder := record.NewBuilder(record.BuilderOptions{ProducerID: -1, ProducerEpoch: -1, BaseSequence: -1})
		builder.Append(record.Record{Timestamp: 1, Value: make([]byte, size)})
		return []kmsg.ProduceRequestTopic{{Topic: "audit", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: builder.Build()}}}}
	}
	const small, large = 10, 2000
	for _, c := range []struct {
		name          string
		first, second []kmsg.ProduceRequestTopic
		createLate    bool
		copies        string
	}{
		{name: "a new record alone", first: audit(large)},
		{name: "a new record with one that fits", first: audit(large), second: audit(small)},
		{name: "a new record with another rejected one", first: audit(large), second: audit(large + 1)},
		{name: "a new record after a retriable error", first: audit(small), createLate: true},
		{name: "the request is rejected again", first: audit(large), second: audit(large), copies: "0@1"},
		{name: "the request succeeds", first: audit(small), second: audit(small), createLate: true, copies: "0@1"},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newStage(t, 1, map[string]string{"message.max.bytes": "1000", "log.retention.ms": "-1"})
				if !c.createLate {
					s.must(s.create("audit"))
				}
				p := s.behindFaults()
				p.others = c.first
				p.write("a")
				if time.Sleep(time.Second); c.createLate {
					s.must(s.create("audit"))
				}
				p.others = c.second
				p.play(". a")
				s.wantCopies(strings.Fields(c.copies), explain.ErrorAfterAppend)
			})
		})
	}
}

func TestACopyOfAForgottenProducer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, map[string]string{"producer.id.expiration.ms": "1000"})
		p := s.init("shop", "")
		p.at = time.Now()
		s.must(s.send(p))
		time.Sleep(30 * time.Minute)
		s.must(s.send(p))
		if found, _ := s.problems(s.events()); len(found) != 1 || found[0].Cause != explain.Forgotten {
			t.Errorf("%+v", found)
		}
		if got := s.ask(1, false).Text; !strings.HasPrefix(got, "A duplicate of offset 0") {
			t.Error(got)
		}
	})
}

// KafkaJS retries on the same connection after its timeout, which looks like an application that does not wait for responses.
func TestEqualRecordsDuringADelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, keepForever)
		s.behindFaults("delay at=response for=7s").play("a . a")
		s.wantCopies(nil, "")
		if found, _ := s.problems(s.events()); len(found) != 1 || found[0].Cause != explain.Delayed {
			t.Errorf("%+v", found)
		}
	})
}
