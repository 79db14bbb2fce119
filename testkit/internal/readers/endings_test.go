package readers

import (
	"cmp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/fetching"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/history"
)

// A story is a script with events. It begins with the member a1, which is sent the offsets 0 to 9 on connection 1 at 1.1 s.
type story struct {
	script
	events []*event.Event
}

func newStory() *story {
	s := new(story)
	s.start(1, "a1", 0)
	s.fetch(1, 1.1, 1.2, 0, 10)
	return s
}

func (s *story) first() *fetching.Entry { return &s.Partition(0).Ranges[0] }

func (s *story) event(at float64, kind event.Kind, member string) *event.Event {
	e := new(event.Of(kind))
	e.At, e.Client = nanoseconds(at), "kgo"
	e.Group, e.Member = "a", member
	s.events = append(s.events, e)
	return e
}

func (s *story) remove(at float64, action string) *event.Event {
	e := s.event(at, event.Group, "a1")
	e.Action = action
	return e
}

func (s *story) commit(at float64, member string, offset int64) {
	e := s.event(at, event.Commit, member)
	e.Topic, e.Partition, e.Offset = "orders", 0, offset
}

func (s *story) rejectCommit(at float64) *event.Event {
	e := s.event(at, event.Refused, "a1")
	e.API, e.Code = kmsg.OffsetCommit.Int16(), kerr.UnknownMemberID.Code
	return e
}

func (s *story) rebalance(at float64) {
	e := s.event(at, event.Group, "")
	e.From, e.State = "Stable", "PreparingRebalance"
}

// disconnect closes the connections of a1.
func (s *story) disconnect(at float64) {
	s.first().Closed, s.Partition(0).Assignments[0].Closed = nanoseconds(at), nanoseconds(at)
}

// shutDown is like disconnect, but ends the fetch session first.
func (s *story) shutDown(at float64) {
	s.disconnect(at)
	s.first().SessionEnded = true
}

// resume lets a member begin at offset 0.
func (s *story) resume(at float64, member string, conn int64) {
	s.start(at, member, 0)
	s.fetch(conn, at+0.1, at+0.2, 0, 10)
}

// withoutMember turns a1 into a consumer that uses assign().
func (s *story) withoutMember() { s.Partition(0).Assignments = nil }

func (s *story) history() *history.History {
	var all []event.Event
	for _, e := range s.events {
		all = append(all, *e)
	}
	slices.SortStableFunc(all, func(a, b event.Event) int { return cmp.Compare(a.At, b.At) })
	return history.New(all)
}

// reader returns the group a, as it is at 100 s.
func (s *story) reader() *Reader {
	return Of(&s.TopicHistory, "orders", 0, s.history(), time.Unix(100, 0))[0]
}

func (e Ending) text() string {
	parts := []string{e.Kind.String()}
	if e.Removal != nil {
		parts = append(parts, cmp.Or(e.Removal.Action, "replacement"))
	}
	if e.Rebalance != nil {
		parts = append(parts, "rebalance")
	}
	return strings.Join(parts, ", ")
}

