package idle

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/fixture"
	"github.com/oncelog/oncelog/testkit/internal/progress"
)

// An Activity is an event that begins the quiet period again. The zero value is before all others.
type Activity struct {
	Stamp
	event event.Event
}

// IsZero reports whether a is no activity.
func (a *Activity) IsZero() bool { return a.N == 0 }

// String returns what has happened, as a clause.
func (a *Activity) String() string {
	switch e := &a.event; e.Kind {
	case event.Append:
		return fmt.Sprintf("client %s wrote to %s", e.Client, e.Topic)
	case event.Duplicate:
		return fmt.Sprintf("client %s repeated a write to %s", e.Client, e.Topic)
	case event.Commit, event.Delivery:
		return fmt.Sprintf("group %s made progress in %s", e.Group, e.Topic)
	case event.Transaction:
		return fmt.Sprintf("transaction %s changed its state", e.TransactionalID)
	case event.Fault:
		return fmt.Sprintf("rule %s (%s) hit", e.Rule, e.State)
	}
	return fmt.Sprintf("the members of group %s changed", a.event.Group)
}

// Name returns the group or topic that a test could ignore to leave out a, or "".
func (a *Activity) Name() string {
	if a.event.Kind == event.Fault {
		return ""
	}
	return cmp.Or(a.event.Group, a.event.Topic)
}

// WrittenTopic returns the topic if a is a write of a client other than the test's send, and otherwise "".
func (a *Activity) WrittenTopic() string {
	if a.event.Kind != event.Append || isSend(&a.event) {
		return ""
	}
	return a.event.Topic
}

func isSend(e *event.Event) bool { return strings.HasPrefix(e.Client, fixture.SendClientPrefix) }

// A Start is the beginning of a test.
type Start struct {
	Began       Stamp // the last clear, reset or fixture
	FirstRecord int64 // when the first record since then was stored, in Unix nanoseconds; math.MaxInt64 if none was, and 0 if that is not known
}

// A Past holds what the events show. Its maps cover the time since Began.
type Past struct {
	Start

	Last    Activity
	LastHit Activity
	First   Activity // the first since the mark that was passed to PastOf, unless the test began later

	LastWrites map[progress.Place]Activity // the newest write of a client other than send

	Groups  map[string]*GroupPast
	Former  map[string]time.Time     // the groups that may have had live members at a reset, and have had none since, with its time
	Written map[progress.Place]int64 // the newest offset that a client other than send has written

	FirstTopic   string                   // that of the first record since Began, or ""
	FailedWrites []*FailedWrite           // that may still be repeated
	Cleared      map[progress.Place]int64 // the offset before which clears have deleted all records, also in earlier tests

	scope        *Scope
	offsets      map[groupPlace]int64    // the newest committed ones
	uncommitted  map[string][]groupPlace // by transactional ID: the new offsets of its present transaction
	hasMembers   map[string]bool         // by group
	lastSeen     map[string]Stamp        // by group: its last commit, or change of members
	lastFault    Stamp
	transactions map[string]bool // the transactional IDs whose present transaction is part of the work
}

// A GroupPast holds what the events show of a group.
type GroupPast struct {
	Changed   int64                     // when its members last changed, in Unix nanoseconds; 0 if they have not
	Removed   int64                     // when it last lost a member, also before the test began; 0 if it has not
	Dismissed bool                      // a rule has removed a member during the test
	Expired   bool                      // that member has timed out
	Committed Activity                  // its last commit of a new offset
	Moved     map[string]bool           // the topics in which it has committed a new offset, or acknowledged records
	Highest   map[progress.Place]Commit // the highest offsets that it has committed outside of transactions
}

// A Commit is an offset, and when it was last committed as a new one, in Unix nanoseconds.
type Commit struct{ Offset, At int64 }

type groupPlace struct {
	group string
	progress.Place
}

// PastOf summarizes events, in which those of each broker are in their order. known is the last known start of a test, which the
// events may have lost.
func PastOf(events iter.Seq[*event.Event], scope *Scope, known Start, mark Stamp) *Past {
	p := &Past{
		Began: lastClear(events, known.Began), FirstRecord: math.MaxInt64, Groups: map[string]*GroupPast{}, Written: map[progress.Place]int64{},
		scope: scope, offsets: map[groupPlace]int64{}, transactions: map[string]bool{},
		Former: map[string]time.Time{}, hasMembers: map[string]bool{}, lastSeen: map[string]Stamp{},
		Cleared: map[progress.Place]int64{}, uncommitted: map[string][]groupPlace{},
	}
	hadRequests := false // the events reach back before the test
	for e := range events {
		isOfTest := stampOf(e).After(p.Began)
		hadRequests = hadRequests || !isOfTest && (e.Kind == event.Request || e.Kind == event.Append)
		p.followClears(e)
		failed := failedWriteOf(e)
		if failed != nil && isOfTest {
			p.FailedWrites = append(p.FailedWrites, failed)
		}
		if p.followMembers(e); !p.isActivity(e) {
			continue
		}
		if p.addAny(e, mark); isOfTest {
			p.addOfTest(e)
		}
	}
	p.FailedWrites = unrepeated(p.FailedWrites, events, scope)
	switch {
	case p.Began == known.Began && known.FirstRecord != 0 && known.FirstRecord != math.MaxInt64:
		p.FirstRecord = known.FirstRecord
	case !hadRequests && p.FirstRecord != math.MaxInt64: // earlier records may be missing
		p.FirstRecord = p.Began.At
	}
	return p
}

