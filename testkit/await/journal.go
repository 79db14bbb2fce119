package await

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/internal/idle"
)

// A Journal remembers the steps of tests that the brokers cannot show, or forget when they are killed. It is safe for concurrent
// use, and the zero value is empty.
type Journal struct {
	mu    sync.Mutex // guards steps
	steps steps
}

// steps is the content of a Journal. Its maps are replaced, and never changed.
type steps struct {
	start  idle.Start           // of the last test that is known
	inputs map[string]inputStep // by topic
	idle   idleStep
	hit    hitStep // zero unless the last wait was one for a hit
}

type hitStep struct {
	idle.Stamp
	rule string // its ID
}

// An inputStep holds when a fixture and a send have last written a topic. Either can be zero.
type inputStep struct{ loaded, sent idle.Stamp }

// An idleStep is the last successful wait until idle.
type idleStep struct {
	idle.Stamp
	quietSince time.Time
	ends       map[string]position // of all topics
	topics     map[string][]string // of each group
	checked    bool                // what came next was looked at
}

// isConsumed reports whether a group has read a topic.
func (s idleStep) isConsumed(topic string) bool {
	return slices.Contains(slices.Concat(slices.Collect(maps.Values(s.topics))...), topic)
}

// settled returns the offset before which the records of a partition are older than the wait.
func (s idleStep) settled(topic kadm.TopicDetail, partition int32) int64 {
	if end := s.ends[topic.Topic]; end.id == topic.ID {
		return end.at[partition]
	}
	return 0
}

// stampNow returns the present place in the order of events. events may be nil.
func stampNow(events *event.Ring) idle.Stamp {
	if events == nil {
		return idle.Stamp{At: time.Now().UnixNano()}
	}
	return idle.Stamp{At: time.Now().UnixNano(), N: events.Last()}
}

// Sent records that a test has just written records to the topics. events are those of the brokers, or nil.
func (j *Journal) Sent(events *event.Ring, topics []string) {
	j.update(func(s *steps) { s.addInputs(topics, func(step *inputStep) { step.sent = stampNow(events) }) })
}

// Loaded records that the brokers have just loaded a fixture, which has records in the topics.
func (j *Journal) Loaded(events *event.Ring, topics []string) {
	j.update(func(s *steps) {
		*s = steps{start: idle.Start{Began: stampNow(events)}}
		s.addInputs(topics, func(step *inputStep) { step.loaded = s.start.Began })
	})
}

func (s *steps) addInputs(topics []string, change func(*inputStep)) {
	inputs := map[string]inputStep{}
	if len(s.inputs) < maxReads { // a suite that never clears, and has new topics for each test
		maps.Copy(inputs, s.inputs)
	}
	for _, topic := range topics {
		step := inputs[topic]
		change(&step)
		inputs[topic] = step
	}
	s.inputs = inputs
}

// HasWaited reports whether a wait until idle has succeeded, so that NoteUnread has something to check.
func (j *Journal) HasWaited() bool { return j.read().idle.At != 0 }

func (j *Journal) read() steps {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.steps
}

// update changes the steps while it holds j.mu. It does nothing on a nil Journal.
func (j *Journal) update(change func(*steps)) {
	if j == nil {
		return
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	change(&j.steps)
}
