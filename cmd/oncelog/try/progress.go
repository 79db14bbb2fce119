package try

import (
	"errors"
	"fmt"
	"time"
)

const (
	// minRepeats is how often a program must repeat something before it can be said to go in circles.
	minRepeats = 3
	// maxFruitless is how often a program may exit without progress before its run looks at the results.
	maxFruitless = 2
)

// errStalled ends a wait for a program that makes no progress after a failure.
var errStalled = errors.New("the program makes no progress")

// progress tells work that is new in a run from work that is repeated. The mutex of traffic guards it.
type progress struct {
	seen    map[string]bool
	steps   int       // things that were new
	repeats int       // since the last of them
	since   time.Time // of the last of them, or of the program's start
}

// note looks at a line that has its response.
func (p *progress) note(l *Line) {
	var things []string
	switch {
	case l.Service != "" && l.Record != "":
		things = append(things, fmt.Sprint(l.Service, l.Word, l.Record, l.OK()))
	case l.emptyPoll:
		return
	case l.hasRecords(), l.commits() && l.OK():
		for _, part := range l.Parts {
			things = append(things, fmt.Sprint(l.API, part.Topic, " ", part.Partition, " ", part.Offset, part.Ack))
		}
	case l.API == "Produce" && l.OK():
		for _, part := range l.Parts {
			things = append(things, fmt.Sprint(l.API, part.Topic, part.Keys))
		}
	}
	for _, thing := range things {
		if p.seen[thing] {
			p.repeats++
			continue
		}
		if len(p.seen) < maxLines {
			p.seen[thing] = true
		}
		p.steps++
		p.restart()
	}
}

func (p *progress) restart() {
	p.repeats = 0
	p.since = time.Now()
}

// progressed returns how many new things the programs have done, and for how long they have only repeated themselves.
func (t *traffic) progressed() (steps int, circling time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.progress.repeats >= minRepeats {
		circling = time.Since(t.progress.since)
	}
	return t.progress.steps, circling
}

// watchProgress makes wait return errStalled if the program makes no progress from now on.
func (t *trial) watchProgress() {
	t.recovering = true
	t.fruitless = 0
	traffic := t.cluster.traffic
	traffic.mu.Lock()
	defer traffic.mu.Unlock()
	traffic.progress.restart()
	t.stepsAtExit = traffic.progress.steps
}

// goesInCircles reports whether the program has only repeated itself for longer than a whole run takes. After a restart it
// gets more time, so that retries with a backoff can come to their end.
func (t *trial) goesInCircles() bool {
	limit := 5*time.Second + 3*t.settings.Quiet + time.Duration(t.learned.Seconds*float64(time.Second))
	if t.phase == rechecking {
		limit += 5*time.Second + 2*t.settings.Quiet
	}
	_, circling := t.cluster.traffic.progressed()
	return circling > limit
}

// restartAfterExit restarts a program that has exited after the failure, unless it keeps doing so without progress.
func (t *trial) restartAfterExit() error {
	steps, _ := t.cluster.traffic.progressed()
	if t.fruitless++; steps != t.stepsAtExit {
		t.fruitless = 0
	}
	t.stepsAtExit = steps
	if t.fruitless == maxFruitless {
		return errStalled
	}
	_, err := t.start()
	return err
}
