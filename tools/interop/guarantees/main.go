// Command guarantees checks which client library keeps which guarantee, and writes the tables of docs/results/clients.md and
// of the README. Run it in the directory tools.
//
// A cell is one library (libraries.go) in one situation (cells.go). Each attempt of a cell has its own topics (cluster.go), proxy
// and programs (program.go). judge.go compares what the library has reported with what the brokers have stored.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"github.com/oncelog/oncelog/tools/interop/internal/driver"
)

var (
	oncelog = flag.String("program", "../bin/oncelog", "the oncelog that runs the brokers and the proxies")
	brokers = flag.String("brokers", "", "use this cluster of at least three brokers")
	only    = flag.String("only", "", "run the cells whose names match this regular expression")
	record  = flag.Bool("record", false, "store the results and write the pages; -brokers must then be Apache Kafka "+kafkaVersion)
	quick   = flag.Bool("quick", false, "end a cell at its first expected result, and fail only if three attempts have none")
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
	if *quick && *record {
		return errors.New("-quick cannot be used with -record")
	}
	stored, err := load("..")
	if err != nil {
		return err
	}
	cells, err := selectCells(stored.libraries, *only)
	if err != nil {
		return err
	}
	var clients []driver.Client
	for _, c := range cells {
		clients = append(clients, c.library.Client)
	}
	if _, err := driver.Install(ctx, clients); err != nil {
		return err
	}
	measured, err := runAll(ctx, cells, stored.kafka)
	if err != nil {
		return err
	}
	if *record {
		if err := stored.save(measured, *brokers != ""); err != nil {
			return err
		}
	}
	if ctx.Err() != nil { // the finished cells are stored
		return context.Cause(ctx)
	}
	for _, c := range cells {
		if problem := measured[c.name()].problem(stored.kafka[c.name()], *quick); problem != "" {
			err = errors.Join(err, fmt.Errorf("%s; repeat it: make interop CELLS=%s V=1", problem, c.name()))
		}
	}
	return err
}

// runAll runs the cells, and returns their results. Each library has its own queue, so that a few processes serve all its cells.
func runAll(ctx context.Context, cells []cell, onKafka results) (results, error) {
	c, err := openCluster(*brokers)
	if err != nil {
		return nil, err
	}
	defer c.own.Stop()
	queues := map[string]chan cell{}
	for _, next := range cells {
		if queues[next.library.name] == nil {
			queues[next.library.name] = make(chan cell, len(cells))
		}
		queues[next.library.name] <- next
	}
	var running sync.WaitGroup
	var mu sync.Mutex // guards measured
	measured, began := results{}, time.Now()
	for _, queue := range queues {
		close(queue)
		programs := &driver.Pool{Size: 2 * *jobs}
		defer programs.Close()
		for range *jobs {
			running.Go(func() {
				for cell := range queue {
					r := cell.run(ctx, c, programs, onKafka[cell.name()])
					if ctx.Err() != nil {
						return
					}
					mu.Lock()
					measured[cell.name()] = r
					mu.Unlock()
				}
			})
		}
	}
	running.Wait()
	fmt.Printf("%d cells in %.0f s\n", len(measured), time.Since(began).Seconds())
	return measured, nil
}

// run makes the attempts of a cell, and prints their result.
func (c cell) run(ctx context.Context, cluster *cluster, programs *driver.Pool, onKafka result) result {
	began := time.Now()
	r := repeat(c.situation.attempts, *quick, onKafka, func(seed int) (verdict, error) { return attempt(ctx, cluster, programs, c, seed) })
	fmt.Printf("%s: %s (%.0f s)\n", c.name(), r, time.Since(began).Seconds())
	return r
}
