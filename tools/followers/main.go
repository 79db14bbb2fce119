// Command followers checks with real clients that consumers with client.rack read from the follower in their rack, and that
// they go on without a gap, a reset or an aborted record when it fails. It also checks the dead letters of Java's share consumer.
// run.sh installs the clients and runs it in this directory.
//
//	broker.go       the three brokers, their faults and their events
//	writer.go       commits and aborts transactions
//	readers.go      runs the clients
//	trial.go        one fault, with all clients
//	deadletters.go  the share consumer
//	check.go        the verdicts
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"time"
)

var (
	program     = flag.String("program", "../../bin/oncelog", "the oncelog to check")
	classpath   = flag.String("classpath", "", "of the Java clients; run.sh sets it")
	python      = flag.String("python", "", "the Python that has the clients; run.sh sets it")
	clients     = flag.String("clients", strings.Join(allClients, ","), "the clients that read from the follower")
	trials      = flag.String("trials", strings.Join(allTrials, ","), "what to check")
	stepTimeout = flag.Duration("patience", 2*time.Minute, "how long each step may take")
)

var (
	allClients = []string{"java", "franz-go", "librdkafka", "aiokafka", "kafka-python"}
	allTrials  = []string{"kill", "pause", "isolate", "dead-letters"}
)

func main() {
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	err := run(ctx)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "followers:", err)
		os.Exit(1)
	}
}

// run performs each check that -trials selects (a fault of a follower, or dead letters) on a new cluster. It keeps the
// data and the logs if one fails.
func run(ctx context.Context) error {
	names, clientsErr := chosen("-clients", *clients, allClients)
	kinds, trialsErr := chosen("-trials", *trials, allTrials)
	if err := errors.Join(clientsErr, trialsErr); err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "followers-")
	if err != nil {
		return err
	}
	failed := 0
	for _, kind := range kinds {
		if err := runTrial(ctx, dir, kind, names); err != nil {
			fmt.Printf("FAIL %s: %v\n", kind, err)
			failed++
		}
	}
	if failed > 0 {
		return fmt.Errorf("%d of %d trials failed; the logs of brokers and clients are in %s", failed, len(kinds), dir)
	}
	return os.RemoveAll(dir)
}

func runTrial(ctx context.Context, dir, kind string, names []string) (err error) {
	c, err := startCluster(ctx, dir, kind)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.stop()) }()
	if kind == "dead-letters" {
		return tryDeadLetters(ctx, c)
	}
	return tryFault(ctx, c, kind, names)
}

// chosen splits the comma-separated value of a flag into words, and returns an error if one is not in known.
func chosen(flagName, value string, known []string) ([]string, error) {
	words := strings.Split(value, ",")
	for _, word := range words {
		if !slices.Contains(known, word) {
			return nil, fmt.Errorf("%s must name some of %s, not %q", flagName, strings.Join(known, ","), word)
		}
	}
	return words, nil
}

// waitFor calls condition until it returns true or an error, for at most the time of -patience. what describes the
// condition in the timeout error.
func waitFor(ctx context.Context, what string, condition func() (bool, error)) error {
	ctx, cancel := context.WithTimeout(ctx, *stepTimeout)
	defer cancel()
	for {
		if ok, err := condition(); ok || err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("wait %v until %s: %w", *stepTimeout, what, ctx.Err())
		case <-time.After(100 * time.Millisecond):
		}
	}
}
