// Command failures counts the writes that fail with the defaults of seven libraries, while one of three brokers is killed, paused or
// isolated. It measures oncelog, prints the table of docs/results/performance.md, and fails unless that agrees with the stored results
// of Apache Kafka. README.md has the method. It runs in the directory tools.
package main

import (
	"context"
	_ "embed"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/oncelog/oncelog/tools/interop/internal/driver"
	"github.com/oncelog/oncelog/tools/interop/internal/harness"
)

var (
	program = flag.String("program", "../bin/oncelog", "the oncelog to measure")
	record  = flag.Bool("record", false, "measure Apache Kafka instead, and store its results")
	runs    = flag.Int("runs", 3, "how often each fault happens")
)

// ofKafka holds the results of the last run with -record.
//
//go:embed kafka.tsv
var ofKafka string

func main() {
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := harness.Catch(func() { run(ctx) })
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "failures:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context) {
	if *runs < 1 {
		harness.Must("-runs", errors.New("it must be at least 1"))
	}
	clients := install(ctx)
	if *record {
		results := formatResults(measure(ctx, new(kafkaCluster), clients))
		harness.Must("store the results", os.WriteFile(filepath.Join(driver.Dir, "failures", "kafka.tsv"), []byte(results), 0o644))
		return
	}
	kafka, err := parseResults(ofKafka)
	harness.Must("read kafka.tsv", err)
	oncelog := measure(ctx, new(oncelogCluster), clients)
	fmt.Print(table(kafka, oncelog))
	harness.Must("compare with Kafka", compare(kafka, oncelog))
}

// install installs the newest version of each of the libraries, and returns them in that order.
func install(ctx context.Context) (clients []driver.Client) {
	all, err := driver.ReadClients(driver.Dir)
	harness.Must("read the clients", err)
	for _, l := range libraries {
		clients = append(clients, all[slices.IndexFunc(all, func(c driver.Client) bool { return c.Name == l.name })])
	}
	_, err = driver.Install(ctx, clients) // none of them is optional
	harness.Must("install the clients", err)
	return clients
}
