package demo

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/members"
)

// A Client is a franz-go client that reports its actions as steps, counts records in the scene's ledger, and can crash.
type Client struct {
	*kgo.Client
	Name string

	scene  *Scene
	die    context.CancelFunc
	closed atomic.Bool
	dead   atomic.Bool // it crashed, and reports no more steps

	carrying sync.WaitGroup // goroutines of the farConns

	mu       sync.Mutex // guards conns, read, last, attempts and inFlight
	conns    []net.Conn
	read     map[string]map[int32]int64 // the newest offset that the application has received
	last     string                     // key of the record that it received last
	attempts map[string]int             // by key, the requests with a record since the application sent it
	inFlight map[exchange][]string      // the keys in each Produce request that has no response yet

	fetched  chan struct{} // closed when it has started to fetch
	fetching sync.Once
}

// Client creates a named client that connects through the demo's proxy. The application's options are applied on top of
// short retry intervals.
func (sc *Scene) Client(name string, opts ...kgo.Opt) *Client {
	c, all := sc.newClient(name, opts)
	client, err := kgo.NewClient(all...)
	c.begin(client, err)
	return c
}

func (sc *Scene) newClient(name string, opts []kgo.Opt) (*Client, []kgo.Opt) {
	alive, die := context.WithCancel(context.Background())
	c := &Client{Name: name, scene: sc, die: die, read: map[string]map[int32]int64{}, fetched: make(chan struct{})}
	c.attempts, c.inFlight = map[string]int{}, map[exchange][]string{}
	all := append(fastOptions(), kgo.WithContext(alive), kgo.SeedBrokers(sc.Brokers()), kgo.ClientID(name), kgo.Dialer(c.dial), kgo.WithHooks(&hooks{c}))
	if slices.Contains(sc.stage.demo.Needs.Users, name) {
		all = append(all, kgo.SASL(logIn(name)))
	} else {
		all = append(all, sc.stage.options.Access.login()...)
	}
	return c, append(all, opts...)
}

func (c *Client) begin(client *kgo.Client, err error) {
	if err != nil {
		c.die()
		c.scene.must(err)
	}
	c.Client = client
	if !c.scene.plan.Quiet {
		c.scene.stage.narrated.Store(client.OptValue(kgo.ClientID), c)
	}
	c.scene.stage.clients = append(c.scene.stage.clients, c)
}

// Producer creates a named client that connects through the demo's proxy and writes to sc.Topic by default.
func (sc *Scene) Producer(name string, opts ...kgo.Opt) *Client {
	return sc.Client(name, append([]kgo.Opt{kgo.DefaultProduceTopic(sc.Topic)}, opts...)...)
}

// send produces a record and waits for the response. An error aborts the current scene of the demo.
func (c *Client) send(ctx context.Context, r *kgo.Record) {
	c.scene.must(c.ProduceSync(ctx, r).FirstErr())
}

// member returns opts preceded by the options for a member of the consumer group sc.Group that reads sc.Topic from its
// start. It registers the group for deletion when the demo ends.
func (sc *Scene) member(opts []kgo.Opt) []kgo.Opt {
	sc.addGroup(sc.Group)
	return append([]kgo.Opt{kgo.ConsumerGroup(sc.Group), kgo.ConsumeTopics(sc.Topic), earliest()}, opts...)
}

// NewGroup returns the name for an additional consumer group, sc.Group plus the suffix what, and registers it for
// deletion when the demo ends.
func (sc *Scene) NewGroup(what string) string {
	name := sc.Group + "-" + what
	sc.addGroup(name)
	return name
}

// addGroup registers a group for deletion when the demo ends.
func (sc *Scene) addGroup(name string) {
	if !slices.Contains(sc.stage.groups, name) {
		sc.stage.groups = append(sc.stage.groups, name)
	}
}

// Consumer creates a named member of the consumer group sc.Group that reads sc.Topic, with auto-commit disabled.
func (sc *Scene) Consumer(name string, opts ...kgo.Opt) *Client {
	return sc.AutoConsumer(name, append([]kgo.Opt{kgo.DisableAutoCommit()}, opts...)...)
}

// AutoConsumer creates a named member of the consumer group sc.Group that reads sc.Topic and commits automatically.
func (sc *Scene) AutoConsumer(name string, opts ...kgo.Opt) *Client {
	return sc.Client(name, sc.member(opts)...)
}

