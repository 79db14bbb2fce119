package main

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// A recording is a try in a form that can be judged again.
type recording struct {
	Result       json.RawMessage         `json:"result"`
	Observations map[int]json.RawMessage `json:"observations"` // of the deciding runs, by their number
}

// recordAll tries the named programs, or else all, in dir, and writes a recording of each to the directory out.
func (j *judge) recordAll(ctx context.Context, names []string, dir, out string, jobs int) error {
	var all []program
	for _, name := range names {
		at := slices.IndexFunc(programs, func(p program) bool { return p.name == name })
		if at < 0 {
			return fmt.Errorf("hazards.go has no program %q", name)
		}
		all = append(all, programs[at])
	}
	if len(names) == 0 {
		all = programs
	}
	failed := countFailures(all, jobs, func(p program) error {
		v, err := j.record(ctx, p, filepath.Join(dir, p.name), filepath.Join(out, p.name+".json.gz"))
		outcome := "recorded"
		if err != nil {
			outcome = err.Error()
		}
		fmt.Printf("%-24s %2d/%2d runs %4.0f s  %s\n", p.name, v.Runs, v.Planned, v.Seconds, outcome)
		return err
	})
	if failed > 0 {
		return fmt.Errorf("%d of %d programs were not recorded; the runs are in %s", failed, len(all), dir)
	}
	return nil
}

// record tries p in dir, and writes its recording to file.
func (j *judge) record(ctx context.Context, p program, dir, file string) (v verdict, err error) {
	c, err := parse(p.combination)
	if err != nil {
		return v, err
	}
	if v, err = j.try(ctx, c, dir); err != nil {
		return v, err
	}
	dir = filepath.Join(dir, ".oncelog", "try", v.Try)
	r := recording{Observations: map[int]json.RawMessage{}}
	if r.Result, err = os.ReadFile(filepath.Join(dir, "result.json")); err != nil {
		return v, err
	}
	r.Result = bytes.ReplaceAll(r.Result, []byte(j.consumer), []byte("family"))
	for _, n := range v.deciding(strings.HasPrefix(p.name, "twin-")) {
		if r.Observations[n], err = readGzip(filepath.Join(dir, strconv.Itoa(n), "observation.json.gz")); err != nil {
			return v, err
		}
	}
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	if err := errors.Join(json.NewEncoder(w).Encode(r), w.Close()); err != nil {
		return v, err
	}
	return v, os.WriteFile(file, packed.Bytes(), 0o644)
}

// deciding returns the numbers of the control run, the runs that the verdict cites, and the first run with each list of
// causes. With everyKind, it adds the first run with each kind of failure.
func (v *verdict) deciding(everyKind bool) (runs []int) {
	var cited []int
	for _, e := range v.Effects {
		cited = append(cited, e.LostRun, e.DoubledRun)
	}
	seen := map[string]bool{}
	for _, r := range v.Tried {
		kind := fmt.Sprint(r.Outcome, r.Causes)
		if everyKind {
			kind += r.Failure.Act
		}
		judged := r.Outcome == "kept" || r.Outcome == "broken"
		if judged && !r.Unfinished && (!seen[kind] || slices.Contains(cited, r.Run)) {
			runs, seen[kind] = append(runs, r.Run), true
		}
	}
	return runs
}

func readGzip(file string) ([]byte, error) {
	packed, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	r, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return nil, err
	}
	return io.ReadAll(r)
}
