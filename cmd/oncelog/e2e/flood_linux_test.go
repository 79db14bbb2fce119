package e2e

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sys/unix"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/serve"
)

var (
	floodFull    = flag.Bool("flood", false, "run the full form of TestFloods")
	floodProgram = flag.String("flood-program", "", "the broker of TestFloods, instead of this code")
	floodOnly    = flag.String("flood-only", "", "a regular expression that selects cases of TestFloods")
)

// The bounds of guarantee 30.
const (
	floodMaxMemory = 300_000_000
	floodMaxGrowth = 20 // of the CPU time, for ten times the elements
	floodSmallCPU  = 100 * time.Millisecond
	floodOtherWait = 10 * time.Second // for the response to another client
	floodTimeout   = 2 * time.Minute
	floodCrowd     = 8 // clients that send the same request concurrently
)

// TestFloods sends, for each array of each request that the broker serves, a request with very many elements. The
// broker's memory must stay bounded, its CPU time must grow about linearly, and it must keep serving another client.
//
// The elements all name one large object, such as a topic of 200 partitions or a group of 50 members, or each names another object
// that does not exist. The broker is a process with an authorizer, and prlimit gives it 1 GiB and 1,024 open files. The constants
// above are its bounds, and flood.judge compares its CPU time with that for a tenth of the elements.
//
// The costliest arrays are also sent with about as many elements as the broker accepts, and by several clients concurrently. The
// broker must then stay alive and stop in time, but its memory and CPU time have no bound.
func TestFloods(t *testing.T) {
	long(t)
	if _, err := exec.LookPath("prlimit"); err != nil || raceDetector() {
		t.Skip("needs prlimit, and a program without the race detector")
	}
	f := &flood{t: t, world: startFloodWorld(t), count: 12_000}
	costliest := 1
	if *floodFull {
		f.count, costliest = 100_000, 8
	}
	keys := setUp(f.world, &kmsg.ApiVersionsRequest{}, func(r *kmsg.ApiVersionsResponse) int16 { return r.ErrorCode }).ApiKeys
	only := regexp.MustCompile(*floodOnly)
	var results []floodResult
	for _, c := range floodCases(f.world, keys) {
		if only.MatchString(c.String()) {
			results = append(results, f.judge(c))
		}
	}
	if len(results) == 0 {
		t.Fatal("no case was run")
	}
	slices.SortFunc(results, func(a, b floodResult) int { return cmp.Compare(b.cpu, a.cpu) })
	arrays := map[string]bool{}
	for _, r := range results {
		if !arrays[r.arrayName()] && len(arrays) < costliest {
			f.largest(r.floodCase)
			f.crowd(r.floodCase)
		}
		arrays[r.arrayName()] = true
	}
	t.Logf("%d keys, %d arrays, %d cases: peak %d MB, most CPU time %v, slowest response to another client %v",
		len(keys), len(arrays), len(results), f.peak/1e6, results[0].cpu, f.otherWait)
	t.Logf("largest requests: peak %d MB; %d clients: peak %d MB; slowest stop %v", f.largestPeak/1e6, floodCrowd, f.crowdPeak/1e6, f.stopTime)
}

// A flood runs cases against a broker, which it replaces if a case has changed the large objects.
type flood struct {
	t     *testing.T
	world *floodWorld
	count int

	peak, largestPeak, crowdPeak int64 // the highest figures so far
	otherWait, stopTime          time.Duration
}

// A floodResult is what one request cost the broker.
type floodResult struct {
	floodCase
	cpu      time.Duration
	peak     int64
	response int // size in bytes; 0 if the broker closed the connection
	failed   bool
}

