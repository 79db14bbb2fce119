//go:build synctests

package sim_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
	"golang.org/x/sync/errgroup"

	"github.com/oncelog/oncelog/conformance/verify"
	"github.com/oncelog/oncelog/internal/sleep"
)

// A semantic is how a pipeliner writes. Each has a topic of its name.
type semantic string

const (
	idempotentOnly semantic = "sim-idempotent"
	withTV1        semantic = "sim-tv1"
	withTV2        semantic = "sim-tv2"
)

var semantics = []semantic{idempotentOnly, withTV1, withTV2}

// pipelinedTimeout is the timeout of a pipeliner's transactions. It outlasts most outages.
const pipelinedTimeout = 10 * time.Second

type dialFunc func(ctx context.Context, network, address string) (net.Conn, error)

// pipeliners are producers that behave as librdkafka and Java's client do, and unlike franz-go: they have five batches in flight
// from the first one on. Each takes a new producer id every few batches, because a partition accepts any sequence number from a
// producer that it does not know.
type pipeliners struct {
	all     []*pipeliner
	options []kgo.Opt
	counts  counts
}

func newPipeliners(ctx context.Context, seed uint64, options []kgo.Opt, dial dialFunc, counted counts) (*pipeliners, error) {
	p := &pipeliners{options: slices.Clip(options), counts: counted}
	for _, s := range semantics {
		if err := createTopic(ctx, string(s), nil, options); err != nil {
			return nil, err
		}
		for _, likeJava := range []bool{false, true} {
			random := rand.New(rand.NewPCG(seed, uint64(30+len(p.all))))
			name := fmt.Sprint("pipeliner-", len(p.all))
			p.all = append(p.all, &pipeliner{name: name, semantic: s, likeJava: likeJava, random: random, dial: dial})
		}
	}
	return p, nil
}

func (p *pipeliners) run(ctx context.Context) error {
	var running errgroup.Group
	for _, one := range p.all {
		running.Go(func() error { return one.run(ctx, p.options) })
	}
	return running.Wait()
}

// judge waits for the last transactions to time out, and compares what each producer was told with its topic.
func (p *pipeliners) judge(ctx context.Context) (found []verify.Anomaly, err error) {
	sleep.For(ctx, pipelinedTimeout+time.Second)
	for _, s := range semantics {
		_, stored, storedErr := readAgain(ctx, string(s), kgo.ReadUncommitted(), p.options)
		_, visible, visibleErr := readAgain(ctx, string(s), kgo.ReadCommitted(), p.options)
		if err := errors.Join(storedErr, visibleErr); err != nil {
			return found, err
		}
		inLog, committed := sequencesOf(stored), sequencesOf(visible)
		for _, one := range p.all {
			for _, h := range one.histories {
				if one.semantic == s {
					found = append(found, h.check(inLog[h.name], committed[h.name], p.counts)...)
				}
			}
		}
	}
	return found, nil
}

// A pipeliner runs one short-lived producer after the other, each with one transaction or none.
type pipeliner struct {
	name     string
	semantic semantic
	// likeJava selects the behavior of Java's client: it retries one batch at a time, and sends new batches to a new leader at
	// once. librdkafka first waits for all responses, after an error or for a new leader, and then sends five batches again.
	likeJava bool
	random   *rand.Rand
	dial     dialFunc

	client    *kgo.Client // for all requests but Produce
	histories []*producerHistory
}

// run starts producers until ctx is done.
func (p *pipeliner) run(ctx context.Context, options []kgo.Opt) (err error) {
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(kmsg.AddPartitionsToTxn.Int16(), 3)
	if p.semantic == withTV1 {
		versions.SetMaxKeyVersion(kmsg.EndTxn.Int16(), 3)
	}
	if p.client, err = kgo.NewClient(append(options, kgo.MaxVersions(versions), kgo.ClientID(p.name))...); err != nil {
		return err
	}
	defer p.client.Close()
	for sleep.For(ctx, retryBackoff) {
		h := &producerHistory{name: fmt.Sprint(p.name, "/", len(p.histories)), transactional: p.semantic != idempotentOnly}
		p.histories = append(p.histories, h)
		_ = p.produce(ctx, h) // any request may fail during a fault; h has all that is judged
	}
	return nil
}

// produce gets a producer id, writes some batches after a pause, and commits them if they are in a transaction.
func (p *pipeliner) produce(ctx context.Context, h *producerHistory) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	init := &kmsg.InitProducerIDRequest{ProducerID: -1, ProducerEpoch: -1, TransactionTimeoutMillis: int32(pipelinedTimeout.Milliseconds())}
	if h.transactional {
		init.TransactionalID = &h.name
	}
	id, err := init.RequestWith(ctx, p.client)
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(id.ErrorCode); err != nil {
		return err
	}
	if p.semantic == withTV1 {
		if err := p.addPartition(ctx, h.name, id); err != nil {
			return err
		}
	}
	leader := p.leader(ctx)
	sleep.For(ctx, between(p.random, 0, 1200)) // most faults begin here, and so meet the first batch
	if err := newPipeline(p, h, id, leader, 2+p.random.IntN(10)).run(ctx); err != nil || !h.transactional {
		return err
	}
	h.commitRequested = true
	end := &kmsg.EndTxnRequest{TransactionalID: h.name, ProducerID: id.ProducerID, ProducerEpoch: id.ProducerEpoch, Commit: true}
	ended, err := end.RequestWith(ctx, p.client)
	h.committed = err == nil && ended.ErrorCode == 0
	return err
}

func (p *pipeliner) addPartition(ctx context.Context, transactionalID string, id *kmsg.InitProducerIDResponse) error {
	added, err := (&kmsg.AddPartitionsToTxnRequest{
		TransactionalID: transactionalID, ProducerID: id.ProducerID, ProducerEpoch: id.ProducerEpoch,
		Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: string(p.semantic), Partitions: []int32{0}}},
	}).RequestWith(ctx, p.client)
	if err != nil {
		return err
	}
	if len(added.Topics) != 1 {
		return errors.New("AddPartitionsToTxn has no result")
	}
	return kerr.ErrorForCode(added.Topics[0].Partitions[0].ErrorCode)
}

// leader returns the address of the topic's leader, or "" if no broker names one within a second.
func (p *pipeliner) leader(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	metadata, err := kadm.NewClient(p.client).Metadata(ctx, string(p.semantic))
	partition, exists := metadata.Topics[string(p.semantic)].Partitions[0]
	if err != nil || !exists {
		return ""
	}
	for _, b := range metadata.Brokers {
		if b.NodeID == partition.Leader {
			return net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))
		}
	}
	return ""
}
