package explain_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/explain"
)

// find sends a Metadata request for a topic, as producers do before their first record, and returns the topic's error.
// create allows automatic topic creation.
func (s *stage) find(name string, create bool) error {
	s.t.Helper()
	r, t := kmsg.NewPtrMetadataRequest(), kmsg.NewMetadataRequestTopic()
	t.Topic, r.AllowAutoTopicCreation = &name, create
	r.Topics = append(r.Topics, t)
	return kerr.ErrorForCode(ask[*kmsg.MetadataResponse](s, "app", 1, r).Topics[0].ErrorCode)
}

// A client that creates a topic automatically first gets UNKNOWN_TOPIC_OR_PARTITION and retries; explain.Newest does
// not report that as a problem.
func TestCreatingATopicByAskingIsNoProblem(t *testing.T) {
	for _, brokers := range []int{1, 3} {
		synctest.Test(t, func(t *testing.T) {
			s := newStage(t, brokers, nil)
			if err := s.find("bills", true); !errors.Is(err, kerr.UnknownTopicOrPartition) {
				t.Fatalf("the first answer is %v, want %v", err, kerr.UnknownTopicOrPartition)
			}
			s.must(s.find("bills", true))
			for _, x := range explain.Newest(s.events(), nil, every, 5) {
				t.Errorf("%d brokers: %s is explained, want nothing", brokers, x.Refused)
			}
		})
	}
}

// explain.Newest explains a Metadata request for a missing topic, and changes the cause to NotYetCreated once the topic
// exists. That has the lowest priority, so it is left out when another request is rejected.
func TestATopicThatIsCreatedTooLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1, nil)
		explained := func(want explain.Cause) *explain.Explanation {
			t.Helper()
			found := explain.Newest(s.events(), nil, every, 5)
			if len(found) != 1 || found[0].Cause != want {
				t.Fatalf("explained %+v, want only %q", found, want)
			}
			return &found[0]
		}
		if err := s.find("bills", false); !errors.Is(err, kerr.UnknownTopicOrPartition) {
			t.Fatal(err)
		}
		if x := explained("no such topic or partition"); x.Refused.Topic != "bills" {
			t.Errorf("the refusal names topic %q, want bills", x.Refused.Topic)
		}
		s.must(s.create("bills"))
		x := explained(explain.NotYetCreated)
		if len(x.Because) != 1 || x.Because[0].Event.Kind != event.Leader || x.Because[0].Event.Topic != "bills" {
			t.Errorf("because %+v, want the creation of bills", x.Because)
		}
		if err := s.send(sending{id: -1, epoch: -1, first: -1, value: "a", damage: true}); err == nil {
			t.Fatal("a damaged batch is stored")
		}
		explained("corrupt batch")
	})
}

// KafkaJS's subscribe does not retry the error, and most programs then exit.
func TestAClientThatGivesUpAtItsNewTopic(t *testing.T) {
	disconnect := func(s *stage) {
		s.client("app").Close()
		delete(s.clients, "app")
	}
	askAgain := func(s *stage) { s.must(s.find("bills", true)) }
	for name, c := range map[string]struct {
		brokers  int
		then     func(*stage)
		reported bool
	}{
		"it disconnects":                 {1, disconnect, true},
		"it asks only for another topic": {1, func(s *stage) { s.must(s.find(topic, true)); disconnect(s) }, true},
		"it is started again":            {1, func(s *stage) { disconnect(s); time.Sleep(time.Second); askAgain(s) }, true},
		"it stays connected":             {1, func(*stage) {}, false},
		"it retries":                     {1, func(s *stage) { askAgain(s); disconnect(s) }, false},
		"it retries on a new connection": {1, func(s *stage) { disconnect(s); time.Sleep(100 * time.Millisecond); askAgain(s) }, false},
		"it only opens a new connection": {1, func(s *stage) { disconnect(s); s.must(s.find(topic, true)) }, false},
		"it closes that connection too":  {1, func(s *stage) { disconnect(s); s.must(s.find(topic, true)); disconnect(s) }, true},
		"it may retry at another broker": {3, disconnect, false},
		"a reset has deleted its topic":  {1, func(s *stage) { s.must(s.servers[0].Reset(s.t.Context())); disconnect(s) }, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newStage(t, c.brokers, nil)
				if err := s.find("bills", true); !errors.Is(err, kerr.UnknownTopicOrPartition) {
					t.Fatal(err)
				}
				c.then(s)
				for what, text := range s.textsAbout("bills") {
					if strings.Contains(text, "--topic bills") != c.reported {
						t.Errorf("%s: %q", what, text)
					}
				}
			})
		})
	}
}

// textsAbout returns what oncelog why prints, also for a topic and for a missing group, and the advice in the terminal of dev.
func (s *stage) textsAbout(name string) map[string]string {
	texts := map[string]string{"dev": ""}
	for what, q := range map[string]explain.Query{"why": {}, "why --topic": {Topic: name}, "why --group": {Group: "quotes"}} {
		q.Events = func(context.Context) ([]event.Event, []string, error) { return s.ring.Kept(), nil, nil }
		summary, err := explain.Summarize(s.t.Context(), s.client("asks"), q)
		s.must(err)
		texts[what] = strings.Join(summary.Present, "\n")
	}
	for _, e := range s.ring.Kept() {
		_, do := explain.Warning(&e)
		texts["dev"] += do
	}
	return texts
}
