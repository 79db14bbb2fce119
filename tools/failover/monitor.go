package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	probeID       = "probe" // the client id of the probe, and the group whose offsets it fetches
	probeInterval = 50 * time.Millisecond
	probeTimeout  = 2 * time.Second
)

// An exchange is a FindCoordinator or OffsetFetch request with its response. Its times are those of the proxy.
type exchange struct {
	client         string
	api            kmsg.Key
	node           int32 // the broker that FindCoordinator names, or that responds to OffsetFetch
	code           int16 // for the whole group
	sent, received time.Time
	afterGap       bool // the monitor has missed messages since the previous exchange
}

// A monitor records the exchanges of all clients. Its probe keeps sending OffsetFetch to each broker, so that the exchanges show when
// a broker began to refuse its groups.
type monitor struct {
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu        sync.Mutex // guards the fields below
	exchanges []exchange // in the order of their responses
	err       error
}

func startMonitor(ctx context.Context, c *cluster, brokers int) (*monitor, error) {
	probe, err := c.client(kgo.ClientID(probeID))
	if err != nil {
		return nil, err
	}
	m := &monitor{}
	ctx, m.cancel = context.WithCancel(ctx)
	context.AfterFunc(ctx, probe.Close)
	messages, err := c.get(ctx, "/api/monitor?match=api=FindCoordinator,OffsetFetch")
	if err != nil {
		m.cancel()
		return nil, err
	}
	m.running.Go(func() {
		defer messages.Close()
		err := m.read(messages)
		m.mu.Lock()
		defer m.mu.Unlock()
		m.err = fmt.Errorf("the monitor has stopped: %w", err)
	})
	for node := range int32(brokers) {
		m.running.Go(func() {
			for ctx.Err() == nil {
				_, _ = fetchOffsets(ctx, probe, node+1) // read gets the response, and a broker that is down has none
				time.Sleep(probeInterval)
			}
		})
	}
	return m, nil
}

func (m *monitor) stop() {
	m.cancel()
	m.running.Wait()
}

// fetchOffsets sends OffsetFetch for the group of the probe to one broker, and returns the error code of the group.
func fetchOffsets(ctx context.Context, client *kgo.Client, node int32) (code int16, err error) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	group := kmsg.NewOffsetFetchRequestGroup()
	group.Group = probeID
	request := kmsg.NewPtrOffsetFetchRequest()
	request.Groups = append(request.Groups, group)
	response, err := request.RequestWith(ctx, client.Broker(int(node)))
	if err != nil {
		return 0, err
	}
	if len(response.Groups) != 1 {
		return 0, errors.New("the response to OffsetFetch lacks the group")
	}
	return response.Groups[0].ErrorCode, nil
}

// A message is a line of /api/monitor. Newer versions of both responses have their result in a list.
type message struct {
	Time        time.Time
	Conn        int
	Correlation int32
	Direction   string
	Key         kmsg.Key
	ClientID    string `json:"client_id"`
	Node        int32
	Missed      int
	Body        json.RawMessage
}

type result struct {
	ErrorCode            int16
	NodeID               int32
	Coordinators, Groups []result
}

// read records the exchanges in a stream of messages. It always returns an error, which says why the reading ended.
func (m *monitor) read(messages io.Reader) error {
	type requestID struct {
		conn        int
		correlation int32
	}
	sent, gap := map[requestID]time.Time{}, false
	for decoder := json.NewDecoder(messages); ; {
		var one message
		if err := decoder.Decode(&one); err != nil {
			return err
		}
		id := requestID{one.Conn, one.Correlation}
		gap = gap || one.Missed > 0
		if one.Direction == "request" {
			sent[id] = one.Time
			continue
		}
		e, err := one.exchange()
		if err != nil {
			return err
		}
		e.sent, e.afterGap, gap = sent[id], gap, false
		delete(sent, id)
		m.mu.Lock()
		m.exchanges = append(m.exchanges, e)
		m.mu.Unlock()
	}
}

// exchange returns what a response shows of its exchange.
func (m message) exchange() (exchange, error) {
	var r result
	if err := json.Unmarshal(m.Body, &r); err != nil {
		return exchange{}, fmt.Errorf("decode a response to %s: %w", m.Key.Name(), err)
	}
	if list := append(r.Coordinators, r.Groups...); len(list) > 0 {
		r = list[0]
	}
	e := exchange{client: m.ClientID, api: m.Key, node: m.Node, code: r.ErrorCode, received: m.Time}
	if m.Key == kmsg.FindCoordinator {
		e.node = r.NodeID
	}
	return e, nil
}

// results returns the exchanges so far, and an error if the monitor has stopped.
func (m *monitor) results() ([]exchange, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.exchanges, m.err
}
