package conformance

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// A case of the area sequence is a list of steps. Each step sends requests and tells the model what the broker has
// acknowledged. engine_actions*.go has what a step can do, and engine_compare.go compares the broker with the model.

const sequenceArea = "sequence"

// A step is an action and its operands. It creates the topic and the producer that it needs, and does nothing if the
// action does not apply, so each part of a sequence is a sequence too.
type step struct {
	do       *action
	producer int // the transactional producer: 0 for x, 1 for y
	topic    int // 0 for a, 1 for b
	group    int // 0 for g, 1 for h
	index    int // of the partition, if the topic has two
	n        int // varies the action
}

// A sequence is a list of steps while it runs, with two topics, two groups and three producers.
type sequence struct {
	t *T
	*model
	steps     []step
	begun     int           // the number of steps
	story     []string      // what has happened, in sentences
	afterword string        // follows the failure in the story
	patience  time.Duration // for a record or an offset that the broker does not show yet
	restarted bool
	sawAbort  bool // the broker has aborted a transaction by itself
	checked   int  // the number of records and offsets that were compared

	topics    [2]*topic // nil until it is first created
	deleted   [2]bool
	configs   []string // of the topics
	writers   [3]*writer
	lastValue int64 // of the records and the offsets
	rolls     int
}

// A writer is a producer of a sequence.
type writer struct {
	life
	name   string
	sent   []*storedBatch
	zombie *zombie // the last instance that was fenced, or nil
	// retriedLate is set if, in this epoch of protocol 1, it has repeated a batch of a transaction that had ended.
	// Kafka can then reject its higher sequences; see txn/sequence/4.
	retriedLate *producer
}

// A storedBatch is a batch that the broker has acknowledged.
type storedBatch struct {
	batch
	call   call
	to     partition
	offset int64
	tx     *transaction
}

// sequenceNeeds has what each sequence needs, whatever its actions.
var sequenceNeeds = []Need{api(keyProduce, 3), api(keyFetch, 4), api(keyListOffsets, 2)}

// runSteps is the body of a case. If a crash comes, it stops at the step restart, and goes on afterwards.
func (t *T) runSteps(steps []step, patience time.Duration) {
	t.races() // the exchanges of a sequence would fill a recording
	t.sequence = &sequence{t: t, model: newModel(), steps: steps, patience: patience}
	t.sequence.chooseConfigs()
	t.setup.over = true
	t.sequence.run()
}

// run runs the remaining steps, or those up to the crash.
func (s *sequence) run() {
	defer func() {
		s.t.checks = slices.DeleteFunc(s.t.checks, func(c Check) bool { return c.OK && c.What != comparedCheck })
	}()
	for s.begun < len(s.steps) {
		next := s.steps[s.begun]
		s.begun++
		if s.t.cluster.missing(next.do.needs) == "" {
			next.do.run(s, next)
		}
		if next.do == restart && s.t.crashComes {
			s.t.afterCrash = func(crash) { s.resume() }
			return
		}
	}
	s.check()
	if len(s.open) > 0 { // whatever is still open must be able to commit
		s.end(step{producer: 0}, true)
		s.end(step{producer: 1}, true)
		s.check()
	}
	if s.checked == 0 {
		s.t.skipf("its steps leave no record and no offset to check, with the requests that the broker offers")
	}
	s.t.observe(comparedCheck, "as in the model")
}

const comparedCheck = "records and offsets"

// resume continues after the crash.
func (s *sequence) resume() {
	s.say("Restart the broker.")
	s.restarted, s.patience = true, max(s.patience, s.t.patience)
	for _, tx := range s.open {
		tx.safeUntil = time.Time{}
	}
	for i, tp := range s.topics {
		switch {
		case s.deleted[i]:
			s.t.gone(tp)
		case tp != nil:
			s.t.readBack(func() { s.t.awaitLeaders(tp) })
		}
	}
	for _, p := range s.partitions() {
		log := s.logOf(p)
		log.restart(s.rolls == 0)
		if start := s.logStart(p); !log.startIsSaved && start >= 0 && start < log.start {
			s.say("%s starts at offset %d again, as it may after SIGKILL.", s.nameOf(p), start)
			log.start = start
		}
	}
	s.check()
	s.run()
}

func (s *sequence) say(format string, args ...any) {
	s.story = append(s.story, fmt.Sprintf(format, args...))
}

// chooseConfigs gives the topics a short segment.ms, if the broker allows that.
func (s *sequence) chooseConfigs() {
	configs := []string{"segment.ms", fmt.Sprint(segmentTime.Milliseconds())}
	if s.t.cluster.offers(keyCreateTopics) && s.t.acceptsConfigs(configs) {
		s.configs = configs
	}
}

