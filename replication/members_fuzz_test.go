package replication

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oncelog/oncelog/internal/testing/testseed"
)

// The members fuzzer moves one partition across five nodes, as the controller would, while links fail, disks are slow, nodes die, and
// replicas lose their power, disks and directories. The nodes elect their leaders themselves. The seed determines the
// initial voters, the network delay, the weight of each action, and the actions. It does not fix the order of
// goroutines, so a failure reports its whole history.
//
//	members_fuzz_actions_test.go     what happens
//	members_fuzz_controller_test.go  the metadata and the controller
//	members_fuzz_judge_test.go       what must hold

var (
	memberSeeds = flag.Uint64("members", 0, "how many seeds TestMembersFuzz runs; 0: 300, or one with -short")
	firstMember = flag.Uint64("members-from", 0, "its first seed; 0: derived from ONCELOG_SEED")
)

func TestMembersFuzz(t *testing.T) {
	seeds, first := cmp.Or(*memberSeeds, 300), cmp.Or(*firstMember, testseed.Get(t))
	if testing.Short() {
		seeds = cmp.Or(*memberSeeds, 1)
	}
	defer debug.SetGCPercent(debug.SetGCPercent(400)) // a run has a small live heap, so collections would be very frequent
	var mu sync.Mutex
	total := map[string]int{}
	t.Run("seeds", func(t *testing.T) {
		for seed := first; seed < first+seeds; seed++ {
			t.Run(fmt.Sprint(seed), func(t *testing.T) {
				t.Parallel()
				w := fuzzMembers(t, seed)
				if w.violation != "" {
					t.Errorf("%s\nthe same plan: make stress PKG=./replication RUN=TestMembersFuzz SEED=%d ARGS='-members 1'\n%s",
						w.violation, seed, strings.Join(w.story, "\n"))
				}
				mu.Lock()
				defer mu.Unlock()
				for what, n := range w.counts {
					total[what] += n
				}
			})
		}
	})
	t.Logf("%d seeds from %d: %v", seeds, first, total)
	for _, what := range slices.Concat(slices.Collect(maps.Keys(memberActions)), []string{"acknowledged", "move ended", "majority led"}) {
		if seeds >= 20 && total[what] == 0 {
			t.Errorf("inconclusive: %q never happened", what)
		}
	}
}

// A membersWorld is one run of the fuzzer.
type membersWorld struct {
	*cluster
	seed   uint64
	random *rand.Rand
	began  time.Time

	meta     assignment           // the controller's current assignment
	applied  map[int32]assignment // the assignment that each node has applied
	away     map[int32]bool       // the node and the controller cannot reach each other
	forgot   map[int32]bool       // the node has lost data and has not been seen intact since
	owes     map[int32]int64      // the log end that the node needs to be intact: the acknowledged end when it last lost its log
	endAtEnd map[int32]int64      // the log end of a node when it went down
	appends  sync.WaitGroup

	judgeMu   sync.Mutex      // guards the fields below
	budget    map[int32]int   // how many more appends with entries may reach a node; unlimited if absent
	acked     map[int64]int64 // by offset, the producer id that identifies the record
	last      int64           // the highest acknowledged offset
	records   int64
	leaders   map[int32]int32 // by epoch
	story     []string
	counts    map[string]int
	violation string // the first violation
}

const memberSteps = 120

// fuzzMembers applies the random reassignments and faults of one seed to a simulated cluster, then heals and checks it.
// It returns the final state, with the history and the first violation, if any.
func fuzzMembers(t *testing.T, seed uint64) (w *membersWorld) {
	synctest.Test(t, func(t *testing.T) {
		w = newMembersWorld(t, seed)
		defer w.end()
		actions := w.drawActions()
		for range memberSteps {
			time.Sleep(time.Duration(w.random.IntN(1<<w.random.IntN(12))) * time.Millisecond)
			name := actions[w.random.IntN(len(actions))]
			if detail, done := memberActions[name](w, w.pick()); done {
				w.note(name, detail)
			}
			if w.work(); w.hasFailed() {
				return
			}
		}
		w.checkMajorityLeads()
		w.checkAllHeals()
	})
	return w
}

