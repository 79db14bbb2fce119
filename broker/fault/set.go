package fault

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/internal/traffic"
	"github.com/oncelog/oncelog/protocol/event"
)

const (
	// defaultReorder bounds how long a request waits to be overtaken.
	defaultReorder = 10 * time.Second
	// maxHits is how many hits a Set remembers.
	maxHits = 1024
	// maxParts limits the parts and the groups of its event that a hit keeps.
	maxParts = 16
)

// A Set holds the active rules. It is safe for concurrent use, and the zero value is empty.
type Set struct {
	//lint:ignore U1000 traffic.Of calls its promoted method
	trafficHolder

	mu        sync.Mutex // guards the fields below
	rules     []*activeRule
	removed   []*activeRule // the newest MaxRules that were removed, for Finish
	nextID    int
	serial    int64
	hits      []Hit         // the newest maxHits that are done
	immediate []*Hit        // hits of immediate rules, until AtOnce returns them
	lasts     int           // lasting hits that are not over and requests that are behind, including those of removed rules
	moved     chan struct{} // closed and replaced whenever a hit is queued or done, or a rule is removed
	events    *event.Ring
	crashes   crashes
}

// A trafficHolder holds what the proxy has seen of its clients, for the rules and the waits; see traffic.Of.
type trafficHolder = traffic.Holder

// An activeRule is a rule of a Set with its counters. Set.mu guards it.
type activeRule struct {
	Standing
	added  time.Time
	counts map[string]*count // by the key of per=
	missed misses            // the requests before its first match
	undone int64             // hits that are not done yet
	failed int64             // hits whose fault did not happen
	reason string            // why the last of those did not
	gone   chan struct{}     // closed when the rule is removed
	ended  chan struct{}     // closed by Finish, FinishEarly and End
	behind int               // requests that it has held back, and that the broker has not executed yet
	last   []chan struct{}   // one for each lasting hit, the oldest first; closed to end it

	endedEarly bool          // ended is closed, but testEnded is not
	testEnded  chan struct{} // closed by Finish and End

	until <-chan struct{} // of AddUntil; may be nil

	leaderless map[string]bool // by client id; see noteLeaderless

	brokeBroker  bool  // it has had a hit that affects a broker or its disk
	progressThen int64 // the progress of the clients at the first of those
}

// hasExpired reports whether the channel of Set.AddUntil is closed.
func (r *activeRule) hasExpired() bool {
	select {
	case <-r.until:
		return true
	default:
		return false
	}
}

// isFinished reports whether the fault rule will not act again, and all faults that it has triggered are carried out and over.
func (r *activeRule) isFinished() bool {
	return r.undone == 0 && r.Lasting == 0 && (r.Rule.AtOnce() || r.isSpent())
}

// A Standing is the status of an active rule.
type Standing struct {
	ID      string `json:"id"`
	Rule    Rule   `json:"-"`
	Line    string `json:"rule"`
	Does    string `json:"does"`    // the same in words, see Rule.Sentence
	Matched int64  `json:"matched"` // events that matched
	Hits    int64  `json:"hits"`    // of those, the ones that it acted on and that are done
	Lasting int64  `json:"lasting"` // of those, the faults that still last; they end when the rule is removed
}

// A Hit is one event that a rule acted on.
type Hit struct {
	N       int64     `json:"n"` // the sequence number among all hits of the set
	At      time.Time `json:"at"`
	RuleID  string    `json:"rule"`
	Rule    Rule      `json:"-"`
	Line    string    `json:"line"`  // the text of Rule
	Added   time.Time `json:"added"` // when the rule was added
	Act     Act       `json:"act"`
	API     string    `json:"api"`
	Matched int64     `json:"matched"` // the event's number among those that the rule matched, from 1
	Event   Event     `json:"event"`
	Outcome string    `json:"outcome"`           // the result, once it is done
	Failed  bool      `json:"failed,omitempty"`  // the fault was not carried out; Outcome has the reason
	Lasting bool      `json:"lasting,omitempty"` // it began a lasting fault
	Ended   time.Time `json:"ended,omitzero"`    // when that fault was due to end; zero while it lasts
	Digests string    `json:"-"`                 // for the field of this name in its event
	Action  string    `json:"-"`                 // likewise

	Forwarded, Delivered event.Transit `json:"-"` // for the fields of these names in its event

	// Rejected has the partitions of a Produce or Fetch request that have got the code of an Error rule, such as "audit-0".
	// A very long list is cut short.
	Rejected []string `json:"rejected,omitempty"`
	// Served has the other partitions of that request, for which the client has got the broker's own response.
	Served []string `json:"served,omitempty"`

	set  *Set
	rule *activeRule
	next chan struct{} // closed by Set.Next; nil until it lasts

	missed bool // see Miss
}

