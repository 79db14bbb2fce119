//go:build synctests

// Package sim_test runs a cluster and its clients in a testing/synctest bubble, once for each seed. The seed draws a plan: the
// cluster, the clients and the faults (plan_test.go, fault_test.go). A nemesis carries it out within the conditions of the
// guarantees (nemesis_test.go, ledger_test.go). Then a healthy majority must make progress alone (progress_test.go). At last all
// faults end, the history is judged, and the replicas are compared (run_test.go).
//
// It requires the build tag synctests, which makes franz-go's locks compatible with virtual time. Run it with make sim.
package sim_test

import (
	"flag"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"
)

var (
	seeds    = flag.Uint64("seeds", 300, "how many seeds to run")
	from     = flag.Uint64("from", 1, "the first seed")
	oneSeed  = flag.Uint64("seed", 0, "run only this seed, and print its plan and its log")
	keepIn   = flag.String("keep", "../../../out/sim", "the directory for the files of runs that fail")
	logLevel slog.Level
)

func init() { flag.TextVar(&logLevel, "level", slog.LevelInfo, "the level of the brokers' log") }

// TestSimulation runs a cluster under random faults for each seed that the flags name. It fails if a run finds an
// anomaly, or if the runs together exercise too little to be conclusive.
func TestSimulation(t *testing.T) {
	total, began := counts{}, time.Now()
	n := eachSeed(t, func(t *testing.T, o *outcome) {
		total.add(o.counts)
		o.report(t)
	})
	fmt.Printf("%d seeds in %v:%v\n", n, time.Since(began).Round(time.Millisecond), total)
	if missing := total.missing(n); n > 1 && len(missing) > 0 {
		t.Errorf("inconclusive: too few of these in %d seeds: %s", n, strings.Join(missing, "; "))
	}
}

// eachSeed simulates the seeds that the flags name in parallel, and returns their number. It calls done for one outcome at a time.
func eachSeed(t *testing.T, done func(*testing.T, *outcome)) (n int) {
	first, count := *from, *seeds
	if *oneSeed != 0 {
		first, count = *oneSeed, 1
	}
	var mu sync.Mutex
	t.Run("seeds", func(t *testing.T) {
		for seed := first; seed < first+count; seed++ {
			t.Run(fmt.Sprint(seed), func(t *testing.T) {
				t.Parallel()
				o := simulate(t, planOf(seed))
				mu.Lock()
				defer mu.Unlock()
				n++
				done(t, o)
			})
		}
	})
	return n
}
