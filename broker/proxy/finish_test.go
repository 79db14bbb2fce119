package proxy

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/fault"
)

// end ends a rule as the test packages do, and returns the status and the body of the response.
func (s *stand) end(id string) (int, string) {
	response := httptest.NewRecorder()
	s.proxy.Handler().ServeHTTP(response, httptest.NewRequest(http.MethodPost, "/api/faults/"+id+"/end", nil))
	return response.Code, response.Body.String()
}

func TestTwoEqualRulesLoseTwoResponses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStand(t)
		client := s.ready()
		ids := []string{s.rule("lose-response api=Produce topic=orders"), s.rule("lose-response api=Produce topic=orders")}
		s.produce(client, "a")
		for _, id := range ids {
			if status, body := s.end(id); status != http.StatusOK {
				t.Errorf("rule %s: %d %s", id, status, body)
			}
		}
	})
}

func TestTheEndOfARuleFailsUnlessItsFaultHappened(t *testing.T) {
	for _, c := range []struct {
		rule    string
		cleared bool   // as by a reset, after the record was written
		reason  string // empty if the fault happened
	}{
		{"lose-response api=Produce topic=orders", false, ""},
		{"lose-response api=Produce topic=orders", true, ""},
		{"duplicate api=Produce topic=orders", false, ""},
		{"lose-response api=Produce topic=odrers", false, "no request matched the rule"},
		{"lose-response api=Produce nth=2", false, "the rule matched 1 of the requests"},
		{"lose-response api=EndTxn", true, "A reset removes all rules"},
		{"drop api=Produce times=all chance=0.000001 seed=1", false, "selected none"},
		{"delay api=Produce for=1ms times=3", false, "happened only 1 of 3 times"},
		{"delay api=Produce for=1ms times=all", false, ""},
		{"reorder api=Produce for=1s", false, "no other request overtook it"},
		{"bump-epoch txid=misspelled", false, "none was fenced"},
		{"duplicate api=Produce after=1h", false, "the test ended before the request was sent again"},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newStand(t)
			client, id := s.ready(), s.rule(c.rule)
			s.produce(client, "a")
			synctest.Wait()
			if c.cleared {
				s.faults.Clear()
			}
			status, body := s.end(id)
			if (status == http.StatusOK) != (c.reason == "") || !strings.Contains(body, c.reason) {
				t.Errorf("%s: %d %s, want %q", c.rule, status, body, c.reason)
			}
			if left := s.faults.List(); len(left) > 0 {
				t.Errorf("%s: the rules %v are left", c.rule, left)
			}
			if status, _ := s.end("99"); status != http.StatusNotFound {
				t.Errorf("an unknown rule: %d", status)
			}
		})
	}
}

func TestTheEndOfARuleReleasesItsRequests(t *testing.T) {
	for _, rule := range []string{"delay for=5s", "delay for=5s at=response", "reorder for=5s", "hold"} {
		synctest.Test(t, func(t *testing.T) {
			s := newStand(t)
			client, id := s.ready(kgo.ProducerLinger(0)), s.rule(rule+" api=Produce topic=orders")
			began, done := time.Now(), make(chan error)
			client.Produce(t.Context(), &kgo.Record{Topic: "orders"}, func(_ *kgo.Record, err error) { done <- err })
			synctest.Wait()
			if status, body := s.end(id); (status == http.StatusOK) == strings.HasPrefix(rule, "reorder") { // nothing overtook it
				t.Errorf("%s: %d %s", rule, status, body)
			}
			if err := <-done; err != nil || time.Since(began) > time.Second {
				t.Errorf("%s: the record took %v: %v", rule, time.Since(began), err)
			}
		})
	}
}

func TestAFaultIsNotCountedIfItsClientLeavesFirst(t *testing.T) {
	for _, rule := range []string{"error code=NOT_LEADER_OR_FOLLOWER at=response", "duplicate", "lose-response"} {
		synctest.Test(t, func(t *testing.T) {
			s := newStand(t)
			s.ready()
			id := s.rule(rule + " api=Fetch idle=any")
			consumer := s.client(kgo.ConsumeTopics("orders"), kgo.ConsumeResetOffset(kgo.NewOffset().At(1)))
			synctest.Wait() // for its long poll
			consumer.Close()
			if status, body := s.end(id); !strings.Contains(body, "never happened: the connection ended first") {
				t.Errorf("%s: %d %s", rule, status, body)
			}
		})
	}
}

func TestFaultsOfTheResponseWithoutAcks(t *testing.T) {
	for rule, happens := range map[string]bool{
		"lose-response": false, "duplicate": false, "error code=NOT_ENOUGH_REPLICAS at=response": true,
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newStand(t)
			client := s.ready(kgo.RequiredAcks(kgo.NoAck()))
			synctest.Wait()
			id := s.rule(rule + " api=Produce topic=orders")
			s.produce(client, "a")
			synctest.Wait()
			if status, body := s.end(id); (status == http.StatusOK) != happens {
				t.Errorf("%s: %d %s", rule, status, body)
			}
			s.produce(s.client(), "last")
			s.want(rule, strings.Join(s.stored("orders", 2), " "), "first a last")
		})
	}
}

