// Races counts how often Apache Kafka and oncelog's strict mode show each behavior of that mode, on one broker and on three.
// It fails unless Kafka shows each of them at least once, and the mode in every attempt. tools/kafka/races.sh starts Kafka and runs it.
//
//   - late.go, order.go and others.go have the probes, each of which looks for one behavior.
//   - measure.go runs the attempts of a probe, and table.go prints and judges the counts.
//   - cluster.go starts oncelog, attempt.go sends requests, and requests.go builds those that several probes use.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
)

var (
	kafka1   = flag.String("kafka1", "", "host:port of a new, single Kafka broker")
	kafka3   = flag.String("kafka3", "", "host:port of one of three new Kafka brokers")
	program  = flag.String("program", "", "the oncelog program to check")
	attempts = flag.Int("attempts", 50, "the number of attempts for each count")
	only     = flag.String("only", "", "a regular expression that selects probes by their names")
)

// probes lists all probes. Those that need a new cluster come first, because Kafka starts only once.
var probes = slices.Concat(coordinatorProbes, metadataProbes, markerProbes, groupProbes, orderProbes, []probe{fetchProbe})

func main() {
	flag.Parse()
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "races:", err)
		os.Exit(1)
	}
}

func run() error {
	if *kafka1 == "" || *kafka3 == "" || *program == "" {
		return errors.New("-kafka1, -kafka3 and -program are required")
	}
	selects, err := regexp.Compile(*only)
	if err != nil {
		return err
	}
	var rows table
	for _, p := range probes {
		if selects.MatchString(p.name) {
			rows = append(rows, row{probe: p})
		}
	}
	if len(rows) == 0 || *attempts < 1 {
		return errors.New("-only must select a probe, and -attempts must be at least 1")
	}
	for i, brokers := range clusterSizes {
		address := []string{*kafka1, *kafka3}[i]
		if err := measureKafka(rows, i, address); err != nil {
			return fmt.Errorf("on Kafka at %s: %w", address, err)
		}
		if err := measureStrict(rows, i); err != nil {
			return fmt.Errorf("on oncelog dev --brokers %d: %w", brokers, err)
		}
	}
	return errors.Join(rows.print(os.Stdout), rows.judge(*attempts))
}

// measureKafka sets Kafka's counts for clusterSizes[size].
func measureKafka(rows table, size int, address string) error {
	c, err := connect(address, clusterSizes[size])
	if err != nil {
		return err
	}
	for i, r := range rows {
		n := *attempts
		if r.needsNewCluster {
			n = 1
		} else if err := c.settle(); err != nil {
			return err
		}
		// Kafka promises no time for which a state lasts, so each attempt counts.
		if rows[i].kafka[size], err = c.measure(r.probe, n, false); err != nil {
			return err
		}
	}
	return nil
}

// measureStrict sets the mode's counts for clusterSizes[size].
func measureStrict(rows table, size int) error {
	o := oncelog{program: *program, brokers: clusterSizes[size], strict: true}
	return o.with(func(c *cluster) (err error) {
		for i, r := range rows {
			if rows[i].strict[size], err = o.measure(c, r.probe, *attempts); err != nil {
				return err
			}
		}
		return nil
	})
}
