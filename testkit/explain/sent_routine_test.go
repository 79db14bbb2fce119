package explain_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/testkit/explain"
)

// commitAt commits an offset, and gives up after a second.
func (c *consumer) commitAt(offset int64) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	defer tick()
	return c.CommitRecords(ctx, &kgo.Record{Topic: topic, Offset: offset - 1, LeaderEpoch: -1})
}

// resumeAndCommit starts a member of the group g, which commits offset.
func (s *stage) resumeAndCommit(offset int64, more ...kgo.Opt) *consumer {
	c := s.consume("g", "kgo", more...)
	s.must(c.commitAt(offset))
	return c
}

// failCommit has a member commit once, fail to commit again because of a fault, and leave.
func failCommit(rule string) func(*stage) {
	return func(s *stage) {
		s.servers[0].Fault(s.t, rule+" api=OffsetCommit nth=2")
		c := s.resumeAndCommit(1, kgo.RequestRetries(0))
		if c.commitAt(3) == nil {
			s.t.Error("the commit succeeded")
		}
		c.Close()
		s.resumeAndCommit(3)
	}
}

// leaveEarly has a member commit, and be removed from its group while it runs, as after a poll timeout.
func leaveEarly(s *stage) {
	member, _ := s.resumeAndCommit(1).GroupMetadata()
	leave := kmsg.NewPtrLeaveGroupRequest()
	leave.Group, leave.Members = "g", []kmsg.LeaveGroupRequestMember{{MemberID: member, Reason: new("consumer poll timeout has expired.")}}
	s.must(kerr.ErrorForCode(ask[*kmsg.LeaveGroupResponse](s, "kgo", 1, leave).ErrorCode))
	time.Sleep(10 * time.Second)
}

// closeAfter has the second of three members work for some time, without fetching on, and end without a commit.
func closeAfter(work time.Duration) func(*stage) {
	return func(s *stage) {
		s.resumeAndCommit(3).Close()
		s.writeOne()
		s.writeOne()
		c, err := kgo.NewClient(s.optionsFor("kgo", kgo.ConsumerGroup("g"), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit())...)
		s.must(err)
		s.must(c.PollRecords(s.t.Context(), 1).Err())
		time.Sleep(work)
		c.Close()
		tick()
		s.resumeAndCommit(5)
	}
}

// Each case begins with the offsets 0 to 2. Without a cause, its repeat must only be counted.
func TestWhichRepeatsGetAnEntry(t *testing.T) {
	static := kgo.InstanceID("one")
	for name, c := range map[string]struct {
		do    func(*stage)
		cause explain.Cause
	}{
		"a clean restart":          {do: func(s *stage) { s.resumeAndCommit(1).Close(); s.resumeAndCommit(3) }},
		"one record ahead":         {do: func(s *stage) { s.resumeAndCommit(2).Close(); s.resumeAndCommit(3) }},
		"one ahead, still working": {do: func(s *stage) { s.resumeAndCommit(2).Close(); s.consume("g", "kgo") }},
		"a rebalance":              {do: func(s *stage) { s.resumeAndCommit(1, eager); s.consume("g", "kgo", eager) }},
		"a seek to the commit":     {do: func(s *stage) { s.resumeAndCommit(1).seek(1) }},

		"one ahead, replaced at once": {do: func(s *stage) {
			c := s.consume("g", "kgo")
			s.must(c.CommitRecords(s.t.Context(), &kgo.Record{Topic: topic, Offset: 1, LeaderEpoch: -1}))
			c.Close()
			s.consume("g", "kgo")
		}},
		"a seek just after its start": {do: func(s *stage) {
			s.resumeAndCommit(3).Close()
			s.writeOne()
			c := s.startConsumer("g", "kgo")
			time.Sleep(500 * time.Millisecond)
			c.seek(3)
		}},
		"closed just after its start":       {do: closeAfter(0)},
		"closed after work without fetches": {closeAfter(3 * time.Second), explain.LeftUncommitted},

		"a seek before the commit": {func(s *stage) { s.resumeAndCommit(2).seek(1) }, explain.Repositioned},
		"one short":                {func(s *stage) { s.resumeAndCommit(2).Close(); s.resumeAndCommit(2) }, explain.LastNotNext},
		"one short, with new records": {func(s *stage) {
			s.resumeAndCommit(2).Close()
			s.writeOne()
			s.resumeAndCommit(3)
			time.Sleep(10 * time.Second)
		}, explain.LastNotNext},
		"a crash": {func(s *stage) { s.resumeAndCommit(1).disconnect(true); s.resumeAndCommit(3) }, explain.TimedOutUncommitted},
		"a crash of a static member": {func(s *stage) {
			s.resumeAndCommit(1, static, kgo.SessionTimeout(30*time.Minute)).disconnect(true)
			s.resumeAndCommit(3, static)
		}, explain.Uncommitted},
		"no commit at all":          {func(s *stage) { s.consume("g", "kgo").Close(); s.consume("g", "kgo") }, explain.LeftUncommitted},
		"only the next one commits": {func(s *stage) { s.consume("g", "kgo").Close(); s.resumeAndCommit(3) }, explain.LeftUncommitted},
		"a rebalance, no commit":    {func(s *stage) { s.consume("g", "kgo", eager); s.consume("g", "kgo", eager) }, explain.Rebalanced},
		"a rejected commit":         {failCommit("error code=INVALID_COMMIT_OFFSET_SIZE"), explain.CommitFailed},
		"a lost commit":             {failCommit("drop"), explain.LeftUncommitted},
		"a poll timeout":            {leaveEarly, explain.LeftUncommitted},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newStage(t, 1, keepForever)
				s.sendValues(0, 1, "a", "b", "c")
				c.do(s)
				s.wantRepeat(c.cause)
			})
		})
	}
}

