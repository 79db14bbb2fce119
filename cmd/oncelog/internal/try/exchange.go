package try

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

// pollingAfter is the time since the program's last work after which repeated steps are omitted from the story.
const pollingAfter = 500 * time.Millisecond

// An exchange is a request outside Kafka and its response. It is a line of the story, and fault rules apply to it as
// they do to Kafka requests. The zero value lets everything pass.
type exchange struct {
	traffic *traffic
	line    *story.Line
	faults  *fault.Set
	hit     *fault.Hit
	omitted bool // from the story, as a poll
}

// begin adds the non-Kafka request l to the run's request log, and returns an exchange that tracks it and its response.
// Until the program has input, it returns the zero exchange, because earlier requests depend on no record. repeated
// reports that the same bytes were sent before, so the request counts as a poll.
func (t *traffic) begin(l *story.Line, repeated bool) *exchange {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.contacted[l.Service] = true
	t.working = t.working || l.API == story.APIPost
	if !t.working {
		return new(exchange)
	}
	l.Ms = t.sinceLocked()
	t.lastExchange = time.Now()
	l.EmptyPoll = l.API != story.APIPost && l.Record == "" || repeated
	if !l.EmptyPoll {
		t.busy = time.Now()
	}
	if !l.EmptyPoll || l.Word == "COMMIT" { // other steps may wait for data, or have no response
		t.exchanges[l] = true
	}
	if t.awaitsRetry != nil && l.Retries(t.awaitsRetry) {
		t.awaitsRetry = nil
		t.busy = time.Now()
	}
	x := &exchange{traffic: t, line: l, omitted: repeated && time.Since(t.busy) >= pollingAfter}
	if !x.omitted {
		t.addLocked(l)
	}
	x.countOmittedLocked()
	return x
}

// countOmittedLocked counts the request if it is a record's write that the story lacks. A late retry looks like a poll.
func (x *exchange) countOmittedLocked() {
	if l := x.line; x.omitted && l.Record != "" && !l.ServiceStep().OnlyReads() {
		x.traffic.omitted[l.Record]++
	}
}

// omittedWrites returns the number of writes that the story lacks, by key.
func (t *traffic) omittedWrites() map[string]int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return maps.Clone(t.omitted)
}

// count numbers a non-Kafka request among those of its kind, so that a failure can target it, applies the rules in
// faults to decide whether it fails, and returns x.
func (x *exchange) count(faults *fault.Set) *exchange {
	if x.line == nil {
		return x
	}
	t, l := x.traffic, x.line
	t.mu.Lock()
	defer t.mu.Unlock()
	x.faults = faults
	step := l.ServiceStep()
	t.counts[step]++
	x.hit = faults.Decide(fault.Event{ClientID: step.Service, Parts: []fault.Part{{Topic: step.Label()}, {Topic: step.AnyTarget().Label()}}})
	step.Nth = t.counts[step]
	l.Steps = append(l.Steps, step)
	if x.hit != nil {
		t.noteHitLocked(l, x.hit)
	}
	return x
}

// noteHitLocked records that a fault has hit the non-Kafka request l.
func (t *traffic) noteHitLocked(l *story.Line, hit *fault.Hit) {
	l.HitBy(&hit.Rule)
	l.Fault = string(l.Act)
	l.EmptyPoll = false
	t.noteRetryLocked(l, hit)
	if !slices.Contains(t.lines, l) { // it was omitted as a poll
		t.addLocked(l)
	}
}

// Send reports whether the program's request may be forwarded to the external service. It returns false if a fault rule
// drops it, and blocks while a rule holds it.
func (x *exchange) Send(ctx context.Context) bool {
	switch {
	case x.hit == nil:
		return true
	case x.hit.Act == fault.Drop:
		return x.lose(ctx)
	case x.hit.Act == fault.Hold:
		x.hit.Begin("held")
		defer x.hit.Over("released")
		return x.hit.Last(ctx) == nil
	}
	return true
}

// Names records that a later part of the request mentions the given input record, unless the request already has one.
func (x *exchange) Names(record string) {
	if x.line == nil {
		return
	}
	x.traffic.mu.Lock()
	defer x.traffic.mu.Unlock()
	if x.line.Record == "" {
		x.line.Record = record
		x.countOmittedLocked()
		x.line.EmptyPoll = false
		x.traffic.busy = time.Now()
	}
}

