// Command outages compares what Java's client can do on oncelog and on Apache Kafka while one of three brokers has failed.
// It reads oncelog.tsv and kafka.tsv, which run.sh writes, from the current directory. If they differ exactly as
// docs/reference/differences.md says, it writes docs/results/outages.md. Otherwise it lists the cells, and exits with 1.
package main

import (
	"fmt"
	"os"
)

const pagePath = "../../docs/results/outages.md"

func main() {
	text, err := checkedPage()
	if err == nil {
		err = os.WriteFile(pagePath, []byte(text), 0o644)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	fmt.Println("outages: each difference is documented; see docs/results/outages.md")
}

func checkedPage() (string, error) {
	oncelog, err := readResults("oncelog.tsv")
	if err != nil {
		return "", err
	}
	kafka, err := readResults("kafka.tsv")
	if err != nil {
		return "", err
	}
	return page(oncelog, kafka), compare(oncelog, kafka)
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
