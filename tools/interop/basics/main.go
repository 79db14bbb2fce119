// Command basics runs each client of ../clients.txt through the same scenarios, without faults. ../run starts it in the directory
// tools. Its arguments are flags for oncelog dev.
//
// A cell is one client in one scenario (scenarios.go). The run also fails if a client logs a warning, or reads an odd batch, in a way
// that is not recorded for Apache Kafka (recorded.go). passed.txt lists the cells that have passed on oncelog, for ../guarantees.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/signal"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/oncelog/oncelog/tools/interop/internal/driver"
	"github.com/oncelog/oncelog/tools/interop/internal/harness"
)

var (
	oncelog = flag.String("program", "../bin/oncelog", "the oncelog that runs the broker")
	brokers = flag.String("brokers", "", "use this broker")
	only    = flag.String("only", "", "run the cells whose names start with a match of this regular expression")
	record  = flag.Bool("record", false, "store the warnings and the odd reads; -brokers must then be Apache Kafka")
	jobs    = flag.Int("jobs", 2, "how many clients run concurrently")
	timeout = flag.Duration("timeout", 2*time.Minute, "the limit for one cell")
	verbose = flag.Bool("v", false, "print the commands and the output of each failed cell")
)

func main() {
	flag.Parse()
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "basics:", err)
		os.Exit(1)
	}
}

// A runner runs the cells on one broker.
type runner struct {
	bootstrap string
	selected  *regexp.Regexp
	oddTopics func() ([]string, error) // writes the odd batches once

	mu sync.Mutex // guards observed
	observed
}

func run() error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	selected, err := regexp.Compile("^(?:" + *only + ")")
	switch {
	case err != nil:
		return fmt.Errorf("-only: %w", err)
	case *jobs < 1:
		return errors.New("-jobs must be at least 1")
	case *record && *brokers == "":
		return errors.New("-record requires -brokers")
	}
	r := &runner{bootstrap: *brokers, selected: selected}
	r.oddTopics = sync.OnceValues(func() ([]string, error) { return writeOdd(ctx, r.bootstrap) })
	clients, err := r.install(ctx)
	if err != nil {
		return err
	}
	if *brokers == "" {
		broker, err := harness.StartBrokers(*oncelog, append(flag.Args(), "--headless")...)
		if err != nil {
			return err
		}
		defer harness.Stop(broker)
		r.bootstrap = broker.Bootstrap
	}
	var running sync.WaitGroup
	semaphore := make(chan struct{}, *jobs)
	for _, c := range clients {
		semaphore <- struct{}{}
		running.Go(func() {
			r.runClient(ctx, c)
			<-semaphore
		})
	}
	running.Wait()
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	fmt.Printf("%d cells passed, %d failed\n", len(r.passed), len(r.failed))
	if *record {
		err = r.record(driver.Dir)
	} else if *brokers == "" && os.Getenv("LOGIN") == "" {
		err = r.savePassed(driver.Dir)
	}
	return errors.Join(err, r.compare(driver.Dir))
}

// install installs the clients of the selected cells, and returns them.
func (r *runner) install(ctx context.Context) ([]driver.Client, error) {
	clients, err := driver.ReadClients(driver.Dir)
	if err != nil {
		return nil, err
	}
	clients = slices.DeleteFunc(clients, func(c driver.Client) bool { return r.scenariosOf(c) == nil })
	if len(clients) == 0 {
		return nil, fmt.Errorf("no cell matches %q; a name looks like sarama-1.63.0/group", *only)
	}
	missing, err := driver.Install(ctx, clients)
	return slices.DeleteFunc(clients, func(c driver.Client) bool { return slices.Contains(missing, c.Name) }), err
}

func (r *runner) scenariosOf(c driver.Client) (selected []scenario) {
	for _, s := range scenarios {
		if s.applies(c) && r.selected.MatchString(s.cell(c)) {
			selected = append(selected, s)
		}
	}
	return selected
}

// runClient runs the cells of a client one by one, so that they share its processes.
func (r *runner) runClient(ctx context.Context, c driver.Client) {
	c.Command = withLogin(c.Command...)
	var warnings []string
	pool := &driver.Pool{Size: 3, Ended: func(text string) { warnings = append(warnings, normalize(c.Name, text)...) }}
	clean := true
	for _, scenario := range r.scenariosOf(c) {
		if ctx.Err() == nil {
			clean = r.runCell(ctx, c, scenario, pool) && clean
		}
	}
	pool.Close()
	if clean || !*record { // the warnings of a failed cell must not become expected
		r.add(&r.warnings, warnings...)
	}
}

// runCell prints the result of a cell, and reports whether it has passed.
func (r *runner) runCell(ctx context.Context, c driver.Client, scenario scenario, pool *driver.Pool) bool {
	ctx, cancel := context.WithTimeout(ctx, *timeout+scenario.extraTime)
	defer cancel()
	s, name, began := &scene{runner: r, client: c, id: fmt.Sprint("interop-", rand.Uint64())}, scenario.cell(c), time.Now()
	s.Ctx, s.Pool = ctx, pool
	err := harness.Catch(func() {
		s.main = s.start(driver.Settings{})
		s.main.do("admin", r.bootstrap)
		scenario.play(s)
		s.main.Close()
	})
	s.End(err == nil)
	if err == nil {
		fmt.Printf("ok   %s (%.0f s)\n", name, time.Since(began).Seconds())
		r.add(&r.passed, name)
		return true
	}
	fmt.Printf("FAIL %s: %v\n", name, err)
	if *verbose {
		fmt.Println("    " + strings.Join(s.Transcript(), "\n    "))
	}
	r.add(&r.failed, name)
	return false
}

// add appends to a list of r.observed.
func (r *runner) add(list *[]string, lines ...string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	*list = append(*list, lines...)
}

// withLogin returns a command that gets the variable LOGIN, which the driver clears.
func withLogin(command ...string) []string {
	return append([]string{"LOGIN=" + os.Getenv("LOGIN")}, command...)
}
