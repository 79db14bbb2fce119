//go:build synctests

package sim_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/oncelog/oncelog/conformance/verify"
	"github.com/oncelog/oncelog/log/vfs"
)

// A world describes the cluster of a run.
type world struct {
	brokers       int
	grown         bool // the cluster started as one broker
	replicas      int  // of new topics
	coordinators  int  // replicas of the coordinators' topics
	fewest        int  // the fewest replicas after a move
	minInSync     int
	synced        bool // oncelog.fsync=always
	smallSegments bool // of the coordinators' topics, so that replicas of these need snapshots
	rebalances    bool // the controller elects the preferred leaders every 3 s
	maxDelay      int  // in milliseconds, between two brokers; each direction has its own
	readDelay     int  // in milliseconds, of each disk
	syncDelay     int  // likewise
	writeDelay    int  // likewise
	racks         int  // broker n is in rack n modulo this; 0 for no racks
}

// A workload describes the clients of a run.
type workload struct {
	clients     []string // processes of package verify
	tidies      bool     // there is a tidier
	aborts      bool     // there is an aborter
	shares      bool     // there is a share group
	upgrades    bool     // there is a group that changes to the protocol of KIP-848 and back
	recreates   bool     // there is a recreator
	administers bool     // there is an administrator
	pipelines   bool     // there are producers with five batches in flight from the first one on
	style       verify.Style
	mishaps     verify.Mishaps
}

// An epilogue follows when the history has been judged and the replicas compared. It has no other faults and no load,
// so its bounds can be tight, and it may destroy records.
type epilogue struct {
	outage  time.Duration // how long no broker reaches another, while groups have members; 0 for no such step
	absence time.Duration // how long a broker is down before its return restores a majority; 0 for no such step
	loss    kind          // how partitions lose all their copies: wiped, removed, or empty for no such step
}

// backoffTime is how long a follower must fail until Raft's pauses between its attempts can reach their maximum.
const backoffTime = 80 * time.Second

func epilogueOf(seed uint64) epilogue {
	r := rand.New(rand.NewPCG(seed, 14))
	short, medium := between(r, 1, 2000), between(r, 2000, 15000)
	return epilogue{
		absence: oneOf(r, 0, 0, 0, 0, short, short, medium, backoffTime+between(r, 1, 30000)),
		loss:    oneOf(r, "", "", "", "", "", wiped, wiped, removed),
		outage:  oneOf(r, 0, 0, 0, between(r, 1000, 15000)),
	}
}

// A plan contains the choices that are drawn from a seed before the run begins.
type plan struct {
	seed uint64
	world
	workload
	epilogue
	faults []fault
	end    time.Duration // when the remaining faults end, and a healthy majority must make progress alone
	// lingering is a slowness that one broker of that majority has meanwhile. Its kind is empty if there is none.
	lingering fault
	// restartsSlowly means that the broker with that slowness is killed, and must start again with it.
	restartsSlowly bool
}

// The delays of a very slow disk. The guarantees allow the longest one for each write and each sync.
const (
	verySlowDisk = 500 * time.Millisecond
	slowestDisk  = 5 * time.Second
)

// hasVerySlowDisk reports whether the lingering slowness is such a disk.
func (p plan) hasVerySlowDisk() bool { return p.lingering.delay >= verySlowDisk }

// slowDownDisk gives one plan in twenty a very slow disk. Its delays rotate, so that any range of seeds has its share of each.
func (p *plan) slowDownDisk() {
	if p.seed%20 != 6 {
		return
	}
	r := rand.New(rand.NewPCG(p.seed, 23))
	delays := []time.Duration{verySlowDisk + between(r, 0, 1000), slowestDisk, between(r, 1500, 2500), between(r, 2500, 5000)}
	p.lingering = fault{kind: slowDisk, delay: delays[p.seed/20%uint64(len(delays))]}
	p.restartsSlowly = r.IntN(2) == 0
	p.epilogue = epilogue{} // the run is long already
}

// lingeringOf draws the slowness that one broker of the majority has while its progress is checked. It stays within the
// conditions of the guarantees: with the world's own delays, a round trip between brokers takes less than 400 ms.
func lingeringOf(seed uint64) fault {
	r := rand.New(rand.NewPCG(seed, 22))
	f := fault{kind: oneOf(r, "", "", "", slowDisk, slowSyncs, slow), delay: between(r, 20, 300)}
	if f.kind == "" {
		return fault{}
	}
	return f
}

