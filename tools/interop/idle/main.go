// Command idle checks the wait until idle with generated services and faults. Run it in the directory tools.
//
// It needs no expected values. After a wait has succeeded, the service must write no record and commit no new offset for 40 s.
// If the service has finished, the wait must succeed.
//
// A seed selects a case (cases.go, rules.go). The case has its own broker (trial.go), and a service that sends commands to the
// adapter of a library (service.go). Then judge.go compares the wait with the broker's logs (logs.go) and the service's steps.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/oncelog/oncelog/tools/interop/internal/driver"
)

var (
	program = flag.String("program", "../bin/oncelog", "the oncelog to check")
	from    = flag.Uint64("seed", 1, "the seed of the first case; each further case has the next one")
	count   = flag.Int("cases", 100, "how many cases to run")
	only    = flag.String("only", "", "skip the seeds whose cases do not match this regular expression")
	jobs    = flag.Int("jobs", 40, "how many cases run concurrently; each takes about 150 MB")
	list    = flag.Bool("list", false, "print the cases, and run none")
	verbose = flag.Bool("v", false, "print the steps of each case")
)

// startPause is the least time between the starts of two cases. A start takes most of a case's CPU time.
const startPause = time.Second

func main() {
	flag.Parse()
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "idle:", err)
		os.Exit(1)
	}
}

func run() error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	selected, err := regexp.Compile(*only)
	if err != nil {
		return fmt.Errorf("--only: %w", err)
	}
	if *jobs < 1 || *count < 1 || flag.NArg() > 0 {
		return errors.New("--jobs and --cases must be at least 1, and only flags are allowed")
	}
	clients, err := driver.ReadClients(driver.Dir)
	if err != nil {
		return err
	}
	cases, err := selectCases(usable(clients), *from, *count, selected)
	if err != nil {
		return err
	}
	var needed []driver.Client
	for _, c := range cases {
		needed = append(needed, c.client)
		if *list {
			fmt.Println(c)
		}
	}
	if *list {
		return nil
	}
	if _, err := driver.Install(ctx, needed); err != nil {
		return err
	}
	began := time.Now()
	counts := runAll(ctx, cases)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	fmt.Printf("%s (%.0f s)\n", counts, time.Since(began).Seconds())
	return counts.err()
}

// runAll runs the cases, and prints their verdicts.
func runAll(ctx context.Context, cases []testCase) tally {
	var running sync.WaitGroup
	var printing sync.Mutex // guards counts and standard output
	counts := tally{}
	programs := &driver.Pool{Size: *jobs}
	defer programs.Close()
	semaphore := make(chan struct{}, *jobs)
	for _, c := range cases {
		semaphore <- struct{}{}
		if ctx.Err() != nil {
			break
		}
		running.Go(func() {
			defer func() { <-semaphore }()
			result, steps := runCase(ctx, c, programs)
			printing.Lock()
			defer printing.Unlock()
			counts[result.verdict]++
			fmt.Printf("%-10s %s\n", result.verdict, c)
			if result.reason != "" {
				fmt.Println("           ", result.reason)
			}
			if *verbose || result.verdict == wrong || result.verdict == broken {
				fmt.Println("           ", strings.Join(steps, "\n            "))
			}
		})
		time.Sleep(startPause)
	}
	running.Wait()
	return counts
}
