// Package idle decides whether a service has done all its work. It consists of pure functions of the broker's facts, which
// package await collects. Decision 0612 has the reasons, and docs/reference/waits.md the guarantees.
//
//	facts.go     the facts, and the two settings
//	past.go      the facts that come from events
//	partition.go the facts that come from the history of fetches: who takes part, and what a group has skipped
//	retries.go   how long a client may take to repeat a request that a rule has hit
//	outsiders.go when a consumer without a group is enough
//	decide.go    the decision
//	advice.go    what its messages advise
package idle

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/traffic"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/progress"
)

// The names of the broker's settings.
const (
	QuietSetting  = "oncelog.idle.quiet.ms"
	IgnoreSetting = "oncelog.idle.ignore"
)

// A Scope selects the groups, topics and faults that belong to the work of a test.
type Scope struct {
	Quiet time.Duration

	ignore  []string
	ignored *regexp.Regexp
	endless []string // the IDs of the rules that are never used up
}

// NewScope returns the Scope of the two settings. endless has the IDs of the rules that are never used up.
func NewScope(quiet time.Duration, ignore, endless []string) *Scope {
	var patterns []string
	for _, name := range ignore {
		patterns = append(patterns, strings.ReplaceAll(regexp.QuoteMeta(strings.ToValidUTF8(name, "\uFFFD")), `\*`, ".*"))
	}
	return &Scope{quiet, ignore, regexp.MustCompile("^(?s:" + strings.Join(patterns, "|") + ")$"), endless}
}

// Ignores reports whether a group or a topic is not part of the work.
func (s *Scope) Ignores(name string) bool { return name != "" && s.ignored.MatchString(name) }

// brokersOwn lists the topics in which coordinators and the schema registry keep their state.
var brokersOwn = []string{"__consumer_offsets", "__transaction_state", "__share_group_state", "_schemas"}

// HasTopic reports whether a topic is part of the work.
func (s *Scope) HasTopic(name string) bool {
	return !slices.Contains(brokersOwn, name) && !s.Ignores(name)
}

// writesAndCommits lists the requests with which a client stores the results of its work.
var writesAndCommits = []kmsg.Key{kmsg.Produce, kmsg.OffsetCommit, kmsg.TxnOffsetCommit, kmsg.EndTxn, kmsg.ShareAcknowledge}

// hasFault reports whether the hit of a rule is part of the work. An endless rule can hit each fetch and heartbeat of an idle
// consumer, so only its writes and commits count.
func (s *Scope) hasFault(rule string, api kmsg.Key, groups, topics []string) bool {
	allIgnored := func(names []string) bool {
		return len(names) > 0 && !slices.ContainsFunc(names, func(name string) bool { return !s.Ignores(name) })
	}
	isPoll := slices.Contains(s.endless, rule) && !slices.Contains(writesAndCommits, api)
	return !isPoll && !allIgnored(groups) && !allIgnored(topics)
}

// Facts describes a broker at one moment. It lacks the groups and topics that its Scope ignores.
type Facts struct {
	*Scope
	Now time.Time // when the collection began

	Inputs       []Input
	Groups       []Group  // those that take part
	Tails        []Tail   // collected only if there is no group
	Transactions []string // the IDs of those that are open, or lack markers
	Stalls       []traffic.Stalled
	Past         *Past
}

// An Input is a topic that has records of a send or of a fixture.
type Input struct {
	Topic   string
	Fixture bool   // it has records of the fixture
	Sent    bool   // it has records of a send
	Reader  string // a client without a group that has fetched all its records, or ""
	IsTable bool   // such a client belongs to a service with a group; see Facts.IsOfService
}

// A Group is a group that takes part in the work.
type Group struct {
	Name      string
	Connected bool // it has a member with an open connection
	Died      bool // it has none, and its last member has not left
	Topics    []string
	Clients   []string // the client ids of its members, if it is connected

	Rebalancing bool
	Unplaced    string           // a partition in which a member has yet to find its first position, or ""
	Unread      []progress.Place // with records that it has neither committed nor skipped
	Blocked     []progress.Place // with records behind a transaction
	Aborted     *Record          // an aborted record that it reads and has not committed, or nil
	Skip        *Skip            // nil if it has skipped no record that it owes
}

// A Record is the place of a record.
type Record struct {
	progress.Place
	Offset int64
}

// A Skip is a record that a group has passed, and that it will not get.
type Skip struct {
	progress.Place
	Gap
	Offset int64
	Advice string
}

// A Stamp is the place of an event, or of a step of the test, in the order of events. In virtual time, many have the same time.
type Stamp struct {
	At int64  // in Unix nanoseconds
	N  uint64 // the number of the event, or of the newest one before the step
}

func stampOf(e *event.Event) Stamp { return Stamp{e.At, e.N} }

// After reports whether s is later than o.
func (s Stamp) After(o Stamp) bool {
	return cmp.Or(cmp.Compare(s.At, o.At), cmp.Compare(s.N, o.N)) > 0
}

// Time returns the time of s.
func (s Stamp) Time() time.Time { return time.Unix(0, s.At) }
