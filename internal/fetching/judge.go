package fetching

import (
	"slices"
	"time"
)

// A Verdict states whether a member fetches a partition.
type Verdict string

// The verdicts.
const (
	Fetches Verdict = "fetches"
	Silent  Verdict = "silent"  // no connection with its client id has fetched the partition since the assignment
	Unclear Verdict = "unclear" // the connections that fetch the partition may belong to other consumers with its client id
	Polling Verdict = "polling" // a long poll that began before the assignment may still wait; the next fetch decides
)

const (
	// closeTime is longer than the broker needs to notice that a connection was closed during a long poll. Until then, a
	// client that has reconnected has two streams.
	closeTime = 250 * time.Millisecond
	// pauseTime is longer than the pause between two fetches of a consumer that receives nothing.
	pauseTime = time.Second
)

// Evidence is a View, indexed by client id and partition.
type Evidence struct {
	now     Stamp
	changed map[string]Stamp
	streams map[evidenceKey][]Stream
	claims  map[evidenceKey][]*Claim // of consumer groups, and only of members that are connected
	former  map[evidenceKey]bool     // an open connection has fetched a deleted partition of this name

	survivors []string
	unfetched map[evidenceKey]int // the sums of the balances
}

type evidenceKey struct {
	client string
	Partition
}

// NewEvidence indexes v, the fetches and group members of a whole cluster, by client id and partition, so that fetches
// can be attributed to members.
func NewEvidence(v View) *Evidence {
	e := &Evidence{
		now: v.Now, changed: v.Changed, streams: map[evidenceKey][]Stream{}, claims: map[evidenceKey][]*Claim{},
		former: map[evidenceKey]bool{}, survivors: v.Survivors, unfetched: map[evidenceKey]int{},
	}
	for _, b := range v.Balances {
		e.unfetched[evidenceKey{b.Client, b.Partition}] += b.Unfetched
	}
	for _, s := range v.Streams {
		key := evidenceKey{s.Client, s.Partition}
		if s.Deleted {
			e.former[key] = true
		} else {
			e.streams[key] = append(e.streams[key], s)
		}
	}
	for i := range v.Claims {
		c := &v.Claims[i]
		if c.Share || c.Gone {
			continue
		}
		for _, p := range c.Partitions {
			key := evidenceKey{c.Client, p}
			e.claims[key] = append(e.claims[key], c)
		}
	}
	return e
}

// HasFetches reports whether one of the clients has fetched an existing partition on a connection that is still open.
func (e *Evidence) HasFetches() bool { return len(e.streams) > 0 }

// Judge decides whether a group member fetches a partition. It returns Fetches, Silent (it does not), Polling (a long
// poll from before the assignment still waits) or Unclear.
//
// A Fetch request names no member, only a client id, which many consumers share. So a member fetches only if the other
// members with its client id, in all groups, cannot account for all connections that fetch the partition.
func (e *Evidence) Judge(member Claim, p Partition) Verdict {
	streams := e.streams[evidenceKey{member.Client, p}]
	if member.Share {
		if slices.ContainsFunc(streams, func(s Stream) bool { return s.Group == member.Group && s.Member == member.Member }) {
			return Fetches
		}
		return Silent
	}
	var rivals, began []Stamp
	rebalancing := e.claims[evidenceKey{member.Client, Partition{p.Topic, AnyIndex}}]
	for _, c := range slices.Concat(e.claims[evidenceKey{member.Client, p}], rebalancing) {
		if c.Group != member.Group || c.Member != member.Member {
			rivals = append(rivals, c.Joined)
		}
	}
	polling := false
	for _, s := range streams {
		switch {
		case s.Group != "":
		case !s.Last.After(e.changed[member.Client]):
			polling = polling || s.Until.After(e.now)
		case len(rivals) == 0 || e.now.At-s.Began.At >= int64(closeTime):
			began = append(began, s.Began)
		}
	}
	switch {
	case len(began) > len(rivals) && matches(append(slices.Clone(rivals), member.Joined), began) > matches(rivals, began):
		return Fetches
	case polling:
		return Polling
	case len(began) > 0:
		return Unclear
	}
	return Silent
}

// matches returns how many members, given their join times, can each be paired with a distinct fetching connection that
// began to fetch after they joined. It sorts its arguments.
func matches(joined, began []Stamp) (count int) {
	slices.SortFunc(joined, Stamp.Compare)
	slices.SortFunc(began, Stamp.Compare)
	for _, at := range began {
		if count < len(joined) && at.After(joined[count]) {
			count++
		}
	}
	return count
}

// IsNewReader reports whether a fetch cannot be continuing from a partition that a cluster reset has deleted: its
// connection is new since the reset, and no other connection with its client id has fetched that partition. A client
// that follows a partition to a new leader keeps its old connection. Also, each former member with this client id and
// partition must have fetched before the reset.
func (e *Evidence) IsNewReader(f *Fetch, p Partition) bool {
	key := evidenceKey{f.Client, p}
	return f.New && !e.former[key] && e.unfetched[key] <= 0
}

// MayRelease reports whether a partition that is withheld from a fetch after a cluster reset may be served: no group
// member with the client id has outlived the reset, or the partition is assigned to as many members with this id as
// there are connections that fetch it. A member that has joined since the fetch arrived does not count: the fetch still
// has its old offset.
func (e *Evidence) MayRelease(f *Fetch, p Partition) bool {
	client := f.Client
	if !slices.Contains(e.survivors, client) {
		return true
	}
	active := 0
	for _, s := range e.streams[evidenceKey{client, p}] {
		if s.Group == "" && s.Until.shifted(int64(pauseTime)).After(e.now) {
			active++
		}
	}
	rejoined := 0
	for _, c := range e.claims[evidenceKey{client, p}] {
		if f.at.After(c.Joined) {
			rejoined++
		}
	}
	return rejoined >= max(active, 1)
}
