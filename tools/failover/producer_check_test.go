package main

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
)

func second(n int) time.Time { return time.Unix(int64(n), 0) }

// goodRun returns a run in which the producer p waits from second 15 to 25, for an outage that lasts from 10 to 20, and succeeds.
func goodRun(k kind) observations {
	r := report{kind: k, name: "p", ready: true, done: true, sent: second(15), firstResult: second(25), committed: k.transactional}
	r.acknowledged = r.values()
	return observations{
		reports: []report{r}, stored: r.values(), outages: []outage{{second(10), second(20)}}, blocks: func(kind) bool { return true },
	}
}

// These return lines of Java's NetworkClient 4.4.0, without the fields that the check does not read.

func sentTo(name string, node int) string {
	return fmt.Sprintf("[Producer clientId=%s] Sending PRODUCE request with header RequestHeader(apiKey=PRODUCE) and timeout 30000 "+
		"to node %d: {acks=-1}\n", name, node)
}

func receivedFrom(name string, node, code int) string {
	return fmt.Sprintf("[Producer clientId=%s] Received PRODUCE response from node %d for request with header RequestHeader(): "+
		"PartitionProduceResponse(index=0, errorCode=%d, baseOffset=-1)\n", name, node, code)
}

func canceledAt(name string, node int) string {
	return fmt.Sprintf("[Producer clientId=%s, transactionalId=%[1]s] Cancelled in-flight PRODUCE request with correlation id 6 "+
		"due to node %d being disconnected\n", name, node)
}

// overtaking is the log of a producer whose second batch is stored by broker 2 while broker 1 holds the first.
func overtaking(name string) string {
	return sentTo(name, 1) + sentTo(name, 2) + receivedFrom(name, 2, 0) + receivedFrom(name, 1, 6) +
		sentTo(name, 2) + receivedFrom(name, 2, 45)
}

func TestCheckProducers(t *testing.T) {
	idempotent, transactional := kind{"librdkafka", false}, kind{"librdkafka", true}
	java, javaTransactional := kind{"java", false}, kind{"java", true}
	type change func(*observations, *report)
	dropFirst := func(o *observations, _ *report) { o.stored = o.stored[1:] }
	repeat := func(o *observations, _ *report) { o.stored = append(o.stored, "p/4") }
	failWith := func(text string) change {
		return func(o *observations, r *report) {
			r.failures, r.acknowledged, r.committed, o.stored = []string{text}, r.acknowledged[1:], false, o.stored[1:]
			if r.transactional {
				o.stored = nil
			}
		}
	}
	timeout := failWith("org.apache.kafka.common.errors.TimeoutException: Expiring 1 record(s)")
	overtake := func(o *observations, _ *report) { o.javaLog = overtaking("p") }
	pending := func(from, until int, blocks bool) change {
		return func(o *observations, r *report) {
			r.sent, r.firstResult, o.blocks = second(from), second(until), func(kind) bool { return blocks }
		}
	}
	for _, test := range []struct {
		name    string
		kind    kind
		want    string // the only problem
		changes []change
	}{
		{"a good producer", idempotent, "", nil},
		{"a good transaction", transactional, "", nil},
		{"a missing acknowledged record", idempotent, lostRecord, []change{dropFirst}},
		{"an empty topic", idempotent, lostRecord, []change{func(o *observations, _ *report) { o.stored = nil }}},
		{"a commit without a record", transactional, incomplete, []change{dropFirst}},
		{"a duplicate", idempotent, duplicate, []change{repeat}},
		{"a duplicate in a transaction", transactional, duplicate, []change{repeat}},
		{"another order", idempotent, reordered, []change{func(o *observations, _ *report) { slices.Reverse(o.stored) }}},
		{"librdkafka's sequence error", transactional, outOfOrder, []change{failWith("OUT_OF_ORDER_SEQUENCE_NUMBER: skipped")}},
		{"Java's sequence error", javaTransactional, outOfOrder, []change{failWith("errors.OutOfOrderSequenceException: The broker")}},
		{"Java's timeout", java, otherError, []change{timeout}},
		{"Java overtakes itself", java, "", []change{timeout, overtake}},
		{"that excuses no loss", java, lostRecord, []change{timeout, overtake, dropFirst}},
		{"that excuses no other library", idempotent, otherError, []change{timeout, overtake}},
		{"that excuses no visible abort", javaTransactional, notCommitted,
			[]change{timeout, overtake, func(o *observations, _ *report) { o.stored = []string{"p/1"} }}},
		{"a producer that hangs", idempotent, incompleteReport, []change{func(_ *observations, r *report) { r.done = false }}},
		{"no delivery report", idempotent, incompleteReport, []change{func(_ *observations, r *report) { r.acknowledged = nil }}},
		{"no commit and no error", transactional, incompleteReport,
			[]change{func(o *observations, r *report) { r.committed, o.stored = false, nil }}},
		{"nothing observed", idempotent, noProducer, []change{func(o *observations, _ *report) { o.reports, o.stored = nil, nil }}},
		{"only another kind ran", idempotent, noProducer, []change{func(_ *observations, r *report) { r.kind = java }}},
		{"no outage", idempotent, noneMet, []change{func(o *observations, _ *report) { o.outages = nil }}},
		{"done before the outage", idempotent, noneMet, []change{pending(5, 9, false)}},
		{"begun after the outage", idempotent, noneMet, []change{pending(21, 22, false)}},
		{"done in an orderly change", idempotent, "", []change{pending(15, 16, false)}},
		{"done in an outage that should block", idempotent, noneMet, []change{pending(15, 16, true)}},
	} {
		seen := goodRun(test.kind)
		for _, change := range test.changes {
			change(&seen, &seen.reports[0])
		}
		verdicts, err := checkProducers(seen, []kind{test.kind})
		got := strings.Join(slices.Sorted(maps.Keys(verdicts[0].problems)), "; ")
		if got != test.want || (err == nil) != (test.want == "") || !strings.Contains(verdicts[0].String(), test.want) {
			t.Errorf("%s: %v, with the error %v; want %q", test.name, verdicts[0], err, test.want)
		}
	}
}

