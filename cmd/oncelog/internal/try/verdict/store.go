package verdict

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/internal/lazy"
	"github.com/oncelog/oncelog/internal/textfile"
)

// Folder is the directory in which tries are stored, relative to oncelog's working directory.
const Folder = ".oncelog/try"

// MaxStore limits the size of the store in bytes. The oldest tries are removed first.
const MaxStore = 200 << 20

// DirMode keeps other users out of the directories of a store, which contain records and commands.
const DirMode = 0o700

// A Store is a directory with a subdirectory for each try, named by its start time:
//
//	20260102-150405/
//	    result.json     the Result
//	    0/              the run without failures
//	    17/             run 17; again/ is the run that was repeated last
//	        stdout.txt  what the program printed, over all its starts
//	        stderr.txt
//	        story.jsonl a Line each: what the program and the brokers did
//	        events.jsonl the brokers' events, as oncelog why reads them
//	        snapshot.json.gz what the brokers held in the end, if something was lost or doubled
//	        observation.json.gz the input, the story and the results from which the run was judged
//	        run.html     the run on the console's page, once it was shown
//
// The directory of a run has its files even if the run could not be judged.
type Store struct{ Dir string }

// Files of a run.
const (
	ResultFile = "result.json"
	StdoutFile = "stdout.txt"
	StderrFile = "stderr.txt"
	StoryFile  = "story.jsonl"
	EventsFile = "events.jsonl"

	SnapshotFile = "snapshot.json.gz" // exists for runs that broke a guarantee
	// ObservationFile exists for runs that were judged, unless their input is large.
	ObservationFile = "observation.json.gz"

	AgainFolder = "again" // contains the files of the run that was repeated last
)

// ErrNoTry is returned if the store does not have the requested try, or has none at all.
var ErrNoTry = errors.New("no such try")

// Create creates the directory for a new try (one invocation of oncelog try) and returns its name, which is derived from now.
func (s Store) Create(now time.Time) (name string, err error) {
	if err := os.MkdirAll(s.Dir, DirMode); err != nil {
		return "", fmt.Errorf("keep the runs: %w", err)
	}
	ignore := filepath.Join(s.Dir, ".gitignore") // The store is not part of the user's project.
	if _, err := os.Lstat(ignore); errors.Is(err, fs.ErrNotExist) {
		if err := os.WriteFile(ignore, []byte("*\n"), 0o644); err != nil {
			return "", err
		}
	}
	base := now.Format("20060102-150405")
	for i := 1; ; i++ {
		if name = base; i > 1 {
			name = fmt.Sprintf("%s-%d", base, i)
		}
		err := os.Mkdir(filepath.Join(s.Dir, name), DirMode)
		if !errors.Is(err, fs.ErrExist) {
			return name, err
		}
	}
}

// RunFolder returns the path of the directory that contains the files of a run.
func (s Store) RunFolder(try string, run int) string {
	return filepath.Join(s.Dir, try, strconv.Itoa(run))
}

// Save atomically writes r as JSON to the result file in the store's subdirectory r.Try.
func (s Store) Save(r *Result) error {
	text, err := json.MarshalIndent(r, "", " ")
	if err != nil {
		return err
	}
	file := filepath.Join(s.Dir, r.Try, ResultFile)
	if err := os.WriteFile(file+".new", append(text, '\n'), 0o644); err != nil {
		return err
	}
	return os.Rename(file+".new", file)
}

