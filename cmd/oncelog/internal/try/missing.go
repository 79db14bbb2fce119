package try

// This file repeats the baseline run if a topic that did not exist yet may have changed its results. oncelog learns the topics
// of a program from that run, so it can create them in advance only for later ones. A client that does not retry the first
// UNKNOWN_TOPIC_OR_PARTITION drops a record, and the baseline would expect that loss of every run.

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/report"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

const (
	// maxDiscarded limits the repetitions of the baseline run. A program that exits at a missing topic shows one topic in each.
	maxDiscarded = 4
	// discardedPrefix begins the directory of a discarded baseline run, below that of run 0.
	discardedPrefix = "missing-topics-"
)

// errRefuted ends the runs of a try whose baseline run must be repeated; see controlRefutes.
var errRefuted = errors.New("the control run has not confirmed the baseline run")

// missingTopics holds what a baseline run has shown about the topics that did not exist when the program needed them.
type missingTopics struct {
	partitions map[string]int32         // by topic, at the end of the run
	copies     map[string][]*kgo.Record // Observation.Copies
	letters    []*kgo.Record            // Observation.Letters
	exited     bool                     // the program ended with an error
}

func (m *missingTopics) names() []string { return slices.Sorted(maps.Keys(m.partitions)) }

// noteMissing sets t.baseline.missing at the end of a baseline run, whose brokers must still be running. exited means that the
// program has ended with an error, so that its results have not been read.
func (t *trial) noteMissing(ctx context.Context, exited bool) error {
	ctx, cancel := context.WithTimeout(ctx, t.settings.Timeout)
	defer cancel()
	partitions, err := t.neededMissing(ctx)
	if err != nil || len(partitions) == 0 {
		return err
	}
	if exited {
		unreadable := t.inferOutputs(ctx)
		if unreadable == nil {
			_, unreadable = t.yields(ctx)
		}
		if unreadable != nil { // such as a table that it has not created; its exit is the error to report
			return nil
		}
	}
	copies, err := t.readCopies(ctx)
	if err != nil {
		return err
	}
	letters, err := t.cluster.deadLetters(ctx)
	t.baseline.missing = missingTopics{partitions: partitions, copies: copies, letters: letters, exited: exited}
	return err
}

// neededMissing returns the partition counts of the topics that did not exist when the program asked for them, and that it has
// written to or may have tried to. It omits those of a state store, which the program must create itself.
func (t *trial) neededMissing(ctx context.Context) (map[string]int32, error) {
	c := t.cluster
	if err := c.createMissing(ctx, t.settings.Partitions); err != nil || len(c.created) == 0 {
		return nil, err
	}
	topics, err := kadm.NewClient(c.plain).ListTopics(ctx)
	if err != nil {
		return nil, fmt.Errorf("list the topics: %w", err)
	}
	written, partitions := story.Written(c.traffic.story(), t.settings.Inputs), map[string]int32{}
	for _, topic := range c.created {
		reads := func(l *story.Line) bool { return l.API == "ListOffsets" && slices.Contains(l.Topics(), topic) }
		mayHaveTried := c.traffic.missedAtWork(topic) && !c.traffic.any(reads) && !story.IsState(topic)
		if topics.Has(topic) && (mayHaveTried || slices.Contains(written, topic)) {
			partitions[topic] = int32(len(topics[topic].Partitions))
		}
	}
	return partitions, nil
}

// missedAtWork reports whether topic did not exist when the program asked for it after it had received input.
func (t *traffic) missedAtWork(topic string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.missingAtWork[topic]
}

// unwritten returns the missing topics of the baseline run t that it has not written to.
func (t *trial) unwritten() []string {
	written := story.Written(t.cluster.traffic.story(), t.settings.Inputs)
	return slices.DeleteFunc(t.baseline.missing.names(), func(topic string) bool { return slices.Contains(written, topic) })
}

