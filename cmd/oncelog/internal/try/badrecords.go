package try

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/match"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

// MinWithBad is the minimum number of input records with distinct results that the bad-records run needs, so that each
// bad record has good neighbors.
const MinWithBad = 6

// ErrFewRecords means that the input cannot serve for --bad-records.
var ErrFewRecords = fmt.Errorf("--bad-records needs %d or more records in --data with a key of their own and a value", MinWithBad)

// checkBadInput returns ErrFewRecords if the run with bad records will lack input, whichever results the program has.
func (o *Options) checkBadInput() error {
	s := &o.Settings
	if !s.BadRecords || o.Input == nil {
		return nil
	}
	count, usable := map[string]int{}, 0
	for _, r := range o.Input {
		count[story.Identity(r.Key, nil)]++
	}
	for _, r := range o.Input {
		hasName := s.Match != "" || len(r.Key) > 0 && count[story.Identity(r.Key, nil)] == 1
		if hasName && (len(r.Value) > 1 || s.Schema != "") {
			usable++
		}
	}
	if usable < MinWithBad {
		return fmt.Errorf("%w, but found %d. Add such records, or name a field that differs with --match", ErrFewRecords, usable)
	}
	return nil
}

// schemaID is the prefix that schema registry serializers put before a value: a zero byte and the schema ID.
const schemaID = "\x00\x00\x01\x86\xa2"

// A watched record is an input record with results of its own, so that the bad-records run can track it.
type watched struct {
	name   string // the key by which results refer to it
	offset int64
	value  []byte
	flaw   string // the defect of its value; "" for a good record
}

// A badRun is the run in which the program receives two unreadable records, or a tombstone. All records are in one partition. The last
// one is written late, to show whether the program continues.
// The tombstone has a run of its own, because a program that stops at an unreadable record would never reach it.
type badRun struct {
	*trial
	tombstone bool
	watched   []watched
	last      *kgo.Record // nil once it is written
	crashes   string      // describes the program's repeated exits; "" if there were none
}

// tryBadRecords runs the program under test on input with two unreadable records or a tombstone, as run n with its files in dir, and
// returns how the program handled them. A run that fails has the outcome BadUnknown; the error is non-nil only if ctx
// ends.
func (s *session) tryBadRecords(ctx context.Context, dir string, n int, tombstone bool) (*verdict.BadRecords, error) {
	settings := s.result.Settings
	settings.InOrder = true
	b := &badRun{trial: s.laterTrial(dir), tombstone: tombstone}
	b.settings = &settings
	began := time.Now()
	r, err := b.run(ctx)
	err = errors.Join(err, b.close())
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	if err != nil {
		r = &verdict.BadRecords{Outcome: verdict.BadUnknown, What: "What the program does with bad records is not known: " + err.Error() + "."}
	}
	r.Run, r.NullValue = n, tombstone
	r.Seconds = time.Since(began).Seconds()
	return r, nil
}

// BadRecordsAgain repeats bad, one of the BadRuns of an earlier try.
func BadRecordsAgain(ctx context.Context, o Options, earlier *verdict.Result, bad *verdict.BadRecords) (*verdict.BadRecords, error) {
	s, dir, end, err := reopen(ctx, o, earlier)
	if err != nil {
		return nil, errors.Join(err, end())
	}
	s.reportProgress(Progress{BadRecords: true})
	r, err := s.tryBadRecords(ctx, dir, bad.Run, bad.NullValue)
	return r, errors.Join(err, end())
}

func (b *badRun) run(ctx context.Context) (*verdict.BadRecords, error) {
	if err := b.prepare(ctx); err != nil {
		return nil, err
	}
	if err := b.corruptInput(); err != nil {
		return nil, err
	}
	if b.phase == working {
		if err := b.feed(ctx); err != nil {
			return nil, err
		}
	}
	if err := b.play(ctx); err != nil {
		return nil, err
	}
	if _, err := b.stop(ctx); err != nil {
		return nil, err
	}
	got, err := b.yields(ctx)
	if err != nil {
		return nil, err
	}
	r, err := b.judge(ctx, got)
	if err != nil {
		return nil, err
	}
	advise(r, b.bad(), offsetsAtCrashes(b.cluster.traffic.story()))
	if b.recovery.waitCutShort && len(b.missing(got)) == 0 {
		r.What += " But no commit came in time, so a restart may have hidden a loss of good records."
	}
	if b.tombstone {
		r.Advice = tombstoneAdvice(r)
	}
	return r, nil
}

