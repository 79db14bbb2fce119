package log

import (
	"sync/atomic"

	"github.com/oncelog/oncelog/log/vfs"
)

// A log keeps files that were read open for the next reader. These are the bounds on such idle files.
const (
	maxIdlePerLog     = 8
	maxIdlePerProcess = 2500
	idleShareOfLimit  = 32 // at most one in this many of the files that the process may open is idle
)

// An idleBudget counts the idle files of several logs. A log that exceeds it closes files of its own, so logs share no lock.
type idleBudget struct {
	limit int64
	used  atomic.Int64
}

// processIdleFiles is the budget of all logs in this process.
var processIdleFiles = &idleBudget{limit: idleLimit(openFileLimit())}

// idleLimit returns how many files may be idle in a process that may open fileLimit files.
func idleLimit(fileLimit uint64) int64 {
	return int64(min(fileLimit/idleShareOfLimit, maxIdlePerProcess))
}

// evictLocked unregisters the least recently used idle files until at most keep remain and the budget holds, and
// returns them for the caller to close. It counts the remaining ones against the budget until its next call.
func (h *handles) evictLocked(keep int64) (out []vfs.File) {
	for {
		var oldest *handle
		idle := int64(0)
		for _, f := range h.files {
			if f.users > 0 {
				continue
			}
			idle++
			if oldest == nil || f.used < oldest.used {
				oldest = f
			}
		}
		used := h.budget.used.Add(idle - h.idle)
		h.idle = idle
		if idle == 0 || idle <= keep && used <= h.budget.limit {
			return out
		}
		delete(h.files, oldest.name)
		out = append(out, oldest.File)
	}
}

// closeIdle closes all files that are not in use.
func (h *handles) closeIdle() {
	h.mu.Lock()
	idle := h.evictLocked(0)
	h.mu.Unlock()
	h.report(closeAll(idle))
}
