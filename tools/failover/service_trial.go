package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	transactorsEach = 3                // for each library
	downTime        = 3 * time.Second  // an outage lasts at least so long after its newcomers have started
	saramaSession   = 10 * time.Second // Sarama's default, and the shortest session timeout of the services
)

// assignerGaps has the times between the assigners of one library and protocol, from just before an outage. A failover can be over
// in a quarter of a second, but a broker without a majority takes seconds to notice that.
var assignerGaps = slices.Concat(
	slices.Repeat([]time.Duration{80 * time.Millisecond}, 5),
	slices.Repeat([]time.Duration{600 * time.Millisecond}, 7),
)

// A serviceTrial causes the outages of one disruption while services run.
type serviceTrial struct {
	operator
	disruption disruption
	libraries  []string
	services   *services
	monitor    *monitor

	running     []launch // the services that must go on at the next checkpoint
	blocked     []launch // the joiners that wait in JoinGroup
	outages     []outage
	checkpoints []checkpoint
	stalled     map[string]bool // the libraries of services that have not gone on
}

// tryServices runs the services of the client libraries, and prints a line for each library. It returns an error unless all
// services get through the outages.
func tryServices(ctx context.Context, c *cluster, d disruption, libraries []string) (err error) {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	t := &serviceTrial{cluster: c, brokers: d.brokers, disruption: d, libraries: libraries, stalled: map[string]bool{}}
	if t.client, err = c.client(kgo.RetryTimeout(*stepTimeout)); err != nil {
		return err
	}
	defer t.client.Close()
	if t.services, err = startServices(ctx, c, libraries, d.timeout); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, t.writeEvents(), t.services.kill(t.stalled)) }()
	if err := t.createTopics(ctx); err != nil {
		return err
	}
	stopFeeding, err := startFeeding(ctx, c, fail)
	if err != nil {
		return err
	}
	defer stopFeeding()
	if t.monitor, err = startMonitor(ctx, c, d.brokers); err != nil {
		return err
	}
	defer t.monitor.stop()
	// The verdicts often explain why a step has failed, so they are printed in any case.
	return errors.Join(t.perform(ctx), context.Cause(ctx), t.judge(ctx))
}

// perform starts the members and the transactors, causes the outages, and stops the transactors.
func (t *serviceTrial) perform(ctx context.Context) (err error) {
	members := t.launches(member, 0)
	var transactors []launch
	for n := range transactorsEach {
		transactors = append(transactors, t.launches(transactor, n)...)
	}
	if err := errors.Join(t.commitFirstOffset(ctx, probeID), t.prepareGroups(ctx, members)); err != nil {
		return err
	}
	if err := t.start(slices.Concat(members, transactors)); err != nil {
		return err
	}
	defer func() {
		err = errors.Join(err, t.services.stop(transactors), t.services.await(ctx, transactors, "done"))
	}()
	if err := t.services.await(ctx, t.running, "committed"); err != nil {
		return err
	}
	rounds := t.disruption.rounds
	if *quick {
		rounds = rounds[max(len(rounds)-2, 0):] // of restarts, one orderly stop and the kill
	}
	for n, b := range rounds {
		if err := t.round(ctx, n+1, b); err != nil {
			return fmt.Errorf("outage %d: %w", n+1, err)
		}
	}
	return nil
}

// librariesWith returns the libraries that run a role in this trial.
func (t *serviceTrial) librariesWith(r role) []string {
	lacks := func(library string) bool { return !slices.Contains(rolesOf(library, t.disruption.name), r) }
	return slices.DeleteFunc(slices.Clone(t.libraries), lacks)
}

func (t *serviceTrial) prepareGroups(ctx context.Context, all []launch) error {
	for _, l := range all {
		if err := t.commitFirstOffset(ctx, l.name); err != nil {
			return err
		}
	}
	return nil
}

func (t *serviceTrial) start(all []launch) error {
	t.running = append(t.running, all...)
	return t.services.start(all)
}