// partition returns the partition of a step, and creates its topic if that does not exist.
func (s *sequence) partition(st step) partition {
	if s.topics[st.topic] == nil || s.deleted[st.topic] {
		tp := &topic{name: s.t.prefix + "-" + []string{"a", "b"}[st.topic], reused: s.deleted[st.topic]}
		s.say("Create the topic %s.", s.short(tp.name))
		done := s.t.markSetup(!tp.reused && !s.restarted)
		s.t.makeTopic(tp, 1, s.configs...)
		done()
		s.topics[st.topic], s.deleted[st.topic] = tp, false
	}
	tp := s.topics[st.topic]
	return tp.at(int32(st.index % len(tp.leaders)))
}

// partitions returns the partitions that exist and that a step can use.
func (s *sequence) partitions() (all []partition) {
	for i, tp := range s.topics {
		for index := 0; tp != nil && !s.deleted[i] && index < min(2, len(tp.leaders)); index++ {
			all = append(all, tp.at(int32(index)))
		}
	}
	return all
}

// group returns the name of the group of a step.
func (s *sequence) group(st step) string {
	name := s.t.prefix + "-" + []string{"g", "h"}[st.group]
	if !slices.Contains(s.t.groups, name) {
		s.t.groups = append(s.t.groups, name)
	}
	return name
}

// offsetKeys returns the keys of all offsets that were ever sent, in a fixed order.
func (s *sequence) offsetKeys() []offsetKey {
	return slices.SortedFunc(maps.Keys(s.offsets), func(a, b offsetKey) int { return strings.Compare(s.describe(a), s.describe(b)) })
}

// short returns the name of a topic or group as the story has it.
func (s *sequence) short(name string) string { return strings.TrimPrefix(name, s.t.prefix+"-") }

func (s *sequence) nameOf(p partition) string { return fmt.Sprint(s.short(p.topic.name), "/", p.index) }

func (s *sequence) describe(key offsetKey) string {
	return fmt.Sprintf("%s/%d for the group %s", s.short(key.topic), key.index, s.short(key.group))
}

const idempotentWriter = 2 // its index in sequence.writers

// writer returns a producer, and starts it if that is its first step. x begins with protocol 1, and y with the newest.
func (s *sequence) writer(i int) *writer {
	if s.writers[i] == nil {
		w := &writer{name: []string{"x", "y", "i"}[i], life: life{t: s.t, model: s.model}}
		defer s.t.markSetup(!s.restarted)()
		if i != idempotentWriter {
			w.call, w.tv = s.t.lastingCall(), min(i+1, s.newestProtocol())
		}
		s.writers[i] = w
		s.start(w)
	}
	return s.writers[i]
}

func (s *sequence) newestProtocol() int {
	if s.t.cluster.missing(txnOffsets(2)) != "" {
		return 1
	}
	return 2
}

// isKafka3 reports whether the broker is older than Kafka 4.0, so that it may share the faults of that Kafka.
func (s *sequence) isKafka3() bool { return s.t.cluster.missing([]Need{kafka4()}) != "" }

// start starts a new instance of w.
func (s *sequence) start(w *writer) {
	if w.tv == 0 {
		s.say("Start the idempotent producer %s with a new producer id.", w.name)
		w.become(s.t.idempotent())
		return
	}
	s.say("Start an instance of the transactional producer %s, with protocol %d.", w.name, w.tv)
	w.fence("the replaced instance of")
	w.startInstance()
}

// accepted reports whether a request of w has succeeded. Otherwise the case ends, unless the broker may reject the
// request or has aborted the transaction. A new instance then takes over, as in an application.
func (s *sequence) accepted(w *writer, request string, code int16, mayReject bool) bool {
	switch {
	case code == codeNone:
		return true
	case mayReject:
		s.say("The broker returns %s, as it may.", codeName(code))
		s.start(w)
	case !s.wasAborted(w):
		s.t.requireCode(request, code, codeNone)
	}
	return false
}

// wasAborted reports whether the broker has rightly aborted the open transaction of w, so that it refuses a commit.
// It ends that transaction, so the caller must fail the case after false.
func (s *sequence) wasAborted(w *writer) bool {
	if !w.tx.mayBeAborted() {
		return false
	}
	code := w.tryEnd(true)
	if code == codeNone {
		s.afterword = fmt.Sprintf("The transaction of %s was still open: a commit then succeeded.", w.name)
		return false
	}
	s.sawAbort = true
	s.say("The broker has aborted the transaction of %s, as it may in a restart or after a timeout.", w.name)
	s.start(w)
	return true
}

// rejected ends the case unless code is an error.
func (s *sequence) rejected(request string, code int16) {
	if code == codeNone {
		s.t.fatalf(request, "an error", "%s", codeName(code))
	}
}
