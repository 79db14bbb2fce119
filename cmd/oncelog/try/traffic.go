package try

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/protocol/record"
)

const (
	maxLines = 50_000 // of a run; what comes later is not kept
	// retryTime is how long clients take at most to send a request again that has failed.
	// Some ask for new metadata first, every 5 s.
	retryTime = 6 * time.Second
)

// traffic is all that the programs of a run and the brokers say to each other. It is told
// by the proxies before a message is passed on, so it is never behind.
type traffic struct {
	began   time.Time
	secrets secrets

	mu          sync.Mutex // guards the fields below
	lines       []*Line
	instances   map[int]*instance
	topics      map[[16]byte]string // names by id, as Metadata told them
	counts      map[Step]int        // by API and topic, with Nth 0
	written     int                 // records, over all starts of the program
	session     int                 // the timeout of its group, in milliseconds
	lock        time.Duration       // of the records of its share group; 0: it is in none
	busy        time.Time           // when something last happened that was no poll
	offsets     offsets             // that groups have committed
	awaitsRetry *Line               // a request that failed, and that the program has not sent again
	missing     []string            // topics that a program asked for in vain
	signs       []string            // of the programs' clients, for recognise
	decoding    record.Buffers
	watching    []*watch
	progress    progress
	produced    map[topicPartition]int64 // where the records of the programs end

	// Of requests outside Kafka.
	working      bool           // the programs have got input, or need none
	exchanges    map[*Line]bool // work that has no response yet
	accepting    int            // the newest program that has accepted a POST
	lastExchange time.Time
	contacted    map[string]bool // services
	encrypted    []string        // services
}

// An instance is a start of the program that has not ended.
type instance struct {
	unanswered map[*fault.Event]*Line
	positions  map[topicPartition]int64 // from where it read last
	shared     map[int32]*shareSession  // by broker
	members    []member
	unaware    []member // it is these, and does not know it, as the answer to its JoinGroup was lost
}

func newInstance() *instance {
	return &instance{unanswered: map[*fault.Event]*Line{}, positions: map[topicPartition]int64{}, shared: map[int32]*shareSession{}}
}

type topicPartition struct {
	topic     string
	partition int32
}

// A member of a group, as the program that it is knows itself.
type member struct {
	group, id string
	static    *string // group.instance.id
	shares    bool    // of a share group
}

// A watch waits for a line: each is shown to it as a request, and again when it is answered.
type watch struct {
	wanted func(*Line) bool
	seen   chan struct{}
}

func newTraffic() *traffic {
	now := time.Now()
	return &traffic{
		began: now, busy: now, instances: map[int]*instance{}, topics: map[[16]byte]string{}, counts: map[Step]int{}, offsets: newOffsets(),
		progress: progress{seen: map[string]bool{}}, produced: map[topicPartition]int64{},
		exchanges: map[*Line]bool{}, contacted: map[string]bool{},
	}
}

func (t *traffic) sinceLocked() float64 {
	return max(float64(time.Since(t.began).Microseconds())/1000, 0.001)
}

// note adds what happened to a program.
func (t *traffic) note(program int, change Change, detail string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.busy = time.Now()
	t.progress.restart()
	l := &Line{Ms: t.sinceLocked(), Program: program, Change: change, Detail: detail}
	l.Text = "the program " + l.changed()
	t.addLocked(l)
}

func (t *traffic) addLocked(l *Line) {
	if len(t.lines) < maxLines {
		t.lines = append(t.lines, l)
	}
}

// story lists the lines that say something. Commits that change nothing are among them, as the
// rules of faults count them.
func (t *traffic) story() (all []Line) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, l := range t.lines {
		if !l.emptyPoll || !isPoll(l.API) {
			all = append(all, *l)
		}
	}
	return all
}

// observe is told of one message of a program.
func (t *traffic) observe(program int, m proxy.Message) {
	t.mu.Lock()
	defer t.mu.Unlock()
	from := t.instances[program]
	if from == nil { // it has needed its time to start
		from = newInstance()
		t.instances[program] = from
		t.busy = time.Now()
	}
	l := from.unanswered[m.Event]
	switch {
	case !m.Answer:
		l = t.requestLocked(program, m)
		if m.Hit == nil || m.Hit.Act != fault.Drop {
			from.unanswered[m.Event] = l
		}
		t.noteRetryLocked(l, m.Hit)
		t.addLocked(l)
	case l == nil: // of a program that has ended
		return
	default:
		delete(from.unanswered, m.Event)
		l.AnsweredMs = t.sinceLocked()
		t.answerLocked(l, m)
		if !l.emptyPoll && l.API != "ShareFetch" { // which waits for records after it has acknowledged others
			t.busy = time.Now()
		}
		t.working = t.working || l.API == "ShareFetch" && len(l.steps) > 0 || l.hasRecords()
		t.progress.note(l)
	}
	t.showLocked(l)
}

// showLocked shows a line to the watches.
func (t *traffic) showLocked(l *Line) {
	t.watching = slices.DeleteFunc(t.watching, func(w *watch) bool {
		found := w.wanted(l)
		if found {
			close(w.seen)
		}
		return found
	})
}

