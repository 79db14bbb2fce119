package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/internal/members"
	"github.com/oncelog/oncelog/internal/sleep"
	"github.com/oncelog/oncelog/internal/traffic"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/await"
	"github.com/oncelog/oncelog/testkit/internal/progress"
)

const (
	// pollPause is the time between two looks at a service that is starting.
	pollPause = 100 * time.Millisecond
	// longestPollPause is what that time grows to during a slow start.
	longestPollPause = time.Second
	// silentTime is added to twice the first start, for a restart whose end no group shows.
	silentTime = 5 * time.Second
	// autoCommitTime is how long a write hangs before its crash, unless each_fault has measured the service. Clients commit every
	// 5 s by default.
	autoCommitTime = 6 * time.Second
	// maxExits limits the restarts in one round of a service that exits by itself.
	maxExits = 2
)

// A start is the time in which the programs run, but have yet to take up their work. It is never changed.
//
// A first start ends when a client joins a group, commits or writes. A restart ends when as many groups as before are stable, with a
// new member among them. It counts groups, and does not name them, because a service can choose a new name at each start.
// If no group has lost a member, a restart ends like a first start, or else at its limit, because the service may have no work.
type start struct {
	began   time.Time
	isFirst bool
	after   uint64          // the number of the last event before it
	groups  int             // for a restart: how many groups had a connected member before it
	former  map[string]bool // for a restart: the IDs of the members before it
	limit   time.Duration   // for a restart
}

// A round holds what the supervisor must know of the present round of each_fault, and what it has done in it.
type round struct {
	rules      []string      // the IDs of the rules of the last fault; after a hit of one, the service may exit with an error
	groups     int           // how many groups had a connected member before that fault
	commitTime time.Duration // within which the service commits if it does so on a timer; 0 if that is not known
	exits      int           // the tolerated ones
	happened   []string      // each kill and tolerated exit, in words
}

// startSupervisor starts the goroutine that gives the orders. stop ends it, and waits for it.
func (h *Harness) startSupervisor() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	hits, stopHits := h.config.Faults.Crashes()
	var running sync.WaitGroup
	running.Go(func() {
		for ctx.Err() == nil {
			if err := h.supervise(ctx, hits); err != nil {
				h.update(func() { h.failure = cmp.Or(h.failure, err) })
			}
		}
	})
	return func() {
		stopHits()
		cancel()
		running.Wait()
	}
}

// supervise waits for the next thing to do, and does it. An error fails the waits.
func (h *Harness) supervise(ctx context.Context, hits <-chan fault.Hit) error {
	h.mu.Lock()
	changed := h.changed
	starting := h.start
	hasFailed := h.failure != nil
	exited := slices.IndexFunc(h.programs, func(p *Program) bool { return p.status.Exit != "" })
	if exited >= 0 && !hasFailed {
		err := h.tolerateLocked(h.programs[exited])
		h.mu.Unlock()
		if err != nil {
			return err
		}
		return h.restart(ctx, nil)
	}
	h.mu.Unlock()
	var poll <-chan time.Time
	if starting != nil && !hasFailed {
		poll = time.After(min(max(time.Since(starting.began)/20, pollPause), longestPollPause))
	}
	select {
	case <-ctx.Done():
	case <-changed:
	case <-poll:
		return h.followStart(ctx, starting)
	case hit := <-hits:
		if !hasFailed {
			return h.restart(ctx, &hit)
		}
		h.update(h.config.Faults.CrashDone)
	}
	return nil
}

