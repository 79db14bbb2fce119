// Memory runs workloads against brokers in containers that have a memory limit and no swap. A workload passes if its clients
// get all their records, and the kernel kills no process. tools/containers/run starts it, with the command that runs CatchUp.java
// as its arguments.
//
//   - workloads.go lists the workloads. consumers.go, compaction.go and problems.go have the longer ones.
//   - records.go writes the records that they share, and checks what a consumer reads.
//   - trial.go starts the brokers of a workload, container.go runs and judges one container, and cgroup.go reads its memory.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"time"
)

var (
	image   = flag.String("image", "", "the image to check")
	limits  = flag.String("limits", "64 256", "the memory limits in MB")
	only    = flag.String("only", "", "a regular expression that selects workloads by names such as consumers/64")
	timeout = flag.Duration("timeout", 3*time.Minute, "the time for each workload")
	logs    = flag.String("logs", "out/containers", "the directory for the brokers' logs")
)

func main() {
	flag.Parse()
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "memory:", err)
		os.Exit(1)
	}
}

func run() error {
	trials, err := selectTrials(*limits, *only)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(*logs, 0o755); err != nil {
		return err
	}
	version, err := docker("info", "--format", "{{.CgroupVersion}}")
	if err != nil {
		return err
	}
	fmt.Printf("cgroup version %s; a peak is the largest anonymous memory of a container, read every %v\n", version, sampleInterval)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	failed := 0
	for _, t := range trials {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		began := time.Now()
		result, err := t.run(ctx)
		verdict := "ok"
		if err != nil {
			verdict, result = "FAIL", strings.ReplaceAll(err.Error(), "\n", "; ")
			failed++
		}
		fmt.Printf("%-4s %-18s peak %11s MB %4.0f s  %s\n", verdict, t.name(), t.peaks(), time.Since(began).Seconds(), result)
	}
	if failed > 0 {
		return fmt.Errorf("%d of %d workloads failed; the brokers' logs are in %s", failed, len(trials), *logs)
	}
	return nil
}

// selectTrials returns each workload at each of the limits, if the regular expression only matches its name.
func selectTrials(limits, only string) (trials []*trial, err error) {
	selects, err := regexp.Compile(only)
	if err != nil {
		return nil, fmt.Errorf("-only: %w", err)
	}
	for text := range strings.FieldsSeq(limits) {
		limit, err := strconv.Atoi(text)
		if err != nil || limit < 1 {
			return nil, fmt.Errorf("-limits: %q must be a number of MB", text)
		}
		for _, w := range workloads {
			if t := (&trial{workload: w, limit: limit}); selects.MatchString(t.name()) {
				trials = append(trials, t)
			}
		}
	}
	if len(trials) == 0 {
		return nil, errors.New("-only and -limits must select a workload, such as consumers/64")
	}
	return trials, nil
}
