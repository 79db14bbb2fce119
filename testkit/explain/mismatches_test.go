package explain_test

import (
	"fmt"
	"slices"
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
	"github.com/oncelog/oncelog/testkit/explain"
)

// A mismatch is an expected problem. The zero value expects no harm.
type mismatch struct {
	problem     explain.Problem
	cause       explain.Cause
	first, last int64
}

// finds fails the test unless why reports want, and no other harm.
func (s *stage) finds(want mismatch) {
	s.t.Helper()
	time.Sleep(time.Second)
	found, _ := s.why()
	isWanted := func(x explain.Explanation) bool {
		first, last := offsetsOf(x)
		return want == mismatch{x.Problem, x.Cause, first, last} && (x.Do == "") == (x.Cause == explain.Unexplained)
	}
	isWrong := func(x explain.Explanation) bool { return isHarm(x) && !isWanted(x) }
	if want.problem != "" && !slices.ContainsFunc(found, isWanted) || slices.ContainsFunc(found, isWrong) {
		s.t.Errorf("want %v, got:\n%s", want, textOf(s.t, found...))
	}
}

func underBothProtocols(t *testing.T, name string, test func(t *testing.T, tv1 bool)) {
	for _, version := range []int{1, 2} {
		t.Run(fmt.Sprintf("%s TV%d", name, version), func(t *testing.T) { synctest.Test(t, func(t *testing.T) { test(t, version == 1) }) })
	}
}

func TestInputAndOutcomesAreCompared(t *testing.T) {
	const offByOne = "last-offset last-offset last-offset restart "
	for script, want := range map[string]mismatch{
		"commit abort commit commit read":       {explain.Redelivered, explain.OffsetsAborted, 1, 2},
		"commit early-abort commit":             {explain.Redelivered, explain.AttemptAborted, 1, 2},
		"commit from-memory commit":             {},
		"commit no-seek restart finish":         {},
		"commit dirty-read":                     {},
		"abort commit dirty-read":               {explain.AbortedSent, explain.ReadUncommitted, 0, 0},
		"commit no-seek commit":                 {explain.InputPassed, explain.NoSeekBack, 1, 1},
		"commit early-no-seek commit":           {explain.InputPassed, explain.NoSeekBack, 1, 2},
		"early-no-seek outside":                 {explain.InputPassed, explain.CommittedOutside, 0, 0},
		"early-no-seek abort commit":            {explain.InputPassed, explain.NoSeekBack, 0, 0},
		"no-offsets abort finish":               {},
		"no-offsets rebalance commit":           {explain.Redelivered, explain.ResultsWithoutOffsets, 0, 2},
		"commit stall":                          {explain.Redelivered, explain.LeftUncommitted, 1, 2},
		"commit repeat":                         {explain.InputRepeated, explain.Unexplained, 1, 1},
		"commit zombie":                         {explain.InputRepeated, explain.NoGeneration, 1, 1},
		"low-offset restart":                    {explain.Redelivered, explain.MaybeLowOffset, 1, 2},
		"write commit low-offset restart":       {explain.Redelivered, explain.MaybeLowOffset, 2, 5},
		"write fan-out fan-out restart":         {explain.Redelivered, explain.LeftUncommitted, 2, 5},
		"in-flight":                             {explain.InputRepeated, explain.MaybeInFlight, 0, 0},
		"commit rebalance repeat":               {explain.InputRepeated, explain.Unexplained, 1, 1},
		offByOne:                                {explain.Redelivered, explain.LastNotNext, 2, 2},
		offByOne + "last-offset":                {explain.InputRepeated, explain.LastNotNext, 2, 2},
		"commit no-offsets restart commit":      {explain.Redelivered, explain.ResultsWithoutOffsets, 1, 2},
		"no-offsets outside no-offsets restart": {explain.Redelivered, explain.ResultsWithoutOffsets, 1, 2},
	} {
		underBothProtocols(t, script, func(t *testing.T, tv1 bool) {
			p := newPipeline(t, 1, tv1)
			p.play(script)
			p.finds(want)
			bumps := slices.ContainsFunc(p.events(), func(e event.Event) bool { return e.API == kmsg.EndTxn.Int16() && e.ProducerEpoch == 1 })
			if !strings.Contains(script, "restart") && bumps == tv1 {
				t.Error("the worker has used the other protocol")
			}
		})
	}
}

func TestTheAnswerAboutARecordHasItsMismatch(t *testing.T) {
	for script, phrase := range map[string]string{"commit no-seek commit": "aborted results", "commit zombie": "two committed transactions"} {
		underBothProtocols(t, script, func(t *testing.T, tv1 bool) {
			p := newPipeline(t, 1, tv1)
			p.play(script)
			for offset := range int64(3) {
				if text := p.ask(offset, true).Sent.Readers[0].Text; strings.Contains(text, phrase) != (offset == 1) {
					t.Errorf("offset %d: %s", offset, text)
				}
			}
		})
	}
}

// begin starts a producer of the id pay, and a transaction with one record.
func (s *stage) begin(tv1 bool, value string) sending {
	p := s.init(map[bool]string{true: "old", false: "new"}[tv1], "pay")
	if p.value = value; tv1 {
		s.add(p)
	}
	s.must(s.send(p))
	tick()
	return p
}

func TestACommitAfterAFailedSend(t *testing.T) {
	for commit, want := range map[bool]mismatch{true: {explain.Partial, explain.SendFailed, 0, 0}, false: {}} {
		for _, small := range []bool{false, true} {
			underBothProtocols(t, fmt.Sprint(commit, small), func(t *testing.T, tv1 bool) {
				s := newStage(t, 1, keepForever)
				s.must(s.servers[0].EnsureTopic(t.Context(), "out", 1))
				value := strings.Repeat("x", 2<<20)
				if small {
					value = "credit"
				}
				p := s.begin(tv1, "debit")
				if p.topic, p.value, p.at = "out", value, time.Now().Add(48*time.Hour); s.send(p) == nil {
					t.Fatal("the batch is stored")
				}
				s.must(s.end(p, commit))
				s.finds(want)
			})
		}
	}
}