// noteRetryLocked notes a request that a fault spoils, until the program sends it again.
func (t *traffic) noteRetryLocked(l *Line, hit *fault.Hit) {
	switch {
	case hit != nil && (hit.Act == fault.Drop || hit.Act == fault.LoseAnswer || hit.Act == fault.Error):
		t.awaitsRetry = l
	case t.awaitsRetry != nil && l.retries(t.awaitsRetry):
		t.awaitsRetry = nil
	}
}

// retries says that a program sends again what had failed. Other records may have been on
// their way already, or belong to another partition.
func (l *Line) retries(failed *Line) bool {
	if failed.acknowledges() { // or it gets the records again
		return l.Program == failed.Program && (l.API == "ShareFetch" || l.acknowledges())
	}
	if l.Program != failed.Program || l.API != failed.API || l.Service != failed.Service {
		return false
	}
	return l.API != "Produce" || slices.ContainsFunc(l.Parts, func(p Part) bool {
		return slices.ContainsFunc(failed.Parts, func(f Part) bool {
			return p.Topic == f.Topic && slices.ContainsFunc(p.Keys, func(key string) bool { return slices.Contains(f.Keys, key) })
		})
	})
}

// countLocked counts the request for each topic that it names, as rules do.
func (t *traffic) countLocked(l *Line) {
	api := l.stepAPI()
	if api == "" {
		return
	}
	for _, topic := range l.topics() {
		step := Step{API: api, Topic: topic}
		t.counts[step]++
		step.Nth = t.counts[step]
		l.steps = append(l.steps, step)
	}
}

// watch gives a channel that is closed once there is a line as wanted.
func (t *traffic) watch(wanted func(*Line) bool) <-chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()
	w := &watch{wanted, make(chan struct{})}
	t.watching = append(t.watching, w)
	return w.seen
}

// answered gives a channel that is closed once the programs have sent as much of each kind,
// and have the answers.
func (t *traffic) answered(earlier []tally) <-chan struct{} {
	return t.watch(func(*Line) bool {
		return !slices.ContainsFunc(earlier, func(then tally) bool {
			now := tally{Step: then.Step}
			now.Nth = 0
			for _, l := range t.lines {
				if then.is(l) && (l.AnsweredMs > 0 || l.Act != "" || !l.wantsAnswer()) {
					now.add(l)
				}
			}
			return now.Nth < then.Nth && (then.records == 0 || now.records < then.records)
		})
	})
}

// forget forgets a program that has ended, and gives the members of groups that it was.
func (t *traffic) forget(program int) []member {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.awaitsRetry != nil && t.awaitsRetry.Program == program {
		t.awaitsRetry = nil
	}
	maps.DeleteFunc(t.exchanges, func(l *Line, _ bool) bool { return l.Program == program })
	ended := t.instances[program]
	if ended == nil {
		return nil
	}
	t.instances[program] = newInstance() // it may only be paused
	return ended.members
}

// takeUnaware lists the members that no program knows to be, since the last call. Each holds up its group until its
// session times out.
func (t *traffic) takeUnaware() (all []member) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, one := range t.instances {
		all = append(all, one.unaware...)
		one.unaware = nil
	}
	return all
}

// staleMembers lists the members that programs were before they joined again as others.
func (t *traffic) staleMembers() (all []member) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, one := range t.instances {
		for i, m := range one.members {
			if slices.ContainsFunc(one.members[i+1:], func(later member) bool { return later.group == m.group }) {
				all = append(all, m)
			}
		}
	}
	return all
}

// connected says that a program has said anything to the brokers, or has accepted a POST.
func (t *traffic) connected(program int) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.instances[program] != nil || t.accepting == program
}

// quiet is for how long the programs have only polled. It is 0 while one waits for the
// answer to something else.
func (t *traffic) quiet() time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := t.sinceLocked()
	late := func(l *Line) bool { return now-l.Ms > float64(retryTime.Milliseconds()) }
	if t.awaitsRetry != nil && !late(t.awaitsRetry) {
		return 0
	}
	for l := range t.exchanges {
		if !late(l) {
			return 0
		}
	}
	for _, one := range t.instances {
		for _, l := range one.unanswered {
			waits := l.API == "ShareFetch" && now-l.Ms > float64(atOnce.Milliseconds()) // for records, after it has acknowledged others
			if !l.emptyPoll && !late(l) && l.wantsAnswer() && !waits {
				return 0
			}
		}
	}
	return time.Since(t.busy)
}

// idle is for how long the programs have sent nothing but polls, and got no answer to
// anything else.
func (t *traffic) idle() time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	return time.Since(t.busy)
}

// any says whether there is such a line.
func (t *traffic) any(is func(*Line) bool) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.ContainsFunc(t.lines, is)
}

// takeMissing lists the topics that programs asked for in vain since the last call.
func (t *traffic) takeMissing() []string {
	t.mu.Lock()
	defer t.mu.Unlock()
	missing := t.missing
	t.missing = nil
	return missing
}

// noteActivity notes that a program does something that is no request.
func (t *traffic) noteActivity() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.busy = time.Now()
}

// wrote is how many records the programs have written, over all their starts.
func (t *traffic) wrote() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.written
}
