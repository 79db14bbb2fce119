package await

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/internal/notes"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/fixture"
	"github.com/oncelog/oncelog/testkit/logread"
)

const (
	// maxWaits limits the number of concurrent waits, and longestWait the timeout of each.
	maxWaits, longestWait = 64, 10 * time.Minute
	// maxCount limits the records that one request may wait for.
	maxCount = 1_000_000
	// maxMembers is more than any group has.
	maxMembers = 100_000
	// maxResponseBytes bounds the records that one request holds, as keep counts them, and maxHeldBytes those of all requests.
	maxResponseBytes, maxHeldBytes = 32 << 20, 64 << 20
	// collectInterval is the number of record bytes that large reads may add between two garbage collections.
	collectInterval = 8 << 20
)

// IdlePath is the path of the wait until idle.
const IdlePath = "/api/wait/idle"

const unreadPath = "/api/wait/unread"

// Ended is the response of /api/wait/transaction.
type Ended struct {
	Committed bool `json:"committed"` // false if it was aborted
}

// Config describes the brokers of a Handler. All fields but Reach may be zero.
type Config struct {
	Reach  []kgo.Opt // the options for connecting to them
	Faults *fault.Set
	Tests
	// Watch runs each wait for the service under test, as service.Harness.Watch does.
	Watch func(context.Context, Watched) error
}

// A handler serves the paths below /api/wait.
type handler struct {
	Config
	reads Reads
	slots chan struct{} // a semaphore for concurrent waits
	held  atomic.Int64  // bytes of records
	added atomic.Int64  // bytes that count toward collectInterval
	noted atomic.Uint64 // the number of the newest event that noteRuleSets has seen
}

