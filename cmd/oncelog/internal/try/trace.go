package try

import (
	"errors"
	"slices"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// changingAPIs are the requests after which a kill has a different result. Requests within a transaction count only from its end.
var changingAPIs = []string{"Produce", "OffsetCommit", "ShareAcknowledge", "EndTxn"}

// knownTxid returns txid if it also occurs in usual, the recorded requests of the run without failures. Otherwise it
// returns "", which matches any transactional ID.
func knownTxid(txid string, usual []story.Line) string {
	if slices.ContainsFunc(usual, func(l story.Line) bool { return l.Txid == txid }) {
		return txid
	}
	return ""
}

// A trace counts the requests of each kind that an instance had sent up to its failure, and up to its end or
// resumption. Kinds that it had not reached count 0.
type trace struct {
	untilFailure []tally
	inAll        []tally
	strict       bool // abandon a run that does not reach the same point
}

// A tally counts the requests of one kind that an instance has sent, and the records in them. A client may batch the
// same records into fewer or more requests.
type tally struct {
	story.Step
	records int
}

func (s *tally) add(l *story.Line) {
	s.Nth++
	for _, p := range l.Parts {
		if p.Topic == s.Topic {
			s.records += p.Records
		}
	}
}

// retarget adjusts step.Nth, the ordinal of the request at which a failure is injected, after an attempt to repeat the
// failure had no effect, because clients batch records differently in each run. run holds the attempt's requests.
// retarget chooses the one by which the attempt had sent as many records as the original run at its failure, or
// slightly fewer. For requests without records, it chooses the last one if missed reports that the step was never
// reached.
func (t *trace) retarget(step *story.Step, run []story.Line, missed bool) {
	run = story.Join(run)
	then := slices.IndexFunc(t.untilFailure, func(s tally) bool {
		return s.records > 0 && s.API == step.API && s.Topic == step.Topic && s.Txid == step.Txid
	})
	if then < 0 {
		if n := step.Count(run); missed && n > 0 {
			step.Nth = n
		}
		return
	}
	now, nth := tally{Step: t.untilFailure[then].Step}, 0
	now.Nth = 0
	for i := range run {
		if !now.Is(&run[i]) {
			continue
		}
		next := now
		next.add(&run[i])
		if nth > 0 && next.records > t.untilFailure[then].records {
			break
		}
		now = next
		if step.Is(&run[i]) { // which may name a partition
			nth++
		}
	}
	if nth > 0 {
		step.Nth, t.untilFailure[then] = nth, now
	}
}

// traceOf returns the request counts of the program instance that was killed, interrupted or paused in run, a log of
// requests and process events. The trace is empty if none was. usual is the log of the run without failures.
func traceOf(run, usual []story.Line) (t trace) {
	run = story.Join(run)
	at := slices.IndexFunc(run, func(l story.Line) bool {
		return slices.Contains([]story.Change{story.Killed, story.Interrupted, story.Paused}, l.Change)
	})
	if at < 0 {
		return t
	}
	if over := slices.IndexFunc(run, func(l story.Line) bool { return l.Change == story.Resumed }); over > 0 {
		run = run[:over]
	}
	kinds := []story.Step{}
	for _, l := range slices.Concat(usual, run) {
		for _, topic := range l.Topics() {
			kind := story.Step{API: l.StepAPI(), Topic: topic, Txid: knownTxid(l.Txid, usual)}
			if slices.Contains(changingAPIs, kind.API) && !slices.Contains(kinds, kind) {
				kinds = append(kinds, kind)
			}
		}
	}
	own := func(lines []story.Line) (all []tally) {
		for _, kind := range kinds {
			one := tally{Step: kind}
			for i := range lines {
				if lines[i].Program == run[at].Program && kind.Is(&lines[i]) {
					one.add(&lines[i])
				}
			}
			all = append(all, one)
		}
		return all
	}
	return trace{untilFailure: own(run[:at]), inAll: own(run)}
}

// heldRequests are the rules that hold the requests that the program had not sent in the original run.
type heldRequests struct {
	faults *fault.Set
	rules  []string
}

// holdBack adds fault rules that keep a repeated run from sending more requests than the original run did. caughtUp is
// closed when the program has sent all that it had sent at the original failure.
func (t *trial) holdBack() (caughtUp <-chan struct{}, err error) {
	t.held.faults = t.cluster.faults
	for _, kind := range t.earlier.inAll {
		if kind.records > kind.Nth { // it may need more requests for as many records
			continue
		}
		kind.Nth++
		rule, err := fault.Parse("hold times=all" + kind.Match())
		if err != nil {
			return nil, err
		}
		id, err := t.held.faults.Add(rule)
		if err != nil {
			return nil, err
		}
		t.held.rules = append(t.held.rules, id)
	}
	return t.cluster.traffic.watchCaughtUp(t.earlier.untilFailure), nil
}

// holdCommits makes holdBack keep the program from committing before f, if f is a signal that follows a fetch. A fast program
// may otherwise be done when it comes.
func (t *trial) holdCommits(f plan.Failure) {
	isSignal := slices.Contains([]plan.Act{"stop", plan.TxnInputStop, plan.KillNewGroup}, f.Act)
	if isSignal && story.IsFetch(f.Step.API) && len(t.earlier.inAll) == 0 {
		for _, api := range []string{"OffsetCommit", "ShareAcknowledge", "EndTxn"} {
			t.earlier.inAll = append(t.earlier.inAll, tally{API: api})
		}
	}
}

// waiting reports whether one of the fault rules in h is currently holding a request.
func (h *heldRequests) waiting() bool {
	return len(h.rules) > 0 && slices.ContainsFunc(h.faults.List(), func(r fault.Standing) bool {
		return r.Lasting > 0 && slices.Contains(h.rules, r.ID)
	})
}

// release removes the fault rules in h, which lets the held requests continue.
func (h *heldRequests) release() (err error) {
	for _, id := range h.rules {
		err = errors.Join(err, h.faults.Remove(id))
	}
	h.rules = nil
	return err
}
