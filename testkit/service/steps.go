package service

import (
	"cmp"
	"iter"
	"maps"
	"strings"

	"github.com/oncelog/oncelog/internal/lazy"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/idle"
)

// A kind is a way in which a service stores the results of its work.
type kind int

const (
	write             kind = iota // Produce
	writeUnanswered               // Produce with acks=0
	commit                        // OffsetCommit of a member
	commitAssigned                // OffsetCommit of a consumer with assign(), which no group can remove
	commitTransaction             // TxnOffsetCommit
	acknowledgement               // of a share group
	endTransaction                // EndTxn
)

// A step is a request that a service makes for its input.
type step struct {
	kind         kind
	topic        string // empty for endTransaction
	group        string // of a commit or an acknowledgement, if several groups read the topic
	transactions string // of endTransaction: a pattern for the transactional IDs
}

func (s step) compare(o step) int {
	return cmp.Or(cmp.Compare(s.kind, o.kind), cmp.Compare(s.topic, o.topic), cmp.Compare(s.group, o.group),
		cmp.Compare(s.transactions, o.transactions))
}

func (s step) isWrite() bool { return s.kind == write || s.kind == writeUnanswered }

// An observation is what clients have done in a period.
type observation struct {
	steps    map[step]bool
	hasInput bool // the test has written a record with oncelog
}

func (h *Harness) scope() *idle.Scope { return idle.NewScope(h.config.Quiet, h.config.Ignore, nil) }

// isOfTest reports whether one of oncelog's own clients has caused e, such as that of a send.
func isOfTest(e *event.Event) bool {
	return e.Client == "oncelog" || strings.HasPrefix(e.Client, "oncelog-")
}

// observe returns what the events after the given number show. It needs the earlier ones to know which commits are new.
func observe(events iter.Seq[*event.Event], scope *idle.Scope, after uint64) observation {
	type position struct {
		topic     string
		partition int32
	}
	o := observation{steps: map[step]bool{}}
	offsets := map[position]map[string]int64{} // the committed ones, by group
	readers := map[string]map[string]bool{}    // by topic: the groups that have committed it, also the ignored ones
	var found []step
	for e := range events {
		s, isStep := stepOf(e)
		at := position{e.Topic, e.Partition}
		switch e.Kind {
		case event.Append: // an offset beyond it is from before a reset, or from a deleted topic of that name
			maps.DeleteFunc(offsets[at], func(_ string, offset int64) bool { return offset > e.Offset })
		case event.Commit:
			if offsets[at] == nil {
				offsets[at] = map[string]int64{}
			}
			isStep = e.Offset != offsets[at][e.Group] // a timer repeats the last commit
			offsets[at][e.Group] = e.Offset
		}
		switch {
		case !isStep, e.N <= after, !scope.HasTopic(e.Topic):
			continue
		case isOfTest(e):
			o.hasInput = o.hasInput || s.isWrite()
			continue
		}
		if readers[s.topic] == nil {
			readers[s.topic] = map[string]bool{}
		}
		if s.group != "" {
			readers[s.topic][s.group] = true
		}
		if scope.Ignores(s.group) {
			continue
		}
		found = append(found, s)
		if e.TransactionalID != "" {
			found = append(found, step{kind: endTransaction, transactions: patternOf(e.TransactionalID)})
		}
	}
	for _, s := range found {
		if len(readers[s.topic]) == 1 {
			s.group = "" // so that a service can choose a new name at each start
		}
		o.steps[s] = true
	}
	return o
}

// stepOf returns the step of which e is a result.
func stepOf(e *event.Event) (s step, isStep bool) {
	s = step{topic: e.Topic, group: e.Group}
	switch {
	case e.Kind == event.Append && e.Conn < 0: // the broker itself writes the dead letters of a share group
		return s, false
	case e.Kind == event.Append && e.Action == event.NoResponse:
		s.kind = writeUnanswered
	case e.Kind == event.Append:
		s.kind = write
	case e.Kind == event.Commit && e.TransactionalID != "":
		s.kind = commitTransaction
	case e.Kind == event.Commit && e.Member == "":
		s.kind = commitAssigned
	case e.Kind == event.Commit:
		s.kind = commit
	case e.Kind == event.Delivery && (e.Action == event.Accept || e.Action == event.Reject):
		s.kind = acknowledgement
	default:
		return s, false
	}
	return s, true
}

// varying matches the end of a transactional ID from its first word with a digit. Frameworks append counters and random IDs.
var varying = lazy.Regexp(`(?s)[[:alpha:]]*[0-9].*`)

// patternOf returns a pattern for the IDs that a producer with this transactional ID can have after a restart.
func patternOf(transactionalID string) string {
	return varying().ReplaceAllLiteralString(transactionalID, "*")
}
