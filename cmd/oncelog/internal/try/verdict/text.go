package verdict

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/internal/phrase"
)

// title holds the headline for each guarantee.
var title = map[Guarantee]string{
	None: "NO GUARANTEE", AtMostOnce: "AT MOST ONCE", AtLeastOnce: "AT LEAST ONCE", EffectivelyOnce: "EFFECTIVELY ONCE",
}

// Title returns the verdict as an uppercase headline, such as "AT LEAST ONCE". It adds "SO FAR" if untried failures may
// show a worse one.
func (e *Effect) Title() string {
	text := title[e.Guarantee]
	if text != "" && len(e.Open) > 0 && e.Guarantee != None {
		text += " SO FAR"
	}
	switch {
	case e.Stops > 0 && text != "":
		return text + ", AND STOPS"
	case e.Stops > 0:
		return "STOPS"
	case text == "" && e.Differs > 0:
		return "DIFFERS"
	case text == "" && len(e.MissingEvidence) > 0:
		return "CANNOT TELL"
	}
	return cmp.Or(text, "NOT KNOWN")
}

// Verdict returns the verdict as a short lowercase phrase, such as "at-least-once so far" or "stops".
func (e *Effect) Verdict() string {
	verdict := strings.ToLower(e.Title())
	if e.Guarantee == "" {
		return verdict
	}
	return strings.Replace(verdict, strings.ToLower(title[e.Guarantee]), string(e.Guarantee), 1)
}

// Shortfall returns a sentence that states how many of the planned failures were tried.
func (r *Result) Shortfall() string {
	return fmt.Sprintf("Only %d of %s were tried.", r.Planned-r.Untried, phrase.Count(r.Planned, "failure"))
}

// NeverTried returns sentences, each with a leading space, that list the kinds of failure without a run.
func (r *Result) NeverTried() (text string) {
	acts := map[string][]string{}
	for _, c := range r.UntriedKinds {
		acts[c.Service] = append(acts[c.Service], c.Name())
	}
	for _, service := range slices.Sorted(maps.Keys(acts)) {
		text += fmt.Sprintf(" Never tried at %s: %s.", cmp.Or(service, "the broker"), strings.Join(acts[service], ", "))
	}
	return text
}

// Result returns a short description of the run's outcome.
func (r *Run) Result() string {
	var all []string
	switch {
	case r.HasHarm():
	case r.Outcome == Kept:
		all = append(all, "every record once")
	default:
		return "not judged: " + r.Problem
	}
	for _, w := range r.Effects { // also if the guarantee was kept, such as copies in an aborted transaction
		all = append(all, w.String())
	}
	if r.Stops != nil {
		all = append(all, r.Stops.String())
	}
	if r.Unconfirmed {
		all = append(all, "the verdict does not count this, because other runs show the same harm without a backlog")
	}
	if r.Revived {
		all = append(all, "the program went on only after a restart")
	}
	if r.WaitCutShort {
		all = append(all, "no commit came in time, so a restart may have hidden a loss")
	}
	if r.Unfinished {
		all = append(all, r.Problem)
	}
	return strings.Join(all, "; ")
}
