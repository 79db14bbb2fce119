// Command outages compares what Java's client can do on oncelog and on Apache Kafka while one of three brokers has failed.
// It reads oncelog.tsv and kafka.tsv, which run.sh writes, from the current directory. Unless they differ exactly as
// docs/reference/differences.md says, it lists the cells, and exits with 1. README.md has the method.
package main

import (
	"fmt"
	"os"
)

func main() {
	if err := compareStored(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	fmt.Println("outages: each difference is documented in docs/reference/differences.md")
}

// compareStored compares the results in oncelog.tsv with those in kafka.tsv.
func compareStored() error {
	oncelog, err := readResults("oncelog.tsv")
	if err != nil {
		return err
	}
	kafka, err := readResults("kafka.tsv")
	if err != nil {
		return err
	}
	return compare(oncelog, kafka)
}

func readResults(path string) (results, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	parsed, err := parseResults(string(text))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return parsed, nil
}
