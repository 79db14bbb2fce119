package pages

import (
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"time"
)

// waits collects the time-limited waits of all tests in a run. A slow disk or a busy host can delay any one of them, so
// they are checked together after the tests have ended.
var waits struct {
	sync.Mutex
	count int
	late  []string
}

// waited counts a test's wait for the page, and records it as late if took exceeds limit; TestMain fails if too many
// were. A wait whose limit is the general timeout, patience, is not counted.
func waited(test, what string, took, limit time.Duration) {
	if limit == patience {
		return
	}
	waits.Lock()
	defer waits.Unlock()
	waits.count++
	if took > limit {
		waits.late = append(waits.late, fmt.Sprintf("%s: %s: after %v, want at most %v", test, what, took.Round(time.Millisecond), limit))
	}
}

// mostLate returns how many of count waits may exceed their limits: a tenth, but at least two.
func mostLate(count int) int { return max(2, count/10) }

func TestMain(m *testing.M) {
	code := m.Run()
	stopChromium()
	if most := mostLate(waits.count); len(waits.late) > most {
		fmt.Printf("the page is slow: %d of %d waits were too long, want at most %d:\n%s\n",
			len(waits.late), waits.count, most, strings.Join(waits.late, "\n"))
		code = max(code, 1)
	}
	os.Exit(code)
}

// A stopwatch measures how long a user would wait for the page on an idle machine: it subtracts the time that programs
// spent waiting for a CPU. If the system does not report that time, it always shows 0.
type stopwatch struct {
	began  time.Time
	queued time.Duration
}

func newStopwatch() stopwatch {
	queued, _ := queued()
	return stopwatch{time.Now(), queued}
}

func (w stopwatch) elapsed() time.Duration {
	queued, told := queued()
	if !told {
		return 0
	}
	return time.Since(w.began) - (queued - w.queued)
}

// queued returns the total time that programs have waited for a CPU since boot, and whether the system reports it. Some
// do not (psi=0).
func queued() (time.Duration, bool) {
	text, err := os.ReadFile("/proc/pressure/cpu")
	if err != nil {
		return 0, false
	}
	var average [3]float64
	var total int64 // microseconds
	if _, err := fmt.Sscanf(string(text), "some avg10=%f avg60=%f avg300=%f total=%d", &average[0], &average[1], &average[2], &total); err != nil {
		return 0, false
	}
	return time.Duration(total) * time.Microsecond, true
}
