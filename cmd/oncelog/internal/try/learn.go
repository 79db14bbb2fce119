package try

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/internal/procgroup"
)

// learn runs the program under test without failures, and stores its requests and results in s.result.Learned as the
// baseline for later runs. It returns an error with advice if the program produces no results.
func (s *session) learn(ctx context.Context) error {
	if err := s.findInputs(ctx); err != nil {
		return err
	}
	if err := s.findInitialRows(ctx); err != nil {
		return err
	}
	return s.learnBaseline(ctx)
}

// learnBaseline performs the baseline run, and repeats it if a missing topic has spoiled it, or may have.
func (s *session) learnBaseline(ctx context.Context) error {
	learned, err := s.runBaseline(ctx)
	t := s.first
	if s.canRepeatBaseline() && ctx.Err() == nil && len(s.result.BaselineCauses) == 0 && (err != nil || t.seemsToAggregate(learned)) {
		if err := s.discardBaseline(); err != nil {
			return err
		}
		return s.learnBaseline(ctx)
	}
	var onSlots []string
	if err == nil {
		s.provideSuspects(learned)
		onSlots, err = s.learnSlots(ctx, t, learned)
	}
	if err == nil {
		err = s.learnInitial(ctx, t, learned)
	}
	if err == nil {
		err = errors.Join(t.checkUsed(learned), t.calls.checkKeys())
	}
	if err == nil && learned.Out == 0 {
		why, advice := t.whyNoEffects(learned)
		err = errors.New(withPrinted(why, t.dir, withShutdownAdvice(learned, advice)))
	}
	if err != nil {
		return t.describe(err)
	}
	t.learnState(learned)
	learned.Remarks = slices.Concat(s.discardedRemarks(), t.remarks(learned), onSlots)
	s.result.Learned = *learned
	return nil
}

// runBaseline performs the baseline run as s.first, and assigns its results to the input records.
func (s *session) runBaseline(ctx context.Context) (*plan.Learned, error) {
	t := s.trial(0, working)
	learned, err := s.observe(ctx, t)
	// The program has connected, or the try ends.
	s.Advise = nil
	if err == nil && (learned.Out == 0 || len(s.Settings.Inputs) > 0) && t.cluster.traffic.startedAtEnd() { // --before may have put rows there
		t = s.trial(0, unwritten)
		if learned, err = s.observe(ctx, t); err == nil {
			learned.StartsAtEnd = true
		}
	}
	if s.first = t; err != nil {
		return nil, err
	}
	e := t.evidence()
	e.Client = learned.Client.Name
	if err := s.result.RejectBaseline(e.HarmWithoutFailure(0)); err != nil {
		return nil, err
	}
	return learned, s.confirmPlaces(ctx, t, learned)
}

// checkUsed returns an error if the program produced results without contacting the relay (proxy) for an external
// service named by --uses, because no failure could then be injected there.
func (t *trial) checkUsed(l *plan.Learned) error {
	for _, name := range t.settings.Uses {
		if l.Out > 0 && !t.cluster.traffic.hasContacted(name) {
			return fmt.Errorf("the program did not connect to the address in %s. Give --uses the variable that the program reads, "+
				"and check that no .env file or setting overrides it", name)
		}
	}
	return nil
}

func (s *session) observe(ctx context.Context, t *trial) (l *plan.Learned, err error) {
	defer func() { err = errors.Join(err, t.close()) }()
	l, err = s.observeWork(ctx, t)
	var own *programError
	if exited := errors.As(err, &own) && len(t.programs) == 0; !t.hasBacklog && (err == nil || exited) {
		err = errors.Join(err, t.noteMissing(ctx, exited))
	}
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, 2*startupLimit(l, t.settings)+runLimit(t.settings, l), errLate)
	defer cancel()
	if t.settings.IsProducer() && l.Out > 0 {
		if l.Remembers, err = t.remembers(ctx, l); err != nil {
			return nil, err
		}
	}
	return l, nil
}

// observeWork runs the program without failures until it has done its work, stops it, and returns what the run showed:
// its requests, results, CPU use and client library.
func (s *session) observeWork(ctx context.Context, t *trial) (l *plan.Learned, err error) {
	ctx, cancel := boundRun(ctx, t.settings, new(plan.Learned), 0)
	defer cancel()
	defer func() {
		if err != nil && errors.Is(context.Cause(ctx), errLate) {
			err = errLate
		}
	}()
	before := readLoad()
	p, err := t.workWithoutFailure(ctx)
	if err != nil {
		return nil, err
	}
	l = &plan.Learned{Seconds: p.seconds, In: len(s.Input), Stays: t.phase != exited, NoSignals: !procgroup.HasSignals}
	after := readLoad()
	l.CommitsLast, l.CommitsLate = p.commitsLast(), p.commitDelay() > t.settings.Quiet/2
	if pause := p.longestPause(); pause > t.settings.Quiet.Seconds() {
		l.Pause = pause
	}
	if l.IgnoresSIGTERM, err = t.stop(ctx); err != nil {
		return nil, err
	}
	l.CPUShare = t.used.Seconds() / l.Seconds
	l.PeakMemory = t.peakMemory
	l.FreeProcessors = after.freeSince(before, t.used.Seconds()/time.Since(t.began).Seconds())
	t.learnRequests(l, p.working)
	if err := s.learnResults(ctx, t, l); err != nil {
		return nil, err
	}
	t.baseline.results, t.baseline.commitsLast = p.results, l.CommitsLast
	l.AtShutdown = p.writtenAtShutdown(l.Yields, t.settings.Outputs)
	shown, err := t.clientHints()
	if err != nil {
		return nil, err
	}
	l.Client = judge.Recognize(shown, libraries(goProgram(t.settings.Program)))
	e := t.evidence()
	l.CommitsFirst, l.Writes = e.CommitsFirst(), e.WritesByKey()
	l.Relayed, l.CalledLate = t.relayedTopics(p.beforeRelay, p.results), e.CalledAfterCommit()
	return l, nil
}