// lastClear returns the stamp of the last clear or reset in events, or known if that is later.
func lastClear(events iter.Seq[*event.Event], known Stamp) Stamp {
	for e := range events {
		if e.Kind == event.Broker && (e.State == "clear" || e.State == "reset") && stampOf(e).After(known) {
			known = stampOf(e)
		}
	}
	return known
}

// followClears updates p.Cleared.
func (p *Past) followClears(e *event.Event) {
	if e.Kind != event.Broker {
		return
	}
	if e.State == "cleared" {
		p.Cleared[progress.Place{Topic: e.Topic, Partition: e.Partition}] = e.LastOffset + 1
		return
	}
	maps.DeleteFunc(p.Cleared, func(at progress.Place, _ int64) bool { return e.Deletes(at.Topic) })
}

// followMembers updates p.Former.
func (p *Past) followMembers(e *event.Event) {
	switch {
	case e.Kind == event.Fault:
		p.lastFault = stampOf(e)
	case e.Kind == event.Commit:
		p.lastSeen[e.Group] = stampOf(e)
	case e.Kind == event.Group && e.State != "" && !p.scope.Ignores(e.Group):
		p.lastSeen[e.Group] = stampOf(e)
		if p.hasMembers[e.Group] = e.State != "Empty" && e.State != progress.Dead; p.hasMembers[e.Group] {
			delete(p.Former, e.Group)
		}
	case e.Kind == event.Broker && e.State == "reset":
		abandoned := strings.Split(e.Abandoned, " ")
		for group, had := range p.hasMembers {
			// A fault can close all connections of a live member, which has then not been seen since.
			hasDied := slices.Contains(abandoned, group) && p.lastSeen[group].After(p.lastFault)
			if had && !hasDied {
				p.Former[group] = time.Unix(0, e.At)
			}
		}
		clear(p.hasMembers)
	}
}

// addAny records an activity, which can be older than the test.
func (p *Past) addAny(e *event.Event, mark Stamp) {
	at := stampOf(e)
	if at.After(p.Last.Stamp) {
		p.Last = Activity{at, *e}
	}
	if e.Kind == event.Fault && at.After(p.LastHit.Stamp) {
		p.LastHit = Activity{at, *e}
	}
	if isFirst := p.First.IsZero() || p.First.After(at); isFirst && at.After(mark) && !p.Began.After(mark) {
		p.First = Activity{at, *e}
	}
	if e.Kind == event.Group && (e.Action == event.Leave || e.Action == event.Expire) {
		g := p.group(e.Group)
		g.Removed, g.Expired = e.At, e.Action == event.Expire
	}
}

// isActivity reports whether e is part of the work. It must see all events, in their order.
func (p *Past) isActivity(e *event.Event) (is bool) {
	switch e.Kind {
	case event.Fault:
		return p.scope.hasFault(e.Rule, kmsg.Key(e.API), []string{e.Group}, []string{e.Topic})
	case event.Transaction:
		is = p.transactions[e.TransactionalID]
		p.transactions[e.TransactionalID] = is && !strings.HasPrefix(e.State, "Complete")
		p.endOffsets(e)
		return is
	case event.Append, event.Duplicate, event.Group, event.Delivery:
		is = true
	case event.Commit: // a timer repeats the last commit, even in a transaction
		at := groupPlace{e.Group, progress.Place{Topic: e.Topic, Partition: e.Partition}}
		before, known := p.offsets[at]
		is = !known || before != e.Offset
		p.offsets[at] = e.Offset
		if is && e.TransactionalID != "" {
			p.uncommitted[e.TransactionalID] = append(p.uncommitted[e.TransactionalID], at)
		}
	}
	if is = is && p.scope.HasTopic(e.Topic) && !p.scope.Ignores(e.Group); is && e.TransactionalID != "" {
		p.transactions[e.TransactionalID] = true
	}
	return is
}

// endOffsets forgets the offsets of a transaction if e aborts it, so that their next commit is new.
func (p *Past) endOffsets(e *event.Event) {
	if e.State == "PrepareAbort" {
		for _, at := range p.uncommitted[e.TransactionalID] {
			delete(p.offsets, at)
		}
	}
	if e.State == "PrepareAbort" || e.State == "PrepareCommit" {
		delete(p.uncommitted, e.TransactionalID)
	}
}

// addOfTest records an activity of the test.
func (p *Past) addOfTest(e *event.Event) {
	switch e.Kind {
	case event.Append:
		if e.At < p.FirstRecord {
			p.FirstRecord = e.At
			p.FirstTopic = e.Topic
		}
		if !isSend(e) {
			p.Written[progress.Place{Topic: e.Topic, Partition: e.Partition}] = e.LastOffset
			p.addWrite(e)
		}
	case event.Group:
		p.group(e.Group).Changed = e.At
	case event.Fault:
		if e.Member != "" {
			p.group(e.Group).Dismissed = true
		}
	case event.Commit, event.Delivery:
		g, place := p.group(e.Group), progress.Place{Topic: e.Topic, Partition: e.Partition}
		g.Moved[e.Topic] = true
		if e.Kind == event.Commit {
			g.Committed = Activity{stampOf(e), *e}
		}
		if e.Kind == event.Commit && e.TransactionalID == "" && e.Offset >= g.Highest[place].Offset {
			g.Highest[place] = Commit{e.Offset, e.At}
		}
	}
}

func (p *Past) group(name string) *GroupPast {
	if p.Groups[name] == nil {
		p.Groups[name] = &GroupPast{Moved: map[string]bool{}, Highest: map[progress.Place]Commit{}}
	}
	return p.Groups[name]
}

// Of returns what the events show of a group, which may be nothing.
func (p *Past) Of(group string) *GroupPast { return cmp.Or(p.Groups[group], new(GroupPast)) }