func (p plan) String() string {
	var s strings.Builder
	fmt.Fprintf(&s, "seed %d: %+v\n%+v", p.seed, p.world, p.workload)
	for _, f := range p.faults {
		fmt.Fprintf(&s, "\n  %v", f)
	}
	fmt.Fprintf(&s, "\n  at %v: a healthy majority is left alone", p.end)
	if p.lingering.kind != "" {
		fmt.Fprintf(&s, ", and one of its brokers has %s, by %v", p.lingering.kind, p.lingering.delay)
	}
	if p.restartsSlowly {
		s.WriteString(", and restarts")
	}
	fmt.Fprintf(&s, "\nepilogue: outage %v, absence %v, loss of all copies %q", p.outage, p.absence, p.loss)
	return s.String()
}

// planOf returns the simulation plan that seed determines: the cluster's configuration, the clients and the schedule of faults.
func planOf(seed uint64) plan {
	p := planIn(worldOf(seed), seed)
	p.epilogue, p.lingering = epilogueOf(seed), lingeringOf(seed)
	p.slowDownDisk()
	p.administers, p.pipelines = seed%3 == 0, seed%2 == 1
	if seed%4 == 2 {
		p.useStyle([]verify.Style{verify.OldVersions, verify.StaticEager, verify.ServerAssign}[seed/4%3])
	}
	p.recreates = !slices.ContainsFunc(p.faults, p.losesEntries) // the ledger does not protect the recreator's topics
	return p
}

// useStyle makes the clients behave as those of another library, and gives each of their groups two members.
func (w *workload) useStyle(s verify.Style) {
	w.style = s
	for _, member := range []string{"etl-1", "member-0", "member-1"} {
		if !slices.Contains(w.clients, member) {
			w.clients = append(w.clients, member)
		}
	}
}

// planIn returns a simulation plan for the cluster configuration w, with the clients and the schedule of faults drawn from seed.
func planIn(w world, seed uint64) plan {
	r := rand.New(rand.NewPCG(seed, 5))
	p := plan{seed: seed, world: w, workload: workloadOf(r)}
	p.drawFaults(r)
	if seed%4 == 0 { // in rotation, so that any range of seeds has its share of the longest pauses, which are rare because they are costly
		rotation := []int{0, 1, 2, 0, 1, 3, 0, 1, 2}
		p.prolong(r, timers[rotation[seed/4%uint64(len(rotation))]])
	}
	return p
}

func worldOf(seed uint64) world {
	r := rand.New(rand.NewPCG(seed, 4))
	w := world{brokers: oneOf(r, 1, 2, 3, 3, 3, 3, 3, 4, 4, 5, 5, 5)}
	w.grown = w.brokers > 1 && r.IntN(6) == 0
	w.fewest = min(w.brokers, oneOf(r, 1, 1, 2, 2, 3, 3, 3, 4, 5))
	w.replicas = oneOf(r, w.fewest, w.fewest+r.IntN(w.brokers-w.fewest+1))
	w.coordinators = w.fewest + r.IntN(w.brokers-w.fewest+1)
	w.minInSync = 1 + r.IntN(2)
	w.synced = r.IntN(3) == 0
	w.smallSegments = r.IntN(2) == 0
	w.rebalances = r.IntN(4) == 0
	w.maxDelay = oneOf(r, 0, 2, 10, 10, 30)
	w.readDelay = oneOf(r, 0, 0, 1, 10)
	w.syncDelay = oneOf(r, 0, 0, 1, 5)
	if w.brokers > 1 {
		w.racks = oneOf(r, 0, 0, 0, 2, w.brokers, w.brokers)
	}
	w.writeDelay = oneOf(r, 0, 0, 0, 1)
	return w
}

// diskDelays returns the rules that give a simulated disk its normal latencies.
func (w world) diskDelays() []vfs.Rule {
	return slices.Concat(
		delaysOf(time.Duration(w.readDelay)*time.Millisecond, vfs.OpRead),
		delaysOf(time.Duration(w.writeDelay)*time.Millisecond, vfs.OpWrite),
		delaysOf(time.Duration(w.syncDelay)*time.Millisecond, vfs.OpSync, vfs.OpSyncDir),
	)
}

// nodes returns the ids of all brokers.
func (w world) nodes() (all []int32) {
	for i := range w.brokers {
		all = append(all, int32(i+1))
	}
	return all
}

