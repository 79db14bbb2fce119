package try

import (
	"cmp"
	"math/rand/v2"
	"slices"
)

// deciding are the requests that decide what becomes of records, the most telling first. In a
// transaction, a kill anywhere comes to the same as one before its EndTxn.
var deciding = []string{
	"OffsetCommit", "ShareAcknowledge", "Produce", "EndTxn", "Fetch", "ShareFetch",
	"TxnOffsetCommit", "AddPartitionsToTxn", "AddOffsetsToTxn", "InitProducerID", "JoinGroup", apiCall, apiPost,
}

const (
	// most is how many failures are tried unless the user says otherwise, or more are essential.
	most = 46
	// fewestOthers is how many are tried beside the essential ones.
	fewestOthers = 20
)

// A candidate is a failure that may be tried, those with a low rank first.
type candidate struct {
	Failure
	rank      float64
	essential bool // it is at a step of the first record at a service, so it is not left out
}

// choose lists the failures to try, the most telling first. The same seed chooses the same
// ones. Steps that look alike are sampled: the first one, the last one and some between.
func choose(l *Learned, s *Settings) []Failure {
	random := rand.New(rand.NewPCG(s.Seed, 19))
	all := atSteps(l, s, random)
	for i := range all {
		if all[i].Act == KillAnswered && len(l.ServiceSteps) > 0 { // kills at those steps find more than kills at random times
			all[i].rank += 5
		}
	}
	for _, k := range kindsAt(apiRequest) {
		all = append(all, k.atServices(l, s, random)...)
	}
	slices.SortStableFunc(all, func(a, b candidate) int { return cmp.Compare(a.rank, b.rank) })
	essential := len(slices.DeleteFunc(slices.Clone(all), func(c candidate) bool { return !c.essential }))
	others := max(most-essential, fewestOthers)
	chosen := []Failure{{Act: Nothing}}
	for _, c := range all {
		if !c.essential {
			others--
		}
		if s.Runs > 0 && len(chosen) <= s.Runs || s.Runs == 0 && (c.essential || others >= 0) {
			chosen = append(chosen, c.Failure)
		}
	}
	return chosen
}

// atSteps returns the failures at Learned.Steps.
func atSteps(l *Learned, s *Settings, random *rand.Rand) (all []candidate) {
	first, last := map[Step]Step{}, map[Step]Step{} // by kind
	for _, step := range l.Steps {
		if first[step.kind()].Nth == 0 {
			first[step.kind()] = step
		}
		if step.Nth > last[step.kind()].Nth {
			last[step.kind()] = step
		}
	}
	for _, api := range deciding {
		for _, step := range l.Steps {
			if step.API != api || step != first[step.kind()] {
				continue
			}
			for _, k := range kindsAt(api) {
				if k.applies == nil || k.applies(&step, l, s) {
					all = append(all, k.candidates(last[step.kind()], random)...)
				}
			}
		}
	}
	return all
}

// planned is how many failures there are to try if the user sets no limit.
func planned(l *Learned, s *Settings) int {
	unlimited := *s
	unlimited.Runs = 0
	return max(len(choose(l, s)), len(choose(l, &unlimited))) - 1 // the first run has none
}

// kindsAt are the failures that are tried at the requests of an API, in their order there.
func kindsAt(api string) (all []*kind) {
	for i := range kinds {
		if _, tried := kinds[i].turns[api]; tried {
			all = append(all, &kinds[i])
		}
	}
	slices.SortStableFunc(all, func(a, b *kind) int { return cmp.Compare(a.turns[api], b.turns[api]) })
	return all
}

// candidates are the failures of one kind at requests that look alike, up to the last of them.
func (k *kind) candidates(last Step, random *rand.Rand) (all []candidate) {
	if isFetch(last.API) {
		last.Nth = 1 // how many answers the records come in differs
	}
	for round, nth := range sample(last.Nth, random) {
		if round > 0 && k.slow {
			break
		}
		f := Failure{Act: k.act, Step: last}
		f.Step.Nth = nth
		rank := float64(k.turns[last.API]) + 4*float64(round) + random.Float64()
		if f.Act != KillAnswered {
			all = append(all, candidate{Failure: f, rank: rank})
			continue
		}
		for i, after := range delays(last.API, random) {
			f.After = after
			all = append(all, candidate{Failure: f, rank: rank + 2*float64(i)})
		}
	}
	return all
}

// sample picks some of n requests: the first, the last, one in the middle and one at random.
func sample(n int, random *rand.Rand) []int {
	all := []int{1}
	for _, nth := range []int{n, (n + 1) / 2, 1 + random.IntN(max(n, 1))} {
		if nth >= 1 && !slices.Contains(all, nth) {
			all = append(all, nth)
		}
	}
	return all
}

// delays are how many milliseconds after an answer the program is killed. What it does
// with the records that it has read may show in no request, so there are more for these.
func delays(api string, random *rand.Rand) []int {
	if !isFetch(api) {
		return []int{random.IntN(20)}
	}
	return []int{random.IntN(3), 3 + random.IntN(10), 20 + random.IntN(50), 100 + random.IntN(200), 500 + random.IntN(500)}
}
