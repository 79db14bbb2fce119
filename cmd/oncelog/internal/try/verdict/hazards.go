package verdict

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// A Caveat is a condition or an unchecked hazard, which limits a verdict. Its ID is stable; its text may change.
type Caveat struct {
	ID   string `json:"id"`
	Text string `json:"text"`
}

// A hazard is a known way in which delivery goes wrong. docs/concepts/how-delivery-goes-wrong.md describes each.
type hazard struct {
	id        string
	applies   judge.Traits // to a program with all of these
	text      string       // the situation that shows it; hazards may share one
	checkedBy check        // nil if no run checks it
}

// A check reports whether the runs have checked a hazard in part, and whether they have checked it in full.
type check func(*Result) (some, all bool)

const transforms = judge.Consumes | judge.Transacts

const triedInPart = " (tried in part)"

var hazards = []hazard{
	{"unchecked-send", judge.Produces, "a rejected write", inRuns(judge.RejectedWrite)},
	{"leader-failure", judge.Acks1, "a leader that fails before replication", nil},
	{"retry-without-idempotence", judge.Plain, "a lost response to a write", inRuns(judge.LostAck)},
	{"application-resend", judge.Plain, "a send that is stored but outlasts the client's timeout", nil},
	{"reused-sequence", judge.Idempotent, "a lost response to a write", inRuns(judge.LostAck)},
	{"unclean-election", 0, "an unclean leader election", nil},
	{"commit-timeout", judge.Transacts, "a commit that times out but succeeds", nil},
	{"late-end-txn", judge.TV1, "a late EndTxn request", nil},
	{"abort-without-seek", transforms, "an abort after an error", inRuns(judge.RejectedWrite)},
	{"offset-one-behind", judge.Consumes, "a restart after a commit", inRuns(judge.RestartAfterCommit)},
	{"offset-outside-transaction", transforms, "a crash at the end of a transaction", inRuns(judge.CrashBeforeEndTxn, judge.CrashAfterEndTxn)},
	{"shared-transactional-id", judge.Transacts, "a shared or expired transactional id", nil},
	{"transaction-timeout", judge.Transacts, "a transaction timeout", nil},
	{"open-transaction", judge.Consumes, "an open transaction in the input", nil},
	{"aborted-input", judge.Consumes, "aborted input", inRuns(judge.AbortedInput)},
	{"transaction-markers", judge.Consumes, "SIGTERM amid input from transactions", inRuns(judge.AbortedInput | judge.Shutdown)},
	{"commit-before-work", judge.Consumes, "a crash", atEachOutput(judge.CrashBeforeWrite)},
	{"commit-past-unfinished", judge.OutOfOrder, "a write that fails while those of later records succeed", inRuns(judge.PassableWrite)},
	{"crash-before-commit", judge.Consumes, "a crash", atEachOutput(judge.CrashAfterWrite)},
	{"rebalance-before-commit", judge.Consumes, "a rebalance", inRuns(judge.Rebalance)},
	{"shutdown", 0, "SIGTERM", inRuns(judge.Shutdown)},
	{"gives-up", 0, "a long outage", inRuns(judge.LongOutage)},
	{"rate-limit", judge.SideEffects, "a response with status 429", (*Result).checksRateLimit},
	{"database-error", 0, "a database that returns an error", (*Result).checksServiceErrors},
	{"dead-letter-failure", judge.Consumes, "an error in an error handler", (*Result).checksHandlers},
	{"repeated-side-effect", judge.SideEffects, "a crash", atEachOutput(judge.CrashAfterWrite)},
	{"changed-key", judge.Consumes | judge.SideEffects, "other batches after a restart", inRuns(judge.OtherBatches)},
	{"stale-overwrite", judge.Consumes | judge.SideEffects, "a paused instance that overwrites a newer result", (*Result).checksOverwrite},
	{"offsets-without-generation", judge.NoGeneration, "a replaced instance that commits offsets without its generation", nil},
	{"commit-after-failed-send", judge.Transacts | judge.Produces, "a rejected write", inRuns(judge.RejectedWrite)},
	{"expired-transactional-id", judge.Transacts, "a shared or expired transactional id", nil},
	{"offsets-in-later-transaction", transforms, "a crash at the end of a transaction", inRuns(judge.CrashAfterEndTxn)},
	{"epoch-bump", judge.Idempotent | judge.Plain, "a send that is stored but outlasts the client's timeout", nil},
	{"dual-write", judge.Produces | judge.SideEffects, "a crash", atEachOutput(judge.CrashBeforeWrite)},
	{"repeated-event", judge.Consumes, "an event that is in the input twice", (*Result).checksRepeatedEvent},
	{"slow-batch", judge.Consumes, "a batch that outlasts the poll interval", nil},
	{"poison-record", judge.Consumes, "a tombstone or an unreadable record", (*Result).checksBadRecords},
	{"state-not-restored", judge.Consumes, "a restart between two records of one key", inRuns(judge.RestartWithinKey)},
}

