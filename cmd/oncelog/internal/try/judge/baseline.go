package judge

import (
	"fmt"
	"slices"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// HarmWithoutFailure returns the causes of the losses that the requests alone prove, without a comparison with another
// run. A run that has any cannot be a baseline.
func (e *Observation) HarmWithoutFailure(run int) (found []Cause) {
	for _, topic := range story.Written(e.Story, nil) {
		name, seen := ReusedSequence, FindReusedSequence(e.Story, topic)
		if seen == "" && slices.Contains(e.Outputs, topic) {
			name, seen = "gives-up", e.findAbandoned(topic)
		}
		if seen != "" {
			c := e.Explain(name, run)
			c.Harm, c.What = Lost, c.What+" "+seen
			found = append(found, c)
		}
	}
	return found
}

// findAbandoned returns a sentence on a record that the broker rejected for topic, and that the program did not write
// again to any topic. It returns "" if there is none.
func (e *Observation) findAbandoned(topic string) string {
	later := map[string]bool{}
	for _, l := range slices.Backward(e.Story) {
		if l.API != "Produce" {
			continue
		}
		for _, p := range l.Parts {
			for _, key := range p.Names() {
				if p.Topic == topic && p.Rejected != "" && !later[key] {
					return fmt.Sprintf("The broker rejected %s for %s with %s.", story.InLine(key), topic, p.Rejected)
				}
				later[key] = true
			}
			if p.Rejected == "" && p.Records > len(p.Keys) { // it may hold the retry of any earlier record
				return ""
			}
		}
	}
	return ""
}