// A recordWrite is a kind of write for one record.
type recordWrite struct {
	record string
	write  story.Step
}

// MayWrite records that the request has a command or a function that may write, but that the relay cannot make fail.
func (x *exchange) MayWrite(name string) {
	if x.line == nil {
		return
	}
	t, l := x.traffic, x.line
	t.mu.Lock()
	defer t.mu.Unlock()
	if name = t.secrets.Hide(name); len(l.Unrecognized) < maxKeys && !slices.Contains(l.Unrecognized, name) {
		l.Unrecognized = append(l.Unrecognized, name)
	}
}

// Writes records that the request has a write that the relay can make fail, and reports whether a fault rule selects it.
func (x *exchange) Writes(name string) (fails bool) {
	if x.line == nil {
		return false
	}
	t, l := x.traffic, x.line
	t.mu.Lock()
	defer t.mu.Unlock()
	step := story.WriteStep(l.Service, l.Record != "")
	step.Target = t.secrets.Hide(name)
	kind := recordWrite{l.Record, step.Kind()}
	t.writes[kind]++
	if step.Nth = t.writes[kind]; len(l.Writes) < maxKeys {
		l.Writes = append(l.Writes, step)
	}
	hit := x.faults.Decide(fault.Event{ClientID: l.Service, Parts: []fault.Part{{Topic: step.NumberedLabel()}}})
	if hit == nil {
		return false
	}
	hit.Done("rejected")
	t.noteHitLocked(l, hit)
	return true
}

// Failed records the error that the program gets for a write that had to fail.
func (x *exchange) Failed(code string) {
	x.traffic.mu.Lock()
	defer x.traffic.mu.Unlock()
	x.line.Codes = []string{code}
	x.traffic.showLocked(x.line)
}

// Respond records the response and reports whether it may be delivered. It returns false if a fault loses the response.
func (x *exchange) Respond(ctx context.Context) bool { return x.respond(ctx, "") }

// respond records the response to a non-Kafka request, and reports whether it may be delivered, which it may not if a
// fault loses it. status is the response's HTTP error status, or "" if it is not an error.
func (x *exchange) respond(ctx context.Context, status string) bool {
	if x.line == nil {
		return true
	}
	x.end(true, status)
	return x.hit == nil || x.hit.Act != fault.LoseAnswer || x.lose(ctx)
}

// end records that a non-Kafka request is over, with a response if answered is true, and notifies those who watch the
// traffic. status is an HTTP error status, or "".
func (x *exchange) end(answered bool, status string) {
	t, l := x.traffic, x.line
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.exchanges, l)
	if answered {
		l.AnsweredMs = t.sinceLocked()
	}
	if status != "" {
		l.Codes = []string{status}
	}
	if !l.EmptyPoll {
		t.busy = time.Now()
	}
	if l.API == story.APIPost && l.OK() {
		t.accepting = l.Program
	}
	t.progress.note(l)
	t.showLocked(l)
}

// lose carries out a rule that loses the request or its response, and returns false. If the rule has then=hang, it
// blocks until ctx ends.
func (x *exchange) lose(ctx context.Context) bool {
	x.hit.Done("lost")
	if x.hit.Rule.Then == "hang" {
		<-ctx.Done()
	}
	x.traffic.mu.Lock()
	defer x.traffic.mu.Unlock()
	delete(x.traffic.exchanges, x.line)
	return false
}

// usedServiceWithin reports whether there was a request outside Kafka in the last d.
func (t *traffic) usedServiceWithin(d time.Duration) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return time.Since(t.lastExchange) < d
}

// hasContacted reports whether the program has sent anything to service.
func (t *traffic) hasContacted(service string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.contacted[service]
}

// expectRetry records that the program instance with the given number should retry at step.Service, an external service
// that was down. The run does not count as quiet until the instance sends it another request, or retryTime passes.
func (t *traffic) expectRetry(program int, step story.Step) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.awaitsRetry = &story.Line{Ms: t.sinceLocked(), Program: program, API: step.API, Service: step.Service}
}