// seemsToAggregate reports whether the baseline run t, which l describes, should be repeated before the control run. In a topic
// with fewer results than input records, that run cannot tell an aggregate from a dropped record: both give it more results.
// A program that only passes records on is likely a filter, which gives it the same results, so it is left to controlRefutes.
func (t *trial) seemsToAggregate(l *plan.Learned) bool {
	e := t.evidence()
	e.Usual = l.Yields
	hasOwnKeys := slices.ContainsFunc(l.Yields, func(y judge.Yield) bool { return y.OwnKeys })
	return e.MayAggregate() && (hasOwnKeys || len(l.AtShutdown) > 0 || !t.onlyCopies())
}

// onlyCopies reports whether each record in the output topics of the baseline run t has the value of an input record.
func (t *trial) onlyCopies() bool {
	values := map[string]bool{}
	for _, r := range t.input {
		values[string(r.Value)] = true
	}
	isNew := func(r *kgo.Record) bool { return !values[string(r.Value)] }
	return !slices.ContainsFunc(t.settings.Outputs, func(topic string) bool {
		return slices.ContainsFunc(t.baseline.missing.copies[topic], isNew)
	})
}

// suspectTopics returns the missing topics of the baseline run t, which l describes, that are not outputs, and for which it may
// have dropped a record. The control run shows such a drop only if it begins with them.
//
// Nearly every program asks for a topic before it exists, so only a suspicion repeats the baseline.
// The client library is no evidence, because a program can give up by its own timeout. Creating the
// topic before the response would hide a loss that Kafka shows.
func (t *trial) suspectTopics(l *plan.Learned) []string {
	isIncomplete := func(y judge.Yield) bool {
		return !y.IsEmpty() && !y.Inferred && len(t.withoutResult([]judge.Yield{y})) > 0
	}
	if !slices.ContainsFunc(l.Yields, isIncomplete) {
		return t.unwritten()
	}
	named := t.settings.NamedTopics()
	return slices.DeleteFunc(t.baseline.missing.names(), func(topic string) bool { return slices.Contains(named, topic) })
}

// provideSuspects makes all later runs begin with the suspect topics of the baseline run, which l describes.
func (s *session) provideSuspects(l *plan.Learned) {
	if s.suspects = nil; s.canRepeatBaseline() {
		s.suspects = s.first.suspectTopics(l)
	}
	if len(s.suspects) == 0 {
		return
	}
	topics := map[string]int32{}
	for _, topic := range s.suspects {
		topics[topic] = s.first.baseline.missing.partitions[topic]
	}
	maps.Copy(topics, s.result.Settings.Topics)
	s.result.Settings.Topics = topics
}

// controlRefutes reports whether a baseline run that may have dropped a record must be repeated, because the control run has not
// confirmed it: that run has other results, takes a topic for an aggregate, or writes to a further topic.
func (s *session) controlRefutes(control *verdict.Run) bool {
	l := &s.result.Learned
	switch hasMore := func(w judge.Wrong) bool { return len(w.Doubled)+len(w.Differs) > 0 }; {
	case !s.canRepeatBaseline() || len(control.BaselineCauses) > 0:
		return false
	case slices.ContainsFunc(control.Varying, hasMore):
		return true
	case !l.MayAggregate && len(s.suspects) == 0:
		return false
	}
	written := story.Written(s.first.cluster.traffic.story(), s.Settings.Inputs)
	isNew := func(topic string) bool { return !slices.Contains(written, topic) }
	return control.Outcome != verdict.Kept || len(l.Aggregates) > 0 || slices.ContainsFunc(control.Written, isNew)
}

// controlBlamesTopics reports whether the control run differs from the baseline run in a way that a missing topic can explain: a
// record has more results, or other ones. Records that only vanish, and rows that pile up, point to the state of an earlier run.
func (s *session) controlBlamesTopics() bool {
	r := s.result
	if len(r.Tried) == 0 || r.Tried[0].Outcome != verdict.Broken || len(r.BaselineCauses) > 0 {
		return false
	}
	return slices.ContainsFunc(r.Tried[0].Effects, func(w judge.Wrong) bool {
		source := r.Settings.EffectSource(w.Effect)
		isLeftOver := r.Settings.KeepsState() && source != "" && config.IsOutside(source)
		return len(w.Doubled)+len(w.Values) > 0 && !isLeftOver
	})
}

