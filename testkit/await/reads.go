package await

import (
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
)

// maxReads limits the topics that a Reads remembers.
const maxReads = 4096

// Reads remembers where Records and Group have found the ends of topics. It is safe for concurrent use, and the zero value
// is empty.
type Reads struct {
	mu     sync.Mutex // guards the fields below
	states map[string]topicState
	topics []string // the keys of states, least recently used first
	waits  int      // the number of calls of rememberWait and countWait
}

// A position has an offset for each partition of a topic.
type position struct {
	id kadm.TopicID
	at map[int32]int64
}

// A topicState describes the last read of a topic, and the last wait for a group to consume it.
type topicState struct {
	read        position // zero if the read did not reach the end
	sources     []input  // the waits of the test before the read
	waits       int      // Reads.waits at the read
	readChecked bool     // by NoteUnread, so the test of the read has ended

	input     input
	unchecked bool // the wait has succeeded, and NoteUnread has not checked it yet
}

// Topics returns the topics that were read or waited for.
func (s *Reads) Topics() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.topics)
}

// of returns the state of a topic, which is zero on a nil Reads.
func (s *Reads) of(topic string) topicState {
	if s == nil {
		return topicState{}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.states[topic]
}

// update changes the state of a topic while it holds s.mu. It does nothing on a nil Reads.
func (s *Reads) update(topic string, change func(*topicState)) {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.states == nil {
		s.states = map[string]topicState{}
	}
	state := s.states[topic]
	change(&state)
	s.states[topic] = state
	s.topics = append(slices.DeleteFunc(s.topics, func(other string) bool { return other == topic }), topic)
	if len(s.topics) > maxReads {
		delete(s.states, s.topics[0])
		s.topics = s.topics[1:]
	}
}

// remember stores where r has ended.
func (s *Reads) remember(r *records) {
	var end position
	if !r.mayHide() { // otherwise the read has had its own note
		end = position{r.detail.ID, r.at}
	}
	sources := s.uncheckedInputs()
	s.update(r.topic, func(t *topicState) {
		t.read, t.readChecked = end, false
		t.sources, t.waits = sources, s.waits
	})
}

func (s *Reads) rememberWait(in input, succeeded bool) {
	s.update(in.topic, func(t *topicState) {
		t.input, t.unchecked = in, succeeded
		if t.readChecked { // this test must not get a note about the read of an earlier one
			t.read = position{}
		}
		s.waits++
	})
}

// countWait records a wait that has no topic. It does nothing on a nil Reads.
func (s *Reads) countWait() {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waits++
}

// hasWaitedSince reports whether a wait for a group has followed the read of t.
func (s *Reads) hasWaitedSince(t topicState) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.waits > t.waits
}

// uncheckedInputs returns the inputs of the running tests, the newest first.
func (s *Reads) uncheckedInputs() (inputs []input) {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, topic := range slices.Backward(s.topics) {
		if t := s.states[topic]; t.unchecked && len(inputs) < maxInputs {
			inputs = append(inputs, t.input)
		}
	}
	return inputs
}
