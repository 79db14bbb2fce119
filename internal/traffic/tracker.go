package traffic

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// maxEntries limits the partitions and transactional IDs with unconfirmed commits, and also the offsets of open transactions.
	maxEntries = 1 << 16
	// retention is how long a failure is reported after its rule was removed. Removing a rule can itself cause the failure,
	// but later tests must not see it.
	retention = 5 * time.Second
	// lateTime is the time from which a response is late although no rule has delayed it directly, as behind a delayed one.
	lateTime = 250 * time.Millisecond
)

// A Tracker follows the requests that pass a proxy. It is safe for concurrent use, and the zero value is empty.
type Tracker struct {
	Progress Progress
	Offsets  Offsets
	Contents Contents
	Clients  Clients

	mu      sync.Mutex // guards the fields below, and those of each Attempt
	last    int64      // the number of the newest Attempt or Write
	entries map[key]*entry
	offsets map[string]map[key]bool // by transactional ID: the partitions of its TxnOffsetCommit requests
	staged  int                     // the number of keys in offsets
	writes  map[int64]*Write        // by number

	stalls    map[*Stalled]int64 // with their numbers
	lastStall int64
}

// A Holder gives a Tracker to the struct that embeds it, without adding to that struct's exported API.
type Holder struct{ held Tracker }

func (h *Holder) tracker() *Tracker { return &h.held }

// Of returns the Tracker of a struct that embeds a Holder.
func Of(holder interface{ tracker() *Tracker }) *Tracker { return holder.tracker() }

// A Partition is a partition of a topic. The zero value stands for partitions whose topic is unknown.
type Partition struct {
	Topic string
	Index int32
}

// A key is a group's offset in a partition, or the commit or abort of a transactional ID. A retry is recognized by its
// key, because its connection and member ID can change, and many clients share a client ID.
type key struct {
	Subject
	Partition
	abort bool
}

// An entry holds the requests for a key since the last successful one.
type entry struct {
	first     int64 // requests with a lower number are superseded
	latest    *Attempt
	forwarded int  // requests that the broker may have executed
	rule      Rule // the last one that hit a request
	retired   bool // the rule was removed

	// A late response ends a wait, but leaves a doubt until a later request succeeds in time.
	late      *Attempt // the last request with a late response, or nil
	lateFirst int64    // the number of the first request that has had only late responses
}

// A Request describes a commit, or a step of a transaction toward one: InitProducerID or TxnOffsetCommit.
type Request struct {
	Subject
	API        kmsg.Key
	Client     string
	Partitions []Partition
	Member     bool // a member of the group commits
	Abort      bool // of EndTxn
	Rule       Rule
	Delayed    bool // the rule delays the request or its response
}

func (r *Request) offsetKeys() (keys []key) {
	group := Subject{Group: r.Group}
	for _, p := range r.Partitions {
		keys = append(keys, key{Subject: group, Partition: p})
	}
	if len(keys) == 0 {
		return []key{{Subject: group}}
	}
	return keys
}

// An Attempt is one commit request. Its methods do nothing on a nil Attempt.
type Attempt struct {
	Request
	tracker  *Tracker
	number   int64
	keys     []key
	anyGroup bool // it commits a transaction without known offsets
	state    State
	changed  time.Time
}

// Begin records that a request has arrived. It returns nil if the request is only a step toward a commit. Otherwise the
// caller must call End.
func (t *Tracker) Begin(r Request) *Attempt {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.entries == nil {
		t.entries, t.offsets = map[key]*entry{}, map[string]map[key]bool{}
	}
	a := &Attempt{Request: r, tracker: t, state: Waiting, changed: time.Now()}
	switch r.API {
	case kmsg.InitProducerID, kmsg.TxnOffsetCommit, kmsg.EndTxn:
		a.keys = t.transactionStepLocked(r)
		a.anyGroup = len(a.keys) == 1 && !r.Abort
	default:
		a.keys = r.offsetKeys()
	}
	if len(a.keys) == 0 {
		return nil
	}
	t.last++
	a.number = t.last
	for _, k := range a.keys {
		e := t.entries[k]
		if e == nil && len(t.entries) >= maxEntries {
			continue
		}
		if e == nil {
			e = &entry{first: a.number}
			t.entries[k] = e
		} else if e.latest.state == Late {
			e.first, e.forwarded = a.number, 0
		}
		e.latest, e.rule = a, cmp.Or(r.Rule, e.rule)
		e.retired = e.retired && r.Rule == Rule{}
	}
	return a
}

