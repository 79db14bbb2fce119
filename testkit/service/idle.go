package service

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/oncelog/oncelog/internal/phrase"
	"github.com/oncelog/oncelog/internal/sleep"
	"github.com/oncelog/oncelog/internal/traffic"
	"github.com/oncelog/oncelog/testkit/await"
	"github.com/oncelog/oncelog/testkit/internal/diagnosis"
)

const (
	// learningTimeout is that of the waits before a round was measured. Kafka Streams commits every 30 s in each of its stages.
	learningTimeout = 120 * time.Second
	// slowRounds is how many times a round without a fault is added to the timeout of the later waits.
	slowRounds = 3
	// absenceTime is how long a group of the service may be without members.
	absenceTime = 15 * time.Second
	// A service waits for input once clients have polled readyPolls times, at least pollGap apart. Fewer polls can be those of an
	// admin client, and of a consumer that is about to join.
	readyPolls = 3
	pollGap    = 4 * time.Second
)

// awaitReady waits until the service is ready for the first input, which a consumer that starts at the end would otherwise skip.
// That is so when there is a member for each program, or when clients keep polling: a consumer with assign() joins no group, and
// that of franz-go joins only when its topic exists.
func (r *Rounds) awaitReady(ctx context.Context) error {
	var members int
	wait := func(ctx context.Context) error {
		return r.h.withCluster(nil, func(c *await.Cluster) (err error) {
			members, err = r.h.awaitConsumers(ctx, c)
			return err
		})
	}
	err := r.h.watch(ctx, await.Watched{Wait: wait, Timeout: learningTimeout})
	r.idleAt = time.Now()
	if err != nil || members == 0 {
		return err
	}
	return r.awaitIdle(ctx)
}

// hasConsumerWithin reports whether a consumer polls within the given time. It also returns true when the service has ended, or ctx does.
func (h *Harness) hasConsumerWithin(ctx context.Context, limit time.Duration) bool {
	requests := &traffic.Of(h.config.Faults).Progress
	seen := requests.Polls()
	for began := time.Now(); time.Since(began) < limit; {
		s := h.state()
		hasStarted := s.programs > 0 && s.start == nil
		if hasStarted || s.failure != nil || requests.Polls() > seen || !sleep.For(ctx, pollPause) {
			return true
		}
	}
	return false
}

// awaitConsumers is the wait of awaitReady. It returns the number of connected members.
func (h *Harness) awaitConsumers(ctx context.Context, c *await.Cluster) (members int, err error) {
	requests := &traffic.Of(h.config.Faults).Progress
	seen := requests.Polls()
	var polls []time.Time
	for {
		s := h.state()
		if s.start == nil {
			members, err = connectedMembers(ctx, c)
		}
		if err != nil && ctx.Err() == nil {
			return 0, err
		}
		newest := requests.Polls()
		if newest > seen && (polls == nil || time.Since(polls[len(polls)-1]) >= pollGap) {
			polls = append(polls, time.Now())
		}
		seen = newest
		switch {
		case members >= max(s.programs, 1), len(polls) == readyPolls:
			return members, nil
		case sleep.For(ctx, pollPause):
		case s.start != nil:
			return 0, await.Missing(s.start.missing())
		default:
			return 0, await.Missing("no consumer has joined a group, or waits for records. Check that the service uses this broker")
		}
	}
}

// awaitIdle waits until the service has done its work. It fails early if the service has left a group.
func (r *Rounds) awaitIdle(ctx context.Context) error {
	timeout := learningTimeout
	if r.trial != nil {
		timeout = await.IdleTimeout + slowRounds*r.took
	}
	wait := func(ctx context.Context) error {
		return r.h.withCluster(r.note, func(c *await.Cluster) error { return r.idle(ctx, c) })
	}
	err := r.h.watch(ctx, await.Watched{Wait: wait, Timeout: timeout, NeedsService: true})
	r.idleAt = time.Now()
	return err
}

// idle is the wait of awaitIdle, for one state of the service.
func (r *Rounds) idle(ctx context.Context, c *await.Cluster) error {
	if err := r.findAbandoned(ctx, c); err != nil {
		return err
	}
	waiter := *c
	waiter.Tests.Ignore = slices.Concat(c.Tests.Ignore, r.abandoned)
	ctx, cancel := context.WithCancelCause(ctx)
	var follower sync.WaitGroup
	defer follower.Wait()
	defer cancel(nil)
	follower.Go(func() { cancel(r.followGroups(ctx, c)) })
	err := waiter.Idle(ctx)
	if errors.Is(err, context.Canceled) {
		return context.Cause(ctx)
	}
	return err
}

// findAbandoned updates the groups that the service has replaced at a restart. They would be behind forever.
func (r *Rounds) findAbandoned(ctx context.Context, c *await.Cluster) error {
	hasRestarted := r.trial != nil && r.h.state().restarts > r.restarts
	if !hasRestarted && len(r.abandoned) == 0 {
		return nil
	}
	groups, err := connectedNames(ctx, c)
	if err != nil {
		return err
	}
	if hasRestarted && len(groups) >= len(r.groups) {
		r.abandoned = append(r.abandoned, without(r.groups, r.abandoned)...)
	}
	r.abandoned = without(r.abandoned, groups)
	return nil
}

// followGroups returns an error when the service has lacked one of its groups for absenceTime. It returns nil when ctx ends.
func (r *Rounds) followGroups(ctx context.Context, c *await.Cluster) error {
	complete := time.Now()
	for sleep.For(ctx, time.Second) {
		groups, err := connectedNames(ctx, c)
		if err != nil || len(groups) >= len(r.groups) { // the wait itself reports brokers that do not respond
			complete = time.Now()
		}
		if time.Since(complete) >= absenceTime {
			return fmt.Errorf("the service has left its group %s, and has not joined again within %s. Its consumer seems to have stopped",
				phrase.Printable(without(r.groups, groups)[0]), diagnosis.Seconds(absenceTime))
		}
	}
	return nil
}

// connectedNames returns the names of the groups that have a member with an open connection.
func connectedNames(ctx context.Context, c *await.Cluster) (names []string, err error) {
	groups, err := groupsOf(ctx, c)
	for _, g := range connected(groups) {
		names = append(names, g.Name)
	}
	return names, err
}

// connectedMembers returns the number of members with an open connection.
func connectedMembers(ctx context.Context, c *await.Cluster) (members int, err error) {
	groups, err := groupsOf(ctx, c)
	for _, g := range groups {
		for _, m := range g.Members {
			if !m.IsClosed {
				members++
			}
		}
	}
	return members, err
}

func without(names, others []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(others, name) })
}
