package main

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
)

// switches lists the ways in which real consumers differ. consumer.go describes each value.
var switches = []struct {
	name   string
	values []string
}{
	{"pace", []string{"one", "size", "timer", "workers"}},
	{"commit", []string{"before", "after", "timer", "completion", "transaction"}},
	{"error", []string{"retry", "give-up", "skip", "no-seek", "exit", "memory", "retry-topic", "retry-topic-once", "dead-letter"}},
	{"result", []string{"topic", "database", "calls"}},
	{"dedup", []string{"no", "yes"}},
	{"records", []string{"one", "many"}},
	{"keys", []string{"text", "numbers", "repeated"}},
	{"shutdown", []string{"none", "finish", "commit"}},
	{"setting", []string{"safe", "acks-1", "read-uncommitted", "tv1"}},
}

// A combination has a value for each switch, by its name. It may also have a "variant"; see hazards.go.
type combination map[string]string

// String returns the values in the order of the switches, such as "one,after,retry,topic,no,one,text,none,safe".
// A variant follows after a plus sign.
func (c combination) String() string {
	var values []string
	for _, s := range switches {
		values = append(values, c[s.name])
	}
	return strings.TrimSuffix(strings.Join(values, ",")+"+"+c["variant"], "+")
}

// parse returns the valid combination whose String is text.
func parse(text string) (combination, error) {
	text, variant, varies := strings.Cut(text, "+")
	if all := slices.Concat(variants, slices.Sorted(maps.Keys(updates))); varies && !slices.Contains(all, variant) {
		return nil, fmt.Errorf("the variant %q must be one of %v", variant, all)
	}
	c, values := combination{"variant": variant}, strings.Split(text, ",")
	for i, s := range switches {
		if len(values) != len(switches) || !slices.Contains(s.values, values[i]) {
			return nil, fmt.Errorf("%q must have %d values, and number %d must be one of %v", text, len(switches), i+1, s.values)
		}
		c[s.name] = values[i]
	}
	if !c.valid() {
		return nil, fmt.Errorf("no consumer can have the switches %s together", c)
	}
	return c, nil
}

// valid reports whether a consumer can have these switches together. What oncelog try can find is no reason here.
func (c combination) valid() bool {
	switch {
	case c.has(intervalVariants...): // timers.go supports no other switches
		return slices.Contains(intervalCommitters(), c.String())
	case c.is("commit", "completion") && !c.is("pace", "workers"): // other programs finish their records in order
	case c.is("commit", "transaction") && c.is("error", "no-seek", "memory"): // a session seeks back, and owns its producer
	case c.is("records", "many") && !c.is("pace", "size", "timer"): // the others have no batch
	case c.is("dedup", "yes") && c.is("result", "topic"): // a topic has no unique key
	case c.is("setting", "acks-1") && (c.is("commit", "transaction") || !c.produces()): // a transaction requires acks=all
	case c.is("setting", "tv1") && !c.is("commit", "transaction"):
	case c.changesRows() && (!c.is("result", "database") || c.is("dedup", "no")): // an update of a row is idempotent
	case c.writesTwoTopics() && !slices.Contains(twoTopicWriters, c.String()): // topics.go supports no other switches
	case c.isStatefulReader() && !slices.Contains(statefulReaders, c.String()): // nor does backlog.go
	default:
		return true
	}
	return false
}

// combinations returns all valid combinations.
func combinations() []combination {
	all := []combination{{}}
	for _, s := range switches {
		var longer []combination
		for _, c := range all {
			for _, value := range s.values {
				one := maps.Clone(c)
				one[s.name] = value
				longer = append(longer, one)
			}
		}
		all = longer
	}
	return slices.DeleteFunc(all, func(c combination) bool { return !c.valid() })
}

// pairs returns each two switches of c with their values. The guarantee counts as a switch: a program that loses and
// duplicates records anyway can show no false alarm, so each value must also occur in programs that do neither.
func (c combination) pairs() (all [][2]string) {
	settings := []string{c.guarantee()}
	for _, s := range switches {
		setting := s.name + "=" + c[s.name]
		for _, earlier := range settings {
			all = append(all, [2]string{earlier, setting})
		}
		settings = append(settings, setting)
	}
	return all
}

// pairwise returns combinations that together contain every pair of any valid combination, always the same ones.
func pairwise() (chosen []combination) {
	all := shuffled(0)
	var pairs [][][2]string
	for _, c := range all {
		pairs = append(pairs, c.pairs())
	}
	covered := map[[2]string]bool{}
	for {
		best := 0
		for i := range pairs {
			pairs[i] = slices.DeleteFunc(pairs[i], func(p [2]string) bool { return covered[p] })
			if len(pairs[i]) > len(pairs[best]) {
				best = i
			}
		}
		if len(pairs[best]) == 0 {
			return chosen
		}
		for _, p := range pairs[best] {
			covered[p] = true
		}
		chosen = append(chosen, all[best])
	}
}

// draw returns up to n random combinations that pairwise does not return.
func draw(n int, seed uint64) []combination {
	known := pairwise()
	others := slices.DeleteFunc(shuffled(seed), func(c combination) bool {
		return slices.ContainsFunc(known, func(k combination) bool { return maps.Equal(c, k) })
	})
	return others[:min(n, len(others))]
}

func shuffled(seed uint64) []combination {
	all := combinations()
	rand.New(rand.NewPCG(seed, 0)).Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all
}
