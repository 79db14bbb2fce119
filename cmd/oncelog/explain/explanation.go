package explain

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/oncelog/oncelog/protocol/event"
)

// A Problem is what went wrong.
type Problem string

// The problems.
const (
	Refused    Problem = "refused"
	Fenced     Problem = "fenced"
	Duplicated Problem = "duplicated"
	Lost       Problem = "lost"
)

// An Explanation says why a request was refused, a producer fenced, or a batch duplicated or lost.
type Explanation struct {
	Problem Problem      `json:"problem"`
	Refused *event.Event `json:"refused,omitempty"` // the refusal
	Fence   *event.Event `json:"fence,omitempty"`   // or the event of the fence
	Batch   *event.Event `json:"batch,omitempty"`   // or what is known of the duplicated or lost batch
	Error   string       `json:"error"`             // the name of the code, "" without a refusal
	Cause   Cause        `json:"cause"`
	Because []Fact       `json:"because"` // what led to it, oldest first
	Do      string       `json:"do"`
}

// A Fact is an event that led to a problem.
type Fact struct {
	At    time.Time   `json:"at"`
	Text  string      `json:"text"` // the same for people
	Event event.Event `json:"event"`
}

// Newest explains the newest problems, newest first. all is what the brokers told, oldest first; wanted chooses by
// the event of the problem. What clients retry by themselves is explained only if nothing else went wrong.
func Newest(all []event.Event, copies []Copy, wanted func(*event.Event) bool, most int) []Explanation {
	serious := func(at int) bool { return !retried(all, at) && wanted(&all[at]) }
	found := slices.Concat(refusals(all, serious, most), Fences(all, wanted), Duplicates(all, copies, wanted), Losses(all, wanted))
	found = append(found, lostLetters(all, wanted, most)...)
	if len(found) == 0 {
		return Refusals(all, wanted, most)
	}
	slices.SortStableFunc(found, func(a, b Explanation) int { return cmp.Compare(b.event().At, a.event().At) })
	return found[:min(most, len(found))]
}

// event is that of the problem.
func (x *Explanation) event() *event.Event { return cmp.Or(x.Refused, x.Fence, x.Batch) }

// explanation explains a batch that was duplicated or lost by the events that are shown.
func (p *past) explanation(problem Problem, cause Cause) Explanation {
	batch := *p.e
	return Explanation{Problem: problem, Batch: &batch, Cause: cause, Because: p.because(), Do: cause.Do()}
}

// Write writes an explanation for people. Names and reasons come from clients.
func (x *Explanation) Write(w io.Writer) error {
	var b strings.Builder
	fmt.Fprintln(&b, Printable(x.title()))
	writeLines(&b, "cause", string(x.Cause))
	var because []string
	for _, f := range x.Because {
		because = append(because, f.At.Format(clock)+" "+f.Text)
	}
	writeLines(&b, "because", because...)
	writeLines(&b, "do", x.Do)
	_, err := io.WriteString(w, b.String())
	return err
}

// writeLines writes what is below a title. The first line has the name, and empty ones are left out.
func writeLines(b *strings.Builder, name string, lines ...string) {
	for _, line := range lines {
		if line != "" {
			fmt.Fprintf(b, "  %-8s %s\n", name, Printable(line))
			name = ""
		}
	}
}

// title says what went wrong, and when.
func (x *Explanation) title() string {
	e := x.event()
	text := time.Unix(0, e.At).UTC().Format(time.DateOnly+" "+clock) + "  "
	switch {
	case x.Problem == Refused, x.Problem == Fenced:
		return text + e.String()
	case x.Cause == NoDeadLetter:
		return text + e.Place() + ": " + recordsAt(e, "has no dead letter", "have no dead letters")
	case e.Offset < 0:
		return text + fmt.Sprintf("%s: records of %s are lost", e.Place(), e.Who())
	case x.Problem == Duplicated:
		return text + e.Place() + ": " + recordsAt(e, "is a duplicate", "are duplicates")
	}
	return text + e.Place() + ": " + recordsAt(e, "is lost", "are lost")
}

// recordsAt says the same of the one record of a batch, or of its several.
func recordsAt(e *event.Event, is, are string) string {
	if e.LastOffset <= e.Offset {
		return fmt.Sprintf("the record at offset %d %s", e.Offset, is)
	}
	return fmt.Sprintf("the records at %s %s", event.Offsets(e.Offset, e.LastOffset), are)
}
