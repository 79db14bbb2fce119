package main

import (
	"strings"
	"testing"
	"time"
)

func at(seconds float64) time.Time {
	return time.Unix(1000, 0).Add(time.Duration(seconds * float64(time.Second)))
}

// finished returns a history in which the service bills one order at 1 s, and the wait succeeds at 3 s.
func finished() history {
	h := history{wait: wait{called: at(0), ended: at(3)}, watched: at(43), logs: newLogs()}
	h.service = serviceSteps{received: []place{{0, 0}}, work: []span{{at(1), at(1)}}, resting: at(1), polled: at(43)}
	h.logs.orders = []place{{0, 0}}
	h.logs.writes = []write{{at(1), "a receipt"}}
	h.logs.commit(at(1), place{0, 1})
	return h
}

func lateWrite(h *history)  { h.logs.writes = append(h.logs.writes, write{at(4), "a late receipt"}) }
func longWork(h *history)   { h.service.work = append(h.service.work, span{at(1), at(4)}) }
func disturbed(h *history)  { h.disturbed = true }
func failsEarly(h *history) { h.wait.failure = "a reason" }

func timesOut(h *history) {
	h.wait = wait{at(0), at(98), "a reason"}
	h.watched = at(98)
	h.service.polled = at(98)
}

func TestJudge(t *testing.T) {
	type changes = []func(*history)
	getsAborted := func(h *history) { h.service.received = append(h.service.received, place{0, 1}) }
	lateCommit := func(offset int64) func(*history) { return func(h *history) { h.logs.commit(at(5), place{0, offset}) } }
	stillWorks := func(h *history) { h.service.resting = time.Time{} }
	for _, test := range []struct {
		name    string
		changes changes
		want    verdict
		reason  string
	}{
		{"nothing follows the wait", nil, passed, ""},
		{"a record follows", changes{lateWrite}, wrong, "a late receipt 1.00 s after"},
		{"a commit of an aborted record follows", changes{getsAborted, lateCommit(3)}, wrong, "is committed 2.00 s after"},
		{"a commit of markers follows", changes{lateCommit(3)}, passed, "only markers"},
		{"an older offset follows", changes{lateCommit(0)}, wrong, "offset 0 of orders-0 is committed"},
		{"the first commit of another partition follows", changes{func(h *history) {
			h.logs.orders = append(h.logs.orders, place{1, 0})
			h.logs.commit(at(5), place{1, 1})
		}}, wrong, "offset 1 of orders-1 is committed"},

		{"a record follows long work", changes{longWork, lateWrite}, excused, ""},
		{"a commit follows long work", changes{longWork, lateWrite, getsAborted, lateCommit(3)}, wrong, "is committed"},
		{"a record follows short work", changes{lateWrite, func(h *history) { h.service.work[0] = span{at(2.5), at(4)} }}, wrong, "late"},
		{"long work was over", changes{lateWrite, func(h *history) { h.service.work[0] = span{at(-1), at(2)} }}, wrong, "late"},
		{"long work had not begun", changes{lateWrite, func(h *history) { h.service.work[0] = span{at(3.5), at(7)} }}, wrong, "late"},

		{"an order never arrives", changes{func(h *history) { h.logs.orders = []place{{1, 0}} }}, wrong, "offset 0 of orders-1"},
		{"the library commits an order, and loses it", changes{func(h *history) { h.service.received = nil }}, passed, ""},
		{"an order is never committed", changes{getsAborted}, wrong, "has not committed offset 1"},
		{"a transaction stays open", changes{func(h *history) { h.logs.open[0] = true }}, wrong, "a transaction is open"},
		{"a write never ends", changes{stillWorks}, wrong, "still waits"},
		{"the service has stopped polling", changes{func(h *history) { h.service.polled = at(2) }}, wrong, "still waits"},
		{"the watch is short", changes{func(h *history) { h.watched = at(42) }}, broken, "not watched"},
		{"the rule misses", changes{func(h *history) { h.ruleMissed = true }}, notJudged, "hit nothing"},
		{"the rule misses, and a record follows", changes{lateWrite, func(h *history) { h.ruleMissed = true }}, wrong, "late"},

		{"the wait times out", changes{timesOut, disturbed}, wrong, "the service has finished"},
		{"the wait fails early", changes{failsEarly, disturbed}, wrong, "the service has finished"},
		{"the wait times out for work", changes{timesOut, disturbed, stillWorks}, unfinished, "still waits"},
		{"the service hangs without a fault", changes{timesOut, stillWorks}, broken, "without a fault"},
		{"the service ends with the timeout", changes{timesOut, func(h *history) { h.service.resting = at(90) }}, notJudged, "just before"},
	} {
		h := finished()
		for _, change := range test.changes {
			change(&h)
		}
		got := judge(h)
		if got.verdict != test.want || !strings.Contains(got.reason, test.reason) {
			t.Errorf("%s: got %q, want %s with %q", test.name, got, test.want, test.reason)
		}
	}
}

func TestARunMustShowSomething(t *testing.T) {
	for _, counts := range []tally{{passed: 99, wrong: 1}, {passed: 99, broken: 1}, {notJudged: 1}, {passed: 5, excused: 2, unfinished: 1}} {
		if counts.err() == nil {
			t.Errorf("a run with %s succeeds", counts)
		}
	}
	err := tally{passed: 6, excused: 1, unfinished: 1, notJudged: 1}.err()
	if err != nil {
		t.Error(err)
	}
}
