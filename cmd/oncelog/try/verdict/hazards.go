package verdict

import (
	"maps"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/cmd/oncelog/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/try/story"
)

// A Caveat limits a verdict. Its ID is stable; its text may change.
type Caveat struct {
	ID   string `json:"id"`
	Text string `json:"text"`
}

// A hazard is a known way in which delivery goes wrong. docs/reference/try-hazards.md describes each.
type hazard struct {
	id      string
	applies judge.Traits // to a program with all of these
	text    string       // the situation that shows it; hazards may share one
	// triedBy lists the failures that must all have been tried, as "act" or "act@API", with alternatives separated by |.
	// It is empty if no failure tests the hazard.
	triedBy string
}

const (
	transforms = judge.Consumes | judge.Transacts
	anyError   = "lose-request|lose-answer|down|reject|unavailable|down-long|reject-long"
	anyKill    = "kill-before|kill-applied|kill-answered|kill-uncommitted|kill-overtaken"
)

const triedInPart = " (tried in part)"

var hazards = []hazard{
	{"unchecked-send", judge.Produces, "a rejected write", "reject"},
	{"leader-failure", judge.Acks1, "a leader that fails before replication", ""},
	{"retry-without-idempotence", judge.Plain, "a lost response to a write", "lose-answer@Produce"},
	{"application-resend", judge.Plain, "a send that times out but is stored", ""},
	{"reused-sequence", judge.Idempotent, "a lost response to a write", "lose-answer@Produce"},
	{"unclean-election", 0, "an unclean leader election", ""},
	{"commit-timeout", judge.Transacts, "a commit that times out but succeeds", ""},
	{"late-end-txn", judge.TV1, "a late EndTxn request", ""},
	{"abort-without-seek", transforms, "an abort after an error", "reject"},
	{"offset-one-behind", judge.Consumes, "a crash", anyKill + " kill-applied|kill-answered"},
	{"offset-outside-transaction", transforms, "a crash at the end of a transaction", "kill-before@EndTxn kill-applied@EndTxn"},
	{"shared-transactional-id", judge.Transacts, "a shared or expired transactional id", ""},
	{"transaction-timeout", judge.Transacts, "a transaction timeout", ""},
	{"open-transaction", judge.Consumes, "an open transaction in the input", ""},
	{"aborted-input", judge.Consumes, "aborted input", "txn-input"},
	{"transaction-markers", judge.Consumes, "SIGTERM amid input from transactions", "txn-input-stop"},
	{"commit-before-work", judge.Consumes, "a crash", anyKill},
	{"crash-before-commit", judge.Consumes, "a crash", anyKill},
	{"rebalance-before-commit", judge.Consumes, "a rebalance", "rebalance|rebalance-amid-input"},
	{"shutdown", 0, "SIGTERM", "stop|down-stopped|reject-stopped"},
	{"gives-up", 0, "a long outage", "down-long|reject-long"},
	{"rate-limit", judge.SideEffects, "a response with status 429", "throttled"},
	{"dead-letter-failure", judge.Consumes, "an error in an error handler", anyError + " down|reject"},
	{"repeated-side-effect", judge.SideEffects, "a crash", anyKill},
	{"changed-key", judge.Consumes | judge.SideEffects, "other batches after a restart", "kill-amid-input"},
	{"stale-overwrite", judge.Consumes | judge.SideEffects, "a paused instance that overwrites a newer result", "zombie@Request|zombie@Call"},
	{"offsets-without-generation", judge.NoGeneration, "a replaced instance that commits offsets without its generation", ""},
	{"commit-after-failed-send", judge.Transacts | judge.Produces, "a rejected write", "reject"},
	{"expired-transactional-id", judge.Transacts, "a shared or expired transactional id", ""},
	{"offsets-in-later-transaction", transforms, "a crash at the end of a transaction", "kill-applied@EndTxn"},
	{"epoch-bump", judge.Idempotent | judge.Plain, "a send that times out but is stored", ""},
	{"dual-write", judge.Produces | judge.SideEffects, "a crash", anyKill},
	{"repeated-event", judge.Consumes, "an event that is in the input twice", ""},
	{"slow-batch", judge.Consumes, "a batch that outlasts the poll interval", ""},
	{"poison-record", judge.Consumes, "a tombstone or an unreadable record", ""},
	{"state-not-restored", judge.Consumes, "a restart between two records of one key", ""},
}

// DependsOnProgram reports whether the program's code or settings can prevent the hazard c. The others depend on the
// brokers, or on the producers of its input.
func (c Caveat) DependsOnProgram() bool {
	return c.ID != "unclean-election" && c.ID != "open-transaction"
}

// weakSettings break a guarantee in situations that the verdict does not cover.
var weakSettings = []struct {
	trait judge.Traits
	Caveat
}{
	{judge.Acks0, Caveat{"acks-0", "The program writes with acks=0, so any failed write loses records unnoticed."}},
	{judge.Acks1, Caveat{"acks-1", "The program writes with acks=1, so it can lose records if a leader fails."}},
	{judge.ReadsUncommitted, Caveat{"read-uncommitted", "The program reads with read_uncommitted, so it also gets aborted records."}},
	{judge.TV1, Caveat{"tv1", "The client uses the older transaction protocol (TV1), so a late request can split a transaction."}},
}

