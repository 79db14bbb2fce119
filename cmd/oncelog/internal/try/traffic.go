package try

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/protocol/record"
)

const (
	maxLines = 50_000 // per run; later requests are dropped
	// retryTime is the longest time that clients take to resend a failed request. Some first refresh their metadata, every 5 s.
	retryTime = 6 * time.Second
)

// traffic records all requests and responses between a run's instances and the brokers. The proxies report each message
// before they forward it, so it is never behind.
type traffic struct {
	began   time.Time
	secrets config.Secrets
	maxKeys int // that are listed for one partition in one request

	mu          sync.Mutex // guards the fields below
	lines       []*story.Line
	instances   map[int]*instance
	topics      map[[16]byte]string // names by ID, from Metadata responses
	counts      map[story.Step]int  // by API and topic, with Nth 0
	written     int                 // records produced by all instances
	session     int                 // the timeout of its group, in milliseconds
	lock        time.Duration       // the lock duration of its share group; 0 if it is in none
	busy        time.Time           // the time of the last activity other than a poll
	offsets     offsets             // that groups have committed
	awaitsRetry *story.Line         // a failed request that the program has not resent yet
	missing     []string            // nonexistent topics that the program requested
	signs       []string            // of the programs' clients, for recognise
	decoding    record.Buffers
	inputOf     inputFinder // nil until an instance starts
	watching    []*watch
	progress    progress
	produced    map[story.TopicPartition]int64 // end offsets of the records that the program produced

	missingAtWork map[string]bool // nonexistent topics that the program requested after it had received input

	// State of requests outside Kafka.
	working      bool                 // the program has received input, or needs none
	exchanges    map[*story.Line]bool // work that has no response yet
	accepting    int                  // the newest instance that has accepted a POST
	lastExchange time.Time
	contacted    map[string]bool // services
	encrypted    []string        // services
	writes       map[recordWrite]int
	omitted      map[string]int // see omittedWrites
}

// An instance holds the traffic state of one running start of the program.
type instance struct {
	pending   map[*fault.Event]*story.Line
	held      map[*fault.Event]*story.Line   // when it was paused; no run waits for their responses
	positions map[story.TopicPartition]int64 // its last fetch offsets
	shared    map[int32]*shareSession        // by broker
	reads     map[groupTopic]bool
	members   []member
	unaware   []member // members whose ID it never learned, because the JoinGroup response was lost
}

type groupTopic struct{ group, topic string }

func newInstance() *instance {
	return &instance{
		pending: map[*fault.Event]*story.Line{}, positions: map[story.TopicPartition]int64{}, shared: map[int32]*shareSession{},
		reads: map[groupTopic]bool{},
	}
}

// A member identifies an instance within a group.
type member struct {
	group, id string
	static    *string // group.instance.id
	shares    bool    // of a share group
}

// A watch waits for a matching line. It sees each line twice: at the request and at the response.
type watch struct {
	wanted func(*story.Line) bool
	seen   chan struct{}
}

func newTraffic() *traffic {
	now := time.Now()
	return &traffic{
		began: now, busy: now, maxKeys: maxKeys,
		instances: map[int]*instance{}, topics: map[[16]byte]string{}, counts: map[story.Step]int{}, offsets: newOffsets(),
		progress: progress{seen: map[string]bool{}}, produced: map[story.TopicPartition]int64{}, missingAtWork: map[string]bool{},
		exchanges: map[*story.Line]bool{}, contacted: map[string]bool{}, writes: map[recordWrite]int{}, omitted: map[string]int{},
	}
}

func (t *traffic) sinceLocked() float64 {
	return max(float64(time.Since(t.began).Microseconds())/1000, 0.001)
}

// now returns the present time as Line.Ms.
func (t *traffic) now() float64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.sinceLocked()
}

// isHalfFull reports whether the story has half the lines that it can hold.
func (t *traffic) isHalfFull() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.lines) > maxLines/2
}

