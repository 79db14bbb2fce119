package processes

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/local"
	"github.com/oncelog/oncelog/internal/sleep"
	"github.com/oncelog/oncelog/protocol/event"
)

// A relay forwards the events of all brokers, which it reads from their HTTP ports.
type relay struct {
	cancel    context.CancelFunc // nil until Relay is called
	following sync.WaitGroup
	cursors   []*cursor // set by Relay
}

// A cursor is how far the events of one broker have been forwarded. It is safe for concurrent use.
type cursor struct {
	broker *process
	mu     sync.Mutex // guards after
	after  uint64
}

func (c *cursor) position() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.after
}

// restart makes c accept the events of a new process, which numbers them from 1.
func (c *cursor) restart() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.after = 0
}

// forward adds e to ring, unless it was forwarded before.
func (c *cursor) forward(e *event.Event, ring *event.Ring) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e.N > c.after {
		c.after = e.N
		ring.Relay(e)
	}
}

func (r *relay) close() {
	if r.cancel != nil {
		r.cancel()
	}
	r.following.Wait()
}

// Relay adds the events that the brokers have reported so far to Events, in time order, and starts goroutines that
// forward their later events until Close. It must be called only once.
func (p *Brokers) Relay() {
	ctx, cancel := context.WithCancel(context.Background())
	p.relay.cancel = cancel
	all := p.list()
	stored := make([][]event.Event, len(all))
	var wg sync.WaitGroup
	for i, one := range all {
		wg.Go(func() {
			stored[i], _ = p.past(ctx, one.URL(), 0) // after a failure, follow fetches these events below
		})
	}
	wg.Wait()
	past := slices.Concat(stored...)
	slices.SortStableFunc(past, func(a, b event.Event) int { return cmp.Compare(a.At, b.At) })
	for i := range past {
		p.Events.Relay(&past[i])
	}
	for i, one := range all {
		c := &cursor{broker: one}
		p.relay.cursors = append(p.relay.cursors, c)
		if last := len(stored[i]) - 1; last >= 0 {
			c.after = stored[i][last].N
		}
		p.relay.following.Go(func() {
			for ctx.Err() == nil {
				if err := p.follow(ctx, c); err != nil { // the broker has exited, or hangs
					sleep.For(ctx, time.Second)
				}
			}
		})
	}
}

// CatchUp adds the events that the running brokers have not sent yet to Events. Their streams lag by up to 100 ms, which is longer
// than many tests. It must be called after Relay.
func (p *Brokers) CatchUp(ctx context.Context) {
	var wg sync.WaitGroup
	for _, c := range p.relay.cursors {
		if state, _ := c.broker.state(); state != local.Running {
			continue
		}
		wg.Go(func() {
			missing, _ := p.past(ctx, c.broker.URL(), c.position()) // after a failure, follow forwards them later
			for i := range missing {
				c.forward(&missing[i], p.Events)
			}
		})
	}
	wg.Wait()
}

const (
	// maxPast is the maximum number of bytes read from one broker's stored events.
	maxPast = 64 << 20
	// maxEventLine is the maximum size of an event in JSON. The names in an event are bounded too.
	maxEventLine = 64 << 10
	// pastTime is the timeout for fetching a broker's stored events.
	pastTime = 2 * time.Second
)

func (p *Brokers) past(ctx context.Context, page string, after uint64) (all []event.Event, err error) {
	ctx, cancel := context.WithTimeout(ctx, pastTime)
	defer cancel()
	response, err := sendRequest(ctx, http.MethodGet, fmt.Sprint(page, "/api/events?follow=false&after=", after), p.Token, nil)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	err = json.NewDecoder(io.LimitReader(response.Body, maxPast)).Decode(&all)
	return all, err
}

// follow streams the events after c from its broker into Events. It returns when the stream fails or ends.
func (p *Brokers) follow(ctx context.Context, c *cursor) error {
	response, err := sendRequest(ctx, http.MethodGet, fmt.Sprint(c.broker.URL(), "/api/events?after=", c.position()), p.Token, nil)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	for lines := bufio.NewReaderSize(response.Body, maxEventLine); ; {
		line, err := lines.ReadSlice('\n')
		if err != nil {
			return err
		}
		if bytes.HasPrefix(line, []byte("event: restart")) {
			c.restart()
		}
		if data, ok := bytes.CutPrefix(line, []byte("data: ")); ok && bytes.Contains(data, []byte(`"kind"`)) {
			var e event.Event
			if err := json.Unmarshal(data, &e); err != nil {
				return err
			}
			c.forward(&e, p.Events)
		}
	}
}

// sendRequest sends one request to a broker's HTTP API, with the bearer token if there is one. A status of 300 or above
// is returned as an error with the server's message.
func sendRequest(ctx context.Context, method, url, token string, body []byte) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	if token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil || response.StatusCode < 300 {
		return response, err
	}
	defer response.Body.Close()
	var refusal struct{ Error string }
	text, err := io.ReadAll(io.LimitReader(response.Body, maxEventLine))
	if json.Unmarshal(text, &refusal) != nil {
		refusal.Error = strings.TrimSpace(string(text))
	}
	return nil, errors.Join(err, errors.New(refusal.Error))
}
