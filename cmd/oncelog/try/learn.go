package try

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"
)

// learn runs the program without failures.
func (s *session) learn(ctx context.Context) error {
	t := s.trial(0, working)
	learned, err := s.observe(ctx, t)
	if err == nil && learned.Out == 0 && t.cluster.traffic.startedAtEnd() {
		t = s.trial(0, unwritten)
		if learned, err = s.observe(ctx, t); err == nil {
			learned.StartsAtEnd = true
		}
	}
	if err == nil && learned.Out == 0 {
		why, advice := t.whyNoEffects()
		err = errors.New(withPrinted(why, t.dir, advice))
	}
	if err != nil {
		return t.describe(err)
	}
	s.result.Learned = *learned
	return nil
}

func (s *session) observe(ctx context.Context, t *trial) (l *Learned, err error) {
	ctx, cancel := t.settings.bound(ctx, new(Learned))
	defer cancel()
	defer func() {
		if err != nil && errors.Is(context.Cause(ctx), errLate) {
			err = errLate
		}
	}()
	before := readLoad()
	defer func() { err = errors.Join(err, t.close()) }()
	if err := t.open(ctx); err != nil {
		return nil, err
	}
	if _, err := t.start(); err != nil {
		return nil, err
	}
	if _, err := t.wait(ctx, t.cluster.traffic.readsOther(t.settings)); err != nil {
		return nil, err
	}
	if t.otherInput() != "" { // it would wait for records until its time is over
		return nil, errLate
	}
	took := time.Since(t.began).Seconds()
	after := readLoad()
	killed, err := t.stop(ctx)
	if err != nil {
		return nil, err
	}
	if len(t.settings.Outputs)+len(t.settings.Effects) == 0 {
		t.settings.Outputs = written(t.cluster.traffic.story(), t.settings.Inputs)
	}
	if t.settings.OwnPartitions, err = t.cluster.ownPartitions(ctx, t.settings); err != nil {
		return nil, err
	}
	yields, err := t.yields(ctx)
	if err != nil {
		return nil, err
	}
	shown, err := t.shows()
	if err != nil {
		return nil, err
	}
	l = &Learned{
		Client:         recognise(shown, libraries(goProgram(t.settings.Program))),
		Seconds:        took,
		In:             len(s.Input),
		LeftOut:        t.leftOut(yields),
		Yields:         yields,
		Stays:          t.phase != exited,
		IgnoresSIGTERM: killed,
		CPUShare:       t.used.Seconds() / took,
		CommitsFirst:   t.evidence().commitsFirst(),
	}
	l.FreeProcessors = after.freeSince(before, l.CPUShare)
	t.cluster.traffic.learn(l)
	for _, y := range yields {
		for _, n := range y.Counts {
			l.Out += n
		}
	}
	return l, nil
}

// leftOut lists the input records without a result, if most have one.
func (t *trial) leftOut(yields []Yield) (keys []string) {
	for _, r := range t.input {
		key := identity(r.Key, r.Value)
		if !slices.ContainsFunc(yields, func(y Yield) bool { return y.Counts[key] > 0 }) && !slices.Contains(keys, key) {
			keys = append(keys, key)
		}
	}
	if 2*len(keys) > len(t.input) {
		return nil // the program filters them, or names them in another way
	}
	return keys
}

// written lists the topics that the program writes to, but not those of Kafka Streams that
// hold its state.
func written(story []Line, inputs []string) (topics []string) {
	for i := range story {
		if story[i].API != "Produce" {
			continue
		}
		for _, topic := range story[i].topics() {
			if !isState(topic) && !slices.Contains(inputs, topic) && !slices.Contains(topics, topic) {
				topics = append(topics, topic)
			}
		}
	}
	return topics
}

// isState says that a topic holds the state of Kafka Streams.
func isState(topic string) bool {
	return strings.HasSuffix(topic, "-changelog") || strings.HasSuffix(topic, "-repartition")
}
