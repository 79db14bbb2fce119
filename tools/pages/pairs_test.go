package pages

import (
	"flag"
	"fmt"
	"slices"
	"sync"
	"testing"
)

var allPairs = flag.Bool("all-pairs", false, "run all cases of TestTheHintsLeadToTheEndAfterTwoFaults, and in the browser")

// pairStride selects the sample of the cases. It has no common factor with the numbers of first and second clicks.
const pairStride = 7

// faultButtons has the buttons that add a fault in a lesson.
var faultButtons = []string{"Lose its response", "Lose it", "Send it twice", "Delay it 2 s"}

// A faultPair is two clicks on fault buttons at the beginning of a step.
type faultPair struct {
	lesson        string
	step          int
	first, second string
}

// faultPairs returns all pairs for all steps of the lessons with fault buttons.
func faultPairs() (all []faultPair) {
	for _, lesson := range []string{"acks", "duplicates", "idempotence"} {
		for step := range ticks[lesson] {
			for _, first := range faultButtons {
				for _, second := range append(slices.Clone(faultButtons), "Remove") {
					all = append(all, faultPair{lesson, step, first, second})
				}
			}
		}
	}
	return all
}

func (p faultPair) run(t *testing.T, modules string) {
	r := newCourseRun(t, p.lesson, 1, modules)
	for r.Done < p.step {
		r.finishStep()
	}
	offered := selected(r.Buttons, func(b button) bool { return b.Action == "fault" })
	if !slices.EqualFunc(offered, faultButtons, func(b button, name string) bool { return b.Name == name }) {
		t.Fatalf("the lesson has the fault buttons %v, want %q", offered, faultButtons)
	}
	r.do(move{button: p.first})
	r.do(move{button: p.second})
	for !r.Finished {
		r.finishStep()
	}
}

// After any two clicks on fault buttons, each hint is true, and following the page finishes the lesson.
func TestTheHintsLeadToTheEndAfterTwoFaults(t *testing.T) {
	t.Parallel()
	modules, stride := consoleModules(t), pairStride
	if *allPairs {
		modules, stride = "", 1
	}
	var runs sync.WaitGroup
	defer runs.Wait()
	slots := make(chan struct{}, concurrentRuns)
	for i, p := range faultPairs() {
		if i%stride != 0 {
			continue
		}
		slots <- struct{}{}
		runs.Go(func() {
			defer func() { <-slots }()
			t.Run(fmt.Sprintf("%s-%d-%s-%s", p.lesson, p.step+1, p.first, p.second), func(t *testing.T) { p.run(t, modules) })
		})
	}
}
