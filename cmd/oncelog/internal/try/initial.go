package try

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/match"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
)

// initialRows holds an output of --effects after each of two runs of --before. They differ in fields such as serial ids.
type initialRows struct{ first, second output }

// readInitial returns what --before alone puts into each output of --effects, or nil without --before. It uses a separate run
// without the program, because even a query may change something: sqlite3 creates the file that it reads.
func (s *session) readInitial(ctx context.Context, l *plan.Learned) (all []output, err error) {
	if s.Settings.Before == "" || !slices.ContainsFunc(s.Settings.Effects, config.IsOutside) {
		return nil, nil
	}
	t := s.trial(0, working)
	t.dir, t.sent = filepath.Join(t.dir, "initial"), l.Sent
	t.baseline.keepsKeyless = true
	defer func() { err = errors.Join(err, t.close(), os.RemoveAll(t.dir)) }()
	ctx, cancel := boundRun(ctx, t.settings, l, 0)
	defer cancel()
	if err := t.prepare(ctx); err != nil {
		return nil, err
	}
	m, err := t.matcher()
	if err != nil {
		return nil, err
	}
	for i := range t.settings.Effects {
		o, err := t.readLines(ctx, m, i)
		if err != nil { // Nothing is there yet, such as a table that the program creates.
			o.results = nil
		}
		all = append(all, o)
	}
	return all, context.Cause(ctx)
}

// findInitialRows sets s.initial, so that the baseline run does not take the rows of --before for results.
func (s *session) findInitialRows(ctx context.Context) error {
	if s.Settings.IsProducer() { // Its keys are not known yet.
		return nil
	}
	first, err := s.readInitial(ctx, new(plan.Learned))
	namesRecord := func(o output) bool {
		return slices.ContainsFunc(o.results, func(r result) bool { return r.first != "" })
	}
	if err != nil || !slices.ContainsFunc(first, namesRecord) {
		return err
	}
	second, err := s.readInitial(ctx, new(plan.Learned))
	s.initial = map[string]*initialRows{}
	for i, o := range second {
		s.initial[o.name] = &initialRows{first[i], o}
	}
	return err
}

// learnInitial stores in l the contents with which the runs after the baseline run t begin. It reads them anew, because
// --before may not undo the program's work.
func (s *session) learnInitial(ctx context.Context, t *trial, l *plan.Learned) error {
	outputs, err := s.readInitial(ctx, l)
	if err != nil {
		return err
	}
	m, err := t.matcher()
	if err != nil {
		return err
	}
	for i, o := range outputs {
		y, initial := &l.Yields[len(t.settings.Outputs)+i], o.count(m, l.Places[o.name])
		y.SetInitial(&initial, t.settings.Ignored)
		if len(y.Changes) == 0 && !y.Unchanged { // The values stand in other lines than their keys, as redis-cli prints them.
			y.Changes = nil
		}
		if y.Initial != nil && len(o.keyless) > 0 { // for Yield.OmitInitial
			y.Initial[""] = o.keyless
		}
	}
	t.setYields(l, l.Yields)
	return nil
}

// countAll returns the results of the outputs by input record, and relates them to the rows of --before.
func (t *trial) countAll(m *match.Matcher, outputs []output, places map[string]match.Place) (all []judge.Yield) {
	for i, o := range outputs {
		place := places[o.name]
		y := o.count(m, place)
		switch {
		case t.learned == nil && o.initial != nil:
			first, second := o.initial.first.count(m, place), o.initial.second.count(m, place)
			y.FindInitialUnstable(&first, &second, t.settings.Ignored)
			y.SetInitial(&second, t.settings.Ignored)
		case t.learned != nil && t.learned.Yields[i].Changes != nil && y.Values != nil:
			y.OmitInitial(&t.learned.Yields[i], t.aborted, t.settings.Ignored)
			y.CountChanges(&t.learned.Yields[i], t.settings.Ignored)
		}
		all = append(all, y)
	}
	return all
}

// changedRows returns the rows of o that the program has added or updated or, if there are none, those that it has deleted.
// It requires o.initial.
func (o *output) changedRows() []match.Result {
	if added := rowsWithout(o.results, o.initial.second.results); len(added) > 0 {
		return added
	}
	return rowsWithout(o.initial.second.results, o.results)
}

// rowsWithout returns the rows that have no equal among others. Each of those matches only once.
func rowsWithout(rows, others []result) (left []match.Result) {
	count := map[string]int{}
	for _, r := range others {
		count[r.compared]++
	}
	for _, r := range rows {
		if count[r.compared]--; count[r.compared] < 0 {
			left = append(left, r.Result)
		}
	}
	return left
}
