package explain

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/testkit/internal/history"
	"github.com/oncelog/oncelog/testkit/internal/progress"
	"github.com/oncelog/oncelog/testkit/internal/readers"
	"github.com/oncelog/oncelog/testkit/logread"
)

// The problems of consumers.
const (
	Redelivered Problem = "sent-again"
	Skipped     Problem = "skipped"
)

// maxEmptyRanges limits how many ranges are read from the log only to find that they hold no record.
const maxEmptyRanges = 1000

// A Range holds offsets that a reader was sent again or has skipped, or that do not match their transactions.
type Range struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	First     int64  `json:"first"`
	Last      int64  `json:"last"`
	Group     string `json:"group,omitempty"`
	Client    string `json:"client,omitempty"`
	Text      string `json:"text"` // what has happened

	TransactionalID string `json:"txid,omitempty"`

	title   string
	reason  string // Text without the times of deliveries
	reader  string
	habit   habit          // of healthy programs, if one explains it
	ending  readers.Ending // of the consumer that was sent the records before
	subject event.Event    // its time and names, for sorting and filters
	from    *candidate     // nil for a stuck group and a partial transaction

	wasCommitted    bool // the group had committed past First before it was sent that record again
	precedesCommits bool // the group has passed the records because its consumer was replaced before its first commit
}

// start returns a phrase such as "offset 3 of orders-0".
func (r *Range) start() string { return fmt.Sprintf("offset %d of %s", r.First, r.subject.Place()) }

// A candidate is a finding whose offsets may turn out to hold no record, as those of a transaction's marker.
type candidate struct {
	readers.Finding
	problem Problem
	reader  *readers.Reader
	in      *readership
	subject event.Event
	why     reason // of a mismatch, or of passed records; others are explained only if they are listed
}

// ReadingProblems explains the newest ranges, at most limit, that readers were sent again or have skipped. q.Topic
// selects one topic, unless it is empty. unknown has a sentence for each part since q.Since that could not be checked.
func ReadingProblems(
	ctx context.Context, client *kgo.Client, q Query, all *history.History, wanted func(*event.Event) bool, limit int,
) (found []Explanation, unknown []string) {
	const notKnown = "Which records consumers were sent again or have skipped is not known: %v."
	var topics kadm.TopicDetails
	err := withinLimit(ctx, func() (err error) {
		topics, err = kadm.NewClient(client).ListTopics(ctx)
		return err
	})
	if err != nil {
		return nil, []string{fmt.Sprintf(notKnown, progress.Plain(err))}
	}
	maps.DeleteFunc(topics, func(name string, _ kadm.TopicDetail) bool {
		return name != q.Topic && (q.Topic != "" || name == history.SchemasTopic)
	})
	histories := readFetchHistories(ctx, client, topics.Names()...)
	if histories.err != nil {
		return nil, []string{fmt.Sprintf(notKnown, histories.err)}
	}
	histories.since, histories.query = q.Since, q
	checking, cancel := step(ctx, answerTime)
	defer cancel()
	candidates, unknown := histories.candidatesWithin(checking, all, wanted)
	trim := func(c *candidate) error {
		return withinLimit(checking, func() error { return c.trim(checking, client, topics[c.in.topic]) })
	}
	found, untrimmed := explainNewest(ctx, candidates, trim, limit)
	return found, append(unknown, untrimmed...)
}

// explainNewest explains the newest candidates, at most limit, that have offsets left after trim. unknown has one sentence for each
// reason why trim has failed, and one if older candidates were not checked.
func explainNewest(
	ctx context.Context, candidates []*candidate, trim func(*candidate) error, limit int,
) (found []Explanation, unknown []string) {
	slices.SortStableFunc(candidates, func(a, b *candidate) int { return cmp.Compare(b.subject.At, a.subject.At) })
	untrimmed := map[string][]string{} // partitions, by the reason
	for i, c := range candidates {
		if len(found) >= limit {
			break
		}
		if i-len(found) == maxEmptyRanges || ctx.Err() != nil {
			unknown = append(unknown, "Older ranges that consumers were sent again or have skipped were not checked.")
			break
		}
		if err := trim(c); err != nil {
			why := fmt.Sprint(progress.Plain(err))
			untrimmed[why] = append(untrimmed[why], c.subject.Place())
		}
		if c.First < c.End {
			found = append(found, c.explain())
		}
	}
	return found, append(unknown, describeByReason("The offsets of %s may hold only markers: %s.", untrimmed)...)
}

