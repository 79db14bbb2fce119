package judge

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

func TestWhichCopiesExcuseAMissingResult(t *testing.T) {
	const value = `{"order":2,"quantity":5}`
	commitOf := func(l story.Line) story.Line {
		l.API, l.Parts = "OffsetCommit", []story.Part{{Topic: "retry", Offset: 1}}
		return l
	}
	read := script(commitOf(story.Line{}))
	for name, c := range map[string]struct {
		copies map[string]string // a value for each topic
		story  []story.Line
		named  string // --dead-letter-topic
		lost   bool
	}{
		"a dead letter":                    {copies: map[string]string{"dead": value}},
		"a dead letter in an envelope":     {copies: map[string]string{"dead": `{"error":"down","payload":{"quantity":5,"order":2}}`}},
		"a dead letter of another record":  {copies: map[string]string{"dead": `{"order":7,"quantity":2}`}, lost: true},
		"read and committed":               {copies: map[string]string{"retry": value}, story: read, lost: true},
		"read, and the commit was lost":    {copies: map[string]string{"retry": value}, story: script(commitOf(story.Line{Act: fault.Drop}))},
		"read, and then a dead letter":     {copies: map[string]string{"retry": value, "dead": value}, story: read},
		"read from the dead-letter topic":  {copies: map[string]string{"retry": value}, story: read, named: "retry"},
		"another is the dead-letter topic": {copies: map[string]string{"retry": value}, story: read, named: "dead", lost: true},
	} {
		input := []*kgo.Record{{Key: []byte("2"), Value: []byte(value)}}
		e := &Observation{Topics: 1, Input: input, Plain: input, Story: c.story, DeadLetterTopic: c.named, Copies: map[string][]*kgo.Record{}}
		e.Usual, e.Yields = []Yield{{Effect: "PAY", Counts: map[string]int{"2": 1}}}, []Yield{{Effect: "PAY"}}
		for topic, value := range c.copies {
			e.Copies[topic] = []*kgo.Record{{Topic: topic, Value: []byte(value)}}
		}
		wrong, causes := e.Judge(1)
		if lost := len(wrong[0].Lost) > 0; lost != c.lost || lost == (len(wrong[0].Aside) > 0) {
			t.Errorf("%s: %+v", name, wrong)
		}
		if c.lost && c.story != nil && causes[0].Name != "dropped-from-retry-topic" {
			t.Errorf("%s: %+v", name, causes)
		}
	}
}
