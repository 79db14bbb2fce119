package conformance

import (
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"testing"
)

// Only the steps that Kafka has passed may give a verdict.
func TestSeedsKeepTheirSteps(t *testing.T) {
	for _, c := range sequenceSeedCases() {
		if len(recordedBy(c.ID)) != len(oracle()) {
			t.Errorf("%s has passed only in %v", c.ID, recordedBy(c.ID))
		}
	}
	actions := append(slices.Clone(randomActions), timeOut)
	for last, want := range map[uint64]uint32{basicSeeds: 0x5e17b1df, recordedSeeds: 0x1273717} {
		sum := crc32.NewIEEE()
		for seed := range last {
			for _, st := range randomSteps(seed + 1) {
				fmt.Fprintln(sum, slices.Index(actions, st.do), st.producer, st.topic, st.group, st.index, st.n)
			}
		}
		if got := sum.Sum32(); got != want {
			t.Errorf("the steps of the seeds up to %d have changed; record them from each Kafka, and expect %#x here", last, got)
		}
	}
}

func TestOnlyAWholeIDSelectsANewSeed(t *testing.T) {
	cases, err := Select(Cases(), []string{"sequence/seed/9000", "sequence/seed/2", "sequence/seed/9000"})
	if err != nil || len(cases) != 2 || cases[0].Level != Must || cases[1].ID != "sequence/seed/9000" || cases[1].Level != Observed {
		t.Errorf("selected %+v, %v", cases, err)
	}
	for _, id := range []string{"sequence/seed/0", "sequence/seed/0301", "sequence/seed/-1", "sequence/seed/99999999999999999999"} {
		if _, err := Select(Cases(), []string{id}); !errors.Is(err, ErrConfig) {
			t.Errorf("%s: %v", id, err)
		}
	}
}

func TestShortenKeepsOnlyTheStepsThatFailTogether(t *testing.T) {
	all := []int{0, 1, 2, 3, 4, 5, 6, 7, 8}
	for set := range 1 << len(all) {
		needed := slices.DeleteFunc(slices.Clone(all), func(i int) bool { return set&(1<<i) == 0 })
		fails := func(part []int) bool {
			return !slices.ContainsFunc(needed, func(i int) bool { return !slices.Contains(part, i) })
		}
		if got := shorten(all, fails); !slices.Equal(got, needed) {
			t.Errorf("got %v, want %v", got, needed)
		}
	}
}