// canRepeatBaseline reports whether the last baseline run has lacked a topic, and another one is allowed.
func (s *session) canRepeatBaseline() bool {
	return s.first != nil && len(s.first.baseline.missing.partitions) > 0 && len(s.discarded) < maxDiscarded
}

// discardBaseline returns the session to its state before the baseline run, except that all runs now begin with the topics that
// this run has lacked. It keeps that run for judgeDiscarded, and removes the files of all others.
func (s *session) discardBaseline() error {
	t, r := s.first, s.result
	s.first, s.discarded = nil, append(s.discarded, t)
	settings := r.Settings
	settings.Outputs, settings.OwnPartitions = s.Settings.Outputs, nil // A dead-letter topic may be an output only in that run.
	settings.Inferred = nil
	settings.Topics = maps.Clone(t.baseline.missing.partitions)
	maps.Copy(settings.Topics, r.Settings.Topics)
	*r = verdict.Result{Try: r.Try, Began: r.Began, Settings: settings, Tried: []verdict.Run{}, Effects: []verdict.Effect{}}
	s.concurrent, s.slots, s.freeSlots, s.endedRuns = false, 0, nil, nil
	s.single.Store(false)
	s.paired.Store(false)

	runs, err := os.ReadDir(filepath.Dir(t.dir))
	for _, run := range runs {
		if run.IsDir() && run.Name() != filepath.Base(t.dir) {
			err = errors.Join(err, os.RemoveAll(filepath.Join(filepath.Dir(t.dir), run.Name())))
		}
	}
	return errors.Join(err, t.moveAside(fmt.Sprint(discardedPrefix, len(s.discarded))))
}

// moveAside moves the files of the run t into a new directory with the given name, below its own.
func (t *trial) moveAside(name string) error {
	from := t.dir
	entries, err := os.ReadDir(from)
	if err != nil {
		return err
	}
	t.dir = filepath.Join(from, name)
	err = os.Mkdir(t.dir, verdict.DirMode)
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), discardedPrefix) {
			err = errors.Join(err, os.Rename(filepath.Join(from, e.Name()), filepath.Join(t.dir, e.Name())))
		}
	}
	return err
}

func (s *session) lastDiscarded() *trial {
	if len(s.discarded) == 0 {
		return nil
	}
	return s.discarded[len(s.discarded)-1]
}

// endsLikeDiscarded reports whether the baseline run t, which has committed its input and whose results so far are yields, need not
// wait for more. The run that it repeats must have written to all its missing topics, and has then waited in vain: either with
// the same results, or after it had committed its input too.
func (t *trial) endsLikeDiscarded(yields []judge.Yield) bool {
	earlier := t.baseline.repeats
	hasResults := slices.ContainsFunc(yields, func(y judge.Yield) bool { return !y.IsEmpty() })
	if earlier == nil || !hasResults || len(earlier.unwritten()) > 0 {
		return false
	}
	return earlier.baseline.commitsLast || sameResults(earlier.baseline.results, yields)
}

// onlyRestores reports whether the baseline run t repeats one that has done all its work, and neither has received a record
// from a topic that it writes. Such a program reads that topic only at its start, if it exists, to restore its state.
func (t *trial) onlyRestores() bool {
	readsOwn := func(t *trial) bool {
		lines := t.cluster.traffic.story()
		written := story.Written(lines, nil)
		isOwn := func(topic string) bool { return slices.Contains(written, topic) }
		return slices.ContainsFunc(lines, func(l story.Line) bool { return l.HasRecords() && slices.ContainsFunc(l.Topics(), isOwn) })
	}
	earlier := t.baseline.repeats
	return earlier != nil && earlier.baseline.commitsLast && len(earlier.unwritten()) == 0 && !readsOwn(earlier) && !readsOwn(t)
}

