package console

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/semaphore"

	"github.com/oncelog/oncelog/protocol/iomutex"
)

// What the brokers call the clients by which the page sends and reads, and the
// transactional id of the former.
const (
	producerID    = "page producer"
	consumerID    = "page reader"
	transactionID = "page"
)

const (
	// producerRest is how long a producer outlives its last request. It is more than a
	// request or a transaction may take.
	producerRest = 10 * time.Minute
	// transactionTime is for people, who read while a transaction is open.
	transactionTime = 5 * time.Minute
)

// The clients serve /api/records: they send and read as programs do, by the same way to
// the brokers. A producer is kept between requests, so that it keeps its producer id.
type clients struct {
	options []kgo.Opt
	text    Text
	ctx     context.Context
	cancel  context.CancelFunc
	sent    atomic.Uint64 // records
	sending chan struct{} // one element for each request
	reading chan struct{}
	running sync.WaitGroup // requests, and producers that are being closed

	sendingBytes *semaphore.Weighted // of the records of these requests

	mu        sync.Mutex // guards the fields below, and the end of ctx
	producers map[producerKind]*producer
	workers   map[string]*worker // by their numbers
	hired     int                // how many workers there were
}

// A producerKind is what tells producers apart.
type producerKind struct {
	acks                      string
	idempotent, transactional bool
}

// A producer is one client that sends.
type producer struct {
	of     *clients
	kind   producerKind
	client *kgo.Client
	rest   *time.Timer   // until it is dropped
	txnMu  iomutex.Mutex // held while a request uses the transaction
	open   bool          // a transaction is; it belongs to who has the turn
}

func newClients(options []kgo.Opt, text Text) *clients {
	c := &clients{
		options: options, text: text, sending: make(chan struct{}, maxSends), reading: make(chan struct{}, maxReads),
		producers: map[producerKind]*producer{}, workers: map[string]*worker{}, sendingBytes: semaphore.NewWeighted(maxSendingBytes),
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

// close ends all requests and closes all clients.
func (c *clients) close() {
	c.mu.Lock()
	c.cancel()
	producers := c.producers
	c.producers = nil
	c.mu.Unlock()
	for _, p := range producers {
		p.rest.Stop()
		p.client.Close()
	}
	c.running.Wait()
}

var errClosing = errors.New("the server is closing")

// begin has a request wait for brokers for no longer than limit, and than the clients live. It fails
// if too many wait already.
func (c *clients) begin(r *http.Request, room chan struct{}, limit time.Duration) (ctx context.Context, done func(), err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ctx.Err() != nil {
		return nil, nil, errClosing
	}
	select {
	case room <- struct{}{}:
	default:
		return nil, nil, fmt.Errorf("%d such requests wait already: wait for their end, or close other pages", cap(room))
	}
	c.running.Add(1)
	ctx, cancel := context.WithTimeout(r.Context(), limit)
	stop := context.AfterFunc(c.ctx, cancel)
	return ctx, func() {
		stop()
		cancel()
		<-room
		c.running.Done()
	}, nil
}

// acks are the values of Kafka's setting.
var acks = map[string]kgo.Acks{"all": kgo.AllISRAcks(), "1": kgo.LeaderAck(), "0": kgo.NoAck()}

// producer is the one of its kind.
func (c *clients) producer(kind producerKind) (*producer, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ctx.Err() != nil {
		return nil, errClosing
	}
	if p := c.producers[kind]; p != nil {
		p.rest.Reset(producerRest)
		return p, nil
	}
	options := []kgo.Opt{kgo.ClientID(producerID), kgo.RequiredAcks(acks[kind.acks]), kgo.RecordPartitioner(anyOrChosen{kgo.StickyKeyPartitioner(nil)}), kgo.AllowAutoTopicCreation()}
	if !kind.idempotent {
		options = append(options, kgo.DisableIdempotentWrite())
	}
	if kind.transactional {
		options = append(options, kgo.TransactionalID(transactionID), kgo.TransactionTimeout(transactionTime))
	}
	client, err := c.newClient(options...)
	if err != nil {
		return nil, err
	}
	p := &producer{of: c, kind: kind, client: client, txnMu: iomutex.New()}
	p.rest = time.AfterFunc(producerRest, p.drop)
	c.producers[kind] = p
	return p, nil
}

// newClient makes a client that finds new leaders and topics at once: somebody looks on.
func (c *clients) newClient(options ...kgo.Opt) (*kgo.Client, error) {
	const soon = 100 * time.Millisecond
	return kgo.NewClient(append(append([]kgo.Opt{
		kgo.MetadataMinAge(soon), kgo.RetryBackoffFn(func(int) time.Duration { return soon }), kgo.DisableClientMetrics(),
	}, options...), c.options...)...)
}

// drop closes the producer. The next request gets another.
func (p *producer) drop() {
	p.of.mu.Lock()
	known := p.of.producers[p.kind] == p
	if known {
		delete(p.of.producers, p.kind)
		p.of.running.Add(1)
	}
	p.of.mu.Unlock()
	if known { // else somebody closes it already
		defer p.of.running.Done()
		p.rest.Stop()
		p.client.Close()
	}
}

// anyOrChosen sends a record to the partition that it names, and leaves the others to the
// client's usual choice.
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
