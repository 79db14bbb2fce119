package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/oncelog/oncelog/tools/internal/tryexit"
	"github.com/oncelog/oncelog/tools/try/conditions"
)

// output is the topic that all programs write to.
const output = "receipts"

// tryLimit is the time after which a try is dropped. judged.summary states it.
const tryLimit = 10 * time.Minute

// A judge runs oncelog try, and stores its verdicts.
type judge struct {
	root, oncelog string
	commit        string        // from which oncelog was built
	limit         time.Duration // of one try
}

// judge tries a program ("default" or "safe") that is built in dir, and replaces its verdicts. If the try misses a harm
// that the earlier verdicts had, another one follows with a second seed. After an error, the stored verdicts stay.
func (j *judge) judge(ctx context.Context, f *framework, dir, program string) error {
	earlier := f.together(program).failures
	var found []verdict
	for seed := 1; seed <= 2; seed++ {
		if err := waitUntilQuiet(ctx); err != nil {
			return err
		}
		v, err := j.try(ctx, f, dir, program, seed)
		if err != nil {
			return fmt.Errorf("%s, seed %d: %w", program, seed, err)
		}
		v.Program, v.Seed, v.Commit = program, seed, j.commit
		found = append(found, v)
		if err := f.replace(program, found...); err != nil {
			return err
		}
		fmt.Printf("%s, %s, seed %d: %s after %d runs in %d s\n", f.Folder, program, seed, f.together(program).summary(), v.Runs, v.Seconds)
		if err := writePage(j.root); err != nil || v.Dropped || !v.misses(earlier) {
			return err
		}
	}
	return nil
}

// misses reports whether v lacks a kind of harm that earlier has.
func (v verdict) misses(earlier verdict) bool {
	return v.Lost == "" && earlier.Lost != "" || v.Doubled == "" && earlier.Doubled != "" ||
		v.Stops == "" && earlier.Stops != "" || v.Differs == "" && earlier.Differs != ""
}

// try runs oncelog try with its default plan on a program, and returns which injected failures, if any, harmed the
// program's output.
func (j *judge) try(ctx context.Context, f *framework, dir, program string, seed int) (verdict, error) {
	within, cancel := context.WithTimeout(ctx, j.limit)
	defer cancel()
	args := slices.Concat([]string{"try", "-o", "json", "--input", "orders", "--seed", fmt.Sprint(seed)}, f.Flags)
	line := withJavaOption(f.line(program), "-XX:SharedArchiveFile="+archiveOf(program))
	cmd := exec.CommandContext(within, j.oncelog, append(args, "--", "sh", "-c", "exec "+line)...)
	cmd.Dir = dir
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) } // so that it stops the program under test
	cmd.WaitDelay = time.Minute
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	switch err = tryexit.Check(out, err); {
	case ctx.Err() != nil:
		return verdict{}, context.Cause(ctx)
	case err != nil && within.Err() != nil:
		return verdict{Dropped: true, Seconds: int(j.limit.Seconds())}, nil
	case err != nil:
		return verdict{}, fmt.Errorf("%w: %s", err, strings.TrimSpace(stderr.String()))
	}
	return readVerdict(out)
}

// readVerdict parses the JSON output of oncelog try and returns which injected failures, if any, harmed the output
// topic. It fails if the program wrote nothing to that topic.
func readVerdict(result []byte) (v verdict, err error) {
	var r struct {
		Seconds                float64
		Runs, Planned, Untried int
		Effects                []struct {
			Name       string
			LostRun    int `json:"lost_run"`
			DoubledRun int `json:"doubled_run"`
			StopsRun   int `json:"stops_run"`
			DiffersRun int `json:"differs_run"`

			Missing []struct{ ID, What string } `json:"missing_evidence"`
		}
		Tried []struct{ What string }
	}
	if err := json.Unmarshal(result, &r); err != nil {
		return v, err
	}
	for i, e := range r.Effects {
		if e.Name != output {
			continue
		}
		for _, m := range e.Missing {
			if m.ID != "shortened" {
				return v, fmt.Errorf("oncelog try cannot tell the guarantee: %s", m.What)
			}
		}
		v = verdict{Runs: r.Runs, Planned: r.Planned, Untried: r.Untried, Seconds: int(r.Seconds)}
		for failure, run := range map[*string]int{&v.Lost: e.LostRun, &v.Doubled: e.DoubledRun, &v.Stops: e.StopsRun, &v.Differs: e.DiffersRun} {
			if run > 0 {
				*failure = r.Tried[run-1].What
			}
		}
		v.Conditions, err = conditions.Read(result, i)
		return v, err
	}
	return v, fmt.Errorf("the program wrote nothing to %s", output)
}

const (
	quiet        = 0.25 // fraction of one processor that other programs may use
	sampleTime   = 3 * time.Second
	quietTimeout = 10 * time.Minute
)

// waitUntilQuiet blocks until other programs leave the processors idle, and fails after ten minutes; -now skips the
// wait. On a busy machine, more runs time out.
func waitUntilQuiet(ctx context.Context) error {
	if *now {
		return nil
	}
	for until := time.Now().Add(quietTimeout); time.Now().Before(until); {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		before, err := busyTime()
		if err != nil {
			return err
		}
		time.Sleep(sampleTime)
		after, err := busyTime()
		if err != nil {
			return err
		}
		if (after - before).Seconds() < quiet*sampleTime.Seconds() {
			return nil
		}
	}
	return errors.New("other programs keep this machine busy")
}

// busyTime returns the total user and system CPU time since boot, from /proc/stat. Low-priority processes do not count,
// because they yield the processor.
func busyTime() (time.Duration, error) {
	stat, err := os.ReadFile("/proc/stat")
	if err != nil {
		return 0, fmt.Errorf("the programs are judged on Linux: %w", err)
	}
	var user, nice, system int64 // in hundredths of a second
	if _, err := fmt.Sscanf(string(stat), "cpu %d %d %d", &user, &nice, &system); err != nil {
		return 0, fmt.Errorf("/proc/stat: %w", err)
	}
	return time.Duration(user+system) * time.Second / 100, nil
}

// judgingCommit returns the short hash of the newest commit that changed oncelog's source, from which bin/oncelog must
// have been built. It fails if that source has uncommitted changes.
func judgingCommit(root string) (string, error) {
	program := []string{"--", "*.go", "go.mod", ":!tools", ":!examples"}
	changed, err := git(root, append([]string{"status", "--porcelain"}, program...)...)
	if err != nil {
		return "", err
	}
	if changed != "" {
		return "", fmt.Errorf("commit these first, as each verdict names the commit that judged it:\n%s", changed)
	}
	return git(root, append([]string{"log", "-1", "--abbrev=7", "--format=%h"}, program...)...)
}

func git(root string, args ...string) (string, error) {
	out, err := exec.Command("git", append([]string{"-C", root}, args...)...).Output()
	if err != nil {
		return "", fmt.Errorf("git %s: %w", args[0], err)
	}
	return strings.TrimSpace(string(out)), nil
}
