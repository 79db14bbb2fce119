package explain_test

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/oncelog/oncelog/internal/testing/testseed"
	"github.com/oncelog/oncelog/testkit/explain"
)

var (
	sequences = flag.Int("sequences", 60, "how many sequences TestRandomSequences draws")
	elections = flag.Bool("elections", false, "let TestRandomSequences change the leader in about every fourth step")
)

// Each sequence mixes correct steps with one kind of faulty step, or with none. The clients' own records are the truth.
// After a change of the rules, run it with -sequences 500.
func TestRandomSequences(t *testing.T) {
	seed, count, seen := testseed.Get(t), *sequences, map[string]int{}
	if testing.Short() {
		count = 10
	}
	for n := range count {
		t.Run(fmt.Sprint(n), func(t *testing.T) { playSequence(t, uint64(seed), n, mixture{*elections, n/10%2 == n%2}, seen) })
	}
	t.Log(seen)
}

func TestSequencesThatInviteAFalseClaim(t *testing.T) {
	for name, c := range map[string]struct {
		seed uint64
		n    int
	}{
		"a restarted broker has forgotten that a worker resumed": {1798509264, 34},
		"a seek back after a change of leader":                   {4242, 169},
		"a seek back between two changes of leader":              {4242, 379},
		"two aborts without offsets in a row":                    {4242, 263},
		"a seek back, and a fetch ahead from a new leader":       {9001, 394},
		"two aborts without offsets, then two commits":           {31337, 203},
		"a seek back, and the old leader returns":                {20001, 34},
		"an abort, and the old leader returns":                   {30001, 434},
	} {
		t.Run(name, func(t *testing.T) { playSequence(t, c.seed, c.n, mixture{}, map[string]int{}) })
	}
}

// In these sequences, the input of a transaction was fetched from several leaders.
func TestSequencesWithManyElections(t *testing.T) {
	for _, c := range [][2]int{{1, 143}, {2, 93}, {2, 247}, {2, 273}} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			playSequence(t, uint64(c[0]), c[1], mixture{manyElections: true}, map[string]int{})
		})
	}
}

type mixture struct{ manyElections, requestFaults bool }

// playSequence plays and judges the sequence with the number n.
func playSequence(t *testing.T, seed uint64, n int, mix mixture, seen map[string]int) {
	correct := strings.Fields("write write commit commit commit abort early-abort rebalance restart crash read leader")
	faulty := []string{"", "", "no-seek", "early-no-seek", "seek", "zombie", "repeat", "no-offsets", "dirty-read", "lose-leader"}
	synctest.Test(t, func(t *testing.T) {
		random, fault := rand.New(rand.NewPCG(seed, uint64(n))), faulty[n%len(faulty)]
		brokers := 1
		if fault == "lose-leader" || random.IntN(4) == 0 {
			brokers = 3
		}
		if mix.manyElections {
			brokers, correct = 3, append(correct, "leader", "leader", "leader")
		}
		p := newPipeline(t, brokers, random.IntN(2) == 0)
		steps := append(strings.Fields(fault+" "+fault), correct...)
		if random.IntN(3) == 0 {
			steps = append(steps, "restart-broker")
		}
		if mix.requestFaults {
			p.network = p.newFaultyNetwork()
			p.pairs = p.newPairWriter(p.network)
			p.play("restart")
		}
		for range 14 {
			if mix.requestFaults {
				p.disturb(random)
			}
			p.batch = 1 + random.IntN(3)
			p.play(steps[random.IntN(len(steps))])
		}
		p.play("finish read")
		p.judge(seen)
	})
}

// disturb sometimes adds a fault for a worker, or writes to two partitions with one, perhaps while their leader is replaced.
func (p *pipeline) disturb(random *rand.Rand) {
	forms := faultForms()
	form := forms[random.IntN(len(forms))]
	switch random.IntN(6) {
	case 0:
		form += " api=Fetch topic=" + topic
		p.must(p.network.add(form))
	case 1:
		form += " api=Produce topic=out"
		p.must(p.network.add(form))
	case 2:
		p.pairs.write(form, p.leaderOf(pairsTopic))
	case 3:
		leader := p.leaderOf(pairsTopic)
		p.replaceLeader(pairsTopic, func() { p.pairs.write(form, leader) })
	default:
		return
	}
	p.steps = append(p.steps, "["+form+"]")
}

// judge compares the explanations with what the clients know, and counts the kinds of harm in seen.
func (p *pipeline) judge(seen map[string]int) {
	found, complete := p.why()
	if p.pairs != nil {
		found = p.pairs.judge(found, seen)
	}
	truth := map[explain.Problem][]int64{explain.AbortedSent: p.abortedReads(), explain.Lost: p.lostWrites()}
	results := p.results()
	for offset := range p.written {
		if results[offset] == 0 {
			truth[explain.InputPassed] = append(truth[explain.InputPassed], offset)
		} else if results[offset] > 1 {
			truth[explain.InputRepeated] = append(truth[explain.InputRepeated], offset)
		}
	}
	claimed := map[explain.Problem]bool{}
	for _, x := range found {
		problem := x.Problem
		if x.Cause == explain.ResultsWithoutOffsets {
			problem = explain.InputRepeated
		} else if !isHarm(x) {
			continue
		}
		claimed[problem] = true
		first, last := offsetsOf(x)
		if x.Cause == explain.ResultsWithoutOffsets && p.restarted && !complete {
			first = 0 // the entry lists the known redeliveries, and the broker has forgotten those of earlier offsets
		}
		if !slices.ContainsFunc(truth[problem], func(offset int64) bool { return first <= offset && offset <= last }) {
			p.t.Errorf("a false claim: %s", textOf(p.t, x))
		}
	}
	maps.DeleteFunc(truth, func(_ explain.Problem, offsets []int64) bool { return len(offsets) == 0 })
	for problem, offsets := range truth {
		switch {
		case claimed[problem]:
			seen[string(problem)]++
		case complete || !p.restarted || problem == explain.Lost: // a broker that restarts forgets its fetches
			p.t.Errorf("%s at the offsets %v is not reported", problem, offsets)
		default:
			seen["harm, and declared as not checked"]++
		}
	}
	if len(truth) == 0 {
		seen["no harm"]++
	}
	if p.t.Failed() {
		p.t.Logf("steps: %v\ntruth: %v", p.steps, truth)
	}
}

func isHarm(x explain.Explanation) bool {
	return !slices.Contains([]explain.Problem{explain.Refused, explain.Fenced, explain.Redelivered}, x.Problem)
}

func offsetsOf(x explain.Explanation) (first, last int64) {
	switch {
	case x.Range != nil:
		return x.Range.First, x.Range.Last
	case x.Batch != nil:
		return x.Batch.Offset, x.Batch.LastOffset
	}
	return -1, -1
}

func textOf(t *testing.T, found ...explain.Explanation) string {
	var b strings.Builder
	for _, x := range found {
		if err := x.Write(&b); err != nil {
			t.Fatal(err)
		}
	}
	return b.String()
}
