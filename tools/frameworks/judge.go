package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/oncelog/oncelog/tools/try/conditions"
)

// output is the topic that all programs write to.
const output = "receipts"

// judge runs oncelog try with seed on the framework's default and safe example programs, and stores the verdicts,
// labeled with commit. It skips a program that already has a verdict for the seed and, for seeds above 1, one whose
// delivery guarantee has not changed.
func (f *framework) judge(root, commit string, seed int) error {
	for _, program := range []struct{ name, line string }{{"default", f.Default}, {"safe", f.Safe}} {
		if program.line == "" || f.has(program.name, seed) || seed > 1 && !f.changed(program.name) {
			continue
		}
		if f.built == "" {
			var err error
			if f.built, err = f.build(); err != nil {
				return err
			}
		}
		if err := waitUntilQuiet(); err != nil {
			return err
		}
		v, err := f.try(filepath.Join(root, "bin", "oncelog"), program.line, seed)
		if err != nil {
			return fmt.Errorf("%s, seed %d: %w", program.name, seed, err)
		}
		v.Program = program.name
		v.Commit = commit
		fmt.Printf("%s, %s, seed %d: %s after %d runs in %d s\n", f.Folder, v.Program, seed, guaranteeOf(v), v.Runs, v.Seconds)
		if err := f.add(v); err != nil {
			return err
		}
	}
	return nil
}

// changed reports whether a program ("default" or "safe") that is being tested again now has a different delivery
// guarantee than before.
func (f *framework) changed(program string) bool {
	before := framework{Verdicts: f.earlier}
	return len(f.earlier) > 0 && before.together(program).Guarantee != f.together(program).Guarantee
}

// build builds the framework's example programs in a copy of their directory in the user's cache, which is kept for the
// next run, and returns the copy's path.
func (f *framework) build() (dir string, err error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	dir = filepath.Join(cache, "oncelog", "frameworks", f.Folder)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	if out, err := exec.Command("cp", "-R", f.dir+"/.", dir).CombinedOutput(); err != nil {
		return "", fmt.Errorf("copy the directory: %w: %s", err, out)
	}
	fmt.Printf("%s: building it\n", f.Folder)
	cmd := exec.Command("sh", "-c", f.Build)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("%s: %w\n%s", f.Build, err, out)
	}
	return dir, nil
}

// try runs oncelog try with the given seed on the shell command line, and returns which injected failures, if any,
// harmed the program's output. oncelog is the path of the binary.
func (f *framework) try(oncelog, line string, seed int) (v verdict, err error) {
	args := append([]string{"try", "-o", "json", "--input", "orders", "--seed", fmt.Sprint(seed)}, f.Flags...)
	cmd := exec.Command(oncelog, append(args, "--", "sh", "-c", "exec "+line)...)
	cmd.Dir = f.built
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return v, fmt.Errorf("%w: %s", err, strings.TrimSpace(stderr.String()))
	}
	v, err = readVerdict(out)
	v.Seed = seed
	return v, err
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
func waitUntilQuiet() error {
	if *now {
		return nil
	}
	for until := time.Now().Add(quietTimeout); time.Now().Before(until); {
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
