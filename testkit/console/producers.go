package console

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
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
	// refreshTime limits how long a send waits for its producer to load a new partition, and refreshInterval is the time between checks.
	refreshTime, refreshInterval = 5 * time.Second, 50 * time.Millisecond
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
	users     int                     // the requests that have acquired it
	topics    map[string]kadm.TopicID // those that it has asked the brokers to create, with their ids at that time, or zero
	lostTopic bool                    // the brokers did not know one of them
	refreshed time.Time               // its metadata is at least that new
	closing   bool                    // its client is closed, or is being closed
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
	if p != nil && p.isUnused() && topic != "" && len(p.topics) > 0 && !p.hasTopic(topic) {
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
	if p.isUnused() && (len(p.topics) > 1 || p.lostTopic || p.of.producers[p.kind] != p) {
		p.dropLocked()
	}
}

// hasTopic reports whether the producer has been prepared for a topic. The caller must hold p.of.mu.
func (p *producer) hasTopic(topic string) bool {
	_, has := p.topics[topic]
	return has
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
	p := &producer{of: c, kind: kind, client: client, txnMu: iomutex.New(), topics: map[string]kadm.TopicID{}, refreshed: time.Now()}
	p.idle = time.AfterFunc(producerIdleTime, p.drop)
	return p, nil
}

// A finding is the result of comparing a producer's metadata with that of the brokers.
type finding int

const (
	nothingFound     finding = iota
	topicReplaced            // the topic is not known to be the one that the producer has used
	partitionMissing         // the topic exists, and lacks the partition
)

// prepare makes the producer ready to send to a partition of a topic, or to any partition if that is -1. It refreshes metadata that
// is too old or lacks the partition.
//
// It lets the brokers create the topic, and compares their metadata with the producer's, only if the send's own response cannot do
// that: at the first send to the topic, with acks=0, and for a partition that the producer has not loaded. Other sends cause no
// request that an application would not make.
func (p *producer) prepare(ctx context.Context, topic string, partition int32) finding {
	p.of.mu.Lock()
	id, isPrepared := p.topics[topic]
	isOld := time.Since(p.refreshed) >= metadataAge
	if isOld {
		p.refreshed = time.Now()
	}
	p.of.mu.Unlock()
	if isOld {
		p.client.ForceMetadataRefresh()
	}
	if isPrepared && p.kind.acks != "0" && p.hasLoaded(topic, partition) {
		return nothingFound
	}
	current := allowCreation(ctx, p.client, topic)
	p.of.mu.Lock()
	if !p.hasTopic(topic) {
		p.topics[topic] = current.id
	}
	p.of.mu.Unlock()
	switch {
	case isPrepared && !p.kind.transactional && (current.id != id || id == kadm.TopicID{}):
		return topicReplaced // a transaction must keep its producer, and gets an error for such a topic
	case current.partitions > 0 && int(partition) >= current.partitions:
		return partitionMissing
	case isPrepared && current.partitions > 0:
		p.load(ctx, topic, partition)
	}
	return nothingFound
}

// hasLoaded reports whether the client's metadata contains a partition. It is true for -1, which stands for any partition.
func (p *producer) hasLoaded(topic string, partition int32) bool {
	if partition < 0 {
		return true
	}
	leader, _, err := p.client.PartitionLeader(topic, partition)
	return leader >= 0 || err != nil // the send waits for a missing leader, or reports the error
}

// load refreshes the client's metadata until it contains a partition. If that takes too long, the send reports the missing partition.
func (p *producer) load(ctx context.Context, topic string, partition int32) {
	ctx, cancel := context.WithTimeout(ctx, refreshTime)
	defer cancel()
	for !p.hasLoaded(topic, partition) {
		p.client.ForceMetadataRefresh()
		select {
		case <-time.After(refreshInterval):
		case <-ctx.Done():
			return
		}
	}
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

// retire removes the producer from the cache, so that the next request creates a new one. Other requests finish their sends, and
// the last release closes it. The caller must have acquired it. A transactional producer is dropped, because its successor fences it.
func (p *producer) retire() {
	p.of.mu.Lock()
	defer p.of.mu.Unlock()
	if p.kind.transactional {
		p.dropLocked()
	} else if p.of.producers[p.kind] == p {
		delete(p.of.producers, p.kind)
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
	if p.closing {
		return
	}
	p.closing = true
	if p.of.producers[p.kind] == p {
		delete(p.of.producers, p.kind)
	}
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
