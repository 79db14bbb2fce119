package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/oncelog/oncelog/protocol/event"
)

const (
	// maxReaders limits the number of concurrent event streams.
	maxReaders = 64
	// burst is the number of events that are read from the ring at a time.
	burst = 128
	// flushInterval is the minimum time between two writes to an event stream. Events in between are sent together.
	flushInterval = 100 * time.Millisecond
	// keepAliveInterval is the idle time after which a comment is sent, to detect a client that has disconnected.
	keepAliveInterval = 15 * time.Second
	// watchInterval is how often the stream of a page looks for changes that no event reports.
	watchInterval = 200 * time.Millisecond
	// writeTime is the write timeout of a stream. A client that reconnects continues where it was.
	writeTime = 10 * time.Second
)

func (s *Server) serveEvents(w http.ResponseWriter, r *http.Request) {
	if s.cfg.Events == nil {
		fail(w, http.StatusNotFound, "this cluster does not publish events: use /api/state instead")
		return
	}
	f, err := filterOf(r)
	if err != nil {
		fail(w, http.StatusBadRequest, err.Error())
		return
	}
	select {
	case s.readers <- struct{}{}:
		defer func() { <-s.readers }()
	default:
		w.Header().Set("Retry-After", "5")
		fail(w, http.StatusServiceUnavailable, fmt.Sprintf("already %d clients are reading events, which is the limit: close one of them", maxReaders))
		return
	}
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	defer context.AfterFunc(s.ctx, cancel)()
	t := &eventStream{ring: s.cfg.Events, filter: f, to: w, control: http.NewResponseController(w), events: make([]event.Event, burst)}
	if r.FormValue("follow") == "false" {
		t.list()
		return
	}
	if run := r.FormValue("run"); run != "" {
		t.ofOtherRun, t.version = run != s.run, s.version
	}
	t.follow(ctx)
}

// version returns a text that changes with the fault rules and with the states of the brokers.
func (s *Server) version() string {
	version := fmt.Sprint(s.cfg.brokers())
	if s.cfg.RulesVersion != nil {
		version += s.cfg.RulesVersion()
	}
	return version
}

// A filter selects the events for a client, and the position after which they start. Empty fields match everything.
type filter struct {
	after                      uint64
	kinds                      []event.Kind
	topic, txid, client, group string
	pid                        int64
	node                       int64
}

// filterOf parses the event filter from the request's query. The Last-Event-ID header, which a browser sends when it
// reconnects, takes precedence over ?after=.
func filterOf(r *http.Request) (f filter, err error) {
	number := func(name, text string, none int64) int64 {
		if text == "" {
			return none
		}
		n, bad := strconv.ParseInt(text, 10, 64)
		if bad != nil || n < 0 {
			err = errors.Join(err, fmt.Errorf("%s must be a number, not %q", name, text))
		}
		return n
	}
	f = filter{topic: r.FormValue("topic"), txid: r.FormValue("txid"), client: r.FormValue("client"), group: r.FormValue("group")}
	f.pid, f.node = number("pid", r.FormValue("pid"), -1), number("node", r.FormValue("node"), -1)
	f.after = uint64(number("after", cmp.Or(r.Header.Get("Last-Event-ID"), r.FormValue("after")), 0))
	for name := range strings.SplitSeq(r.FormValue("kind"), ",") {
		if name == "" {
			continue
		}
		kind, bad := event.KindOf(name)
		err = errors.Join(err, bad)
		f.kinds = append(f.kinds, kind)
	}
	return f, err
}

func (f *filter) wants(e *event.Event) bool {
	named := func(want, is string) bool { return want == "" || want == is }
	return (len(f.kinds) == 0 || slices.Contains(f.kinds, e.Kind)) &&
		named(f.topic, e.Topic) && named(f.txid, e.TransactionalID) && named(f.client, e.Client) && named(f.group, e.Group) &&
		(f.pid < 0 || f.pid == e.ProducerID) && (f.node < 0 || f.node == int64(e.Node))
}

// An eventStream sends events to one HTTP client. Its memory is bounded: a slow client sees a gap where the ring has
// overwritten events.
type eventStream struct {
	ring    *event.Ring
	filter  filter
	to      http.ResponseWriter
	control *http.ResponseController
	events  []event.Event
	text    []byte
	gap     uint64 // the end of the last gap that was reported to the client

	ofOtherRun bool          // the client's position is from another process
	version    func() string // nil unless the client has named its run
	told       string        // the version that was last reported to the client
}

