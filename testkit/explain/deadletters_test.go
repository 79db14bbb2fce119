package explain_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/internal/sharegroup"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/explain"
)

// The answer about a record that a share group has given up names its dead letter, and says when that is gone with its
// topic. Newest lists a dead letter that could not be written as a problem.
func TestWhereDeadLettersWent(t *testing.T) {
	said := newGoldenFile(t, "deadletters.txt")
	for _, c := range []struct {
		name, enable string
		acks         []kgo.AckStatus
		problems     int
	}{
		{"rejected", "true", []kgo.AckStatus{kgo.AckReject}, 0},
		{"released twice", "true", []kgo.AckStatus{kgo.AckRelease, kgo.AckRelease}, 0},
		{"not enabled", "false", []kgo.AckStatus{kgo.AckReject}, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newStage(t, 1, nil)
			admin := s.client("admin")
			_, err := kadm.NewClient(admin).CreateTopic(t.Context(), 1, 1, map[string]*string{"errors.deadletterqueue.group.enable": &c.enable}, "dlq.t")
			s.must(err)
			s.must(sharegroup.Configure(t.Context(), admin, "g", map[string]string{"errors.deadletterqueue.topic.name": "dlq.t"}))
			s.must(s.send(sending{id: -1, epoch: -1, first: -1}))
			anna := s.worker("anna", "g")
			for _, how := range c.acks {
				s.takes(anna, how)
			}
			time.Sleep(time.Second)
			got := s.ask(0, true)
			said.add(c.name, got.Text+"\n"+got.Do)
			problems := explain.Newest(s.ring.Kept(), nil, func(e *event.Event) bool { return e.Group == "g" }, 5)
			if len(problems) != c.problems {
				t.Fatalf("%s: got the problems %+v, want %d", c.name, problems, c.problems)
			}
			if c.problems > 0 {
				var text strings.Builder
				s.must(problems[0].Write(&text))
				said.add(c.name+", as a problem", text.String())
				return
			}
			question, err := explain.ParseQuestion("dlq.t:0@0")
			s.must(err)
			said.add(c.name+", the dead letter", explain.Ask(t.Context(), admin, s.ring.Kept(), []explain.Question{question})[0].Text)
			_, err = kadm.NewClient(admin).DeleteTopic(t.Context(), "dlq.t")
			s.must(err)
			_, err = kadm.NewClient(admin).CreateTopic(t.Context(), 1, 1, nil, "dlq.t")
			s.must(err)
			s.must(s.client("other").ProduceSync(t.Context(), &kgo.Record{Topic: "dlq.t"}).FirstErr())
			if got := s.ask(0, true).Text; !strings.Contains(got, "That dead letter is gone") {
				t.Errorf("after its topic was created again: %s", got)
			}
		})
	}
}
