package log

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oncelog/oncelog/internal/testing/sweep"
	"github.com/oncelog/oncelog/log/vfs"
)

// racedHistory returns a script that writes aborted and committed transactions over several segments of a log. The last
// one is aborted.
func racedHistory() *crashScript {
	w := &crashScript{seq: map[int64]int32{}}
	w.add("founding", Entry{Kind: KindNoop}, Entry{Kind: KindConfiguration, Data: []byte("a")})
	for n := range 3 {
		w.add("aborted", w.of(7, true, "a=aborted", "b=aborted"))
		w.fill(2)
		w.add("abort", w.marker(7, false))
		w.add("committed", w.of(8, true, fmt.Sprint("a=", n)), w.marker(8, true))
	}
	w.add("aborted", w.of(7, true, "c=aborted"))
	w.add("abort", w.marker(7, false))
	return w
}

// racedEnd is the log end offset after racedHistory.
const racedEnd = 23

// racedReaders each read once, and describe the result.
var racedReaders = map[string]func(l *Log) (string, error){
	"read committed":          func(l *Log) (string, error) { return readCommitted(l, 0, 1<<20) },
	"read one aborted batch":  func(l *Log) (string, error) { return readCommitted(l, 7, 1) },
	"read the active segment": func(l *Log) (string, error) { return readCommitted(l, racedEnd-2, 1<<20) },
	"read uncommitted": func(l *Log) (string, error) {
		b, err := l.Read(nil, 1, racedEnd, 1<<20, true)
		return fmt.Sprint(sumOf(b)), err
	},
	"list aborted": func(l *Log) (string, error) {
		list, err := l.Aborted(0, racedEnd, nil)
		return fmt.Sprint(list), err
	},
	"find a time": func(l *Log) (string, error) {
		offset, at, epoch, ok, err := l.OffsetForTime(compactionTime.UnixMilli()+8, racedEnd)
		return fmt.Sprint(offset, at, epoch, ok), err
	},
	"find the largest time": func(l *Log) (string, error) {
		offset, at, epoch, ok, err := l.MaxTimestamp(racedEnd)
		return fmt.Sprint(offset, at, epoch, ok), err
	},
}

func readCommitted(l *Log, from int64, maxBytes int) (string, error) {
	v := l.View(racedEnd)
	b, aborted, err := v.ReadCommitted(nil, nil, from, racedEnd, maxBytes, true)
	return fmt.Sprint(sumOf(b), aborted, v.StartOffset(), v.LastStableOffset(), v.HighWatermark(), v.EpochFor(v.StartOffset())), err
}

// racedChanges lists all the ways in which records leave a log. Each adds its steps to the history.
var racedChanges = map[string]func(t *testing.T, w *crashScript){
	"delete all records":  func(_ *testing.T, w *crashScript) { w.start("delete", func(*crashRun) int64 { return racedEnd }) },
	"delete some records": func(_ *testing.T, w *crashScript) { w.start("delete", func(*crashRun) int64 { return 7 }) },
	"retention": func(_ *testing.T, w *crashScript) {
		w.start("retention", func(r *crashRun) int64 {
			cfg := crashConfig
			cfg.RetentionBytes = 1000
			r.log.SetConfig(cfg)
			start, _ := r.log.RetentionStart(r.now, racedEnd)
			return start
		})
	},
	"two compactions": func(_ *testing.T, w *crashScript) {
		w.compact()
		w.fill(3)
		w.compact()
	},
	"truncate a marker and commit": func(_ *testing.T, w *crashScript) {
		w.step("truncate", func(r *crashRun) error { return r.log.TruncateSuffix(r.log.LastIndex()) })
		w.add("commit", Entry{Kind: KindNoop}, w.marker(7, true))
	},
	"truncate segments": func(_ *testing.T, w *crashScript) { w.truncate(5) },
	"install a snapshot": func(t *testing.T, w *crashScript) {
		installFrom(t, w, func(w *crashScript) { w.start("delete", func(*crashRun) int64 { return racedEnd }) })
	},
	"install a compacted snapshot": func(t *testing.T, w *crashScript) { installFrom(t, w, (*crashScript).compact) },
	"reopen":                       func(_ *testing.T, w *crashScript) { w.reopen() },
}