// The advice to commit needs a second consumer that has left without a commit.
func TestAGroupThatNeverCommitsIsToldToCommit(t *testing.T) {
	for name, c := range map[string]struct {
		next   func(*stage)
		isTold bool
	}{
		"the next one leaves":     {func(s *stage) { s.consume("g", "kgo").Close() }, true},
		"the next one still runs": {func(s *stage) { s.consume("g", "kgo") }, false},
		"the next one commits":    {func(s *stage) { s.resumeAndCommit(3).Close() }, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newStage(t, 1, keepForever)
				s.sendValues(0, 1, "a", "b", "c")
				s.consume("g", "kgo").Close()
				c.next(s)
				s.wantRepeat(explain.LeftUncommitted)
				if _, text := s.summary(s.ring.Kept(), 5); strings.Contains(text, "commit their offsets") != c.isTold {
					t.Errorf("want the advice to commit: %v, got:\n%s", c.isTold, text)
				}
			})
		})
	}
}

// wantRepeat requires one repeat in JSON. The text must have an entry with the given cause or, if that is empty, only count it.
func (s *stage) wantRepeat(want explain.Cause) {
	s.t.Helper()
	summary, text := s.summary(s.ring.Kept(), 5)
	var got explain.Cause
	for _, entry := range summary.Entries {
		if entry[0].Problem == explain.Redelivered || want == "" {
			got = entry[0].Cause
		}
	}
	if isCounted := strings.Contains(text, "Sent again after"); got != want || isCounted != (want == "") {
		s.t.Errorf("got the cause %q, want %q:\n%s", got, want, text)
	}
	if strings.Contains(text, "is normal") {
		s.t.Errorf("the events do not prove that a repeat is harmless:\n%s", text)
	}
	if brief := explain.Brief(summary, false); strings.Contains(brief, "Sent again after") {
		s.t.Errorf("a failed test is reassured:\n%s", brief)
	}
	if found, _ := s.readingProblems(); len(found) != 1 {
		s.t.Errorf("JSON has:\n%s", textOf(s.t, found...))
	}
}

// leaveAndStay sends the leave of a member without a reason, as librdkafka does, and leaves its connections open.
func (s *stage) leaveAndStay(c *consumer) {
	member, _ := c.GroupMetadata()
	leave := kmsg.LeaveGroupRequest{Group: "g", Members: []kmsg.LeaveGroupRequestMember{{MemberID: member}}}
	s.must(kerr.ErrorForCode(ask[*kmsg.LeaveGroupResponse](s, "kgo", 1, &leave).ErrorCode))
	time.Sleep(2500 * time.Millisecond)
}

var rareHeartbeats = []kgo.Opt{kgo.SessionTimeout(10 * time.Minute), kgo.HeartbeatInterval(time.Minute)}

func TestASlowShutdownIsACleanStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, keepForever)
		s.sendValues(0, 1, "a", "b", "c", "d")
		for offset := range int64(2) {
			c := s.consume("g", "kgo", rareHeartbeats...)
			s.must(c.CommitRecords(t.Context(), &kgo.Record{Topic: topic, Offset: offset, LeaderEpoch: -1}))
			s.leaveAndStay(c)
			c.disconnect(true)
		}
		if summary, text := s.summary(s.ring.Kept(), 5); len(summary.Entries) > 0 || strings.Contains(text, "max.poll") {
			t.Error(text)
		}
	})
}

func TestASlowConsumerGetsOneEntry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, keepForever)
		s.sendValues(0, 1, "a", "b", "c")
		c := s.consume("g", "app", rareHeartbeats...)
		s.leaveAndStay(c)
		if s.commitOf(c.GroupMetadata()) == nil {
			t.Fatal("a former member has committed")
		}
		if _, text := s.summary(s.ring.Kept(), 5); !strings.Contains(text, "max.poll.interval.ms") || strings.Contains(text, "heartbeat") {
			t.Errorf("before the repeat:\n%s", text)
		}
		c.disconnect(true)
		s.resumeAndCommit(3)
		summary, text := s.summary(s.ring.Kept(), 5)
		if len(summary.Entries) != 1 || summary.Entries[0][0].Cause != explain.CommitFailed {
			t.Error(text)
		}
		wantPhrases(t, text, "after a delivery, but stayed connected, and its commit was rejected", "raise max.poll.interval.ms")
	})
}

func TestAnAbortWithoutARebalanceGetsAnEntry(t *testing.T) {
	for _, script := range []string{"commit abort commit", "commit crash commit"} {
		synctest.Test(t, func(t *testing.T) {
			p := newPipeline(t, 1, false)
			p.play(script)
			p.wantRepeat(explain.OffsetsAborted)
		})
	}
}

// Anna discards records that she has fetched ahead, after Ben has aborted a transaction that had no offsets yet.
func TestTheAbortOfAnotherMemberExplainsNoRepeat(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPipeline(t, 1, false)
		p.play("commit")
		anna, ben := p.workers[0], p.workers[1]
		p.start(ben)
		time.Sleep(time.Minute)
		p.workers = [2]*txnWorker{ben, anna} // so that his offsets name his member id
		p.process(ben, []int64{0}, kgo.TryCommit)
		p.work(ben, []int64{0})
		p.finish(ben, kgo.TryAbort)
		p.workers = [2]*txnWorker{anna, ben}
		anna.seek(1)
		p.play("commit")
		summary, text := p.summary(p.ring.Kept(), 5)
		for _, entry := range summary.Entries {
			if entry[0].Problem == explain.Redelivered {
				t.Error(text)
			}
		}
		wantPhrases(t, text, "Sent again after a clean stop")
	})
}

// The broker sees a transaction only from its first write. Here a rebalance comes between the poll and that write.
func TestAnAbortOfInputFromBeforeARebalance(t *testing.T) {
	for script, wantEntry := range map[string]bool{"": false, "commit early-no-seek": true} {
		synctest.Test(t, func(t *testing.T) {
			p := newPipeline(t, 1, false)
			w := p.workers[0]
			w.consumer.Close()
			w.consumer = p.connect(w.name, kgo.ConsumerGroup("g"), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit(), eager)
			p.play("write commit")
			input := p.poll()
			w.consumer.ForceRebalance()
			time.Sleep(time.Second)
			p.work(w, input)
			p.finish(w, kgo.TryAbort)
			p.play(script + " commit")
			if _, text := p.summary(p.ring.Kept(), 5); strings.Contains(text, "not fetched again") != wantEntry {
				t.Errorf("after %q:\n%s", script, text)
			}
		})
	}
}

