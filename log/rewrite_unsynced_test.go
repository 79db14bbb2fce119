package log

import (
	"fmt"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/oncelog/oncelog/log/vfs"
)

// Whichever single sync of a scripted workload fails, the log reopens with all its entries, in the same process or
// after a kill. What it syncs afterward survives a power failure, although the bytes whose sync failed never reached
// the disk.
func TestEverySyncFailsOnce(t *testing.T) {
	n := 0
	for ; ; n++ {
		if testing.Short() && n%5 > 0 {
			continue // the race detector is slow
		}
		mem := newDisk()
		faulty := vfs.NewErr(mem)
		r := &crashRun{fs: mem, over: faulty, cfg: crashConfig, now: compactionTime}
		faulty.SetRules(vfs.Rule{Op: vfs.OpSync, After: n, Times: 1, Error: vfs.EIO})
		step, err := r.untilFailure()
		if err == nil {
			break
		}
		t.Run(fmt.Sprintf("sync %d in %s", n, step), func(t *testing.T) { r.afterFailedSync(t, step, vfs.Modes[n%len(vfs.Modes)]) })
		if t.Failed() {
			return
		}
	}
	if n < 50 {
		t.Errorf("the workload has only %d syncs", n)
	}
}

// untilFailure opens the log, runs the scripted workload and closes the log. It stops at the first step that fails, and
// returns that step's name and error, or "close" and nil if none does.
func (r *crashRun) untilFailure() (step string, err error) {
	if err := r.open(); err != nil {
		return "open", err
	}
	for _, s := range crashWorkload() {
		if err := s.run(r); err != nil {
			return s.name, err
		}
		r.log.tasks.Wait()
	}
	return "close", r.log.Close()
}

// afterFailedSync checks that a log whose sync failed in the named workload step loses no entries: when it is reopened,
// at a crash during that recovery, or at a power failure after a further append and sync. mode is the kind of crash.
func (r *crashRun) afterFailedSync(t *testing.T, step string, mode vfs.CrashMode) {
	var had []string
	if r.log != nil && step != "close" && step != "reopen" && step != "truncate" {
		had = contents(t, r.log)
	}
	if mode == vfs.Killed {
		r.fs.Crash(vfs.Killed, 1)
	}
	if r.log != nil {
		_ = r.log.Close() // it returns the earlier failure, or that the process was killed
	}
	left := leftBy(t, r.fs, vfs.Lost)
	var moments []*vfs.Mem
	r.fs.Film(1, func(shoot func() *vfs.Mem) { moments = append(moments, shoot()) })
	if err := r.open(); err != nil {
		t.Fatalf("open after a sync that failed: %v", err)
	}
	r.fs.Film(0, nil)
	now := contents(t, r.log)
	wantAtLeast(t, "after a sync that failed", now, had)
	if step == "truncate" {
		left = left[:min(len(left), len(now))]
	}
	for i, moment := range moments {
		wantAtLeast(t, fmt.Sprintf("killed at change %d of the recovery", i), leftBy(t, moment, vfs.Killed), had)
		wantAtLeast(t, fmt.Sprintf("power cut at change %d of the recovery", i), leftBy(t, moment, vfs.Modes[1+i%4]), left)
	}
	checkUsable(t, r.log)
	if err := r.log.Sync(); err != nil {
		t.Fatal(err)
	}
	want := contents(t, r.log)
	if mode == vfs.Killed {
		mode = vfs.Lost
	}
	r.fs.Crash(mode, 2)
	_ = r.log.Close() // the power was cut
	if err := r.open(); err != nil {
		t.Fatalf("open after a power cut: %v", err)
	}
	if diff := cmp.Diff(want, contents(t, r.log)); diff != "" {
		t.Errorf("entries after a power cut (-synced +left):\n%s", diff)
	}
	if err := r.log.Close(); err != nil {
		t.Error(err)
	}
}

// leftBy returns the entries that a log holds after a crash on the given snapshot of the disk.
func leftBy(t *testing.T, moment *vfs.Mem, mode vfs.CrashMode) []string {
	t.Helper()
	r := &crashRun{fs: moment.Clone(), cfg: crashConfig, now: compactionTime}
	r.fs.Crash(mode, 3)
	if err := r.open(); err != nil {
		t.Fatalf("open after crash %d: %v", mode, err)
	}
	left := contents(t, r.log)
	if err := r.log.Close(); err != nil {
		t.Error(err)
	}
	return left
}

func wantAtLeast(t *testing.T, when string, got, want []string) {
	t.Helper()
	if len(got) < len(want) || !slices.Equal(got[:len(want)], want) {
		t.Fatalf("entries %s (-before +after):\n%s", when, cmp.Diff(want, got))
	}
}
