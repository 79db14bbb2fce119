package main

import (
	"flag"
	"fmt"
	"testing"
)

var oncelogProgram = flag.String("oncelog", "", "the program for the tests that start brokers; make check sets it")

// eachProbe runs check concurrently for all probes, on one cluster.
func eachProbe(t *testing.T, o oncelog, check func(*cluster, probe) error) {
	if o.program == "" {
		t.Skip("make check runs this test")
	}
	t.Parallel()
	err := o.with(func(c *cluster) error {
		return forEach(len(probes), true, func(i int) {
			if err := check(c, probes[i]); err != nil {
				t.Error(err)
			}
		})
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestStrictModeShowsEachBehavior(t *testing.T) {
	for _, brokers := range clusterSizes {
		t.Run(fmt.Sprint("brokers=", brokers), func(t *testing.T) {
			const attempts = 3
			o := oncelog{program: *oncelogProgram, brokers: brokers, strict: true}
			eachProbe(t, o, func(c *cluster, p probe) error {
				got, err := o.measure(c, p, attempts)
				if err == nil && got.seen != attempts {
					err = fmt.Errorf("%s: seen in %s attempts", p.name, got)
				}
				return err
			})
		})
	}
}

// Without the mode, a marker or a slow machine can be late by chance. So each probe has several attempts to report "not seen".
// Only the list of all topics is never sorted.
func TestProbesSeeOnlyUnsortedTopicsByDefault(t *testing.T) {
	o := oncelog{program: *oncelogProgram, brokers: 1}
	eachProbe(t, o, func(c *cluster, p probe) error {
		if p.name == "order of all topics in Metadata" {
			got, err := o.measure(c, p, 3)
			if err == nil && got.seen != got.attempts {
				err = fmt.Errorf("%s: seen in %s attempts", p.name, got)
			}
			return err
		}
		const attempts = 100
		for range attempts {
			if got, err := o.measure(c, p, 1); err != nil || got.seen == 0 {
				return err
			}
		}
		return fmt.Errorf("%s: seen in all %d attempts", p.name, attempts)
	})
}

func TestJudge(t *testing.T) {
	never, once, always := count{attempts: 50}, count{seen: 1, attempts: 50}, count{seen: 50, attempts: 50}
	for name, test := range map[string]struct {
		kafka, strict [2]count
		passes        bool
	}{
		"once on Kafka, always in the mode": {[2]count{never, once}, [2]count{always, always}, true},
		"never on Kafka":                    {[2]count{never, never}, [2]count{always, always}, false},
		"missed once on three brokers":      {[2]count{once, once}, [2]count{always, {seen: 49, attempts: 50}}, false},
		"no attempts on one broker":         {[2]count{once, once}, [2]count{{}, always}, false},
	} {
		if err := (table{{kafka: test.kafka, strict: test.strict}}).judge(50); (err == nil) != test.passes {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestOnlyConclusiveAttemptsCount(t *testing.T) {
	measure := func(observe func(attempt int) outcome) (count, error) {
		c := &cluster{bootstrap: "127.0.0.1:0", brokers: []int32{1}} // the probe sends no request
		return c.measure(probe{prepare: func(a *attempt) func() outcome { return func() outcome { return observe(a.number) } }}, 3, true)
	}
	got, err := measure(func(i int) outcome { return []outcome{seen, tooSlow, notSeen, seen}[i] })
	if want := (count{seen: 2, attempts: 3, repeated: 1}); err != nil || got != want {
		t.Errorf("got %v and %v, want %v", got, err, want)
	}
	if _, err := measure(func(int) outcome { return tooSlow }); err == nil {
		t.Error("attempts that are always too slow caused no error")
	}
	if _, err := measure(func(int) outcome { return compareOrder([]int{1, 2, 3}, []int{3, 1}) }); err == nil {
		t.Error("a list that lacks an element caused no error")
	}
}