// Anna aborts a transaction without offsets. If Ben has taken over enough records for its results, she may have skipped nothing.
func TestAnAbortAfterTheNextOwnerHasBegun(t *testing.T) {
	for _, c := range []struct {
		input   string // of Ben
		results []int64
		want    string
	}{
		{"more", []int64{0}, "the events do not show its input"},
		{"more", []int64{0, 1}, "not fetched again"},
		{"out", []int64{0}, "not fetched again"},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := newPipeline(t, 1, false)
			p.must(p.servers[0].EnsureTopic(t.Context(), "more", 1))
			p.produce(p.connect("shop"), "more", "a")
			anna := p.workers[0]
			anna.consumer.AddConsumeTopics("more")
			for polled := 0; polled < 4; {
				polled += anna.consumer.PollFetches(t.Context()).NumRecords()
			}
			p.process(anna, []int64{0}, kgo.TryCommit)
			p.connect("ben", kgo.ConsumerGroup("g"), kgo.ConsumeTopics(c.input), kgo.DisableAutoCommit())
			time.Sleep(8 * time.Second)
			p.work(anna, c.results)
			p.finish(anna, kgo.TryAbort)
			p.process(anna, []int64{2}, kgo.TryCommit)
			time.Sleep(10 * time.Second)
			summary, text := p.summary(p.ring.Kept(), 5)
			wantPhrases(t, text+strings.Join(summary.Unknown, " "), c.want)
		})
	}
}

// After a restart, the earlier offsets of the transactional id name a member that is gone.
func TestTheFirstAbortAfterARestartGetsAnEntry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPipeline(t, 1, false)
		p.play("commit commit commit restart early-abort commit")
		p.wantRepeat(explain.AttemptAborted)
	})
}

// A member commits past a record that only another reader seems to have fetched. With its client id, that reader may be the member.
func TestASkipThatANamesakeMayHaveRead(t *testing.T) {
	for other, skips := range map[string]int{"kgo": 0, "mailer": 1} {
		synctest.Test(t, func(t *testing.T) {
			s := newStage(t, 1, keepForever)
			s.sendValues(0, 1, "a", "b", "c")
			s.resumeAndCommit(4).Close()
			s.writeOne()
			s.writeOne()
			s.consume("mail", other).Close()
			s.resumeAndCommit(5)
			if found, unknown := s.readingProblems(); len(found) != skips || len(unknown) != 1-skips {
				t.Errorf("beside %s: %s%q", other, textOf(t, found...), unknown)
			}
		})
	}
}

func TestAnAbortedOffsetIsNotMovedBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPipeline(t, 1, false)
		w := p.workers[0]
		p.poll()
		p.process(w, []int64{0, 1, 2}, kgo.TryAbort)
		p.process(w, []int64{0}, kgo.TryCommit)
		p.play("restart commit")
		p.wantRepeat("")
	})
}

func TestAMemberThatIsClosedDuringARebalance(t *testing.T) {
	for delay, entries := range map[time.Duration]int{0: 0, time.Minute: 1} {
		synctest.Test(t, func(t *testing.T) {
			s := newStage(t, 1, keepForever)
			c, request := s.consume("g", "kgo"), &kmsg.SyncGroupRequest{Group: "g", ProtocolType: new("consumer"), Protocol: new("cooperative-sticky")}
			request.MemberID, request.Generation = c.GroupMetadata()
			c.Close()
			time.Sleep(delay)
			code := ask[*kmsg.SyncGroupResponse](s, "kgo", 1, request).ErrorCode
			if summary, text := s.summary(s.ring.Kept(), 5); len(summary.Entries) != entries || code != kerr.UnknownMemberID.Code {
				t.Errorf("error %d after %v:\n%s", code, delay, text)
			}
		})
	}
}

