package diagnosis

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/internal/library"
	"github.com/oncelog/oncelog/testkit/internal/history"
	"github.com/oncelog/oncelog/testkit/internal/progress"
	"github.com/oncelog/oncelog/testkit/internal/readers"
)

// staleOffset finds an offset that cannot come from reading the log.
func staleOffset(f *facts) finding {
	if len(f.stale) == 0 {
		return finding{}
	}
	p := slices.MinFunc(slices.Collect(maps.Keys(f.stale)), progress.Place.Compare)
	const text = "its offset %d was beyond the end of %s, so it stems from a deleted topic or was set by hand"
	return finding{text: fmt.Sprintf(text, f.stale[p], p)}
}

func deletedRecords(f *facts) finding {
	if len(f.Deleted) == 0 {
		return finding{}
	}
	return finding{text: "offsets that it had not committed were deleted from " + placesText(f.Deleted), remark: true}
}

// hasRecords reports whether the group is known to have been sent anything.
func (d deliveries) hasRecords() bool {
	return slices.ContainsFunc(d.ranges, func(r *readers.Range) bool { return r.End > r.First })
}

// startWithoutOffset returns the first range of a group that has found no committed offset and was sent nothing, or nil. If other
// groups have its client id, they must all have begun at the same offset.
func (d deliveries) startWithoutOffset() *readers.Range {
	all := slices.Concat(d.ranges, d.possible)
	if !d.complete && len(d.possible) == 0 || len(all) == 0 {
		return nil
	}
	first := all[0]
	differs := func(r *readers.Range) bool { return r.End > r.First || !d.complete && r.First != first.First }
	hadNoOffset := first.LookedUp && first.GroupOffset < 0
	if len(d.ranges) == 0 {
		hadNoOffset = d.lookup != nil && d.lookup.First < 0
	}
	if !hadNoOffset || slices.ContainsFunc(all, differs) {
		return nil
	}
	return first
}

// beganAtTheEnd finds a consumer that found no committed offset, and then fetched only behind the records. The broker never
// sees auto.offset.reset, so nothing but these fetches can show its effect.
func beganAtTheEnd(f *facts) finding {
	for _, p := range slices.SortedFunc(maps.Keys(f.deliveries), progress.Place.Compare) {
		offset, behind := f.lateStartIn(p)
		if behind == "" {
			continue
		}
		found := finding{
			text: fmt.Sprintf("it had no committed offset for %s, and began at offset %d, behind %s", p, offset, behind),
			do:   "if it needs them, " + library.SetEarliest,
		}
		if _, found.remark = f.committed[p]; found.remark { // the setting has no effect any more
			found.do += ". Also use a new group id, or move the group back with oncelog group seek"
		}
		return found
	}
	return finding{}
}

// lateStartIn returns the offset of p at which a consumer began without a committed offset, and a phrase for the records that the
// group has passed that way. The phrase is "" if there are none.
func (f *facts) lateStartIn(p progress.Place) (offset int64, behind string) {
	d := f.deliveries[p]
	if first := d.startWithoutOffset(); first != nil && first.First != first.LogStart {
		return first.First, "the records that were there"
	}
	if _, hasCommitted := f.committed[p]; hasCommitted || !d.complete && len(d.possible) == 0 {
		return 0, ""
	}
	for _, passed := range (&readers.Reader{Ranges: d.ranges, Possible: d.possible}).Passed() {
		if passed.End > passed.After.LogStart && slices.Contains(f.Unread, p) {
			return passed.After.First, "records that an earlier consumer was sent, but did not commit"
		}
	}
	return 0, ""
}

// shareBeganAtTheEnd is beganAtTheEnd for a share group, whose setting the broker does have.
func shareBeganAtTheEnd(f *facts) finding {
	if f.offsetReset != "latest" {
		return finding{}
	}
	for _, p := range f.Unread {
		if _, started := f.committed[p]; started || f.deliveries[p].hasRecords() {
			continue
		}
		const text = "it has acknowledged nothing of %s, and with share.auto.offset.reset=latest it skips the records from before its first fetch"
		return finding{text: fmt.Sprintf(text, p), do: "set it to earliest before the group starts, or wait for its members before you write"}
	}
	return finding{}
}

func uncheckedShare(f *facts) finding { return finding{text: f.unchecked} }

func deadLetters(f *facts) finding {
	if f.deadLetterTopic == "" {
		return finding{}
	}
	return finding{text: "a record that it has given up counts only when its dead letter is in " + f.deadLetterTopic, remark: true}
}

// wentBack finds a partition with records left whose last commit has lowered the offset.
func wentBack(f *facts) finding {
	for _, p := range f.Unread {
		if step, found := f.stepsBack[p]; found && step.to.Offset == f.committed[p] {
			text := fmt.Sprintf("its offset of %s went back from %d to %d, when %s committed it %s",
				p, step.from.Offset, step.to.Offset, clientText(step.to.Event), f.ago(step.to.At))
			return finding{text: text, remark: true}
		}
	}
	return finding{}
}

// The advice for a group that has not committed past a record that it was sent.
const (
	neverCommits = "if the program has processed the records, check that it commits, and how often (auto.commit.interval.ms)"
	oneShort     = "if the program has processed that record and commits by hand, it must commit the record's offset plus 1"
)

// fetchesNoMore ends the finding about a member that has stopped at a record.
const fetchesNoMore = ", or fetched from that partition since"

