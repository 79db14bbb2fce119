package main

import (
	"fmt"
	"sync"
)

// A probe looks for one behavior.
type probe struct {
	name            string
	needsNewCluster bool // a cluster shows the behavior only once
	waits           bool // the observation only waits, so several can run concurrently

	// prepare creates the state that the attempt needs, and returns the function that looks for the behavior.
	prepare func(*attempt) (observe func() outcome)
}

type outcome int

const (
	notSeen outcome = iota
	seen
	tooSlow // not seen, but the requests took so long that the mode need not show the behavior
)

func seenIf(condition bool) outcome {
	if condition {
		return seen
	}
	return notSeen
}

// A count is the result of several attempts.
type count struct {
	seen, attempts int
	repeated       int // further attempts, which were too slow
}

func (c count) String() string {
	if c.repeated > 0 {
		return fmt.Sprintf("%d of %d (%d repeated)", c.seen, c.attempts, c.repeated)
	}
	return fmt.Sprintf("%d of %d", c.seen, c.attempts)
}

// maxRounds limits how often an attempt is repeated.
const maxRounds = 20

// measure makes n attempts. With repeatSlow, it repeats those that were too slow; otherwise they count as not seen.
func (c *cluster) measure(p probe, n int, repeatSlow bool) (count, error) {
	var total count
	for range maxRounds {
		outcomes, err := c.round(p, n-total.attempts)
		if err != nil {
			return total, fmt.Errorf("%s: %w", p.name, err)
		}
		for _, o := range outcomes {
			if o == tooSlow && repeatSlow {
				total.repeated++
				continue
			}
			total.attempts++
			if o == seen {
				total.seen++
			}
		}
		if total.attempts == n {
			return total, nil
		}
	}
	return total, fmt.Errorf("%s: an attempt was too slow %d times", p.name, maxRounds)
}

// round makes n attempts. It prepares all before it observes the first, so that their load does not cause a race.
func (c *cluster) round(p probe, n int) ([]outcome, error) {
	all := make([]*attempt, n)
	for i := range all {
		var err error
		if all[i], err = c.newAttempt(); err != nil {
			return nil, err
		}
		defer all[i].client.Close()
	}
	observers, outcomes := make([]func() outcome, n), make([]outcome, n)
	if err := forEach(n, true, func(i int) { observers[i] = p.prepare(all[i]) }); err != nil {
		return nil, err
	}
	if err := forEach(n, p.waits, func(i int) { outcomes[i] = observers[i]() }); err != nil {
		return nil, err
	}
	return outcomes, forEach(n, false, func(i int) { all[i].confirm() })
}

// forEach calls step with each index below n, and returns the first failure.
func forEach(n int, concurrently bool, step func(int)) error {
	errs := make([]error, n)
	var running sync.WaitGroup
	for i := range n {
		if concurrently {
			running.Go(func() { errs[i] = catch(func() { step(i) }) })
		} else if err := catch(func() { step(i) }); err != nil {
			return err
		}
	}
	running.Wait()
	for _, err := range errs {
		if err != nil {
			return err
		}
	}
	return nil
}

// measure makes n attempts on c. If the probe needs a new cluster, it starts one for each attempt instead.
func (o oncelog) measure(c *cluster, p probe, n int) (total count, err error) {
	if !p.needsNewCluster {
		return c.measure(p, n, true)
	}
	for i := 0; i < n && err == nil; i++ {
		err = o.with(func(c *cluster) error {
			c.attempts.Store(int64(i)) // so that the attempts go to different brokers
			one, err := c.measure(p, 1, false)
			total.seen += one.seen
			total.attempts += one.attempts
			return err
		})
	}
	return total, err
}
