package try

import (
	"context"
	"fmt"
	"os"
	"runtime"
	"time"
)

// A load is a sample of the machine's cumulative CPU statistics since boot. They are available only on Linux.
type load struct {
	at     time.Time
	idle   time.Duration // of all processors together
	waited time.Duration // time in which a runnable process waited for a processor
}

// tick is the unit of /proc/stat.
const tick = time.Second / 100

func readLoad() load {
	l := load{at: time.Now()}
	if stat, err := os.ReadFile("/proc/stat"); err == nil {
		l.idle = idleOf(string(stat))
	}
	if pressure, err := os.ReadFile("/proc/pressure/cpu"); err == nil {
		l.waited = waitedOf(string(pressure))
	}
	return l
}

// idleOf returns the total idle and I/O wait time in the text of /proc/stat, or 0 if it cannot be parsed.
func idleOf(stat string) time.Duration {
	var user, nice, system, idle, disk int64
	if _, err := fmt.Sscanf(stat, "cpu %d %d %d %d %d", &user, &nice, &system, &idle, &disk); err != nil {
		return 0
	}
	return time.Duration(idle+disk) * tick
}

// waitedOf returns the total time that processes waited for a CPU according to the text of /proc/pressure/cpu, or 0 if
// it cannot be parsed.
func waitedOf(pressure string) time.Duration {
	var short, middle, long float64
	var total int64
	if _, err := fmt.Sscanf(pressure, "some avg10=%f avg60=%f avg300=%f total=%d", &short, &middle, &long, &total); err != nil {
		return 0
	}
	return time.Duration(total) * time.Microsecond
}

// freeSince returns the average number of idle processors between the samples then and l. Without system statistics, it
// returns GOMAXPROCS minus taken, the number that the program used.
func (l load) freeSince(then load, taken float64) float64 {
	all := float64(runtime.GOMAXPROCS(0))
	if l.idle == 0 {
		return max(all-taken, 0)
	}
	return min((l.idle-then.idle).Seconds()/l.at.Sub(then.at).Seconds(), all)
}

// busySince reports whether processes waited for a processor for more than half of the time between the samples then and l.
func (l load) busySince(then load) bool { return l.waited-then.waited > l.at.Sub(then.at)/2 }

// withLoadTimeout returns a context that is canceled with errLate after limit. If busy returns true at that time, the
// timeout is extended once by the same amount.
func withLoadTimeout(ctx context.Context, limit time.Duration, busy func() bool) (context.Context, context.CancelFunc) {
	ctx, end := context.WithCancelCause(ctx)
	go func() {
		_, err := waitFor(ctx, limit, nil)
		if err == nil && busy() {
			_, err = waitFor(ctx, limit, nil)
		}
		if err == nil {
			end(errLate)
		}
	}()
	return ctx, func() { end(nil) }
}