// properties returns the settings of the brokers.
func (w world) properties() map[string]string {
	all := map[string]string{
		"log.cleaner.backoff.ms": "500", "log.retention.check.interval.ms": "1000",
		"group.share.min.record.lock.duration.ms": "1000", "group.share.assignment.interval.ms": "0",
		"default.replication.factor": strconv.Itoa(w.replicas), "min.insync.replicas": strconv.Itoa(w.minInSync),
		"offsets.topic.replication.factor": strconv.Itoa(w.coordinators),
	}
	for _, topic := range []string{"transaction.state.log", "share.coordinator.state.topic"} {
		all[topic+".replication.factor"] = strconv.Itoa(w.coordinators)
		all[topic+".min.isr"] = strconv.Itoa(w.minInSync)
	}
	session := fmt.Sprint(sessionTimeout.Milliseconds())
	for _, group := range []string{"group.share", "group.consumer"} {
		all[group+".min.heartbeat.interval.ms"], all[group+".heartbeat.interval.ms"] = "1000", "1000"
		all[group+".min.session.timeout.ms"], all[group+".session.timeout.ms"] = session, session
	}
	if w.synced {
		all["oncelog.fsync"] = "always"
	}
	if w.rebalances {
		all["leader.imbalance.check.interval.seconds"] = fmt.Sprint(rebalanceInterval.Seconds())
	}
	return all
}

// busy is a high rate of client-side faults.
var busy = verify.Mishaps{Lifetime: 4 * time.Second, Zombies: 1.0 / 10, Late: 1.0 / 20, Lost: 1.0 / 30}

func workloadOf(r *rand.Rand) workload {
	w := workload{tidies: r.IntN(3) == 0, aborts: r.IntN(3) == 0, shares: r.IntN(4) == 0, upgrades: r.IntN(4) == 0}
	w.clients = []string{"idempotent-0", "etl-0", oneOf(r, "tv2-0", "tv2-1", "tv1-0")}
	for _, also := range []string{"idempotent-1", "etl-1", "tv2-0", "tv1-0", "member-0", "member-1"} {
		if r.IntN(4) == 0 && !slices.Contains(w.clients, also) {
			w.clients = append(w.clients, also)
		}
	}
	if r.IntN(3) == 0 {
		w.mishaps = busy
	}
	return w
}

// enabledKinds draws the kinds of faults for one simulation, each repeated in the result in proportion to its rate.
// Many kinds are omitted, so that the others coincide more often than they would in a mix of all.
func (w world) enabledKinds(r *rand.Rand) (enabled []kind) {
	oneIn := 1 + r.IntN(4)
	for len(enabled) == 0 {
		for _, k := range kinds {
			possible := (w.brokers > 1 || !k.kind.needsPeers()) && (w.synced || k.kind != cutAll)
			if possible && (r.IntN(oneIn) == 0 || k.weight > 3 && r.IntN(3) == 0) {
				enabled = append(enabled, slices.Repeat([]kind{k.kind}, k.weight*(1+r.IntN(4)))...)
			}
		}
	}
	return enabled
}

// drawFaults fills p with a random schedule of up to 24 faults, and sets its end time. A fault starts either during the
// earlier ones or after they have ended.
func (p *plan) drawFaults(r *rand.Rand) {
	enabled, overlap := p.enabledKinds(r), oneOf(r, 0.2, 0.5, 0.7, 0.9)
	longest := oneOf(r, 1000, 2500, 2500, 5000)
	var at, allEnded time.Duration
	for horizon := between(r, 5000, 14000); at < horizon && len(p.faults) < 24; {
		switch {
		case r.Float64() < overlap:
			at += between(r, 0, oneOf(r, 50, 400, 1500))
		case r.IntN(5) == 0: // enough for replicas to count as recovered
			at = max(at, allEnded) + calmTime + between(r, 500, 2000)
		default:
			at = max(at, allEnded) + between(r, 0, 1200)
		}
		f := faultOf(r, oneOf(r, enabled...), p.brokers, longest)
		f.at = at
		allEnded = max(allEnded, at+f.length)
		p.faults = append(p.faults, f)
	}
	p.end = at + between(r, 0, 3000)
}

// timers lists the broker timeouts that long faults outlast: the wait for missing voters, the session of a broker,
// replica.lag.time.max.ms, and the lease of a leader.
var timers = []time.Duration{5 * time.Second, 9 * time.Second, 30 * time.Second, 72 * time.Second}

// prolong inserts a pause longer than timer, a broker timeout, after the start of a random fault in the schedule.
// Faults that are active at that moment are extended by the pause, and later ones are postponed.
func (p *plan) prolong(r *rand.Rand, timer time.Duration) {
	lasting := slices.DeleteFunc(slices.Clone(p.faults), func(f fault) bool { return f.kind.isRequest() })
	if len(lasting) == 0 {
		return
	}
	from, pause := oneOf(r, lasting...).at, timer+between(r, 1000, 4000)
	for i := range p.faults {
		switch f := &p.faults[i]; {
		case f.at > from:
			f.at += pause
		case f.at+f.length > from:
			f.length += pause
		}
	}
	p.end += pause
}
