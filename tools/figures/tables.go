package main

import (
	"errors"
	"fmt"
	"math"
	"os"
	"slices"
	"strconv"
	"time"
)

// A figure is a row of the tables.
type figure struct {
	title  string
	isRate bool // more is better
}

var (
	startTime       = figure{"from start to the first acknowledged record, ms", false}
	memoryFew       = figure{"memory (RSS) after work on 6 partitions, MB", false}
	memoryMany      = figure{"memory (RSS) after work on 1,000 more partitions, MB", false}
	produceRate     = figure{"produce, 6 partitions, MB/s", true}
	consumeRate     = figure{"consume, 6 partitions, MB/s", true}
	commitRate      = figure{"commits per second, default back-offs", true}
	tunedCommitRate = figure{"commits per second, back-offs of 1 ms", true}
	produceCPU      = figure{"CPU time per GB produced, s", false}
	consumeCPU      = figure{"CPU time per GB consumed, s", false}
	commitCPU       = figure{"CPU time per commit, back-offs of 1 ms, in ms", false}

	newFigures  = []figure{startTime, memoryFew, memoryMany}
	rateFigures = []figure{produceRate, consumeRate, commitRate, tunedCommitRate}
	cpuFigures  = []figure{produceCPU, consumeCPU, commitCPU}
)

type cell struct {
	target target
	figure figure
}

// results contains the values of each cell, in the order of the rounds.
type results map[cell][]float64

// add appends a value, and prints it as progress.
func (r results) add(t target, f figure, value float64) {
	fmt.Fprintf(os.Stderr, "%s  %-18s  %s: %.2f\n", time.Now().Format(time.TimeOnly), t, f.title, value)
	r[cell{t, f}] = append(r[cell{t, f}], value)
}

// check returns an error unless each of the cells has a positive, finite value from each round.
func (r results) check(rounds int, of []target, figures []figure) error {
	for _, t := range of {
		for _, f := range figures {
			values := r[cell{t, f}]
			if len(values) != rounds || !(slices.Min(values) > 0) || math.IsInf(slices.Max(values), 0) {
				return fmt.Errorf("%s, %s: %d positive values are required, but the run has %v", t, f.title, rounds, values)
			}
		}
	}
	return nil
}

// tables returns the Markdown that both pages share, and the details that only the results page has.
func (s *session) tables() (summary, details string, err error) {
	warmFigures := slices.Concat(rateFigures, cpuFigures)
	err = errors.Join(
		s.measured.check(s.starts, targets, newFigures),
		s.measured.check(s.rounds, targets, warmFigures),
		s.warmUp.check(s.warmUps, []target{kafka}, warmFigures))
	if err != nil {
		return "", "", err
	}
	summary = s.measured.table(slices.Concat(newFigures, rateFigures)) + fmt.Sprintf(`
Each figure is a median with its range, from %d rounds for start and memory, and %d for rates.
It is bold if its worst round was better than the best of the other brokers.
The client and the brokers shared a Linux machine with %s.
The work before each memory figure is to write and read %s records. Kafka had its default heap, %#q.
`, s.starts, s.rounds, s.conditions.machine, number(float64(s.workRecords)), kafkaHeap)

	details = s.measured.table(cpuFigures) + fmt.Sprintf(`
Measured %s. Other processes and the kernel's threads used %.0f %% of one core.
In each round, a broker received and served %s records, and committed transactions for %g s with each back-off.

Two Kafka processes ran, one with the default back-off and one with 1 ms.
They warmed up in %d rounds that do not count. After each, both committed transactions of 32 producers for %g s.
`, s.conditions.versions, 100*s.conditions.otherLoad, number(float64(s.rateRecords)), s.commitTime.Seconds(),
		s.warmUps, s.warmUpLoad.Seconds())
	return summary, details, nil
}

// table returns a table with a row for each figure and a column for each target.
func (r results) table(figures []figure) string {
	text := fmt.Sprintf("| one broker | %s | %s | %s |\n|---|---|---|---|\n", targets[0], targets[1], targets[2])
	for _, f := range figures {
		text += "| " + f.title
		for _, t := range targets {
			text += " | " + r.format(t, f)
		}
		text += " |\n"
	}
	return text
}

// format returns the median and the range of a cell.
func (r results) format(t target, f figure) string {
	values := r[cell{t, f}]
	text := number(slices.Sorted(slices.Values(values))[len(values)/2])
	if !slices.ContainsFunc(targets, func(other target) bool { return other != t && !f.better(values, r[cell{other, f}], 1) }) {
		text = "**" + text + "**"
	}
	text += fmt.Sprintf(" (%s to %s)", number(slices.Min(values)), number(slices.Max(values)))
	half := len(values) / 2
	if half > 0 && !slices.Contains(newFigures, f) && f.better(values[len(values)-half:], values[:half], 1.1) {
		text += ", still improving"
	}
	return text
}

// better reports whether each value of a is better than each value of b, by more than factor.
func (f figure) better(a, b []float64, factor float64) bool {
	if !f.isRate {
		a, b = b, a
	}
	return slices.Min(a) > factor*slices.Max(b)
}

// number formats a positive value: with two significant digits below 10, and otherwise as an integer with commas.
func number(v float64) string {
	if v < 10 {
		return strconv.FormatFloat(v, 'f', 1-int(math.Floor(math.Log10(v))), 64)
	}
	text := strconv.FormatFloat(v, 'f', 0, 64)
	for i := len(text) - 3; i > 0; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return text
}