// corruptInput corrupts two input values or removes one, moves all records to partition 0, and holds the last one back
// in b.last. It returns an error if too few input records can be told apart by the output that they cause.
func (b *badRun) corruptInput() error {
	m, err := b.matcher()
	if err != nil {
		return err
	}
	names := make([]string, len(b.input))
	count := map[string]int{}
	for i, r := range b.input {
		names[i] = b.nameOf(m, r)
		count[names[i]]++
	}
	var own []int
	for i, name := range names {
		if name != "" && count[name] == 1 && len(b.input[i].Value) > 1 {
			own = append(own, i)
		}
	}
	if len(own) < MinWithBad {
		return fmt.Errorf("%d records of the input have a key of their own and results, and %d are needed. "+
			"Give the records in --data different keys, or name a field that differs with --match", len(own), MinWithBad)
	}
	n := len(own) - 1
	last := own[n]
	var all []*kgo.Record
	for _, r := range slices.Concat(b.input[:last], b.input[last+1:], b.input[last:last+1]) {
		one := *r
		one.Partition = 0
		all = append(all, &one)
	}
	for i, at := range own {
		w := watched{name: names[at], offset: int64(at)}
		r := all[min(at, len(all)-1)]
		switch {
		case i == n/3 && b.tombstone:
			w.flaw = "its value is null"
			r.Value = nil
		case i == n/3:
			w.flaw = "its value is cut off in the middle"
			r.Value = r.Value[:len(r.Value)/2]
		case i == 2*n/3 && !b.tombstone:
			w.flaw = "its value begins with a schema ID, which is not UTF-8"
			r.Value = append([]byte(schemaID), r.Value...)
		case i == n:
			r = all[len(all)-1]
			w.offset = int64(len(all) - 1)
		}
		w.value = r.Value
		b.watched = append(b.watched, w)
	}
	b.input = all[:len(all)-1]
	b.last = all[len(all)-1]
	b.omitted = []*kgo.Record{b.last} // the services of an instance get their keys when it starts
	return nil
}

// nameOf returns the key by which the program's output in the run without failures refers to the input record r, or ""
// if it has no output for r.
func (b *badRun) nameOf(m *match.Matcher, r *kgo.Record) string {
	hasResults := func(name string) bool {
		return slices.ContainsFunc(b.learned.Yields, func(y judge.Yield) bool { return y.Results()[name] > 0 })
	}
	if name := story.Identity(r.Key, nil); name != "" && hasResults(name) {
		return name
	}
	if name, ok := m.Line(string(r.Value)); ok && b.settings.Match != "" && hasResults(name) {
		return name
	}
	return ""
}

// play runs the program under test on input with corrupted records, until it has processed the good records or has
// shown that it will not. A program that exits is restarted, as in other runs. One that makes no progress is restarted
// once.
func (b *badRun) play(ctx context.Context) error {
	if _, err := b.start(); err != nil {
		return err
	}
	for restarted := false; ; restarted = true {
		goesOn, err := b.awaitLastRecord(ctx)
		if own, ok := errors.AsType[*programError](err); ok {
			b.crashes = own.why
			return nil
		}
		if err != nil {
			return err
		}
		alive := len(b.programs) > 0
		if restarted && (goesOn || alive) || b.starts > maxRestarts {
			return nil
		}
		got, err := b.count(ctx, kgo.ReadUncommitted())
		if err != nil || goesOn && len(b.missing(got)) == 0 {
			return err
		}
		if _, err := b.stop(ctx); err != nil {
			return err
		}
		b.phase = rechecking
		if _, err := b.start(); err != nil {
			return err
		}
	}
}

// awaitLastRecord writes the withheld last input record once the program under test is idle, and waits until the
// program has processed it and has had time to commit. goesOn is false if the program exits first, or needs more than
// half of the usual timeout for that record.
func (b *badRun) awaitLastRecord(ctx context.Context) (goesOn bool, err error) {
	half := *b.settings
	half.Timeout /= 2
	within, cancel := boundRun(ctx, &half, b.learned, 0)
	defer cancel()
	for {
		_, err := b.wait(within, nil)
		late := err != nil && isLate(err)
		if err != nil && !late {
			return false, err
		}
		if b.last != nil && b.phase != unwritten {
			if err := b.cluster.write(ctx, b.settings.Inputs, []*kgo.Record{b.last}); err != nil {
				return false, err
			}
			b.input = append(b.input, b.last)
			b.last, b.omitted = nil, nil
		}
		got, err := b.count(ctx, kgo.ReadUncommitted())
		if err != nil {
			return false, err
		}
		if b.processed(&b.watched[len(b.watched)-1], got) {
			lacks := len(b.missing(got)) > 0
			cutShort, err := b.awaitPendingCommit(within, func(context.Context) (bool, error) { return lacks, nil })
			if within.Err() != nil || isLate(err) {
				cutShort, err = true, context.Cause(ctx)
			}
			b.recovery.waitCutShort = b.recovery.waitCutShort || cutShort && lacks
			return true, err
		}
		if late || len(b.programs) == 0 {
			return false, nil
		}
		if _, err := waitFor(within, b.settings.Quiet, nil); err != nil {
			return false, context.Cause(ctx)
		}
	}
}

// processed reports whether got, the counts of the program's outputs, contains all results that the input record w has
// in the run without failures.
func (b *badRun) processed(w *watched, got []judge.Yield) bool {
	for i, want := range b.learned.Yields {
		if got[i].Lacks(&want, w.name) && !slices.Contains(b.learned.Unjudged, want.Effect) {
			return false
		}
	}
	return true
}

