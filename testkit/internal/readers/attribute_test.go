package readers

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/oncelog/oncelog/internal/fetching"
	"github.com/oncelog/oncelog/testkit/internal/history"
)

// A script builds the history of a partition whose clients all have one id. Times are in seconds. The first letter of a member
// names its group.
type script struct{ fetching.TopicHistory }

func nanoseconds(seconds float64) int64 { return int64(seconds * float64(time.Second)) }

// add appends a request of a member to a list of the history.
func add(list *[]fetching.Entry, at float64, member string, offset int64) *fetching.Entry {
	e := fetching.Entry{Client: "kgo", Group: strings.TrimRight(member, "12"), Member: member, First: offset, End: offset}
	e.Began.At, e.Last.At = nanoseconds(at), nanoseconds(at)
	*list = append(*list, e)
	return &(*list)[len(*list)-1]
}

func (s *script) assign(at float64, member string) { add(&s.Partition(0).Assignments, at, member, -1) }

// start assigns the partition, and looks up the group's offset.
func (s *script) start(at float64, member string, offset int64) {
	s.assign(at, member)
	add(&s.Partition(0).Lookups, at+0.01, member, offset).Member = ""
}

// fetch adds a range, whose records were sent between from and to.
func (s *script) fetch(conn int64, from, to float64, first, end int64) *fetching.Entry {
	e := add(&s.Partition(0).Ranges, from, "", first)
	e.Conn, e.Last.At = conn, nanoseconds(to)
	e.End, e.Position = end, end
	e.Spans = append(e.Spans, e.SentAt(first))
	return e
}

// twoGroups lets a1 and b1 read up to offset 10 on the connections 1 and 2, which they close at 10 s.
func (s *script) twoGroups() {
	s.start(1, "a1", 0)
	s.fetch(1, 1.1, 9, 0, 10).Closed = nanoseconds(10)
	s.start(3, "b1", 0)
	s.fetch(2, 3.1, 9, 0, 10).Closed = nanoseconds(10)
}

// Each case wants the ranges from 10 s on, with their member or possible groups, their offsets, and their lookup.
var attributions = map[string]struct {
	play func(*script)
	want string
}{
	"two reconnect at one offset": {func(s *script) {
		s.twoGroups()
		s.fetch(3, 10, 12, 10, 14)
	}, "a|b 10-14"},
	"one seeks while the other is shut down": {func(s *script) {
		s.twoGroups()
		s.Partition(0).Ranges[0].End, s.Partition(0).Ranges[0].Position = 12, 12
		s.Partition(0).Ranges[1].SessionEnded = true
		s.fetch(3, 10, 12, 10, 14)
	}, "a1 10-14"},
	"one seeks while the other keeps its partition in a rebalance": {func(s *script) {
		s.twoGroups()
		s.assign(9.5, "b1")
		s.fetch(3, 10, 12, 8, 14)
	}, "a|b 8-14"},
	"one reconnects while the other keeps its connection in a rebalance": {func(s *script) {
		s.twoGroups()
		s.Partition(0).Ranges[1].Closed = 0
		s.assign(9.5, "b1")
		s.fetch(3, 10, 12, 10, 14)
	}, "a1 10-14"},
	"a doubtful connection seeks while a third group starts": {func(s *script) {
		s.twoGroups()
		s.fetch(3, 10, 12, 10, 14)
		s.start(13, "c1", 12)
		s.fetch(3, 13.1, 15, 12, 16)
	}, "a|b 10-14, a|b|c 12-16"},
	"only a commit shows the group": {func(s *script) {
		s.twoGroups()
		s.start(9.9, "a2", 10)
		s.fetch(3, 10, 12, 10, 14)
		add(&s.Partition(0).Commits, 13, "a2", 14)
	}, "a2 10-14 @10"},
	"a commit shows the group of the whole connection": {func(s *script) {
		s.twoGroups()
		s.fetch(3, 10, 12, 10, 14)
		s.fetch(3, 13, 15, 5, 20)
		add(&s.Partition(0).Commits, 16, "b1", 20)
	}, "b1 10-14, b1 5-20"},
	"a commit of the unchanged offset shows nothing": {func(s *script) {
		s.twoGroups()
		s.fetch(3, 10, 22, 10, 14)
		s.start(20, "c1", 12)
		add(&s.Partition(0).Commits, 21, "c1", 12)
	}, "a|b 10-14"},
	"one begins with a seek before the other has looked up its offset": {func(s *script) {
		s.start(9.9, "a1", 20)
		s.start(10, "b1", 20)
		s.fetch(1, 10.005, 12, 13, 30)
	}, "a|b 13-30"},
	"a member gets the partition back where it had stopped": {func(s *script) {
		s.start(10, "a1", 0)
		s.fetch(1, 10.1, 30, 0, 20)
		s.start(15, "a2", 9)
		s.fetch(2, 15.1, 16, 9, 12)
		s.start(20, "a1", 10)
	}, "a1 0-10 @0, a2 9-12 @9, a1 10-20 @10"},
	"a member goes on fetching after it has lost the partition": {func(s *script) {
		s.start(10, "a1", 0)
		s.fetch(1, 10.1, 30, 0, 20).Spans[0].To = nanoseconds(18)
		s.start(15, "a2", 9)
		s.fetch(2, 15.1, 16, 9, 12)
		s.start(20, "a1", 10)
	}, "a1 0-20 @0, a2 9-12 @9"},
}

func TestGroupsWithOneClientID(t *testing.T) {
	for name, c := range attributions {
		var s script
		c.play(&s)
		var got []string
		for _, reader := range Of(&s.TopicHistory, "orders", 0, history.New(nil), time.Time{}) {
			for _, r := range reader.Ranges {
				text := fmt.Sprintf("%s%s %d-%d", r.Member, strings.Join(r.Candidates, "|"), r.First, r.End)
				if r.LookedUp {
					text += fmt.Sprint(" @", r.GroupOffset)
				}
				if r.Began.At >= nanoseconds(10) {
					got = append(got, text)
				}
			}
		}
		if got := strings.Join(got, ", "); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