// Handler returns an HTTP handler for the following requests. Each takes ?timeout=30s, which is also the default.
//
//	GET /api/wait/idle                                returns 204 once the service has done all its work; its default timeout is 60s
//	GET /api/wait/group?group=billing&topic=orders    returns 204 once the group has read the topic; repeat topic= for several
//	GET /api/wait/group?group=billing&members=2       returns 204 once the group has that many members, and they fetch
//	GET /api/wait/records?topic=receipts&count=3      returns all records once there are that many: a JSON array of a fixture.Record each;
//	                                                  without a count, a missing topic has the status 404
//	GET /api/wait/unread?topic=receipts               returns 204, with a note if the topic has grown since the last read or wait;
//	                                                  without a topic, only if a client has written late after a wait until idle
//	GET /api/wait/transaction?id=pay-1                returns an Ended
//	GET /api/wait/hit?rule=drop+api=EndTxn            returns 204 once the active rule with that text has hit
//
// At the timeout, the status is 504, and the error names the unmet condition. The header Oncelog-Note carries the texts
// of Cluster.Note.
func Handler(config Config) http.Handler {
	h := &handler{Config: config, slots: make(chan struct{}, maxWaits)}
	if h.Watch == nil {
		h.Watch = unwatched
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET "+IdlePath, h.serve(waitUntilIdle))
	mux.HandleFunc("GET /api/wait/group", h.serve(waitForGroup))
	mux.HandleFunc("GET /api/wait/records", h.serve(waitForRecords))
	mux.HandleFunc("GET /api/wait/transaction", h.serve(waitForTransaction))
	mux.HandleFunc("GET /api/wait/hit", h.serve(waitForHit))
	mux.HandleFunc("GET /api/wait/unread", h.serve(noteUnread))
	return mux
}

// A badRequest is an error in the request's parameters.
type badRequest struct{ error }

func badRequestf(format string, args ...any) error { return badRequest{fmt.Errorf(format, args...)} }

// serve returns a handler that runs wait and responds with its result as JSON, with 204 if the result is nil, or with a JSON error.
func (h *handler) serve(wait func(context.Context, *Cluster, *http.Request) (any, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		held := int64(0)
		defer func() { h.held.Add(-held) }()
		c := &Cluster{
			Faults: h.Faults,
			Reads:  &h.reads,
			Tests:  h.Tests,
			Events: h.AllEvents,
			Note:   func(text string) { notes.Add(w.Header(), text) },
			reserve: func(bytes int64) error {
				more := bytes - held
				held = bytes
				all := h.held.Add(more)
				if all > collectInterval && more > 0 {
					h.collectAfter(more)
				}
				return checkHeld(bytes, all, more > 0)
			},
		}
		response, err := h.wait(r, c, wait)
		if err == nil && r.FormValue("members") == "" { // a test can make the notes of a wait for members fail it
			h.noteRuleSets(c)
		}
		w.Header().Set("Content-Type", "application/json")
		records, isRecords := response.([]*kgo.Record)
		switch {
		case err != nil:
			w.WriteHeader(codeOf(err))
			response = map[string]string{"error": err.Error()}
		case response == nil:
			w.WriteHeader(http.StatusNoContent)
			return
		case isRecords:
			_ = writeRecords(w, records) // the client has gone if this fails
			return
		}
		_ = json.NewEncoder(w).Encode(response) // the client has gone if this fails
	}
}

// noteRuleSets gives a note for each subject whose rule set the schema registry has dropped since the last call.
func (h *handler) noteRuleSets(c *Cluster) {
	seen := h.noted.Load()
	dropped := h.Events.Aside(event.RuleSetDropped, seen)
	if len(dropped) == 0 || !h.noted.CompareAndSwap(seen, dropped[len(dropped)-1].N) {
		return // another request gives the notes
	}
	given := map[string]bool{}
	for _, e := range dropped {
		if !given[e.Resource] {
			given[e.Resource] = true
			c.notef("%s: the schema registry %s", cmp.Or(strings.Replace(e.Resource, ":", " ", 1), "all subjects"), e.Reason)
		}
	}
}

// collectAfter counts the bytes that a read has added, and waits for a garbage collection once they reach collectInterval.
// A read leaves several times its size as garbage, so at Go's own pace the heap can grow to four times maxHeldBytes.
func (h *handler) collectAfter(bytes int64) {
	if h.added.Add(bytes) >= collectInterval {
		runtime.GC()
		h.added.Store(0) // only now, so that the other reads wait too
	}
}

// checkHeld returns an error if own, the record bytes that one request holds, exceeds its limit, or if the request
// grows while all, the total of all requests, exceeds its limit.
func checkHeld(own, all int64, grows bool) error {
	switch {
	case own > maxResponseBytes:
		return badRequestf("the records take more than %d MiB: read them with a consumer", maxResponseBytes>>20)
	case all > maxHeldBytes && grows:
		return errNoMemory
	}
	return nil
}

// writeRecords writes the records to w as a JSON array. It encodes one at a time, because the text can be several times
// larger than the records.
func writeRecords(w io.Writer, records []*kgo.Record) error {
	out := bufio.NewWriter(w)
	out.WriteByte('[') // a bufio.Writer keeps its first error
	for i, one := range records {
		one.Timestamp = one.Timestamp.UTC()
		line, err := json.Marshal(fixture.RecordOf(one))
		if err != nil {
			return err
		}
		if i > 0 {
			out.WriteByte(',')
		}
		if _, err := out.Write(line); err != nil {
			return err
		}
	}
	out.WriteString("]\n")
	return out.Flush()
}

func codeOf(err error) int {
	var missing *MissingError
	var invalid badRequest
	switch {
	case errors.As(err, new(noTopicError)):
		return http.StatusNotFound
	case errors.As(err, &missing):
		return http.StatusGatewayTimeout
	case errors.As(err, &invalid):
		return http.StatusBadRequest
	case errors.Is(err, errTooManyWaits), errors.Is(err, errNoMemory):
		return http.StatusTooManyRequests
	}
	return http.StatusBadGateway
}

var (
	errTooManyWaits = fmt.Errorf("%d requests wait already: wait for their end", maxWaits)
	errNoMemory     = fmt.Errorf("the requests that wait hold %d MiB of records: wait for their end", maxHeldBytes>>20)
)

func (h *handler) wait(r *http.Request, c *Cluster, wait func(context.Context, *Cluster, *http.Request) (any, error)) (any, error) {
	timeout := DefaultTimeout
	if r.URL.Path == IdlePath {
		timeout = IdleTimeout
	}
	if text := r.FormValue("timeout"); text != "" {
		var err error
		if timeout, err = time.ParseDuration(text); err != nil || timeout <= 0 || timeout > longestWait {
			return nil, badRequestf("timeout must be a time such as 30s, and at most %v, not %q", longestWait, text)
		}
	}
	select {
	case h.slots <- struct{}{}:
		defer func() { <-h.slots }()
	default:
		return nil, errTooManyWaits
	}
	client, err := kgo.NewClient(slices.Concat(logread.ClientOptions(), h.Reach, []kgo.Opt{kgo.ClientID(ClientID)})...)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	c.Client = client
	var response any
	w := Watched{Timeout: timeout, NeedsService: r.URL.Path == IdlePath}
	w.Wait = func(ctx context.Context) (err error) {
		response, err = wait(ctx, c, r)
		return err
	}
	if r.URL.Path == unreadPath { // it follows the test, when the service may have ended
		err = unwatched(r.Context(), w)
	} else {
		err = h.Watch(r.Context(), w)
	}
	return response, err
}

func waitUntilIdle(ctx context.Context, c *Cluster, _ *http.Request) (any, error) {
	return nil, c.Idle(ctx)
}

func waitForGroup(ctx context.Context, c *Cluster, r *http.Request) (any, error) {
	group, members := r.FormValue("group"), r.FormValue("members")
	topics := r.Form["topic"]
	switch {
	case group == "":
		return nil, badRequestf("group is missing: add ?group=billing")
	case len(topics) == 0 && members == "":
		return nil, badRequestf("say what to wait for: add &topic=orders, or &members=2")
	}
	if members != "" {
		n, err := numberIn("members", members, 0, maxMembers)
		if err == nil {
			err = c.Members(ctx, group, n)
		}
		if err != nil || len(topics) == 0 {
			return nil, err
		}
	}
	return nil, c.Group(ctx, group, topics...)
}

func waitForRecords(ctx context.Context, c *Cluster, r *http.Request) (any, error) {
	topic, count := r.FormValue("topic"), 0
	if topic == "" {
		return nil, badRequestf("topic is missing: add ?topic=receipts")
	}
	if text := r.FormValue("count"); text != "" {
		var err error
		if count, err = numberIn("count", text, 0, maxCount); err != nil {
			return nil, err
		}
	}
	return c.Records(ctx, topic, count)
}

func noteUnread(ctx context.Context, c *Cluster, r *http.Request) (any, error) {
	c.NoteUnread(ctx, r.FormValue("topic"))
	return nil, nil
}

func waitForTransaction(ctx context.Context, c *Cluster, r *http.Request) (any, error) {
	id := r.FormValue("id")
	if id == "" {
		return nil, badRequestf("id is missing: add ?id=pay-1, a transactional id")
	}
	committed, err := c.Transaction(ctx, id)
	return Ended{committed}, err
}

func waitForHit(ctx context.Context, c *Cluster, r *http.Request) (any, error) {
	rule := r.FormValue("rule")
	if rule == "" {
		return nil, badRequestf("rule is missing: pass the text with which the test has added the rule, such as drop api=EndTxn")
	}
	return nil, c.Hit(ctx, rule)
}

func numberIn(name, text string, lowest, highest int) (int, error) {
	n, err := strconv.Atoi(text)
	if err != nil || n < lowest || n > highest {
		return 0, badRequestf("%s must be a number from %d to %d, not %q", name, lowest, highest, text)
	}
	return n, nil
}
