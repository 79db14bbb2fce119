package console

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	// maxSend bounds a POST of records, and maxCount how many records it asks for.
	maxSend, maxCount = 64 << 10, 100
	// maxSends is how many POSTs may wait for brokers at the same time.
	maxSends = 16
	// maxSendingBytes is the size of their records together. Further requests wait.
	maxSendingBytes = 16 << 20
	// deliveryTime is how long a record may take, as in Kafka's producer (delivery.timeout.ms).
	deliveryTime = 2 * time.Minute
)

// A Send asks for records to be sent. Its zero values are not its defaults: see newSend.
type Send struct {
	Topic      string  `json:"topic"`
	Partition  int32   `json:"partition"` // -1: the client chooses, by the key if there is one
	Key        *string `json:"key"`
	Value      string  `json:"value"` // in both, {n} is the number of the record, which counts up
	Count      int     `json:"count"`
	Idempotent bool    `json:"idempotent"`
	Acks       string  `json:"acks"` // "all", "1" or "0"
	// Transaction is "", "commit", "abort" or "open", which leaves it open.
	Transaction string `json:"transaction"`
}

func newSend() Send { return Send{Partition: -1, Count: 1, Idempotent: true, Acks: "all"} }

// A Sent says what the client was told.
type Sent struct {
	Records []SentRecord `json:"records"`
	// Transaction is "open", "committed" or "aborted"; "" without one, or if it could not be ended.
	Transaction string `json:"transaction,omitempty"`
	Error       string `json:"error,omitempty"` // why the transaction could not be ended

	outdated bool // the client sent to a topic that was deleted, and nothing else was lost by it
}

// A SentRecord has an offset or an error, and with acks=0 neither.
type SentRecord struct {
	Value     string `json:"value"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"` // -1: it is not known
	Error     string `json:"error,omitempty"`
}

// check says what is wrong with a request, before anything is sent.
func (s *Send) check() error {
	_, known := acks[s.Acks]
	switch {
	case s.Topic == "":
		return errors.New("topic is missing: name an existing topic, or a new one")
	case s.Count < 1 || s.Count > maxCount:
		return fmt.Errorf("count must be from 1 to %d", maxCount)
	case s.Partition < -1:
		return errors.New("partition must be a partition of the topic, or -1 for any")
	case !known:
		return errors.New("acks must be all, 1 or 0")
	case s.Idempotent && s.Acks != "all":
		return fmt.Errorf("an idempotent producer needs acks=all: set idempotent to false to send with acks=%s", s.Acks)
	case !s.Idempotent && s.Transaction != "":
		return errors.New("a transaction needs an idempotent producer: set idempotent to true")
	case s.Transaction != "" && s.Transaction != "commit" && s.Transaction != "abort" && s.Transaction != "open":
		return errors.New("transaction must be commit, abort, open or empty")
	}
	return nil
}

// records are those to send. number counts them.
func (s *Send) records(number func() uint64) []*kgo.Record {
	records := make([]*kgo.Record, s.Count)
	for i := range records {
		n := strconv.FormatUint(number(), 10)
		records[i] = &kgo.Record{Topic: s.Topic, Partition: s.Partition, Value: []byte(strings.ReplaceAll(s.Value, "{n}", n))}
		if s.Key != nil {
			records[i].Key = []byte(strings.ReplaceAll(*s.Key, "{n}", n))
		}
	}
	return records
}

// serveSend sends records and answers what the client was told.
func (c *clients) serveSend(w http.ResponseWriter, r *http.Request) {
	asked := newSend()
	decoder := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxSend))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&asked); err != nil {
		fail(w, http.StatusBadRequest, fmt.Sprintf("the body must be JSON of at most %d bytes, such as {\"topic\": \"orders\", \"value\": \"order-1\"}: %v", maxSend, err))
		return
	}
	if err := asked.check(); err != nil {
		fail(w, http.StatusBadRequest, err.Error())
		return
	}
	c.serveSent(w, r, func(ctx context.Context) (Sent, error) { return c.send(ctx, &asked) })
}

// send sends the records that are asked for. A producer that remembers a topic that was
// deleted makes room for another.
func (c *clients) send(ctx context.Context, asked *Send) (Sent, error) {
	size := int64(asked.Count * len(asked.Value))
	if asked.Key != nil {
		size += int64(asked.Count * len(*asked.Key))
	}
	size = min(size, maxSendingBytes)
	if err := c.sendingBytes.Acquire(ctx, size); err != nil {
		return Sent{}, fmt.Errorf("wait for other large requests: %w", err)
	}
	defer c.sendingBytes.Release(size)
	records := asked.records(func() uint64 { return c.sent.Add(1) })
	for again := false; ; again = true {
		p, err := c.producer(producerKind{asked.Acks, asked.Idempotent, asked.Transaction != ""})
		if err != nil {
			return Sent{}, err
		}
		var sent Sent
		if asked.Transaction != "" {
			sent, err = p.sendInTransaction(ctx, records, asked.Transaction)
		} else {
			sent.Records, sent.outdated = p.send(ctx, records)
		}
		if !sent.outdated || again || err != nil {
			return sent, err
		}
		p.drop()
		for _, r := range records {
			r.Partition = asked.Partition // the client had chosen one
		}
	}
}