// covered narrows wanted to the time that the events of a cover. The history of fetches is read after them, so it can have newer
// findings, whose commits and rebalances are not known.
func (a *Audit) covered(wanted func(*event.Event) bool) func(*event.Event) bool {
	return func(e *event.Event) bool { return e.At <= a.until && wanted(e) }
}

// candidates returns the findings of all partitions that satisfy wanted, and sentences about those that may be missing.
func (h fetchHistories) candidates(all *history.History, wanted func(*event.Event) bool) (found []*candidate, unknown []string) {
	return h.candidatesWithin(context.Background(), all, wanted)
}

// candidatesWithin is like candidates. When ctx ends, it returns those that it has, and names the topics that may have more.
func (h fetchHistories) candidatesWithin(
	ctx context.Context, all *history.History, wanted func(*event.Event) bool,
) (found []*candidate, unknown []string) {
	gaps := map[string][]string{} // topics, by the reason
	isMentioned := func(r *readers.Range) bool { return h.isRecent(r) && !h.query.omitsClient(r.Client) }
	var coverages []*coverage
	for _, topic := range h.newestFirst() {
		if ctx.Err() != nil {
			gaps[errTimeLimit.Error()] = append(gaps[errTimeLimit.Error()], topic)
			continue
		}
		missing := h.recentGap(topic)
		for _, partition := range slices.Sorted(maps.Keys(h.topics[topic].Partitions)) {
			p := h.of(topic, partition, all.SinceCreated(partitionID(topic, partition)))
			for _, reader := range p.readers {
				found = append(found, p.candidates(reader)...)
				coverages = append(coverages, &coverage{readership: p, reader: reader, topics: h.topics})
				if r := history.First(reader.Possible, isMentioned); r != nil {
					client := r.Client
					missing = cmp.Or(missing, "the fetches of the client id "+client+" do not show their group. Give each consumer its own client.id")
				}
			}
		}
		if missing != "" {
			gaps[missing] = append(gaps[missing], topic)
		}
	}
	byTopic := func(a, b *candidate) int { return cmp.Compare(a.in.topic, b.in.topic) } // the order of a result needs no times of fetches
	slices.SortStableFunc(found, byTopic)
	mismatches := mismatchesOf(ctx, coverages, found, wanted, gaps)
	slices.SortStableFunc(mismatches, byTopic)
	found = append(found, mismatches...)
	return slices.DeleteFunc(found, func(c *candidate) bool { return !wanted(&c.subject) }), describeGaps(gaps)
}

// newestFirst returns the topics in the order of their last fetches, so that a deadline leaves out those of earlier tests. They cannot be
// skipped, because a commit or an abort can make a finding of an earlier fetch.
func (h fetchHistories) newestFirst() []string {
	last := map[string]int64{}
	for topic, t := range h.topics {
		for _, p := range t.Partitions {
			for _, r := range p.Ranges {
				last[topic] = max(last[topic], r.Last.At)
			}
		}
	}
	return slices.SortedFunc(maps.Keys(h.topics), func(a, b string) int { return cmp.Or(cmp.Compare(last[b], last[a]), cmp.Compare(a, b)) })
}

// mismatchesOf compares the coverages with their transactions until ctx ends, and adds the topics that it could not check to gaps.
// others holds the other findings of all partitions.
func mismatchesOf(
	ctx context.Context, coverages []*coverage, others []*candidate, wanted func(*event.Event) bool, gaps map[string][]string,
) (found []*candidate) {
	rewinds := map[string][]*readers.Range{} // by group
	for _, c := range others {
		if c.problem == Redelivered {
			rewinds[c.reader.Group] = append(rewinds[c.reader.Group], c.After)
		}
	}
	inputs := map[string][]*coverage{} // by group
	byTopic := func(a, b *coverage) int { return cmp.Compare(a.topic, b.topic) }
	for _, c := range slices.SortedStableFunc(slices.Values(coverages), byTopic) {
		inputs[c.reader.Group] = append(inputs[c.reader.Group], c)
	}
	for _, c := range coverages {
		if ctx.Err() != nil { // rewinds and inputs may be incomplete too
			gaps[errTimeLimit.Error()] = append(gaps[errTimeLimit.Error()], c.topic)
			continue
		}
		c.rewinds, c.inputs = rewinds[c.reader.Group], inputs[c.reader.Group]
		found = append(found, c.mismatches()...)
		for _, one := range c.unchecked {
			if why := one.why.text; wanted(&one.subject) {
				gaps[why] = append(gaps[why], c.topic)
			}
		}
	}
	return found
}

