package account

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/internal/checkers"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/history"
	"github.com/oncelog/oncelog/testkit/internal/readers"
)

// A reading holds what a group, or a client without a known group, has done in the period.
type reading struct {
	span          // of deliveries and commits
	group, client string
	topics        map[string]*deliveries
	ranges        []*readers.Range // those that were in use
	idle          int64            // the time of its last fetch or change without a delivery

	// Only a group has the fields below.
	commits                [][]*history.Commit // of each partition
	failed                 failures            // of commits
	endings                []string            // of its members
	acknowledged           tally               // records of a share group, by the values of acknowledgments
	mayLackAcknowledgments bool
}

func (r *reading) isShareGroup() bool {
	isShared := func(one *readers.Range) bool { return one.Share }
	return r.group != "" && (len(r.acknowledged.names) > 0 || slices.ContainsFunc(r.ranges, isShared))
}

// mayBeOnlyMembers reports whether each fetch of a client without a known group may belong to a group. That holds if it has none.
func (r *reading) mayBeOnlyMembers() bool {
	return !slices.ContainsFunc(r.ranges, func(one *readers.Range) bool { return len(one.Candidates) < 2 })
}

// deliveries counts the offsets of one topic that a reader was sent.
type deliveries struct {
	count, again, aborted int64
	skipped               int64 // those of the aborted ones that were fetched with read_committed
	start                 int64 // the first offset, if the topic has one partition
	mayBeMore             bool
	mayHaveGaps           bool // some offsets may hold no record
}

// activeReaders returns the facts of the selected groups and clients that have done anything in the period.
func (p *period) activeReaders() (active []*reading) {
	all := p.readings()
	for _, key := range slices.SortedFunc(maps.Keys(all), func(a, b [2]string) int { return slices.Compare(a[:], b[:]) }) {
		r := all[key]
		if r.group != "" {
			p.addAcknowledgments(r)
		}
		if r.group != "" && !r.isShareGroup() {
			p.addCommits(r)
		}
		if r.first == 0 && (r.idle == 0 || r.group == "" && (r.mayBeOnlyMembers() || p.mayBeEarlierMember(r, all))) {
			continue
		}
		if r.group != "" {
			p.addEndings(r)
			p.addUnattributed(r, all)
		}
		active = append(active, r)
	}
	return active
}

// mayBeEarlierMember reports whether a client without a known group may be a member whose assignment is older than the
// history of fetches, as after a restart of its broker: a group in all has used its client id.
func (p *period) mayBeEarlierMember(r *reading, all map[[2]string]*reading) bool {
	for name := range r.topics {
		if fetches := p.Sources.Topics[name].Fetches; fetches != nil && fetches.Missing == "" {
			return false
		}
	}
	for _, other := range all {
		hasClient := func(one *readers.Range) bool { return one.Client == r.client }
		if other.group != "" && slices.ContainsFunc(other.ranges, hasClient) {
			return true
		}
	}
	return false
}

// addUnattributed marks the topics whose records the group r may have been sent although no range shows it: a client with the id
// of a member has fetched them, and the history of fetches may have lost the assignment, as after a restart of its broker.
func (p *period) addUnattributed(r *reading, all map[[2]string]*reading) {
	for _, other := range all {
		if other.group != "" || !p.hasClient(r.group, other.client) {
			continue
		}
		for name, d := range other.topics {
			own := cmp.Or(r.topics[name], new(deliveries))
			if d.count > 0 && own.count == 0 && p.Sources.Topics[name].Fetches.Missing != "" {
				own.mayBeMore, r.topics[name] = true, own
			}
		}
	}
}

// hasClient reports whether a client with this id has changed a group, or committed for it.
func (p *period) hasClient(group, client string) bool {
	g := p.History.Group(group)
	for _, commits := range g.Commits {
		if slices.ContainsFunc(commits, func(c *history.Commit) bool { return c.Client == client }) {
			return true
		}
	}
	return slices.ContainsFunc(g.Changes, func(e *history.Event) bool { return e.Client == client })
}

// omitsReader reports whether the scope omits the group of r or, for a client of oncelog's checks without a group, all its topics.
func (p *period) omitsReader(r *reading) bool {
	if r.group != "" {
		return p.omits(r.group)
	}
	isShown := func(topic string) bool { return !p.omits(topic) }
	return checkers.OfClient(r.client) != "" && !slices.ContainsFunc(slices.Collect(maps.Keys(r.topics)), isShown)
}

// readerLines returns a line for each reader that the scope does not omit.
func (p *period) readerLines(all []*reading) (lines []Line) {
	for _, r := range all {
		if p.omitsReader(r) {
			continue
		}
		subject, done := groupSubject(r.group), ""
		switch {
		case r.isShareGroup():
			done = r.acknowledgmentsText()
		case r.group != "":
			done = p.commitsText(r)
		case r.client != "":
			subject = "client " + r.client
		default:
			subject = "a client"
		}
		clauses := withoutEmpty(list(withoutEmpty(p.sentText(r), done, p.membersText(r))), r.stepBackText())
		text := strings.Join(append(clauses, r.failed.phrases("commit", p.hasChanges)...), "; ")
		lines = append(lines, Line{AboutReader, subject, text, span{cmp.Or(r.first, r.idle), cmp.Or(r.last, r.idle), r.oldest}})
	}
	return lines
}

