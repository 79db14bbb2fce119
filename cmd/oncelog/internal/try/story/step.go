package story

import (
	"cmp"
	"fmt"
	"slices"
)

// A Step identifies a request at which a failure can be injected: the Nth request of its API with this topic and
// transactional.id, or the Nth with this name at a service.
// Except in a WriteStep, the execution of a prepared statement names no table, so it is found by its number.
// Other steps have a name, such as "the 2nd COMMIT", because a pool's pings would shift a plain number.
type Step struct {
	API   string `json:"api"`
	Topic string `json:"topic,omitempty"`
	Txid  string `json:"txid,omitempty"` // "" for any
	Nth   int    `json:"nth"`

	Service string `json:"service,omitempty"` // the variable of --uses or --calls, or "--post"; "" for Kafka
	Word    string `json:"word,omitempty"`    // its first word, such as COMMIT
	Keyed   bool   `json:"keyed,omitempty"`   // it has no word, or is a WriteStep, and names an input record
	Target  string `json:"target,omitempty"`  // as in Line, or the command and table of a WriteStep; "" for any

	Partition int32 `json:"-"` // in a repeated run: the partition of the topic plus 1; 0 for any
}

// anyWrite is the word of a WriteStep. The words of requests are in upper case.
const anyWrite = "write"

// WriteStep returns the step of the first write to a service of --uses, whichever request carries it. A driver may
// prepare a statement in one request and execute it in another. If keyed is true, only writes that name a record count.
// The caller sets its Target.
func WriteStep(service string, keyed bool) Step {
	return Step{API: APIRequest, Service: service, Word: anyWrite, Keyed: keyed, Nth: 1}
}

// IsWrite reports whether s is a WriteStep. Its Nth counts the writes of one record, so that it
// does not depend on the size of a batch.
func (s Step) IsWrite() bool { return s.Word == anyWrite }

// OnlyReads reports whether the step's command, such as SELECT or BEGIN, is unlikely to change a result.
func (s Step) OnlyReads() bool {
	return s.IsQuery() || slices.Contains([]string{"BEGIN", "START", "OPTIONS", "SHOW", "PING", "CREATE", "ROLLBACK", "WATCH"}, s.Word)
}

// IsQuery reports whether the step's command looks data up.
func (s Step) IsQuery() bool {
	return slices.Contains([]string{"SELECT", "GET", "HEAD", "EXISTS", "HGET", "SISMEMBER", "FIND"}, s.Word)
}

// String describes the request, as in "the 2nd Produce to receipts".
func (s Step) String() string {
	switch {
	case s.API == APIPost:
		return fmt.Sprintf("the %s POST", ordinal(s.Nth))
	case s.IsWrite() && s.Keyed:
		return fmt.Sprintf("a record's %s %s to %s", ordinal(s.Nth), s.Target, s.Service)
	case s.IsWrite():
		return fmt.Sprintf("the %s %s to %s", ordinal(s.Nth), s.Target, s.Service)
	case s.Keyed:
		return fmt.Sprintf("the %s request to %s that names a record", ordinal(s.Nth), s.Service)
	case s.Target != "":
		return fmt.Sprintf("the %s %s %s to %s", ordinal(s.Nth), s.Word, s.Target, s.Service)
	case s.Service != "":
		return fmt.Sprintf("the %s %s to %s", ordinal(s.Nth), cmp.Or(s.Word, "request"), s.Service)
	}
	name := s.API
	if IsFetch(s.API) {
		name += " with records"
	}
	if s.Topic != "" {
		relation := "for"
		if s.API == "Produce" {
			relation = "to"
		}
		name = fmt.Sprintf("%s %s %s", name, relation, s.Topic)
	}
	if s.Partition > 0 {
		name += fmt.Sprintf("-%d", s.Partition-1)
	}
	if s.Txid != "" {
		name += " of " + s.Txid
	}
	return fmt.Sprintf("the %s %s", ordinal(s.Nth), name)
}

func ordinal(n int) string {
	suffix := "th"
	if n%100 < 11 || n%100 > 13 {
		switch n % 10 {
		case 1:
			suffix = "st"
		case 2:
			suffix = "nd"
		case 3:
			suffix = "rd"
		}
	}
	return fmt.Sprint(n, suffix)
}

// Match returns the conditions of a fault rule that select this step's request, such as ` api=Produce nth=2`.
func (s *Step) Match() string {
	if s.IsWrite() {
		return fmt.Sprintf(" client=%q topic=%q nth=1", s.Service, s.NumberedLabel())
	}
	if s.Service != "" { // exchange.count describes such requests to the rules
		return fmt.Sprintf(" client=%q topic=%q nth=%d", s.Service, s.Label(), s.Nth)
	}
	api := s.API
	if api == "ShareAcknowledge" {
		api = "ShareFetch,ShareAcknowledge acknowledges=yes"
	}
	found := fmt.Sprintf(" api=%s nth=%d", api, s.Nth)
	if s.Topic != "" {
		found += fmt.Sprintf(" topic=%q", s.Topic)
	}
	if s.Partition > 0 {
		found += fmt.Sprintf(" partition=%d", s.Partition-1)
	}
	if s.Txid != "" {
		found += fmt.Sprintf(" txid=%q", s.Txid)
	}
	return found
}

// Is reports whether the request l is of the step's kind: it has the same API, topic and so on, regardless of Nth.
func (s *Step) Is(l *Line) bool {
	if s.Service != "" || l.Service != "" {
		return s.Kind() == l.ServiceStep() || s.Kind() == l.ServiceStep().AnyTarget()
	}
	return l.StepAPI() == s.API && (s.Txid == "" || s.Txid == l.Txid) && slices.Contains(l.Topics(), s.Topic) &&
		(s.Partition == 0 || slices.ContainsFunc(l.Parts, func(p Part) bool { return p.Topic == s.Topic && p.Partition+1 == s.Partition }))
}

// Count returns the number of lines that are requests of the step's kind.
func (s *Step) Count(lines []Line) (n int) {
	for i := range lines {
		if s.Is(&lines[i]) {
			n++
		}
	}
	return n
}

// Kind returns the step without Nth, transactional ID and partition, as a key for the steps that are counted together.
func (s Step) Kind() Step {
	return Step{API: s.API, Topic: s.Topic, Service: s.Service, Word: s.Word, Keyed: s.Keyed, Target: s.Target}
}

// ServiceStep returns the Step, without Nth, that corresponds to the non-Kafka request l.
func (l *Line) ServiceStep() Step {
	return Step{API: l.API, Service: l.Service, Word: l.Word, Keyed: l.Word == "" && l.Record != "", Target: l.Target}
}

// IsNamed reports whether a request to a service other than Kafka has a command word or names a record, which
// distinguishes it from a login or a ping.
func (s Step) IsNamed() bool { return s.Word != "" || s.Keyed }

// Label returns a string, such as "INSERT-false", that distinguishes the kinds of requests to one non-Kafka service.
// Fault rules match it as a topic name.
func (s Step) Label() string { return fmt.Sprint(s.Word, s.Target, "-", s.Keyed) }

// NumberedLabel is like Label, and includes Nth.
func (s Step) NumberedLabel() string { return fmt.Sprint(s.Label(), "-", s.Nth) }

// AnyTarget returns the step without its target.
func (s Step) AnyTarget() Step {
	s.Target = ""
	return s
}