// Each case wants the ending of the first range, and its evidence.
var endings = map[string]struct {
	play func(*story)
	want string
}{
	"nothing happens":                   {func(*story) {}, "running"},
	"it closes only its fetches":        {func(s *story) { s.first().Closed = nanoseconds(5) }, "running"},
	"it leaves and closes":              {func(s *story) { s.remove(7, event.Leave); s.disconnect(7.1) }, "clean stop, leave"},
	"it has only just left":             {func(s *story) { s.remove(99.5, event.Leave) }, "clean stop, leave"},
	"it leaves and stays":               {func(s *story) { s.remove(7, event.Leave) }, "too slow, leave"},
	"it leaves and closes 2 s later":    {func(s *story) { s.remove(7, event.Leave); s.disconnect(9) }, "too slow, leave"},
	"it leaves just after its start":    {func(s *story) { s.remove(1.5, event.Leave) }, "clean stop, leave"},
	"it commits, leaves and stays":      {func(s *story) { s.commit(6.9, "a1", 3); s.remove(7, event.Leave) }, "clean stop, leave"},
	"it has committed long before":      {func(s *story) { s.commit(2, "a1", 3); s.remove(7, event.Leave) }, "too slow, leave"},
	"another member has just committed": {func(s *story) { s.commit(6.9, "a2", 3); s.remove(7, event.Leave) }, "too slow, leave"},
	"a rule removes it": {func(s *story) {
		s.remove(7, event.Leave)
		s.event(7.01, event.Fault, "a1").Code = kerr.UnknownMemberID.Code
	}, "dismissed, leave"},
	"a timer repeats its offset": {func(s *story) {
		s.commit(2, "a1", 3)
		s.commit(6.9, "a1", 3)
		s.remove(7, event.Leave)
	}, "too slow, leave"},
	"it reports a poll timeout": {func(s *story) {
		s.commit(6.9, "a1", 3)
		s.remove(7, event.Leave).ClientReason = "consumer poll timeout has expired."
		s.disconnect(7.1)
	}, "too slow, leave"},
	"it leaves and joins again at once": {func(s *story) {
		s.remove(7, event.Leave)
		s.resume(7.1, "a2", 1)
		s.disconnect(7.5)
	}, "too slow, leave"},
	"it leaves and commits later": {func(s *story) {
		s.remove(7, event.Leave)
		s.first().Closed = nanoseconds(7)
		s.rejectCommit(9)
	}, "too slow, leave"},
	"it leaves, forgets its id, and commits later": {func(s *story) {
		s.remove(7, event.Leave).Generation = 1
		s.first().Closed = nanoseconds(7)
		e := s.rejectCommit(9)
		e.Member, e.Generation = "", 1
	}, "too slow, leave"},
	"a tool commits after it has left": {func(s *story) {
		s.remove(7, event.Leave).Generation = 1
		s.disconnect(7)
		s.rejectCommit(9).Member = ""
	}, "clean stop, leave"},
	"its last commit crosses its leave": {func(s *story) {
		s.remove(7, event.Leave)
		s.rejectCommit(7.01)
		s.disconnect(7.1)
	}, "clean stop, leave"},

	"it is killed":                   {func(s *story) { s.disconnect(5) }, "disconnected"},
	"it is killed and expires":       {func(s *story) { s.disconnect(5); s.remove(50, event.Expire) }, "disconnected, expire"},
	"it is closed without leaving":   {func(s *story) { s.shutDown(5) }, "clean stop"},
	"it is closed and expires":       {func(s *story) { s.shutDown(5); s.remove(50, event.Expire) }, "clean stop, expire"},
	"it expires while connected":     {func(s *story) { s.remove(50, event.Expire) }, "timed out, expire"},
	"it expires and is closed later": {func(s *story) { s.remove(50, event.Expire); s.shutDown(60) }, "timed out, expire"},
	"it expires without its fetches": {func(s *story) { s.first().Closed = nanoseconds(5); s.remove(50, event.Expire) }, "timed out, expire"},

	"a static member is killed": {func(s *story) {
		s.disconnect(5)
		s.event(7, event.Group, "a2").Replaces = "a1"
		s.resume(7.1, "a2", 2)
	}, "disconnected, replacement"},
	"a static member is closed": {func(s *story) {
		s.shutDown(5)
		s.event(7, event.Group, "a2").Replaces = "a1"
		s.resume(7.1, "a2", 2)
	}, "clean stop, replacement"},
	"a static member is fenced": {func(s *story) {
		s.event(7, event.Group, "a2").Replaces = "a1"
		s.resume(7.1, "a2", 2)
	}, "replaced, replacement"},

	"another member gets the partition": {func(s *story) { s.rebalance(6); s.resume(7, "a2", 2) }, "rebalanced, rebalance"},
	"it gets the partition anew":        {func(s *story) { s.rebalance(6); s.resume(7, "a1", 1) }, "rebalanced, rebalance"},
	"it leaves after the rebalance": {func(s *story) {
		s.rebalance(6)
		s.resume(7, "a2", 2)
		s.remove(20, event.Leave)
	}, "rebalanced, rebalance"},
	"the events of the hand-over are gone": {func(s *story) { s.resume(7, "a2", 2) }, "replaced"},

	"it seeks": {func(s *story) { s.fetch(1, 5, 6, 3, 10) }, "sought"},
	"it seeks on a new connection": {func(s *story) {
		s.first().Closed = nanoseconds(5)
		s.fetch(2, 5, 6, 3, 10)
	}, "sought"},
	"it misses a response": {func(s *story) {
		s.first().Closed, s.first().Position = nanoseconds(5), 3
		s.fetch(2, 5, 6, 3, 10)
	}, "refetched"},
	"it continues on a new connection, and leaves": {func(s *story) {
		s.first().Closed = nanoseconds(5)
		s.fetch(2, 5, 6, 10, 12)
		s.remove(20, event.Leave)
	}, "too slow, leave"},

	"it uses assign(), and seeks":     {func(s *story) { s.withoutMember(); s.fetch(1, 5, 6, 3, 10) }, "sought"},
	"it uses assign(), and is killed": {func(s *story) { s.disconnect(5); s.withoutMember() }, "disconnected"},
	"it uses assign(), and is closed": {func(s *story) { s.shutDown(5); s.withoutMember() }, "clean stop"},
}

func TestEndings(t *testing.T) {
	for name, c := range endings {
		s := newStory()
		c.play(s)
		if got := s.reader().Ranges[0].Ending.text(); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestARepeatHasTheLastEndingBeforeIt(t *testing.T) {
	s := newStory()
	s.fetch(1, 5, 6, 3, 10).Closed = nanoseconds(8)
	s.disconnect(8)
	s.remove(50, event.Expire)
	s.resume(51, "a2", 2)
	var got []string
	for _, f := range s.reader().Repeats() {
		got = append(got, f.Ending().text())
	}
	if want := []string{"sought", "disconnected, expire"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestEndingsFromTheEventsAlone(t *testing.T) {
	for name, want := range map[string]EndingKind{
		"it leaves and stays":               CleanStop,
		"it reports a poll timeout":         TooSlow,
		"it leaves and commits later":       TooSlow,
		"its last commit crosses its leave": CleanStop,
		"it is killed and expires":          TimedOut,
		"a rule removes it":                 Dismissed,
	} {
		s := newStory()
		endings[name].play(s)
		h := s.history()
		if got := EndingOf(h, h.Group("a").Removals[0]).Kind; got != want {
			t.Errorf("%s: got %v, want %v", name, got, want)
		}
	}
}