func (t *trial) workWithoutFailure(ctx context.Context) (p pace, err error) {
	if err := t.open(ctx, plan.Failure{Act: plan.Nothing}); err != nil {
		return p, err
	}
	if _, err := t.start(); err != nil {
		return p, err
	}
	if _, err := t.wait(ctx, t.cluster.traffic.readsOther(t.settings)); err != nil {
		return p, err
	}
	if t.otherInput() != "" { // it would wait for records until the timeout
		return p, errLate
	}
	return t.awaitWork(ctx)
}

// learnRequests fills in the fields of l that derive from the baseline run's requests, such as Steps and Kinds.
// Failures are tried only at the requests in working, which were sent before the shutdown.
func (t *trial) learnRequests(l *plan.Learned, working []story.Line) {
	traffic := t.cluster.traffic
	l.Encrypted = traffic.encryptedServices()
	l.ServiceSteps = plan.ServiceSteps(plan.SeparateRecords(working, t.recordsByKey()), t.settings.Uses, l.Encrypted)
	l.FirstWrites, l.Unrecognized = plan.FirstWrites(working), plan.Unrecognized(working)
	if first := slices.IndexFunc(working, func(l story.Line) bool { return l.API == "Produce" || l.API == story.APIPost }); first >= 0 {
		l.Startup = (working[first].Ms - working[0].Ms) / 1000
	}
	for i := range working {
		for _, step := range working[i].Steps {
			if slices.Contains(plan.DecisiveAPIs, step.API) && (!working[i].EmptyPoll || step.API == story.APICall) {
				l.Steps = append(l.Steps, step)
			}
		}
	}
	l.NoteRelay(working)
	traffic.mu.Lock()
	defer traffic.mu.Unlock()
	l.Written, l.Session = traffic.written, traffic.session
	l.Kinds = map[string]int{}
	for _, line := range traffic.lines {
		if line.Joins && !slices.Contains(l.Groups, line.Group) {
			l.Groups = append(l.Groups, line.Group)
		}
		if api := line.StepAPI(); api != "" {
			l.Kinds[api]++
		}
		for _, topic := range line.Topics() {
			if !line.ExpectsResponse() && !slices.Contains(l.Unacknowledged, topic) {
				l.Unacknowledged = append(l.Unacknowledged, topic)
			}
			if line.Acks == 1 && !slices.Contains(l.LeaderAcked, topic) {
				l.LeaderAcked = append(l.LeaderAcked, topic)
			}
		}
	}
}

// recordsByKey counts the input records of each key.
func (t *trial) recordsByKey() map[string]int {
	records := map[string]int{}
	for _, r := range t.input {
		records[story.Identity(r.Key, r.Value)]++
	}
	return records
}

// learnResults reads the outputs of the baseline run t, and stores them in l as the expected results of every run. If
// the user named no outputs, it uses the topics that the program wrote to.
func (s *session) learnResults(ctx context.Context, t *trial, l *plan.Learned) (err error) {
	lines := t.cluster.traffic.story()
	if len(t.settings.Outputs)+len(t.settings.Effects) == 0 {
		t.settings.Outputs, s.foundTopics = story.Written(lines, t.settings.Inputs), true
	}
	if t.settings.IsProducer() {
		l.Sent = sentKeys(lines)
		t.sent = l.Sent
	}
	if err := t.inferOutputs(ctx); err != nil {
		return err
	}
	if t.settings.OwnPartitions, err = t.cluster.ownPartitions(ctx, t.settings); err != nil {
		return err
	}
	yields, err := t.yields(ctx)
	if err != nil {
		return err
	}
	l.Places, l.IgnoresReads = t.places, t.baseline.ignoresReads && len(t.settings.Calls) > 0
	t.setYields(l, yields)
	return t.learnDeadLetters(ctx, l)
}

// setYields stores the results of the baseline run t in l.
func (t *trial) setYields(l *plan.Learned, yields []judge.Yield) {
	l.Yields, l.LeftOut = yields, t.leftOut(yields)
	l.CountOut()
}

