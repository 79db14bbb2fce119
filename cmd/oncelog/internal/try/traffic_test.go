package try

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// After a dropped OffsetCommit, a FindCoordinator request resets traffic.quiet to 0, but a Metadata request does not.
//
// A run must not end while a client is still retrying a lost request. Stopping the program then would be a second
// failure, whose duplicates would be blamed on the first.
func TestLookingForACoordinatorKeepsARunGoing(t *testing.T) {
	for next, want := range map[kmsg.Request]time.Duration{
		kmsg.NewPtrFindCoordinatorRequest(): 0,
		kmsg.NewPtrMetadataRequest():        2 * retryTime,
	} {
		synctest.Test(t, func(t *testing.T) {
			traffic := newTraffic()
			send := func(r kmsg.Request, hit *fault.Hit) {
				traffic.observe(1, proxy.Message{Raw: kmsg.NewRequestFormatter().AppendRequest(nil, r, 1)[4:], Event: &fault.Event{Key: r.Key()},
					Hit: hit})
			}
			send(kmsg.NewPtrOffsetCommitRequest(), &fault.Hit{Act: fault.Drop})
			time.Sleep(2 * retryTime)
			send(next, nil)
			if got := traffic.quiet(); got != want {
				t.Errorf("after %s the program was quiet for %v, want %v", kmsg.NameForKey(next.Key()), got, want)
			}
		})
	}
}

// traffic.quiet counts from a program's first request, so the time before it does not look like a stall. On a busy
// machine, a program may take longer to start than the stall timeout allows later.
func TestAProgramThatConnectsLateIsNotStuck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		traffic := newTraffic()
		time.Sleep(2 * stallTimeout)
		r := kmsg.NewPtrMetadataRequest()
		for range 2 {
			traffic.observe(1, proxy.Message{Raw: kmsg.NewRequestFormatter().AppendRequest(nil, r, 1)[4:], Event: &fault.Event{Key: r.Key()}})
			time.Sleep(time.Second)
		}
		if got := traffic.quiet(); got != 2*time.Second {
			t.Errorf("2 s after its first request, the program was quiet for %v", got)
		}
	})
}

// After a Produce is rejected, traffic.quiet stays 0 until that record is resent, even if other records that were in flight arrive.
func TestARefusedRecordIsOwedUntilItIsSentAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		traffic := newTraffic()
		send := func(key string, hit *fault.Hit) {
			l := &story.Line{Program: 1, API: "Produce", Parts: []story.Part{{Topic: "receipts", Keys: []string{key}}}}
			traffic.noteRetryLocked(l, hit)
		}
		send("order-6", &fault.Hit{Act: fault.Error})
		send("order-3", nil)
		time.Sleep(time.Second)
		if got := traffic.quiet(); got != 0 {
			t.Errorf("the program was quiet for %v, but order-6 is not sent again", got)
		}
		send("order-6", nil)
		if got := traffic.quiet(); got != time.Second {
			t.Errorf("the program was quiet for %v, want 1s", got)
		}
	})
}

func TestTheResponseToAPausedInstanceIsRecorded(t *testing.T) {
	traffic, request := newTraffic(), kmsg.NewPtrEndTxnRequest()
	e, hit := &fault.Event{Key: request.Key()}, &fault.Hit{Act: fault.Hold, Rule: fault.Rule{Act: fault.Hold}}
	traffic.observe(1, proxy.Message{Raw: kmsg.NewRequestFormatter().AppendRequest(nil, request, 1)[4:], Event: e, Hit: hit})
	traffic.note(1, story.Paused, "SIGSTOP")
	traffic.forget(1)
	response := kmsg.EndTxnResponse{ErrorCode: kerr.ProducerFenced.Code}
	traffic.observe(1, proxy.Message{Raw: response.AppendTo([]byte{0, 0, 0, 1}), Event: e, Hit: hit, Answer: true})
	if l := traffic.story()[0]; len(l.Codes) != 1 || l.Codes[0] != "PRODUCER_FENCED" {
		t.Errorf("the request is recorded as %+v, want it with its error", l)
	}
}

