package broker

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"time"

	"github.com/oncelog/oncelog/internal/sleep"
	"github.com/oncelog/oncelog/log/vfs"
)

// Starting a broker writes to the disk, to elect leaders and register the broker. So that a broker that was killed on a
// full disk can still start and serve its data, each run keeps a file that only reserves disk space, and the next start
// deletes it first.
const (
	reserveName = "reserve"
	reserveSize = 1 << 20
	reserveUnit = 64 << 10 // the smallest reserve that is worth a file
)

// diskFullRetry is how long the broker waits before it checks again whether a full disk has free space.
const diskFullRetry = time.Second

// releaseReserve deletes the reserve file of the previous run, to free its disk space for this start. A failure is only
// logged, because the start may not need the space.
func (b *core) releaseReserve() {
	err := b.cfg.FS.Remove(filepath.Join(b.dir, reserveName))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		b.logger.Warn("the room that was kept for this start cannot be used", "error", err)
	}
}

// keepReserve creates the reserve file that holds disk space for the next start, with a smaller size if the disk is
// almost full. A failure is only logged.
func (b *core) keepReserve() {
	name := filepath.Join(b.dir, reserveName)
	file, err := b.cfg.FS.OpenFile(name, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		b.logger.Warn("no room is kept for the next start", "error", err)
		return
	}
	size := int64(reserveSize)
	for err = file.Preallocate(0, size); vfs.IsFull(err) && size > reserveUnit; err = file.Preallocate(0, size) {
		size /= 2
	}
	if err = errors.Join(err, file.Close()); err != nil {
		b.logger.Warn("no room is kept for the next start: if the disk is still full then, the broker waits for room", "error", err)
	}
}

// retryWhileDiskFull calls step, and repeats it while it fails because the disk is full, until ctx is done. If isNew is
// set, the data directory is new and has nothing to serve, so the first error is returned.
func (b *core) retryWhileDiskFull(ctx context.Context, isNew bool, step func() error) error {
	lastWarning := time.Time{}
	for {
		err := step()
		if !vfs.IsFull(err) || isNew {
			return err
		}
		if time.Since(lastWarning) >= time.Minute {
			lastWarning = time.Now()
			b.logger.Warn("the disk is full: the broker starts as soon as there is room", "folder", b.dir, "error", err)
		}
		if !sleep.For(ctx, diskFullRetry) {
			return err
		}
	}
}
