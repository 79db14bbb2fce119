package bench

import (
	"syscall"
	"time"
)

// preciseSleep sleeps for d with the nanosleep system call. Go's timers wait in epoll, and fire up to a millisecond
// late if nothing else wakes the process. A signal may end the sleep early, in which case a record is sent early.
func preciseSleep(d time.Duration) {
	spec := syscall.NsecToTimespec(int64(d))
	_ = syscall.Nanosleep(&spec, nil)
}
