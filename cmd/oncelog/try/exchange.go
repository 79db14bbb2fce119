package try

import (
	"context"
	"time"

	"github.com/oncelog/oncelog/broker/fault"
)

// The APIs of lines and steps that are no requests of Kafka's protocol.
const (
	apiRequest = "Request" // a step at a service of --uses
	apiCall    = "Call"    // an HTTP request to a service of --calls
	apiPost    = "Post"    // an HTTP request of oncelog to the program
)

// pollingAfter is how long after the program's last work its repeated steps are left out of the story.
const pollingAfter = 500 * time.Millisecond

// An exchange is a request outside Kafka and its response. It is a line of the story, and the rules of failures hit it
// as they hit requests to the brokers. The zero value lets everything pass.
type exchange struct {
	traffic *traffic
	line    *Line
	hit     *fault.Hit
}

// begin adds a request to the story. It returns the zero exchange until the program has input: what it sends earlier
// depends on no record. repeated says that the same bytes were sent before.
func (t *traffic) begin(l *Line, repeated bool) *exchange {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.contacted[l.Service] = true
	t.working = t.working || l.API == apiPost
	if !t.working {
		return new(exchange)
	}
	l.Ms = t.sinceLocked()
	t.lastExchange = time.Now()
	l.emptyPoll = l.API != apiPost && l.Record == "" || repeated
	if !l.emptyPoll {
		t.busy = time.Now()
	}
	if !l.emptyPoll || l.Word == "COMMIT" { // other steps may wait for data, or have no response
		t.exchanges[l] = true
	}
	if t.awaitsRetry != nil && l.retries(t.awaitsRetry) {
		t.awaitsRetry = nil
		t.busy = time.Now()
	}
	if !repeated || time.Since(t.busy) < pollingAfter {
		t.addLocked(l)
	}
	return &exchange{traffic: t, line: l}
}

// count makes the exchange a step, and lets the rules decide whether it fails.
func (x *exchange) count(faults *fault.Set) *exchange {
	if x.line == nil {
		return x
	}
	t, l := x.traffic, x.line
	t.mu.Lock()
	defer t.mu.Unlock()
	step := l.serviceStep()
	t.counts[step]++
	x.hit = faults.Decide(fault.Event{ClientID: step.Service, Parts: []fault.Part{{Topic: step.label()}}})
	step.Nth = t.counts[step]
	l.steps = append(l.steps, step)
	if x.hit != nil {
		l.hitBy(&x.hit.Rule)
		l.Fault = string(l.Act)
		l.emptyPoll = false
		t.noteRetryLocked(l, x.hit)
		if n := len(t.lines); n == 0 || t.lines[n-1].Ms < l.Ms { // it was left out as a poll
			t.addLocked(l)
		}
	}
	return x
}

// Send reports whether the request may go to the service. It blocks while a rule holds it.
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

// Names records that a later part of the request names an input record.
func (x *exchange) Names(record string) {
	if x.line == nil {
		return
	}
	x.traffic.mu.Lock()
	defer x.traffic.mu.Unlock()
	if x.line.Record == "" {
		x.line.Record = record
		x.line.emptyPoll = false
		x.traffic.busy = time.Now()
	}
}

// Respond reports whether the response may go to its receiver.
func (x *exchange) Respond(ctx context.Context) bool { return x.respond(ctx, "") }

// respond is Respond for a response with an HTTP status that is an error; "" for none.
func (x *exchange) respond(ctx context.Context, status string) bool {
	if x.line == nil {
		return true
	}
	x.end(true, status)
	return x.hit == nil || x.hit.Act != fault.LoseAnswer || x.lose(ctx)
}

// end records that the exchange has a response, or will get none.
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
	if !l.emptyPoll {
		t.busy = time.Now()
	}
	if l.API == apiPost && l.OK() {
		t.accepting = l.Program
	}
	t.progress.note(l)
	t.showLocked(l)
}

// lose carries out a rule that loses the request or its response, and returns false.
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

// usedServiceWithin reports whether a program has sent anything outside Kafka in the last d.
func (t *traffic) usedServiceWithin(d time.Duration) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return time.Since(t.lastExchange) < d
}

// hasContacted reports whether a program has sent anything to a service.
func (t *traffic) hasContacted(service string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.contacted[service]
}

// expectRetry keeps the run going until the program sends something to a service that was down.
func (t *traffic) expectRetry(program int, step Step) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.awaitsRetry = &Line{Ms: t.sinceLocked(), Program: program, API: step.API, Service: step.Service}
}
