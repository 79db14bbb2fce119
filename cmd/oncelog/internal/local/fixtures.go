package local

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/internal/iomutex"
	"github.com/oncelog/oncelog/internal/textfile"
	"github.com/oncelog/oncelog/testkit/fixture"
	"github.com/oncelog/oncelog/testkit/logread"
)

// This file loads fixtures into brokers, at their start and after a reset.

// clientOptions returns the options with which this process connects directly to the brokers, bypassing the proxy.
func (c *Cluster) clientOptions() []kgo.Opt {
	var direct []string
	for _, n := range c.Nodes {
		direct = append(direct, n.Address)
	}
	return append([]kgo.Opt{kgo.SeedBrokers(direct...)}, c.Access.Options()...)
}

// clientOptionsAs returns the options for connecting directly to the brokers, with the given client id.
func (c *Cluster) clientOptionsAs(clientID string) []kgo.Opt {
	return append(c.clientOptions(), kgo.ClientID(clientID))
}

// Prepare validates a fixture against the topic rules of brokers with these properties and makes it ready to load, so
// that errors are found before anything is changed. keepTimes leaves the records' timestamps as they are.
func Prepare(f *fixture.Fixture, properties map[string]string, keepTimes bool) (*fixture.Prepared, error) {
	rules, err := broker.TopicRulesOf(properties)
	if err != nil {
		return nil, err
	}
	return f.Prepare(rules, keepTimes)
}

// StartFrom loads a fixture into newly started brokers, before other clients are served. If they already have topics,
// it loads nothing and returns false.
func (c *Cluster) StartFrom(ctx context.Context, p *fixture.Prepared) (loaded bool, err error) {
	start := func(ctx context.Context, clientID string) error {
		client, err := kgo.NewClient(append(logread.ClientOptions(), c.clientOptionsAs(clientID)...)...)
		if err != nil {
			return err
		}
		defer client.Close()
		topics, err := kadm.NewClient(client).ListTopics(ctx)
		if err != nil {
			return fmt.Errorf("load the fixture: %w", err)
		}
		if len(topics) > 0 {
			return nil
		}
		loaded = true
		return p.Load(ctx, c.clientOptionsAs(clientID)...)
	}
	if here, ok := c.Brokers.(Here); ok {
		err = here.Healthy().WhileClientsWait(ctx, start)
	} else { // the ports of processes are new, so there are no other clients yet
		err = start(ctx, "oncelog")
	}
	if loaded && err == nil {
		c.steps.Loaded(c.Events, p.TopicsWithRecords())
	}
	return loaded, err
}

// A Start is a fixture that brokers load after a reset.
type Start struct {
	Text      []byte // only for brokers in other processes
	KeepTimes bool

	inputs  []string                                    // the topics with records
	replace func(context.Context, *broker.Broker) error // resets the cluster of a broker in this process, and loads the fixture
}

// A wrongFixture is an error in a fixture or a reset request. It is reported with status 400.
type wrongFixture struct{ error }

// resetHandler returns the handler for POST /api/reset. It serializes resets, because two tests may request one at the
// same time. A waiting request has not read its body yet, so only one fixture is in memory.
func (c *Cluster) resetHandler() http.HandlerFunc {
	running := iomutex.New()
	return func(w http.ResponseWriter, r *http.Request) {
		err := checkReset(r)
		if err == nil {
			err = c.resetAlone(running, w, r)
		}
		if err == nil {
			w.WriteHeader(http.StatusNoContent)
			return
		}
		discardBody(w, r)
		var line *textfile.LineError
		switch {
		case errors.As(err, new(wrongFixture)):
			http.Error(w, "the fixture was not loaded, and nothing was deleted: "+err.Error(), http.StatusBadRequest)
		case errors.As(err, &line):
			http.Error(w, err.Error(), http.StatusBadRequest)
		default:
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	}
}

// resetAlone acquires the mutex running, waiting at most ResetTime, and performs the reset that r requests.
func (c *Cluster) resetAlone(running iomutex.Mutex, w http.ResponseWriter, r *http.Request) error {
	waiting, cancel := context.WithTimeout(r.Context(), ResetTime)
	defer cancel()
	if err := running.LockContext(waiting); err != nil {
		return fmt.Errorf("nothing was deleted, because another reset has not ended: %w", err)
	}
	defer running.Unlock()
	limitReading(w)
	if r.ContentLength < 0 || r.ContentLength > largeFixture || r.URL.Query().Has("fixture") {
		defer CollectOften()()
	}
	return c.reset(r)
}

// largeFixture is the size in bytes above which a fixture dominates the memory of the process.
const largeFixture = 8 << 20

// CollectOften makes the garbage collector run more often, until restore is called. By default, the heap would grow to
// twice the size of a fixture.
func CollectOften() (restore func()) {
	const percent = 40
	was := debug.SetGCPercent(percent)
	return func() { debug.SetGCPercent(was) }
}

// limitReading sets a deadline for reading the request body, so that a stalled client does not block other resets.
func limitReading(w http.ResponseWriter) {
	_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(ResetTime)) // fails only if there is no connection
}

