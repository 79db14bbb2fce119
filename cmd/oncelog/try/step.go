package try

import (
	"cmp"
	"fmt"
	"slices"
)

// String describes the request, as in "the 2nd Produce to receipts".
func (s Step) String() string {
	switch {
	case s.API == apiPost:
		return fmt.Sprintf("the %s POST", ordinal(s.Nth))
	case s.Keyed:
		return fmt.Sprintf("the %s request to %s that names a record", ordinal(s.Nth), s.Service)
	case s.Service != "":
		return fmt.Sprintf("the %s %s to %s", ordinal(s.Nth), cmp.Or(s.Word, "request"), s.Service)
	}
	name := s.API
	if isFetch(s.API) {
		name += " with records"
	}
	if s.Topic != "" {
		relation := "for"
		if s.API == "Produce" {
			relation = "to"
		}
		name = fmt.Sprintf("%s %s %s", name, relation, s.Topic)
	}
	if s.partition > 0 {
		name += fmt.Sprintf("-%d", s.partition-1)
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

// match returns the conditions of a fault rule that select this step's request, such as ` api=Produce nth=2`.
func (s *Step) match() string {
	if s.Service != "" { // exchange.count describes such requests to the rules
		return fmt.Sprintf(" client=%q topic=%q nth=%d", s.Service, s.label(), s.Nth)
	}
	api := s.API
	if api == "ShareAcknowledge" {
		api = "ShareFetch,ShareAcknowledge acknowledges=yes"
	}
	found := fmt.Sprintf(" api=%s nth=%d", api, s.Nth)
	if s.Topic != "" {
		found += fmt.Sprintf(" topic=%q", s.Topic)
	}
	if s.partition > 0 {
		found += fmt.Sprintf(" partition=%d", s.partition-1)
	}
	if s.Txid != "" {
		found += fmt.Sprintf(" txid=%q", s.Txid)
	}
	return found
}

// is reports whether the request l is of the step's kind: it has the same API, topic and so on, regardless of Nth.
func (s *Step) is(l *Line) bool {
	if s.Service != "" || l.Service != "" {
		return s.kind() == l.serviceStep()
	}
	return l.stepAPI() == s.API && (s.Txid == "" || s.Txid == l.Txid) && slices.Contains(l.topics(), s.Topic) &&
		(s.partition == 0 || slices.ContainsFunc(l.Parts, func(p Part) bool { return p.Topic == s.Topic && p.Partition+1 == s.partition }))
}

// count returns the number of lines that are requests of the step's kind.
func (s *Step) count(lines []Line) (n int) {
	for i := range lines {
		if s.is(&lines[i]) {
			n++
		}
	}
	return n
}

// kind returns the step without Nth, transactional ID and partition, as a key for the steps that are counted together.
func (s Step) kind() Step {
	return Step{API: s.API, Topic: s.Topic, Service: s.Service, Word: s.Word, Keyed: s.Keyed}
}

// serviceStep returns the Step, without Nth, that corresponds to the non-Kafka request l.
func (l *Line) serviceStep() Step {
	return Step{API: l.API, Service: l.Service, Word: l.Word, Keyed: l.Word == "" && l.Record != ""}
}

// isNamed reports whether a request to a service other than Kafka has a command word or names a record, which
// distinguishes it from a login or a ping.
func (s Step) isNamed() bool { return s.Word != "" || s.Keyed }

// label returns a string, such as "INSERT-false", that distinguishes the kinds of requests to one non-Kafka service.
// Fault rules match it as a topic name.
func (s Step) label() string { return fmt.Sprint(s.Word, "-", s.Keyed) }
