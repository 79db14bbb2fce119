package try

import (
	"slices"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/match"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// A position is the place of an input record.
type position struct {
	story.TopicPartition
	offset int64
}

// An inputIndex finds the input record of a written record while a run goes on.
type inputIndex struct {
	matcher *match.Matcher
	read    map[string][]position // the records that were delivered, by key
}

func (t *trial) newInputIndex() (*inputIndex, error) {
	matcher, err := t.inputMatcher()
	return &inputIndex{matcher: matcher, read: map[string][]position{}}, err
}

// keyOf returns the key of the input record that the name of a written record mentions, or else that name.
func (x *inputIndex) keyOf(name string) string {
	if key, found := x.matcher.Record([]byte(name), nil); found {
		return key
	}
	return name
}

// noteDelivery adds the records of the fetch l.
func (x *inputIndex) noteDelivery(l *story.Line) {
	for _, p := range l.Parts {
		for i, key := range p.Keys {
			if at := (position{story.At(p.Topic, p.Partition), p.Offset + int64(i)}); !slices.Contains(x.read[key], at) {
				x.read[key] = append(x.read[key], at)
			}
		}
	}
}