// weakSettings break a guarantee in situations that the verdict does not cover. In the texts on
// acks, withTopics fills in the topics.
var weakSettings = []struct {
	trait judge.Traits
	Caveat
}{
	{judge.Acks0, Caveat{"acks-0", "The program writes%s with acks=0, so any failed write loses records unnoticed."}},
	{judge.Acks1, Caveat{"acks-1", "The program writes%s with acks=1, so it can lose records if a leader fails."}},
	{judge.ReadsUncommitted, Caveat{"read-uncommitted", "The program reads with read_uncommitted, so it also gets aborted records."}},
	{judge.TV1, Caveat{"tv1", "The client uses the older transaction protocol (TV1), so a late request can split a transaction."}},
}

// Qualify sets the conditions of each output's verdict, and the hazards that apply to the program but were not tried.
func (r *Result) Qualify() {
	traits := r.traits()
	for i := range r.Effects {
		e := &r.Effects[i]
		e.Conditions, e.OnlyLongOutages = r.abortedWithoutFailure(e.Name), r.losesOnlyInLongOutages(e.Name)
		for _, s := range weakSettings {
			if traits.Has(s.trait) {
				e.Conditions = append(e.Conditions, r.withTopics(s.Caveat, s.trait))
			}
			if e.WeakAcks == "" && slices.ContainsFunc(r.Tried, func(one Run) bool { return one.WeakAcks[e.Name].Has(s.trait) }) {
				e.WeakAcks = s.ID
			}
		}
	}
	r.listHazards()
	r.Unchecked = append(Unchecked(r), r.HazardsSentence())
}

// withTopics returns c, whose text now names the topics that were written with the weak acks of trait, if any.
func (r *Result) withTopics(c Caveat, trait judge.Traits) Caveat {
	if trait != judge.Acks0 && trait != judge.Acks1 {
		return c
	}
	var topics []string
	for i := range r.Tried {
		for topic, acks := range r.Tried[i].WeakAcks {
			if acks.Has(trait) && !slices.Contains(topics, topic) {
				topics = append(topics, topic)
			}
		}
	}
	where := ""
	if slices.Sort(topics); len(topics) > 0 {
		where = " to " + story.ListOf(topics, len(topics))
	}
	c.Text = fmt.Sprintf(c.Text, where)
	return c
}

// UpdateHazards lists the unchecked hazards again, after the runs that follow r.Tried.
func (r *Result) UpdateHazards() {
	at := slices.Index(r.Unchecked, r.HazardsSentence())
	if r.listHazards(); at >= 0 {
		r.Unchecked[at] = r.HazardsSentence()
	}
}

// traits returns the traits that any run has shown, because an error handler may have a producer of its own.
func (r *Result) traits() (all judge.Traits) {
	for i := range r.Tried {
		all |= r.Tried[i].Traits
	}
	return all
}

func (r *Result) listHazards() {
	traits := r.traits()
	r.UncheckedHazards = nil
	for _, h := range hazards {
		some, all := false, r.hasShown(h.id)
		if h.checkedBy != nil {
			some, all = h.checkedBy(r)
		}
		if some {
			h.text += triedInPart
		}
		if traits.Has(h.applies) && !all {
			r.UncheckedHazards = append(r.UncheckedHazards, Caveat{h.id, h.text})
		}
	}
}

