// Package plan chooses the failures of oncelog try. kinds.go has a row for each, and choose.go, servicesteps.go and targets.go pick
// those that fit what the baseline run has shown (learned.go). points.go and writes.go narrow them to the default plan,
// pauses.go adds the long pauses, and closing.go its last runs. It starts nothing.
package plan

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// DecisiveAPIs are the requests that determine what happens to records, the most informative first. Within a
// transaction, a kill at any point is equivalent to a kill before its EndTxn.
var DecisiveAPIs = []string{
	"OffsetCommit", "ShareAcknowledge", "Produce", "EndTxn", "Fetch", "ShareFetch",
	"TxnOffsetCommit", "AddPartitionsToTxn", "AddOffsetsToTxn", "InitProducerID", "JoinGroup", story.APICall, story.APIPost,
}

// DefaultBudget is the default of --budget. A larger one asks for more than the default plan.
const DefaultBudget = 2 * time.Minute

// A candidate is a failure that may be tried. Lower ranks are tried first.
type candidate struct {
	Failure
	rank      float64
	byDefault bool // it is part of the default plan
}

// Choose returns the failures to inject into the program under test, one per run, after an initial entry with no failure.
// They are the default plan, which a small --runs shortens, and a large --runs or --budget continues. The same seed gives
// the same list.
func Choose(l *Learned, s *config.Settings) []Failure {
	all, rest := ranked(l, s)
	if s.Runs > 0 || !s.BudgetIsLeast && s.Budget > DefaultBudget {
		all = append(all, rest...)
	}
	chosen, counted := []Failure{{Act: Nothing}}, 0
	for _, f := range all {
		if s.Runs > 0 && counted == s.Runs {
			break
		}
		chosen = append(chosen, f)
		if !f.IsBeside(s) {
			counted++
		}
	}
	return chosen
}

// Planned returns the default plan: the failures that a final verdict requires. It follows the writes that belong to a
// record, and its commit:
//
//   - Each kind of failure is tried once for each service before any kind is repeated.
//   - Each further topic, endpoint or transaction gets a crash, an error and a pause. Long outages and SIGTERM come only
//     at a service's first write, but each output topic gets the outages of the broker.
//   - A database transaction has two steps, its first write and its COMMIT, however many tables it changes.
//   - Each distinct write to a database gets an error.
//   - With --uses, the pauses within the work on a record come twice: once briefly, and once for the session timeout.
//   - One crash comes at a later record, which the seed chooses.
//   - The failures of closingFailures come last.
func Planned(l *Learned, s *config.Settings) []Failure {
	planned, _ := ranked(l, s)
	return planned
}

// ranked returns the default plan and all other failures that fit the program, both with the most informative first.
// Similar requests are sampled: the first, the last and some in between.
func ranked(l *Learned, s *config.Settings) (planned, rest []Failure) {
	random := rand.New(rand.NewPCG(s.Seed, 19))
	all := atSteps(l, s, random)
	for i := range all {
		if all[i].Act == KillAnswered && len(l.ServiceSteps) > 0 { // kills at service steps find more than kills at random times
			all[i].rank += 5
		}
	}
	for _, k := range kindsAt(story.APIRequest) {
		all = append(all, k.atServices(l, s, random)...)
	}
	all = limitTargets(all, l)
	for i := range all {
		if all[i].Kind().Transactional && s.TransactionalInput { // they come first, so that --runs does not drop them
			all[i].rank -= 100
		}
	}
	slices.SortStableFunc(all, func(a, b candidate) int { return cmp.Compare(a.rank, b.rank) })
	acts, cases := map[Act]bool{}, map[Case]bool{}
	for _, c := range all {
		_, hasPoints := defaultPoints[c.Act]
		switch {
		case c.byDefault, !hasPoints && !acts[c.Act]:
			planned = append(planned, c.Failure)
		case !c.Kind().once || !cases[c.Case()]:
			rest = append(rest, c.Failure)
		}
		acts[c.Act], cases[c.Case()] = true, true
	}
	if later := laterKills(planned, rest); len(later) > 0 {
		at := later[random.IntN(len(later))]
		planned = append(planned, rest[at])
		rest = slices.Delete(rest, at, at+1)
	}
	return slices.Concat(inRounds(planned), serviceErrors(l), longPauses(l, s, planned), closingFailures(l, s, planned)), inRounds(rest)
}

