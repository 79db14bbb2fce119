package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

const (
	watchTime   = 40 * time.Second        // after a wait that has not timed out
	quietPeriod = 1500 * time.Millisecond // the broker's default
	// sendTime is how long a receipt may take from the end of its work to the log, and still belong to the same silence.
	sendTime = 250 * time.Millisecond
	// noticeTime is how long a wait may go on after the service has finished. It covers a retry that never comes, and a quiet period.
	noticeTime = 20 * time.Second
	// longestPoll is how long an adapter's poll takes at most.
	longestPoll = 15 * time.Second
)

// A verdict is the kind of a case's result.
type verdict string

const (
	passed     verdict = "passed"     // the wait succeeded, and the service had finished
	unfinished verdict = "unfinished" // the wait failed, and the service had not finished
	excused    verdict = "excused"    // the wait ended while the service worked in silence for longer than the quiet period
	notJudged  verdict = "not judged" // the rule has missed, or the service finished just before the timeout
	wrong      verdict = "WRONG"      // the wait was early, or a false alarm
	broken     verdict = "BROKEN"     // a step of the check has failed, or the service has done so without a fault
)

// A result is a verdict, with a reason if the verdict needs one.
type result struct {
	verdict verdict
	reason  string
}

// A span is a period of time.
type span struct{ from, to time.Time }

// A wait is a call of the wait until idle.
type wait struct {
	called, ended time.Time
	failure       string // "" if it has succeeded
}

// timedOut reports whether w has taken its whole time. A wait keeps at most 2 s to explain its failure.
func (w wait) timedOut() bool { return w.ended.Sub(w.called) >= waitTimeout-2*time.Second }

// A history is what has happened in a case until the time watched.
type history struct {
	wait       wait // the last one
	watched    time.Time
	ruleMissed bool
	disturbed  bool // a rule has hit, or the input is known to break the library
	service    serviceSteps
	logs       *logs
}

func judge(h history) result {
	if h.wait.failure != "" {
		return h.judgeFailure()
	}
	lateCommit := slices.IndexFunc(h.logs.commits, h.isLate)
	lateWrite := slices.IndexFunc(h.logs.writes, func(w write) bool { return w.at.After(h.wait.ended) })
	switch {
	case lateCommit >= 0:
		return result{wrong, h.afterWait(h.logs.commits[lateCommit].at, h.logs.commits[lateCommit].String())}
	case lateWrite >= 0 && h.endedInSilence():
		return result{verdict: excused}
	case lateWrite >= 0:
		return result{wrong, h.afterWait(h.logs.writes[lateWrite].at, h.logs.writes[lateWrite].what)}
	case h.watched.Sub(h.wait.ended) < watchTime:
		return result{broken, "the service was not watched for long enough"}
	case h.workLeft() != "":
		return result{wrong, "the wait has succeeded, but " + h.workLeft()}
	case h.ruleMissed:
		return result{notJudged, "the rule has hit nothing"}
	case slices.ContainsFunc(h.logs.commits, func(c commit) bool { return c.at.After(h.wait.ended) }):
		return result{passed, "a later commit has passed only markers, or aborted records that the service did not get"}
	}
	return result{verdict: passed}
}

func (h history) judgeFailure() result {
	left := h.workLeft()
	if left != "" && !h.disturbed {
		return result{broken, fmt.Sprintf("without a fault, %s, and the wait has failed with %s", left, h.wait.failure)}
	}
	if left != "" {
		return result{unfinished, fmt.Sprintf("%s, and the wait has failed with %s", left, h.wait.failure)}
	}
	if h.wait.timedOut() && h.wait.ended.Sub(h.lastStep()) < noticeTime {
		return result{notJudged, "the service finished just before the wait failed with " + h.wait.failure}
	}
	return result{wrong, "the service has finished, but the wait has failed with " + h.wait.failure}
}

func (h history) afterWait(at time.Time, what string) string {
	return fmt.Sprintf("%s %.2f s after the wait has succeeded", what, at.Sub(h.wait.ended).Seconds())
}

// owed returns the orders that the service must commit: all that were not aborted, and all that it has received.
func (h history) owed() []place { return slices.Concat(h.logs.orders, h.service.received) }

// isLate reports whether c is a new offset after the wait. An offset is not new if no owed order lies between it and the one at the
// end of the wait: an automatic commit also passes markers, but no broker can know whether one will come.
func (h history) isLate(c commit) bool {
	var before int64
	for _, earlier := range h.logs.commits {
		if earlier.partition == c.partition && !earlier.at.After(h.wait.ended) {
			before = earlier.offset
		}
	}
	return c.at.After(h.wait.ended) && slices.ContainsFunc(h.owed(), func(order place) bool {
		return order.partition == c.partition && (order.offset < before) != (order.offset < c.offset)
	})
}

// endedInSilence reports whether the wait has ended during a piece of work that takes longer than the quiet period.
func (h history) endedInSilence() bool {
	return slices.ContainsFunc(h.service.work, func(work span) bool {
		return work.to.Sub(work.from) > quietPeriod && h.wait.ended.After(work.from) && h.wait.ended.Before(work.to.Add(sendTime))
	})
}

// workLeft returns why the service has not finished at the end of h, or "" if it has.
func (h history) workLeft() string {
	for _, order := range h.owed() {
		if h.logs.offsets[order.partition] <= order.offset {
			return fmt.Sprintf("the service has not committed offset %d of %s-%d", order.offset, inputTopic, order.partition)
		}
	}
	for partition, isOpen := range h.logs.open {
		if isOpen {
			return fmt.Sprintf("a transaction is open in %s-%d", outputTopic, partition)
		}
	}
	if h.service.resting.IsZero() || h.watched.Sub(h.service.polled) > longestPoll {
		return "the service still waits for its library"
	}
	return ""
}

// lastStep returns when a service that has finished did so.
func (h history) lastStep() time.Time {
	times := []time.Time{h.service.resting}
	for _, w := range h.logs.writes {
		times = append(times, w.at)
	}
	for _, c := range h.logs.commits {
		times = append(times, c.at)
	}
	return slices.MaxFunc(times, time.Time.Compare)
}

// A tally counts the verdicts of a run.
type tally map[verdict]int

func (t tally) String() string {
	var counts []string
	for _, v := range []verdict{passed, unfinished, excused, notJudged, wrong, broken} {
		counts = append(counts, fmt.Sprint(t[v], " ", strings.ToLower(string(v))))
	}
	return strings.Join(counts, ", ")
}

// err returns an error if a case has failed, or if so few have passed that the run shows little.
func (t tally) err() error {
	if t[wrong]+t[broken] > 0 {
		return errors.New(`cases have failed; repeat one with make waits WAITS="idle --cases 1 --seed N"`)
	}
	if t[passed] < 2*(t[unfinished]+t[excused]+t[notJudged]) {
		return errors.New("fewer than two thirds of the cases have passed, so the run shows little")
	}
	return nil
}
