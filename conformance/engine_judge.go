package conformance

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/oncelog/oncelog/internal/wire"
)

// targetCheck is the name of the check that fails if the tested broker dies. No level and no expectation allows that.
const targetCheck = "the target"

func (c Check) isDeath() bool { return !c.OK && c.What == targetCheck }

func (r Result) targetDied() bool { return slices.ContainsFunc(r.Checks, Check.isDeath) }

// judge runs one conformance case, cleans up after it and returns its result. If the tested broker has died, the
// case fails, and judge restarts the broker and sets died: another case may have caused the crash.
func (s *suite) judge(ctx context.Context, c Case) (r Result, died bool) {
	a, r := s.begin(ctx, c)
	if a == nil {
		return r, false
	}
	return s.finish(ctx, a)
}

// An attempt is one run of a case.
type attempt struct {
	Case
	t          *T
	generation int // of the target
	seconds    float64
	hadFailed  bool // before the run was stopped
}

// begin runs the body of c. If the case cannot run, it returns nil and the result.
func (s *suite) begin(ctx context.Context, c Case) (*attempt, Result) {
	switch reason := s.missing(c); {
	case ctx.Err() != nil:
		return nil, s.notRun(c, "the run was stopped")
	case s.target.lost():
		return nil, s.notRun(c, "the target died, and nothing was given that starts it (--start)")
	case reason != "":
		skipped := s.result(c, Skip, reason)
		skipped.compareWithBaseline(s.config.Baseline)
		return nil, skipped
	}
	a := &attempt{Case: c, generation: s.target.generation(), t: s.newT(ctx, c.ID)}
	a.t.setup.stepsUnderTest = slices.ContainsFunc(stepsUnderTest, c.matches)
	a.t.crashComes = s.sharesCrash(c)
	a.run(ctx, s.timeLimit(c), c.Run)
	return a, Result{}
}

// awaitTimeouts selects the cases that wait for the timeout of a transaction.
var awaitTimeouts = []string{"txn/timeout", "crash/timeout", seedSection}

// timeLimit returns how long c may run, or each of its parts around a crash. A case waits for at most two timeouts, and
// gets more time for them on a broker that looks for them rarely.
func (s *suite) timeLimit(c Case) time.Duration {
	if !slices.ContainsFunc(awaitTimeouts, c.matches) {
		return s.config.Timeout
	}
	return s.config.Timeout + 2*(s.cluster.Load().abortDelay()-waitTime)
}

// run runs a part of the case, with new connections and its own time limit.
func (a *attempt) run(ctx context.Context, timeout time.Duration, body func(*T)) {
	started := time.Now()
	a.t.ctx = ctx
	if panicked := a.t.runWithin(timeout, body); panicked != nil {
		a.t.record("the case", false, "no panic", fmt.Sprint(panicked))
	}
	a.seconds += time.Since(started).Seconds()
}

// finish cleans up after a case, and returns the same as judge.
func (s *suite) finish(ctx context.Context, a *attempt) (r Result, died bool) {
	t, generation := a.t, a.generation
	var lost error
	if a.hadFailed = t.failed() && ctx.Err() == nil; t.failed() {
		died, lost = s.revive(ctx, generation)
	}
	if !died && lost == nil {
		s.cleanUp(ctx, t)
		if a.hadFailed && t.sequence != nil {
			a.t = s.shortest(ctx, a).t
			t = a.t
		}
		died, lost = s.revive(ctx, generation) // also after a pass: a crash looks like a connection that was rightly closed
	}
	if lost != nil {
		t.record(targetCheck, false, "keeps responding", lost.Error())
	} else if died {
		t.record(targetCheck, false, "keeps responding", "it died and was started anew")
	}
	return s.resultOf(ctx, a), died && ctx.Err() == nil
}

// resultOf returns the result of a case that has ended, and writes its trace if it failed.
func (s *suite) resultOf(ctx context.Context, a *attempt) Result {
	c, t := a.Case, a.t
	if t.failed() && ctx.Err() != nil && !a.hadFailed {
		return s.notRun(c, "the run was stopped during the case") // the stop alone may have caused the failure
	}
	verdict, why := s.verdict(c, t)
	r := s.result(c, verdict, why)
	r.Seconds, r.Checks, r.generation = a.seconds, t.checks, a.generation
	if t.sequence != nil && t.failed() {
		r.Steps, r.NeedsRestart = t.sequence.bugReport(), t.sequence.restarted
	}
	r.compareWithBaseline(s.config.Baseline)
	if r.SetupFailed() {
		r.Reason = strings.TrimSuffix(setupReason+"; "+r.Reason, "; ")
	}
	n := newNormalizer(t.prefix, s.cluster.Load().seeds())
	if s.recording && !t.raced {
		r.exchanges, r.looks = n.exchanges(t.wire.Entries()), n.looks(t.checks)
	}
	addKafkaResults(r.Checks, c.ID, s.cluster.Load(), n)
	if t.failed() && s.config.Traces != "" {
		if err := s.writeTrace(&r, t.wire); err != nil {
			r.Reason = strings.TrimPrefix(r.Reason+"; ", "; ") + "what was sent could not be kept: " + err.Error()
		}
	}
	return r
}