func TestARestartedProgramHasLongerUntilItTakesInput(t *testing.T) {
	for api, settings := range map[string]*config.Settings{"Fetch": {Inputs: []string{"orders"}}, story.APIPost: {Post: "URL"}} {
		run := &trial{settings: settings, starts: 2, cluster: &cluster{traffic: newTraffic()}}
		if run.isStalled(stallTimeout+time.Second) || !run.isStalled(2*stallTimeout+time.Second) {
			t.Errorf("before its first %s, a program must have twice the time", api)
		}
		run.cluster.traffic.lines = []*story.Line{{Program: 2, API: api}}
		if !run.isStalled(stallTimeout + time.Second) {
			t.Errorf("after its first %s, a program must have the usual time", api)
		}
	}
}

// When a zombie resumes, all results are complete, so only the quiet period lets it do its harm.
func TestARunWaitsLongerForAResumedInstance(t *testing.T) {
	run := &trial{settings: &config.Settings{Inputs: []string{"orders"}, Quiet: time.Second}, learned: &plan.Learned{Stays: true},
		cluster: &cluster{traffic: newTraffic()}}
	usual := run.quietPeriod(false)
	run.cluster.traffic.note(1, story.Resumed, "SIGCONT")
	if got := run.quietPeriod(false); got != 3*usual {
		t.Errorf("the quiet period is %v, and usually %v", got, usual)
	}
}

func TestASlowShareFetchDoesNotEndARun(t *testing.T) {
	for _, c := range []struct {
		empty   bool
		pending time.Duration
		drained bool
	}{{false, time.Second, false}, {false, 2 * slowShareFetch, true}, {true, 0, false}, {true, time.Second, true}} {
		synctest.Test(t, func(t *testing.T) {
			if s := (shareSession{empty: c.empty, pendingSince: time.Now().Add(-c.pending)}); s.isDrained() != c.drained {
				t.Errorf("%+v does not hold", c)
			}
		})
	}
}

func TestTimeWithoutAProcessorIsNotIdleTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		traffic := newTraffic()
		traffic.busy = time.Now().Add(-3 * time.Second)
		for _, want := range []time.Duration{time.Second, 0} {
			if traffic.discount(2 * time.Second); traffic.quiet() != want {
				t.Errorf("quiet for %v, want %v", traffic.quiet(), want)
			}
		}
	})
}

func TestOnlyAnInstanceThatCanStillCommitHoldsATransaction(t *testing.T) {
	write := story.Line{Program: 2, API: "Produce", Txid: "bank"}
	for name, c := range map[string]struct {
		next story.Line
		want bool
	}{
		"it polls":             {story.Line{Program: 2, API: "Fetch"}, true},
		"another one commits":  {story.Line{Program: 1, API: "EndTxn", Txid: "other"}, true},
		"it adds its offsets":  {story.Line{Program: 2, API: "TxnOffsetCommit", Txid: "bank"}, true},
		"a write fails":        {story.Line{Program: 2, API: "Produce", Txid: "bank", Codes: []string{"RECORD_LIST_TOO_LARGE"}}, true},
		"it commits another":   {story.Line{Program: 2, API: "EndTxn", Txid: "other"}, true},
		"it commits":           {story.Line{Program: 2, API: "EndTxn", Txid: "bank"}, false},
		"it starts a producer": {story.Line{Program: 2, API: "InitProducerID", Txid: "new"}, false},
		"it is fenced":         {story.Line{Program: 2, API: "Produce", Txid: "bank", Codes: []string{"INVALID_PRODUCER_EPOCH"}}, false},
	} {
		if got := (&traffic{lines: []*story.Line{&write, &c.next}}).holdsTransaction(2); got != c.want {
			t.Errorf("after a write, %s: got %v, want %v", name, got, c.want)
		}
	}
}
