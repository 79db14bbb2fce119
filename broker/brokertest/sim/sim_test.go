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
//
// # Plans
//
// The cluster has 1 to 5 brokers, founded together or grown from one, and 1 to 5 replicas. A plan also draws oncelog.fsync, the
// delays of links and disks, and racks, in which readers and groups read from followers.
//
// The clients are idempotent and transactional producers, a pipeline, and classic, KIP-848 and share groups, the latter mostly with
// a dead-letter topic. Compaction, DeleteRecords and retention remove records. An administrator changes a setting, deletes groups
// and restarts a static member. If no fault loses entries, the topics of one pipeline are deleted and recreated.
//
// These clients use franz-go, which waits for the response to its first batch. So every second plan also has producers with five
// batches in flight from the first one on (pipeliner_test.go), with TV1, TV2 or no transactions. The run fails if a batch is stored
// before an earlier one, apart from the exceptions of guarantee 6, or if a batch behind one that an outage has failed gets
// OUT_OF_ORDER_SEQUENCE_NUMBER. In one plan of four, the other clients drop franz-go's habits too (verify.Style). They time
// out, raise their epoch, and go on after a failed transaction. They also use old request versions, eager groups, static members or
// the new group protocol.
//
// A plan draws which kinds of faults are enabled, their rates, and how much they overlap. One plan in four has a pause that
// outlasts a timer of the broker. A fault that loses entries becomes a kill if a majority of some partition's voters would then
// have lost entries and not be in sync again, or if the first exception of guarantee 36 could apply.
//
// # Checks
//
// After the faults, a majority of the brokers must do without the others, which are killed, cut off in some way, or have a full
// disk. In half of the plans, one broker of that majority has a slow disk or slow links meanwhile. Each partition that has a
// majority of intact voters there must accept a write within progressTime, plus the time that guarantee 29 allows for the slowness,
// or it is "stuck". That time includes the new segments that appear on a slow disk. Such a disk gets more time if it may have to
// copy a compacted log. Beside a slow broker, an offset commit may time out, but must then take effect.
//
// In one plan of twenty, the slowness is a disk that takes 0.5 to 5 s for each write and each sync. The clients' links are as slow,
// so that the replicas can keep up. In half of those plans, the broker is killed. After this or an earlier fault, it must start
// again within startOperations times the disk's delay. The time limit of the partitions begins after that start.
//
// When all faults have ended, moves must finish, and no leader epoch may have fallen. A test of at least conclusiveSeeds seeds
// also fails if a kind of fault never happened, no follower served a record, or no dead letter was written.
//
// Throughout the run, a request is a "late-response" if it takes one second longer than its own timeout or Kafka's setting for it
// (responses_test.go). Exempt are the requests of a broker whose own disk is slow, and those that Kafka holds too. A response has a
// "wrong-code" if it has UNKNOWN_SERVER_ERROR, or if that of a coordinator has REQUEST_TIMED_OUT or KAFKA_STORAGE_ERROR (codes_test.go).
//
// At the end of each long fault, and while the majority is alone, all brokers that run are asked about the coordinators of groups and
// transactions. One is a "misleading-coordinator" if, for misleadingTime, it lets clients wait while another one serves, or names
// itself in FindCoordinator and then refuses (coordinators_test.go).
//
// Most plans end with an epilogue, which has no load. When a broker's return restores a majority, each partition of that majority
// must accept a write within returnTime. The same bound applies when all brokers start, and when a broker joins. Partitions that
// have lost all their copies must begin a higher leader epoch. Then all partitions must accept writes, and a new transaction must
// become visible.
//
// In one epilogue of four, no broker reaches another for up to 15 s. A member of each kind of group that goes on sending heartbeats
// must stay, or it is "member-removed". A silent one must be gone one session after a coordinator serves again, or it is
// "member-kept" (sessions_test.go).
//
// Every second seed then founds a new cluster of one to five voters, and starts, wipes and restarts its brokers in any order. It
// adds brokers, replaces founders, and starts empty voters with a list that is too long or too short (founding_test.go). A record
// that a cluster of another founding acknowledges is a "second-cluster", unless no broker with the data could reach its founders.
// Two metadata logs that differ at the same index and term are a "replica-differs" (founding_check_test.go).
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