// inRuns returns a check that requires a run for each of the needs. It holds only in part while the plan has the failure
// of such a run for another service too.
func inRuns(needs ...judge.Situations) check {
	return func(r *Result) (some, all bool) {
		all = true
		for _, need := range needs {
			at := slices.IndexFunc(r.Tried, func(one Run) bool { return one.shows(need) })
			if at < 0 {
				all = false
				continue
			}
			leftOut := slices.ContainsFunc(r.UntriedKinds, func(c plan.Case) bool { return c.Act == r.Tried[at].Failure.Act })
			some, all = true, all && !leftOut
		}
		return some, all
	}
}

// atEachOutput is like inRuns, and requires that each output was in the situation.
func atEachOutput(need judge.Situations) check {
	return func(r *Result) (some, all bool) {
		some, all = inRuns(need)(r)
		return some, all && !slices.ContainsFunc(r.Effects, func(e Effect) bool { return !r.situationsOf(e.Name).Has(need) })
	}
}

func (r *Result) checksRepeatedEvent() (some, all bool) {
	all = r.DuplicateEvent != nil && r.DuplicateEvent.wasCompared()
	return all, all
}

func (r *Result) checksBadRecords() (some, all bool) {
	judged := func(bad *BadRecords) bool { return bad != nil && bad.Outcome != BadUnknown }
	return judged(r.BadRecords) || judged(r.Tombstone), judged(r.BadRecords) && judged(r.Tombstone)
}

func (r *Result) checksRateLimit() (some, all bool) {
	if len(r.Settings.Calls) == 0 {
		return true, true // No other service responds with an HTTP status.
	}
	return inRuns(judge.ThrottledWrite)(r)
}

func (r *Result) checksOverwrite() (some, all bool) {
	repeatsKeys := len(r.Tried) > 0 && r.Tried[0].Traits.Has(judge.RepeatsKeys)
	if !repeatsKeys || len(r.Settings.Calls) > 0 {
		return false, false // An overwrite shows only in the state of a key with several records, and the service of --calls has none.
	}
	return inRuns(judge.OvertakenWrite)(r)
}

// checksHandlers requires an error that left work undone, and that each write of an error handler has failed after such an error.
func (r *Result) checksHandlers() (some, all bool) {
	some, all = inRuns(judge.FailedWrite)(r)
	for _, one := range r.Tried {
		if !one.Failure.Kind().Survived {
			continue
		}
		for _, write := range one.HandlerWrites {
			all = all && slices.ContainsFunc(r.Tried, func(other Run) bool {
				return other.Failure.Handler == write && (other.shows(judge.FailedWrite) || other.HasLoss())
			})
		}
	}
	return some, all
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

// losesOnlyInLongOutages reports whether a long outage lost records of the output, and no other failure did. An outage
// that ends with a signal counts as long if the program had given the record up by then.
func (r *Result) losesOnlyInLongOutages(effect string) (long bool) {
	for _, one := range r.Tried {
		switch {
		case !one.Judged() || len(one.Wrong(effect).Lost) == 0:
		case one.LostUnsent: // The program has not given these up, so the length of the outage may not matter.
			return false
		case one.Failure.Kind().Long:
			long = true
		case !one.endsOutage() || slices.ContainsFunc(one.Causes, func(c judge.Cause) bool { return c.Name == judge.CommittedAtShutdown }):
			return false
		}
	}
	survivesError := slices.ContainsFunc(r.Tried, func(one Run) bool {
		return one.shows(judge.FailedWrite) && one.Failure.Kind().Survived && !one.Failure.Kind().Long
	})
	_, survivesCrash := inRuns(judge.CrashBeforeWrite)(r)
	backlog := r.backlogRun()
	lacksBacklog := backlog != nil && !backlog.isEvidence() ||
		slices.ContainsFunc(r.UntriedKinds, func(c plan.Case) bool { return c.Act == plan.Backlog })
	return long && survivesError && survivesCrash && !lacksBacklog
}

// endsOutage reports whether the run's failure is a signal during an outage.
func (r *Run) endsOutage() bool {
	return slices.Contains([]plan.Act{"down-killed", "down-stopped", "reject-killed", "reject-stopped"}, r.Failure.Act)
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