// installFrom adds to w a step that installs the snapshot of a leader whose log is longer than racedHistory. shorten
// adds the steps by which that leader deletes or compacts records first.
func installFrom(t *testing.T, w *crashScript, shorten func(*crashScript)) {
	history := racedHistory()
	history.fill(4)
	shorten(history)
	leader, _ := startRun(t, history.steps)
	w.step("install", func(r *crashRun) error {
		s, err := leader.log.Snapshot()
		if err == nil && s.HasFiles() {
			err = r.log.Stage(t.Context(), s, pullFrom(leader.log))
		}
		if err != nil {
			return err
		}
		return r.log.ResetTo(s)
	})
}

// startRun runs the steps on a new log, and returns the run and the fault injector of its disk. The test fails if the
// log logs a warning.
func startRun(t *testing.T, steps []crashStep) (*crashRun, *vfs.Err) {
	t.Helper()
	r := &crashRun{fs: newDisk(), cfg: crashConfig, now: compactionTime}
	faults := vfs.NewErr(r.fs)
	r.over = faults
	if err := r.open(); err != nil {
		t.Fatal(err)
	}
	var warnings bytes.Buffer
	r.log.logger = slog.New(slog.NewTextHandler(&warnings, &slog.HandlerOptions{Level: slog.LevelWarn}))
	t.Cleanup(func() {
		if err := r.log.Close(); err != nil || warnings.Len() > 0 {
			t.Errorf("close: %v; warnings: %s", err, &warnings)
		}
	})
	runSteps(t, r, steps, func() {})
	return r, faults
}

func runSteps(t *testing.T, r *crashRun, steps []crashStep, after func()) {
	for _, s := range steps {
		if err := s.run(r); err != nil {
			t.Errorf("%s: %v", s.name, err)
		}
		r.log.tasks.Wait()
		after()
	}
}

// outcomeOf returns got if err is nil, and otherwise describes err as "out of range", "closed" or "failed: " with its text.
func outcomeOf(got string, err error) string {
	switch {
	case errors.Is(err, ErrOutOfRange):
		return "out of range"
	case errors.Is(err, ErrClosed):
		return "closed"
	case err != nil:
		return "failed: " + err.Error()
	}
	return got
}

// A race is one reader against one change.
type race struct {
	read    func(*Log) (string, error)
	change  func(*testing.T, *crashScript)
	allowed []string // the reader's outcomes before and after each step of the change
}

func (c *race) start(t *testing.T) (r *crashRun, faults *vfs.Err, change []crashStep) {
	w := racedHistory()
	r, faults = startRun(t, w.steps)
	w.steps = nil
	c.change(t, w)
	return r, faults, w.steps
}

func (c *race) findAllowed(t *testing.T) {
	r, _, change := c.start(t)
	l := r.log
	if l.EndOffset() != racedEnd {
		t.Fatalf("the log ends at %d", l.EndOffset())
	}
	look := func() { c.allowed = append(c.allowed, outcomeOf(c.read(l))) }
	look()
	runSteps(t, r, change, look)
	if r.log != l {
		c.allowed = append(c.allowed, "closed")
	}
	if slices.ContainsFunc(c.allowed, func(s string) bool { return strings.HasPrefix(s, "failed") }) {
		t.Fatalf("without a race: %q", c.allowed)
	}
}

// run races a read of a log against a change of it: it delays the read (if slowReader) or the change at its nth file
// operation, and runs the other meanwhile. The test fails unless the read's outcome is in c.allowed. run reports
// whether there was an nth operation.
func (c *race) run(t *testing.T, slowReader bool, n int) (raced bool) {
	r, faults, change := c.start(t)
	l := r.log
	var got string
	slow := func() { got = outcomeOf(c.read(l)) }
	fast := func() { runSteps(t, r, change, func() {}) }
	if !slowReader {
		slow, fast = fast, slow
	}
	faults.SetRules(vfs.Rule{After: n, Times: 1, Delay: time.Second})
	done := make(chan struct{})
	go func() {
		defer close(done)
		slow()
	}()
	synctest.Wait()
	select {
	case <-done:
		faults.SetRules()
		return false
	default:
	}
	fast()
	<-done
	if !slices.Contains(c.allowed, got) {
		t.Errorf("slow reader: %v, at file operation %d: got\n%s\nwant one of\n%s", slowReader, n, got, strings.Join(c.allowed, "\n"))
	}
	return true
}

