package bench

import (
	"math"
	"sync"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// longest is the highest latency that the histograms distinguish.
const longest = 10 * time.Minute

// newHistogram returns a latency histogram from one microsecond to longest, with three significant digits.
func newHistogram() *hdrhistogram.Histogram {
	return hdrhistogram.New(int64(time.Microsecond), int64(longest), 3)
}

// never is a time that is never reached.
const never = time.Duration(math.MaxInt64)

// A meter collects the measurements of the measured interval, which starts after the warm-up. Throughput counts the
// work that completes within the interval. Latency covers all work that was due within it, even if it completes later;
// otherwise a stall at the end would not count.
//
// Times are relative to the start of the run. A meter is safe for concurrent use.
type meter struct {
	began time.Time

	mu         sync.Mutex    // guards the fields below
	started    time.Duration // start of the warm-up
	from, to   time.Duration // bounds of the measured interval
	last       time.Duration // time of the last completion within the interval
	records    int64
	bytes      int64
	commits    int64
	aborts     int64
	errors     int64
	failure    error // the first error
	late       time.Duration
	histograms map[string]*hdrhistogram.Histogram
	series     []Second
	second     *hdrhistogram.Histogram // latencies of the last entry of series
}

// newMeter returns a meter for a benchmark's throughput and latency. It counts only errors until its start method is called.
func newMeter() *meter {
	return &meter{began: time.Now(), from: never, to: never, histograms: map[string]*hdrhistogram.Histogram{}, second: newHistogram()}
}

func (m *meter) now() time.Duration { return time.Since(m.began) }

// start starts the warm-up now, followed by a measured interval of the given duration; 0 means no end. It returns the
// current time and the end of the interval, relative to the start of the run.
func (m *meter) start(warmup, duration time.Duration) (start, end time.Duration) {
	start = m.now()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.started, m.from = start, start+warmup
	if duration > 0 {
		m.to = m.from + duration
	}
	return start, m.to
}

// end ends the measured interval at the given time, unless it ends earlier.
func (m *meter) end(at time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.to = min(m.to, at)
}

// took records the latency from due until at in the histogram of the given name, if due lies in the measured interval.
// Both times are relative to the start of the run.
func (m *meter) took(name string, due, at time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.latencyLocked(name, due, at)
}

func (m *meter) latencyLocked(name string, due, at time.Duration) {
	if due < m.from || due >= m.to {
		return
	}
	record(m.histogramLocked(name), at-due)
}

func (m *meter) histogramLocked(name string) *hdrhistogram.Histogram {
	h := m.histograms[name]
	if h == nil {
		h = newHistogram()
		m.histograms[name] = h
	}
	return h
}

func record(h *hdrhistogram.Histogram, d time.Duration) {
	if err := h.RecordValue(int64(min(max(d, 0), longest))); err != nil {
		panic(err) // the value was just clamped to the range
	}
}

// done adds records, with a total size of bytes, to the throughput if their completion time at lies in the measured
// interval. If name is not empty, it also records the latency since due under that name. It does nothing if due is
// unmeasured.
func (m *meter) done(name string, due, at time.Duration, records, bytes int) {
	if due == unmeasured {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if name != "" {
		m.latencyLocked(name, due, at)
	}
	second := m.atLocked(at)
	if second == nil {
		return
	}
	m.last = max(m.last, at)
	m.records += int64(records)
	m.bytes += int64(bytes)
	second.Records += int64(records)
	second.Bytes += int64(bytes)
	if name != "" && due >= m.from {
		record(m.second, at-due)
	}
}

// ended counts a committed or aborted transaction, if it ended within the measured interval.
func (m *meter) ended(commit bool, at time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if at < m.from || at >= m.to {
		return
	}
	if commit {
		m.commits++
	} else {
		m.aborts++
	}
}

// failed counts an error, and keeps the first one for the report.
func (m *meter) failed(err error) {
	at := m.now()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.errors++
	if m.failure == nil {
		m.failure = err
	}
	if second := m.atLocked(at); second != nil {
		second.Errors++
	}
}

// failures returns the number of errors so far.
func (m *meter) failures() int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.errors
}

// first records the time from the start of the load until a consumer received its first record, at time at.
func (m *meter) first(at time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	record(m.histogramLocked("first_record"), at-m.started)
}

// lagged records that a send was d behind its schedule. The maximum is reported.
func (m *meter) lagged(d time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.late = max(m.late, d)
}

// atLocked returns the entry of the per-second series for a time, or nil outside the measured interval. It extends the
// series as needed, including idle seconds. A time that arrives slightly late from another goroutine counts toward the
// newest second.
func (m *meter) atLocked(at time.Duration) *Second {
	if at < m.from || at >= m.to {
		return nil
	}
	for n := int64((at - m.from) / time.Second); int64(len(m.series)) <= n; {
		m.closeSecondLocked()
		m.series = append(m.series, Second{Second: int64(len(m.series))})
	}
	return &m.series[len(m.series)-1]
}

// closeSecondLocked stores the latency percentiles of the newest second in its series entry, and resets the per-second histogram.
func (m *meter) closeSecondLocked() {
	if len(m.series) == 0 {
		return
	}
	newest := &m.series[len(m.series)-1]
	newest.P50, newest.P99, newest.Max = ms(m.second, 50), ms(m.second, 99), ms(m.second, 100)
	m.second.Reset()
}

// latest returns the figures of the most recent complete second, or false if there is none yet.
func (m *meter) latest() (Second, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.atLocked(m.now())
	if len(m.series) < 2 {
		return Second{}, false
	}
	return m.series[len(m.series)-2], true
}

// fill writes the measured throughput, latencies, errors and per-second series into r.
func (m *meter) fill(r *Report) {
	m.mu.Lock()
	defer m.mu.Unlock()
	end := m.to
	if end == never {
		end = m.last + 1
	}
	length := max(0, end-m.from)
	if m.atLocked(end-1) != nil {
		m.series = m.series[:(length+time.Second-1)/time.Second]
		m.closeSecondLocked()
	}
	r.Seconds = length.Seconds()
	r.Records, r.Bytes, r.Errors = m.records, m.bytes, m.errors
	r.SenderLate = millis(m.late)
	r.Series = append([]Second{}, m.series...)
	if m.failure != nil {
		r.FirstError = m.failure.Error()
	}
	if r.Seconds > 0 {
		r.RecordsPerSecond = float64(m.records) / r.Seconds
		r.MBPerSecond = float64(m.bytes) / 1e6 / r.Seconds
	}
	if r.Bench == Txn {
		r.Transactions = &Transactions{Committed: m.commits, Aborted: m.aborts}
		if r.Seconds > 0 {
			r.Transactions.CommitsPerSecond = float64(m.commits) / r.Seconds
		}
	}
	r.Latency = map[string]Latency{}
	for name, h := range m.histograms {
		r.Latency[name] = Latency{
			Count: h.TotalCount(), Mean: h.Mean() / 1e6,
			P50: ms(h, 50), P90: ms(h, 90), P99: ms(h, 99), P999: ms(h, 99.9), Max: ms(h, 100),
		}
	}
}

// ms returns a percentile of h in milliseconds, or 0 if h is empty.
func ms(h *hdrhistogram.Histogram, percentile float64) float64 {
	if h.TotalCount() == 0 {
		return 0
	}
	return millis(time.Duration(h.ValueAtPercentile(percentile)))
}

// millis converts d to milliseconds, rounded to a microsecond, because anything finer is clock noise.
func millis(d time.Duration) float64 { return float64(d.Round(time.Microsecond)) / 1e6 }