// judge sends c's request with all array elements and, if that was costly, with a tenth of them. It fails the test if
// the broker's CPU time grows more than floodMaxGrowth times, and returns the cost of the large request. A case that
// seems to grow too much is measured again, more precisely.
func (f *flood) judge(c floodCase) floodResult {
	count := c.fit(f.world, f.count)
	large := f.run(c, count)
	if large.failed || large.cpu < floodSmallCPU && !*floodFull {
		return large
	}
	small := f.run(c, count/10)
	if growsTooMuch(small.cpu, large.cpu) {
		small.cpu, large.cpu = measureGrowth(count, func(elements int) time.Duration { return f.meanCPU(c, elements) })
	}
	if growsTooMuch(small.cpu, large.cpu) {
		f.t.Errorf("%v: %d elements take %v of CPU time, and %d take %v", c, count/10, small.cpu, count, large.cpu)
	}
	f.t.Logf("%-90v %6d: %5d ms %5d ms %4d MB, response %d", c, count, small.cpu.Milliseconds(), large.cpu.Milliseconds(),
		max(small.peak, large.peak)/1e6, large.response)
	return large
}

// growsTooMuch reports whether the CPU times of a request and of one with ten times the elements break the bounds.
func growsTooMuch(small, large time.Duration) bool {
	return large >= floodSmallCPU && large > floodMaxGrowth*small
}

// measureGrowth returns the CPU times for a tenth of count elements and for all. Other load only adds CPU time, so it
// measures both up to three times while they grow too much, and returns the lowest time of each.
func measureGrowth(count int, measure func(elements int) time.Duration) (small, large time.Duration) {
	small, large = measure(count/10), measure(count)
	for again := 0; again < 2 && growsTooMuch(small, large); again++ {
		small, large = min(small, measure(count/10)), min(large, measure(count))
	}
	return small, large
}

func TestMeasureGrowth(t *testing.T) {
	for name, c := range map[string]struct {
		small, large []time.Duration // the measurements, in milliseconds
		tooMuch      bool
	}{
		"linear":                       {[]time.Duration{20}, []time.Duration{200}, false},
		"cheap":                        {[]time.Duration{1}, []time.Duration{99}, false},
		"quadratic":                    {[]time.Duration{20, 20, 20}, []time.Duration{2000, 2000, 2000}, true},
		"load slows the large request": {[]time.Duration{20, 20, 20}, []time.Duration{500, 450, 200}, false},
		"load slows the small request": {[]time.Duration{20, 40, 40}, []time.Duration{500, 500, 500}, true},
	} {
		left := map[int][]time.Duration{1: c.small, 10: c.large}
		small, large := measureGrowth(10, func(elements int) time.Duration {
			next := left[elements][0]
			left[elements] = left[elements][1:]
			return next * time.Millisecond
		})
		if growsTooMuch(small, large) != c.tooMuch {
			t.Errorf("%s: %v and %v; too much: want %t", name, small, large, c.tooMuch)
		}
	}
}

// meanCPU returns the mean CPU time of ten of c's requests with count elements, on a new broker. So it contains their
// share of the garbage collection, and not that of earlier requests.
func (f *flood) meanCPU(c floodCase, count int) time.Duration {
	const requests = 10
	f.world.kill()
	f.world = startFloodWorld(f.t)
	var total time.Duration
	for range requests {
		total += f.run(c, count).cpu
	}
	return total / requests
}

// run sends c's request with count array elements and returns what it cost the broker. It fails the test on a timeout,
// if another client is not served meanwhile, or if up to f.count elements take more than floodMaxMemory. It replaces
// the broker after a failure, or if the request changed the test data.
func (f *flood) run(c floodCase, count int) floodResult {
	w, r := f.world, floodResult{floodCase: c}
	conn := w.connect(c)
	frame := c.frame(w, count)
	defer conn.Close()
	memoryOf(f.t, w.process)
	before := f.cpuTime()
	err := f.meanwhile(func() error {
		response, err := conn.exchange(frame, floodTimeout)
		r.response = len(response)
		if errors.Is(err, os.ErrDeadlineExceeded) {
			return err
		}
		return nil // the broker may refuse a request by closing its connection
	})
	if err == nil {
		r.cpu, r.peak = f.cpuTime()-before, peakOf(f.t, w.process)
	}
	if r.peak > floodMaxMemory && count <= f.count {
		err = fmt.Errorf("the broker took %d MB", r.peak/1e6)
	}
	if count <= f.count {
		f.peak = max(f.peak, r.peak)
	}
	if r.failed = err != nil; r.failed {
		f.t.Errorf("%v, %d elements: %v", c, count, err)
	}
	name := kmsg.NameForKey(c.key)
	if r.failed || !strings.Contains(name, "Describe") && !strings.HasPrefix(name, "List") && !w.isIntact() {
		w.kill()
		f.world = startFloodWorld(f.t)
	}
	return r
}