// A read that races with a deletion, compaction, truncation, snapshot installation or reopening sees the log either
// before or after that change, whichever file operation is slow. Only "read committed" is raced against every operation
// of a change, unless ONCELOG_SWEEP=full.
func TestReadersSeeOneConsistentLog(t *testing.T) {
	for reader, read := range sweep.Map("read committed", racedReaders) {
		for name, change := range sweep.Map("delete some records", racedChanges) {
			t.Run(reader+"/"+name, func(t *testing.T) {
				c := race{read: read, change: change}
				synctest.Test(t, c.findAllowed)
				races := 0
				for _, slowReader := range []bool{true, false} {
					step := 1
					if !slowReader && reader != "read committed" && !sweepAll() {
						step = 17
					}
					for n, raced := 0, true; raced && !t.Failed(); n += step {
						synctest.Test(t, func(t *testing.T) { raced = c.run(t, slowReader, n) })
						if raced {
							races++
						}
					}
				}
				if races == 0 {
					t.Errorf("the reader never met the change")
				}
			})
		}
	}
}

// If a truncation removes an abort marker after a View was taken, ReadCommitted returns none of that transaction's
// records, and lowers the view's last stable offset and high watermark.
func TestViewIsNotStableBeyondAMissingMarker(t *testing.T) {
	r, _ := startRun(t, racedHistory().steps)
	v := r.log.View(racedEnd)
	if err := r.log.TruncateSuffix(r.log.LastIndex()); err != nil {
		t.Fatal(err)
	}
	b, _, err := v.ReadCommitted(nil, nil, racedEnd-2, racedEnd, 1<<20, true)
	if len(b) > 0 || err != nil || v.LastStableOffset() != racedEnd-2 || v.HighWatermark() != racedEnd-1 {
		t.Errorf("%d bytes, %v; last stable offset %d, high watermark %d", len(b), err, v.LastStableOffset(), v.HighWatermark())
	}
}

// A view that is updated after a truncation keeps its high watermark, between an open transaction and uncommitted records.
func TestUpdatedViewKeepsItsHighWatermark(t *testing.T) {
	l := mustOpen(t, newDisk(), Config{})
	put(t, l, plain(1, 1))               // 0
	put(t, l, data(1, 0, 0, 1, 1, true)) // 1
	put(t, l, plain(1, 1))               // 2
	put(t, l, plain(1, 1))               // 3
	v := l.View(2)
	if err := l.TruncateSuffix(l.LastIndex()); err != nil {
		t.Fatal(err)
	}
	if _, err := v.Read(nil, 0, 2, 1<<20, true); err != nil {
		t.Fatal(err)
	}
	if v.LastStableOffset() != 1 || v.HighWatermark() != 2 || v.EndOffset() != 3 {
		t.Errorf("last stable offset %d, high watermark %d, log end %d; want 1, 2, 3",
			v.LastStableOffset(), v.HighWatermark(), v.EndOffset())
	}
}

func TestAbortedRefusesADeletedRange(t *testing.T) {
	r, _ := startRun(t, racedHistory().steps)
	if err := r.log.ApplyStart(racedEnd, racedEnd, r.log.LastIndex()); err != nil {
		t.Fatal(err)
	}
	if list, err := r.log.Aborted(0, racedEnd, nil); !errors.Is(err, ErrOutOfRange) {
		t.Errorf("got %v, %v; want %v", list, err, ErrOutOfRange)
	}
}

// afterOpen is a file system that calls a function between opening a file and returning it.
type afterOpen struct {
	vfs.FS
	call func()
}

func (f afterOpen) OpenFile(name string, flag int, perm fs.FileMode) (vfs.File, error) {
	defer f.call()
	return f.FS.OpenFile(name, flag, perm)
}

func TestFileThatIsRemovedWhileItIsOpenedIsNotShared(t *testing.T) {
	disk := newDisk()
	check := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	check(writeFile(disk, "data/file", []byte("old"), false))
	var h *handles
	h = newHandles(afterOpen{disk, func() { check(h.discard("data/file")) }}, check, func() {})
	file, err := h.acquire("data/file")
	check(err)
	h.release(file)
	if _, err := h.acquire("data/file"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the removed file is still open: %v", err)
	}
}