// tolerateLocked counts the exit of p, or returns an error if that is unexpected. A service may exit with an error after a fault
// of each_fault, because whatever runs it in production then starts it again. That does not happen after exit code 0.
func (h *Harness) tolerateLocked(p *Program) error {
	text := fmt.Sprintf("%s has ended with %s", p.subjectLocked(), p.status.Exit)
	switch {
	case !p.status.Failed && h.start != nil && h.start.isFirst:
		return errors.New(text + " during its start. If the command starts it in the background, let that wait for it, or use exec")
	case !slices.ContainsFunc(h.round.rules, h.hasMatched):
		return errors.New(text)
	case !p.status.Failed:
		return errors.New(text + ". Only a service that ends with an error is started again")
	case h.round.exits == maxExits:
		return fmt.Errorf("%s, after it was started again %d times in this round", text, maxExits)
	}
	h.round.exits++
	h.round.happened = append(h.round.happened, "started again after "+p.status.Exit)
	return nil
}

// hasMatched is like hasHit, but includes a hit that is not done. A client can get its error, and exit, before that.
func (h *Harness) hasMatched(rule string) bool {
	isMatched := func(s fault.Standing) bool { return s.ID == rule && s.Matched > 0 }
	return slices.ContainsFunc(h.config.Faults.List(), isMatched) || h.hasHit(rule)
}

// hasHit reports whether the rule with this ID has hit a request.
func (h *Harness) hasHit(rule string) bool { return len(h.config.Faults.Hits(rule)) > 0 }

// restart kills all programs, and starts them again, after the hit crash or, if that is nil, after an exit. It spares none, because
// neither a request nor a transaction shows which process it belongs to. The waits pause meanwhile.
func (h *Harness) restart(ctx context.Context, crash *fault.Hit) error {
	var programs []*Program
	var earlier start
	var commitTime time.Duration
	h.update(func() {
		h.restarting = true
		h.restarts++
		programs = slices.Clone(h.programs)
		h.measureLocked()
		earlier = *cmp.Or(h.start, new(start))
		earlier.limit = min(2*h.firstStart+silentTime, startTime/2)
		earlier.groups = max(earlier.groups, h.round.groups)
		commitTime = cmp.Or(h.round.commitTime, autoCommitTime)
	})
	var next *start
	err := h.withCluster(nil, func(c *await.Cluster) (err error) {
		next, err = earlier.again(ctx, c)
		if err != nil {
			return err
		}
		if crash != nil {
			err = h.kill(ctx, programs, crash, commitTime)
		} else {
			err = h.order(ctx, programs, Kill)
		}
		return cmp.Or(err, h.cleanUp(ctx, c))
	})
	if crash != nil {
		h.config.Faults.CrashDone()
	}
	if err == nil {
		next.began = time.Now()
		next.after = h.config.Events.Last()
		err = h.order(ctx, programs, Start)
	}
	h.update(func() {
		h.restarting = false
		h.start = next
	})
	if err != nil && ctx.Err() == nil {
		return fmt.Errorf("oncelog could not restart the service: %w", err)
	}
	return nil
}

// again returns the start that follows s, for the groups as they are now.
func (s start) again(ctx context.Context, c *await.Cluster) (*start, error) {
	groups, err := groupsOf(ctx, c)
	if err != nil {
		return nil, err
	}
	s.former = map[string]bool{}
	for _, g := range groups {
		for _, m := range g.Members {
			s.former[m.ID] = true
		}
	}
	s.groups = max(s.groups, len(connected(groups)))
	s.isFirst = false
	return &s, nil
}

// kill kills the programs for a hit. A write that the broker has not got first hangs for commitTime, so that a commit on a timer
// can overtake it. A second rule keeps its retries from the broker meanwhile.
func (h *Harness) kill(ctx context.Context, programs []*Program, hit *fault.Hit, commitTime time.Duration) (err error) {
	if hit.Act == fault.Drop && hit.Event.Key == kmsg.Produce.Int16() {
		id, errAdd := h.config.Faults.Add(fault.Rule{Act: fault.Drop, Match: hit.Rule.Match, Per: hit.Rule.Per, Then: "hang"})
		if errAdd != nil {
			return errAdd
		}
		defer func() { _ = h.config.Faults.Remove(id) }() // it fails only if a reset has removed the rule
		select {
		case <-time.After(commitTime):
		case <-hit.TestEnded():
		case <-ctx.Done():
		}
	}
	h.update(func() { h.round.happened = append(h.round.happened, "killed") })
	return h.order(ctx, programs, Kill)
}

