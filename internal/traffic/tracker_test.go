package traffic

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var billing, pay = Subject{Group: "billing"}, Subject{TransactionalID: "pay"}

func (t *Tracker) send(r Request) *Attempt {
	a := t.Begin(r)
	a.Forward()
	return a
}

func commitOf(partition int32) Request {
	return Request{Subject: billing, API: kmsg.OffsetCommit, Partitions: []Partition{{"orders", partition}}, Rule: Rule{ID: "1"}}
}

func TestWhatConfirmsACommit(t *testing.T) {
	end := Request{Subject: pay, API: kmsg.EndTxn}
	for name, c := range map[string]struct {
		play func(*Tracker)
		open int
	}{
		"a commit of another partition does not": {func(t *Tracker) {
			t.send(commitOf(0)).End(Failed)
			t.send(commitOf(1)).End(Succeeded)
		}, 1},
		"a rejected retry does not": {func(t *Tracker) {
			t.send(commitOf(0)).End(Failed)
			t.send(commitOf(0)).End(Rejected)
		}, 1},
		"a retry that overtakes it does": {func(t *Tracker) {
			held := t.Begin(commitOf(0))
			t.send(commitOf(0)).End(Succeeded)
			held.Forward()
			held.End(Failed)
		}, 0},
		"an abort does not": {func(t *Tracker) {
			t.send(end).End(Failed)
			t.send(Request{Subject: pay, API: kmsg.EndTxn, Abort: true}).End(Succeeded)
		}, 1},
		"a response to a replaced producer does not": {func(t *Tracker) {
			delayed := t.send(end)
			t.send(Request{Subject: pay, API: kmsg.InitProducerID})
			delayed.End(Succeeded)
		}, 1},
		"a transaction without offsets needs nothing after its rule": {func(t *Tracker) {
			t.send(Request{Subject: pay, API: kmsg.EndTxn, Rule: Rule{ID: "1"}})
			t.Retire("1")
		}, 0},
		"the transaction of another group needs nothing": {func(t *Tracker) {
			t.send(Request{Subject: Subject{"other", "pay"}, API: kmsg.TxnOffsetCommit})
			t.send(end).End(Failed)
		}, 0},
	} {
		var tracker Tracker
		synctest.Test(t, func(*testing.T) { c.play(&tracker) })
		if open := tracker.Report(billing).Commits; len(open) != c.open {
			t.Errorf("%s: %v is unconfirmed, want %d", name, open, c.open)
		}
	}
}

func TestAFailureIsForgottenOnlyAfterItsRule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var tracker Tracker
		tracker.send(commitOf(0)).End(Failed)
		<-time.After(2 * retention)
		if tracker.Retire("2"); !tracker.HasUnconfirmed() {
			t.Error("it is forgotten with another rule")
		}
		if tracker.Retire("1"); tracker.HasUnconfirmed() {
			t.Error("it is still reported")
		}
	})
}

func TestALateRetryLeavesADoubtUntilOneSucceedsInTime(t *testing.T) {
	for delayed, took := range map[bool]time.Duration{true: time.Millisecond, false: lateTime} {
		synctest.Test(t, func(t *testing.T) {
			var tracker Tracker
			request := commitOf(0)
			request.Delayed = delayed
			tracker.send(request).End(Failed)
			retry := tracker.send(request)
			<-time.After(took)
			retry.End(Succeeded)
			tracker.send(commitOf(0)).End(Rejected)
			if open := tracker.Report(billing).Commits; len(open) != 1 || open[0].State != Late || open[0].First != 1 {
				t.Errorf("after %v: %v is unconfirmed, want that request 1 is late", took, open)
			}
			if tracker.send(commitOf(0)).End(Succeeded); tracker.HasUnconfirmed() {
				t.Error("it is still reported")
			}
		})
	}
}
