// Family checks oncelog try against a family of consumers whose delivery guarantee is known. One program (consumer.go,
// sinks.go) has a switch for each way in which real consumers differ (switches.go), and truth.go derives the guarantee of
// each combination. If oncelog try disagrees, settle it from the files of the runs, never by changing truth.go alone.
//
//	family [FLAG...]                 tries combinations that cover all valid pairs, and the lists in the other files
//	family [FLAG...] -draw 20        tries others, at random
//	family [FLAG...] COMBINATION...  tries these, such as timer,after,retry,calls,no,many,numbers,finish,safe
//	family [FLAG...] -record DIR [NAME...]  tries the programs of hazards.go, and stores their deciding runs
//
// The other lists have correct and faulty consumers that update or delete rows (updates.go), write to two topics in one request
// (topics.go), commit by a timer (timers.go), or fail only with a backlog or with pending offsets (backlog.go).
//
// The tries have no --quiet and no --match, and the command fails if a verdict differs from the truth. If the consumer has acks=1,
// read_uncommitted or TV1, its verdict is right only with that condition beside it.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// consumeCommand is the first argument with which this program is the consumer. The second is its combination.
const consumeCommand = "consume"

func main() {
	run := run
	if isConsumer() {
		run = runConsumer
	}
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "family:", err)
		os.Exit(1)
	}
}

func isConsumer() bool { return len(os.Args) == 3 && os.Args[1] == consumeCommand }

func runConsumer() error {
	c, err := parse(os.Args[2])
	if err != nil {
		return err
	}
	return consume(context.Background(), c)
}

func run() (err error) {
	oncelog := flag.String("oncelog", "../bin/oncelog", "the program to check")
	dir := flag.String("dir", "../out/family", "the directory for the files of the runs")
	jobs := flag.Int("jobs", 4, "how many combinations to try concurrently")
	n := flag.Int("draw", 0, "try this many random combinations")
	seed := flag.Uint64("seed", uint64(time.Now().Unix()), "of -draw")
	flags := flag.String("flags", "", "more flags for oncelog try")
	record := flag.String("record", "", "try the programs of the hazards, and store their deciding runs in this directory")
	flag.Parse()
	if *jobs < 1 {
		return errors.New("-jobs must be 1 or more")
	}
	j := &judge{flags: strings.Fields(*flags)}
	if j.consumer, err = os.Executable(); err != nil {
		return err
	}
	if j.oncelog, err = filepath.Abs(*oncelog); err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if *record != "" {
		return j.recordAll(ctx, flag.Args(), *dir, *record, *jobs)
	}
	all, err := selected(flag.Args(), *n, *seed)
	if err != nil {
		return err
	}
	return j.tryAll(ctx, all, *dir, *jobs)
}

// selected returns the named combinations, or else n random ones, or else those that cover all pairs and the listed variants.
func selected(names []string, n int, seed uint64) (all []combination, err error) {
	switch {
	case len(names) > 0:
	case n > 0:
		fmt.Println("seed", seed)
		return draw(n, seed), nil
	default:
		all, names = pairwise(), slices.Concat(updaters, twoTopicWriters, intervalCommitters(), statefulReaders)
	}
	for _, name := range names {
		c, err := parse(name)
		if err != nil {
			return nil, err
		}
		hasKnownGuarantee := c["variant"] == "" || c.changesRows() || c.writesTwoTopics() || c.has(intervalVariants...) || c.isStatefulReader()
		if !hasKnownGuarantee {
			return nil, fmt.Errorf("%s has a variant, so it can only be tried with -record", name)
		}
		all = append(all, c)
	}
	return all, nil
}

// tryAll prints a line for each combination, and returns an error unless all got their true verdict.
func (j *judge) tryAll(ctx context.Context, all []combination, dir string, jobs int) error {
	wrong := countFailures(all, jobs, func(c combination) error {
		v, err := j.try(ctx, c, filepath.Join(dir, c.String()))
		if err == nil {
			err = v.check(c)
		}
		outcome := "right"
		if err != nil {
			outcome = err.Error()
		}
		fmt.Printf("%-86s %-16s %2d/%2d runs %4.0f s  %s\n", c, c.guarantee(), v.Runs, v.Planned, v.Seconds, outcome)
		return err
	})
	if wrong > 0 {
		return fmt.Errorf("%d of %d verdicts are wrong; the runs are in %s", wrong, len(all), dir)
	}
	fmt.Printf("all %d verdicts are right\n", len(all))
	return nil
}

// countFailures calls do with each element of all, at most jobs at a time, and returns the number of errors.
func countFailures[T any](all []T, jobs int, do func(T) error) int32 {
	var failures atomic.Int32
	var calls sync.WaitGroup
	semaphore := make(chan struct{}, jobs)
	for _, one := range all {
		semaphore <- struct{}{}
		calls.Go(func() {
			defer func() { <-semaphore }()
			if do(one) != nil {
				failures.Add(1)
			}
		})
	}
	calls.Wait()
	return failures.Load()
}
