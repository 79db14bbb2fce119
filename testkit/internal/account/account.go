// Package account tells what has happened in a period, in a few lines. It has counts and order, and neither causes nor advice,
// so it also helps where no rule of package explain applies. It is a pure function of the history, and never takes what is not
// known for zero. Decision 0516 has the reasons.
//
// Empty topics and those of Kafka Streams must not bury the user's. A flag of the broker that had
// no effect changes no line, because a reader would take the change for the cause.
//
// Of collects the facts first, and formats them afterwards. No function that returns text changes its input.
//
//	topics.go   what was written to each topic, rejected or aborted
//	readers.go  what each group was sent; commits.go what it committed; members.go how its members ended
//	failures.go the writes and commits that were rejected or dropped
//	brokers.go  the faults, the brokers that were down, and the last reset or clear
//	registry.go what the schema registry has refused; strict.go what the strict mode has done
//	idle.go     the line that empty topics and idle groups share; named.go what a test has used, which comes first
//	deletions.go which deliveries the deletion of a topic may hide
//	streams.go  which topics and clients of Kafka Streams get no line
//	text.go     lists and counts
package account

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/oncelog/oncelog/internal/fetching"
	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/testkit/internal/history"
	"github.com/oncelog/oncelog/testkit/internal/readers"
)

// Sources holds what is known. Only History is required.
type Sources struct {
	History *history.History
	Partial bool                // the events of some broker are missing
	Topics  map[string]*Topic   // those that exist; nil if the brokers cannot be asked
	Members map[string][]Member // those that each group has now, as far as they are known
}

// A Member holds what the coordinator of a group has reported about a member.
type Member struct {
	ID        string
	IsClosed  bool // its connection to the coordinator
	IsJoining bool // it waits for the end of a rebalance, and has no partitions
}

// A Topic holds what the brokers have reported about a topic.
type Topic struct {
	Partitions []int32
	HasNoGaps  bool                   // it is known not to be compacted
	Starts     map[int32]int64        // the log start offsets that are known
	Fetches    *fetching.TopicHistory // nil if it is not known
	Readers    map[int32][]*readers.Reader
}

// A Scope selects the facts of an Account. Fields that are not set select all.
type Scope struct {
	Since  time.Time // an account never reaches back beyond the last reset or clear
	Topics []string
	Group  string // also leaves out the topics that it has not used
	Named  *Named // may be nil
	// Omits reports whether a topic or a group gets no line. It may be nil.
	Omits func(name string) bool
}

func (s Scope) omits(name string) bool { return s.Omits != nil && s.Omits(name) }

// A Kind is the kind of thing that a Line is about.
type Kind int

// The kinds of lines.
const (
	AboutTopic  Kind = iota
	AboutReader      // a group, or a client without one
	AboutFault
	AboutBroker   // also about a reset or a clear
	AboutDown     // a broker that is still down
	AboutAbsence  // of all clients but the test
	AboutRegistry // a subject or an id of the schema registry
)

// A Line holds the facts about one subject, such as "topic orders". Its texts are not escaped.
type Line struct {
	Kind          Kind
	Subject, Text string

	span
}

// A span holds the times of the first and the last activity, in Unix nanoseconds. It is zero if there was none.
type span struct {
	first, last int64
	oldest      int64 // of facts that do not decide the order of lines, and may precede first; zero if there are none
}

func (s *span) include(at int64) { s.first, s.last = min(cmp.Or(s.first, at), at), max(s.last, at) }

// mention adds the time of a fact that does not decide the order of lines.
func (s *span) mention(at int64) { s.oldest = min(cmp.Or(s.oldest, at), at) }

// extend is like include, but keeps the first time if there is one.
func (s *span) extend(at int64) {
	s.first, s.last = cmp.Or(s.first, at), max(s.last, at)
	s.mention(at)
}

// An Account holds the lines of a period, in the order of their first activity. Those about what a test has used come first.
type Account []Line

