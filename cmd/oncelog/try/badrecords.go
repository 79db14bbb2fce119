package try

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// MinWithBad is how many records with results of their own are needed, so that each bad one has good neighbors.
const MinWithBad = 6

// schemaID is what serializers for a schema registry put before a value: a zero, and the number of the schema.
const schemaID = "\x00\x00\x01\x86\xa2"

// A watched record has results of its own, which tell what became of it.
type watched struct {
	name   string // by which results name it
	offset int64
	value  []byte
	flaw   string // what is wrong with its value; "": it is good
}

// A badRun is the run in which the program meets two records that it cannot read. All records are in one
// partition. The last one is written late: it shows whether the program goes on.
type badRun struct {
	*trial
	watched []watched
	last    *kgo.Record // nil: it is written
	crashes string      // how the program ended again and again; "": it did not
}

// tryBadRecords is run n. It says what the program does with records that it cannot read.
func (s *session) tryBadRecords(ctx context.Context, dir string, n int) (*BadRecords, error) {
	s.tell(Progress{BadRecords: true})
	s.beside = false
	settings := s.result.Settings
	settings.inOrder = true
	b := &badRun{trial: s.laterTrial(dir)}
	b.settings = &settings
	began := time.Now()
	r, err := b.run(ctx)
	err = errors.Join(err, b.close())
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	if err != nil {
		r = &BadRecords{Outcome: BadUnknown, What: "What the program does with bad records is not known: " + err.Error() + "."}
	}
	r.Run = n
	r.Seconds = time.Since(began).Seconds()
	return r, nil
}

// BadRecordsAgain repeats the run with bad records of an earlier try.
func BadRecordsAgain(ctx context.Context, o Options, earlier *Result) (*BadRecords, error) {
	s, dir, end, err := reopen(ctx, o, earlier)
	if err != nil {
		return nil, errors.Join(err, end())
	}
	r, err := s.tryBadRecords(ctx, dir, earlier.BadRecords.Run)
	return r, errors.Join(err, end())
}

func (b *badRun) run(ctx context.Context) (*BadRecords, error) {
	if err := b.prepare(ctx); err != nil {
		return nil, err
	}
	if err := b.spoil(); err != nil {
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
	r.advise(b.bad(), restarts(b.cluster.traffic.story()))
	return r, nil
}

// spoil breaks two records of the input, and puts the last one aside.
func (b *badRun) spoil() error {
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
		switch i {
		case n / 3:
			w.flaw = "its value is cut off in the middle"
			r.Value = r.Value[:len(r.Value)/2]
		case 2 * n / 3:
			w.flaw = "its value begins with a schema ID, which is not UTF-8"
			r.Value = append([]byte(schemaID), r.Value...)
		case n:
			r = all[len(all)-1]
			w.offset = int64(len(all) - 1)
		}
		w.value = r.Value
		b.watched = append(b.watched, w)
	}
	b.input = all[:len(all)-1]
	b.last = all[len(all)-1]
	return nil
}

// nameOf is how results name a record; "" if none does.
func (b *badRun) nameOf(m *matcher, r *kgo.Record) string {
	hasResults := func(name string) bool {
		return slices.ContainsFunc(b.learned.Yields, func(y Yield) bool { return y.Counts[name] > 0 })
	}
	if name := identity(r.Key, nil); name != "" && hasResults(name) {
		return name
	}
	if name, ok := m.line(string(r.Value)); ok && b.settings.Match != "" && hasResults(name) {
		return name
	}
	return ""
}

