package console

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/internal/iomutex"
)

// This file keeps the page's producers between requests.
//
// A client asks for all topics that it has used whenever it refreshes its metadata, and repeats that without end if one was deleted.
// The brokers would report that as a problem of the user's. So a kept producer refreshes its metadata only for a request, and has
// only one topic outside of a transaction.

const (
	// producerIdleTime is how long a producer is kept after its last request. It is longer than a transaction may take, and also
	// limits a request that a rule holds.
	producerIdleTime = 20 * time.Minute
	// transactionTime is the transaction timeout. It is the most that Kafka allows by default, because users read and talk while a
	// transaction is open.
	transactionTime = 15 * time.Minute
	// metadataAge is the age from which a request replaces a producer's metadata, as metadata.max.age.ms is by default.
	metadataAge = 5 * time.Minute
	// longestMetadataAge is the most that franz-go allows between its own refreshes.
	longestMetadataAge = time.Hour
)

// A producerKind holds the settings that distinguish the cached producers.
type producerKind struct {
	acks                      string
	idempotent, transactional bool
}

var transactional = producerKind{acks: "all", idempotent: true, transactional: true}

// A producer is a cached Kafka client that produces records. The client itself creates no topic.
type producer struct {
	of     *clients
	kind   producerKind
	client *kgo.Client
	idle   *time.Timer   // drops the producer when it fires
	txnMu  iomutex.Mutex // held while a request uses the transaction
	open   bool          // a transaction is open; guarded by txnMu, or by of.mu while users is 0

	// These are guarded by of.mu.
	users     int             // the requests that have acquired it
	topics    map[string]bool // those that it has asked the brokers to create
	lostTopic bool            // the brokers did not know one of them
	refreshed time.Time       // its metadata is at least that new
}

// acks maps the values of Kafka's acks setting to client options.
var acks = map[string]kgo.Acks{"all": kgo.AllISRAcks(), "1": kgo.LeaderAck(), "0": kgo.NoAck()}

// acquire returns a producer of a kind for a request that sends to topic, or to none if that is "". The caller must release it.
// It fails if c is closed.
func (c *clients) acquire(kind producerKind, topic string) (*producer, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ctx.Err() != nil {
		return nil, errClosing
	}
	p := c.producers[kind]
	if p != nil && p.isUnused() && topic != "" && len(p.topics) > 0 && !p.topics[topic] {
		p.dropLocked()
		p = nil
	}
	if p == nil {
		var err error
		p, err = c.newProducer(kind)
		if err != nil {
			return nil, err
		}
		c.producers[kind] = p
	}
	p.users++
	p.idle.Reset(producerIdleTime)
	return p, nil
}

// release ends a request's use of the producer.
func (p *producer) release() {
	p.of.mu.Lock()
	defer p.of.mu.Unlock()
	p.users--
	if p.isUnused() && (len(p.topics) > 1 || p.lostTopic) {
		p.dropLocked()
	}
}

// isUnused reports whether neither a request nor a transaction needs the producer. The caller must hold p.of.mu.
func (p *producer) isUnused() bool { return p.users == 0 && !p.open }

// isRunning reports whether the producer has begun to send, and has not been dropped.
func (p *producer) isRunning() bool {
	p.of.mu.Lock()
	defer p.of.mu.Unlock()
	return len(p.topics) > 0 && p.of.producers[p.kind] == p
}

func (c *clients) newProducer(kind producerKind) (*producer, error) {
	options := []kgo.Opt{
		kgo.ClientID(producerID), kgo.RequiredAcks(acks[kind.acks]), kgo.RecordPartitioner(anyOrChosen{kgo.StickyKeyPartitioner(nil)}),
		kgo.MetadataMaxAge(longestMetadataAge),
	}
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
	p := &producer{of: c, kind: kind, client: client, txnMu: iomutex.New(), topics: map[string]bool{}, refreshed: time.Now()}
	p.idle = time.AfterFunc(producerIdleTime, p.drop)
	return p, nil
}

// prepare lets the brokers create a topic at the producer's first send to it, and refreshes metadata that is too old.
func (p *producer) prepare(ctx context.Context, topic string) {
	p.of.mu.Lock()
	isFirst := !p.topics[topic]
	isOld := time.Since(p.refreshed) >= metadataAge
	if isOld {
		p.refreshed = time.Now()
	}
	p.of.mu.Unlock()
	if isOld {
		p.client.ForceMetadataRefresh()
	}
	if !isFirst {
		return
	}
	allowCreation(ctx, p.client, topic)
	p.of.mu.Lock()
	defer p.of.mu.Unlock()
	p.topics[topic] = true
}

// noteLostTopic ends the producer as soon as it is unused.
func (p *producer) noteLostTopic() {
	p.of.mu.Lock()
	defer p.of.mu.Unlock()
	p.lostTopic = true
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

// drop removes the producer from the cache, and begins to close it. The next request creates a new one.
func (p *producer) drop() {
	p.of.mu.Lock()
	defer p.of.mu.Unlock()
	p.dropLocked()
}

// dropLocked is drop for a caller that holds p.of.mu.
func (p *producer) dropLocked() {
	if p.of.producers[p.kind] != p {
		return // it is already being closed
	}
	delete(p.of.producers, p.kind)
	p.idle.Stop()
	p.of.running.Go(p.client.Close)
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
