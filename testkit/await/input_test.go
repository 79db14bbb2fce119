package await_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/brokertest"
)

// inputTime is the documented time that a wait allows for new input.
const inputTime = 200 * time.Millisecond

func (s stage) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s stage) write(topic string) {
	s.Helper()
	s.must(s.client(kgo.ProducerLinger(0)).ProduceSync(s.Context(), &kgo.Record{Topic: topic}).FirstErr())
}

// bill commits an offset of orders for billing, and waits for that group.
func (s stage) bill(offset int64) {
	s.Helper()
	s.commit("billing", offset)
	s.must(s.waitFor("billing")(s.Context()))
}

// expectNotes runs a test to its end, and checks that its notes contain the wanted texts, and that there are no others.
func expectNotes(t *testing.T, test func(stage, *notebook), want ...string) {
	t.Helper()
	var notes *notebook
	onNotedStage(t, brokertest.Options{}, func(s stage, n *notebook) {
		notes = n
		test(s, n)
	})
	got := notes.take()
	matches := strings.Count(got, "note: ") == len(want)
	for _, text := range want {
		matches = matches && strings.Contains(got, text)
	}
	if !matches {
		t.Errorf("the notes are %q, want %q", got, want)
	}
}

func TestAWaitAllowsForInputThatIsOnItsWay(t *testing.T) {
	t.Parallel()
	expectNotes(t, func(s stage, notes *notebook) {
		for range 2 { // the second time in a new topic with lower offsets
			for i, delay := range []time.Duration{190, 5, 190} {
				s.after(delay*time.Millisecond, func() { s.write("orders") })
				s.after(time.Second, func() { s.commit("billing", int64(i+1)) })
				notes.expect(time.Second, "", s.waitFor("billing"))
			}
			notes.expect(inputTime, "", s.waitFor("billing"))
			s.must(s.server.Reset(s.Context()))
			s.must(s.server.EnsureTopic(s.Context(), "orders", 1))
		}
		for offset := range int64(2) { // new input costs no time
			s.write("orders")
			s.commit("billing", offset+1)
			notes.expect(0, "", s.waitFor("billing"))
		}
	})
}

func TestAWaitIncludesTheBatchesThatFollowALateOne(t *testing.T) {
	t.Parallel()
	expectNotes(t, func(s stage, notes *notebook) {
		for i := range time.Duration(2) {
			s.after((i+1)*50*time.Millisecond, func() { s.write("orders") })
			s.after((i+1)*time.Second, func() { s.commit("billing", int64(i+1)) })
		}
		notes.expect(2*time.Second, "", s.waitFor("billing"))
	})
}

func TestNotesAboutInputAfterTheLastWait(t *testing.T) {
	t.Parallel()
	const grew = "the input orders grew after the last wait for billing began, so that wait has not covered offset 1"
	steps := map[string]func(stage){
		"order":   func(s stage) { s.write("orders") },
		"receipt": func(s stage) { s.write("receipts") },
		"abort":   func(s stage) { s.end(s.transaction("pay", 1), kgo.TryAbort) },
		"read":    func(s stage) { s.keys("receipts", 0) },
		"count":   func(s stage) { s.keys("receipts", 1) },
		"wait":    func(s stage) { s.bill(2) },
		"timeout": func(s stage) { s.hasRead("billing") },
		"reset":   func(s stage) { s.must(s.server.Reset(s.Context())) },
	}
	for script, want := range map[string][]string{
		"read":                    nil,
		"order":                   {grew},
		"abort":                   nil,
		"order wait":              nil,
		"order timeout":           nil,
		"order reset":             nil,
		"order receipt count":     nil,
		"receipt count order":     {grew},
		"order read":              {grew + " of partition 0. If the test checks the result of that record, wait until idle"},
		"read order receipt":      {grew, "checked them: the input orders grew after the last wait for billing began. Wait until idle"},
		"read receipt":            {"the service may write after it commits"},
		"read order receipt wait": {"read the topic after the last wait"},
	} {
		t.Run(script, func(t *testing.T) {
			expectNotes(t, func(s stage, _ *notebook) {
				s.write("orders")
				s.bill(1)
				for step := range strings.FieldsSeq(script) {
					steps[step](s)
				}
			}, want...)
		})
	}
}

func TestLateInputIsNotedOnceAndDoesNotMisleadTheNextTest(t *testing.T) {
	onStage(t, func(s stage) {
		handler := s.handler()
		get := func(path string) (note string) {
			response := httptest.NewRecorder()
			handler.ServeHTTP(response, httptest.NewRequest(http.MethodGet, "/api/wait/"+path+"?group=billing&topic=orders", nil))
			if response.Code != http.StatusNoContent {
				s.Fatalf("%s: status %d", path, response.Code)
			}
			return response.Header().Get("Oncelog-Note")
		}
		s.write("orders")
		s.commit("billing", 1)
		get("group")
		s.after(400*time.Millisecond, func() { s.write("orders") })
		get("group")
		if first, second := get("unread"), get("unread"); !strings.Contains(first, "the input orders grew") || second != "" {
			s.Errorf("the notes are %q and %q", first, second)
		}
		s.commit("billing", 2)
		s.after(50*time.Millisecond, func() { s.write("orders") })
		s.after(time.Second, func() { s.commit("billing", 3) })
		began := time.Now()
		if notes := get("group") + get("unread"); notes != "" || time.Since(began) < time.Second {
			s.Errorf("the next wait took %v, with the notes %q", time.Since(began), notes)
		}
	})
}

// A test may wait for a retry topic that is rightly empty, but it must have checked something.
func TestAWaitForAnEmptyRetryTopic(t *testing.T) {
	t.Parallel()
	const nothing = "the wait has checked nothing: retries has no committed records"
	for _, c := range []struct {
		hasInput bool
		want     []string
	}{
		{true, nil},
		{false, []string{nothing}},
	} {
		expectNotes(t, func(s stage, _ *notebook) {
			s.must(s.server.EnsureTopic(s.Context(), "retries", 1))
			s.client(kgo.ConsumerGroup("again"), kgo.ConsumeTopics("retries"), kgo.DisableAutoCommit())
			s.must(s.server.WaitForMembers(s.Context(), "again", 1))
			if c.hasInput {
				s.write("orders")
				s.bill(1)
			}
			s.must(s.server.WaitFor(s.Context(), "again", "retries"))
		}, c.want...)
	}
}

func TestAWaitForAnEmptyTopicThatTheGroupDoesNotReadFails(t *testing.T) {
	t.Parallel()
	onNotedStage(t, brokertest.Options{}, func(s stage, notes *notebook) {
		s.client(kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("receipts"))
		s.members("billing", 1)
		notes.expectFailure(atTimeout, s.waitFor("billing"), "no member of billing subscribes to orders")
	})
}
