package conformance

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/oncelog/oncelog/internal/wire"
)

// The files in the trace directory of a case that differs.
const (
	WireFile     = "wire.jsonl"    // each request and response, decoded, one per line
	TimelineFile = "timeline.html" // the same as a page
	caseFile     = "case.json"     // the result, the seed and how to run it again
)

// A caseRecord is the content of caseFile.
type caseRecord struct {
	Result
	Suite   string `json:"suite"`
	Program string `json:"program,omitempty"`
	Run     string `json:"run"`
	Seed    uint64 `json:"seed"`
	Target  Target `json:"target"`
	Rerun   string `json:"rerun"`
}

// writeTrace writes a directory for debugging a case with failed checks, with the recorded traffic, an HTML timeline
// and the result, and stores its path in r.Trace.
func (s *suite) writeTrace(r *Result, recorder *wire.Recorder) error {
	dir, err := newTraceDir(filepath.Join(s.config.Traces, s.run), strings.ReplaceAll(r.ID, "/", "-"))
	if err != nil {
		return err
	}
	r.Trace = dir
	k := caseRecord{
		Result: *r, Suite: Version, Program: s.config.Program, Run: s.run, Seed: s.config.Seed,
		Target: s.cluster.Load().target(s.config.Brokers), Rerun: r.Rerun(s.config.Brokers),
	}
	facts := []wire.Fact{
		{Name: "verdict", Value: string(r.Verdict)}, {Name: "comes from", Value: r.Requirement + "; " + string(r.Level)},
		{Name: "seed", Value: fmt.Sprint(k.Seed)}, {Name: "rerun", Value: k.Rerun},
	}
	for _, c := range r.Checks {
		if !c.OK {
			facts = append(facts, wire.Fact{Name: c.What, Value: "expected " + c.Want + ", actual " + c.Got})
		}
	}
	return errors.Join(
		writeFile(dir, WireFile, recorder.WriteLines),
		writeFile(dir, TimelineFile, func(w io.Writer) error { return recorder.Timeline(w, r.ID+" "+r.Title, facts) }),
		writeFile(dir, caseFile, func(w io.Writer) error { return writeJSON(w, k) }),
	)
}

// newTraceDir creates a new directory in parent and returns its path. If name exists, as for a repeated case, it tries
// name-2, name-3 and so on.
func newTraceDir(parent, name string) (string, error) {
	if err := os.MkdirAll(parent, 0o755); err != nil {
		return "", err
	}
	dir := filepath.Join(parent, name)
	err := os.Mkdir(dir, 0o755)
	for n := 2; errors.Is(err, os.ErrExist); n++ {
		dir = filepath.Join(parent, fmt.Sprintf("%s-%d", name, n))
		err = os.Mkdir(dir, 0o755)
	}
	return dir, err
}

func writeFile(dir, name string, write func(io.Writer) error) error {
	file, err := os.Create(filepath.Join(dir, name))
	if err != nil {
		return err
	}
	return errors.Join(write(file), file.Close())
}
