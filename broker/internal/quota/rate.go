package quota

import "time"

// A Window defines the samples over which a rate is measured (quota.window.num, quota.window.size.seconds).
type Window struct {
	Samples int
	Size    time.Duration // the duration of one sample
}

func (w Window) length() time.Duration { return time.Duration(w.Samples) * w.Size }

// A sample is the sum of the values that were recorded in one interval.
type sample struct {
	start, last time.Time
	value       float64
}

// A rate adds up values over the newest samples. Source: org.apache.kafka.common.metrics.stats.Rate.
type rate struct {
	samples []sample
	current int
}

// record adds value to the current sample, and starts a new sample if that one is over. A negative value reverses an earlier one.
func (r *rate) record(w Window, value float64, now time.Time) {
	switch {
	case len(r.samples) == 0:
		r.samples = append(r.samples, sample{start: now})
	case now.Sub(r.samples[r.current].start) >= w.Size:
		r.current = (r.current + 1) % (w.Samples + 1)
		if r.current >= len(r.samples) {
			r.samples = append(r.samples, sample{})
		}
		r.samples[r.current] = sample{start: now}
	}
	s := &r.samples[r.current]
	s.value += value
	s.last = now
}

// measure returns the rate per second, and the period over which it is measured. That period is at least all samples
// but one, so that a short burst is not mistaken for a high rate. Expired samples are reset.
func (r *rate) measure(w Window, now time.Time) (perSecond float64, over time.Duration) {
	oldest, total := now, 0.0
	for i := range r.samples {
		s := &r.samples[i]
		if now.Sub(s.last) >= w.length() {
			*s = sample{start: now, last: now}
		}
		total += s.value
		if s.start.Before(oldest) {
			oldest = s.start
		}
	}
	over = now.Sub(oldest)
	if whole := int(over / w.Size); whole < w.Samples-1 {
		over += time.Duration(w.Samples-1-whole) * w.Size
	}
	over = max(over, w.Size)
	return total / over.Seconds(), over
}

// rest returns how long the client must be throttled for the rate to fall back to limit, or 0 if it is within the limit.
func (r *rate) rest(w Window, limit float64, now time.Time) time.Duration {
	perSecond, over := r.measure(w, now)
	if perSecond <= limit {
		return 0
	}
	return time.Duration((perSecond - limit) / limit * float64(over)).Round(time.Millisecond)
}

// A bucket is a token bucket that refills at a constant rate. It holds the tokens of a whole window, and may be
// overdrawn. Source: org.apache.kafka.common.metrics.stats.TokenBucket.
type bucket struct {
	tokens float64
	at     time.Time // time of the last refill; zero if never used, and thus full
}

func (b *bucket) refill(w Window, limit float64, now time.Time) {
	full := limit * float64(w.Samples) * w.Size.Seconds()
	if b.at.IsZero() {
		b.tokens = full
	}
	b.tokens = min(full, b.tokens+limit*now.Sub(b.at).Seconds())
	b.at = now
}

// rest returns how long an overdrawn bucket takes to refill to zero at limit tokens per second, or 0 if it is not overdrawn.
func (b *bucket) rest(limit float64) time.Duration {
	if b.tokens >= 0 {
		return 0
	}
	return time.Duration(-b.tokens / limit * float64(time.Second)).Round(time.Millisecond)
}