// transactionStepLocked records a request of a transactional producer, and returns the keys that it commits.
func (t *Tracker) transactionStepLocked(r Request) []key {
	id := r.TransactionalID
	commit := key{TransactionalID: id}
	abort := key{Subject: commit.Subject, abort: true}
	// A producer that starts again or aborts has given up on its commit, even if a delayed response still arrives.
	if e := t.entries[commit]; e != nil && (e.latest.state == Failed || r.API == kmsg.InitProducerID || r.Abort) {
		e.latest.state, e.latest.changed = Failed, time.Now()
	}
	if r.Abort {
		return []key{abort}
	}
	delete(t.entries, abort)
	if r.API == kmsg.EndTxn {
		return slices.AppendSeq([]key{commit}, maps.Keys(t.offsets[id]))
	}
	if r.API == kmsg.TxnOffsetCommit {
		t.stageLocked(id, r.offsetKeys())
	}
	return nil
}

// stageLocked adds keys to those that the next EndTxn of a transactional ID commits.
func (t *Tracker) stageLocked(id string, keys []key) {
	if t.staged+len(keys) > maxEntries { // these transactions then count for every group
		clear(t.offsets)
		t.staged = 0
		return
	}
	if t.offsets[id] == nil {
		t.offsets[id] = map[key]bool{}
	}
	for _, k := range keys {
		if !t.offsets[id][k] {
			t.offsets[id][k] = true
			t.staged++
		}
	}
}

// entriesLocked yields the entries in which no later request has superseded a.
func (a *Attempt) entriesLocked(yield func(key, *entry) bool) {
	for _, k := range a.keys {
		if e := a.tracker.entries[k]; e != nil && e.first <= a.number && !yield(k, e) {
			return
		}
	}
}

// Forward records that the request is about to be sent to the broker. Until then, it cannot have caused what a wait sees.
func (a *Attempt) Forward() {
	if a == nil {
		return
	}
	a.tracker.mu.Lock()
	defer a.tracker.mu.Unlock()
	for _, e := range a.entriesLocked {
		e.forwarded++
	}
}

// End records the outcome of the request: Succeeded, Rejected or Failed. Only the first call counts.
func (a *Attempt) End(outcome State) {
	if a == nil {
		return
	}
	t := a.tracker
	t.mu.Lock()
	defer t.mu.Unlock()
	if a.state != Waiting {
		return
	}
	late := a.Delayed || a.API != kmsg.ShareFetch && time.Since(a.changed) >= lateTime // ShareFetch is a long poll
	a.state, a.changed = Failed, time.Now()
	if outcome == Succeeded {
		a.succeedLocked(late)
		return
	}
	for k, e := range a.entriesLocked {
		if outcome == Rejected {
			e.forwarded--
		}
		if e.forwarded == 0 && e.first == e.latest.number && e.late == nil {
			delete(t.entries, k)
		}
	}
}

// succeedLocked confirms a and the requests before it.
func (a *Attempt) succeedLocked(late bool) {
	t := a.tracker
	if a.state = Succeeded; late {
		a.state = Late
	}
	if a.API == kmsg.EndTxn && !a.Abort {
		t.staged -= len(t.offsets[a.TransactionalID])
		delete(t.offsets, a.TransactionalID)
	}
	for k, e := range a.entriesLocked {
		if late {
			e.late, e.lateFirst = a, cmp.Or(e.lateFirst, e.first)
		} else {
			e.late, e.lateFirst = nil, 0
		}
		switch {
		case e.latest != a:
			e.first = a.number + 1
			e.forwarded--
		case late:
			e.first = a.number
		default:
			delete(t.entries, k)
		}
	}
}

// HasUnconfirmed reports whether any commit is unconfirmed, so that its retries must be tracked even without a rule.
func (t *Tracker) HasUnconfirmed() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.pruneLocked()
	return len(t.entries) > 0
}

// Retire records that a rule was removed. Its failures, and those that no rule has caused directly, are forgotten soon.
func (t *Tracker) Retire(ruleID string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, e := range t.entries {
		e.retired = e.retired || e.rule.ID == ruleID || e.rule.ID == ""
	}
}

func (t *Tracker) pruneLocked() {
	maps.DeleteFunc(t.entries, func(_ key, e *entry) bool {
		return e.retired && e.latest.state != Waiting && time.Since(e.latest.changed) > retention
	})
}

// Clear forgets all commits, as a reset requires.
func (t *Tracker) Clear() {
	t.Progress.forgetOffsets()
	t.Offsets.Forget()
	t.ForgetCommits()
}

// ForgetCommits forgets the unconfirmed commits. A client that was killed does not repeat them.
func (t *Tracker) ForgetCommits() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.entries, t.offsets, t.staged = nil, nil, 0
}