// readings returns the selected readers, by group and client id. Some may have done nothing in the period.
func (p *period) readings() map[[2]string]*reading {
	all := map[[2]string]*reading{}
	of := func(group, client string) *reading {
		key := [2]string{group, client}
		all[key] = cmp.Or(all[key], &reading{group: group, client: client, topics: map[string]*deliveries{}})
		return all[key]
	}
	for name := range p.partitions {
		topic := cmp.Or(p.Sources.Topics[name], new(Topic))
		for partition, found := range topic.Readers {
			for _, reader := range found {
				if p.Group == "" || reader.Group == p.Group {
					p.addReader(of(reader.Group, reader.Client), history.PartitionID{Topic: name, Partition: partition}, reader)
				}
			}
		}
	}
	for _, group := range p.History.GroupNames() {
		if p.Group != "" && group != p.Group {
			continue
		}
		r := of(group, "")
		// A member of an earlier time can expire now.
		isJoined := slices.ContainsFunc(p.Members[group], func(m Member) bool { return m.IsJoining }) // its events name no client yet
		isOwn := func(e *history.Event) bool { return (e.Client != "" || isJoined) && e.Action != event.Expire }
		mayBeSelected := len(p.Scope.Topics) == 0 || len(r.topics) > 0 || p.Group != ""
		if e := history.Last(inPeriod(p, p.History.Group(group).Changes), isOwn); e != nil && mayBeSelected {
			r.idle = max(r.idle, e.At)
		}
	}
	return all
}

// addReader adds what reader was sent of a partition.
func (p *period) addReader(r *reading, id history.PartitionID, reader *readers.Reader) {
	topic, one := p.Sources.Topics[id.Topic], p.part(id)
	d := cmp.Or(r.topics[id.Topic], new(deliveries))
	r.topics[id.Topic] = d
	isUsed := func(one *readers.Range) bool {
		return one.Last.At >= p.from || one.Member != "" && one.Closed == 0 && one.Ending.Kind == readers.Running
	}
	mayHaveSent := func(one *readers.Range) bool { return isUsed(one) && one.End > one.First }
	d.mayBeMore = d.mayBeMore || !p.hasFetches(reader.Group, id.Topic) || slices.ContainsFunc(reader.Possible, mayHaveSent)
	// Groups with one client id each get the same records, which is no repeat.
	mayShareRanges := func(other *readers.Reader) bool { return len(other.Possible) > 0 }
	mayBeSeveralGroups := reader.Group == "" && slices.ContainsFunc(topic.Readers[id.Partition], mayShareRanges)
	var earlier intervals
	for _, fetched := range reader.Ranges {
		first, exact := p.firstInPeriod(fetched, one, reader.Group)
		earlier.add(fetched.First, first)
		if d.mayBeMore = d.mayBeMore || !exact; isUsed(fetched) || first < fetched.End {
			r.ranges, r.idle = append(r.ranges, fetched), max(r.idle, fetched.Last.At)
			r.mention(max(fetched.Began.At, p.from))
		}
		if first >= fetched.End {
			continue
		}
		if d.count == 0 && len(topic.Partitions) == 1 {
			d.start = first
		}
		began := max(fetched.SentAt(first).From, p.from)
		if written := inPeriod(p, one.Batches); len(written) > 0 && written[0].Offset <= first { // the time of a span is coarse
			began = max(began, written[0].At)
		}
		r.include(began)
		r.extend(fetched.SentAt(fetched.End - 1).To)
		current := one.current
		records, aborted := contentsOf(current, first, fetched.End)
		d.count, d.aborted = d.count+records, d.aborted+aborted
		if fetched.Committed {
			d.skipped += aborted
		}
		for _, repeated := range earlier.within(first, fetched.End) {
			if records, _ = contentsOf(current, repeated.first, repeated.end); !mayBeSeveralGroups {
				d.again += records
			}
		}
		isCovered := fetched.End <= one.coveredEnd || len(current.Writes) > 0 && current.Writes[0].Offset <= first && one.hasWrites
		d.mayHaveGaps = d.mayHaveGaps || !topic.HasNoGaps || !isCovered
		earlier.add(first, fetched.End)
	}
}

// hasFetches reports whether all deliveries of a topic to a group in the period are known. An empty group stands for any client.
func (p *period) hasFetches(group, name string) bool {
	return p.coversFetches(name) && !p.mayHaveReadDeleted(group, name)
}

// coversFetches reports whether a topic exists, and its history of fetches has no gap in the period.
func (p *period) coversFetches(name string) bool {
	topic := p.Sources.Topics[name]
	if topic == nil || topic.Fetches == nil {
		return false
	}
	return topic.Fetches.Missing == "" || topic.Fetches.Since < p.from
}

