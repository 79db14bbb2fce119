// Command explanations compares what oncelog why and the page say with what happened to the clients of ../clients.txt, and
// writes the tables of README.md. Run it in the directory tools.
//
// A cell is one client in one situation (cells.go). It has its own broker (broker.go), and sends commands to the client's
// program (producers.go, consumers.go). Then check.go compares the statements (statements.go) with the truth.
//
// A hazard (hazards.go) is a situation with a faulty program and a repaired twin (application.go), which can use transactions and
// several brokers (cluster.go). Its truth is a history, with which check_hazards.go compares the statements.
//
// In a healthy test (healthy.go), correct programs restart and clean up. The text for its failure must blame nothing.
//
// A misconfiguration (misconfigurations.go) runs again with the settings that follow.go reads from the advice (advice_cells.go).
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"regexp"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/oncelog/oncelog/tools/interop/internal/driver"
)

var (
	program = flag.String("program", "../bin/oncelog", "the oncelog to check")
	only    = flag.String("only", "", "run the cells whose names match this regular expression, and leave the page as it is")
	jobs    = flag.Int("jobs", 8, "how many cells run concurrently")
	verbose = flag.Bool("v", false, "print the truth and all statements of each cell")
)

// cellTimeout is far above what a cell takes.
const cellTimeout = 3 * time.Minute

func main() {
	flag.Parse()
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "explanations:", err)
		os.Exit(1)
	}
}

func run() error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	selected, err := regexp.Compile(*only)
	if err != nil {
		return fmt.Errorf("-only: %w", err)
	}
	if *jobs < 1 {
		return errors.New("-jobs must be at least 1")
	}
	clients, err := driver.ReadClients(driver.Dir)
	if err != nil {
		return err
	}
	cells := slices.DeleteFunc(cellsOf(clients), func(c *cell) bool { return !selected.MatchString(c.name()) })
	supported := slices.DeleteFunc(slices.Clone(cells), func(c *cell) bool { return c.unsupported() != "" })
	if len(supported) == 0 {
		return fmt.Errorf("no supported cell matches %q; a name looks like go/sarama-1.63.0/classic/rebalance", *only)
	}
	var needed []driver.Client
	for _, c := range supported {
		needed = append(needed, c.client)
	}
	if _, err := driver.Install(ctx, needed); err != nil {
		return err
	}
	began := time.Now()
	failed := runAll(ctx, supported)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	fmt.Printf("%d cells passed, %d failed, %d are not supported (%.0f s)\n",
		len(supported)-failed, failed, len(cells)-len(supported), time.Since(began).Seconds())
	if *only == "" {
		err = writePage("interop/explanations/README.md", cells)
	}
	if failed > 0 {
		return errors.Join(err, errors.New("cells have failed; repeat one with make explanations ONLY=name V=1"))
	}
	return err
}

// runAll runs the cells, prints their results, and returns how many have failed.
func runAll(ctx context.Context, cells []*cell) (failed int) {
	var running sync.WaitGroup
	var printing sync.Mutex // guards failed and standard output
	programs := &driver.Pool{Size: *jobs}
	defer programs.Close()
	semaphore := make(chan struct{}, *jobs)
	for _, c := range cells {
		semaphore <- struct{}{}
		if ctx.Err() != nil {
			break
		}
		running.Go(func() {
			defer func() { <-semaphore }()
			began := time.Now()
			details := c.run(ctx, programs)
			printing.Lock()
			defer printing.Unlock()
			verdict := "ok  "
			if len(c.wrong) > 0 {
				verdict = "FAIL"
				failed++
			}
			fmt.Printf("%s %s: %s (%.1f s)\n", verdict, c.name(), c.summary, time.Since(began).Seconds())
			for _, line := range slices.Concat(c.wrong, details) {
				fmt.Println("      ", line)
			}
		})
	}
	running.Wait()
	return failed
}
