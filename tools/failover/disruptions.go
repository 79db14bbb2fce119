package main

import (
	"context"
	"fmt"
	"os"
	"slices"
	"syscall"
	"time"
)

// victim is the coordinator of all groups and transactions when an outage begins. It also leads payments, and a partition of orders.
const victim = 1

// resumeLimit is the time in which each service must go on, once a majority serves.
const resumeLimit = 30 * time.Second

// slowTransaction is how long a transaction must have lasted to show that the slow disk delays it.
const slowTransaction = 300 * time.Millisecond

// A disruption is a kind of outage that services meet.
type disruption struct {
	name      string
	brokers   int
	processes bool // each broker has its own process; faults of disks require that they share one
	quick     bool // -quick runs it

	// failover is set if the other brokers take over. The services must then go on before the victim is repaired.
	failover bool
	rounds   []breakdown

	outlastsSessions bool // the outage is longer than the session timeout of Sarama, if that runs

	timeout time.Duration // of the clients' requests; 0 keeps their defaults
	limit   time.Duration // replaces resumeLimit
}

// A breakdown is how one outage begins and ends. Without begin, end performs all of it.
type breakdown struct {
	begin, end func(*serviceTrial, context.Context) error
}

var disruptions = []disruption{
	{name: "stop", brokers: 3, processes: true, failover: true, rounds: []breakdown{{(*serviceTrial).terminate, act("restart", victim)}}},
	{name: "kill", brokers: 3, processes: true, failover: true, rounds: []breakdown{crash}},
	{
		name: "pause", brokers: 3, processes: true, failover: true, rounds: []breakdown{{act("pause", victim), act("resume", victim)}},
		// Only a timeout gets a client away from a paused broker, and it may need several. The defaults are 30 s to 5 minutes.
		timeout: 5 * time.Second, limit: 60 * time.Second,
	},
	{name: "full-disk", brokers: 3, failover: true, rounds: []breakdown{{addRule("fail-disk as=full"), clearRules}}},
	{name: "failing-disk", brokers: 3, failover: true, rounds: []breakdown{{addRule("fail-disk"), clearRules}}},
	{
		name: "no-majority", brokers: 3, processes: true, quick: true, outlastsSessions: true,
		rounds: []breakdown{{(*serviceTrial).killOthers, act("restart", 2, 3)}},
	},
	{name: "restarts", brokers: 1, quick: true, rounds: append(slices.Repeat([]breakdown{busyRestart}, 6), crash)},
}

var (
	crash       = breakdown{act("kill", victim), act("restart", victim)}
	busyRestart = breakdown{end: (*serviceTrial).restartWhileBusy}
)

func (d disruption) devFlags() []string {
	flags := []string{"--brokers", fmt.Sprint(d.brokers), "--faults", // the monitor needs the proxy
		"--set", "offsets.topic.num.partitions=1", "--set", "transaction.state.log.num.partitions=1"}
	if d.processes {
		flags = append(flags, "--processes")
	}
	return flags
}

// act returns a step that runs a subcommand of oncelog cluster on brokers.
func act(action string, nodes ...int32) func(*serviceTrial, context.Context) error {
	return func(t *serviceTrial, ctx context.Context) error { return t.actOnAll(ctx, action, nodes) }
}

// addRule returns a step that applies a fault rule to the victim.
func addRule(rule string) func(*serviceTrial, context.Context) error {
	return func(t *serviceTrial, ctx context.Context) error {
		_, err := t.cluster.command(ctx, "fault", "add", fmt.Sprintf("%s node=%d", rule, victim), "-b", t.cluster.Console)
		return err
	}
}

func clearRules(t *serviceTrial, ctx context.Context) error {
	_, err := t.cluster.command(ctx, "fault", "clear", "-b", t.cluster.Console)
	return err
}

// terminate begins an orderly stop of the victim.
func (t *serviceTrial) terminate(context.Context) error {
	pid := t.cluster.Brokers[victim-1].PID
	if pid <= 0 {
		return fmt.Errorf("broker %d has no process of its own", victim)
	}
	process, err := os.FindProcess(pid)
	if err != nil {
		return err
	}
	return process.Signal(syscall.SIGTERM)
}

// killOthers kills the brokers beside the victim, and waits until the victim refuses its groups.
func (t *serviceTrial) killOthers(ctx context.Context) error {
	if err := t.actOnAll(ctx, "kill", []int32{2, 3}); err != nil {
		return err
	}
	return waitFor(ctx, "the remaining broker refuses its groups", func() (bool, error) {
		code, err := fetchOffsets(ctx, t.client, victim)
		return err == nil && code != 0, nil // after an error, the next call connects again
	})
}

// restartWhileBusy stops the victim in an orderly way, and starts it again. Its disk is slow, so that requests of the transactors
// are waiting at the stop. The stop cancels only some kinds of waits, so it takes several stops to meet one for each library.
func (t *serviceTrial) restartWhileBusy(ctx context.Context) error {
	if err := addRule("slow-disk by=50ms")(t, ctx); err != nil {
		return err
	}
	for _, library := range t.librariesWith(transactor) {
		err := waitFor(ctx, "a transaction of "+library+" waits for the slow disk", func() (bool, error) {
			all, err := t.services.results()
			return slices.ContainsFunc(all, func(s service) bool { return s.library == library && s.isInTransactionFor(slowTransaction) }), err
		})
		if err != nil {
			return err
		}
	}
	if err := t.cluster.act(ctx, "restart", victim); err != nil {
		return err
	}
	return clearRules(t, ctx)
}