// note records a process event, such as a start or a kill, of the instance numbered program, and counts it as activity.
func (t *traffic) note(program int, change story.Change, detail string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.busy = time.Now()
	if change != story.Stalled { // noteStop needs to know whether it went in circles
		t.progress.restart()
	}
	l := &story.Line{Ms: t.sinceLocked(), Program: program, Change: change, Detail: detail}
	l.Text = "the program " + l.Changed()
	t.addLocked(l)
}

func (t *traffic) addLocked(l *story.Line) {
	if len(t.lines) < maxLines || l.Change != "" {
		t.lines = append(t.lines, l)
	}
}

// story returns a copy of the run's log of requests and process events, without lookups and empty polls. Commits that
// change nothing are included, because fault rules count them, and so are the lookups that wait for pending offsets.
func (t *traffic) story() (all []story.Line) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, l := range t.lines {
		if !l.EmptyPoll || !story.IsPoll(l.API) || l.AwaitsOffsets() {
			all = append(all, l.Split()...)
		}
	}
	return all
}

// observe records a request or response that the proxy of the instance numbered program is about to forward, and
// notifies the callers of watch that wait for it.
func (t *traffic) observe(program int, m proxy.Message) {
	t.mu.Lock()
	defer t.mu.Unlock()
	from := t.instances[program]
	if from == nil { // its startup time must not count as idle
		from = newInstance()
		t.instances[program] = from
		t.busy = time.Now()
	}
	l := cmp.Or(from.pending[m.Event], from.held[m.Event])
	switch {
	case !m.Answer:
		l = t.requestLocked(program, m)
		if m.Hit == nil || m.Hit.Act != fault.Drop {
			from.pending[m.Event] = l
		}
		t.noteRetryLocked(l, m.Hit)
		t.addLocked(l)
	case l == nil: // of an instance that has ended
		return
	default:
		delete(from.pending, m.Event)
		l.AnsweredMs = t.sinceLocked()
		t.responseLocked(l, m)
		if !l.EmptyPoll && l.API != "ShareFetch" { // which waits for records after it has acknowledged others
			t.busy = time.Now()
		}
		t.working = t.working || l.API == "ShareFetch" && len(l.Steps) > 0 || l.HasRecords()
		t.progress.note(&l.Split()[0]) // its served partitions, if it has any
	}
	t.showLocked(l)
}

// showLocked passes l to the predicate of each registered watch, and closes the channel of and removes each watch that matches.
func (t *traffic) showLocked(l *story.Line) {
	t.watching = slices.DeleteFunc(t.watching, func(w *watch) bool {
		found := w.wanted(l)
		if found {
			close(w.seen)
		}
		return found
	})
}

// noteRetryLocked sets t.awaitsRetry to l if the fault hit makes it fail, and clears t.awaitsRetry if l is the awaited retry.
func (t *traffic) noteRetryLocked(l *story.Line, hit *fault.Hit) {
	switch {
	case hit != nil && (hit.Act == fault.Drop || hit.Act == fault.LoseAnswer || hit.Act == fault.Error):
		lines := l.Split()
		t.awaitsRetry = &lines[len(lines)-1] // served partitions need no retry
	case t.awaitsRetry != nil && l.Retries(t.awaitsRetry):
		t.awaitsRetry = nil
	}
}

// countLocked counts the request l by API and topic, as fault rules do, and appends to l.steps a Step with its ordinal
// for each topic that it names.
func (t *traffic) countLocked(l *story.Line) {
	api := l.StepAPI()
	if api == "" {
		return
	}
	for _, topic := range l.Topics() {
		step := story.Step{API: api, Topic: topic}
		t.counts[step]++
		step.Nth = t.counts[step]
		l.Steps = append(l.Steps, step)
	}
}

// watch returns a channel that is closed when wanted returns true for a future request or response. wanted is called
// with t.mu held.
func (t *traffic) watch(wanted func(*story.Line) bool) <-chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()
	w := &watch{wanted, make(chan struct{})}
	t.watching = append(t.watching, w)
	return w.seen
}