// A worker polls one record, calls work and commits.
type worker func(work func(*kgo.Record) error) error

// Session creates a member of the consumer group sc.Group that commits its offsets in transactions, and a worker
// function that processes one record per transaction. The options must include a transactional id.
func (sc *Scene) Session(ctx context.Context, name string, opts ...kgo.Opt) (*Client, worker) {
	c, all := sc.newClient(name, sc.member(opts))
	session, err := kgo.NewGroupTransactSession(all...)
	if err != nil {
		c.die()
		sc.must(err)
	}
	c.begin(session.Client(), nil)
	return c, func(work func(*kgo.Record) error) error { return workInTransaction(ctx, session, work) }
}

func (c *Client) dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := c.scene.stage.dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed.Load() {
		return nil, errors.Join(errors.New("the client has crashed"), conn.Close())
	}
	if away := c.scene.plan.Away; away > 0 {
		conn = newFarConn(conn, away, &c.carrying)
	}
	c.conns = append(c.conns, conn)
	return conn, nil
}

// Close shuts the client down cleanly and leaves its group. It may be called more than once.
func (c *Client) Close() {
	if !c.closed.Swap(true) {
		c.CloseAllowingRebalance()
		c.die()
		c.carrying.Wait()
	}
}

// Crash ends the client as kill -9 does: it drops its connections without leaving the group or committing. It then
// removes the member from the group, so that the demo need not wait for the session timeout. It may be called more than
// once.
func (c *Client) Crash(ctx context.Context) {
	if c.dead.Swap(true) {
		return
	}
	c.scene.Breaks(c.Name, "crashes")
	member, _ := c.GroupMetadata()
	c.closed.Store(true)
	c.die()
	c.mu.Lock()
	for _, conn := range c.conns {
		_ = conn.Close() // as the operating system does for a dead process
	}
	c.mu.Unlock()
	c.CloseAllowingRebalance()
	c.carrying.Wait()
	c.leave(ctx, member)
}

// leave removes the crashed client, whose member id is member, from its consumer group with a LeaveGroup request from
// another client. It does nothing if member is empty.
func (c *Client) leave(ctx context.Context, member string) {
	if member == "" {
		return
	}
	if err := members.Remove(ctx, c.scene.stage.plain, members.Member{Group: c.scene.Group, ID: member}); err != nil {
		c.scene.must(fmt.Errorf("remove %s from its group: %w", c.Name, err))
	}
}

// Positioned waits until the consumer has resolved its start offset and sent its first Fetch request.
func (c *Client) Positioned(ctx context.Context) {
	select {
	case <-c.fetched:
	case <-ctx.Done():
		c.scene.must(fmt.Errorf("%s does not fetch: %w", c.Name, ctx.Err()))
	}
}

// KilledBy runs work, and crashes the client if the fault rule with the given id hits before work returns. It then
// returns errCrash, and otherwise the result of work.
func (c *Client) KilledBy(ctx context.Context, rule string, work func() error) error {
	watching, stop := context.WithCancel(ctx)
	defer stop()
	done, struck := make(chan error, 1), make(chan error, 1)
	go func() { done <- work() }()
	go func() { struck <- c.scene.stage.faults.Wait(watching, rule, 1) }()
	select {
	case err := <-done:
		stop()
		<-struck
		return err
	case err := <-struck:
		if err == nil {
			c.Crash(ctx)
		}
		<-done // the result of a crashed client is ignored
		return errors.Join(err, errCrash)
	}
}

// Each calls one, which polls and handles records, repeatedly until the client has received the last record that is now
// visible to it in each partition of the demo scene's topic, or until one fails.
func (c *Client) Each(ctx context.Context, one func() error) error {
	ends := map[int32]int64{}
	note := func(r *kgo.Record) { ends[r.Partition] = r.Offset + 1 }
	var err error
	if c.OptValue(kgo.FetchIsolationLevel) == kgo.ReadCommitted() {
		err = c.scene.ReadCommitted(ctx, c.scene.Topic, note)
	} else {
		err = c.scene.read(ctx, c.scene.Topic, kgo.ReadUncommitted(), note)
	}
	for err == nil && !c.has(c.scene.Topic, ends) {
		err = one()
	}
	return err
}