// harmless is an Inside whose faults do nothing.
type harmless struct{}

func (harmless) Check(fault.Rule) error { return nil }

func (harmless) Do(context.Context, fault.Rule, fault.Event) (string, End, error) {
	return "done", nil, nil
}

func TestAnOutageWithoutClientsFails(t *testing.T) {
	for _, c := range []struct {
		rule, client string
		fails        bool
	}{{"kill", "", true}, {"pause", "oncelog-wait", true}, {"kill", "app", false}, {"clock by=1s", "", false}} {
		synctest.Test(t, func(t *testing.T) {
			s := newStand(t)
			s.proxy.config.Inside = harmless{}
			id := s.rule(c.rule)
			if c.client != "" {
				if err := s.client(kgo.ClientID(c.client)).Ping(t.Context()); err != nil {
					t.Fatal(err)
				}
			}
			status, body := s.end(id)
			if (status == http.StatusConflict) != c.fails || strings.Contains(body, "no client has ever connected") != c.fails {
				t.Errorf("%+v: %d %s", c, status, body)
			}
		})
	}
}

func TestAnOutageWithoutProgressHasANote(t *testing.T) {
	for _, writes := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s := newStand(t)
			s.proxy.config.Inside = harmless{}
			s.produce(s.client(), "before")
			time.Sleep(time.Second) // virtual
			id := s.rule("kill")
			if writes {
				s.produce(s.client(), "after")
			}
			response := httptest.NewRecorder()
			s.proxy.Handler().ServeHTTP(response, httptest.NewRequest(http.MethodPost, "/api/faults/"+id+"/end", nil))
			if note := response.Header().Get("Oncelog-Note"); strings.Contains(note, "no client has written") == writes {
				t.Errorf("a client writes: %v; the note is %q", writes, note)
			}
		})
	}
}

func TestTheVerdictOnAnOutageThatEndsEarlyWaitsForTheEndOfTheTest(t *testing.T) {
	for _, c := range []struct {
		before, after bool // whether a client writes before the outage, and after it
		want          string
	}{{true, true, ""}, {false, true, ""}, {true, false, "no client has written"}, {false, false, ""}} {
		synctest.Test(t, func(t *testing.T) {
			s := newStand(t)
			s.proxy.config.Inside = harmless{}
			if c.before {
				s.produce(s.client(), "before")
			}
			time.Sleep(time.Second) // virtual
			id := s.rule("kill")
			end := func(query string, status int, want string) {
				response := httptest.NewRecorder()
				s.proxy.Handler().ServeHTTP(response, httptest.NewRequest(http.MethodPost, "/api/faults/"+id+"/end"+query, nil))
				note := response.Header().Get("Oncelog-Note")
				if response.Code != status || (note == "") != (want == "") || !strings.Contains(note, want) {
					t.Errorf("%+v, end%s: status %d, note %q", c, query, response.Code, note)
				}
			}
			end("?early=soon", http.StatusBadRequest, "")
			end("?early=true", http.StatusOK, "")
			s.faults.Clear() // as a reset does
			if c.after {
				s.produce(s.client(), "after")
			}
			if c.before || c.after {
				end("", http.StatusOK, c.want)
			} else {
				end("", http.StatusConflict, "")
			}
		})
	}
}

func TestAWaitSaysThatARuleWithoutAnAPISkipsLookups(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStand(t)
		id := s.rule("delay for=1ms")
		if _, err := s.client().Request(t.Context(), kmsg.NewPtrMetadataRequest()); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := s.faults.Wait(ctx, id, 1); err == nil || !strings.Contains(err.Error(), "A rule without api= skips Metadata and ApiVersions") {
			t.Errorf("the wait ends with %v", err)
		}
	})
}

// The rule is refused at once with test=true. Without that, it works, but fails at its end.
func TestARuleOfATestMustNameWhatItHits(t *testing.T) {
	for rule, want := range map[string]string{
		"lose-response topic=orders":             "needs api=",
		"lose-response api=Produce":              "needs topic=",
		"lose-response api=Produce topic=orders": "",
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newStand(t)
			client := s.ready()
			add := func(query string) (int, string) {
				response, body := httptest.NewRecorder(), strings.NewReader(`{"rule": "`+rule+`"}`)
				s.proxy.Handler().ServeHTTP(response, httptest.NewRequest(http.MethodPost, "/api/faults"+query, body))
				return response.Code, response.Body.String()
			}
			if status, body := add("?test=soon"); status != http.StatusBadRequest || !strings.Contains(body, "test= must be") {
				t.Errorf("%s, test=soon: %d %s", rule, status, body)
			}
			added, ended := http.StatusCreated, http.StatusOK
			if want != "" {
				added, ended = http.StatusBadRequest, http.StatusConflict
			}
			if status, body := add("?test=true"); status != added || !strings.Contains(body, want) {
				t.Errorf("%s, test=true: %d %s", rule, status, body)
			}
			if want != "" {
				add("")
			}
			s.produce(client, "a")
			if status, body := s.end("1"); status != ended || !strings.Contains(body, want) || len(s.faults.Hits("1")) != 1 {
				t.Errorf("%s ends with %d %s", rule, status, body)
			}
		})
	}
}