// serveEnd commits or aborts the transaction that was left open.
func (c *clients) serveEnd(w http.ResponseWriter, r *http.Request) {
	end := r.PathValue("end")
	if end != "commit" && end != "abort" {
		fail(w, http.StatusNotFound, "no such address: end a transaction with /api/records/commit or /api/records/abort")
		return
	}
	c.serveSent(w, r, func(ctx context.Context) (Sent, error) {
		p, err := c.producer(producerKind{acks: "all", idempotent: true, transactional: true})
		if err != nil {
			return Sent{}, err
		}
		return p.sendInTransaction(ctx, nil, end)
	})
}

// serveSent answers what send comes to, unless too many wait already.
func (c *clients) serveSent(w http.ResponseWriter, r *http.Request, send func(context.Context) (Sent, error)) {
	ctx, done, err := c.begin(r, c.sending, deliveryTime)
	if err != nil {
		fail(w, http.StatusTooManyRequests, err.Error())
		return
	}
	defer done()
	sent, err := send(ctx)
	if err != nil {
		fail(w, http.StatusConflict, err.Error())
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(sent) // the reader has gone if this fails
}

// send waits until the client has been told of each record. When ctx ends first, the
// client is closed: there is no other way to take back what it has begun to send. outdated
// says that the brokers do not know the topic that the client remembers.
func (p *producer) send(ctx context.Context, records []*kgo.Record) (sent []SentRecord, outdated bool) {
	done := make(chan kgo.ProduceResults, 1)
	go func() { done <- p.client.ProduceSync(ctx, records...) }()
	var results kgo.ProduceResults
	select {
	case results = <-done:
	case <-ctx.Done():
		p.drop()
		results = <-done
	}
	byRecord := map[*kgo.Record]error{} // results come in the order of answers
	for _, result := range results {
		byRecord[result.Record] = result.Err
	}
	sent = make([]SentRecord, len(records))
	unknown := 0
	for i, r := range records {
		sent[i] = SentRecord{Value: shorten(r.Value), Partition: r.Partition, Offset: r.Offset}
		if err := byRecord[r]; err != nil {
			sent[i].Offset, sent[i].Error = -1, explain(err, r)
			if errors.Is(err, kerr.UnknownTopicID) || errors.Is(err, kerr.UnknownTopicOrPartition) {
				unknown++
			}
		} else if p.kind.acks == "0" {
			sent[i].Offset = -1
		}
	}
	return sent, unknown > 0 && unknown == len(records)
}

// sendInTransaction begins a transaction if none is open, sends records, and ends it if
// it is to end, or if a record failed.
func (p *producer) sendInTransaction(ctx context.Context, records []*kgo.Record, end string) (sent Sent, err error) {
	if err := p.txnMu.LockContext(ctx); err != nil {
		return Sent{}, errors.New("the transaction still waits for an answer to an earlier request: try again later")
	}
	defer p.txnMu.Unlock()
	begins := !p.open
	if begins {
		if len(records) == 0 {
			return Sent{}, fmt.Errorf("the page has no open transaction to %s: it may have timed out", end)
		}
		if err := p.client.BeginTransaction(); err != nil {
			p.drop()
			return Sent{}, fmt.Errorf("the transaction could not begin: %w; send again to start another", err)
		}
		p.open = true
	}
	sent.Transaction = "open"
	sent.Records, sent.outdated = p.send(ctx, records)
	sent.outdated = sent.outdated && begins // else another one would lose what the transaction holds
	if slices.ContainsFunc(sent.Records, func(r SentRecord) bool { return r.Error != "" }) {
		end = "abort" // else the transaction would be there in part
	}
	if end == "open" {
		return sent, nil
	}
	p.open = false
	if err := p.client.EndTransaction(ctx, kgo.TransactionEndTry(end == "commit")); err != nil {
		p.drop() // the next one begins with a new epoch, which aborts what is left of this one
		sent.Transaction, sent.Error = "", fmt.Sprintf("the broker did not %s the transaction: %s", end, explain(err, nil))
		return sent, nil
	}
	sent.Transaction = map[string]string{"commit": "committed", "abort": "aborted"}[end]
	return sent, nil
}

// explain says in words what a client was told, and what to do.
func explain(err error, r *kgo.Record) string {
	switch {
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled), errors.Is(err, kgo.ErrClientClosed):
		return "no answer arrived in time, so the client gave up. The broker may have stored the record all the same"
	case errors.Is(err, kerr.ProducerFenced), errors.Is(err, kerr.InvalidProducerEpoch), errors.Is(err, kerr.InvalidTxnState), errors.Is(err, kerr.InvalidProducerIDMapping):
		return fmt.Sprintf("%v The transaction timed out, or a newer producer has taken its place. Send again to start another", err)
	case r != nil && strings.HasPrefix(err.Error(), "invalid record partitioning choice"):
		return fmt.Sprintf("topic %s has no partition %d: choose another, or any", r.Topic, r.Partition)
	}
	return err.Error()
}
