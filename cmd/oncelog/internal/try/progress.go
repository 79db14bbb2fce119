package try

import (
	"errors"
	"fmt"
	"time"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

const (
	// minRepeats is the number of repetitions from which a program may count as looping.
	minRepeats = 3
	// minEndless is the number of writes of one record from which a program that does not end is said to repeat it.
	minEndless = 10
	// maxFruitless is the number of exits without progress after which the run checks the results.
	maxFruitless = 2
)

// errStalled ends a wait for a program that makes no progress after a failure.
var errStalled = errors.New("the program makes no progress")

// progress distinguishes new work in a run from repeated work. The mutex of traffic guards it.
type progress struct {
	seen    map[string]bool
	steps   int       // number of new work items
	repeats int       // since an instance last did something for the first time
	since   time.Time // of the first of these repeats
}

// note counts the work of the completed request l as progress if it is new in this run, and as a repetition if the same
// instance has done it before. A new instance may redo uncommitted work once, however long that takes.
func (p *progress) note(l *story.Line) {
	var things []string
	switch {
	case l.Service != "" && l.Record != "":
		things = append(things, fmt.Sprint(l.Service, l.Word, l.Target, l.Record, l.OK()))
	case l.EmptyPoll:
		return
	case l.HasRecords(), l.Commits() && l.OK():
		for _, part := range l.Parts {
			things = append(things, fmt.Sprint(l.API, part.Topic, " ", part.Partition, " ", part.Offset, part.Ack))
		}
	case l.API == "Produce" && l.OK():
		for _, part := range l.Parts {
			things = append(things, fmt.Sprint(l.API, part.Topic, part.Names()))
		}
	}
	for _, thing := range things {
		own := fmt.Sprint(l.Program, " ", thing)
		if p.seen[own] {
			if p.repeats++; p.repeats == 1 {
				p.since = time.Now()
			}
			continue
		}
		if !p.seen[thing] {
			p.steps++
		}
		if len(p.seen) < 2*maxLines {
			p.seen[thing], p.seen[own] = true, true
		}
		p.restart()
	}
}

func (p *progress) restart() { p.repeats = 0 }

// progressed returns the number of new work items so far, and for how long the program has only repeated earlier work
// (0 if it has not).
func (t *traffic) progressed() (steps int, circling time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.progress.repeats >= minRepeats {
		circling = time.Since(t.progress.since)
	}
	return t.progress.steps, circling
}

// endlessRepeat describes the input record whose result the program has written most often, if it has come to repeat
// earlier work and nothing else. Otherwise it returns "".
func (t *trial) endlessRepeat() string {
	if _, circling := t.cluster.traffic.progressed(); circling == 0 {
		return ""
	}
	r := t.evidence().MostRepeated()
	if r.Writes < minEndless {
		return ""
	}
	text := fmt.Sprintf("it wrote %s to %s %d times", story.InLine(r.Key), r.Output, r.Writes)
	if r.Reads >= minEndless {
		return fmt.Sprintf("%s, and read that record %d times", text, r.Reads)
	}
	return text + ". If it is meant to do that, use a --quiet that is shorter than the pause between these writes"
}

// watchProgress resets the progress counters, and makes t.wait return errStalled if the program under test makes no
// progress from now on.
func (t *trial) watchProgress() {
	t.recovery.begun = true
	t.recovery.fruitless = 0
	traffic := t.cluster.traffic
	traffic.mu.Lock()
	defer traffic.mu.Unlock()
	traffic.progress.restart()
	t.recovery.stepsAtExit = traffic.progress.steps
}

// goesInCircles reports whether the program has only repeated earlier work for longer than a whole run takes. After a
// restart it gets more time, so that retries with a backoff can finish.
func (t *trial) goesInCircles() bool {
	limit := 5*time.Second + 3*t.settings.Quiet + time.Duration(t.learned.Seconds*float64(time.Second))
	if t.phase == rechecking {
		limit += 5*time.Second + 2*t.settings.Quiet
	}
	_, circling := t.cluster.traffic.progressed()
	return circling > limit
}

// isStalled reports whether a program that has only polled for the time quiet has stopped working. A restarted instance
// that has not begun to take input gets longer, because it may be restoring its state.
func (t *trial) isStalled(quiet time.Duration) bool {
	limit := stallTimeout + 5*t.settings.Quiet + t.usualPause()
	takesInput := len(t.settings.Inputs) > 0 || t.settings.Post != ""
	reads := func(l *story.Line) bool {
		return l.Program == t.starts && (story.IsFetch(l.API) || l.API == story.APIPost)
	}
	return quiet > limit && (t.starts == 1 || !takesInput || quiet > limit+stallTimeout || t.cluster.traffic.any(reads))
}

// restartAfterExit restarts the program under test when it has exited after the injected failure. It returns errStalled
// instead if the program keeps exiting without progress.
func (t *trial) restartAfterExit() error {
	steps, _ := t.cluster.traffic.progressed()
	if t.recovery.fruitless++; steps != t.recovery.stepsAtExit {
		t.recovery.fruitless = 0
	}
	t.recovery.stepsAtExit = steps
	if t.recovery.fruitless == maxFruitless {
		return errStalled
	}
	_, err := t.start()
	return err
}