// Anna aborts a transaction without offsets, and fetches its input again from her second topic. That is no loss in the first
// one, also if the fetches of the second are missing.
func TestAnAbortWhoseInputMayBeInAnotherTopic(t *testing.T) {
	const loss, unknown = "not fetched again", "in a topic that was deleted or is not selected"
	for script, want := range map[string]string{
		"abort seek commit": "", "abort commit": loss, "delete abort commit": loss,
		"abort seek commit delete": unknown, "abort seek commit delete create": unknown, "abort seek commit select": unknown,
	} {
		synctest.Test(t, func(t *testing.T) {
			p := newPipeline(t, 1, false)
			anna, selected := p.workers[0], ""
			steps := map[string]func(){
				"create": func() {
					p.must(p.servers[0].EnsureTopic(t.Context(), "more", 1))
					p.produce(p.connect("shop"), "more", "a")
					p.produce(p.connect("shop"), "more", "b")
				},
				"read": func() {
					anna.consumer.AddConsumeTopics("more")
					for polled := 0; polled < 5; {
						polled += anna.consumer.PollFetches(t.Context()).NumRecords()
					}
					p.must(anna.consumer.CommitRecords(t.Context(), &kgo.Record{Topic: "more", LeaderEpoch: -1}))
					p.process(anna, []int64{0}, kgo.TryCommit)
				},
				"abort": func() { p.work(anna, []int64{1}); p.finish(anna, kgo.TryAbort) },
				"seek": func() {
					anna.consumer.SetOffsets(map[string]map[int32]kgo.EpochOffset{"more": {0: {Epoch: -1, Offset: 1}}})
					p.must(anna.consumer.PollFetches(t.Context()).Err())
				},
				"commit": func() { p.process(anna, []int64{2}, kgo.TryCommit) },
				"delete": func() { p.deleteTopic("more") },
				"select": func() { selected = topic },
			}
			for step := range strings.FieldsSeq("create read " + script) {
				steps[step]()
				time.Sleep(time.Minute)
			}
			query := queryOf(p.ring.Kept())
			query.Topic = selected
			summary, text := p.summaryOf(query, 5)
			text += strings.Join(summary.Unknown, " ")
			if strings.Contains(text, loss) != (want == loss) || strings.Contains(text, unknown) != (want == unknown) {
				t.Errorf("after %q, want %q:\n%s", script, want, text)
			}
		})
	}
}

// An asynchronous framework goes on with its records after a rebalance, and commits them when the next owner has looked up its offset.
func TestACommitAfterTheLookupDoesNotHideARebalance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, keepForever)
		s.writeSome(10)
		var late atomic.Pointer[consumer]
		afterLookup := kgo.AdjustFetchOffsetsFn(func(_ context.Context, at map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
			if c := late.Load(); c != nil && len(at[topic]) > 0 {
				time.Sleep(100 * time.Millisecond)
				if err := c.commitAt(4); err != nil {
					t.Error(err)
				}
				time.Sleep(100 * time.Millisecond)
			}
			return at, nil
		})
		first := s.consume("g", "c", eager, afterLookup)
		s.commitEach(first, 2)
		late.Store(first)
		s.consume("g", "d", eager, afterLookup)
		late.Store(nil)
		_, text := s.summary(s.ring.Kept(), 5)
		wantPhrases(t, text, "offsets 2-9 were sent to group g again", "the group rebalanced before", "when partitions are revoked")
	})
}

// A timer commits the offset of a record that no member can deserialize. None of them fetches the next offset.
func TestAConsumerThatStopsAtTheLastRecordIsNotOneShort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, keepForever)
		s.sendValues(0, 1, "bad")
		for range 2 {
			c, err := kgo.NewClient(s.optionsFor("kgo", kgo.ConsumerGroup("g"), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit())...)
			s.must(err)
			time.Sleep(5 * time.Second)
			s.must((&consumer{Client: c}).commitAt(0))
			c.Close()
		}
		_, text := s.summary(s.ring.Kept(), 5)
		wantPhrases(t, text, "Sent again after a clean stop")
		wantNone(t, text, "offset + 1")
	})
}

// kcat -G does so with -o beginning.
func TestAMemberThatIgnoresTheCommittedOffset(t *testing.T) {
	const note = "may have got each record only once"
	for committed, want := range map[bool]explain.Cause{true: explain.Repositioned, false: explain.Unexplained} {
		synctest.Test(t, func(t *testing.T) {
			s := newStage(t, 1, keepForever)
			s.sendValues(0, 1, "a", "b", "c")
			first := s.consume("g", "g-1")
			if committed {
				s.must(first.commit())
			}
			first.Close()
			tick()
			epoch := s.beats("second", "", 0)
			time.Sleep(time.Second)
			s.beats("second", "", epoch)
			tick()
			s.fetchAt("app", 0)
			s.wantRepeat(want)
			_, text := s.summary(s.ring.Kept(), 5)
			hasCause := strings.Contains(text, "the group had committed offset 3, but app began at offset 0 without fetching that offset")
			if hasCause != committed || strings.Contains(text, note) == committed {
				t.Errorf("committed: %t, got:\n%s", committed, text)
			}
		})
	}
}