// Load reads the stored result of the named try (one invocation of oncelog try), or of the newest if try is "". The
// error wraps ErrNoTry if there is none.
func (s Store) Load(try string) (*Result, error) {
	if try == "" {
		names, err := s.names()
		if err != nil {
			return nil, err
		}
		if len(names) == 0 {
			return nil, fmt.Errorf("%w: nothing was tried in this directory yet; begin with oncelog try --input TOPIC -- PROGRAM", ErrNoTry)
		}
		try = names[len(names)-1]
	}
	if !filepath.IsLocal(try) || filepath.Base(try) != try {
		return nil, fmt.Errorf("%w: %q; oncelog try list shows them", ErrNoTry, try)
	}
	file, err := os.Open(filepath.Join(s.Dir, try, ResultFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w: %q; oncelog try list shows them", ErrNoTry, try)
	}
	if err != nil {
		return nil, err
	}
	defer file.Close()
	r := new(Result)
	if err := textfile.DecodeDocument(file, MaxStore, r); err != nil {
		return nil, fmt.Errorf("%s: %w", file.Name(), err)
	}
	r.Try = try
	return r, nil
}

// CheckFormat returns an error if the stored try r lacks what it takes to show or repeat its runs:
// its verdict lists no hazards, a kind of failure is unknown, or a write does not name its command.
func (r *Result) CheckFormat() error {
	lacksHazards := len(r.Effects) > 0 && len(r.UncheckedHazards) == 0 // some apply to every program
	hasUnknownFailure := slices.ContainsFunc(r.Tried, func(one Run) bool {
		f := one.Failure
		_, err := plan.KindOf(f.Act)
		return err != nil && f.Act != plan.Nothing || f.Step.IsWrite() && f.Step.Target == ""
	})
	if lacksHazards || hasUnknownFailure {
		return fmt.Errorf("another version of oncelog has saved the try %s, in a form that this one cannot use: run the try again", r.Try)
	}
	return nil
}

// NewestWithRun returns the newest stored result that has a run with this number, or nil if none has.
func (s Store) NewestWithRun(run int) (*Result, error) {
	names, err := s.names()
	if err != nil {
		return nil, err
	}
	for _, name := range slices.Backward(names) {
		r, err := s.Load(name)
		if err != nil {
			return nil, err
		}
		if run <= r.LastRun() {
			return r, nil
		}
	}
	return nil, nil
}

// LastRun returns the number of the last run, or 0 if there is only the baseline run.
func (r *Result) LastRun() int {
	last := len(r.Tried)
	for _, bad := range r.BadRuns() {
		last = max(last, bad.Run)
	}
	if r.DuplicateEvent != nil {
		last = max(last, r.DuplicateEvent.N)
	}
	return last
}

// Performed returns the number of runs that took place after the baseline run.
func (r *Result) Performed() int {
	n := r.LastRun()
	for i := range r.Tried {
		if one := &r.Tried[i]; one.Outcome == Untried && one.Seconds == 0 {
			n--
		}
	}
	return n
}

// Story reads the stored log of a run's requests and process events.
func (s Store) Story(try string, run int) (lines []story.Line, err error) {
	return ReadStory(s.RunFolder(try, run))
}

// ReadStory returns the story in the directory of a run.
func ReadStory(dir string) ([]story.Line, error) {
	return ReadLines[story.Line](filepath.Join(dir, StoryFile))
}

// WriteLines creates the file name and writes each element of all as one line of JSON.
func WriteLines[T any](name string, all []T) error {
	f, err := os.Create(name)
	if err != nil {
		return err
	}
	lines := json.NewEncoder(f)
	lines.SetEscapeHTML(false)
	for i := range all {
		if err := lines.Encode(&all[i]); err != nil {
			return errors.Join(err, f.Close())
		}
	}
	return f.Close()
}

// ReadLines decodes the file name, which has one JSON value per line.
func ReadLines[T any](name string) (all []T, err error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	lines := json.NewDecoder(f)
	for lines.More() {
		var one T
		if err := lines.Decode(&one); err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		all = append(all, one)
	}
	return all, nil
}

// List reads all stored results, the newest first. It skips unreadable ones and returns their errors joined.
func (s Store) List() (all []*Result, err error) {
	names, err := s.names()
	for _, name := range slices.Backward(names) {
		r, failed := s.Load(name)
		if failed != nil {
			err = errors.Join(err, failed)
			continue
		}
		all = append(all, r)
	}
	return all, err
}

// names returns the names of the store's subdirectories that contain a result, the oldest first.
func (s Store) names() (names []string, err error) {
	entries, err := os.ReadDir(s.Dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries { // sorted by name, which is by time
		if _, err := os.Stat(filepath.Join(s.Dir, e.Name(), ResultFile)); err == nil {
			names = append(names, e.Name())
		}
	}
	return names, err
}

// ownName matches the names that Create gives.
var ownName = lazy.Regexp(`^\d{8}-\d{6}(-\d+)?$`)

// Trim removes the store's oldest subdirectories, one for each invocation of oncelog try, until it takes at most limit
// bytes. The newest is always kept, and so is a directory to which the user has given another name.
func (s Store) Trim(limit int64) error {
	entries, err := os.ReadDir(s.Dir)
	if err != nil {
		return err
	}
	left := limit
	entries = slices.DeleteFunc(entries, func(e fs.DirEntry) bool { return !e.IsDir() || !ownName().MatchString(e.Name()) })
	for i, e := range slices.Backward(entries) {
		dir := filepath.Join(s.Dir, e.Name())
		size, err := sizeOf(dir)
		if err != nil {
			return err
		}
		if left -= size; left >= 0 || i == len(entries)-1 {
			continue
		}
		if err := os.RemoveAll(dir); err != nil {
			return fmt.Errorf("remove old runs: %w", err)
		}
	}
	return nil
}

func sizeOf(dir string) (size int64, err error) {
	err = filepath.WalkDir(dir, func(_ string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		info, err := d.Info()
		if err == nil {
			size += info.Size()
		}
		return err
	})
	return size, err
}