func TestCheckProducersRejectsForeignRecordsAndAnEmptyRun(t *testing.T) {
	k := kind{"java", false}
	for _, value := range []string{"p/5", "q/0"} {
		seen := goodRun(k)
		seen.stored = append(seen.stored, value)
		_, err := checkProducers(seen, []kind{k})
		wantError(t, value, err, "no producer has sent 1 of the stored records")
	}
	_, err := checkProducers(observations{}, nil)
	wantError(t, "an empty run", err, noProducer)
}

func TestOvertookItself(t *testing.T) {
	refused := sentTo("p", 2) + receivedFrom("p", 2, 45)
	for _, test := range []struct {
		name, log string
		want      bool
	}{
		{"two brokers", overtaking("p"), true},
		{"no log", "", false},
		{"another producer", overtaking("p1"), false},
		{"one broker", sentTo("p", 2) + sentTo("p", 2) + receivedFrom("p", 2, 19) + receivedFrom("p", 2, 0) + refused, false},
		{"the first broker had responded", sentTo("p", 1) + receivedFrom("p", 1, 6) + refused, false},
		{"the first broker was disconnected", sentTo("p", 1) + canceledAt("p", 1) + refused, false},
		{"the partition knew the producer", sentTo("p", 1) + receivedFrom("p", 1, 0) + overtaking("p"), false},
		{"no sequence error", sentTo("p", 1) + sentTo("p", 2) + receivedFrom("p", 2, 19), false},
	} {
		if got := overtookItself(test.log, "p"); got != test.want {
			t.Errorf("%s: %v, want %v", test.name, got, test.want)
		}
	}
}

func TestOutputBecomesAReport(t *testing.T) {
	r := &report{name: "p"}
	p := &producerProcess{running: map[string]*report{"p": r}}
	wantError(t, "an unknown event", p.note("p acked p/0", second(0)), "no known event")
	for i, line := range []string{"p ready", "p sending", "p acknowledged p/0", "p failed a long text", "p committed", "p done"} {
		wantError(t, line, p.note(line, second(i)), "")
	}
	want := report{name: "p", ready: true, done: true, sent: second(1), firstResult: second(2), committed: true,
		acknowledged: []string{"p/0"}, failures: []string{"a long text"}}
	if !reflect.DeepEqual(*r, want) {
		t.Errorf("%+v, want %+v", *r, want)
	}
	wantError(t, "a line after done", p.note("p acknowledged p/1", second(9)), "no running producer")
}
