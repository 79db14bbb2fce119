//go:build planted && synctests

package sim_test

import (
	"flag"
	"fmt"
	"runtime/debug"
	"slices"
	"testing"
	"time"

	"github.com/oncelog/oncelog/internal/testing/planted"
	"github.com/oncelog/oncelog/log/vfs"
)

var countedBug = flag.String("bug", "", "the planted bug for TestHowOftenABugIsFound")

// plantedSeeds is the maximum number of seeds for finding a bug. That many are expected to find the rarest bug ten times.
const plantedSeeds = 500

// The simulation finds each deliberately planted broker bug that is marked Simulated within plantedSeeds seeds, and
// reports no anomaly if no bug is enabled.
func TestPlantedBugsAreFound(t *testing.T) {
	defer planted.Choose("")
	planted.Choose("none")
	t.Run("none", func(t *testing.T) {
		for seed := range uint64(5) {
			simulate(t, planFor("none", seed+1)).report(t)
		}
	})
	for _, bug := range planted.Bugs {
		if !bug.Simulated {
			continue
		}
		planted.Choose(bug.Name)
		t.Run(bug.Name, func(t *testing.T) {
			began := time.Now()
			for seed := uint64(1); seed <= plantedSeeds; seed++ {
				if o := simulate(t, planFor(bug.Name, seed)); len(o.anomalies) > 0 {
					t.Logf("found by seed %d in %v: %s", seed, time.Since(began).Round(time.Millisecond), namesOf(o.anomalies))
					return
				}
			}
			t.Errorf("not found in %d seeds", plantedSeeds)
		})
	}
}

// simulate runs p in this process, and returns its outcome. If the run hangs, it keeps its files, and panics with the
// stacks of all goroutines.
func simulate(t *testing.T, p plan) *outcome {
	o := &outcome{plan: p, counts: counts{}}
	defer time.AfterFunc(frozenTime, func() {
		directory, err := o.keep(*keepIn)
		debug.SetTraceback("all")
		panic(fmt.Sprintf("seed %d does not end; the run is kept in %s (error: %v). %s", p.seed, directory, err, frozenAdvice))
	}).Stop()
	o.run(t, &o.log)
	return o
}

// TestHowOftenABugIsFound enables the deliberately planted bug named by -bug, and prints how many seeds of the ordinary
// simulation find it. It fails if none does, and is skipped without the flag.
func TestHowOftenABugIsFound(t *testing.T) {
	if *countedBug == "" {
		t.Skip("it needs -bug")
	}
	if !slices.ContainsFunc(planted.Bugs, func(b planted.Bug) bool { return b.Name == *countedBug }) {
		t.Fatalf("there is no planted bug %q", *countedBug)
	}
	found := 0
	n := eachSeed(t, []string{"ONCELOG_BUG=" + *countedBug}, func(_ *testing.T, o *outcome) {
		if len(o.anomalies) > 0 {
			found++
			fmt.Printf("seed %d: %s\n", o.plan.seed, namesOf(o.anomalies))
		}
	})
	fmt.Printf("%s: found by %d of %d seeds\n", *countedBug, found, n)
	if found == 0 {
		t.Error("the bug was not found")
	}
}

