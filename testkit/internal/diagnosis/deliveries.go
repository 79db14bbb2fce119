package diagnosis

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"github.com/oncelog/oncelog/internal/fetching"
	"github.com/oncelog/oncelog/testkit/internal/progress"
	"github.com/oncelog/oncelog/testkit/internal/readers"
	"github.com/oncelog/oncelog/testkit/logread"
)

// readFetches adds the history of fetches of the topics to x.fetches.
func (x *Examiner) readFetches(ctx context.Context, topics []string) {
	topics = slices.DeleteFunc(slices.Clone(topics), func(topic string) bool {
		_, read := x.fetches[topic]
		return read
	})
	if len(topics) == 0 {
		return
	}
	ctx, cancel := withExtraTime(ctx)
	defer cancel()
	now := time.Now()
	histories, err := logread.FetchHistories(ctx, x.client, topics...) // without them, the rules claim nothing about deliveries
	for _, topic := range topics {
		x.fetches[topic], x.readAt[topic] = histories[topic], now
		if h := histories[topic]; h == nil || h.Since == math.MaxInt64 { // the part of a broker is missing
			x.failed[topic] = ctx.Err()
		}
		if err != nil && (!x.history.IsEmpty() || progress.IsTransient(err)) { // a broker with events also has the history
			x.failed[topic] = err
		}
	}
}

// readersOf returns the readers of a partition whose history of fetches was read. It computes them only once.
func (x *Examiner) readersOf(p progress.Place) []*readers.Reader {
	all, known := x.readers[p]
	if !known {
		all = readers.Of(x.fetches[p.Topic], p.Topic, p.Partition, x.history, x.readAt[p.Topic])
		x.readers[p] = all
	}
	return all
}

// assigneesOf returns the existing groups that were assigned a partition of f.topics, sorted.
func (x *Examiner) assigneesOf(ctx context.Context, f *facts) (groups []string) {
	x.readFetches(ctx, f.topics)
	for _, topic := range f.topics {
		if x.fetches[topic] == nil {
			continue
		}
		for _, p := range x.fetches[topic].Partitions {
			for _, a := range p.Assignments {
				groups = append(groups, a.Group)
			}
		}
	}
	slices.Sort(groups)
	return slices.DeleteFunc(slices.Compact(groups), func(group string) bool { return !slices.Contains(f.groups, group) })
}

// deliveries holds what a group was sent of one partition.
type deliveries struct {
	ranges   []*readers.Range // oldest first, since the group last lost its offset
	complete bool             // the group has no other ranges
	// possible holds the ranges that may be its own, or those of another group with its client id. It is empty unless the history is complete.
	possible []*readers.Range
	lookup   *fetching.Entry // its first lookup of the committed offset; set only if possible is not empty
	// attempts holds ranges, and those of possible whose records the other groups had committed before. No text says that the group was
	// sent the latter.
	attempts []*readers.Range
	// repeats holds the newest ranges, if several began at one offset and were sent record, the first that counts from there on.
	repeats []*readers.Range
	record  int64
	// lacksRepeats is true if these ranges have overflowed the history, which may have had earlier ones.
	lacksRepeats bool

	earlierGroups []string        // were sent its first record, and had ended by then
	clients       map[string]bool // the ids of all clients that have fetched the partition, in any group or none
}

func (x *Examiner) addDeliveries(ctx context.Context, f *facts, r *progress.Reading) (err error) {
	x.readFetches(ctx, f.topics)
	f.deliveries = map[progress.Place]deliveries{}
	for p := range f.ends {
		fetches := x.fetches[p.Topic]
		if f.unfetched = cmp.Or(f.unfetched, x.failed[p.Topic]); fetches == nil {
			continue
		}
		entries := fetches.Partition(p.Partition)
		for _, a := range entries.Assignments {
			if a.Group == f.name {
				f.assignments = append(f.assignments, a)
			}
		}
		f.advanced = max(f.advanced, f.advanceAfterEvents(p, entries.Commits))
		lookups := f.consumerLookups(entries)
		lost := f.offsetLostBy(p, lookups, entries.Commits)
		d := f.deliveriesOf(p, x.readersOf(p), fetches.Missing == "", lost)
		if d.attempts = d.ranges; len(d.possible) > 0 {
			d.attempts = x.attemptsOf(p, f.name, d.ranges, lost)
			d.lookup = firstLookup(lookups, f.name, lost)
		}
		if repeats := sameStart(d.attempts); len(repeats) >= minFailures && slices.Contains(f.Unread, p) {
			if d.record, err = r.FirstRecord(ctx, p, repeats[0].First); err != nil {
				return err
			}
			d.repeats, d.lacksRepeats = readers.Containing(repeats, d.record), hasOverflowed(repeats[0], entries.Ranges, fetches.Since)
		}
		f.deliveries[p] = d
	}
	return nil
}

