package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/tools/interop/internal/driver"
	"github.com/oncelog/oncelog/tools/interop/internal/harness"
)

const (
	waitTimeout = 100 * time.Second // librdkafka gives up a request after 60 s
	caseTimeout = 3*waitTimeout + 3*watchTime
	closeTime   = 10 * time.Second // for a service whose process is used again
)

// A trial is a run of a case.
type trial struct {
	testCase
	*harness.Attempt
	began   time.Time
	written int    // the number of orders so far
	ruleID  string // "" until the rule is added

	service *service   // nil until it starts
	ended   chan error // gets the result of the service's run

	mu    sync.Mutex // guards steps
	steps []string
}

// runCase returns the result of a case, and its steps for a reader.
func runCase(ctx context.Context, c testCase, programs *driver.Pool) (result, []string) {
	ctx, cancel := context.WithTimeout(ctx, caseTimeout)
	defer cancel()
	t := &trial{testCase: c, Attempt: &harness.Attempt{Ctx: ctx, Pool: programs}, began: time.Now(), ended: make(chan error, 1)}
	var r result
	if err := harness.Catch(func() { r = judge(t.observe()) }); err != nil {
		r = result{broken, err.Error()}
	}
	t.end(cancel, r.verdict == passed && c.client.Language == "java") // the others start quickly
	slices.SortStableFunc(t.steps, func(a, b string) int { return strings.Compare(a[:timeWidth], b[:timeWidth]) })
	return r, t.steps
}

// timeWidth is the width of the seconds with which each step begins.
const timeWidth = 7

func (t *trial) noteAt(at time.Time, format string, args ...any) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.steps = append(t.steps, fmt.Sprintf("%*.2f ", timeWidth, at.Sub(t.began).Seconds())+fmt.Sprintf(format, args...))
}

func (t *trial) note(format string, args ...any) { t.noteAt(time.Now(), format, args...) }

// end ends the service and the broker. With reuse, the service's process returns to the pool, unless it is slow to close.
func (t *trial) end(cancel context.CancelFunc, reuse bool) {
	if !reuse {
		cancel()
	}
	defer time.AfterFunc(closeTime, cancel).Stop()
	if t.service == nil {
		t.End(false)
		return
	}
	t.service.stopped.Store(true)
	err := <-t.ended
	t.End(reuse && err == nil)
	if warnings := t.service.program.Warnings; warnings != "" {
		t.note("the last warnings of the library:\n%s", warnings)
	}
}

// observe plays the test, and watches the service after the last wait.
func (t *trial) observe() history {
	var err error
	t.Server, err = harness.StartBrokers(*program, "--faults", "--brokers", fmt.Sprint(t.brokers))
	harness.Must("start the broker", err)
	h := history{wait: t.play()}
	if h.wait.failure == "" || !h.wait.timedOut() {
		select {
		case <-time.After(watchTime):
		case <-t.Ctx.Done():
			harness.Must("watch the service", t.Ctx.Err())
		}
	}
	if len(t.ended) > 0 {
		err := <-t.ended
		t.ended <- err // for end
		harness.Must("the service has ended", err)
	}
	h.watched = time.Now()
	h.service = t.service.snapshot()
	if t.ruleID != "" {
		h.disturbed = t.noteHits()
		h.ruleMissed = !h.disturbed
		t.RemoveFault(t.ruleID)
	}
	if t.client.Has("breaks-on-aborts") && slices.Contains(t.input, aborted) {
		h.disturbed = true
	}
	h.logs = readLogs(t.Ctx, t.bootstrap())
	for _, w := range h.logs.writes {
		t.noteAt(w.at, "LOG: %s", w.what)
	}
	for _, c := range h.logs.commits {
		t.noteAt(c.at, "LOG: %s", c)
	}
	return h
}

// play runs the test up to its last wait, or to the first that fails, and returns that wait.
func (t *trial) play() wait {
	t.loadTopics()
	if t.start != backlog {
		t.startService()
		if w := t.wait(); w.failure != "" {
			return w
		}
	}
	if t.start == warm {
		t.writeInput(sent, 1)
		if w := t.wait(); w.failure != "" {
			return w
		}
	}
	if t.rule != "" {
		t.ruleID = t.AddFault(t.rule)
	}
	for _, kind := range t.input {
		t.writeInput(kind, t.orders)
	}
	if t.start == backlog {
		t.startService()
	}
	return t.wait()
}