// round causes outage number n, waits until the services have gone on, and stops those that it has started.
func (t *serviceTrial) round(ctx context.Context, n int, b breakdown) error {
	earlier := len(t.running)
	joiners, newcomers := t.launches(joiner, n), t.launches(newcomer, n)
	if err := t.prepareGroups(ctx, slices.Concat(joiners, newcomers)); err != nil {
		return err
	}
	if err := errors.Join(t.startJoiners(ctx, joiners), t.checkVictim(ctx)); err != nil {
		return err
	}
	stopAssigners := t.keepAssigning(n)
	served, err := t.disturb(ctx, b, slices.Concat(newcomers, t.launches(assigner, n)))
	if err = errors.Join(err, stopAssigners()); err != nil {
		return err
	}
	if t.disruption.failover {
		if err := t.awaitServices(ctx, served, "while the broker was out"); err != nil {
			return err
		}
		if served, err = t.repair(ctx, b); err != nil {
			return err
		}
	}
	if err := t.awaitServices(ctx, served, fmt.Sprintf("after outage %d", n)); err != nil {
		return err
	}
	started := t.running[earlier:]
	t.running = t.running[:earlier:earlier]
	return t.services.stop(started)
}

// startJoiners starts members, and returns when all wait in JoinGroup.
func (t *serviceTrial) startJoiners(ctx context.Context, joiners []launch) error {
	for _, l := range joiners {
		if err := t.block(ctx, l.name, assignors[l.library]); err != nil {
			return err
		}
	}
	t.blocked = joiners
	if err := t.start(joiners); err != nil {
		return err
	}
	for _, l := range joiners {
		if err := t.awaitBlocked(ctx, l.name); err != nil {
			return err
		}
	}
	return nil
}

// checkVictim returns an error unless the victim is the coordinator of the groups and of the transactions.
func (t *serviceTrial) checkVictim(ctx context.Context) error {
	for _, coordinatorType := range []int8{groupCoordinator, txnCoordinator} {
		node, err := t.awaitCoordinator(ctx, coordinatorType)
		if err != nil {
			return err
		}
		if node != victim {
			return fmt.Errorf("the outage would miss the services: their coordinator is broker %d, not %d", node, victim)
		}
	}
	return nil
}

// keepAssigning starts assigners in the background during outage number n, until the caller calls the function that it returns.
func (t *serviceTrial) keepAssigning(n int) (stop func() error) {
	var (
		starter sync.WaitGroup
		started []launch
		err     error
	)
	stopped := make(chan struct{})
	starter.Go(func() {
		for i := 0; i < len(assignerGaps) && err == nil; i++ {
			more := t.launches(assigner, fmt.Sprintf("%d.%d", n, i))
			started, err = append(started, more...), t.services.start(more)
			select {
			case <-stopped:
				return
			case <-time.After(assignerGaps[i]):
			}
		}
	})
	return func() error {
		close(stopped)
		starter.Wait()
		t.running = append(t.running, started...)
		return err
	}
}

// disturb begins an outage, and starts the services in late during it. Without a failover, it also ends the outage. It returns when
// a majority began to serve.
func (t *serviceTrial) disturb(ctx context.Context, b breakdown, late []launch) (served time.Time, err error) {
	if b.begin == nil {
		if err := t.start(late); err != nil {
			return served, err
		}
		return t.repair(ctx, b)
	}
	if err := b.begin(t, ctx); err != nil {
		return served, err
	}
	began := time.Now()
	if err := errors.Join(t.start(late), t.services.await(ctx, late, "started")); err != nil {
		return served, err
	}
	down := time.After(downTime)
	if t.disruption.outlastsSessions && slices.Contains(t.libraries, "sarama") {
		down = time.After(saramaSession + downTime)
	}
	if t.disruption.failover {
		served, err = t.resume(ctx, victim)
	}
	<-down
	t.outages = append(t.outages, outage{began, time.Now()})
	if t.disruption.failover {
		return served, err
	}
	return t.repair(ctx, b)
}

// repair ends an outage, and calls resume once all replicas are in sync.
func (t *serviceTrial) repair(ctx context.Context, b breakdown) (served time.Time, err error) {
	if err := b.end(t, ctx); err != nil {
		return served, err
	}
	if _, err := t.awaitPartition(ctx, ordersTopic, 0); err != nil {
		return served, err
	}
	return t.resume(ctx, 0)
}

// resume waits until a majority serves without a broker, lets the joiners join, and returns that time. without is 0 for no broker.
func (t *serviceTrial) resume(ctx context.Context, without int32) (time.Time, error) {
	coordinator, err := t.awaitMajority(ctx, without)
	served := time.Now()
	for ; err == nil && len(t.blocked) > 0; t.blocked = t.blocked[1:] {
		err = t.unblock(ctx, coordinator, t.blocked[0].name)
	}
	return served, err
}

