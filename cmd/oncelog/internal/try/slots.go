package try

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/internal/phrase"
)

const (
	// firstSlot is the slot of the baseline run and of sequential runs. Concurrent runs get the slots after it, so the
	// control run shows whether the program follows its slot.
	firstSlot = 1
	// maxSlots limits the concurrent runs with a database. Their numbers have one digit, and fit the 16 databases of Redis.
	maxSlots = 8
	// maxConnections limits the connections of all concurrent runs. PostgreSQL accepts 100 by default, and --before and
	// --effects need some.
	maxConnections = 80
)

// A slotPool holds the slots that no run uses. A nil pool has only firstSlot, for sequential runs.
type slotPool chan int

func newSlotPool(concurrency int) slotPool {
	if concurrency == 1 {
		return nil
	}
	pool := make(slotPool, concurrency)
	for i := range concurrency {
		pool <- firstSlot + 1 + i
	}
	return pool
}

// take returns the slot that has been free for the longest time. The caller must call release after the processes and
// connections of its run have ended.
func (pool slotPool) take() (slot int, release func()) {
	if pool == nil {
		return firstSlot, func() {}
	}
	slot = <-pool
	return slot, func() { pool <- slot }
}

// slotsThatFit returns the number of concurrent runs for a program that opens the given number of connections to a
// service. A run may have two instances.
func slotsThatFit(connections int) int {
	return min(max(maxConnections/(2*max(connections, 1)), 1), maxSlots)
}

// learnSlots sets s.slots for a program with --uses or {slot}, and returns remarks on why its runs are sequential. It must be
// called while the database has the results of the baseline run t, which l describes.
func (s *session) learnSlots(ctx context.Context, t *trial, l *plan.Learned) (remarks []string, err error) {
	if len(t.settings.Uses) == 0 && !t.settings.HasSlots() || hasFixedPort(t.settings) {
		return nil, nil
	}
	if !t.settings.HasSlots() {
		return []string{"The runs share a service, so they go one after the other. " +
			"To be faster, give each its own database: see {slot} in oncelog try --help."}, nil
	}
	shared := t.settings.SharedBySlots()
	if shared == "" {
		if shared, err = s.compareSlots(ctx, l); err != nil {
			return nil, err
		}
	}
	if shared == "" && slotsThatFit(t.connections) == 1 {
		shared = fmt.Sprintf("the program opens %d connections, and a database may not accept those of several runs", t.connections)
	}
	if shared != "" {
		return []string{"The runs go one after the other, because " + shared + "."}, nil
	}
	s.slots = slotsThatFit(t.connections)
	return nil, nil
}

// compareSlots runs --before in a second slot while the first has results. It returns how the two slots depend on each
// other, or "" if they do not.
func (s *session) compareSlots(ctx context.Context, l *plan.Learned) (shared string, err error) {
	t := s.trial(0, working)
	t.dir, t.slot = filepath.Join(t.dir, "slots"), firstSlot+1
	defer func() { err = errors.Join(err, t.close(), os.RemoveAll(t.dir)) }()
	ctx, cancel := boundRun(ctx, t.settings, l, 0)
	defer cancel()
	if err := t.prepareBrokers(ctx); err != nil {
		return "", err
	}
	first := t.effectsIn(ctx, firstSlot)
	if err := t.before(ctx); err != nil {
		return fmt.Sprintf("slot %d cannot be used: %v", t.slot, err), context.Cause(ctx)
	}
	firstAgain, second := t.effectsIn(ctx, firstSlot), t.effectsIn(ctx, t.slot)
	t.slot = firstSlot
	if err := t.before(ctx); err != nil {
		return "", err
	}
	initial := t.effectsIn(ctx, firstSlot)
	if ctx.Err() != nil {
		return "", context.Cause(ctx)
	}
	for i := range first {
		switch name := phrase.Shorten(t.settings.EffectName(i), judge.MaxName); {
		case !slices.Equal(first[i], firstAgain[i]):
			return fmt.Sprintf("--before changed the results of another slot in %s", name), nil
		case slices.Equal(first[i], second[i]) && !slices.Equal(first[i], initial[i]):
			return fmt.Sprintf("%s shows the results of another slot", name), nil
		}
	}
	return "", nil
}

// effectsIn returns the sorted lines that each --effects has in slot. One that cannot be read has none, like a table that
// the program has yet to create.
func (t *trial) effectsIn(ctx context.Context, slot int) [][]string {
	defer func(own int) { t.slot = own }(t.slot)
	t.slot = slot
	all := make([][]string, len(t.settings.Effects))
	for i, from := range t.settings.Effects {
		if !config.IsOutside(from) {
			continue
		}
		if text, err := t.readEffect(ctx, from); err == nil {
			all[i] = slices.Sorted(strings.Lines(string(text)))
		}
	}
	return all
}