// laterKills returns the indexes of the failures in rest that repeat a planned kill after a write at a later record.
// The default plan has one of them, because by then the program has committed offsets and built up state.
func laterKills(planned, rest []Failure) (indexes []int) {
	for i, f := range rest {
		repeats := func(p Failure) bool { return p.Act == f.Act && p.Step.Kind() == f.Step.Kind() }
		atWrite := f.Step.API == "Produce" || f.Step.Service != ""
		if f.Act == KillApplied && atWrite && slices.ContainsFunc(planned, repeats) {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

// inRounds returns the first failure of each kind at each service, followed by the others, both in their order.
func inRounds(all []Failure) []Failure {
	var first, repeats []Failure
	seen := map[Case]bool{}
	for _, f := range all {
		if c := (Case{Act: f.Act, Service: f.Step.Service}); !seen[c] {
			first, seen[c] = append(first, f), true
		} else {
			repeats = append(repeats, f)
		}
	}
	return append(first, repeats...)
}

// atSteps returns the ranked candidate failures to inject at l.Steps, the requests that the program sent without
// failures: each kind of failure that applies, at a sample of each kind of request.
func atSteps(l *Learned, s *config.Settings, random *rand.Rand) (all []candidate) {
	first, last := map[story.Step]story.Step{}, map[story.Step]story.Step{} // by kind
	for _, step := range l.Steps {
		if first[step.Kind()].Nth == 0 {
			first[step.Kind()] = step
		}
		if step.Nth > last[step.Kind()].Nth {
			last[step.Kind()] = step
		}
	}
	for _, api := range DecisiveAPIs {
		for _, step := range l.Steps {
			if step.API != api || step != first[step.Kind()] {
				continue
			}
			for _, k := range kindsAt(api) {
				if k.isTriedAt(&step, l, s) {
					all = append(all, k.candidates(last[step.Kind()], l.pointsOf(step, s.Outputs), random)...)
				}
			}
		}
	}
	return all
}

// kindsAt returns the kinds of failure that are tried at requests of api, in order of priority.
func kindsAt(api string) (all []*Kind) {
	for i := range kinds {
		if _, tried := kinds[i].priorities[api]; tried {
			all = append(all, &kinds[i])
		}
	}
	slices.SortStableFunc(all, func(a, b *Kind) int { return cmp.Compare(a.priorities[api], b.priorities[api]) })
	return all
}

// candidates returns ranked failures of kind k to inject at a sample of the requests that are similar to last, which is
// the final one of them in the run without failures. The first of them is at the points first.
func (k *Kind) candidates(last story.Step, first points, random *rand.Rand) (all []candidate) {
	if story.IsFetch(last.API) {
		last.Nth = 1 // the number of responses that carry the records varies
	}
	for round, nth := range sample(last.Nth, random) {
		if round > 0 && k.slow {
			break
		}
		f := Failure{Act: k.act, Step: last}
		f.Step.Nth = nth
		rank := float64(k.priorities[last.API]) + 4*float64(round) + random.Float64()
		byDefault := round == 0 && defaultPoints[k.act]&first != 0
		if f.Act != KillAnswered {
			all = append(all, candidate{Failure: f, rank: rank, byDefault: byDefault})
			continue
		}
		for i, after := range delays(last.API, random) {
			f.After = after
			all = append(all, candidate{Failure: f, rank: rank + 2*float64(i), byDefault: byDefault})
		}
	}
	return all
}

// sample returns up to four distinct numbers from 1 to n: the first, the last, the middle one and a random one.
func sample(n int, random *rand.Rand) []int {
	all := []int{1}
	for _, nth := range []int{n, (n + 1) / 2, 1 + random.IntN(max(n, 1))} {
		if nth >= 1 && !slices.Contains(all, nth) {
			all = append(all, nth)
		}
	}
	return all
}

// delays returns random delays, in milliseconds, between a response to api and the kill of the program. Fetches get
// several, because the work on fetched records may not show in any request.
func delays(api string, random *rand.Rand) []int {
	if !story.IsFetch(api) {
		return []int{random.IntN(20)}
	}
	return []int{random.IntN(3), 3 + random.IntN(10), 20 + random.IntN(50), 100 + random.IntN(200), 500 + random.IntN(500)}
}