// Qualify sets the conditions of each output's verdict, and the hazards that apply to the program but were not tried.
func (r *Result) Qualify() {
	var traits judge.Traits
	for i := range r.Tried {
		traits |= r.Tried[i].Traits
	}
	for i := range r.Effects {
		e := &r.Effects[i]
		e.Conditions, e.OnlyLongOutages = r.abortedWithoutFailure(e.Name), r.losesOnlyInLongOutages(e.Name)
		for _, s := range weakSettings {
			if traits.Has(s.trait) {
				e.Conditions = append(e.Conditions, s.Caveat)
			}
		}
	}
	r.UncheckedHazards = nil
	for _, h := range hazards {
		if h.id == "rate-limit" && len(r.Settings.Calls) == 0 || h.triedBy == "" && r.hasShown(h.id) {
			continue
		}
		// An overwrite shows only in the state of a key with several records, and the service of --calls has no state.
		hidden := h.id == "stale-overwrite" && (len(r.Tried) == 0 || !r.Tried[0].Traits.Has(judge.RepeatsKeys) || len(r.Settings.Calls) > 0)
		some, all := r.coverage(h.triedBy)
		if h.id == "dead-letter-failure" && r.hasUntestedHandler() {
			all = false
		}
		if some && !hidden {
			h.text += triedInPart
		}
		if traits.Has(h.applies) && (hidden || !all) {
			r.UncheckedHazards = append(r.UncheckedHazards, Caveat{h.id, h.text})
		}
	}
	r.Unchecked = append(Unchecked(r), r.HazardsSentence())
}

// hasUntestedHandler reports whether an error led to a write that no run has failed while a record depended on it.
func (r *Result) hasUntestedHandler() bool {
	for _, one := range r.Tried {
		if !one.Failure.Kind().Survived {
			continue
		}
		for _, write := range one.HandlerWrites {
			if !slices.ContainsFunc(r.Tried, func(other Run) bool { return other.Failure.Handler == write && other.testsHandler() }) {
				return true
			}
		}
	}
	return false
}

// testsHandler reports whether the run would have shown a loss by a faulty error handler.
func (r *Run) testsHandler() bool {
	atStake := r.Failure.LeavesWorkUndone() || r.HasLoss()
	return r.Judged() && !r.Unfinished && atStake
}

// hasShown reports whether a run broke the guarantee with the named cause.
func (r *Result) hasShown(cause string) bool {
	return slices.ContainsFunc(r.Tried, func(one Run) bool {
		return one.Outcome == Broken && slices.ContainsFunc(one.Causes, func(c judge.Cause) bool { return c.Name == cause })
	})
}

// HazardsSentence lists the situations of r.UncheckedHazards, each once.
func (r *Result) HazardsSentence() string {
	var all []string
	for _, h := range r.UncheckedHazards {
		inPart := slices.ContainsFunc(r.UncheckedHazards, func(other Caveat) bool { return other.Text == h.Text+triedInPart })
		if !inPart && !slices.Contains(all, h.Text) {
			all = append(all, h.Text)
		}
	}
	return "The effects of " + strings.Join(all, "; ") + "."
}

// coverage reports whether some and whether all of the failures in hazard.triedBy have a finished run. All requires one
// for each of their planned kinds.
func (r *Result) coverage(failures string) (some, all bool) {
	all = failures != ""
	for needed := range strings.FieldsSeq(failures) {
		ran := false
		for alternative := range strings.SplitSeq(needed, "|") {
			act, api, _ := strings.Cut(alternative, "@")
			all = all && !slices.ContainsFunc(r.UntriedKinds, func(c plan.Case) bool { return string(c.Act) == act })
			ran = ran || slices.ContainsFunc(r.Tried, func(one Run) bool {
				f, finished := one.Failure, (one.Outcome == Kept || one.Outcome == Broken) && !one.Unfinished
				same := string(f.Act) == act && (api == "" || f.Step.API == api)
				rejectedInHandler := act == "reject" && f.Handler.API == "Produce" && one.testsHandler()
				return finished && (same || rejectedInHandler)
			})
		}
		some, all = some || ran, all && ran
	}
	return some, all
}

// losesOnlyInLongOutages reports whether a long outage lost records of the output, and no other failure did. An outage
// that ends with a signal counts as long if the program had given the record up by then.
func (r *Result) losesOnlyInLongOutages(effect string) (long bool) {
	for _, one := range r.Tried {
		endsOutage := slices.Contains([]plan.Act{"down-killed", "down-stopped", "reject-killed", "reject-stopped"}, one.Failure.Act)
		switch {
		case !one.Judged() || len(one.Wrong(effect).Lost) == 0:
		case one.Failure.Kind().Long:
			long = true
		case !endsOutage || slices.ContainsFunc(one.Causes, func(c judge.Cause) bool { return c.Name == judge.CommittedAtShutdown }):
			return false
		}
	}
	_, survivesOthers := r.coverage("down|reject|unavailable " + anyKill)
	return long && survivesOthers
}

// abortedWithoutFailure returns a condition if the baseline run left results of the output only in aborted transactions.
// A program may intend that.
func (r *Result) abortedWithoutFailure(effect string) []Caveat {
	for _, y := range r.Learned.Yields {
		keys := slices.DeleteFunc(slices.Sorted(maps.Keys(y.Raw)), func(key string) bool { return y.Counts[key] > 0 })
		if y.Effect == effect && len(keys) > 0 {
			return []Caveat{{"aborted-without-failure", "Even without a failure, the results of " + story.ListOf(keys, len(keys)) +
				" were aborted and not written again. Unless you intend that, they are lost."}}
		}
	}
	return nil
}