func (c *Client) has(topic string, ends map[int32]int64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for partition, end := range ends {
		at, any := c.read[topic][partition]
		if end > 0 && (!any || at < end-1) {
			return false
		}
	}
	return true
}

// hooks are the franz-go hooks that report a client's actions as steps.
type hooks struct{ c *Client }

// keyOf returns the name under which a demo reports a record: its key, or its value if it has no key.
func keyOf(r *kgo.Record) string {
	if len(r.Key) > 0 {
		return string(r.Key)
	}
	return string(r.Value)
}

// does adds an action of the client to the demo's narration, unless the client has crashed or the scene is quiet.
func (c *Client) does(record, format string, args ...any) {
	if !c.scene.plan.Quiet && !c.dead.Load() {
		c.scene.Does(c.Name, record, format, args...)
	}
}

// OnProduceRecordBuffered is called when the application sends a record. It counts the record as sent if it is for the
// scene's topic. The step for it follows when the proxy sees the request.
func (h *hooks) OnProduceRecordBuffered(r *kgo.Record) {
	if r.Topic == h.c.scene.Topic {
		h.c.scene.ledger.count(keyOf(r), func(row *Row) { row.Sent++ })
	}
	if h.c.OptValue(kgo.RequiredAcks) == kgo.NoAck() { // the client may be done before the proxy sees the request
		h.c.does(keyOf(r), "sends %s (acks=0)", keyOf(r))
		return
	}
	if h.c.OptValue(kgo.ProducerLinger) != time.Duration(0) {
		h.c.does(keyOf(r), "puts %s into its buffer", keyOf(r))
	}
	h.c.mu.Lock()
	defer h.c.mu.Unlock()
	h.c.attempts[keyOf(r)] = 0
}

// OnProduceRecordUnbuffered is called with the result of a produced record. It adds a step to the demo's narration, and
// counts a record for the scene's topic as failed or, except with acks=0, as acknowledged.
func (h *hooks) OnProduceRecordUnbuffered(r *kgo.Record, err error) {
	if err != nil {
		if r.Topic == h.c.scene.Topic && !h.c.dead.Load() {
			h.c.scene.ledger.count(keyOf(r), func(row *Row) { row.Failed++ })
		}
		h.c.does(keyOf(r), "gets an error for %s: %v", keyOf(r), err)
		return
	}
	if h.c.OptValue(kgo.RequiredAcks) == kgo.NoAck() {
		h.c.does(keyOf(r), "gets no response, and assumes that %s is stored", keyOf(r))
		return
	}
	if r.Topic == h.c.scene.Topic {
		h.c.scene.ledger.count(keyOf(r), func(row *Row) { row.Acked++ })
	}
	h.c.does(keyOf(r), "gets the response: %s is stored at offset %d", keyOf(r), r.Offset)
}

// OnBrokerWrite is called after each attempt to write a request. It signals the client's first successful Fetch write,
// for Positioned.
func (h *hooks) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, err error) {
	if key == kmsg.Fetch.Int16() && err == nil {
		h.c.fetching.Do(func() { close(h.c.fetched) })
	}
}

// OnFetchRecordUnbuffered is called when a fetched record leaves the client's buffer. If the application polled it, the
// hook notes its offset and adds a step to the demo's narration.
func (h *hooks) OnFetchRecordUnbuffered(r *kgo.Record, polled bool) {
	if !polled {
		return
	}
	h.c.mu.Lock()
	if h.c.read[r.Topic] == nil {
		h.c.read[r.Topic] = map[int32]int64{}
	}
	h.c.read[r.Topic][r.Partition], h.c.last = r.Offset, keyOf(r)
	h.c.mu.Unlock()
	h.c.does(keyOf(r), "reads %s at offset %d", keyOf(r), r.Offset)
}

// OnBrokerE2E is called when a request has its response or has failed. If a request that writes or commits has failed,
// it adds a step to the demo's narration.
func (h *hooks) OnBrokerE2E(_ kgo.BrokerMetadata, key int16, e2e kgo.BrokerE2E) {
	switch kmsg.Key(key) {
	case kmsg.Produce, kmsg.OffsetCommit, kmsg.TxnOffsetCommit, kmsg.EndTxn, kmsg.InitProducerID:
		if e2e.Err() != nil {
			h.c.does(h.c.lastRead(), "gets no response to its %s request", kmsg.NameForKey(key))
		}
	}
}
