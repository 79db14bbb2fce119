package explain_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/testkit/await"
	"github.com/oncelog/oncelog/testkit/console"
)

func (s *stage) createAgain() {
	s.deleteTopic(topic)
	tick()
	s.must(s.create(topic))
	tick()
}

func TestTheAccountTakesNoZeroFromADeletedTopic(t *testing.T) {
	const unknown = "group g was sent an unknown number of records"
	later := func() time.Time {
		tick()
		return time.Now()
	}
	for name, test := range map[string]struct {
		play func(*stage) (since time.Time)
		want string
	}{
		"created again": {func(s *stage) (_ time.Time) {
			s.writeOne()
			s.consume("g", "c").Close()
			s.createAgain()
			return
		}, "the topic was deleted and created again\n" + unknown},
		"written before the period, and deleted": {func(s *stage) time.Time {
			s.writeOne()
			since := later()
			s.consume("g", "c").Close()
			s.deleteTopic(topic)
			return since
		}, unknown},
		"written before the period, and read again when it is empty": {func(s *stage) time.Time {
			s.writeOne()
			since := later()
			s.consume("g", "c").Close()
			s.createAgain()
			s.consume("g", "c")
			return since
		}, unknown + " of orders"},
		"read without a group": {func(s *stage) (_ time.Time) {
			s.sendAsTest()
			since := later()
			s.consume("", "reader").Close()
			s.createAgain()
			s.sendAsTest()
			return since
		}, "!other clients"},
		"fewer partitions": {func(s *stage) time.Time {
			_, err := kadm.NewClient(s.client("admin")).CreatePartitions(s.t.Context(), 1, topic)
			s.must(err)
			since := later()
			writer, err := kgo.NewClient(s.optionsFor("app", kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
			s.must(err)
			defer writer.Close()
			s.must(writer.ProduceSync(s.t.Context(), &kgo.Record{Topic: topic, Partition: 1}).FirstErr())
			s.createAgain()
			return since
		}, "topic orders 1 record, written by app; the topic was deleted and created again"},
		"a share group": {func(s *stage) time.Time {
			since := later()
			worker := s.consume("", "worker", kgo.ShareGroup("g"))
			s.writeOne()
			time.Sleep(10 * time.Second)
			worker.Close()
			s.createAgain()
			return since
		}, "!committed nothing"},
		"a group that starts after the deletion": {func(s *stage) time.Time {
			s.writeOne()
			s.consume("g", "c").Close()
			since := later()
			s.createAgain()
			s.writeOne()
			s.consume("g", "c")
			return since
		}, "group g was sent 1 record of orders,"},
		"deleted before the period": {func(s *stage) time.Time {
			s.writeOne()
			s.deleteTopic(topic)
			since := later()
			s.must(s.create(topic))
			s.writeOne()
			s.consume("", "reader")
			return since
		}, "client reader was sent 1 record of orders"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newStage(t, 1, keepForever)
				got := s.account(test.play(s), s.ring.Kept())
				if want, forbidden := strings.CutPrefix(test.want, "!"); strings.Contains(got, want) == forbidden {
					t.Errorf("got\n%s\nwant %q", got, test.want)
				}
			})
		})
	}
}

func TestWhatATestHasUsedComesFirstAndIdleOthersShareALine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, keepForever)
		for _, name := range []string{"retry", "dead", "mails", "unused"} {
			s.must(s.create(name))
		}
		s.writeOne()
		s.consume("late", "l", atEnd)
		s.consume("retrier", "r", kgo.ConsumeTopics("retry"))
		s.consume("burier", "b", kgo.ConsumeTopics("dead"))
		config := console.Config{Client: s.optionsFor("page"), Events: s.ring}
		config.Wait = await.Handler(await.Config{Reach: config.Client, Events: s.ring})
		console.AttachExplanations(&config)
		get := func(h http.Handler, target string) string {
			w := httptest.NewRecorder()
			h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, target, nil))
			return w.Body.String()
		}
		want := func(want string) {
			t.Helper()
			if got := get(config.Problems, "/api/problems?format=text"); !strings.HasPrefix(got, "During this test:\n"+want) {
				t.Errorf("got\n%s\nwant\n%s", got, want)
			}
		}
		get(config.Wait, "/api/wait/unread?topic=unused")
		want(`  topic orders  1 record, written by app
  group late    was sent no record of orders, committed nothing, and is still connected
  4 topics      no record was written: dead (assigned to group burier), mails, retry (assigned to group retrier), and unused
`)
		get(config.Wait, "/api/wait/records?topic=mails")
		get(config.Wait, "/api/wait/group?group=burier&members=1")
		want(`  group burier  was sent no record of dead, committed nothing, and is still connected
  topic mails   no record was written
  topic orders  1 record, written by app
  group late    was sent no record of orders, committed nothing, and is still connected
  3 topics      no record was written: dead, retry (assigned to group retrier), and unused
`)
	})
}

func TestAMisspelledTopicOfACommandIsNoProblem(t *testing.T) {
	for client, want := range map[string]int{"oncelog": 0, "app": 1} {
		synctest.Test(t, func(t *testing.T) {
			s := newStage(t, 1, keepForever)
			s.lookUpTopic(client, "ordres")
			if summary, text := s.summary(s.ring.Kept(), 5); len(summary.Entries) != want {
				t.Errorf("%s: want %d entries:\n%s", client, want, text)
			}
		})
	}
}
