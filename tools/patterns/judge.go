//go:build unix

package main

import (
	"bytes"
	"context"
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

// A judge runs oncelog try.
type judge struct {
	root, oncelog string
	postgres      *postgres // nil: the programs use SQLite
}

// A task is one try of a pattern.
type task struct {
	pattern
	seed int
	runs int // how many failures to try; 0: the default plan
}

// A verdict is the result of a task.
type verdict struct {
	Seed    int    `json:"seed"`
	Verdict string `json:"verdict"`
	Runs    int    `json:"runs"` // that could be judged
	Seconds int    `json:"seconds"`
	Lost    string `json:"lost,omitempty"`    // the failure that lost a record
	Doubled string `json:"doubled,omitempty"` // the failure that duplicated one
	Stops   string `json:"stops,omitempty"`   // the failure after which the program made no progress

	Conditions *conditions.Set `json:"conditions,omitempty"` // nil if the plan had no input from transactions

	soFar bool // a failure that was not tried could make it worse
}

func newJudge(root, oncelog string) (j *judge, err error) {
	j = &judge{}
	if j.root, err = filepath.Abs(root); err != nil {
		return nil, err
	}
	if j.oncelog, err = filepath.Abs(oncelog); err != nil {
		return nil, err
	}
	if _, err := os.Stat(j.oncelog); err != nil {
		return nil, fmt.Errorf("%w (make build)", err)
	}
	return j, nil
}

// try runs oncelog try on the example program of t in dir, which it empties first, and returns the verdict (the
// delivery guarantee found). It returns an error unless that is the program's expected one.
func (j *judge) try(ctx context.Context, t task, dir string) (v verdict, err error) {
	if err := errors.Join(os.RemoveAll(dir), os.MkdirAll(dir, 0o755)); err != nil {
		return v, err
	}
	env := append(os.Environ(), "ONCELOG="+j.oncelog, "PATTERNS="+filepath.Join(j.root, "examples", "patterns"),
		"TOOLS="+filepath.Join(j.root, "tools", "patterns"), "DATABASE_URL=sqlite:shop.db")
	if j.postgres != nil && t.usesDatabase() {
		env = append(env, "DATABASE_URL="+j.postgres.url+t.database(), "MAINTENANCE_URL="+j.postgres.url+"postgres")
	}
	if t.redis {
		redis, url, failed := startRedis(ctx, dir)
		if failed != nil {
			return v, failed
		}
		defer func() { err = errors.Join(err, redis.stop()) }()
		env = append(env, "REDIS_URL="+url+"/{slot}")
	}
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, "sh", "-c", t.command(j.postgres != nil))
	cmd.Dir = dir
	cmd.Env = env
	cmd.Stderr = &stderr
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) } // so that it stops the program under test
	cmd.WaitDelay = time.Minute
	out, exit := cmd.Output()
	if v, err = readVerdict(out); err != nil {
		return v, errors.Join(err, exit, errors.New(stderr.String()))
	}
	v.Seed = t.seed
	return v, t.check(v, cmd.ProcessState.ExitCode())
}

func (p *pattern) usesDatabase() bool { return p.sql || p.table != "" }

// database returns the name of the PostgreSQL database of each concurrent run.
func (t *task) database() string { return fmt.Sprintf("%s-%d-{slot}", t.Name, t.seed) }

// command returns the shell command that runs oncelog try for the task, with PostgreSQL or SQLite as its database.
func (t *task) command(postgres bool) string {
	words := []string{`exec "$ONCELOG" try -o json --expect effectively-once`, t.flags, fmt.Sprint("--seed ", t.seed)}
	if t.runs > 0 {
		words = append(words, fmt.Sprint("--runs ", t.runs))
	}
	script := `python3 "$TOOLS/sqlite.py"`
	query := script
	flag := "--own-folder"
	if postgres {
		create := `{ psql -X "$DATABASE_URL" -c "" 2>/dev/null || createdb --maintenance-db "$MAINTENANCE_URL" ` + t.database() + `; }`
		script = create + ` && psql -Xq -v ON_ERROR_STOP=1 "$DATABASE_URL"`
		query = `psql -XAt "$DATABASE_URL" -c`
		flag = "--uses DATABASE_URL"
	}
	if t.redis {
		script = `redis-cli -u "$REDIS_URL" flushdb && ` + script
		flag += " --uses REDIS_URL"
	}
	if t.usesDatabase() {
		words = append(words, flag, fmt.Sprintf(`--before '%s <"$PATTERNS/schema.sql"'`, script))
	}
	if t.table != "" {
		words = append(words, fmt.Sprintf(`--effects '%s "select * from %s order by 1"' --effects-name %[2]s`, query, t.table))
	}
	interpreter := map[string]string{".py": "python3", ".sh": "bash"}[filepath.Ext(t.File)]
	return strings.Join(append(words, "--", interpreter, `"$PATTERNS/`+t.File+`"`, t.Arg), " ")
}

// check returns an error unless v, the result of oncelog try, has the delivery guarantee expected for t, and exitCode
// agrees with --expect effectively-once.
func (t *task) check(v verdict, exitCode int) error {
	wantCode := 1
	if t.truth == effectivelyOnce {
		wantCode = 0
	}
	if t.truth == effectivelyOnce && v.soFar {
		wantCode = 4
	}
	switch {
	case v.Verdict != t.truth:
		return fmt.Errorf("the verdict is %q, but the true one is %q: %+v", v.Verdict, t.truth, v)
	case v.soFar && t.runs == 0:
		return fmt.Errorf("the verdict is only %q so far, after %d runs", v.Verdict, v.Runs)
	case exitCode != wantCode:
		return fmt.Errorf("the verdict is %q, but --expect effectively-once exited with %d", v.Verdict, exitCode)
	}
	return nil
}

// readVerdict parses what oncelog try -o json prints about a program with one output, and returns the delivery
// guarantee and the failures that show it.
func readVerdict(result []byte) (v verdict, err error) {
	var r struct {
		Seconds float64
		Runs    int
		Problem string
		Effects []struct {
			Guarantee  string
			Open       []string
			Inferred   bool
			Differs    int
			LostRun    int `json:"lost_run"`
			DoubledRun int `json:"doubled_run"`
			StopsRun   int `json:"stops_run"`
		}
		Tried []struct{ What string }
	}
	if err := json.Unmarshal(result, &r); err != nil {
		return v, fmt.Errorf("oncelog try printed no result: %w", err)
	}
	// The topics beside --effects come last. A loss there shows in the exit code.
	if len(r.Effects) == 0 || len(r.Effects) > 1 && !r.Effects[1].Inferred {
		return v, fmt.Errorf("oncelog try judged %d outputs instead of one. %s", len(r.Effects), r.Problem)
	}
	failure := func(run int) string {
		if run == 0 {
			return ""
		}
		return r.Tried[run-1].What
	}
	e := r.Effects[0]
	v = verdict{Runs: r.Runs, Seconds: int(r.Seconds), soFar: len(e.Open) > 0}
	v.Lost = failure(e.LostRun)
	v.Doubled = failure(e.DoubledRun)
	v.Stops = failure(e.StopsRun)
	var all []string // a program can both lose records and stop
	if e.Guarantee == "none" {
		all = append(all, none)
	} else if e.Guarantee != "" {
		all = append(all, strings.ReplaceAll(e.Guarantee, "-", " "))
	}
	if e.StopsRun > 0 {
		all = append(all, stops)
	}
	if e.Differs > 0 {
		all = append(all, differs)
	}
	v.Verdict = strings.Join(all, ", ")
	v.Conditions, err = conditions.Read(result, 0)
	return v, err
}
