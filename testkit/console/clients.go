package console

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/semaphore"

	"github.com/oncelog/oncelog/internal/iomutex"
	"github.com/oncelog/oncelog/internal/library"
)

// The client IDs with which the page produces and consumes, and the producer's transactional ID.
const (
	producerID    = "page producer"
	consumerID    = "page reader"
	transactionID = "page"
)

const (
	// producerIdleTime is how long a producer is kept after its last request. It is longer than a transaction may take, and also
	// limits a request that a rule holds.
	producerIdleTime = 20 * time.Minute
	// transactionTime is the transaction timeout. It is the most that Kafka allows by default, because users read and talk while a
	// transaction is open.
	transactionTime = 15 * time.Minute
)

// clients serves /api/records. It produces and consumes as applications do, over the same path to the brokers. A
// producer is kept between requests, so that it keeps its producer ID.
type clients struct {
	options []kgo.Opt
	holds   Holds
	text    Text
	ctx     context.Context
	cancel  context.CancelFunc
	sent    atomic.Uint64 // records
	sending chan struct{} // a semaphore for concurrent requests
	reading chan struct{}
	running sync.WaitGroup // requests, and producers that are being closed

	sendingBytes *semaphore.Weighted // of the records of these requests

	mu          sync.Mutex // guards the fields below, and the cancellation of ctx
	producers   map[producerKind]*producer
	workers     map[string]commands // by their numbers
	workerCount int                 // number of workers created so far
}

// A producerKind holds the settings that distinguish the cached producers.
type producerKind struct {
	acks                      string
	idempotent, transactional bool
}

// A producer is a cached Kafka client that produces records.
type producer struct {
	of     *clients
	kind   producerKind
	client *kgo.Client
	idle   *time.Timer   // drops the producer when it fires
	txnMu  iomutex.Mutex // held while a request uses the transaction
	open   bool          // a transaction is open; guarded by txnMu
}

func newClients(options []kgo.Opt, text Text) *clients {
	c := &clients{
		options: options, text: text, sending: make(chan struct{}, maxSends), reading: make(chan struct{}, maxReads),
		producers: map[producerKind]*producer{}, workers: map[string]commands{}, sendingBytes: semaphore.NewWeighted(maxSendingBytes),
	}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	return c
}

func (c *clients) handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /api/records", c.serveSend)
	mux.HandleFunc("POST /api/records/{end}", c.serveEnd)
	mux.HandleFunc("GET /api/records", c.serveRead)
	mux.HandleFunc("POST /api/records/workers/{worker}/{do}", c.serveWorkerDo)
	mux.HandleFunc("POST /api/topics", c.serveTopic)
	return mux
}

// close cancels all requests, closes all clients, and waits for them.
func (c *clients) close() {
	c.mu.Lock()
	c.cancel()
	producers := c.producers
	c.producers = nil
	c.mu.Unlock()
	for _, p := range producers {
		p.idle.Stop()
		p.client.Close()
	}
	c.running.Wait()
}

var errClosing = errors.New("the server is closing")

// begin acquires a slot of the semaphore slots for the request r, and returns a context that ends after limit, with the
// request, or when c is closed. The caller must call done. begin fails immediately if no slot is free or c is closed.
func (c *clients) begin(r *http.Request, slots chan struct{}, limit time.Duration) (ctx context.Context, done func(), err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ctx.Err() != nil {
		return nil, nil, errClosing
	}
	select {
	case slots <- struct{}{}:
	default:
		return nil, nil, fmt.Errorf("%d such requests wait already: wait for their end, or close other pages", cap(slots))
	}
	c.running.Add(1)
	ctx, cancel := context.WithTimeout(r.Context(), limit)
	stop := context.AfterFunc(c.ctx, cancel)
	return ctx, func() {
		stop()
		cancel()
		<-slots
		c.running.Done()
	}, nil
}

// acks maps the values of Kafka's acks setting to client options.
var acks = map[string]kgo.Acks{"all": kgo.AllISRAcks(), "1": kgo.LeaderAck(), "0": kgo.NoAck()}

// producer returns the cached Kafka producer with the settings in kind and resets its idle timer, or creates one. It
// fails if c is closed.
func (c *clients) producer(kind producerKind) (*producer, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ctx.Err() != nil {
		return nil, errClosing
	}
	if p := c.producers[kind]; p != nil {
		p.idle.Reset(producerIdleTime)
		return p, nil
	}
	options := []kgo.Opt{kgo.ClientID(producerID), kgo.RequiredAcks(acks[kind.acks]), kgo.RecordPartitioner(anyOrChosen{kgo.StickyKeyPartitioner(nil)}), kgo.AllowAutoTopicCreation()}
	if !kind.idempotent {
		options = append(options, kgo.DisableIdempotentWrite())
	}
	if kind.transactional {
		options = append(options, kgo.TransactionalID(transactionID), kgo.TransactionTimeout(transactionTime))
	}
	options = c.withDefaults(options)
	if c.holds.IsHeld != nil {
		options = append(options, kgo.Dialer(c.holds.dial))
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		return nil, err
	}
	p := &producer{of: c, kind: kind, client: client, txnMu: iomutex.New()}
	p.idle = time.AfterFunc(producerIdleTime, p.drop)
	c.producers[kind] = p
	return p, nil
}

// newClient creates a Kafka client with the options of withDefaults.
func (c *clients) newClient(options ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(c.withDefaults(options)...)
}

// withDefaults adds the connection options and short backoffs, so that a client finds new leaders and topics quickly while a user
// is watching.
func (c *clients) withDefaults(options []kgo.Opt) []kgo.Opt {
	const soon = 100 * time.Millisecond
	return append(append([]kgo.Opt{
		kgo.MetadataMinAge(soon), kgo.RetryBackoffFn(func(int) time.Duration { return soon }), kgo.DisableClientMetrics(),
		kgo.SoftwareNameAndVersion(library.Own, "1"),
	}, options...), c.options...)
}

// dropProducers drops all cached producers.
func (c *clients) dropProducers() {
	c.mu.Lock()
	all := slices.Collect(maps.Values(c.producers))
	c.mu.Unlock()
	for _, p := range all {
		p.drop()
	}
}

// drop closes the producer and removes it from the cache. The next request creates a new one.
func (p *producer) drop() {
	p.of.mu.Lock()
	known := p.of.producers[p.kind] == p
	if known {
		delete(p.of.producers, p.kind)
		p.of.running.Add(1)
	}
	p.of.mu.Unlock()
	if known { // otherwise another goroutine is already closing it
		defer p.of.running.Done()
		p.idle.Stop()
		p.client.Close()
	}
}

// anyOrChosen is a partitioner that honors a record's partition if it is set, and otherwise delegates to the embedded partitioner.
type anyOrChosen struct{ kgo.Partitioner }

func (p anyOrChosen) ForTopic(topic string) kgo.TopicPartitioner {
	return anyOrChosenOf{p.Partitioner.ForTopic(topic)}
}

type anyOrChosenOf struct{ kgo.TopicPartitioner }

func (p anyOrChosenOf) RequiresConsistency(r *kgo.Record) bool {
	return r.Partition >= 0 || p.TopicPartitioner.RequiresConsistency(r)
}

func (p anyOrChosenOf) Partition(r *kgo.Record, n int) int {
	if r.Partition >= 0 {
		return int(r.Partition)
	}
	return p.TopicPartitioner.Partition(r, n)
}

func (p anyOrChosenOf) OnNewBatch() {
	if usual, ok := p.TopicPartitioner.(kgo.TopicPartitionerOnNewBatch); ok {
		usual.OnNewBatch()
	}
}