// awaitMajority waits until each partition has a leader other than the broker without, and the groups' coordinator serves offsets.
// It returns that coordinator.
func (t *serviceTrial) awaitMajority(ctx context.Context, without int32) (coordinator int32, err error) {
	lacksLeader := func(p kmsg.MetadataResponseTopicPartition) bool { return p.Leader < 0 || p.Leader == without }
	var last error // of a request; the next call connects again
	err = waitFor(ctx, "a majority serves all partitions", func() (bool, error) {
		var metadata *kmsg.MetadataResponse
		if metadata, last = kmsg.NewPtrMetadataRequest().RequestWith(ctx, t.client.Broker(t.brokers)); last != nil {
			return false, nil
		}
		for _, topic := range metadata.Topics {
			if slices.ContainsFunc(topic.Partitions, lacksLeader) {
				return false, nil
			}
			if *topic.Topic == "__consumer_offsets" {
				coordinator = topic.Partitions[0].Leader
			}
		}
		var code int16
		code, last = fetchOffsets(ctx, t.client, coordinator)
		return last == nil && code == 0, nil
	})
	if err != nil {
		err = errors.Join(err, last)
	}
	return coordinator, err
}

// awaitServices adds a checkpoint, and waits until the running services have gone on or their time is over. The verdicts report
// those that have not.
func (t *serviceTrial) awaitServices(ctx context.Context, served time.Time, when string) error {
	c := checkpoint{when: when, served: served, limit: cmp.Or(t.disruption.limit, resumeLimit)}
	for _, l := range t.running {
		c.services = append(c.services, l.name)
	}
	t.checkpoints = append(t.checkpoints, c)
	for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
		isOver := time.Since(served) > c.limit
		seen, err := t.observe()
		if err != nil {
			return err
		}
		waiting := slices.DeleteFunc(seen.services, func(s service) bool { return !seen.isAwaited(s, c) })
		if len(waiting) == 0 || isOver {
			for _, s := range waiting {
				t.stalled[s.library] = true
			}
			return nil
		}
	}
	return ctx.Err()
}

func (t *serviceTrial) observe() (serviceRun, error) {
	services, servicesErr := t.services.results()
	exchanges, monitorErr := t.monitor.results()
	seen := serviceRun{
		disruption: t.disruption.name, services: services, exchanges: exchanges, outages: t.outages, checkpoints: t.checkpoints,
	}
	return seen, errors.Join(servicesErr, monitorErr)
}

// judge reads the transactors' topic, and prints a line for each library.
func (t *serviceTrial) judge(ctx context.Context) error {
	stored, err := readCommitted(ctx, t.cluster, paymentsTopic)
	if err != nil {
		err = fmt.Errorf("read %s: %w", paymentsTopic, err)
	}
	seen, observeErr := t.observe()
	seen.stored = stored
	verdicts, failure := checkServices(seen, t.libraries)
	for _, v := range verdicts {
		word := "ok  "
		if len(v.problems) > 0 {
			word = "FAIL"
		}
		fmt.Printf("%s %s, %v\n", word, t.disruption.name, v)
	}
	return errors.Join(err, observeErr, failure)
}

// writeEvents writes all that the trial has observed beside the logs, in the order of time.
func (t *serviceTrial) writeEvents() error {
	if t.monitor == nil {
		return nil
	}
	seen, _ := t.observe() // judge has reported the error
	var lines []string
	add := func(at time.Time, words ...any) {
		lines = append(lines, at.Local().Format("15:04:05.000 ")+fmt.Sprintln(words...))
	}
	for _, o := range seen.outages {
		add(o.began, "the outage has begun")
	}
	for _, c := range seen.checkpoints {
		add(c.served, "a majority serves,", c.when)
	}
	for _, s := range seen.services {
		for _, e := range s.events {
			add(e.at, s.name, e.what, e.detail)
		}
	}
	for _, e := range seen.exchanges {
		add(e.received, e.client, e.api.Name(), "broker", e.node, "code", e.code, "after", e.received.Sub(e.sent))
	}
	slices.Sort(lines)
	return os.WriteFile(t.cluster.dir+"-events.log", []byte(strings.Join(lines, "")), 0o644)
}
