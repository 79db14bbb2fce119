package explain_test

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/internal/explain"
	"github.com/oncelog/oncelog/protocol/event"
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