func TestARepeatedTransaction(t *testing.T) {
	for value, want := range map[string]mismatch{"debit": {explain.Duplicated, explain.CommitRepeated, 2, 2}, "other": {}} {
		underBothProtocols(t, value, func(t *testing.T, tv1 bool) {
			s := newStage(t, 1, keepForever)
			proxied, p := s.behindFaults("lose-response api=EndTxn times=2"), s.begin(tv1, "debit")
			client, err := kgo.NewClient(append(s.client(p.client).Opts(), kgo.SeedBrokers(proxied.address), kgo.Dialer(proxied.dial))...)
			s.must(err)
			defer client.Close()
			end := &kmsg.EndTxnRequest{TransactionalID: p.txid, ProducerID: p.id, ProducerEpoch: p.epoch, Commit: true}
			for range 2 { // the retry has no response either
				if _, err := client.Broker(1).Request(t.Context(), end); err == nil {
					t.Fatal("the response has arrived")
				}
				tick()
			}
			s.must(s.commit(s.begin(tv1, value)))
			s.finds(want)
			if answer := s.ask(2, true); strings.Contains(answer.Text, "repeated the transaction") != (want.cause != "") {
				t.Error(answer.Text)
			}
		})
	}
}

func TestALateEndTxn(t *testing.T) {
	underBothProtocols(t, "a copy", func(t *testing.T, tv1 bool) {
		s := newStage(t, 1, keepForever)
		s.servers[0].Fault(t, "duplicate api=EndTxn txid=pay after=2s")
		p := s.begin(tv1, "first")
		s.must(s.commit(p))
		tick()
		if tv1 {
			p.first++
			s.add(p)
		} else {
			p.epoch++
		}
		s.must(s.send(p))
		time.Sleep(4 * time.Second)
		p.first++
		if err := s.send(p); (err != nil) != tv1 {
			t.Fatalf("the next write returns %v", err)
		}
		if err := s.end(p, false); !tv1 {
			s.must(err)
			s.finds(mismatch{})
			return
		}
		s.finds(mismatch{explain.Partial, explain.LateEnd, 2, 2})
		if text := s.ask(2, true).Text; !strings.Contains(text, string(explain.LateEnd)) {
			t.Error(text)
		}
		found, _ := s.problems(slices.DeleteFunc(s.events(), func(e event.Event) bool { return e.Kind == event.Fault }))
		if len(found) != 3 || slices.ContainsFunc(found, func(x explain.Explanation) bool { return x.Cause != explain.MaybeLateEnd }) {
			t.Errorf("without the events of the fault:\n%s", textOf(t, found...))
		}
	})
}

func TestAbortedRecordsInAShareGroup(t *testing.T) {
	for level, want := range map[string]mismatch{
		"read_uncommitted": {explain.AbortedSent, explain.ReadUncommitted, 0, 0},
		"read_committed":   {},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newStage(t, 1, keepForever)
			s.must(s.end(s.begin(false, "a"), false))
			s.writeOne()
			s.must(sharegroup.Configure(t.Context(), s.client("admin"), "g", map[string]string{"share.isolation.level": level}))
			s.takes(s.worker("anna", "g"), kgo.AckAccept)
			s.finds(want)
		})
	}
}

// The loss is known as soon as there is a new leader: no write follows, and the old leader does not return.
func TestAnUncleanElection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 5, map[string]string{"min.insync.replicas": "1"})
		_, err := kadm.NewClient(s.client("admin")).DeleteTopic(t.Context(), topic)
		s.must(err)
		create := kmsg.NewPtrCreateTopicsRequest()
		create.Topics = []kmsg.CreateTopicsRequestTopic{{
			Topic: topic, NumPartitions: -1, ReplicationFactor: -1,
			ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{4, 5, 3}}},
			Configs:           []kmsg.CreateTopicsRequestTopicConfig{{Name: "unclean.leader.election.enable", Value: new("true")}},
		}}
		s.must(kerr.ErrorForCode(ask[*kmsg.CreateTopicsResponse](s, "admin", 1, create).Topics[0].ErrorCode))
		time.Sleep(5 * time.Second)
		s.writeOne()
		s.must(s.cluster.Kill(3))
		time.Sleep(40 * time.Second)
		s.writeOne()
		s.must(s.cluster.Kill(4))
		s.must(s.cluster.Kill(5))
		s.must(s.cluster.Start(t.Context(), 3))
		time.Sleep(time.Minute)
		s.finds(mismatch{explain.Lost, explain.UncleanElection, 1, 1})
		if answer := s.ask(1, true); !strings.Contains(answer.Text, "is lost") || !strings.Contains(answer.Do, "unclean.leader") {
			t.Errorf("%+v", answer)
		}
	})
}

// A program that has gone back for two aborts, and not for the third, has given up on its input.
func TestOnlyAProgramThatNeverSeeksIsToldToSeek(t *testing.T) {
	for script, isTold := range map[string]bool{"commit no-seek commit": true, "commit abort abort no-seek commit": false} {
		underBothProtocols(t, script, func(t *testing.T, tv1 bool) {
			p := newPipeline(t, 1, tv1)
			p.play(script)
			_, text := p.summary(p.events(), 5)
			if wantPhrases(t, text, "not fetched again after an abort"); strings.Contains(text, "seek back") != isTold {
				t.Errorf("want the advice to seek back: %t, got:\n%s", isTold, text)
			}
		})
	}
}
