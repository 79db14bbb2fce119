package judge

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// HarmWithoutFailure returns the causes of the losses that the requests alone prove, without a comparison with another
// run. A run that has any cannot be a baseline.
func (e *Observation) HarmWithoutFailure(run int) (found []Cause) {
	for _, topic := range story.Written(e.Story, nil) {
		name, seen := ReusedSequence, FindReusedSequence(e.Story, topic)
		if seen == "" && slices.Contains(e.Outputs, topic) {
			isInput := func(key string) bool { return len(e.inputsOf(key)) > 0 }
			if keys, abandoned := e.findAbandoned(topic); !e.isInferred(topic) || slices.ContainsFunc(keys, isInput) {
				name, seen = "gives-up", abandoned
			}
		}
		if seen != "" {
			c := e.Explain(name, run)
			c.Harm, c.What, c.Effects = Lost, c.What+" "+seen, []string{topic}
			found = append(found, c)
		}
	}
	return found
}

// LostWithoutFailure returns the records of each output topic whose loss HarmWithoutFailure has found. yields are the run's results.
func (e *Observation) LostWithoutFailure(yields []Yield) (wrong []Wrong) {
	for _, y := range yields {
		lost, _ := e.findAbandoned(y.Effect)
		if len(lost) == 0 && FindReusedSequence(e.Story, y.Effect) != "" {
			lost = slices.DeleteFunc(e.WithoutResult(y), func(key string) bool { return len(e.workOn(key, y.Effect)) == 0 })
		}
		if len(lost) > 0 {
			wrong = append(wrong, Wrong{Effect: y.Effect, Lost: lost})
		}
	}
	return wrong
}

// findAbandoned returns the records that the broker rejected for topic, and that the program did not write again to any topic,
// and a sentence on one of them. The sentence is "" if there is none.
func (e *Observation) findAbandoned(topic string) (keys []string, seen string) {
	later := map[string]bool{}
	for _, l := range slices.Backward(e.Story) {
		if l.API != "Produce" {
			continue
		}
		for _, p := range l.Parts {
			var abandoned []string
			for _, key := range p.Names() {
				if p.Topic == topic && p.Rejected != "" && !later[key] {
					abandoned = append(abandoned, key)
				}
				later[key] = true
			}
			if keys = append(abandoned, keys...); seen == "" && len(keys) > 0 {
				seen = fmt.Sprintf("The broker rejected %s for %s with %s.", story.InLine(keys[0]), topic, p.Rejected)
			}
			if p.Rejected == "" && p.Records > len(p.Keys) { // it may hold the retry of any earlier record
				return keys, seen
			}
		}
	}
	return keys, seen
}

// LastingHarm returns the losses, duplicates and changed values of a run after which the program was not restarted. It omits
// the missing records that a restart would deliver again, and the values of a run that did not end.
func (e *Observation) LastingHarm() []Wrong {
	commits := e.has((*story.Line).Commits)
	comesAgain := func(key string) bool {
		records := e.recordsOf(key)
		passed := slices.ContainsFunc(records, func(r *kgo.Record) bool { return e.appliedCommit(r) != nil })
		return !passed && (e.Unended || commits && len(records) > 0)
	}
	var all []Wrong
	for _, w := range e.Assess() {
		harm := Wrong{Effect: w.Effect, Doubled: w.Binding().Doubled, Values: w.Values, Calls: w.Calls, Unchanged: w.Unchanged}
		harm.Lost = slices.DeleteFunc(w.Lost, comesAgain)
		if !e.Unended {
			harm.Differs = w.Differs
		}
		if len(harm.Lost)+len(harm.Doubled)+len(harm.Differs) > 0 {
			all = append(all, harm)
		}
	}
	return all
}
