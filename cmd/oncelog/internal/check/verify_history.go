package check

import (
	"context"
	"errors"
	"math"
	"os"
	"runtime/debug"
	"time"

	"github.com/oncelog/oncelog/conformance/verify"
	"github.com/oncelog/oncelog/internal/memory"
	"github.com/oncelog/oncelog/internal/sleep"
)

// claimMemory returns the bytes that a history and its checks may use, and keeps the heap within them until release is called.
func claimMemory() (usable int64, release func()) {
	usable = memory.Free(os.DirFS("/")) / 5 * 4 // the rest is for gaps in the heap
	if os.Getenv("GOMEMLIMIT") != "" {
		return usable, func() {}
	}
	before := debug.SetMemoryLimit(usable)
	return usable, func() { debug.SetMemoryLimit(before) }
}

const (
	// bytesPerEvent is the memory for each event that is recorded while the clients work. The checks need about 1 KB for
	// an event, and the final logs and the readers that catch up add up to two more events.
	bytesPerEvent = 3 << 10
	// defaultEventLimit applies if the system does not report its free memory.
	defaultEventLimit = 1_000_000
)

// eventLimit returns the number of events at which a run with the given bytes of memory must end.
func eventLimit(usable int64) int {
	if usable > math.MaxInt64/2 {
		return defaultEventLimit
	}
	return int(max(usable/bytesPerEvent, 1))
}

// historyInterval is how often the new events of a run are written to the file of --history.
const historyInterval = time.Second

// streamHistory creates the named file, and writes the events of recorder to it as they are added. recorder must be empty.
// The caller must call finish, which writes the rest and closes the file. For an empty name, nothing is written.
func streamHistory(name string, recorder *verify.Recorder) (finish func() error, err error) {
	if name == "" {
		return func() error { return nil }, nil
	}
	file, err := os.Create(name)
	if err != nil {
		return nil, err
	}
	recorder.Add(verify.Event{Kind: verify.Begin})
	running, stop := context.WithCancel(context.Background())
	result := make(chan error, 1)
	go func() {
		var err error
		for written, goesOn := 0, true; goesOn && err == nil; {
			goesOn = sleep.For(running, historyInterval)
			news := recorder.History()[written:]
			written, err = written+len(news), news.Write(file)
		}
		result <- errors.Join(err, file.Close())
	}()
	return func() error {
		stop()
		return <-result
	}, nil
}

// keepHistory writes the history to a temporary file, unless --history has named one that already has it.
func (f *runFlags) keepHistory(history verify.History) error {
	if f.history != "" {
		return nil
	}
	file, err := os.CreateTemp("", "oncelog-verify-*.jsonl")
	if err != nil {
		return err
	}
	f.history = file.Name()
	return errors.Join(history.Write(file), file.Close())
}
