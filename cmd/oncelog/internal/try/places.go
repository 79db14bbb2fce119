package try

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/match"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/internal/phrase"
)

// guessPlaces returns where each output names its input records, unless that is the first key in a result. For the
// outputs where this is only a guess, it also returns the keys to omit from the input of a run that shows more.
func guessPlaces(m *match.Matcher, outputs []output) (places map[string]match.Place, omit map[string][]string) {
	places, omit = map[string]match.Place{}, map[string][]string{}
	for i := range outputs {
		place, keys := m.Learn(outputs[i].texts())
		if !place.IsZero() {
			places[outputs[i].name] = place
		}
		if len(keys) > 0 {
			omit[outputs[i].name] = keys
		}
	}
	return places, omit
}

// texts returns the results of o, except for the records of a topic that name no input record, and the rows of --before that the
// program has not changed.
func (o *output) texts() (all []match.Result) {
	if o.initial != nil {
		return o.changedRows()
	}
	for i := range o.results {
		if !o.topic || o.results[i].first != "" {
			all = append(all, o.results[i].Result)
		}
	}
	return all
}

// regrouped returns the topics that group the input by keys of their own. There are none if any result names an input record:
// a topic beside such an output may as well hold metrics.
func (t *trial) regrouped(outputs []output) (topics []string) {
	for _, o := range outputs {
		if o.inferred {
			continue
		}
		if len(o.texts()) > 0 {
			return nil
		}
		keys := map[string]bool{}
		for i := range o.results {
			keys[o.results[i].Key] = true
		}
		allHaveKeys := len(keys) > 0 && !keys[""]
		if allHaveKeys && len(keys) < len(t.input) && t.settings.Match == "" {
			topics = append(topics, o.name)
		}
	}
	return topics
}

// confirmPlaces settles the places that the baseline run t has only guessed, and counts its results in l accordingly.
// It returns an error with advice if the results of an output cannot be assigned to input records.
func (s *session) confirmPlaces(ctx context.Context, t *trial, l *plan.Learned) error {
	m, err := t.matcher()
	if err != nil || len(t.baseline.omit) == 0 {
		return err
	}
	var fewer []output
	var omitted []string
	for i := range t.baseline.outputs {
		o := &t.baseline.outputs[i]
		if t.baseline.omit[o.name] == nil {
			continue
		}
		if !slices.Equal(omitted, t.baseline.omit[o.name]) {
			omitted = t.baseline.omit[o.name]
			if fewer, err = s.runWithout(ctx, omitted, l.StartsAtEnd); err != nil {
				return fmt.Errorf("the keys are small numbers, so a run without the keys %s was to show where they stand in %s, but %w\n%s",
					story.ListOf(omitted, len(omitted)), phrase.Shorten(o.name, judge.MaxName), err, matchAdvice)
			}
		}
		l.Places[o.name], err = m.Confirm(o.texts(), fewer[i].texts(), omitted)
		if err != nil && o.inferred {
			l.Unjudged = append(l.Unjudged, o.name)
		} else if ambiguous, ok := errors.AsType[*match.AmbiguousError](err); ok {
			return fmt.Errorf("oncelog cannot tell which input record a result in %s belongs to. This one has the keys %s:\n  %s\n%s",
				phrase.Shorten(o.name, judge.MaxName), story.ListOf(ambiguous.Keys, len(ambiguous.Keys)),
				story.InLine(phrase.Shorten(ambiguous.Text, maxQuoted)), matchAdvice)
		}
	}
	t.setYields(l, t.countAll(m, t.baseline.outputs, l.Places))
	return nil
}

const matchAdvice = "Say where the key is: --match with a JSON field, or with a regular expression whose first group is the key"

// runWithout runs the program without a failure, and without the input records that have one of the keys. It returns
// the outputs.
func (s *session) runWithout(ctx context.Context, keys []string, startsAtEnd bool) (_ []output, err error) {
	t := s.trial(0, working)
	if t.dir = filepath.Join(t.dir, "fewer"); startsAtEnd {
		t.phase = unwritten
	}
	t.input = nil
	for _, r := range s.Input {
		if slices.Contains(keys, story.Identity(r.Key, r.Value)) {
			t.omitted = append(t.omitted, r)
		} else {
			t.input = append(t.input, r)
		}
	}
	t.plain = t.input
	t.baseline.hasNoRelay = len(s.first.baseline.outputs) == 1
	defer func() { err = errors.Join(err, t.close()) }()
	ctx, cancel := boundRun(ctx, t.settings, new(plan.Learned), 0)
	defer cancel()
	if _, err := t.workWithoutFailure(ctx); err != nil {
		return nil, err
	}
	if _, err := t.stop(ctx); err != nil {
		return nil, err
	}
	_, err = t.yields(ctx)
	return t.baseline.outputs, err
}