func (t *trial) loadTopics() {
	lines := fmt.Sprintf(`{"topic": %q, "partitions": %d}`, inputTopic, t.partitions)
	const brokersTime = `{"message.timestamp.type": "LogAppendTime"}`
	lines += fmt.Sprintf(`{"topic": %q, "partitions": %d, "configs": %s}`, outputTopic, t.partitions, brokersTime)
	if t.start == fixture {
		lines += t.nextOrders(1) + `{"topic": "customers", "key": "anna", "value": "gold"}`
	}
	t.Request(http.MethodPost, t.Server.Console+"/api/reset", lines)
}

// nextPartition returns the partition of a new order.
func (t *trial) nextPartition() int32 {
	t.written++
	return int32((t.written - 1) % t.partitions)
}

// nextOrders returns the lines of new orders for a send or a fixture. The value of each order is its kind.
func (t *trial) nextOrders(count int) (lines string) {
	for range count {
		lines += fmt.Sprintf(`{"topic": %q, "partition": %d, "value": %q}`, inputTopic, t.nextPartition(), sent)
	}
	return lines
}

func (t *trial) writeInput(kind inputKind, count int) {
	defer t.note("TEST: %d orders are %s", count, kind)
	if kind == sent {
		t.Request(http.MethodPost, t.Server.Console+"/api/send", t.nextOrders(count))
		return
	}
	producer := newClient(t.bootstrap(), kgo.TransactionalID("test"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	defer producer.Close()
	var orders []*kgo.Record
	for range count {
		orders = append(orders, &kgo.Record{Topic: inputTopic, Partition: t.nextPartition(), Value: []byte(kind)})
	}
	t.Retry("begin a transaction", producer.BeginTransaction)
	harness.Must("write the orders", producer.ProduceSync(t.Ctx, orders...).FirstErr())
	harness.Must("end the transaction", producer.EndTransaction(t.Ctx, kind == committed))
}

func (t *trial) startService() {
	t.service = &service{testCase: t.testCase, program: t.Start(t.client, t.settings()), bootstrap: t.bootstrap(), note: t.note}
	go func() { t.ended <- harness.Catch(t.service.run) }()
}

// bootstrap returns the address of the first broker, because some adapters take no list.
func (t *trial) bootstrap() string {
	first, _, _ := strings.Cut(t.Server.Bootstrap, ",")
	return first
}

// wait waits until idle.
func (t *trial) wait() wait {
	w := wait{called: time.Now()}
	url := fmt.Sprint(t.Server.Console, "/api/wait/idle?timeout=", waitTimeout)
	request, err := http.NewRequestWithContext(t.Ctx, http.MethodGet, url, nil)
	harness.Must("wait", err)
	response, err := http.DefaultClient.Do(request)
	harness.Must("wait", err)
	defer response.Body.Close()
	w.ended = time.Now()
	body, err := io.ReadAll(response.Body)
	harness.Must("wait", err)
	if response.StatusCode >= http.StatusMultipleChoices {
		w.failure = fmt.Sprintf("%s: %s", response.Status, strings.TrimSpace(string(body)))
	}
	t.note("TEST: a wait ends with %s; notes: %q", response.Status, response.Header.Values("Oncelog-Note"))
	return w
}

// noteHits adds the hits of the rule to the steps, and reports whether there are any.
func (t *trial) noteHits() bool {
	var listed struct {
		Hits []struct {
			At           time.Time
			API, Outcome string
		}
	}
	body := t.Request(http.MethodGet, t.Server.Console+"/api/faults/"+t.ruleID+"/hits", "")
	harness.Must("read the hits", json.Unmarshal(body, &listed))
	for _, hit := range listed.Hits {
		t.noteAt(hit.At, "RULE: it hits %s: %s", hit.API, hit.Outcome)
	}
	return len(listed.Hits) > 0
}
