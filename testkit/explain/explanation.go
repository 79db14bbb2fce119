package explain

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/oncelog/oncelog/internal/library"
	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/history"
)

// A Problem is the kind of failure that an Explanation is about.
type Problem string

// The problems.
const (
	Refused    Problem = "refused"
	Fenced     Problem = "fenced"
	Duplicated Problem = "duplicated"
	Lost       Problem = "lost"

	Unavailable Problem = "unavailable" // partitions have no majority
	Equal       Problem = "equal"       // records may be copies, but the events do not prove it
	Unknown     Problem = "unknown"     // records may be lost
)

// An Explanation gives the reason why a request was rejected, a producer fenced, or a batch duplicated or lost.
type Explanation struct {
	Problem Problem      `json:"problem"`
	Refused *event.Event `json:"refused,omitempty"` // the rejection
	Fence   *event.Event `json:"fence,omitempty"`   // or the fencing event
	Batch   *event.Event `json:"batch,omitempty"`   // or the event of the duplicated or lost batch
	Range   *Range       `json:"range,omitempty"`   // or the offsets that were sent again or skipped
	Stopped *Stopped     `json:"stopped,omitempty"` // or the partitions without a majority
	Records string       `json:"records,omitempty"` // what became of the records of a failed batch, in words
	Error   string       `json:"error"`             // name of the error code; empty without a rejection
	Cause   Cause        `json:"cause"`
	Because []Fact       `json:"because"` // the events that led to it, oldest first
	Do      string       `json:"do"`

	library   library.Library    // whose words Do has
	rejection *history.Rejection // of Refused
	copy      *Copy              // of Duplicated and Equal
	byRule    bool               // a fault rule has caused the rejection
	mayBeLoss bool               // its records are not known to be stored and committed

	onlyDropped bool // of Unknown: the batch is not stored, but its program may have repeated the work
}

// A Fact is an event that led to a problem.
type Fact struct {
	At    time.Time   `json:"at"`
	Text  string      `json:"text"` // the event in words
	Event event.Event `json:"event"`
}

// newest returns explanations of the newest problems that satisfy wanted, at most limit, newest first. Of the rejections, it
// explains those in listed. Those that clients retry automatically are included only if there is no other problem.
func (a *Audit) newest(wanted func(*event.Event) bool, listed []*history.Rejection, limit int) []Explanation {
	h := a.history
	found := slices.Concat(
		explainRefusals(h, slices.DeleteFunc(slices.Clone(listed), retried), limit),
		fences(h, wanted, listed),
		a.duplicates(wanted, limit),
		Losses(h, wanted),
		a.losses(wanted),
		lostLetters(h, wanted, limit),
	)
	if len(found) == 0 {
		found = explainRefusals(h, listed, limit)
	}
	found = mostUrgent(append(found, a.unavailable(wanted)...), limit)
	for i := range found {
		if found[i].rejection != nil {
			a.amend(&found[i])
		}
	}
	return found
}

// reword puts the advice of each explanation into the words of its client's library.
func reword(h *history.History, found []Explanation) []Explanation {
	for i := range found {
		x := &found[i]
		x.library = h.Libraries().Of(x.event())
		x.Do = x.library.Reword(x.Do)
	}
	return found
}

// mostUrgent sorts found and returns at most limit of it: partitions without a majority first, records that are only equal last,
// and otherwise the newest first.
func mostUrgent(found []Explanation, limit int) []Explanation {
	rank := map[Problem]int{Unavailable: -1, Equal: 1}
	slices.SortStableFunc(found, func(a, b Explanation) int {
		if order := rank[a.Problem] - rank[b.Problem]; order != 0 || a.Stopped != nil {
			return order
		}
		return cmp.Compare(b.event().At, a.event().At)
	})
	return found[:min(max(limit, 0), len(found))]
}

// event returns the event that x explains: the rejected request, the fencing, or the duplicated or lost batch.
func (x *Explanation) event() *event.Event {
	if x.Range != nil {
		return &x.Range.subject
	}
	return cmp.Or(x.Refused, x.Fence, x.Batch)
}

