package main

import (
	"errors"
	"fmt"
	"io"
	"text/tabwriter"
)

// clusterSizes lists the numbers of brokers for which a row has counts.
var clusterSizes = [...]int{1, 3}

// A row has the counts of one probe.
type row struct {
	probe
	kafka, strict [len(clusterSizes)]count
}

type table []row

func (t table) print(out io.Writer) error {
	w := tabwriter.NewWriter(out, 0, 0, 3, ' ', 0)
	fmt.Fprintln(w, "BEHAVIOR\tKAFKA, 1 BROKER\tKAFKA, 3 BROKERS\tSTRICT, 1 BROKER\tSTRICT, 3 BROKERS")
	for _, r := range t {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", r.name, r.kafka[0], r.kafka[1], r.strict[0], r.strict[1])
	}
	return w.Flush()
}

// judge returns an error for each behavior that Kafka has never shown, or that the mode has not shown in all attempts.
func (t table) judge(attempts int) error {
	var errs []error
	for _, r := range t {
		if r.kafka[0].seen+r.kafka[1].seen == 0 {
			errs = append(errs, fmt.Errorf("%s: not seen on Kafka", r.name))
		}
		for i, c := range r.strict {
			if c.seen != attempts {
				err := fmt.Errorf("%s: seen in %d of %d attempts with --strict --brokers %d", r.name, c.seen, attempts, clusterSizes[i])
				errs = append(errs, err)
			}
		}
	}
	return errors.Join(errs...)
}