// describeGaps returns a sentence for each reason why the history of some topics is not complete.
func describeGaps(gaps map[string][]string) []string {
	return describeByReason("For some records of %s, it is not known whether they were sent again or skipped: %s.", gaps)
}

// describeByReason returns a sentence for each reason in names. format takes the first names, and then the reason.
func describeByReason(format string, names map[string][]string) (sentences []string) {
	for _, why := range slices.Sorted(maps.Keys(names)) {
		sentences = append(sentences, fmt.Sprintf(format, firstNames(slices.Compact(slices.Sorted(slices.Values(names[why])))), why))
	}
	return sentences
}

// firstNames lists the first three names, and counts the others.
func firstNames(names []string) string { return phrase.FirstOf(names, 3) }

func (p *readership) candidate(problem Problem, f readers.Finding, reader *readers.Reader, at int64) *candidate {
	e := event.Of(event.Reader)
	e.Topic, e.Partition = p.topic, p.partition
	e.Group, e.Client = reader.Group, f.After.Client
	e.At = at
	return &candidate{Finding: f, problem: problem, reader: reader, in: p, subject: e}
}

func (p *readership) candidates(reader *readers.Reader) (found []*candidate) {
	add := func(problem Problem, f readers.Finding, at int64) {
		found = append(found, p.candidate(problem, f, reader, at))
	}
	for _, f := range reader.Repeats() {
		add(Redelivered, f, max(f.Before.SentAt(f.First).From, f.After.SentAt(f.First).From))
	}
	if p.missing == "" {
		for _, f := range reader.Skips() {
			if r := p.namesakeFor(f); r != nil && (len(reader.Possible) > 0 || p.isPassedByMember(f)) {
				reader.Possible = append(reader.Possible, r) // so that it is named as not known
			} else {
				add(Skipped, f, f.After.Began.At)
			}
		}
	}
	for _, f := range p.passedBy(reader) {
		add(Skipped, f, f.After.Began.At)
		history.Newest(found).why = whyBeganAgain(f)
	}
	return found
}

// passedBy returns the offsets that a group has passed without a commit. It can have committed earlier ones, if its offsets were
// then deleted or have expired.
func (p *readership) passedBy(reader *readers.Reader) (found []readers.Finding) {
	for _, f := range reader.Passed() {
		if f.First = max(f.First, p.committedBetween(f)); f.First < f.End && p.missing == "" {
			found = append(found, f)
		}
	}
	return found
}

// precedesCommits reports whether the group had never committed when it passed the records of f, which still existed. A correct
// program passes records too if its offsets are deleted, or expire.
func (p *readership) precedesCommits(f readers.Finding) bool {
	isKnown := p.history.CoversChangesSince(time.Unix(0, f.Before.Began.At))
	hadOffset := f.Before.LookedUp && f.Before.GroupOffset >= 0
	hasCommitted := p.anyCommit(f.After.Group, 0, f.After.Began.At, func(*history.Commit) bool { return true })
	return isKnown && !hadOffset && !hasCommitted && f.First >= f.After.LogStart
}

// passedAt returns the finding of passedBy that contains an offset, if there is one.
func (p *readership) passedAt(reader *readers.Reader, offset int64) (readers.Finding, bool) {
	for _, f := range p.passedBy(reader) {
		if f.First <= offset && offset < f.End {
			return f, true
		}
	}
	return readers.Finding{}, false
}

// namesakeFor returns a range with the same client id that began to fetch the skipped offsets of f since f.Before, or nil.
// The group of a range is only inferred, so it may be this reader's.
func (p *readership) namesakeFor(f readers.Finding) *readers.Range {
	if f.Before == nil {
		return nil
	}
	fits := func(r *readers.Range) bool { return r.Client == f.After.Client && r.Began.After(f.Before.Began) }
	for _, other := range p.readers {
		if r := history.First(readers.Containing(other.Ranges, f.First), fits); r != nil {
			return r
		}
	}
	return nil
}