// Tell makes the set emit an event to r for each future hit, that is, whenever one of its fault rules has acted.
func (s *Set) Tell(r *event.Ring) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.events = r
}

// Add activates a fault rule and returns its ID. A finished rule stays in the set, so that the faults it triggered can
// be queried, until its place is needed. Add returns an error if the set has MaxRules unfinished rules,
// or if r.Act or r.At is not valid.
func (s *Set) Add(r Rule) (string, error) { return s.AddUntil(r, nil) }

// AddUntil is like Add, but the rule matches no request once until is closed. The faults that it has begun go on until it ends.
func (s *Set) AddUntil(r Rule, until <-chan struct{}) (string, error) {
	if _, err := actOf(string(r.Act)); err != nil {
		return "", err
	}
	if r.At != "" && r.At != "request" && r.At != "response" {
		return "", fmt.Errorf("the field At of a rule must be request or response, not %q", phrase.Shorten(r.At, maxQuoted))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if r.Crashes() && s.crashes.hits == nil {
		return "", errNoService
	}
	if len(s.rules) >= MaxRules {
		at := slices.IndexFunc(s.rules, (*activeRule).isFinished)
		if at < 0 {
			return "", fmt.Errorf("there are already %d rules, which is the limit: remove some first", len(s.rules))
		}
		s.removeLocked(at)
	}
	r.Nth = max(r.Nth, 1)
	s.nextID++
	id := strconv.Itoa(s.nextID)
	standing := Standing{ID: id, Rule: r, Line: r.String(), Does: r.Sentence()}
	one := &activeRule{
		Standing: standing, added: time.Now(), counts: map[string]*count{}, leaderless: map[string]bool{},
		gone: make(chan struct{}), ended: make(chan struct{}), testEnded: make(chan struct{}), until: until,
	}
	s.rules = append(s.rules, one)
	if r.AtOnce() {
		one.Matched = 1
		s.immediate = append(s.immediate, s.hitLocked(one, r.Match.event()))
		s.signalChangeLocked()
	}
	return id, nil
}

// hitLocked returns a new Hit, the record that the fault rule r acts on the event e, and counts it as pending in r.
func (s *Set) hitLocked(r *activeRule, e Event) *Hit {
	s.serial++
	r.undone++
	if r.Rule.Act.breaksBroker() && !r.brokeBroker {
		r.brokeBroker, r.progressThen = true, traffic.Of(s).Progress.Steps()
	}
	return &Hit{
		N: s.serial, At: time.Now(), RuleID: r.ID, Rule: r.Rule, Line: r.Line, Added: r.added, Act: r.Rule.Act, API: e.API(),
		Matched: r.Matched, Event: e, set: s, rule: r,
	}
}

// AtOnce blocks until an immediate fault rule, which needs no request, has triggered, and returns the fault as a Hit.
// The caller, usually a proxy, must carry it out. It returns an error if ctx ends first.
func (s *Set) AtOnce(ctx context.Context) (*Hit, error) {
	for {
		s.mu.Lock()
		if len(s.immediate) > 0 {
			hit := s.immediate[0]
			s.immediate = slices.Delete(s.immediate, 0, 1)
			s.mu.Unlock()
			return hit, nil
		}
		moved := s.changedLocked()
		s.mu.Unlock()
		select {
		case <-moved:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// changedLocked returns a channel that is closed the next time a fault of the set is queued or done, or a rule is removed.
func (s *Set) changedLocked() <-chan struct{} {
	if s.moved == nil {
		s.moved = make(chan struct{})
	}
	return s.moved
}

// Remove removes the rule with this ID, which also ends its lasting faults. The error wraps ErrNoRule if there is none.
func (s *Set) Remove(id string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	at := s.findLocked(id)
	if at < 0 {
		return fmt.Errorf("rule %q: %w", phrase.Shorten(id, maxQuoted), ErrNoRule)
	}
	s.removeLocked(at)
	return nil
}

// removeLocked removes the rule at an index of s.rules, which ends its lasting faults.
func (s *Set) removeLocked(at int) {
	close(s.rules[at].gone)
	traffic.Of(s).Retire(s.rules[at].ID)
	if len(s.removed) == MaxRules {
		traffic.Of(s).Contents.Forget(s.removed[0].ID)
		s.removed = slices.Delete(s.removed, 0, 1)
	}
	s.removed = append(s.removed, s.rules[at])
	s.rules = slices.Delete(s.rules, at, at+1)
	s.signalChangeLocked()
}

// ErrNoRule is returned if no active rule has the given ID.
var ErrNoRule = errors.New("no such rule")

// Next ends the oldest fault of the rule id that is still in effect; for Hold, it releases the request that has waited
// longest. The rule stays active. The error wraps ErrNoRule or ErrNothingLasts.
func (s *Set) Next(id string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	at := s.findLocked(id)
	if at < 0 {
		return fmt.Errorf("rule %q: %w", phrase.Shorten(id, maxQuoted), ErrNoRule)
	}
	r := s.rules[at]
	if len(r.last) == 0 {
		return fmt.Errorf("rule %s: %w", id, ErrNothingLasts)
	}
	close(r.last[0])
	r.last = r.last[1:]
	return nil
}

// ErrNothingLasts is returned by Next if the rule has no lasting fault or held request.
var ErrNothingLasts = errors.New("it has no lasting fault to end, and no request to release")

// Clear removes all fault rules, which ends their lasting faults. Hits still returns the faults that they triggered.
func (s *Set) Clear() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.rules) > 0 {
		s.removeLocked(0)
	}
}

// End removes all rules, cuts their delays short, and waits until their lasting faults are over, so that, for example,
// a killed broker runs again. It then forgets all hits, because they belong to the data before a reset.
func (s *Set) End(ctx context.Context) error {
	traffic.Of(s).Clients.DropClosed() // a reset follows, and must not race with the requests that are released
	s.Clear()
	defer traffic.Of(s).Clear()
	s.mu.Lock()
	for _, r := range s.removed {
		r.endLocked(false)
	}
	s.mu.Unlock()
	for {
		s.mu.Lock()
		lasts, moved := s.lasts, s.changedLocked()
		if lasts == 0 {
			s.hits = nil
		}
		s.mu.Unlock()
		if lasts == 0 {
			return nil
		}
		select {
		case <-moved:
		case <-ctx.Done():
			return fmt.Errorf("%d faults have not ended yet: %w", lasts, ctx.Err())
		}
	}
}

// List returns the status of the active rules, in the order in which they are evaluated.
func (s *Set) List() []Standing {
	s.mu.Lock()
	defer s.mu.Unlock()
	list := make([]Standing, 0, len(s.rules))
	for _, r := range s.rules {
		list = append(list, r.Standing)
	}
	return list
}

// Hits returns the most recent completed hits (triggered faults) of the rule id, or of all rules if id is "".
func (s *Set) Hits(id string) []Hit {
	s.mu.Lock()
	defer s.mu.Unlock()
	var hits []Hit
	for _, h := range s.hits {
		if id == "" || h.RuleID == id {
			hits = append(hits, h)
		}
	}
	return hits
}

// Wait blocks until the fault rule id has at least n completed hits (triggered faults). It returns an error if the rule
// does not exist or ctx ends first. The latter says what the rule has seen.
func (s *Set) Wait(ctx context.Context, id string, n int64) error {
	for {
		s.mu.Lock()
		at := s.findLocked(id)
		if at < 0 {
			s.mu.Unlock()
			return fmt.Errorf("rule %q: %w", phrase.Shorten(id, maxQuoted), ErrNoRule)
		}
		r := s.rules[at]
		hits, moved := r.Hits, s.changedLocked()
		s.mu.Unlock()
		if hits >= n {
			return nil
		}
		select {
		case <-moved:
		case <-ctx.Done():
			return s.unmetWait(r, n, ctx.Err())
		}
	}
}

// Wants reports whether some rule may match requests with this API key. If not, the caller need not build an Event for them.
func (s *Set) Wants(key int16) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.ContainsFunc(s.rules, func(r *activeRule) bool {
		refuses := len(r.leaderless) > 0 && slices.Contains(leaderKeys, key)
		return refuses || len(r.Rule.Match.APIs) == 0 && !r.Rule.AtOnce() || slices.Contains(r.Rule.Match.APIs, key)
	})
}

func (s *Set) findLocked(id string) int {
	return slices.IndexFunc(s.rules, func(r *activeRule) bool { return r.ID == id })
}

func (s *Set) signalChangeLocked() {
	if s.moved != nil {
		close(s.moved)
		s.moved = nil
	}
}
