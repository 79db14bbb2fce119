package tempdir

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/oncelog/oncelog/internal/sleep"
)

const (
	// canary is an empty file that is older than all data and is never read or locked, so a cleaner takes it first.
	canary        = "dev.canary"
	watchInterval = time.Second
)

// Watch calls cleaned, once and from another goroutine, if another program deletes the old files of the new directory dir
// before stop is called. A broker cannot notice that: its open files keep working, and after a kill the directory looks new.
func Watch(dir string, cleaned func()) (stop func(), err error) {
	path := filepath.Join(dir, canary)
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	var watching sync.WaitGroup
	watching.Go(func() {
		for running := true; running; {
			running = sleep.For(ctx, watchInterval)
			if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
				cleaned()
				return
			}
		}
	})
	return func() {
		cancel()
		watching.Wait()
	}, nil
}