// discardBody reads the rest of a failed request, because many clients read the response only after they have sent the whole body.
func discardBody(w http.ResponseWriter, r *http.Request) {
	limitReading(w)
	_, _ = io.CopyN(io.Discard, r.Body, 4*fixture.MaxSize) // the request has failed already
}

// checkReset validates the query parameters and the content length of a reset request, without reading its body.
func checkReset(r *http.Request) error {
	for name := range r.URL.Query() {
		if name != "fixture" && name != "keep_times" && name != "token" {
			return wrongFixture{fmt.Errorf("the parameter %q is not known: a reset takes fixture and keep_times", name)}
		}
	}
	if r.ContentLength > fixture.MaxSize {
		return wrongFixture{fixture.ErrTooLarge}
	}
	return nil
}

// reset ends the faults, deletes all data, and loads the fixture of the request, if it has one. If the fixture is
// invalid, nothing is deleted.
func (c *Cluster) reset(r *http.Request) error {
	start, err := c.startOf(r)
	if err != nil {
		return wrongFixture{err}
	}
	ctx, cancel := context.WithTimeout(r.Context(), ResetTime)
	defer cancel()
	if start == nil {
		return c.Reset(ctx)
	}
	if err := c.rules.End(ctx); err != nil {
		return err
	}
	if err := c.Brokers.ResetTo(ctx, *start); err != nil {
		return err
	}
	c.steps.Loaded(c.Events, start.inputs)
	return nil
}

// startOf reads the fixture that a reset request names or has as its body. It returns nil if there is none; an empty
// object counts as none, because some programs send it with every request. A request with keep_times must have a
// fixture, so that an empty file does not delete everything.
func (c *Cluster) startOf(r *http.Request) (*Start, error) {
	query := r.URL.Query()
	keepTimes := query.Get("keep_times") == "true"
	if !query.Has("fixture") {
		body := bufio.NewReader(r.Body)
		first, err := body.Peek(body.Size())
		if err != nil && !errors.Is(err, io.EOF) {
			return nil, err
		}
		if text := string(bytes.TrimSpace(first)); err != nil && !query.Has("keep_times") && (text == "" || text == "{}") {
			return nil, nil
		}
		return c.readStart(body, keepTimes)
	}
	if checkNoBody(r) != nil {
		return nil, errors.New("the request names a fixture and has a body; leave out one of them")
	}
	path, known := c.Fixtures[query.Get("fixture")]
	if !known {
		return nil, noSuchFixture(query.Get("fixture"), slices.Sorted(maps.Keys(c.Fixtures)))
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	start, err := c.readStart(file, keepTimes)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return start, nil
}

func (c *Cluster) readStart(from io.Reader, keepTimes bool) (*Start, error) {
	var text bytes.Buffer
	_, here := c.Brokers.(Here)
	if !here {
		from = io.TeeReader(from, &text)
	}
	f, err := c.Base.Read(from)
	if err != nil {
		return nil, err
	}
	ready, err := Prepare(f, c.Nodes[0].Properties, keepTimes)
	if err != nil {
		return nil, err
	}
	start := &Start{Text: text.Bytes(), KeepTimes: keepTimes, inputs: ready.TopicsWithRecords()}
	if here {
		start.replace = func(ctx context.Context, b *broker.Broker) error { return ready.Replace(ctx, b, c.clientOptions()...) }
	}
	return start, nil
}

func noSuchFixture(name string, known []string) error {
	if len(known) == 0 {
		return fmt.Errorf("there is no file %q, and the broker was not started with one", name)
	}
	return fmt.Errorf("the broker was not started with a fixture %s, but with %s", name, strings.Join(known, ", "))
}

// FixtureNames maps the base name of each file, by which a reset can select it, to its path.
func FixtureNames(files []string) map[string]string {
	names := map[string]string{}
	for _, file := range files {
		names[filepath.Base(file)] = file
	}
	return names
}
