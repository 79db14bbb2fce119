package explain_test

import (
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/explain"
)

// account returns the facts since a time, with single spaces.
func (s *stage) account(since time.Time, all []event.Event) string {
	s.t.Helper()
	q := queryOf(all)
	q.Since = since
	summary, _ := s.summaryOf(q, 5)
	return regexp.MustCompile(`(?m)^ +| ( )+`).ReplaceAllString(strings.Join(summary.Account(20), "\n"), "$1")
}

func (s *stage) writeSome(count int) {
	for range count {
		s.writeOne()
	}
}

func (s *stage) sendAsTest() {
	s.must(s.send(sending{client: "oncelog-send-1", id: -1, epoch: -1, first: -1}))
}

func (s *stage) commitEach(c *consumer, offsets ...int64) {
	for _, offset := range offsets {
		s.must(c.commitAt(offset))
	}
}

func TestTheAccountHasCountsAndOrder(t *testing.T) {
	const written, byTest = "topic orders 3 records, written by app", "topic orders 1 record, written by the test"
	for name, test := range map[string]struct {
		play func(*stage) (since time.Time)
		want []string
	}{
		"nothing": {func(*stage) (_ time.Time) { return }, []string{"topic orders no record was written"}},
		"results are missing": {func(s *stage) (_ time.Time) {
			s.must(s.create("mails"))
			s.writeSome(3)
			c := s.consume("mailer", "c")
			s.commitEach(c, 1, 2, 2, 3)
			c.Close()
			return
		}, []string{
			written, "group mailer was sent 3 records of orders, committed offsets 1, 2, 3, and left", "topic mails no record was written",
		}},
		"a commit goes back": {func(s *stage) (_ time.Time) {
			s.writeSome(3)
			s.commitEach(s.consume("g", "c"), 2, 3, 1)
			return
		}, []string{written, "group g was sent 3 records of orders, committed offsets 2, 3, 1, and is still connected"}},
		"a long list hides no step back": {func(s *stage) (_ time.Time) {
			s.writeSome(3)
			s.commitEach(s.consume("g", "c"), 0, 1, 2, 3, 2, 0, 1, 2, 3)
			return
		}, []string{written, "group g was sent 3 records of orders, committed offsets 0, 1, 2, ..., 1, 2, 3, and is still connected; " +
			"its offset of orders-0 went back from 2 to 0"}},
		"a crash": {func(s *stage) (_ time.Time) {
			s.writeSome(3)
			first := s.consume("g", "c")
			s.commitEach(first, 1)
			first.disconnect(true)
			s.consume("g", "c")
			return
		}, []string{written, "group g was sent 5 records of orders (2 of them again), committed offset 1, " +
			"and had 2 members: 1 disconnected without leaving and 1 is still connected"}},
		"members are joining": {func(s *stage) (_ time.Time) {
			s.writeSome(3)
			s.consume("g", "killed", kgo.SessionTimeout(time.Minute)).disconnect(true)
			s.startConsumer("g", "second")
			s.consume("g", "third")
			return
		}, []string{written, "group g was sent 3 records of orders, committed nothing, " +
			"and had 3 members: 1 disconnected without leaving and 2 are still joining"}},
		"a member has no partitions": {func(s *stage) (_ time.Time) {
			s.writeSome(3)
			s.consume("g", "first")
			s.consume("g", "second")
			return
		}, []string{written, "group g was sent 3 records of orders, committed nothing, and had 2 members: 2 are still connected"}},
		"a late start": {func(s *stage) (_ time.Time) {
			s.writeSome(2)
			s.consume("g", "c", atEnd)
			s.writeOne()
			return
		}, []string{written, "group g was sent 1 record of orders (from offset 2), committed nothing, and is still connected"}},
		"no group": {func(s *stage) (_ time.Time) {
			s.writeSome(3)
			s.consume("", "reader")
			return
		}, []string{written, "client reader was sent 3 records of orders"}},
		"markers are no records": {func(s *stage) (_ time.Time) {
			s.openTransaction("a")(kgo.TryCommit)
			s.openTransaction("b")(kgo.TryAbort)
			s.openTransaction("c")
			s.consume("g", "c", kgo.FetchIsolationLevel(kgo.ReadCommitted()))
			return
		}, []string{
			"topic orders 3 records, written by shop; 1 of them aborted; 1 of them in a transaction that has not ended",
			"group g was sent 2 records of orders (1 of them aborted, and marked to be skipped with read_committed), " +
				"committed nothing, and is still connected",
		}},
		"compaction can leave gaps": {func(s *stage) (_ time.Time) {
			s.writeSome(3)
			compact := []kadm.AlterConfig{{Name: "cleanup.policy", Value: new("compact")}}
			_, err := kadm.NewClient(s.client("admin")).AlterTopicConfigs(s.t.Context(), compact, topic)
			s.must(err)
			s.consume("", "reader")
			return
		}, []string{written, "client reader was sent 3 offsets of orders"}},
		"records were deleted": {func(s *stage) (_ time.Time) {
			s.must(s.send(sending{id: -1, epoch: -1, first: -1, count: 3}))
			_, err := kadm.NewClient(s.client("admin")).DeleteRecords(s.t.Context(), kadm.Offsets{topic: {0: {Topic: topic, At: 2}}})
			s.must(err)
			return
		}, []string{written + "; 2 of them no longer stored (retention or DeleteRecords)"}},
		"only the test": {func(s *stage) (_ time.Time) {
			s.sendAsTest()
			return
		}, []string{byTest, "other clients none has written or read a record, or joined a group"}},
		"the test and a writer": {func(s *stage) (_ time.Time) {
			s.sendAsTest()
			s.writeOne()
			return
		}, []string{"topic orders 2 records, written by the test (1) and app (1)"}},
		"the test and a reader that gets nothing": {func(s *stage) (_ time.Time) {
			s.sendAsTest()
			s.consume("", "reader", atEnd)
			return
		}, []string{byTest, "client reader was sent no record of orders"}},
		"a fault": {func(s *stage) (_ time.Time) {
			s.behindFaults("error code=NOT_LEADER_OR_FOLLOWER").play("a")
			return
		}, []string{
			"topic orders no record was written; 1 write of shop was rejected with NOT_LEADER_OR_FOLLOWER",
			"rule 1 error hit 1 Produce request of shop: responded with NOT_LEADER_OR_FOLLOWER",
		}},
		"a later period of a running consumer": {func(s *stage) time.Time {
			s.consume("earlier", "other").Close()
			c := s.consume("g", "c")
			s.must(s.send(sending{id: -1, epoch: -1, first: -1, count: 2}))
			tick()
			s.commitEach(c, 2)
			tick()
			since := time.Now() // within the second of the earlier delivery
			s.writeSome(3)
			s.commitEach(c, 5)
			return since
		}, []string{written, "group g was sent 3 records of orders (from offset 2), committed offset 5, and is still connected"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newStage(t, 1, keepForever)
				since := test.play(s)
				if got, want := s.account(since, s.ring.Kept()), strings.Join(test.want, "\n"); got != want {
					t.Errorf("got\n%s\nwant\n%s", got, want)
				}
			})
		})
	}
}