// watchCaughtUp returns a channel that is closed once, for each tally in earlier, the program has completed as many
// requests or records.
func (t *traffic) watchCaughtUp(earlier []tally) <-chan struct{} {
	return t.watch(func(*story.Line) bool {
		return !slices.ContainsFunc(earlier, func(then tally) bool {
			now := tally{Step: then.Step}
			now.Nth = 0
			for _, l := range t.lines {
				if then.Is(l) && (l.AnsweredMs > 0 || l.Act != "" || !l.ExpectsResponse()) {
					now.add(l)
				}
			}
			return now.Nth < then.Nth && (then.records == 0 || now.records < then.records)
		})
	})
}

// forget discards the pending requests and other traffic state of the instance numbered program, which has ended or is
// paused, and returns its group members. The held requests of a paused instance can still get their responses.
func (t *traffic) forget(program int) []member {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.awaitsRetry != nil && t.awaitsRetry.Program == program {
		t.awaitsRetry = nil
	}
	maps.DeleteFunc(t.exchanges, func(l *story.Line, _ bool) bool { return l.Program == program })
	ended := t.instances[program]
	if ended == nil {
		return nil
	}
	t.instances[program] = newInstance() // it may only be paused
	if slices.ContainsFunc(t.lines, func(l *story.Line) bool { return l.Program == program && l.Change == story.Paused }) {
		maps.DeleteFunc(ended.pending, func(_ *fault.Event, l *story.Line) bool { return l.Act != fault.Hold })
		t.instances[program].held = ended.pending
	}
	return ended.members
}

// takeUnaware returns and clears the members whose JoinGroup response was lost, so that no instance knows their ID.
// Each blocks its group until its session times out.
func (t *traffic) takeUnaware() (all []member) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, one := range t.instances {
		all = append(all, one.unaware...)
		one.unaware = nil
	}
	return all
}

// staleMembers returns the group members that an instance has abandoned by rejoining the same group with a new member ID.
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

// connected reports whether the instance numbered program has sent a request to the brokers, or has accepted a POST.
func (t *traffic) connected(program int) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.instances[program] != nil || t.accepting == program
}

// quiet returns for how long the program has only polled. It returns 0 while another request, or the retry of a failed
// one, is pending, for up to retryTime.
func (t *traffic) quiet() time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := t.sinceLocked()
	late := func(l *story.Line) bool { return now-l.Ms > float64(retryTime.Milliseconds()) }
	if t.awaitsRetry != nil && !late(t.awaitsRetry) {
		return 0
	}
	for l := range t.exchanges {
		if !late(l) {
			return 0
		}
	}
	for _, one := range t.instances {
		for _, l := range one.pending {
			waits := l.API == "ShareFetch" && now-l.Ms > float64(shareFetchLatency.Milliseconds()) // for records, after it has acknowledged others
			if !l.EmptyPoll && !late(l) && l.ExpectsResponse() && !waits {
				return 0
			}
		}
	}
	return time.Since(t.busy)
}

// idle returns the time since the program's last activity other than a poll. Unlike quiet, it ignores pending requests.
func (t *traffic) idle() time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	return time.Since(t.busy)
}

// any reports whether is returns true for some recorded line.
func (t *traffic) any(is func(*story.Line) bool) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.ContainsFunc(t.lines, is)
}

// takeMissing returns the nonexistent topics that the program has requested since the last call.
func (t *traffic) takeMissing() []string {
	t.mu.Lock()
	defer t.mu.Unlock()
	missing := t.missing
	t.missing = nil
	return missing
}

// noteActivity resets the idle time, for activity of the program that is not a request.
func (t *traffic) noteActivity() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.busy = time.Now()
}

// discount subtracts d from the idle time. While oncelog waits for a processor, the program probably does too, so its
// silence shows neither that it is done nor that it has stopped.
func (t *traffic) discount(d time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.busy = t.busy.Add(min(d, time.Since(t.busy)))
}

// wrote returns the number of records that all instances have produced.
func (t *traffic) wrote() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.written
}