// A period is an Account in the making.
type period struct {
	Sources
	Scope
	from       int64              // in Unix nanoseconds
	partitions map[string][]int32 // of the selected topics
	active     *history.Activity  // nil if the events of writes begin after from
	hasChanges bool               // the events have all commits and rejections
	parts      map[history.PartitionID]*part
	deleted    map[string]int64    // by when each topic with records was deleted in the period
	idleGroups map[string][]string // by topic; they have no line of their own
	hidden     map[string]*writes  // the topics of Kafka Streams that get no line

	lacksFetches      bool                        // of some topic in partitions
	deletedDeliveries map[string][]*history.Event // in the partitions of the topics in deleted, by share group
}

// Of returns the account of a period.
func Of(sources Sources, scope Scope) Account {
	h := sources.History
	if h.IsEmpty() {
		return nil
	}
	p := &period{Sources: sources, Scope: scope, parts: map[history.PartitionID]*part{}}
	if !scope.Since.IsZero() {
		p.from = scope.Since.UnixNano()
	}
	lines := p.beginAtLastDeletion()
	p.active, p.hasChanges = h.ActivitySince(time.Unix(0, p.from)), !p.Partial && h.CoversChangesSince(time.Unix(0, p.from))
	p.findDeletions()
	p.findPartitions()
	readings := p.activeReaders()
	written := p.allWrites(readings)
	p.findHiddenTopics(readings, written)

	notable := slices.DeleteFunc(p.withoutIdleGroups(readings, written), p.onlyRestores)
	lines = slices.Concat(lines, p.topicLines(written), p.readerLines(notable), p.registryLines(), p.faultLines(), p.outageLines())
	hasNoReader := len(readings) == 0 && p.hasChanges && p.hasAllFetches("") && !p.hasJoiningMember()
	if p.selectsAll() && hasNoReader && hasOnlyTheTestWritten(written) {
		const text = "none has written or read a record, or joined a group"
		lines = append(lines, Line{AboutAbsence, "other clients", text, span{last: math.MaxInt64}})
	}
	slices.SortStableFunc(lines, func(a, b Line) int {
		return cmp.Compare(cmp.Or(a.first, math.MaxInt64), cmp.Or(b.first, math.MaxInt64))
	})
	return p.namedFirst(lines)
}

// hasJoiningMember reports whether a member of some group waits for a rebalance now. It may have joined before the period.
func (p *period) hasJoiningMember() bool {
	for _, members := range p.Members {
		if slices.ContainsFunc(members, func(m Member) bool { return m.IsJoining }) {
			return true
		}
	}
	return false
}

// inPeriod returns the elements of a list of the history that belong to p.
func inPeriod[T history.Timed](p *period, list []T) []T {
	return history.During(list, p.from, math.MaxInt64)
}

// Began returns the time of the oldest fact in a, or the zero time if there is none.
func (a Account) Began() time.Time {
	var all span
	for _, l := range a {
		for _, at := range []int64{l.first, l.oldest} {
			if at != 0 {
				all.include(at)
			}
		}
	}
	if all.first == 0 {
		return time.Time{}
	}
	return time.Unix(0, all.first)
}

// Has reports whether a has a line of the given kind.
func (a Account) Has(kind Kind) bool {
	return slices.ContainsFunc(a, func(l Line) bool { return l.Kind == kind })
}

// Only returns the lines of the given kinds.
func (a Account) Only(kinds ...Kind) Account {
	return slices.DeleteFunc(slices.Clone(a), func(l Line) bool { return !slices.Contains(kinds, l.Kind) })
}

// Text returns at most limit printable lines, indented and aligned. If not all fit, the newest activity follows what a test has used,
// and the last line counts the rest. limit must be at least 2.
func (a Account) Text(limit int) (lines []string) {
	const maxWidth = 32 // a long name must not push all other lines to the right
	shown, width := a, 0
	if len(a) > limit {
		shown = slices.SortedStableFunc(slices.Values(a), func(x, y Line) int { return cmp.Compare(y.last, x.last) })[:limit-1]
	}
	for _, l := range shown {
		if n := utf8.RuneCountInString(phrase.Printable(l.Subject)); n <= maxWidth {
			width = max(width, n)
		}
	}
	for _, l := range shown {
		lines = append(lines, fmt.Sprintf("  %-*s  %s", width, phrase.Printable(l.Subject), phrase.Printable(l.Text)))
	}
	if more := len(a) - len(shown); more > 0 {
		lines = append(lines, fmt.Sprintf("  (%d older lines are not shown)", more))
	}
	return lines
}
