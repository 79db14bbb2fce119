// Command guarantees checks which client library keeps which guarantee, and writes the tables of docs/results/clients.md and
// works-with.md. README.md has the method. Run it in the directory tools.
//
// A cell is one library (libraries.go) in one situation (situations.go), most of which have a fault as a parameter (faults.go).
// Each attempt of a cell has its own topics (cluster.go), proxy and programs (program.go).
// judge.go compares what the library has reported with what the brokers have stored.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"os/signal"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/oncelog/oncelog/tools/interop/internal/driver"
	"github.com/oncelog/oncelog/tools/interop/internal/harness"
)

var (
	oncelog = flag.String("program", "../bin/oncelog", "the oncelog that runs the brokers and the proxies")
	brokers = flag.String("brokers", "", "use this cluster of at least three brokers")
	only    = flag.String("only", "", "run the cells whose names match this regular expression")
	record  = flag.Bool("record", false, "store the results and write the pages; -brokers must then be Apache Kafka "+kafkaVersion)
	quick   = flag.Bool("quick", false, "run only some situations without races, each until its first expected result")
	missing = flag.Bool("missing", false, "run only cells without a stored verdict; with -brokers, the failures that Kafka has not shown")
	version = flag.String("library", "", "run only this library, in any version: NAME@VERSION")
	repeats = flag.Int("attempts", 0, "make at least this many attempts of each cell")
	pages   = flag.Bool("pages", false, "only write the pages from the stored results")
	jobs    = flag.Int("jobs", 3, "how many cells of each library run concurrently")
	verbose = flag.Bool("v", false, "print the commands and the output of each attempt that did not keep the guarantee")
)

func main() {
	flag.Parse()
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "guarantees:", err)
		os.Exit(1)
	}
}

func run() error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if *jobs < 1 {
		return errors.New("-jobs must be at least 1")
	}
	if *record && (*quick || *version != "") {
		return errors.New("-record cannot be used with -quick or -library")
	}
	if *pages {
		return writePages("..")
	}
	stored, err := load("..")
	if err != nil {
		return err
	}
	cells, err := prepare(ctx, stored)
	if err != nil {
		return err
	}
	r := &runner{stored: stored, expected: maps.Clone(stored.kafka)}
	err = r.runAll(ctx, cells)
	if *record {
		err = errors.Join(err, writePages(stored.root))
	}
	return errors.Join(err, context.Cause(ctx))
}

// prepare returns the cells that the flags select, and installs their libraries.
func prepare(ctx context.Context, stored *archive) ([]cell, error) {
	libraries := stored.libraries
	if *version != "" {
		other, err := installVersion(ctx, libraries, *version)
		if err != nil {
			return nil, err
		}
		libraries = []library{other}
	}
	cells, err := selectCells(libraries, *only)
	if err != nil {
		return nil, err
	}
	if *quick {
		if cells = slices.DeleteFunc(cells, func(c cell) bool { return !c.situation.quick }); len(cells) == 0 {
			return nil, errors.New("none of these cells is part of a quick run")
		}
	}
	if *missing {
		cells = slices.DeleteFunc(cells, func(c cell) bool { return !stored.isMissing(c, *brokers != "") })
	}
	var clients []driver.Client
	for _, c := range cells {
		clients = append(clients, c.library.Client)
	}
	absent, err := driver.Install(ctx, clients)
	return slices.DeleteFunc(cells, func(c cell) bool { return slices.Contains(absent, c.library.Name) }), err
}

// A runner runs cells, and collects their results.
type runner struct {
	expected results // those of Kafka before this run

	mu       sync.Mutex // guards the following fields
	stored   *archive
	finished int
	problems []error
}

// runAll runs the cells of all libraries concurrently, and returns their problems.
func (r *runner) runAll(ctx context.Context, cells []cell) error {
	queues := map[string]chan cell{}
	for _, next := range cells {
		if queues[next.library.Name] == nil {
			queues[next.library.Name] = make(chan cell, len(cells))
		}
		queues[next.library.Name] <- next
	}
	began, ended := time.Now(), make(chan error)
	for _, queue := range queues {
		close(queue)
		go func() { ended <- r.runLibrary(ctx, queue) }()
	}
	var err error
	for range queues {
		err = errors.Join(err, <-ended)
	}
	fmt.Printf("%d cells in %.0f s\n", r.finished, time.Since(began).Seconds())
	return errors.Join(append(r.problems, err)...)
}

// runLibrary runs the cells of one library with a few processes. It has its own brokers, which a busy library cannot slow down.
func (r *runner) runLibrary(ctx context.Context, queue <-chan cell) error {
	cluster, err := openCluster(*brokers)
	if err != nil {
		return err
	}
	defer harness.Stop(cluster.own)
	programs := &driver.Pool{Size: 2 * *jobs}
	defer programs.Close()
	var running sync.WaitGroup
	for range *jobs {
		running.Go(func() {
			for c := range queue {
				r.runCell(ctx, cluster, programs, c)
			}
		})
	}
	running.Wait()
	return nil
}

// runCell runs a cell, and its workarounds if it fails. It records them right away, so that an interrupted run loses little.
func (r *runner) runCell(ctx context.Context, cluster *cluster, programs *driver.Pool, c cell) {
	plain := r.measure(ctx, cluster, programs, c)
	measured := results{c.name(): plain}
	if plain.Broken > 0 && !*quick {
		for _, variant := range c.variants() {
			measured[variant.name()] = r.measure(ctx, cluster, programs, variant)
		}
	}
	if ctx.Err() != nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.finished++
	if *record {
		r.problems = append(r.problems, r.stored.save(measured, *brokers != ""))
	}
	if problem := plain.problem(r.stored.kafka[c.name()], *quick); problem != "" {
		selection := "CELLS=" + c.name()
		if *version != "" {
			selection += " LIBRARY=" + *version
		}
		r.problems = append(r.problems, fmt.Errorf("%s; repeat it: make interop %s V=1", problem, selection))
	}
}

// measure makes the attempts of a cell, and prints their result.
func (r *runner) measure(ctx context.Context, cluster *cluster, programs *driver.Pool, c cell) result {
	began := time.Now()
	counted := repeat(max(c.situation.attempts, *repeats), *quick, r.expected[c.name()], func(seed int) (verdict, error) {
		return attempt(ctx, cluster, programs, c, seed)
	})
	if ctx.Err() == nil {
		fmt.Printf("%s: %s (%.0f s)\n", c.name(), counted, time.Since(began).Seconds())
	}
	return counted
}
