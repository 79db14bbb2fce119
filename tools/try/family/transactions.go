package main

import (
	"context"
	"crypto/rand"
	"errors"
	"log"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

const (
	transactionTime = 40 * time.Second
	largeBatch      = 50 // more than the input of a try
)

var (
	errAborted    = errors.New("a send failed, so the transaction was aborted")
	errNoResponse = errors.New("the commit got no response")
)

// A transactor is a transactional producer that is separate from its consumer, as in Java. It adds the offsets and seeks
// back itself, so it can make the mistakes that kgo.GroupTransactSession prevents.
type transactor struct {
	*consumer
	id         string
	producer   *kgo.Client
	noResponse chan struct{} // receives when the response to an EndTxn cannot be read
}

func (c combination) needsTransactor() bool {
	return c.has(transactorVariants...) || c.has(pendingVariants...) || c.has(intervalVariants...) && c.is("commit", "transaction")
}

func newTransactor(p *consumer) (*transactor, error) {
	t := &transactor{consumer: p, id: group + "-" + rand.Text(), noResponse: make(chan struct{}, 1)}
	if p.has("shared-id") {
		t.id = group
	}
	return t, t.newProducer()
}

func (t *transactor) newProducer() (err error) {
	timeout := transactionTime
	if t.has("long-timeout") {
		timeout = 15 * time.Minute
	}
	if t.startsSlowly() {
		timeout = slowStart
	}
	t.producer, err = kgo.NewClient(brokers(), kgo.ProducerLinger(0), kgo.TransactionalID(t.id), kgo.TransactionTimeout(timeout),
		kgo.MaxVersions(kversion.V4_0_0()), kgo.WithHooks(t)) // later versions need topic IDs
	return err
}

// OnBrokerRead implements kgo.HookBrokerRead.
func (t *transactor) OnBrokerRead(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, err error) {
	if err != nil && key == kmsg.EndTxn.Int16() && t.has("repeats-transaction") {
		select {
		case t.noResponse <- struct{}{}:
		default:
		}
	}
}

// handle commits the results of a batch with its offsets. After an abort, the batch is read again.
func (t *transactor) handle(ctx context.Context, batch []*kgo.Record) (err error) {
	rest := batch
	if half := len(batch) / 2; t.has("offsets-later") && half > 0 {
		rest, err = batch[half:], t.write(ctx, batch[:half], batch[:1])
	}
	if err == nil {
		err = t.write(ctx, rest, batch)
	}
	switch {
	case errors.Is(err, errNoResponse):
		t.producer.Close()
		if err := t.newProducer(); err != nil {
			return err
		}
		return t.handle(ctx, batch)
	case errors.Is(err, errAborted) && t.has("no-seek"):
		return nil
	case errors.Is(err, errAborted), err != nil && t.has("keeps-producer"):
		log.Print(err)
		t.seekBack(batch)
		time.Sleep(retryPause)
		return nil
	case err == nil && t.has("offsets-outside"):
		return t.client.CommitRecords(ctx, batch...)
	}
	return err
}

// write runs one transaction, with the results of records and the offsets of consumed.
func (t *transactor) write(ctx context.Context, records, consumed []*kgo.Record) error {
	if err := t.producer.BeginTransaction(); err != nil {
		return err
	}
	for _, r := range records {
		err := t.producer.ProduceSync(ctx, &kgo.Record{Topic: resultTopic, Key: r.Key, Value: r.Value}).FirstErr()
		if err != nil && !t.has("ignores-send") {
			if err := t.producer.EndTransaction(ctx, kgo.TryAbort); err != nil {
				return err
			}
			return errors.Join(errAborted, err)
		}
	}
	if t.has("slow-work") && len(records) > largeBatch {
		time.Sleep(2 * transactionTime)
	}
	if !t.has("offsets-outside") {
		if err := t.sendOffsets(ctx, consumed); err != nil {
			return errors.Join(err, t.producer.EndTransaction(ctx, kgo.TryAbort))
		}
	}
	ended, producer := make(chan error, 1), t.producer
	go func() { ended <- producer.EndTransaction(ctx, kgo.TryCommit) }()
	select {
	case err := <-ended:
		return err
	case <-t.noResponse:
		return errNoResponse
	}
}

func (t *transactor) sendOffsets(ctx context.Context, records []*kgo.Record) (err error) {
	request := kmsg.NewPtrTxnOffsetCommitRequest()
	request.TransactionalID, request.Group = t.id, group
	if request.ProducerID, request.ProducerEpoch, err = t.producer.ProducerID(ctx); err != nil {
		return err
	}
	if !t.has("no-generation") {
		request.MemberID, request.Generation = t.client.GroupMetadata()
	}
	last := map[int32]int64{}
	for _, r := range records {
		last[r.Partition] = r.Offset
	}
	topic := kmsg.TxnOffsetCommitRequestTopic{Topic: inputTopic}
	for partition, offset := range last {
		if !t.has("last-offset") {
			offset++
		}
		topic.Partitions = append(topic.Partitions, kmsg.TxnOffsetCommitRequestTopicPartition{
			Partition: partition, Offset: offset, LeaderEpoch: -1,
		})
	}
	request.Topics = append(request.Topics, topic)
	response, err := request.RequestWith(ctx, t.producer)
	if err != nil {
		return err
	}
	for _, p := range response.Topics[0].Partitions {
		err = errors.Join(err, kerr.ErrorForCode(p.ErrorCode))
	}
	return err
}

func (p *consumer) seekBack(batch []*kgo.Record) {
	first := map[int32]kgo.EpochOffset{}
	for _, r := range slices.Backward(batch) {
		first[r.Partition] = kgo.EpochOffset{Epoch: -1, Offset: r.Offset}
	}
	p.client.SetOffsets(map[string]map[int32]kgo.EpochOffset{inputTopic: first})
}