// planFor returns a simulation plan that quickly exposes the deliberately planted bug of the given name: usually three
// brokers, and the workload that the bug breaks.
func planFor(name string, seed uint64) plan {
	w := worldOf(seed)
	p := planIn(world{brokers: 3, replicas: 3, coordinators: 3, fewest: 3, minInSync: 2, synced: w.synced, maxDelay: w.maxDelay}, seed)
	switch name {
	case "none":
		p.shares = seed%2 == 0
		if seed == 3 {
			p.onlyEpilogue(epilogue{outage: 2 * sessionTimeout, absence: backoffTime, loss: wiped})
		}
		if seed == 5 {
			p.deposeEach()
		}
		if p.pipelines = seed == 1; p.pipelines {
			p.stallFollowers()
		}
	case "aborted-list-stale", "election-timed":
		return planOf(seed)
	case "lock-unending", "expired-record-lost":
		p.shares, p.faults = true, nil
	case "released-record-lost":
		p.shares = true
	case "deliveries-forgotten", "loaded-record-lost":
		p.shares = true
		p.faults = []fault{{at: 5 * time.Second, kind: killed, node: int32(1 + seed%3), length: time.Second}}
		p.end = 7 * time.Second
	case "dead-letter-forgotten":
		p.shares, p.maxDelay = true, 30
		p.faults, p.end = nil, 3*time.Second
		for i := range int32(6) {
			p.faults = append(p.faults, fault{at: p.end, kind: killed, node: 1 + i%3, length: time.Second})
			p.end += 3 * time.Second
		}
	case "pending-offset-removed":
		p.recreates, p.maxDelay = true, 10
		p.faults, p.end = nil, 15*time.Second
	case "failed-batch-overtaken", "outage-out-of-order":
		p.pipelines = true
		p.stallFollowers()
	case "log-start-forgotten":
		p.tidies = true
	case "duplicate-accepted", "zombie-accepted", "marker-twice":
		p.mishaps = busy
	case "fsync-skipped":
		p.synced = true
		p.faults = []fault{{at: 2 * time.Second, kind: cutAll, mode: vfs.Lost, length: time.Second}}
		p.end = 4 * time.Second
	case "follower-beyond-commit":
		return minorityPlan(seed)
	case "epoch-restarted":
		p.onlyEpilogue(epilogue{loss: wiped})
	case "creation-missed":
		p.onlyEpilogue(epilogue{absence: time.Second})
	case "return-unnoticed":
		p.onlyEpilogue(epilogue{absence: backoffTime + time.Duration(seed%16)*3*time.Second})
	case "session-ends-in-outage", "session-outlives-outage":
		p.onlyEpilogue(epilogue{outage: 2 * sessionTimeout})
	case "fence-ignored", "commit-unlimited":
		p.deposeEach()
	case "registration-repeated":
		p.faults, p.end = nil, time.Second
		p.lingering, p.restartsSlowly = fault{kind: slowDisk, delay: 2 * time.Second}, true
	}
	return p
}

// onlyEpilogue replaces p's faults with the epilogue e.
func (p *plan) onlyEpilogue(e epilogue) {
	p.faults, p.end = nil, time.Second
	p.epilogue = e
}

// deposeEach replaces p's workload and faults with a schedule that cuts off each node in turn, long enough for groups
// to commit at another coordinator, and then fetches their offsets from that node.
func (p *plan) deposeEach() {
	p.workload = workload{clients: []string{"idempotent-0", "tv2-0", "etl-0", "member-0"}, mishaps: busy}
	p.faults, p.end = nil, 0
	for _, node := range p.nodes() {
		p.faults = append(p.faults, fault{at: p.end + 2*time.Second, kind: cutOff, node: node, length: 7 * time.Second, asked: true})
		p.end += 9 * time.Second
	}
}

// stallFollowers replaces p's faults with a schedule that leaves each node without a majority in turn.
func (p *plan) stallFollowers() {
	p.faults, p.end = nil, 0
	for _, node := range p.nodes() {
		p.faults = append(p.faults, fault{at: p.end + time.Second, kind: stalled, node: node, length: 2500 * time.Millisecond})
		p.faults = append(p.faults, fault{at: p.end + time.Second, kind: killed, node: node%3 + 1, length: 3 * time.Second})
		p.end += 5 * time.Second
	}
}

// minorityPlan returns a plan that repeatedly partitions two brokers from the rest: the one in the rack of the
// read_uncommitted reader, and a random one. If the latter leads, the follower stores records that are never committed.
func minorityPlan(seed uint64) plan {
	p := planIn(world{brokers: 5, replicas: 5, coordinators: 5, fewest: 5, minInSync: 2, racks: 5}, seed)
	p.workload = workload{clients: []string{"idempotent-0", "idempotent-1", "tv2-0", "etl-0"}}
	p.faults, p.end = nil, 0
	node := int32(1 + slices.Index(p.brokerRacks(), p.clientRacks()[1]))
	for i := range uint64(4) {
		p.faults = append(p.faults, fault{at: p.end + 3*time.Second, kind: split, node: node, length: 3 * time.Second, seed: seed<<2 + i})
		p.end += 6 * time.Second
	}
	return p
}