// meanwhile calls work, and produces a record as another client every 50 ms while work runs and once afterwards. It
// returns an error if work or a produce fails.
func (f *flood) meanwhile(work func() error) error {
	done := make(chan error, 1)
	go func() { done <- work() }()
	ticker := time.NewTicker(50 * time.Millisecond)
	defer ticker.Stop()
	for {
		select {
		case err := <-done:
			return errors.Join(err, f.serveOther())
		case <-ticker.C:
			if err := f.serveOther(); err != nil {
				return err
			}
		}
	}
}

// serveOther produces a record to the topic "other", as a client that is unrelated to the oversized request, and notes
// the longest latency. It returns an error unless that succeeds within floodOtherWait.
func (f *flood) serveOther() error {
	began := time.Now()
	response, err := f.world.conn.ask(floodProduce("other", 0, f.world.batch), floodOtherWait)
	if err != nil {
		return fmt.Errorf("another client is not served: %w; the broker said:\n%s", err, f.world.lastLines())
	}
	if code := produceCode(response.(*kmsg.ProduceResponse)); code != 0 {
		return fmt.Errorf("another client got the error code %d", code)
	}
	f.otherWait = max(f.otherWait, time.Since(began))
	return nil
}

// largest sends c's request with about as many array elements as the broker accepts, and notes the peak memory. The
// broker must survive. It does nothing without -flood.
func (f *flood) largest(c floodCase) {
	for _, count := range []int{125_000, 250_000} { // an element may contain another one
		if *floodFull {
			f.largestPeak = max(f.largestPeak, f.run(c, c.fit(f.world, count)).peak)
		}
	}
}

// crowd has several clients send c's oversized request concurrently, and then send it again without reading the
// response. It fails the test unless another client is served meanwhile and the broker then stops in time. It starts a
// new broker afterwards.
func (f *flood) crowd(c floodCase) {
	w := f.world
	frame := c.frame(w, c.fit(w, f.count))
	all := func(send func(floodConn)) error {
		var clients sync.WaitGroup
		for range floodCrowd {
			conn := w.dial()
			clients.Go(func() { send(conn) })
		}
		return f.meanwhile(func() error {
			clients.Wait()
			return nil
		})
	}
	err := all(func(conn floodConn) { _, _ = conn.exchange(frame, floodTimeout) }) // any of them may be refused
	if err == nil {
		err = all(func(conn floodConn) { _, _ = conn.Write(frame) })
	}
	if err == nil {
		peak := peakOf(f.t, w.process)
		f.crowdPeak = max(f.crowdPeak, peak)
		f.t.Logf("%-90v %d clients: %d MB", c, floodCrowd, peak/1e6)
		err = f.stop()
	}
	if err != nil {
		f.t.Errorf("%v, %d clients: %v", c, floodCrowd, err)
	}
	w.kill()
	f.world = startFloodWorld(f.t)
}

func (f *flood) stop() error {
	began := time.Now()
	if err := f.world.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		return err
	}
	select {
	case <-f.world.done:
	case <-time.After(serve.CloseTimeout):
		return fmt.Errorf("the broker still runs %v after SIGTERM", serve.CloseTimeout)
	}
	f.stopTime = max(f.stopTime, time.Since(began))
	if state := f.world.cmd.ProcessState; !state.Success() {
		return fmt.Errorf("the broker ended with %v, and said:\n%s", state, f.world.lastLines())
	}
	return nil
}

// cpuTime returns the CPU time that all threads of the broker have used.
func (f *flood) cpuTime() time.Duration {
	var used unix.Timespec
	clock := int32(^f.world.PID<<3 | 2) // as clock_getcpuclockid(3) computes it
	if err := unix.ClockGettime(clock, &used); err != nil {
		f.t.Fatal(err)
	}
	return time.Duration(used.Nano())
}
