package verdict

import (
	"fmt"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// A family is the failures that have one name for users.
type family struct {
	words string
	acts  []plan.Act
	needs func(*Run) bool // what the run must show beyond the needs of its kind; nil for nothing
}

// sawChange returns the need of a signal, which a program lacks that has exited before it.
func sawChange(c story.Change) func(*Run) bool {
	return func(r *Run) bool { return slices.Contains(r.Changes, c) }
}

// families names the failures of the program and the brokers, and those of a connection.
var families = []family{
	{"crashes", []plan.Act{
		plan.KillBefore, plan.KillApplied, plan.KillAnswered, plan.KillNewGroup, plan.Restart, plan.QuietRestart, "kill-accepted",
		"kill-uncommitted", "kill-expired", plan.KillOvertaken, "kill-unconfirmed", "kill-amid-input", "down-killed", "reject-killed",
	}, sawChange(story.Killed)},
	{"shutdowns", []plan.Act{"stop", "down-stopped", "reject-stopped", plan.TxnInputStop}, sawChange(story.Interrupted)},
	{"pauses", []plan.Act{plan.Pause, plan.LongPause}, sawChange(story.Paused)},
	{"rebalances", plan.Rebalances, func(r *Run) bool { return r.shows(judge.Rebalance) }},
	{"lost requests", []plan.Act{"lose-request"}, nil},
	{"lost responses", []plan.Act{"lose-response"}, nil},
	{"rejected writes", []plan.Act{"reject", "reject-long", plan.RejectOvertaken}, nil},
	{"rejected writes amid a backlog", []plan.Act{plan.Backlog}, nil},
	{"write timeouts", []plan.Act{plan.TimedOut}, nil},
	{"retriable errors", []plan.Act{"move"}, nil},
	{"broker crashes", []plan.Act{"kill-broker"}, nil},
	{"expired record locks", []plan.Act{"expire-locks"}, nil},
}

// serviceFamilies completes "a database that" for the failures of a service.
var serviceFamilies = []family{
	{"is down", []plan.Act{"down", "down-long"}, nil},
	{"returns an error", []plan.Act{plan.ServiceError, "unavailable", "throttled"}, nil},
}

// TriedInBrief returns a few words for each kind of failure that has happened in a run of the verdict. Other input follows,
// if it did no harm.
func (r *Result) TriedInBrief() []string {
	all := r.happened(families, "")
	if at := slices.Index(all, "pauses"); at >= 0 && r.longPauses() > 0 {
		all[at] = fmt.Sprintf("pauses of up to %.0fs", r.Learned.LongPause().Seconds())
	}
	if slices.ContainsFunc(r.Tried, func(one Run) bool { return one.LateMarkers && one.isEvidence() }) {
		all = append(all, "late transaction markers")
	}
	for _, service := range [][2]string{{story.APIRequest, "a database"}, {story.APICall, "an HTTP service"}} {
		if how := r.happened(serviceFamilies, service[0]); len(how) > 0 {
			all = append(all, service[1]+" that "+strings.Join(how, " or "))
		}
	}
	if seconds := r.outlastedOutage(); seconds > 0 {
		all = append(all, fmt.Sprintf("outages of up to %.0fs", seconds))
	}
	if r.Transactions != nil && r.Transactions.Outcome == Kept {
		all = append(all, "input from transactions")
	}
	if r.DuplicateEvent != nil && r.DuplicateEvent.Outcome == Kept {
		all = append(all, "the same event twice in the input")
	}
	return all
}

// longPauses returns the number of runs that were compared after a long pause.
func (r *Result) longPauses() (n int) {
	for i := range r.Tried {
		if one := &r.Tried[i]; one.Failure.Act == plan.LongPause && one.isEvidence() {
			n++
		}
	}
	return n
}

// happened returns the words of each family that has a judged and finished run at a step of api, or at any step if api is "".
func (r *Result) happened(families []family, api string) (all []string) {
	for _, f := range families {
		shows := func(one Run) bool {
			fits := slices.Contains(f.acts, one.Failure.Act) && (api == "" || one.Failure.Step.API == api)
			return fits && one.isEvidence() && one.Lacks == "" && !one.Beside && (f.needs == nil || f.needs(&one))
		}
		if slices.ContainsFunc(r.Tried, shows) {
			all = append(all, f.words)
		}
	}
	return all
}

// outlastedOutage returns the seconds of the shortest long outage that ended while the program still retried, or 0 if none did.
func (r *Result) outlastedOutage() (seconds float64) {
	for i := range r.Tried {
		if one := &r.Tried[i]; one.Outlasted && one.isEvidence() && (seconds == 0 || one.Outage < seconds) {
			seconds = one.Outage
		}
	}
	return seconds
}

// changesIn returns the distinct events of the program's processes in lines.
func changesIn(lines []story.Line) (all []story.Change) {
	for i := range lines {
		if c := lines[i].Change; c != "" && !slices.Contains(all, c) {
			all = append(all, c)
		}
	}
	return all
}
