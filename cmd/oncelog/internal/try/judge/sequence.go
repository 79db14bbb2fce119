package judge

import (
	"fmt"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// FindReusedSequence searches story, the recorded requests of a run, for two batches for one partition of topic that
// have the same producer and sequences but different records. It returns a sentence that describes them, or "". The
// broker responded to the second and rejected neither, so it stored only one of them.
func FindReusedSequence(lines []story.Line, topic string) string {
	type place struct {
		partition int32
		story.BatchID
	}
	before := map[place]story.Part{}
	for i := range lines {
		for _, p := range lines[i].Parts {
			if p.Topic != topic || p.Batch == nil || p.Rejected != "" || lines[i].Unsent() {
				continue
			}
			at := place{p.Partition, p.Batch.ID}
			old, seen := before[at]
			if !seen {
				before[at] = p
			} else if old.Batch.Content != p.Batch.Content && lines[i].AnsweredMs > 0 {
				return fmt.Sprintf("In %s-%d, two different batches had sequence %d: one with %s, and one with %s.",
					topic, p.Partition, at.First, story.ListOf(old.Keys, old.Records), story.ListOf(p.Keys, p.Records))
			}
		}
	}
	return ""
}