// play runs the program until it has processed the good records, or has shown that it does not. One that
// ends by itself is started again, like in other runs. One that does not go on is restarted once.
func (b *badRun) play(ctx context.Context) error {
	if _, err := b.start(); err != nil {
		return err
	}
	for restarted := false; ; restarted = true {
		goesOn, err := b.workOff(ctx)
		var own *programError
		if errors.As(err, &own) {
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

// workOff waits until the program has processed the last record. goesOn is false if it ends before, or does not
// in half of the time that other runs have.
func (b *badRun) workOff(ctx context.Context) (goesOn bool, err error) {
	half := *b.settings
	half.Timeout /= 2
	within, cancel := half.bound(ctx, b.learned)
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
			b.last = nil
		}
		got, err := b.count(ctx, kgo.ReadUncommitted())
		if err != nil {
			return false, err
		}
		if b.processed(&b.watched[len(b.watched)-1], got) {
			return true, nil
		}
		if late || len(b.programs) == 0 {
			return false, nil
		}
		if _, err := waitFor(within, b.settings.Quiet, nil); err != nil {
			return false, context.Cause(ctx)
		}
	}
}

// processed says that a good record has all its results.
func (b *badRun) processed(w *watched, got []Yield) bool {
	for i, want := range b.learned.Yields {
		if got[i].Counts[w.name] < want.Counts[w.name] {
			return false
		}
	}
	return true
}

// bad lists the records that cannot be read.
func (b *badRun) bad() []watched {
	return slices.DeleteFunc(slices.Clone(b.watched), func(w watched) bool { return w.flaw == "" })
}

// good lists a few of the others. What the program prints about them is the same for all.
func (b *badRun) good() []watched {
	const enough = 5
	all := slices.DeleteFunc(slices.Clone(b.watched), func(w watched) bool { return w.flaw != "" })
	return all[:min(len(all), enough)]
}

// missing lists the good records that are not processed.
func (b *badRun) missing(got []Yield) (all []watched) {
	for _, w := range b.watched {
		if w.flaw == "" && !b.processed(&w, got) {
			all = append(all, w)
		}
	}
	return all
}

// judge compares the results with those of good records.
func (b *badRun) judge(ctx context.Context, got []Yield) (*BadRecords, error) {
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
	var fates []badFate
	for _, w := range b.bad() {
		f := badFate{watched: w}
		if f.topics, err = b.asides(ctx, &w); err != nil {
			return nil, err
		}
		if len(f.topics) == 0 {
			f.topics, f.givenUp = deadLetterTopicsOf(&w, letters), true
		}
		_, f.report = linesAbout(said, &w, b.good(), b.settings.Inputs)
		if f.processed, err = b.tookForGood(ctx, &w, got); err != nil {
			return nil, err
		}
		fates = append(fates, f)
	}
	return sumUp(fates), nil
}

// tookForGood says that a bad record has results. A copy of it is one, and a line that reports a problem with it is none.
func (b *badRun) tookForGood(ctx context.Context, w *watched, got []Yield) (bool, error) {
	isCopy := func(r *kgo.Record) bool { return bytes.Equal(r.Value, w.value) }
	for i, y := range got {
		counted := y.Counts[w.name] > 0 && b.learned.Yields[i].Counts[w.name] > 0
		isTopic := slices.Contains(b.settings.Outputs, y.Effect)
		if source := b.settings.effectSource(y.Effect); counted && source != "" && b.settings.Match == "" {
			text, err := b.readEffect(ctx, source)
			if err != nil {
				return false, err
			}
			counted, _ = linesAbout(text, w, b.good(), b.settings.Inputs)
		}
		if !counted && isTopic {
			copied, err := b.has(ctx, y.Effect, isCopy)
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

// asides lists the topics that have a bad record, and to which the program writes nothing else.
func (b *badRun) asides(ctx context.Context, w *watched) (topics []string, err error) {
	isAbout := func(r *kgo.Record) bool {
		return mentions(string(r.Key), w.name) || mentions(string(r.Value), w.name) || bytes.Equal(r.Value, w.value)
	}
	for _, topic := range written(b.cluster.traffic.story(), b.settings.Inputs) {
		if b.learned.writesTo(topic) {
			continue
		}
		found, err := b.has(ctx, topic, isAbout)
		if err != nil {
			return nil, err
		}
		if found {
			topics = append(topics, topic)
		}
	}
	return topics, nil
}

// has says that a topic has such a record.
func (b *badRun) has(ctx context.Context, topic string, wanted func(*kgo.Record) bool) (found bool, err error) {
	err = b.cluster.read(ctx, topic, kgo.ReadCommitted(), func(r *kgo.Record) { found = found || wanted(r) })
	return found, err
}

// readPrinted reads all that the program has printed.
func (b *badRun) readPrinted() ([]byte, error) {
	out, err := b.printed.text(b.printed.stdout)
	if err != nil {
		return nil, err
	}
	errs, err := b.printed.text(b.printed.stderr)
	return slices.Concat(out, []byte("\n"), errs), err
}