// order gives an order to those of the programs that need it, and waits until they have carried it out, or are detached.
func (h *Harness) order(ctx context.Context, programs []*Program, order Order) error {
	ctx, cancel := context.WithTimeout(ctx, requestTime)
	defer cancel()
	for _, p := range programs {
		if err := p.obey(ctx, order); err != nil {
			return fmt.Errorf("the order to %s it: %w", order, err)
		}
	}
	return nil
}

func (p *Program) obey(ctx context.Context, order Order) error {
	h := p.h
	h.mu.Lock()
	starts := p.status.Starts
	h.mu.Unlock()
	orders := p.orders
	for {
		h.mu.Lock()
		changed := h.changed
		isDone := p.status.Exit != ""
		if order == Start {
			isDone = p.status.Exit == "" || p.status.Starts > starts
		}
		isDetached := !slices.Contains(h.programs, p)
		h.mu.Unlock()
		if isDone || isDetached {
			return nil
		}
		select {
		case orders <- order:
			orders = nil
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// cleanUp ends the requests and the transactions that dead programs have left. followStart removes their members.
func (h *Harness) cleanUp(ctx context.Context, c *await.Cluster) error {
	tracker := traffic.Of(h.config.Faults)
	tracker.Clients.DropClosed()
	tracker.ForgetCommits()
	return patiently(ctx, func(ctx context.Context) error { return h.abortOpen(ctx, c, func(string) bool { return true }) })
}

// begunAfter returns the transactional IDs that have begun a transaction since the event with this number.
func (h *Harness) begunAfter(ctx context.Context, after uint64) map[string]bool {
	if h.config.CatchUp != nil {
		h.config.CatchUp(ctx)
	}
	begun := map[string]bool{}
	for e := range h.config.Events.All {
		if e.N > after && e.Kind == event.Transaction && e.State == "Ongoing" && e.From != e.State {
			begun[e.TransactionalID] = true
		}
	}
	return begun
}

// abortOpen aborts the selected open transactions that write to topics of the work, as their timeout or their next producer would.
func (h *Harness) abortOpen(ctx context.Context, c *await.Cluster, selects func(transactionalID string) bool) error {
	admin := kadm.NewClient(c.Client)
	listed, err := admin.ListTransactions(ctx, nil, []string{"Ongoing"})
	if err != nil || len(listed) == 0 {
		return err
	}
	open, err := admin.DescribeTransactions(ctx, listed.TransactionalIDs()...)
	if err != nil {
		return err
	}
	scope := h.scope()
	for _, t := range open.Sorted() {
		topics := t.Topics.Topics()
		isIgnored := slices.ContainsFunc(topics, scope.Ignores) && !slices.ContainsFunc(topics, scope.HasTopic)
		if isIgnored || !selects(t.TxnID) {
			continue
		}
		request := kmsg.NewPtrInitProducerIDRequest()
		request.TransactionalID = &t.TxnID
		request.TransactionTimeoutMillis = t.TimeoutMillis
		response, err := request.RequestWith(ctx, c.Client)
		if err == nil {
			err = kerr.ErrorForCode(response.ErrorCode)
		}
		if err != nil && !errors.Is(err, kerr.ConcurrentTransactions) { // with that error, the abort has begun
			return fmt.Errorf("abort the transaction of %s: %w", t.TxnID, err)
		}
	}
	return nil
}

// followStart ends s if the service has taken up its work.
func (h *Harness) followStart(ctx context.Context, s *start) error {
	var groups []await.GroupSessions
	if len(s.former) > 0 || s.groups > 0 {
		err := h.withCluster(nil, func(c *await.Cluster) (err error) {
			groups, err = removeDead(ctx, c, func(member string) bool { return s.former[member] })
			return err
		})
		if err != nil {
			return fmt.Errorf("oncelog could not restart the service: %w", err)
		}
	}
	var isOver bool
	if s.hasLostMember(groups) {
		isOver = s.hasAll(groups)
	} else {
		isOver = h.hasWorkedAfter(ctx, s.after) || !s.isFirst && time.Since(s.began) >= s.limit
	}
	if isOver {
		h.update(func() {
			if h.start == s {
				h.measureLocked()
				h.start = nil
			}
		})
	}
	return nil
}

// measureLocked records the length of the present start, which ends now, if it is a first one.
func (h *Harness) measureLocked() {
	if h.start != nil && h.start.isFirst {
		h.firstStart = time.Since(h.start.began)
	}
}

// hasLostMember reports whether a member from before s has gone. Otherwise the groups are those of other clients, such as the test.
func (s *start) hasLostMember(groups []await.GroupSessions) bool {
	survivors := 0
	kept := 0 // the groups that have one
	for _, g := range groups {
		before := survivors
		for _, m := range g.Members {
			if s.former[m.ID] && !m.IsClosed {
				survivors++
			}
		}
		if survivors > before {
			kept++
		}
	}
	return s.groups > 0 && (kept < s.groups || survivors < len(s.former))
}

// hasAll reports whether the groups are as they must be at the end of s.
func (s *start) hasAll(groups []await.GroupSessions) bool {
	stable := 0
	hasNewMember := false
	for _, g := range connected(groups) {
		if g.IsStable {
			stable++
		}
		hasNewMember = hasNewMember || slices.ContainsFunc(g.Members, func(m await.Session) bool { return !s.former[m.ID] })
	}
	return stable >= s.groups && hasNewMember
}

// hasWorkedAfter reports whether a client has joined a group, committed or written since the event with this number.
func (h *Harness) hasWorkedAfter(ctx context.Context, after uint64) bool {
	if h.config.CatchUp != nil {
		h.config.CatchUp(ctx)
	}
	scope := h.scope()
	for e := range h.config.Events.All {
		if e.N <= after || isOfTest(e) || scope.Ignores(e.Group) {
			continue
		}
		hasJoined := e.Kind == event.Group && e.State == progress.Stable && e.Action == ""
		hasStored := (e.Kind == event.Append || e.Kind == event.Commit) && scope.HasTopic(e.Topic)
		if hasJoined || hasStored {
			return true
		}
	}
	return false
}

// groupsOf returns the groups that have members.
func groupsOf(ctx context.Context, c *await.Cluster) (groups []await.GroupSessions, err error) {
	err = patiently(ctx, func(ctx context.Context) (err error) {
		groups, err = c.Sessions(ctx)
		return err
	})
	return groups, err
}

// connected returns those of the groups that have a member with an open connection.
func connected(groups []await.GroupSessions) []await.GroupSessions {
	return slices.DeleteFunc(slices.Clone(groups), func(g await.GroupSessions) bool {
		return !slices.ContainsFunc(g.Members, func(m await.Session) bool { return !m.IsClosed })
	})
}

// removeDead removes the selected members whose connections have ended. It returns the groups as they were before.
func removeDead(ctx context.Context, c *await.Cluster, selects func(member string) bool) ([]await.GroupSessions, error) {
	groups, err := groupsOf(ctx, c)
	if err != nil {
		return nil, err
	}
	for _, g := range groups {
		for _, m := range g.Members {
			if !m.IsClosed || !selects(m.ID) {
				continue
			}
			dead := members.Member{Group: g.Name, ID: m.ID, Shares: g.IsShare}
			err := patiently(ctx, func(ctx context.Context) error { return members.Remove(ctx, c.Client, dead) })
			if err != nil {
				return nil, err
			}
		}
	}
	return groups, nil
}

// patiently repeats requests for up to requestTime while they fail because a broker is down or not ready.
func patiently(ctx context.Context, requests func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, requestTime)
	defer cancel()
	for {
		err := requests(ctx)
		if err == nil || !progress.IsTransient(err) || !sleep.For(ctx, pollPause) {
			return err
		}
	}
}
