package fetching

import (
	"cmp"
	"sync/atomic"
	"time"
)

// A Stamp is a point in time. The zero value is earlier than all others.
type Stamp struct {
	At       int64 // Unix time in nanoseconds
	Sequence int64 // orders equal times, which coarse and virtual clocks produce
}

var sequence atomic.Int64

// Now returns the current time, with a sequence number that orders equal times.
func Now() Stamp { return Stamp{time.Now().UnixNano(), sequence.Add(1)} }

// Compare returns -1, 0 or 1 if s is before, equal to or after o.
func (s Stamp) Compare(o Stamp) int {
	return cmp.Or(cmp.Compare(s.At, o.At), cmp.Compare(s.Sequence, o.Sequence))
}

// After reports whether s is later than o.
func (s Stamp) After(o Stamp) bool { return s.Compare(o) > 0 }

func (s Stamp) shifted(by int64) Stamp {
	if s.At != 0 {
		s.At += by
	}
	return s
}

// A Partition identifies one partition of a topic.
type Partition struct {
	Topic string
	Index int32
}

// AnyIndex in a Claim stands for all partitions of the topic: the group is rebalancing, and the member may fetch any of them.
const AnyIndex = -1

// A Claim is a member of a group, with the partitions that it may fetch.
type Claim struct {
	Group, Member, Client string
	Share                 bool  // of a share group
	Gone                  bool  // its connection to the coordinator is closed
	Joined                Stamp // zero if it joined under an earlier coordinator
	Partitions            []Partition
	Session               Session `json:"-"` // set only among the claims of one group
}

// A Stream summarizes the fetches of one partition on one connection.
type Stream struct {
	Partition
	TopicID       [16]byte
	Client        string
	Group, Member string // only ShareFetch names them
	Began, Last   Stamp  // its first and its latest fetch from a valid offset; Last is zero if the latest fetch failed
	Until         Stamp  // when the long poll of the latest fetch ends at the latest
	Deleted       bool   // its topic no longer exists
}

// A View holds the streams and group members of a set of client ids, on one broker or in the whole cluster.
type View struct {
	Now     Stamp
	Streams []Stream
	Claims  []Claim
	Changed map[string]Stamp // when a member with this client id last joined, left, or gained or lost partitions

	Survivors []string // the client ids of the members from before the last reset that have not left
	Balances  []Balance
}

// Merge adds to v the fetches and group members that another broker reports, given the local times at which its report
// was requested and received. If that broker's clock differs from the local one by more than this round trip, its times
// are converted.
func (v *View) Merge(other View, requested, received Stamp) {
	by := int64(0)
	if other.Now.At < requested.At || other.Now.At > received.At {
		by = requested.At + (received.At-requested.At)/2 - other.Now.At
	}
	for _, s := range other.Streams {
		s.Began, s.Last = s.Began.shifted(by), s.Last.shifted(by)
		s.Until = s.Until.shifted(by)
		v.Streams = append(v.Streams, s)
	}
	for _, c := range other.Claims {
		c.Joined = c.Joined.shifted(by)
		v.Claims = append(v.Claims, c)
	}
	v.Survivors = append(v.Survivors, other.Survivors...)
	v.Balances = append(v.Balances, other.Balances...)
	if v.Changed == nil {
		v.Changed = map[string]Stamp{}
	}
	for client, at := range other.Changed {
		if at = at.shifted(by); at.After(v.Changed[client]) {
			v.Changed[client] = at
		}
	}
}