// remarks returns sentences on what the baseline run t has shown about the program's pace and its keys, and on input
// records that have no result.
func (t *trial) remarks(l *plan.Learned) (all []string) {
	if s := t.settings; s.Fixture {
		all = append(all, fmt.Sprintf("The input is the records of %s in %s. Other records, group offsets and topic settings are not used.",
			strings.Join(s.Inputs, " and "), s.Data))
	}
	if l.StartsAtEnd {
		all = append(all, "It starts at the end of its input, so the first run was repeated with records that arrive after its start.")
	}
	if len(t.settings.EffectsNames) == 0 && slices.ContainsFunc(t.settings.Effects, func(e string) bool { return len(e) > judge.MaxName }) {
		all = append(all, "To give the results of --effects a short name, use --effects-name.")
	}
	if len(l.AtShutdown) > 0 {
		all = append(all, "It wrote results only when it shut down, so no failure can be aimed at them. "+verdict.IntervalAdvice(l.Client))
	}
	if l.Pause > 0 {
		all = append(all, fmt.Sprintf("It paused for up to %.1f s before a result, so each run waits for that.", l.Pause))
	}
	for _, name := range slices.Sorted(maps.Keys(l.Places)) {
		place, name := l.Places[name], phrase.Shorten(name, judge.MaxName)
		if place.Many {
			all = append(all, fmt.Sprintf("A result in %s holds several records, and counts for each of them.", name))
		}
		if place.OwnKeys {
			all = append(all, fmt.Sprintf("The records in %s name no input record, so they are compared by their own keys.", name))
		}
		if len(place.Fields) > 0 {
			all = append(all, fmt.Sprintf("A result in %s names its record in %s.", name, story.InLine(place.Fields[0])))
		}
	}
	if keys := t.withoutResult(l.Yields); len(keys) > 0 {
		text := fmt.Sprintf("%d of %d records have no result of their own, such as %s. Later runs expect the same.",
			len(keys), l.In, story.InLine(keys[0]))
		if l.Stays {
			text += fmt.Sprintf(" If the program does not filter or combine records, but waits for more than %v, use a longer --quiet.",
				t.settings.Patience())
		}
		all = append(all, text)
	}
	return all
}

// sentKeys counts the records that the program has written, by key.
func sentKeys(lines []story.Line) map[string]int {
	sent := map[string]int{}
	for i := range lines {
		for _, p := range lines[i].Parts {
			for _, key := range p.Keys {
				if lines[i].API == "Produce" {
					sent[key]++
				}
			}
		}
	}
	return sent
}

// startupLimit returns how long a program without --input may stay silent after its start, and still have work: three
// times its observed startup time plus twice s.Quiet.
func startupLimit(l *plan.Learned, s *config.Settings) time.Duration {
	return time.Duration(3*l.Startup*float64(time.Second)) + 2*s.Quiet
}

// remembers restarts a producer after its run without failures, and reports whether it writes nothing again, as an
// outbox relay does. Such a program can be killed in later runs. The extra instance is omitted from the request log.
func (t *trial) remembers(ctx context.Context, l *plan.Learned) (bool, error) {
	traffic, phase := t.cluster.traffic, t.phase
	defer traffic.forgetLinesAfter(t.starts)
	defer func() { t.phase = phase }()
	writes := traffic.watch(func(l *story.Line) bool { return l.API == "Produce" })
	t.phase, t.startup = probing, 2*startupLimit(l, t.settings)
	if _, err := t.start(); err != nil {
		return false, err
	}
	_, waited := t.wait(ctx, writes)
	if _, err := t.stop(ctx); err != nil {
		return false, err
	}
	var own *programError
	switch {
	case isClosed(writes), errors.As(waited, &own):
		return false, nil
	case waited != nil:
		return false, waited
	}
	l.ConnectsLate = !traffic.connected(t.starts)
	yields, err := t.yields(ctx)
	return err == nil && len(judge.Compare(l.Yields, yields)) == 0, err
}

// forgetLinesAfter removes from the request log the entries of all program instances with a number above program.
func (t *traffic) forgetLinesAfter(program int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.lines = slices.DeleteFunc(t.lines, func(l *story.Line) bool { return l.Program > program })
}

// leftOut returns the keys of the input records that have no result in yields, or nil if that applies to more than half
// of the input.
func (t *trial) leftOut(yields []judge.Yield) (keys []string) {
	if slices.ContainsFunc(yields, func(y judge.Yield) bool { return y.OwnKeys }) {
		return nil
	}
	for _, r := range t.input {
		key := story.Identity(r.Key, r.Value)
		hasResult := func(y judge.Yield) bool { return !y.Inferred && y.Results()[key] > 0 }
		if !slices.ContainsFunc(yields, hasResult) && !slices.Contains(keys, key) {
			keys = append(keys, key)
		}
	}
	if 2*len(keys) > len(t.input) {
		return nil // the program filters them, or names them in another way
	}
	return keys
}