func newMembersWorld(t *testing.T, seed uint64) *membersWorld {
	w := &membersWorld{
		seed: seed, random: rand.New(rand.NewPCG(seed, 9)), began: time.Now(), last: -1,
		applied: map[int32]assignment{}, away: map[int32]bool{}, forgot: map[int32]bool{}, endAtEnd: map[int32]int64{},
		owes:   map[int32]int64{},
		budget: map[int32]int{}, acked: map[int64]int64{}, leaders: map[int32]int32{}, counts: map[string]int{},
	}
	var cfg Config
	if w.random.IntN(5) == 0 {
		cfg.Fsync = FsyncAlways
	}
	w.cluster = newCluster(t, seed, cfg, 1, 2, 3, 4, 5)
	w.elects = true
	w.spec.Voters = w.drawVoters()
	w.spec.Log.SegmentBytes = 2 << 10 << w.random.IntN(6)
	w.spec.Log.CleanupDelete = true
	w.meta = assignment{replicas: w.spec.Voters, target: w.spec.Voters, before: w.spec.Voters, fewest: len(w.spec.Voters)}
	w.delay.Store(100 << w.random.IntN(9))
	w.letPass(w.hasBudget)
	w.note("begin", fmt.Sprintf("voters %v, fsync %q, delay up to %d us", w.spec.Voters, cfg.Fsync, w.delay.Load()))
	for _, id := range w.members {
		w.boot(id)
	}
	w.spec.Existed = true
	w.awaitAcknowledgement(time.Minute, 0)
	return w
}

// drawActions returns the names of the fuzzer's actions, each repeated according to a random weight. About half of the
// actions are left out.
func (w *membersWorld) drawActions() []string {
	actions := []string{"start", "start", "heal a link"}
	for _, name := range slices.Sorted(maps.Keys(memberActions)) {
		actions = append(actions, slices.Repeat([]string{name}, max(0, w.random.IntN(8)-3))...)
	}
	return actions
}

func (w *membersWorld) drawVoters() (voters []int32) {
	for _, i := range w.random.Perm(len(w.members))[:[]int{1, 1, 2, 3, 3, 3, 4, 5, 5}[w.random.IntN(9)]] {
		voters = append(voters, w.members[i])
	}
	return voters
}

// pick returns a random node for the fuzzer's next action. It favors the leader and replicas that may have lost entries.
func (w *membersWorld) pick() int32 {
	id, preferred := w.members[w.random.IntN(len(w.members))], w.random.IntN(4)
	if p := w.leader(); p != nil && preferred == 0 {
		return p.node.cfg.NodeID
	}
	for _, other := range w.members {
		if p := w.partition(other); p != nil && preferred == 1 && p.isStillForgetful() {
			return other
		}
	}
	return id
}

// work makes the nodes apply the metadata, appends a record to each leader, runs one controller step and checks the replicas.
func (w *membersWorld) work() {
	w.followAll()
	w.appendToLeaders(appendTimeout)
	w.continueMove()
	w.checkReplicas()
}

func (w *membersWorld) note(what, detail string) {
	w.judgeMu.Lock()
	defer w.judgeMu.Unlock()
	w.counts[what]++
	w.story = append(w.story, fmt.Sprintf("%v %s: %s", time.Since(w.began).Round(time.Millisecond), what, detail))
}

func (w *membersWorld) end() {
	if w.hasFailed() {
		for _, id := range w.members {
			if p := w.partition(id); p != nil {
				g := p.group.Load()
				w.note("state", fmt.Sprintf("node %d: %+v, %+v", id, p.replicaStatus(g), g.transport.forgetful.Load()))
			}
		}
	}
	w.healAll()
	for _, id := range w.members {
		w.stop(id)
	}
	w.appends.Wait()
}