// activity describes a group that has records left although nothing is known to stop it.
func activity(f *facts) finding {
	if len(f.Unread) == 0 || wentBack(f).text != "" {
		return finding{}
	}
	hasStopped := f.timedOut || f.haveAllEnded()
	if f.advanced > 0 && f.since(f.advanced) < patience && !hasStopped {
		return finding{text: "it last committed a new offset " + f.ago(f.advanced), remark: true}
	}
	// A consumer that cannot deserialize a record also stops reading its other partitions.
	stopped := slices.IndexFunc(f.Unread, func(p progress.Place) bool { return strings.HasSuffix(f.activityIn(p).text, fetchesNoMore) })
	found := f.activityIn(f.Unread[max(stopped, 0)])
	if t := f.ownOpenTransaction(); t != nil && found.text != "" && stopped < 0 {
		found = f.withOpenTransaction(found, t)
	}
	if f.advanced > 0 {
		found.text = strings.TrimSuffix("it last committed a new offset "+f.ago(f.advanced)+"; "+found.text, "; ")
	}
	if found.remark = true; f.unfetched != nil {
		found.do = ""
	}
	return found
}

// activityIn describes whether the next record of p was sent.
func (f *facts) activityIn(p progress.Place) (found finding) {
	d, owner := f.deliveries[p], f.Owner(p)
	next, hasCommitted := f.committed[p]
	for _, r := range slices.Backward(d.ranges) {
		offset := max(next, r.First)
		if !r.Contains(offset) {
			continue
		}
		if text := f.keptBack(p, r, offset); text != "" {
			return finding{text: text}
		}
		if skipped := f.skippedAfterError(p, r, offset); skipped.text != "" {
			return skipped
		}
		sent, verb := r.SentAt(offset).To, "committed past it"
		// A consumer that has processed the record fetches the next offset. Java's does not if it cannot deserialize the record.
		standsStill := r == history.Newest(d.ranges) && r.Position <= offset && r.Ending.Kind == readers.Running && d.complete
		switch isLate := f.timedOut || f.haveAllEnded() || f.since(sent) > patience; { // a healthy consumer would have gone on
		case f.Type == progress.Share:
			verb = "acknowledged it"
		case isLate && standsStill:
			verb += fetchesNoMore
		case isLate:
			found.do = f.commitAdvice(p, hasCommitted && next == r.End-1 && f.mayHaveCommittedSince(p, r.SentAt(offset).From))
		}
		found.text = fmt.Sprintf("%s was sent offset %d of %s %s", cmp.Or(r.Client, "a member"), offset, p, f.ago(sent))
		if f.Type != progress.Share || offset == next { // a share group can be done with later records
			found.text += ", and has not " + verb
		}
		return found
	}
	switch {
	case f.haveAllEnded():
	case d.complete && owner != nil:
		found.text = fmt.Sprintf("%s was not sent the next records of %s", f.memberText(owner), p)
	case f.Type == progress.Share:
	case len(d.possible) > 0:
		return f.sharedActivityIn(p)
	case f.timedOut:
		if found.text = f.offsetText(p); !hasCommitted {
			found.do = f.commitAdvice(p, false)
		}
	}
	return found
}

// mayHaveCommittedSince reports false if the events show that the group's last commit in p came before the given time.
func (f *facts) mayHaveCommittedSince(p progress.Place, at int64) bool {
	last := history.Newest(f.commitsIn(p))
	return last == nil || last.At >= at
}

// sharedActivityIn is activityIn for a group that shares its client id. It has advice only if that fits all fetches that may be
// the group's.
func (f *facts) sharedActivityIn(p progress.Place) finding {
	next, hasCommitted := f.committed[p]
	var sent int64
	isOneShort, wasSent := hasCommitted, true
	for _, r := range f.deliveries[p].possible {
		if offset := max(next, r.First); r.Contains(offset) {
			sent, isOneShort = max(sent, r.SentAt(offset).To), isOneShort && next == r.End-1 && r.Position > next
		} else if !hasCommitted {
			wasSent = false
		}
	}
	if !f.timedOut && (sent == 0 || f.since(sent) <= patience) { // a healthy consumer may still be at work
		return finding{}
	}
	found := finding{text: f.offsetText(p)}
	if sent != 0 && wasSent {
		found.do = f.commitAdvice(p, isOneShort)
	}
	if found.do == oneShort {
		found.text += ", which is that of the last record that its client id was sent"
	}
	return found
}

// offsetText returns a clause with the committed offset of p.
func (f *facts) offsetText(p progress.Place) string {
	if next, hasCommitted := f.committed[p]; hasCommitted {
		return fmt.Sprintf("its offset for %s is %d", p, next)
	}
	return "it has committed no offset for " + p.String()
}

// commitAdvice returns the advice for records of p that are not committed, or "" if many causes fit. isOneShort says that the
// committed offset is that of the last record sent.
func (f *facts) commitAdvice(p progress.Place, isOneShort bool) string {
	switch {
	case isOneShort && !f.haveAllEnded() && !f.hasOtherWork(p): // or else the program may have crashed at that record, or be busy
		return oneShort
	case len(f.committed) == 0:
		return neverCommits
	}
	return ""
}

// hasOtherWork reports whether a partition other than p has records left that a commit of one offset too low does not explain.
func (f *facts) hasOtherWork(p progress.Place) bool {
	return slices.ContainsFunc(f.Unread, func(other progress.Place) bool {
		next, hasCommitted := f.committed[other]
		d := f.deliveries[other]
		sent := history.Newest(readers.Containing(slices.Concat(d.ranges, d.possible), next))
		isOneShort := hasCommitted && next == f.ends[other]-1 && sent != nil && f.mayHaveCommittedSince(other, sent.SentAt(next).From)
		return other != p && !isOneShort
	})
}
