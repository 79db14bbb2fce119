package console

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/semaphore"

	"github.com/oncelog/oncelog/internal/library"
)

// The client IDs with which the page produces and consumes, and the producer's transactional ID.
const (
	producerID    = "page producer"
	consumerID    = "page reader"
	transactionID = "page"
)

// clients serves /api/records. It produces and consumes as applications do, over the same path to the brokers. A
// producer is kept between requests, so that it keeps its producer ID.
type clients struct {
	options []kgo.Opt
	direct  []kgo.Opt // for questions to the brokers that no fault may hit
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

func newClients(cfg *Config) *clients {
	c := &clients{
		options: cfg.Records, direct: cfg.Client, holds: cfg.Holds, text: cfg.Text,
		sending: make(chan struct{}, maxSends), reading: make(chan struct{}, maxReads),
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
	for _, p := range producers {
		p.closing = true
	}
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

// newClient creates a Kafka client with the options of withDefaults.
func (c *clients) newClient(options ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(c.withDefaults(options)...)
}

// withDefaults adds quickOptions and the connection options.
func (c *clients) withDefaults(options []kgo.Opt) []kgo.Opt {
	return slices.Concat(quickOptions(), options, c.options)
}

// quickOptions returns short backoffs, so that a client finds new leaders and topics quickly while a user is watching.
func quickOptions() []kgo.Opt {
	const soon = 100 * time.Millisecond
	return []kgo.Opt{
		kgo.MetadataMinAge(soon), kgo.RetryBackoffFn(func(int) time.Duration { return soon }), kgo.DisableClientMetrics(),
		kgo.SoftwareNameAndVersion(library.Own, "1"),
	}
}
