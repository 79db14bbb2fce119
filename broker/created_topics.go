package broker

import (
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/sleep"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/event"
)

// A Metadata request that creates a topic still gets an error. This file reports the clients that then disconnect instead of
// retrying. No other event shows that, because neither a successful Metadata request nor the end of a connection has one.

// maxAwaitedRetries limits the creations that are remembered. The oldest is dropped.
const maxAwaitedRetries = 1000

// An awaitedRetry is a topic that a client's Metadata request has created, and that the client has not requested since.
type awaitedRetry struct {
	conn          int64
	client, topic string

	open     []int64 // conn and the client's later connections, as long as they are open
	hasLater bool    // the client has opened such a connection
}

// awaitedRetries holds such creations. It is safe for concurrent use.
type awaitedRetries struct {
	hasAny atomic.Bool // so that most requests need no lock

	mu   sync.Mutex // guards list
	list []awaitedRetry
}

func (a *awaitedRetries) add(one awaitedRetry) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.list = append(a.list[max(0, len(a.list)+1-maxAwaitedRetries):], one)
	a.hasAny.Store(true)
}

// update calls change for each creation.
func (a *awaitedRetries) update(change func(*awaitedRetry)) {
	if !a.hasAny.Load() {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for i := range a.list {
		change(&a.list[i])
	}
}

// take removes the creations that satisfy is, and returns them.
func (a *awaitedRetries) take(is func(awaitedRetry) bool) (taken []awaitedRetry) {
	if !a.hasAny.Load() {
		return nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, one := range a.list {
		if is(one) {
			taken = append(taken, one)
		}
	}
	a.list = slices.DeleteFunc(a.list, is)
	a.hasAny.Store(len(a.list) > 0)
	return taken
}

// awaitRetry notes that the Metadata request of ctx creates a topic. In a cluster it does nothing, because the retry can go to
// another broker. Neither does it if the client has disconnected already, and so does not get the error.
func (b *core) awaitRetry(ctx context.Context, name string) {
	r := protocol.RequestFrom(ctx)
	if r.Conn != nil && !r.Conn.Abandoned.Load() && b.events.On() && len(b.image().Brokers()) == 1 {
		b.retries.add(awaitedRetry{conn: r.Conn.ID, client: strings.Clone(r.ClientName()), topic: strings.Clone(name), open: []int64{r.Conn.ID}})
	}
}

// noteRetry notes that the client of ctx requests the given topics. Without any, it requests all.
func (b *core) noteRetry(ctx context.Context, topics []kmsg.MetadataRequestTopic) {
	b.retries.take(func(one awaitedRetry) bool {
		names := func(t kmsg.MetadataRequestTopic) bool { return t.Topic != nil && *t.Topic == one.topic }
		return one.client == protocol.RequestFrom(ctx).ClientName() && (len(topics) == 0 || slices.ContainsFunc(topics, names))
	})
}

// noteConnection notes that the client of ctx has opened a connection, on which it may still retry.
func (b *core) noteConnection(ctx context.Context) {
	r := protocol.RequestFrom(ctx)
	b.retries.update(func(one *awaitedRetry) {
		if r.Conn != nil && one.client == r.ClientName() && !slices.Contains(one.open, r.Conn.ID) {
			one.open, one.hasLater = append(one.open, r.Conn.ID), true
		}
	})
}

// endConnection is called after the last request of a connection. If that was the only one of a client, the client gets some
// time to connect again.
func (b *core) endConnection(conn int64) {
	b.shares.EndConnection(conn)
	mayReturn := false
	b.retries.update(func(one *awaitedRetry) {
		one.open = slices.DeleteFunc(one.open, func(id int64) bool { return id == conn })
		mayReturn = mayReturn || one.conn == conn && !one.hasLater
	})
	b.emitMissingRetries(func(one awaitedRetry) bool { return one.hasLater && len(one.open) == 0 })
	if !mayReturn {
		return
	}
	b.server.Go(func(ctx context.Context) {
		if sleep.For(ctx, event.ReconnectTime) {
			b.emitMissingRetries(func(one awaitedRetry) bool { return one.conn == conn && !one.hasLater })
		}
	})
}

// emitMissingRetries forgets the creations that satisfy isGone, and emits an event for each whose topic still exists.
func (b *core) emitMissingRetries(isGone func(awaitedRetry) bool) {
	for _, one := range b.retries.take(isGone) {
		if _, exists := b.topics.load().names[one.topic]; exists {
			e := event.Of(event.Request)
			e.API, e.Action = kmsg.Metadata.Int16(), event.Disconnect
			e.Client, e.Conn, e.Topic = one.client, one.conn, one.topic
			b.events.Add(&e)
		}
	}
}
