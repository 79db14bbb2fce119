package conformance

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
)

// A seed gives a random sequence. Kafka has rare outcomes that the model does not know, so only the seeds that it has
// passed give a verdict. A change to the steps of those seeds needs new recordings.

const (
	seedSection   = sequenceArea + "/seed/"
	recordedSeeds = 300
	basicSeeds    = 200 // the seeds up to this one have only basicActions
	seedSteps     = 40
)

// randomActions has each action of a random step as often as it should be drawn.
var randomActions = slices.Concat(basicActions, []*action{
	commitLower, lowerInTxn, endInRebalance, endInRebalance, zombieWrite, zombieOffset, zombieEnd,
})

var basicActions = []*action{
	writePlain, writeSegment, writeSegment, writeIdempotent, writeIdempotent, retryIdempotent, bumpIdempotent, skipSequence,
	writeInTxn, writeInTxn, writeInTxn, writeInTxn, writeInTxn, retryInTxn, addToTxn, commitTxn, commitTxn, commitTxn, abortTxn, abortTxn,
	replace, bumpTxn, lateWrite, lateEnd, lateOffset,
	commitOffset, commitOffset, offsetInTxn, offsetInTxn, deleteOffset, deleteGroup,
	deleteTopic, deleteRecords, deleteRecords, addPartition, check,
}

// randomSteps returns the steps of a seed. It leaves out a third of the actions, so that a frequent fault does not
// hide the others. Most steps have the same producer, topic and group, so that they act on each other.
func randomSteps(seed uint64) (steps []step) {
	random := rand.New(rand.NewPCG(seed, 0))
	actions := slices.Clone(randomActions)
	if seed <= basicSeeds {
		actions = slices.Clone(basicActions)
	}
	for _, a := range slices.Compact(slices.Clone(actions)) {
		if random.IntN(3) == 0 && a != check {
			actions = slices.DeleteFunc(actions, func(other *action) bool { return other == a })
		}
	}
	rarely := func() int { return random.IntN(5) / 4 }
	for range seedSteps {
		steps = append(steps, step{
			do: actions[random.IntN(len(actions))], producer: (int(seed%2) + rarely()) % 2, topic: rarely(), group: rarely(),
			index: random.IntN(2), n: random.IntN(12),
		})
	}
	// A timeout takes up to 11 s on Kafka, so only a third of the seeds have one.
	if seed > basicSeeds && seed%3 == 0 {
		steps[random.IntN(seedSteps)].do = timeOut
	}
	return slices.Insert(steps, seedSteps/4+random.IntN(seedSteps*3/4), step{do: restart})
}

func seedCase(seed uint64) Case {
	c := Case{
		ID:          fmt.Sprint(seedSection, seed),
		Title:       fmt.Sprintf("random sequence %d leaves the right records and offsets", seed),
		Requirement: "KIP-98, KIP-107, KIP-360, KIP-447, KIP-496, KIP-890",
		Level:       Must,
		Needs:       sequenceNeeds,
		Run:         func(t *T) { t.runSteps(randomSteps(seed), waitTime) },
	}
	if seed > recordedSeeds {
		c.Level = Observed
	}
	return c
}

func sequenceSeedCases() (cases []Case) {
	for seed := range uint64(recordedSeeds) {
		cases = append(cases, seedCase(seed+1))
	}
	return cases
}

// newSeed returns the seed of an id, and reports whether it is one that Kafka has not run.
func newSeed(id string) (seed uint64, isNew bool) {
	digits, isSeed := strings.CutPrefix(id, seedSection)
	seed, err := strconv.ParseUint(digits, 10, 64)
	return seed, isSeed && err == nil && seed > recordedSeeds && digits == fmt.Sprint(seed)
}
