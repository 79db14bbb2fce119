package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"

	"github.com/oncelog/oncelog/tools/interop/internal/driver"
)

// A result counts the attempts of a cell.
type result struct {
	Kept       int    `json:"kept,omitempty"`
	Reported   int    `json:"reported,omitempty"` // those of Kept in which the library reported an error
	Partial    int    `json:"partial,omitempty"`  // those of Kept in which it committed the rest of a transaction after that error
	Broken     int    `json:"broken,omitempty"`
	Unchecked  int    `json:"unchecked,omitempty"`  // attempts without a verdict
	Unfinished bool   `json:"unfinished,omitempty"` // too many attempts had no verdict
	Example    string `json:"example,omitempty"`    // of the harm
	Error      string `json:"error,omitempty"`      // why an unfinished cell's last attempt had no verdict
}

// results maps the names of cells to their results.
type results map[string]result

// retries limits the attempts of a cell that have no verdict, and in a quick run all its attempts.
const retries = 3

// repeat calls attempt with the seeds from 1 to n. It repeats an attempt that returns an error.
func repeat(n int, quick bool, onKafka result, attempt func(seed int) (verdict, error)) (r result) {
	if quick {
		n = retries
	}
	for r.Kept+r.Broken < n && !r.Unfinished {
		switch v, err := attempt(r.Kept + r.Broken + 1); {
		case err != nil:
			r.Unchecked++
			if r.Unchecked == retries {
				r.Unfinished, r.Error = true, fmt.Sprintf("%.400s", strings.Join(strings.Fields(err.Error()), " "))
			}
		case v.harm != "":
			r.Broken++
			r.Example = cmp.Or(r.Example, v.harm)
		default:
			r.Kept++
			if v.reported {
				r.Reported++
			}
			if v.partial {
				r.Partial++
			}
		}
		if quick && r.problem(onKafka, quick) == "" {
			break
		}
	}
	return r
}

func (r result) isTick() bool { return r.Kept > 0 && r.Broken == 0 && !r.Unfinished }

func (r result) hasVerdict() bool { return r.isTick() || r.Broken > 0 }

// problem returns why the result fails the run, or "". A library may break a guarantee that it also breaks on Kafka.
func (r result) problem(onKafka result, quick bool) string {
	switch {
	case r.isTick(), quick && r.Kept > 0, r.Broken > 0 && onKafka.Broken > 0:
		return ""
	case r.Broken > 0:
		return "a guarantee was broken, and no such failure is recorded for Kafka"
	}
	return "a cell was not checked: " + r.Error
}

func (r result) count() string { return fmt.Sprint(r.Broken, " of ", r.Kept+r.Broken) }

func (r result) String() string {
	switch {
	case r.Broken > 0:
		return "BROKEN in " + r.count() + ": " + r.Example
	case r.isTick() && r.Partial > 0:
		return "kept " + ifYouAbort
	case r.isTick():
		return fmt.Sprintf("kept in %d of %[1]d, with a reported error in %d", r.Kept, r.Reported)
	}
	return "NOT CHECKED: " + r.Error
}

// An archive holds the stored results, from which the pages are written.
type archive struct {
	root           string // of the repository
	libraries      []library
	oncelog, kafka results
}

// file returns the results of Kafka or of oncelog, and their path.
func (a *archive) file(onKafka bool) (results, string) {
	dir := filepath.Join(a.root, "tools", driver.Dir, "guarantees")
	if onKafka {
		return a.kafka, filepath.Join(dir, "kafka.json")
	}
	return a.oncelog, filepath.Join(dir, "oncelog.json")
}

func load(root string) (a *archive, err error) {
	a = &archive{root: root, oncelog: results{}, kafka: results{}}
	for _, onKafka := range []bool{false, true} {
		into, path := a.file(onKafka)
		text, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		if err := json.Unmarshal(text, &into); err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
	}
	a.libraries, err = readLibraries(filepath.Join(root, "tools", driver.Dir))
	return a, err
}

// isMissing reports whether the pages lack a result of the cell on Kafka or on oncelog. Kafka must only confirm the failures.
func (a *archive) isMissing(c cell, onKafka bool) bool {
	own, other := a.oncelog[c.name()], a.kafka[c.name()]
	switch {
	case !onKafka:
		return !own.hasVerdict()
	case own.Broken > 0:
		return other.Broken == 0
	}
	return own.Partial > 0 && other.Partial == 0
}

// save replaces the results of the measured cells, and drops those of cells that no longer exist.
func (a *archive) save(measured results, onKafka bool) error {
	stored, path := a.file(onKafka)
	maps.Copy(stored, measured)
	var lines []string
	for _, plain := range cellsOf(a.libraries...) {
		cells := []cell{plain}
		if stored[plain.name()].Broken > 0 {
			cells = append(cells, plain.variants()...)
		}
		for _, c := range cells {
			if r, found := stored[c.name()]; found {
				text, _ := json.Marshal(r) // cannot fail for these types
				lines = append(lines, fmt.Sprintf("  %q: %s", c.name(), text))
			}
		}
	}
	if err := os.WriteFile(path+".new", []byte("{\n"+strings.Join(lines, ",\n")+"\n}\n"), 0o644); err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}

// writePages writes the pages from the files, of which a run on the other broker may have changed one.
func writePages(root string) error {
	a, err := load(root)
	if err != nil {
		return err
	}
	texts, err := a.pages()
	for path, text := range texts {
		err = errors.Join(err, os.WriteFile(path, []byte(text), 0o644))
	}
	return err
}