// aboutBatch returns the Explanation for a duplicated or lost batch, with the cause's advice.
func aboutBatch(problem Problem, cause Cause, batch *history.Event, evidence ...*history.Event) Explanation {
	return Explanation{Problem: problem, Batch: new(*batch.Event), Cause: cause, Because: factsOf(evidence...), Do: cause.Do()}
}

// Write writes the explanation to w as text. It escapes unprintable characters, because names and reasons come from clients.
func (x *Explanation) Write(w io.Writer) error {
	_, err := io.WriteString(w, x.text())
	return err
}

func (x *Explanation) text() string {
	var b strings.Builder
	fmt.Fprintln(&b, phrase.Printable(x.title()))
	writeLines(&b, "cause", x.causeText())
	var because []string
	if x.Range != nil {
		because = append(because, x.Range.Text)
	}
	for _, f := range x.Because {
		because = append(because, f.At.Format(clock)+" "+f.Text)
	}
	writeLines(&b, "because", because...)
	writeLines(&b, "records", x.Records)
	writeLines(&b, "do", x.Do)
	return b.String()
}

// causeText returns the cause in words for people, which may be more specific than x.Cause.
func (x *Explanation) causeText() string {
	if x.Range != nil || x.Refused == nil {
		return x.Cause.text()
	}
	return rejectionText(x.Refused, x.Cause)
}

// writeLines writes indented lines to b, the first with name as its label. It skips empty lines.
func writeLines(b *strings.Builder, name string, lines ...string) {
	for _, line := range lines {
		if line != "" {
			fmt.Fprintf(b, "  %-8s %s\n", name, phrase.Printable(line))
			name = ""
		}
	}
}

// title returns the first line of the explanation: the time and what went wrong.
func (x *Explanation) title() string {
	var at time.Time
	if x.Stopped != nil {
		at = x.Stopped.At
	} else {
		at = time.Unix(0, x.event().At)
	}
	return at.UTC().Format(time.DateOnly+" "+clock) + "  " + x.subject()
}

// subject returns what went wrong.
func (x *Explanation) subject() string {
	if x.Stopped != nil {
		return x.Stopped.title()
	}
	e := x.event()
	switch {
	case x.Range != nil:
		return x.Range.title
	case x.rejection != nil && x.rejection.StoredLate() != nil:
		return fmt.Sprintf("Group %s: a commit of %s was stored late, after the client had got %s", e.Group, e.Who(), x.rejection.CodeName())
	case x.Problem == Refused, x.Problem == Fenced:
		return e.String()
	case x.Cause == NoDeadLetter:
		return e.Place() + ": " + recordsAt(e, "has no dead letter", "have no dead letters")
	case x.onlyDropped:
		return fmt.Sprintf("%s: a write of %s was dropped", e.Place(), e.Who())
	case x.Problem == Unknown:
		return fmt.Sprintf("%s: it is not known whether records of %s are stored", e.Place(), e.Who())
	case x.Problem == Equal:
		return e.Place() + ": " + recordsAt(e, "is equal to an earlier one", "are equal to earlier ones")
	case x.Cause == ReusedID:
		return fmt.Sprintf("%s: records of %s are lost: the broker took them for a retry, and acknowledged them", e.Place(), e.Who())
	case e.Offset < 0:
		return fmt.Sprintf("%s: records of %s are lost", e.Place(), e.Who())
	case x.Problem == Duplicated:
		return e.Place() + ": " + recordsAt(e, "is a duplicate", "are duplicates")
	}
	return e.Place() + ": " + recordsAt(e, "is lost", "are lost")
}

// recordsAt returns a phrase that names the offsets of an event, followed by is for one record or are for several.
func recordsAt(e *event.Event, is, are string) string {
	if e.LastOffset <= e.Offset {
		return fmt.Sprintf("the record at offset %d %s", e.Offset, is)
	}
	return fmt.Sprintf("the records at %s %s", event.Offsets(e.Offset, e.LastOffset), are)
}