// follow streams the matching events as server-sent events until the client disconnects or ctx ends.
func (t *eventStream) follow(ctx context.Context) {
	t.to.Header().Set("Content-Type", "text/event-stream")
	t.text = append(t.text, "retry: 1000\n\n"...)
	if t.ofOtherRun || t.filter.after > t.ring.Last() {
		t.filter.after = 0
		t.text = append(t.text, "event: restart\ndata: {}\n\n"...)
	}
	rest := time.NewTicker(flushInterval)
	defer rest.Stop()
	for t.noteChange(); t.send() == nil && t.control.Flush() == nil; t.noteChange() {
		select {
		case <-rest.C:
		case <-ctx.Done():
			return
		}
		hasNews := t.await(ctx)
		if ctx.Err() != nil {
			return
		}
		if !hasNews {
			t.text = append(t.text, ":\n\n"...)
		}
	}
}

// await waits for an event or a new version, and returns false if there is none within keepAliveInterval.
func (t *eventStream) await(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, keepAliveInterval)
	defer cancel()
	if t.version == nil {
		return t.ring.Wait(ctx, t.filter.after) == nil
	}
	for ctx.Err() == nil {
		short, stop := context.WithTimeout(ctx, watchInterval)
		err := t.ring.Wait(short, t.filter.after)
		stop()
		if err == nil || t.version() != t.told {
			return true
		}
	}
	return false
}

// noteChange buffers "event: changed" if the client has not been told of the present version.
func (t *eventStream) noteChange() {
	if t.version == nil {
		return
	}
	if now := t.version(); now != t.told {
		t.told, t.text = now, append(t.text, "event: changed\ndata: {}\n\n"...)
	}
}

// send writes to the HTTP client, as server-sent events, the matching broker events after the last one sent, and a gap
// notice if the ring buffer has dropped some.
func (t *eventStream) send() error {
	for upTo := t.ring.Last(); ; {
		n, dropped := t.ring.Read(t.filter.after, t.events)
		if dropped > t.gap {
			t.text = fmt.Appendf(t.text, "event: gap\ndata: {\"after\":%d,\"up_to\":%d}\n\n", max(t.filter.after, t.gap), dropped)
			t.gap = dropped
		}
		for i := range t.events[:n] {
			e := &t.events[i]
			t.filter.after = e.N
			if t.filter.wants(e) {
				t.text = append(strconv.AppendUint(append(t.text, "id: "...), e.N, 10), "\ndata: "...)
				t.text = append(e.AppendJSON(t.text), "\n\n"...)
			}
		}
		if err := t.write(); err != nil {
			return err
		}
		if n < len(t.events) || t.filter.after >= upTo {
			return nil
		}
	}
}

// write writes the buffered t.text to the client with a deadline, and empties the buffer.
func (t *eventStream) write() error {
	if len(t.text) == 0 {
		return nil
	}
	if err := t.control.SetWriteDeadline(time.Now().Add(writeTime)); err != nil && !errors.Is(err, http.ErrNotSupported) {
		return err
	}
	_, err := t.to.Write(t.text)
	t.text = t.text[:0]
	return err
}

// list responds with the matching broker events in the ring buffer as a JSON array. It sets the Oncelog-Gap header if
// some events after the requested number were dropped.
func (t *eventStream) list() {
	t.to.Header().Set("Content-Type", "application/json")
	t.text = append(t.text, '[')
	first, begin := true, t.filter.after
	for upTo := t.ring.Last(); ; {
		n, dropped := t.ring.Read(t.filter.after, t.events)
		if dropped > 0 && t.filter.after == begin {
			t.to.Header().Set("Oncelog-Gap", "true")
		}
		for i := range t.events[:n] {
			e := &t.events[i]
			t.filter.after = e.N
			if !t.filter.wants(e) || e.N > upTo {
				continue
			}
			if !first {
				t.text = append(t.text, ",\n"...)
			}
			first = false
			t.text = e.AppendJSON(t.text)
		}
		if n < len(t.events) || t.filter.after >= upTo {
			break
		}
		if t.write() != nil {
			return
		}
	}
	t.text = append(t.text, "]\n"...)
	_ = t.write() // the client has gone if this fails
}