// isPassedByMember reports whether a member had committed the end of the skipped offsets, as it does after reading them.
func (p *readership) isPassedByMember(f readers.Finding) bool {
	return slices.ContainsFunc(between(p.commits(f.After.Group), 0, f), func(c *history.Commit) bool {
		return c.Offset == f.End && c.Generation >= 0
	})
}

// trim advances c.First to the first record that the consumer would have got. Offsets that were deleted stay, unless a
// clear has deleted them, or a share group began after them.
func (c *candidate) trim(ctx context.Context, client *kgo.Client, topic kadm.TopicDetail) error {
	if c.problem == AbortedSent {
		return nil // its offsets are those of batches
	}
	if c.First = c.in.history.Partition(partitionID(c.in.topic, c.in.partition)).ClearedEnd(c.First); c.First >= c.End {
		return nil
	}
	first := c.End
	ends, err := logread.Batches(ctx, client, topic, c.in.partition, c.First, func(b record.Batch) error {
		if b.BaseOffset() < c.End && (b.IsControl() || b.Count() == 0) {
			return nil
		}
		first = max(c.First, b.BaseOffset())
		return errEnough
	})
	if err != nil && !errors.Is(err, errEnough) {
		return err
	}
	if c.First < ends.LogStart && (c.Before != nil || !c.After.Share) {
		return nil
	}
	c.First = max(first, ends.LogStart)
	if hidesAborted := c.After.Committed || c.After.Share && c.problem == Skipped; !hidesAborted || c.First >= c.End {
		return nil
	}
	ends, err = logread.Records(ctx, client, topic, c.in.partition, c.First, func(r *kgo.Record) error {
		c.First = r.Offset
		return errEnough
	})
	if err == nil {
		c.First = max(c.First, ends.LastStable)
	} else if !errors.Is(err, errEnough) {
		return err
	}
	return nil
}

func (c *candidate) explain() Explanation {
	e := c.subject
	e.Offset, e.LastOffset = c.First, c.End-1
	r := &Range{Topic: e.Topic, Partition: e.Partition, First: e.Offset, Last: e.LastOffset, Group: e.Group, Client: e.Client, subject: e}
	why := c.why
	r.reader, r.from = nameOf(c.reader), c
	r.TransactionalID, r.Text = e.TransactionalID, why.text
	switch subject := e.Place() + ": " + recordsAt(&e, "was", "were"); c.problem {
	case AbortedSent:
		r.title = fmt.Sprintf("%s aborted, but sent to %s", subject, nameOf(c.reader))
	case InputPassed:
		r.title = fmt.Sprintf("%s not fetched again after an abort, and %s has moved on", subject, nameOf(c.reader))
	case InputRepeated:
		r.title = fmt.Sprintf("%s covered by two committed transactions of %s", subject, nameOf(c.reader))
	case Skipped:
		r.title = fmt.Sprintf("%s sent to %s, but passed without a commit", subject, nameOf(c.reader))
		if why.cause == BeganAgain {
			r.precedesCommits = c.in.precedesCommits(c.Finding)
		} else {
			why = c.in.whySkipped(c.Finding)
			r.title, r.Text = fmt.Sprintf("%s never sent to %s", subject, nameOf(c.reader)), why.text
		}
	default:
		why, r.habit = c.in.judgeRepeat(c.Finding)
		r.ending, r.wasCommitted = c.Ending(), c.in.wasCommitted(c.Finding)
		r.title = fmt.Sprintf("%s sent to %s again", subject, nameOf(c.reader))
		r.Text = fmt.Sprintf("offset %d was sent to %s %s, and to %s %s",
			c.First, clientOf(c.Before), sentTime(c.Before, c.First), clientOf(c.After), sentTime(c.After, c.First))
		if why.text != "" {
			r.Text += ": " + why.text
		}
	}
	r.reason = cmp.Or(why.text, string(why.cause))
	if why.cause == Repositioned && protocol.IsChangelog(r.Topic) {
		r.habit = restoringState
	}
	return Explanation{Problem: c.problem, Range: r, Cause: why.cause, Because: factsOf(why.events...), Do: why.do}
}