// Whichever events are gone, each count is right or is called a lower bound, and nothing is called empty.
func TestTheAccountNeverTakesMissingEventsForZero(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, keepForever)
		s.writeSome(3)
		s.commitEach(s.consume("g", "c"), 1, 2, 3)
		s.must(s.create("later"))
		all := s.ring.Kept()
		writes := regexp.MustCompile(`topic orders (3 records|at least [123] record|it is not known)|not known what was written: .*orders`)
		commits := regexp.MustCompile(`, committed offsets 1, 2, 3|last committed offset|no commit among the events`)
		for gone := range all {
			if got := s.account(time.Time{}, all[gone:]); !writes.MatchString(got) || !commits.MatchString(got) {
				t.Fatalf("without the first %d events:\n%s", gone, got)
			}
		}
	})
}

// Whichever events are gone, a member that has left is never said not to have.
func TestTheAccountNeverTakesAMissingLeaveForACrash(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, keepForever)
		s.writeSome(3)
		s.consume("g", "sessions").Close()
		s.consume("h", "none", kgo.DisableFetchSessions()).Close()
		time.Sleep(2 * time.Second)
		s.consume("later", "c")
		all, got := s.ring.Kept(), ""
		for gone := range all {
			if got = s.account(time.Time{}, all[gone:]); strings.Contains(got, "without leaving") {
				t.Fatalf("without the first %d events:\n%s", gone, got)
			}
		}
		if strings.Count(got, "disconnected (it is not known whether it left)") != 2 {
			t.Errorf("with one event:\n%s", got)
		}
	})
}

// Whichever events are gone, a client that has written is never said to be absent.
func TestTheLastLineSaysThatOnlyTheTestHasWritten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, keepForever)
		s.sendAsTest()
		summary, _ := s.summary(s.ring.Kept(), 5)
		if got := explain.Brief(summary, false); !strings.HasSuffix(got, "or joined a group\n") {
			t.Errorf("got\n%s", got)
		}
		s.writeOne()
		s.sendAsTest()
		all := s.ring.Kept()
		for gone := range all {
			if got := s.account(time.Time{}, all[gone:]); strings.Contains(got, "other clients") {
				t.Fatalf("without the first %d events:\n%s", gone, got)
			}
		}
	})
}

func TestThePeriodIncludesTheAccount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, keepForever)
		s.writeSome(3)
		sent := time.Now()
		s.consume("", "reader").Close()
		gone := len(s.ring.Kept())
		s.writeOne()
		summary, _ := s.summary(s.ring.Kept(), 5)
		if got, want := summary.Period(), "from "+summary.Since.UTC().Format(time.DateTime)+" UTC until now"; got != want {
			t.Errorf("with all events: %q, want %q", got, want)
		}
		summary, _ = s.summary(s.ring.Kept()[gone:], 5)
		want := "from " + sent.UTC().Format(time.DateTime) + " UTC until now; writes were checked only from " +
			summary.Since.UTC().Format(time.DateTime) + " UTC"
		if got := summary.Period(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

func TestAFailedTestGetsTheAccountUnlessHarmIsCertain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, keepForever)
		brief := func() string {
			summary, _ := s.summary(s.ring.Kept(), 5)
			return explain.Brief(summary, false)
		}
		s.writeOne()
		const want = `During this test:
  topic orders  1 record, written by app
`
		if got := brief(); got != want {
			t.Errorf("got\n%s", got)
		}
		for name := range strings.FieldsSeq("a b c d e f g h i j k l m n\x1b") {
			s.consume(name, "of "+name).Close()
		}
		got := brief()
		_, account, _ := strings.Cut(got, "During this test:\n")
		if strings.Count(got, "\n") != 14 || !strings.HasPrefix(account, `  group n\x1b  was sent 1 record`) {
			t.Errorf("the newest is not first, or the text is too long:\n%s", got)
		}
		s.behindFaults("lose-response").play("a / a")
		if got := brief(); strings.Contains(got, "During this test") {
			t.Errorf("a duplicate needs no account:\n%s", got)
		}
	})
}