// exhaustedAdvice returns advice if the baseline run has lacked a topic after the last repetition that is allowed, or else "".
func (t *trial) exhaustedAdvice() string {
	topics, repetitions := t.baseline.missing.names(), 0
	for earlier := t.baseline.repeats; earlier != nil; earlier = earlier.baseline.repeats {
		topics = slices.Concat(earlier.baseline.missing.names(), topics)
		repetitions++
	}
	if repetitions < maxDiscarded || len(t.baseline.missing.partitions) == 0 {
		return ""
	}
	return fmt.Sprintf("The first run was repeated %d times, and each time the program asked for another topic that did not exist. "+
		"Create its topics in advance: add --topic %s, and any others that it writes to", repetitions, strings.Join(topics, " --topic "))
}

// discardedRemarks returns a sentence on why the baseline run was repeated, if it was.
func (s *session) discardedRemarks() []string {
	var topics []string
	for _, t := range s.discarded {
		topics = append(topics, t.baseline.missing.names()...)
	}
	if len(topics) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("The first run began without %s, so it was repeated.", listTopics(topics))}
}

// listTopics returns a phrase such as "the topics audit and receipts".
func listTopics(topics []string) string {
	if len(topics) == 1 {
		return "the topic " + topics[0]
	}
	return "the topics " + strings.Join(topics, " and ")
}

// judgeDiscarded compares the discarded baseline runs with the final one, and adds a note to the result for each that did harm.
// It returns an error if the verdict lacks such harm, because a missing topic is a failure too.
func (s *session) judgeDiscarded() error {
	r := s.result
	for _, t := range s.discarded {
		wrong, err := t.compareWith(&r.Learned)
		if err != nil {
			return err
		}
		topics := t.baseline.missing.names()
		for _, w := range wrong {
			text := fmt.Sprintf("after a first run that began without %s, %s", listTopics(topics), w)
			if !r.Admits(&w) {
				return fmt.Errorf("%s. No run with a failure shows such harm, so there is no verdict.%s\n"+
					"Let the program retry just the write that gets UNKNOWN_TOPIC_OR_PARTITION. "+
					"If its topics always exist before it starts, use --topic %s\n"+
					"The files of that run are in %s", text, moreRunsAdvice(r), strings.Join(topics, " --topic "), t.dir)
			}
			if at := slices.IndexFunc(r.Effects, func(e verdict.Effect) bool { return e.Name == w.Effect }); len(w.Lost) > 0 {
				r.Effects[at].OnlyLongOutages = false
			}
			r.Notes = append(r.Notes, fmt.Sprintf("%s. The files of that run are in %s.", report.Capital(text), t.dir))
		}
	}
	return nil
}

// moreRunsAdvice returns sentences, with a leading space, if the plan of r was cut short, or else "".
func moreRunsAdvice(r *verdict.Result) string {
	switch how := r.HowToTryMore(); {
	case r.Untried == 0:
		return ""
	case how != "":
		return " " + r.Shortfall() + " The others may show it." + how
	}
	return " " + r.Shortfall()
}

// compareWith returns the harm in the discarded baseline run t, by the standard of the final one, which l describes.
func (t *trial) compareWith(l *plan.Learned) ([]judge.Wrong, error) {
	t.learned, t.sent = l, l.Sent
	m, err := t.matcher()
	if err != nil {
		return nil, err
	}
	outputs := make([]output, len(l.Yields))
	for i, y := range l.Yields {
		outputs[i] = output{name: y.Effect, topic: true} // if the program never got to write to it
		if at := slices.IndexFunc(t.baseline.outputs, func(o output) bool { return o.name == y.Effect }); at >= 0 {
			outputs[i] = t.baseline.outputs[at]
		}
	}
	e := t.evidence()
	e.Yields, e.Copies, e.Letters = t.countAll(m, outputs, l.Places), t.baseline.missing.copies, t.baseline.missing.letters
	e.Unstable, e.Unordered, e.Unjudged, e.Unended = l.Unstable, l.Unordered, l.Unjudged, t.baseline.missing.exited
	return e.LastingHarm(), nil
}
