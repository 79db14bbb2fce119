package explain

import (
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/history"
)

// Newest returns the newest problems of writes and requests. If a is nil, it uses the events alone.
func Newest(all []event.Event, a *Audit, wanted func(*event.Event) bool, limit int) []Explanation {
	if a == nil {
		a = audit(history.New(all), func(string) bool { return true }, func([]*write) error { return nil })
	}
	return a.newest(wanted, rejections(a.history, wanted), limit)
}

// Refusals returns the newest rejections.
func Refusals(all []event.Event, wanted func(*event.Event) bool, limit int) []Explanation {
	h := history.New(all)
	return explainRefusals(h, rejections(h, wanted), limit)
}

// SetFacts sets the lines that a failed test prints below the account.
func (s *Summary) SetFacts(facts []string) { s.facts = facts }

// Repeat returns the member that was sent the records of a redelivery before, and when they were sent again.
func (r *Range) Repeat() (member string, at int64) { return r.from.Before.Member, r.subject.At }

// RetryLines returns the lines about the repeated attempts among problems.
func RetryLines(problems []Explanation) []string { return retryLines(findRetries(problems)) }