// firstInPeriod returns the first offset of r that is known to be sent in the period, or r.End. exact is false if earlier ones may
// have been too: the history of fetches has only one time for all offsets of a second or more.
func (p *period) firstInPeriod(r *readers.Range, one *part, group string) (first int64, exact bool) {
	for i, s := range r.Spans {
		if s.To < p.from {
			continue
		}
		if s.From >= p.from {
			return s.First, true
		}
		first = r.End
		if i+1 < len(r.Spans) {
			first = r.Spans[i+1].First
		}
		if written := inPeriod(p, one.Batches); len(written) > 0 {
			first = min(first, max(written[0].Offset, s.First))
		}
		committed := history.Last(history.During(one.Commits, 0, p.from), func(c *history.Commit) bool { return c.Group == group })
		isOld := first == s.First || committed != nil && committed.Offset >= first
		return first, isOld
	}
	return r.End, true
}

// contentsOf counts the offsets from first up to end without the known markers, and those among them that are aborted.
func contentsOf(p *history.Partition, first, end int64) (records, aborted int64) {
	records = end - first
	from, _ := slices.BinarySearchFunc(p.Writes, first, func(e *history.Event, offset int64) int { return cmp.Compare(e.LastOffset, offset) })
	for _, e := range p.Writes[from:] {
		if e.Offset >= end {
			break
		}
		overlap := max(min(e.LastOffset+1, end)-max(e.Offset, first), 0)
		if e.Kind == event.Marker {
			records -= overlap
		} else if b := p.Batches[len(history.Before(p.Batches, e))]; b.Transaction != nil && b.Transaction.Aborted {
			aborted += overlap
		}
	}
	return records, aborted
}

// intervals holds disjoint ranges of offsets.
type intervals []interval

type interval struct{ first, end int64 }

func (all *intervals) add(first, end int64) {
	if first >= end {
		return
	}
	*all = slices.DeleteFunc(*all, func(o interval) bool {
		touches := o.first <= end && first <= o.end
		if touches {
			first, end = min(first, o.first), max(end, o.end)
		}
		return touches
	})
	*all = append(*all, interval{first, end})
}

// within returns the parts of all from first up to end.
func (all intervals) within(first, end int64) (found intervals) {
	for _, o := range all {
		if o = (interval{max(o.first, first), min(o.end, end)}); o.first < o.end {
			found = append(found, o)
		}
	}
	return found
}

// sentText returns a phrase such as "was sent 3 records of orders".
//
// It counts offsets instead if some of them may hold no record, as in a compacted topic.
func (p *period) sentText(r *reading) string {
	var sent, none, unknown []string
	for _, topic := range slices.Sorted(maps.Keys(r.topics)) {
		switch d := r.topics[topic]; {
		case d.count > 0:
			sent = append(sent, d.text(topic))
		case d.mayBeMore:
			unknown = append(unknown, topic)
		case p.hidden[topic] == nil || p.hidden[topic].records > 0:
			none = append(none, topic)
		}
	}
	if len(none) > 0 {
		sent = append(sent, "no record of "+someOf(none))
	}
	if len(unknown) > 0 {
		sent = append(sent, "an unknown number of records of "+someOf(unknown))
	}
	switch {
	case len(sent) > 0:
		return "was sent " + someOf(sent)
	case p.hasAllFetches(r.group):
		return "was sent no record"
	}
	return "was sent an unknown number of records"
}

// hasAllFetches is hasFetches for all selected topics, including those that were deleted.
func (p *period) hasAllFetches(group string) bool {
	if p.lacksFetches {
		return false
	}
	for topic := range p.deleted {
		if p.mayHaveReadDeleted(group, topic) {
			return false
		}
	}
	return p.Sources.Topics != nil
}

func (d *deliveries) text(topic string) string {
	noun := "record"
	if d.mayHaveGaps {
		noun = "offset"
	}
	text := counted(d.count, noun, !d.mayBeMore) + " of " + topic
	var details []string
	if d.start > 0 && !d.mayBeMore {
		details = append(details, fmt.Sprint("from offset ", d.start))
	}
	if d.again > 0 {
		details = append(details, fmt.Sprint(d.again, " of them again"))
	}
	if d.aborted > 0 {
		details = append(details, d.abortedText())
	}
	if len(details) > 0 {
		text += " (" + strings.Join(details, ", ") + ")"
	}
	return text
}

// abortedText counts the aborted records, and names the isolation level. A broker sends them at both levels.
func (d *deliveries) abortedText() string {
	text := fmt.Sprint(d.aborted, " of them aborted")
	switch d.skipped {
	case 0:
		return text + ", with read_uncommitted"
	case d.aborted:
		return text + ", and marked to be skipped with read_committed"
	}
	return fmt.Sprintf("%s: %d with read_uncommitted, and %d marked to be skipped with read_committed", text, d.aborted-d.skipped, d.skipped)
}