// result returns a Result for c with the given verdict and reason, and without any checks.
func (s *suite) result(c Case, v Verdict, reason string) Result {
	return Result{ID: c.ID, Title: c.Title, Requirement: c.Requirement, Level: c.Level, Verdict: v, Reason: reason, Destructive: c.Destructive, Oracle: recordedBy(c.ID)}
}

// notRun returns the Skip result for a case that the run did not start or did not finish.
func (s *suite) notRun(c Case, reason string) Result {
	r := s.result(c, Skip, reason)
	r.NotRun = true
	return r
}

// missing returns the reason why c must be skipped, because the broker lacks a prerequisite or destructive cases were
// not requested, or "" if it can run.
func (s *suite) missing(c Case) string {
	if c.Destructive && !s.config.Destructive {
		return "may end a weak broker; it was not asked for (--destructive)"
	}
	if c.needsCrash() && s.config.Restart == nil {
		return needsRestart
	}
	return s.cluster.Load().missing(c.Needs)
}

func (s *suite) newT(ctx context.Context, id string) *T {
	// Each attempt uses its own names, because the broker remembers a transactional id after a case ends.
	prefix := fmt.Sprintf("oncelog-%s-%s-%d", s.run, strings.ReplaceAll(id, "/", "-"), s.tries.Add(1))
	return &T{
		ctx: ctx, cluster: s.cluster.Load(), prefix: prefix, identity: s.config.identity(), wire: new(wire.Recorder),
		producerIDs: &s.producerIDs,
	}
}

// runWithin runs a case body with a timeout and then closes the case's connections. The body has its own goroutine,
// which a fatal check may exit. runWithin waits for it and returns the value of a panic, or nil.
func (t *T) runWithin(timeout time.Duration, body func(*T)) (panicked any) {
	ctx, cancel := context.WithTimeoutCause(t.ctx, timeout, fmt.Errorf("the case took more than %v", timeout))
	defer cancel()
	t.ctx = ctx
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer func() { panicked = recover() }()
		body(t)
	}()
	<-done
	t.close()
	return panicked
}

// cleanUp deletes everything that the case created, and adds cleanup failures to the checks of a case that had passed.
// It has its own timeout, because the case may have timed out or been stopped.
func (s *suite) cleanUp(ctx context.Context, t *T) {
	sweeper := &T{ctx: context.WithoutCancel(ctx), cluster: s.cluster.Load(), prefix: t.prefix, identity: s.config.identity()}
	broken := sweeper.runWithin(waitTime, func(w *T) {
		for _, undo := range slices.Backward(t.undo) {
			undo(w)
		}
		for _, tp := range t.topics {
			if w.cluster.offers(keyDeleteTopics) {
				w.code("clean up topic "+tp.name, w.deleteTopic(tp), codeNone, codeUnknownTopicOrPartition)
			}
		}
		if t.failed() {
			w.release(t.members)
		}
		w.releaseConsumers(t.consumers)
		for _, g := range t.groups {
			if w.cluster.offers(keyDeleteGroups) {
				w.deleteGroup(g)
			}
		}
	})
	if broken != nil {
		sweeper.record("clean up", false, "no panic", fmt.Sprint(broken))
	}
	if t.failed() {
		return // leftovers are a consequence of the failure
	}
	for _, c := range sweeper.checks {
		if !c.OK {
			t.checks = append(t.checks, c)
		}
	}
}

func (t *T) failed() bool {
	return slices.ContainsFunc(t.checks, func(c Check) bool { return !c.OK })
}

// verdict returns the verdict and its reason for a finished case, from its checks, its level and the list of expected failures.
func (s *suite) verdict(c Case, t *T) (v Verdict, reason string) {
	why, expected := s.config.Expect[c.ID]
	if why == "" {
		why = "no reason is given"
	}
	switch {
	case slices.ContainsFunc(t.checks, Check.isDeath):
		return Fail, "the broker died"
	case !t.failed() && t.skipped != "":
		return Skip, t.skipped
	case !t.failed() && expected:
		return UnexpectedPass, "was expected to fail: " + why
	case !t.failed():
		return Pass, ""
	case expected:
		return ExpectedFail, "was expected to fail: " + why
	case c.Level == Should && hasWrongRecords(t.checks):
		return Fail, "SHOULD allows a refusal, but no wrong records after an acknowledgement"
	case c.matches(seedSection) && c.Level == Observed:
		return Note, "a doubt: Kafka has not run this seed, and may differ from the model too"
	case c.Level == Observed, c.Level == Should && !s.config.Strict:
		return Note, "differs, and " + string(c.Level) + " allows it"
	default:
		return Fail, ""
	}
}
