package proxy

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/internal/traffic"
	"github.com/oncelog/oncelog/protocol/record"
)

// staysUp lets rules stall the writes of broker 1, although that broker keeps running.
type staysUp struct{}

func (staysUp) Target(context.Context, fault.Event) (int32, error) { return 1, nil }
func (staysUp) State(int32) string                                 { return "" }

const testSession = 3 * time.Second

// inStallingShop runs test with a Produce request for orders that a stall can hold.
func inStallingShop(t *testing.T, name string, test func(*shop, *rawConn, *kmsg.ProduceRequest)) {
	inShop(t, name, func(s *shop, conn *rawConn) {
		s.proxy.config.Inside = harmless{}
		s.proxy.config.Stalls = Stalls{Brokers: staysUp{}, SessionTimeout: testSession, CommitTimeout: time.Second}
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
		if one.Ended.IsZero() && one.Rule.Act == "kill" && one.Topics[0] == orders.topic {
			stalled++
		}
	}
	if stalled != want {
		s.Errorf("%s: %d stalled requests, want %d", when, stalled, want)
	}
}

func TestWaitsSeeAStalledRequest(t *testing.T) {
	for name, timeout := range map[string]int32{"held": 30_000, "timed out": 500} {
		inStallingShop(t, name, func(s *shop, conn *rawConn, write *kmsg.ProduceRequest) {
			s.hits(s.rule("kill"))
			write.TimeoutMillis = timeout
			conn.start(write)
			pass(testSession - time.Millisecond)
			s.wantStalled("during the stall", 1)
			pass(time.Second)
			s.wantStalled("after it", 0)
		})
	}
}

func TestTheEndOfATestWaitsForItsStalledRequests(t *testing.T) {
	inStallingShop(t, "kill", func(s *shop, conn *rawConn, write *kmsg.ProduceRequest) {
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

func TestAStallOutlastsARuleThatEndsEarly(t *testing.T) {
	for _, test := range []struct {
		ends []string
		wait time.Duration
	}{{[]string{"?early=true"}, testSession}, {[]string{"?early=true", ""}, 0}} {
		inStallingShop(t, fmt.Sprint(len(test.ends)), func(s *shop, conn *rawConn, write *kmsg.ProduceRequest) {
			id, began := s.rule("kill"), time.Now()
			s.hits(id)
			for _, query := range test.ends {
				s.proxy.Handler().ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/api/faults/"+id+"/end"+query, nil))
			}
			if conn.must(write); time.Since(began).Round(time.Second) != test.wait {
				s.Errorf("the write has waited %v, want %v", time.Since(began), test.wait)
			}
		})
	}
}

func TestAFastRuleCausesNoStall(t *testing.T) {
	inStallingShop(t, "kill", func(s *shop, conn *rawConn, write *kmsg.ProduceRequest) {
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
