//go:build unix

// Command patterns runs oncelog try on the programs of examples/patterns, and writes their part of docs/results/frameworks.md. It
// fails if a verdict is not the true one. run.sh installs the Python packages for it.
//
// Each true verdict is stored as soon as it is known, so an interrupted run continues where it was.
//
//	patterns.go  the programs, how they are tried, and their true verdicts
//	judge.go     runs oncelog try, and reads its result
//	servers.go   starts PostgreSQL and Redis
//	page.go      writes the page
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
)

func main() {
	root := flag.String("root", "..", "the directory of the repository")
	oncelog := flag.String("oncelog", "../bin/oncelog", "the program that judges")
	only := flag.String("only", "", "judge these anew, and no others: names separated by commas, or all")
	jobs := flag.Int("jobs", 3, "how many programs to judge concurrently")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	err := run(ctx, *root, *oncelog, *only, max(*jobs, 1))
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "patterns:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, root, oncelog, only string, jobs int) error {
	j, err := newJudge(root, oncelog)
	if err != nil {
		return err
	}
	stored, err := readVerdicts(j.root)
	if err != nil {
		return err
	}
	chosen := patterns
	if only != "" {
		if chosen, err = named(only); err != nil {
			return err
		}
		for _, p := range chosen {
			delete(stored, p.Name)
		}
	}
	if tasks := stored.missing(chosen); len(tasks) > 0 {
		if j.postgres, err = startPostgres(ctx); err != nil {
			return err
		}
		err = errors.Join(j.judgeAll(ctx, tasks, jobs, stored), j.postgres.stop())
	}
	return errors.Join(err, stored.write(j.root), writePage(j.root, stored))
}

// named returns the patterns (example programs) with the given comma-separated names, or all for "all". An unknown name
// is an error.
func named(names string) (found []pattern, err error) {
	if names == "all" {
		return patterns, nil
	}
	for name := range strings.SplitSeq(names, ",") {
		at := slices.IndexFunc(patterns, func(p pattern) bool { return p.Name == name })
		if at < 0 {
			return nil, fmt.Errorf("there is no pattern %q; tools/patterns/patterns.go lists them", name)
		}
		found = append(found, patterns[at])
	}
	return found, nil
}

// judgeAll runs oncelog try for each task, at most jobs concurrently. It adds each verdict that matches the program's
// expected guarantee to stored and saves the file; the others are returned as errors.
func (j *judge) judgeAll(ctx context.Context, tasks []task, jobs int, stored verdicts) error {
	var mu sync.Mutex // guards stored and failed
	var failed []error
	var running sync.WaitGroup
	semaphore := make(chan struct{}, jobs)
	for _, t := range tasks {
		semaphore <- struct{}{}
		if ctx.Err() != nil {
			break
		}
		running.Go(func() {
			defer func() { <-semaphore }()
			dir := filepath.Join(j.root, "out", "patterns", fmt.Sprintf("%s-%d", t.Name, t.seed))
			v, err := j.try(ctx, t, dir)
			mu.Lock()
			defer mu.Unlock()
			switch {
			case ctx.Err() != nil:
			case err != nil:
				fmt.Printf("%s, seed %d: %v\n", t.Name, t.seed, err)
				failed = append(failed, fmt.Errorf("%s did not get its true verdict; its runs are in %s", t.Name, dir))
			default:
				fmt.Printf("%s, seed %d: %s after %d runs in %d s\n", t.Name, t.seed, v.Verdict, v.Runs, v.Seconds)
				stored[t.Name] = append(stored[t.Name], v)
				failed = append(failed, stored.write(j.root))
			}
		})
	}
	running.Wait()
	return errors.Join(append(failed, context.Cause(ctx))...)
}

// verdicts is the content of examples/patterns/verdicts.json: for each pattern's name, a verdict for each seed.
type verdicts map[string][]verdict

func verdictsFile(root string) string {
	return filepath.Join(root, "examples", "patterns", "verdicts.json")
}

func readVerdicts(root string) (verdicts, error) {
	all := verdicts{}
	text, err := os.ReadFile(verdictsFile(root))
	if errors.Is(err, fs.ErrNotExist) {
		return all, nil
	}
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(text, &all); err != nil {
		return nil, fmt.Errorf("%s: %w", verdictsFile(root), err)
	}
	return all, nil
}

func (all verdicts) write(root string) error {
	for _, list := range all {
		slices.SortFunc(list, func(a, b verdict) int { return a.Seed - b.Seed })
	}
	text, err := json.MarshalIndent(all, "", "  ")
	if err != nil {
		return err
	}
	return os.WriteFile(verdictsFile(root), append(text, '\n'), 0o644)
}

// missing returns a task for each invocation of oncelog try that the chosen programs still lack, ordered by seed: seed
// 1 for all, and up to safeSeeds for those that should be effectively once.
func (all verdicts) missing(chosen []pattern) (tasks []task) {
	for seed := 1; seed <= safeSeeds; seed++ {
		for _, p := range chosen {
			judged := slices.ContainsFunc(all[p.Name], func(v verdict) bool { return v.Seed == seed })
			if !judged && (seed == 1 || p.truth == effectivelyOnce) {
				tasks = append(tasks, task{pattern: p, seed: seed})
			}
		}
	}
	return tasks
}
