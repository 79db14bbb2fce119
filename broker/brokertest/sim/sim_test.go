//go:build synctests

// Package sim_test runs a cluster and its clients in a testing/synctest bubble, once for each seed. The seed draws a plan: the
// cluster, the clients and the faults (plan_test.go, fault_test.go). A nemesis carries it out within the conditions of the
// guarantees (nemesis_test.go, ledger_test.go). Then a healthy majority must make progress alone (progress_test.go). At last all
// faults end, the history is judged, and the replicas are compared (run_test.go). Some plans go on with a broker that returns
// (return_test.go), or with the loss of all copies of a partition (loss_test.go).
//
// Each seed has a process of its own (process_test.go). With the overlay of ../internal/repeatable, its run repeats exactly.
//
// It requires the build tag synctests, which makes franz-go's locks compatible with virtual time. Run it with make sim.
package sim_test

import (
	"flag"
	"fmt"
	"io"
	"log/slog"
	"os"
	"strings"
	"sync"
	"testing"
	"time"
)

var (
	seeds    = flag.Uint64("seeds", 300, "how many seeds to run")
	from     = flag.Uint64("from", 1, "the first seed")
	oneSeed  = flag.Uint64("seed", 0, "run only this seed, and print its plan and its log")
	twice    = flag.Uint64("twice", 0, "how many of the seeds run twice, and must give the same history and log")
	threads  = flag.Bool("threads", false, "run on several threads, so that runs do not repeat")
	keepIn   = flag.String("keep", "../../../out/sim", "the directory for the files of runs that fail")
	logLevel slog.Level
)

func init() { flag.TextVar(&logLevel, "level", slog.LevelInfo, "the level of the brokers' log") }

// TestSimulation runs a cluster under random faults for each seed that the flags name. It fails if a run finds an
// anomaly, or if the runs together exercise too little to be conclusive.
func TestSimulation(t *testing.T) {
	total, began := counts{}, time.Now()
	n := eachSeed(t, nil, func(t *testing.T, o *outcome) {
		total.add(o.counts)
		o.report(t)
	})
	fmt.Printf("%d seeds in %v:%v\n", n, time.Since(began).Round(time.Millisecond), total)
	if missing := total.missing(n); n > 1 && len(missing) > 0 {
		t.Errorf("inconclusive: too few of these in %d seeds: %s", n, strings.Join(missing, "; "))
	}
}

// threadedEvery is the distance between the seeds that also run on several threads. A repeatable run switches goroutines only
// where they block, so it misses some races. It is a prime, because plans depend on other remainders of the seed.
const threadedEvery = 11

// eachSeed simulates the seeds that the flags name in parallel, and returns their number. It adds env to the environment
// of their processes, and calls done for one outcome at a time.
func eachSeed(t *testing.T, env []string, done func(*testing.T, *outcome)) (n int) {
	repeatable := hasOverlay() && !*threads
	if !repeatable {
		fmt.Println("These runs use Go's own scheduler, so they do not repeat, and none is compared with a second run.")
	}
	first, count := *from, *seeds
	if *oneSeed != 0 {
		first, count = *oneSeed, 1
	}
	var mu sync.Mutex
	t.Run("seeds", func(t *testing.T) {
		for seed := first; seed < first+count; seed++ {
			t.Run(fmt.Sprint(seed), func(t *testing.T) {
				t.Parallel()
				outcomes := runSeed(t, child{seed: seed, repeatable: repeatable, timeout: frozenTime, env: env}, seed-first < *twice)
				mu.Lock()
				defer mu.Unlock()
				n++
				for _, o := range outcomes {
					done(t, o)
				}
			})
		}
	})
	return n
}

// runSeed returns the outcomes of a seed: that of c, that of a second run if compare is set and it differs, and for some
// seeds that of a run on several threads. Only the first counts events.
func runSeed(t *testing.T, c child, compare bool) []*outcome {
	echo := io.Discard
	if *oneSeed != 0 {
		echo = os.Stdout
		fmt.Println(planOf(c.seed))
	}
	o := c.run(t, echo)
	if *oneSeed != 0 {
		fmt.Printf("seed %d: %s\n", c.seed, o.digest(t))
	}
	all := []*outcome{o}
	if c.repeatable && compare {
		if second := c.run(t, io.Discard); compareRuns(t, o, second) {
			o.counts["seeds that ran twice, with the same history and log"]++
		} else {
			second.counts = nil
			all = append(all, second)
		}
	}
	if c.repeatable && *oneSeed == 0 && c.seed%threadedEvery == 0 {
		c.repeatable = false
		threaded := c.run(t, io.Discard)
		threaded.counts = counts{"seeds that also ran on several threads": 1}
		all = append(all, threaded)
	}
	return all
}
