// Figures measures oncelog beside Apache Kafka and kfake, and writes the tables of
// docs/results/performance.md, which also describes the method. If any measurement fails, it changes nothing.
//
// The run checks each record for memory and commits, and only the offsets and the number of records for produce and
// consume. CPU time is counted in steps of 10 ms.
//
// Run it with make figures. It needs Linux, Java and Maven.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"
)

// A plan sets the amount of work in a run.
type plan struct {
	starts      int           // rounds for start and memory; odd, so that the median is a measured value
	rounds      int           // for rates; odd, too
	warmUps     int           // rounds that Kafka gets before those that count
	warmUpLoad  time.Duration // of transactions, for each Kafka after each of these rounds
	commitTime  time.Duration // for one commit rate
	rateRecords int           // for one produce rate and one consume rate
	workRecords int           // before memory is measured
}

var (
	fullPlan = plan{
		starts: 3, rounds: 5, warmUps: 8, warmUpLoad: 30 * time.Second, commitTime: 2500 * time.Millisecond,
		rateRecords: 500_000, workRecords: 100_000,
	}
	quickPlan = plan{
		starts: 1, rounds: 1, warmUps: 1, warmUpLoad: time.Second, commitTime: time.Second,
		rateRecords: 250_000, workRecords: 10_000,
	}
)

func main() {
	quick := flag.Bool("quick", false, "try all steps with little work, and change no page")
	flag.IntVar(&fullPlan.warmUps, "warmups", fullPlan.warmUps, "number of Kafka's warm-up rounds, 1 to 15")
	flag.Parse()
	if err := run(*quick); err != nil {
		fmt.Fprintln(os.Stderr, "figures:", err)
		os.Exit(1)
	}
}

func run(quick bool) error {
	if fullPlan.warmUps < 1 || fullPlan.warmUps > 15 {
		return errors.New("-warmups must be 1 to 15")
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	ctx, cancel := context.WithTimeout(ctx, time.Hour)
	defer cancel()
	if err := os.Chdir(".."); err != nil {
		return err
	}
	if _, err := fillPage(".", "", ""); err != nil { // a missing marker must not cost a whole run
		return err
	}
	s := &session{plan: fullPlan, measured: results{}, warmUp: results{}}
	if quick {
		s.plan = quickPlan
	}
	if err := s.measure(ctx); err != nil {
		return err
	}
	summary, details, err := s.tables()
	if err != nil {
		return err
	}
	fmt.Printf("\n%s\n%s", summary, details)
	if quick {
		fmt.Println("\nThis was a quick run. Kafka had not warmed up, so do not quote its figures. No page was changed.")
		return nil
	}
	return writePage(".", summary, details)
}

// A session is one run of the comparison.
type session struct {
	plan
	scratch    string // contains the data directories
	measured   results
	warmUp     results
	conditions conditions
}

// measure takes all measurements, and records their conditions.
func (s *session) measure(ctx context.Context) (err error) {
	if _, err := output(ctx, []string{"KFAKE=" + kfakeVersion}, "tools/kfake.sh", workDir+"/kfake"); err != nil {
		return err
	}
	if s.scratch, err = os.MkdirTemp(workDir, "data"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(s.scratch)) }()
	if s.conditions, err = describeMachine(ctx, s.scratch); err != nil {
		return err
	}
	s.conditions.otherLoad, err = otherLoadDuring(func() error {
		if err := alternate(s.starts, func(t target) error { return s.measureNew(ctx, t) }); err != nil {
			return err
		}
		return s.measureWarm(ctx)
	})
	return err
}

// alternate calls measure for each target in each round. Each round begins with another target.
func alternate(rounds int, measure func(target) error) error {
	for round := range rounds {
		for i := range targets {
			t := targets[(round+i)%len(targets)]
			if err := measure(t); err != nil {
				return fmt.Errorf("%s, round %d: %w", t, round+1, err)
			}
		}
	}
	return nil
}