// bad returns the input records that were corrupted on purpose.
func (b *badRun) bad() []watched {
	return slices.DeleteFunc(slices.Clone(b.watched), func(w watched) bool { return w.flaw == "" })
}

// good returns up to five uncorrupted records. That is enough, because the program prints the same kind of line for each.
func (b *badRun) good() []watched {
	const enough = 5
	all := slices.DeleteFunc(slices.Clone(b.watched), func(w watched) bool { return w.flaw != "" })
	return all[:min(len(all), enough)]
}

// missing returns the uncorrupted input records that lack results in got, the counts of the program's outputs.
func (b *badRun) missing(got []judge.Yield) (all []watched) {
	for _, w := range b.watched {
		if w.flaw == "" && !b.processed(&w, got) {
			all = append(all, w)
		}
	}
	return all
}

// judge classifies how the program handled the bad records, from its results got, its printed output and the topics
// that it wrote to.
func (b *badRun) judge(ctx context.Context, got []judge.Yield) (*verdict.BadRecords, error) {
	missing := b.missing(got)
	if !b.processed(&b.watched[len(b.watched)-1], got) {
		return b.stops(missing), nil
	}
	if len(missing) > 0 {
		return b.losesOthers(missing), nil
	}
	said, err := b.readPrinted()
	if err != nil {
		return nil, err
	}
	letters, err := b.cluster.deadLetters(ctx)
	if err != nil {
		return nil, err
	}
	var fates []badResult
	for _, w := range b.bad() {
		f := badResult{watched: w}
		if f.topics, err = b.asideTopics(ctx, &w); err != nil {
			return nil, err
		}
		if len(f.topics) == 0 {
			f.topics, f.givenUp = deadLetterTopicsOf(&w, judge.LettersIn(letters, b.cluster.input)), true
		}
		_, f.report = linesAbout(said, &w, b.good(), b.settings.Inputs)
		if f.processed, err = b.processedAsGood(ctx, &w, got); err != nil {
			return nil, err
		}
		fates = append(fates, f)
	}
	return summarizeBad(fates), nil
}

// processedAsGood reports whether the program produced results for the bad record w. A copy of the record in an output
// topic counts as a result; a line that reports a problem with it does not.
func (b *badRun) processedAsGood(ctx context.Context, w *watched, got []judge.Yield) (bool, error) {
	isCopy := func(r *kgo.Record) bool { return bytes.Equal(r.Value, w.value) }
	for i, y := range got {
		if y.Inferred { // it may hold a log, which names the record in any case
			continue
		}
		counted := y.Results()[w.name] > 0 && b.learned.Yields[i].Results()[w.name] > 0
		isTopic := slices.Contains(b.settings.Outputs, y.Effect)
		if source := b.settings.EffectSource(y.Effect); counted && source != "" && b.settings.Match == "" && y.Counts[w.name] > 0 {
			text, err := b.readEffect(ctx, source)
			if err != nil {
				return false, err
			}
			counted, _ = linesAbout(text, w, b.good(), b.settings.Inputs)
		}
		if !counted && isTopic {
			copied, err := b.topicContains(ctx, y.Effect, isCopy)
			if err != nil {
				return false, err
			}
			counted = copied
		}
		if counted {
			return true, nil
		}
	}
	return false, nil
}

// asideTopics returns the likely dead-letter topics of the corrupted record w: those to which the program wrote w, and
// to which it writes nothing in the run without failures.
func (b *badRun) asideTopics(ctx context.Context, w *watched) (topics []string, err error) {
	isAbout := func(r *kgo.Record) bool {
		return story.Mentions(string(r.Key), w.name) || story.Mentions(string(r.Value), w.name) || bytes.Equal(r.Value, w.value)
	}
	for _, topic := range story.Written(b.cluster.traffic.story(), b.settings.Inputs) {
		if slices.Contains(b.learned.Topics(), topic) {
			continue
		}
		found, err := b.topicContains(ctx, topic, isAbout)
		if err != nil {
			return nil, err
		}
		if found {
			topics = append(topics, topic)
		}
	}
	return topics, nil
}

// topicContains reports whether topic has a committed record for which wanted returns true.
func (b *badRun) topicContains(ctx context.Context, topic string, wanted func(*kgo.Record) bool) (found bool, err error) {
	err = b.cluster.read(ctx, topic, kgo.ReadCommitted(), func(r *kgo.Record) { found = found || wanted(r) })
	return found, err
}

// readPrinted returns the program's stdout followed by its stderr.
func (b *badRun) readPrinted() ([]byte, error) {
	out, err := b.printed.text(b.printed.stdout)
	if err != nil {
		return nil, err
	}
	errs, err := b.printed.text(b.printed.stderr)
	return slices.Concat(out, []byte("\n"), errs), err
}
