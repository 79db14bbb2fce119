package await_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/testkit/await"
)

func (s stage) waitForHit(rule string) func(context.Context) error {
	return func(ctx context.Context) error { return s.server.WaitForHit(ctx, rule) }
}

func TestAWaitForAHit(t *testing.T) {
	t.Parallel()
	for _, act := range []string{"drop then=hang", "lose-response then=hang", "hold for=3s", "error code=NOT_ENOUGH_REPLICAS"} {
		onNotedStage(t, brokertest.Options{}, func(s stage, notes *notebook) {
			rule := act + " api=Produce topic=receipts"
			for range 2 { // the second rule is equal to one that has hit
				s.server.Fault(s.T, rule)
				s.write("orders")
				notes.expectFailure(5*time.Second, s.waitForHit(rule), "has hit 0 times", "had topic=orders")
				s.after(time.Second, func() { s.write("receipts") })
				notes.expect(time.Second, "", s.waitForHit(rule))
				notes.expect(0, "", s.waitForHit(act+" topic=receipts  api=Produce"))
				s.delayed.Wait()
			}
		})
	}
}

func TestAWaitForAHitSaysThatARequestIsStillDelayed(t *testing.T) {
	t.Parallel()
	onNotedStage(t, brokertest.Options{}, func(s stage, notes *notebook) {
		const rule = "delay api=Produce topic=orders for=6s"
		s.server.Fault(s.T, rule)
		s.after(0, func() { s.write("orders") })
		notes.expectFailure(5*time.Second, s.waitForHit(rule), "still in progress")
		notes.expect(time.Second, "", s.waitForHit(rule))
	})
}

// The commit of a service that a test has killed no longer hangs, so it must not fail the next wait.
func TestAWaitAfterAKillDuringACommit(t *testing.T) {
	t.Parallel()
	for _, act := range []string{"lose-response then=hang", "delay at=response for=1m"} {
		onNotedStage(t, brokertest.Options{}, func(s stage, _ *notebook) {
			s.write("orders")
			s.commit("other", 1)
			s.server.Fault(s.T, act+" api=OffsetCommit")
			killed := s.client(kgo.RequestRetries(0))
			s.after(time.Second, killed.Close)
			offsets := kadm.Offsets{}
			offsets.AddOffset("orders", 0, 1, -1)
			if kadm.NewClient(killed).CommitAllOffsets(s.Context(), "billing", offsets) == nil {
				s.Fatalf("%s: the commit has succeeded", act)
			}
			if missing := s.hasRead("billing"); missing != "" {
				s.Errorf("%s: %s", act, missing)
			}
		})
	}
}

func TestAWaitForTheKillOfABroker(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := brokertest.StartCluster(t, 3, brokertest.Options{Topics: []broker.NewTopic{{Name: "orders", Partitions: 1}}})
		s := newStage(t, cluster.Servers[0])
		defer s.delayed.Wait()
		const rule = "kill api=Produce for=2s"
		cluster.Fault(t, rule)
		s.after(time.Second, func() { s.write("orders") })
		began := time.Now()
		if err := cluster.WaitForHit(t.Context(), rule); err != nil || time.Since(began) < time.Second {
			t.Errorf("%v after %v, want success after the write", err, time.Since(began))
		}
	})
}

func TestAWaitForAHitByHTTP(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var rules fault.Set
		expect := func(query string, status int, text string) {
			t.Helper()
			response := httptest.NewRecorder()
			await.Handler(await.Config{Faults: &rules}).ServeHTTP(response, httptest.NewRequest(http.MethodGet, "/api/wait/hit?"+query, nil))
			if response.Code != status || !strings.Contains(response.Body.String(), text) {
				t.Errorf("%s: %d %s, want %d %s", query, response.Code, response.Body, status, text)
			}
		}
		const query = "rule=drop+api=Produce+times=2"
		expect("", http.StatusBadRequest, "rule is missing: pass the text")
		expect("rule=dorp", http.StatusBadRequest, "dorp")
		expect(query, http.StatusBadRequest, "is not active")
		rule, err := fault.Parse("drop api=Produce times=2")
		if err == nil {
			_, err = rules.Add(rule)
		}
		if err != nil {
			t.Fatal(err)
		}
		expect(query, http.StatusGatewayTimeout, "No Produce request arrived")
		expect(query, http.StatusGatewayTimeout, "send bypasses")
		produce := fault.Event{Key: kmsg.Produce.Int16()}
		rules.Decide(produce).Fail(errors.New("no capacity"))
		expect(query, http.StatusGatewayTimeout, "no capacity")
		rules.Decide(produce).Done("dropped")
		expect(query, http.StatusNoContent, "")
		if _, err := rules.Add(rule); err != nil {
			t.Fatal(err)
		}
		time.AfterFunc(time.Second, rules.Clear)
		expect(query, http.StatusBadRequest, `drop api=Produce times=2\" was removed during the wait`)
	})
}