// hasOverflowed reports whether the history has dropped entries since the range first began, and no longer shows how its client came to
// that offset. all holds the ranges of the partition, which are complete from the time since on.
func hasOverflowed(first *readers.Range, all []fetching.Entry, since int64) bool {
	leadsThere := func(e fetching.Entry) bool { return e.Client == first.Client && e.First < first.First }
	return since >= first.Began.At && !slices.ContainsFunc(all, leadsThere)
}

// attemptsOf returns the value of deliveries.attempts from the time lost on. known holds the ranges that are certainly the group's.
func (x *Examiner) attemptsOf(p progress.Place, group string, known []*readers.Range, lost int64) []*readers.Range {
	assumed := readers.Assuming(group, x.fetches[p.Topic], p.Topic, p.Partition, x.history, x.readAt[p.Topic])
	if assumed = usedSince(assumed, lost); len(assumed) > len(known) {
		return assumed
	}
	return known
}

// firstLookup returns the first lookup of a group's committed offset in a partition from the given time on, or nil.
func firstLookup(lookups []fetching.Entry, group string, from int64) *fetching.Entry {
	if i := slices.IndexFunc(lookups, func(e fetching.Entry) bool { return e.Group == group && e.Began.At >= from }); i >= 0 {
		return &lookups[i]
	}
	return nil
}

// isAssumed reports whether d.attempts has ranges that are not known to be the group's.
func (d deliveries) isAssumed() bool { return len(d.attempts) > len(d.ranges) }

// deliveriesOf picks the group's ranges from all readers of p, from the time lost on. complete is false if the history lacks entries.
func (f *facts) deliveriesOf(p progress.Place, all []*readers.Reader, complete bool, lost int64) deliveries {
	d, owner := deliveries{complete: complete, clients: map[string]bool{}}, f.Owner(p)
	var unattributed []*readers.Range
	for _, reader := range all {
		for _, r := range reader.Ranges {
			d.clients[r.Client] = true
		}
		if reader.Group == f.name {
			possible := usedSince(reader.Possible, lost)
			d.ranges, d.complete = usedSince(reader.Ranges, lost), complete && len(possible) == 0
			if complete {
				d.possible = possible
			}
		} else if reader.Group == "" && owner != nil && reader.Client == owner.Client {
			unattributed = usedSince(reader.Ranges, lost)
		}
	}
	// A fast loop overflows the history, and so evicts the assignment that links its fetches to the group. They are still
	// recognized by the owner's client id together with the group's offset.
	if repeats := sameStart(unattributed); !complete && len(repeats) > len(d.ranges) && repeats[0].First == f.committed[p] {
		d.ranges = repeats
	}
	if len(d.ranges) > 0 {
		d.earlierGroups = earlierGroups(all, d.ranges[0])
	}
	return d
}

// noticeTime is how long a busy broker can take to notice that a connection was closed.
const noticeTime = 250 * time.Millisecond

// ended holds when the members of a group closed their last connection, and when the group was last sent a record, in Unix
// nanoseconds. It is zero unless the group has members, and all of them are known to be gone.
type ended struct{ closed, sent int64 }

func (f *facts) ended() (e ended) {
	if slices.ContainsFunc(f.Members, func(m progress.Member) bool { return !f.sessions[m.ID].Closed }) {
		return ended{}
	}
	for _, a := range f.assignments {
		if slices.ContainsFunc(f.Members, func(m progress.Member) bool { return m.ID == a.Member }) {
			e.closed = max(e.closed, a.Closed)
		}
	}
	for _, d := range f.deliveries {
		for _, r := range d.ranges {
			if r.End > r.First {
				e.sent = max(e.sent, r.SentAt(r.End-1).To)
			}
		}
	}
	return e
}

// HadEndedBy reports whether all members had closed their connections by the time t, without leaving. A killed member stays in its
// group until its session expires.
func (d *Diagnosis) HadEndedBy(t time.Time) bool {
	return d.ended.closed != 0 && time.Unix(0, d.ended.closed).Before(t.Add(noticeTime)) && time.Unix(0, d.ended.sent).Before(t)
}
