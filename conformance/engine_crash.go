package conformance

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"
)

// The cases of a crash run in two parts. Case.Run prepares a state and sets T.afterCrash. When all cases have done so,
// the suite crashes the broker once, and runs their second parts.

const (
	crashArea    = "crash"
	needsRestart = "needs a command that kills and restarts the broker (--restart)"
	// keepsNoData also identifies that skip in a stored report, so its wording must stay.
	keepsNoData = "needs a broker that stores its data; after the restart, it had none of the suite's topics and offsets"

	offsetsByName = 9 // the last version of OffsetCommit and OffsetFetch with topic names
)

func (c Case) needsCrash() bool { return c.matches(crashArea) || c.matches(restartSection) }

// sharesCrash reports whether c runs in two parts. A random sequence does whenever the run has a crash.
func (s *suite) sharesCrash(c Case) bool {
	return c.needsCrash() || c.matches(seedSection) && s.config.Restart != nil
}

// A crash holds what the suite saw of a crash.
type crash struct {
	at          time.Time      // when the last broker's connection had ended
	producerIDs map[int64]bool // those that any case of the run got before it
}

// An idSet collects the producer ids that the cases of a run get. It is safe for concurrent use.
type idSet struct {
	mu  sync.Mutex // guards ids
	ids map[int64]bool
}

// add does nothing if s is nil.
func (s *idSet) add(id int64) {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ids == nil {
		s.ids = map[int64]bool{}
	}
	s.ids[id] = true
}

func (s *idSet) snapshot() map[int64]bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.ids)
}

// acrossCrash runs the cases with the given indexes across one crash, and stores their results.
func (s *suite) acrossCrash(ctx context.Context, indexes []int, results []Result, out *progress) {
	report := func(i int, r Result) {
		results[i] = r
		out.ends(r, s.config.Brokers)
	}
	prepared := make([]*attempt, len(s.cases))
	var first sync.Once
	prepare := func(i int) {
		out.starts(s.cases[i])
		a, r := s.begin(ctx, s.cases[i])
		if a != nil && a.t.afterCrash != nil {
			first.Do(func() { s.commitAnOffset(ctx, a.t) })
			prepared[i] = a
			return
		}
		if a != nil {
			r, _ = s.finish(ctx, a)
		}
		report(i, r)
	}
	// The cases of the area crash come last before it, in order, and first after it, because some must be close to it.
	ofCrash := func(i int) bool { return s.cases[i].matches(crashArea) }
	sequences := slices.DeleteFunc(slices.Clone(indexes), ofCrash)
	indexes = slices.DeleteFunc(slices.Clone(indexes), func(i int) bool { return !ofCrash(i) })
	s.concurrently(sequences, prepare)
	for _, i := range indexes {
		prepare(i)
	}
	waiting := slices.DeleteFunc(append(indexes, sequences...), func(i int) bool { return prepared[i] == nil })
	if len(waiting) == 0 {
		return
	}
	conclude := s.crashOnce(ctx, slices.DeleteFunc(slices.Clone(prepared), func(a *attempt) bool { return a == nil }))
	s.concurrently(waiting, func(i int) { report(i, conclude(prepared[i])) })
}

// commitAnOffset gives a prepared case a group with an offset, so that returnedEmpty can tell lost topics from a broker
// that stores nothing, whichever cases were selected. A rejected commit breaks no rule of that case.
func (s *suite) commitAnOffset(ctx context.Context, prepared *T) {
	panicked := s.newT(ctx, crashArea).runWithin(waitTime, func(t *T) {
		group := t.name("group")
		if t.commitOffset(group, prepared.topics[0].at(0), commitCall{version: new(int16(offsetsByName)), offset: 1}) == codeNone {
			prepared.groups = append(prepared.groups, group)
		}
	})
	if panicked != nil {
		prepared.record("the case", false, "no panic", fmt.Sprint(panicked))
	}
}

// crashOnce crashes the broker and waits for its return. It returns the function that takes a prepared case to its result.
func (s *suite) crashOnce(ctx context.Context, prepared []*attempt) (conclude func(*attempt) Result) {
	at, err := s.kill(ctx)
	if err != nil {
		reason := "the run was stopped during the case"
		if ctx.Err() == nil {
			s.restartErr = fmt.Errorf("%w: %w", ErrRestart, err)
			reason = s.restartErr.Error()
		}
		_, lost := s.revive(ctx, s.target.generation())
		return func(a *attempt) Result {
			if lost == nil {
				s.cleanUp(ctx, a.t)
			}
			return s.notRun(a.Case, reason)
		}
	}
	seen := crash{at: at, producerIDs: s.producerIDs.snapshot()}
	lost := s.awaitReturn(ctx)
	empty := lost == nil && !s.storesData && s.returnedEmpty(ctx, prepared)
	s.storesData = lost == nil && !empty
	generation := s.target.generation()
	return func(a *attempt) Result {
		a.generation, a.t.cluster = generation, s.cluster.Load()
		switch {
		case lost != nil:
			a.t.record(targetCheck, false, "keeps responding", lost.Error())
			return s.resultOf(ctx, a)
		case empty:
			a.t.skipped, a.t.undo = keepsNoData, nil
		default:
			a.t.patience = s.config.Timeout / 2 // the broker may still be loading its logs
			a.run(ctx, s.timeLimit(a.Case), func(t *T) { t.afterCrash(seen) })
		}
		r, _ := s.finish(ctx, a)
		return r
	}
}

// returnedEmpty reports whether the broker has none of the topics and offsets of the prepared cases, even after waitTime.
// If a request fails, it returns false, so that the cases show the error.
func (s *suite) returnedEmpty(ctx context.Context, prepared []*attempt) (empty bool) {
	panicked := s.newT(ctx, crashArea).runWithin(3*waitTime, func(t *T) {
		hasData := func(a *attempt) bool { return t.findsDataOf(a.t) }
		for deadline := time.Now().Add(waitTime); time.Now().Before(deadline); t.pause(time.Second) {
			if slices.ContainsFunc(prepared, hasData) {
				return
			}
		}
		empty = true
	})
	return empty && panicked == nil
}

// findsDataOf reports whether the broker has one of the topics of another case, or an offset of one of its groups.
func (t *T) findsDataOf(other *T) bool {
	for _, tp := range other.topics {
		if t.metadata(t.any(), tp.name).ErrorCode != codeUnknownTopicOrPartition {
			return true
		}
		for _, group := range other.groups {
			if c := t.fetchOffsetAt(offsetsByName, group, tp.at(0), false); c.code == codeNone && c.offset > 0 {
				return true
			}
		}
	}
	return false
}
