package explain

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/oncelog/oncelog/internal/library"
	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/history"
)

// An Answer is the explanation, in words, of a record, a request or an event.
type Answer struct {
	About string `json:"about"` // the question
	Text  string `json:"text"`
	Do    string `json:"do,omitempty"`    // advice, if there is any
	Error string `json:"error,omitempty"` // why the question could not be answered
	Sent  *Sent  `json:"sent,omitempty"`  // to whom a record was sent
	// RetryUnknown is set if the text says of a record that the events do not show whether its client retried.
	RetryUnknown bool `json:"retry_unknown,omitempty"`
}

// Write writes the text and the advice to w. It escapes unprintable characters, because names in the text come from clients.
func (a *Answer) Write(w io.Writer) error {
	var b strings.Builder
	fmt.Fprintln(&b, phrase.Printable(a.Text))
	writeLines(&b, "do", a.Do)
	a.Sent.write(&b, a.Do)
	_, err := io.WriteString(w, b.String())
	return err
}

// A narrator builds an Answer sentence by sentence. Its history may be empty.
type narrator struct {
	history *history.History
	library library.Library // of the client that the advice is for
	text    []string
	do      string

	retryUnknown bool // see Answer
}

// addf appends a formatted sentence to the answer.
func (n *narrator) addf(format string, args ...any) {
	n.text = append(n.text, fmt.Sprintf(format, args...))
}

// advise sets the advice of the answer, unless it already has one or the advice starts with "nothing".
func (n *narrator) advise(what string) {
	if n.do == "" && !strings.HasPrefix(what, "nothing") {
		n.do = what
	}
}

func (n *narrator) answer() Answer {
	return Answer{Text: strings.Join(n.text, " "), Do: n.library.Reword(n.do), RetryUnknown: n.retryUnknown}
}

// timeOf formats the time of an event for a sentence, as timeAt does.
func timeOf(e *event.Event) string { return timeAt(time.Unix(0, e.At)) }

// timeAt formats a time for a sentence, as "10:02:11 UTC". The page converts this form to the browser's time zone (page/times.js).
func timeAt(t time.Time) string { return t.UTC().Format(time.TimeOnly) + " UTC" }

// capital returns s with its first letter in upper case.
func capital(s string) string {
	if s == "" {
		return s
	}
	return strings.ToUpper(s[:1]) + s[1:]
}

// theRecords returns "the record" or "the records", depending on whether the offsets first to last span more than one.
func theRecords(first, last int64) string {
	if last <= first {
		return "the record"
	}
	return "the records"
}

// isOrAre returns "it is" if the offsets first to last span one record, and "they are" otherwise.
func isOrAre(first, last int64) string {
	if last <= first {
		return "it is"
	}
	return "they are"
}
