package proxy

import (
	"context"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/internal/traffic"
	"github.com/oncelog/oncelog/protocol/record"
)

// staysUp lets writes wait for broker 1 after a rule, although that broker keeps running. It reports the broker as down from its
// survey on, until the test ends.
type staysUp struct{ surveyed *atomic.Bool }

func (staysUp) Target(context.Context, fault.Event) (int32, error) { return 1, nil }

func (s staysUp) State(int32) string {
	if s.surveyed.Swap(true) {
		return "down"
	}
	return ""
}

const testSession = 3 * time.Second

// inWaitingShop runs test with a Produce request for orders that a broker wait can hold.
func inWaitingShop(t *testing.T, name string, test func(*shop, *rawConn, *kmsg.ProduceRequest)) {
	inShop(t, name, func(s *shop, conn *rawConn) {
		s.proxy.config.Inside = harmless{}
		s.proxy.config.Stalls = Stalls{Brokers: staysUp{new(atomic.Bool)}, SessionTimeout: testSession, CommitTimeout: time.Second}
		conn.must(kmsg.NewPtrMetadataRequest())
		write := s.producing(record.NoProducer(), orders)
		write.TimeoutMillis = 30_000
		test(s, conn, write)
	})
}

// wantStalled checks how many requests the waits count as stalled.
func (s *shop) wantStalled(when string, want int) {
	s.Helper()
	stalled := 0
	for _, one := range traffic.Of(s.faults).Stalls() {
		if one.Ended.IsZero() && one.Rule.Act == "kill" && slices.Contains(one.Topics, orders.topic) {
			stalled++
		}
	}
	if stalled != want {
		s.Errorf("%s: %d stalled requests, want %d", when, stalled, want)
	}
}

func TestWaitsSeeAStalledRequest(t *testing.T) {
	for name, timeout := range map[string]int32{"held": 30_000, "timed out": 500} {
		inWaitingShop(t, name, func(s *shop, conn *rawConn, write *kmsg.ProduceRequest) {
			s.hits(s.rule("kill"))
			write.TimeoutMillis = timeout
			conn.start(write)
			pass(testSession - time.Millisecond)
			s.wantStalled("during the wait", 1)
			pass(time.Second)
			s.wantStalled("after it", 0)
		})
	}
}

func TestTheEndOfATestWaitsForItsStalledRequests(t *testing.T) {
	inWaitingShop(t, "kill", func(s *shop, conn *rawConn, write *kmsg.ProduceRequest) {
		id := s.rule("kill")
		s.hits(id)
		conn.start(write)
		pass(time.Second)
		if err := s.faults.Finish(s.Context(), id); err != nil {
			s.Error(err)
		}
		s.wantStalled("after the test", 0)
	})
}

// Rule 1 kills the broker. The ends of the other rules belong to other tests or subtests, and must not change its wait.
func TestABrokerWaitOutlastsARuleThatEndsEarly(t *testing.T) {
	for _, test := range []struct {
		name string
		ends []string
		wait time.Duration
	}{
		{"early", []string{"1/end?early=true"}, testSession},
		{"early twice", []string{"1/end?early=true", "1/end?early=true"}, testSession},
		{"then with its test", []string{"1/end?early=true", "1/end"}, 0},
		{"early after its test", []string{"1/end", "1/end?early=true"}, 0},
		{"then another rule", []string{"1/end?early=true", "2/end"}, testSession},
		{"then a failed rule", []string{"1/end?early=true", "2/end?early=true"}, testSession},
		{"then an unknown rule", []string{"1/end?early=true", "9/end"}, testSession},
	} {
		inWaitingShop(t, test.name, func(s *shop, conn *rawConn, write *kmsg.ProduceRequest) {
			began := time.Now()
			s.hits(s.rule("kill"))
			s.rule("drop api=EndTxn txid=none")
			for _, path := range test.ends {
				s.proxy.Handler().ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/api/faults/"+path, nil))
			}
			conn.must(write)
			if waited := time.Since(began).Round(time.Second); waited != test.wait {
				s.Errorf("the write has waited %v, want %v", waited, test.wait)
			}
			if got, want := s.faults.HasEndedEarly(), test.wait > 0; got != want {
				s.Errorf("HasEndedEarly returns %t, want %t", got, want)
			}
		})
	}
}

func TestAFastRuleCausesNoBrokerWait(t *testing.T) {
	inWaitingShop(t, "kill", func(s *shop, conn *rawConn, write *kmsg.ProduceRequest) {
		response := httptest.NewRecorder()
		s.proxy.Handler().ServeHTTP(response, httptest.NewRequest(http.MethodPost, "/api/faults?fast=true", strings.NewReader(`{"rule": "kill"}`)))
		if response.Code != http.StatusCreated {
			s.Fatal(response.Body)
		}
		began := time.Now()
		if conn.must(write); time.Since(began) >= time.Second {
			s.Errorf("the write has waited %v", time.Since(began))
		}
	})
}
