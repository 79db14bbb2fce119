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

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/internal/exactjson"
)

const (
	// maxSend limits the body of a POST of records, and maxCount the number of records that it requests.
	maxSend, maxCount = 64 << 10, 100
	// maxSends limits the number of concurrent POSTs.
	maxSends = 16
	// maxSendingBytes limits the total size of their records. Further requests wait.
	maxSendingBytes = 16 << 20
	// deliveryTime is the delivery timeout of a record, as in Kafka's producer (delivery.timeout.ms). It stands still while
	// a request is held.
	deliveryTime = 2 * time.Minute
)

// A Send is a request to produce records. Its defaults are not its zero values: see newSend.
type Send struct {
	Topic      string  `json:"topic"`
	Partition  int32   `json:"partition"` // -1 lets the client choose, by the key if there is one
	Key        *string `json:"key"`
	Value      notNull `json:"value"` // in key and value, {n} is replaced by a running record number
	Count      int     `json:"count"`
	Idempotent bool    `json:"idempotent"`
	Acks       string  `json:"acks"` // "all", "1" or "0"
	// Transaction is "", "commit", "abort" or "open", which leaves it open.
	Transaction string `json:"transaction"`
	// NewTransaction begins another transaction if one was left open, and aborts that unless the broker has done so.
	NewTransaction bool `json:"new_transaction"`
}

// A notNull is a string that cannot be null in JSON, because the caller would mean a tombstone by that.
type notNull string

// UnmarshalJSON decodes a JSON string.
func (s *notNull) UnmarshalJSON(text []byte) error {
	if text[0] != '"' {
		return errors.New("it must be a string; POST /api/send writes other values, such as a tombstone")
	}
	return json.Unmarshal(text, (*string)(s))
}

func newSend() Send { return Send{Partition: -1, Count: 1, Idempotent: true, Acks: "all"} }

// A Sent is the response to a Send: the results that the producer received.
type Sent struct {
	Records []SentRecord `json:"records"`
	// Transaction is "open", "committed" or "aborted"; "" without one, or if it could not be ended.
	Transaction string `json:"transaction,omitempty"`
	Error       string `json:"error,omitempty"` // why the transaction could not be ended, unless the error of a record says so

	outdated bool // the producer must be replaced, as after the deletion of its topic, and a retry loses nothing
}

// A SentRecord has an offset or an error, and with acks=0 neither.
type SentRecord struct {
	Value     string `json:"value"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"` // -1 if it is unknown
	Error     string `json:"error,omitempty"`

	isFenced bool // Error says that the transaction cannot continue
}

// check validates the request, and returns an error that describes the first problem.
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
	case s.NewTransaction && s.Transaction == "":
		return errors.New("new_transaction requires transaction")
	case s.Transaction != "" && s.Transaction != "commit" && s.Transaction != "abort" && s.Transaction != "open":
		return errors.New("transaction must be commit, abort, open or empty")
	}
	return nil
}

// records builds the s.Count records to produce. For each, it calls number for the value that replaces {n}.
func (s *Send) records(number func() uint64) []*kgo.Record {
	records := make([]*kgo.Record, s.Count)
	for i := range records {
		n := strconv.FormatUint(number(), 10)
		records[i] = &kgo.Record{Topic: s.Topic, Partition: s.Partition, Value: []byte(strings.ReplaceAll(string(s.Value), "{n}", n))}
		if s.Key != nil {
			records[i].Key = []byte(strings.ReplaceAll(*s.Key, "{n}", n))
		}
	}
	return records
}

// serveSend handles POST /api/records. It produces the records that the body describes, and responds with their offsets or errors.
func (c *clients) serveSend(w http.ResponseWriter, r *http.Request) {
	req := newSend()
	err := exactjson.DecodeBody(r, maxSend, &req)
	if _, isLarge := errors.AsType[*http.MaxBytesError](err); isLarge {
		fail(w, http.StatusBadRequest, fmt.Sprintf("the key and the value are too large: they can have at most %d bytes here", maxSend))
		return
	} else if err != nil {
		fail(w, http.StatusBadRequest, fmt.Sprintf("the body must be JSON of at most %d bytes, such as {\"topic\": \"orders\", \"value\": \"order-1\"}: %v", maxSend, err))
		return
	}
	if err := req.check(); err != nil {
		fail(w, http.StatusBadRequest, err.Error())
		return
	}
	c.serveSent(w, r, func(ctx context.Context) (Sent, error) { return c.send(ctx, &req) })
}

// send produces the requested records, in a transaction if req specifies one, and returns the results. If the cached
// producer has stale metadata, as of a deleted topic, send replaces it and retries once.
func (c *clients) send(ctx context.Context, req *Send) (Sent, error) {
	size := int64(req.Count * len(req.Value))
	if req.Key != nil {
		size += int64(req.Count * len(*req.Key))
	}
	size = min(size, maxSendingBytes)
	if err := c.sendingBytes.Acquire(ctx, size); err != nil {
		return Sent{}, fmt.Errorf("wait for other large requests: %w", err)
	}
	defer c.sendingBytes.Release(size)
	records := req.records(func() uint64 { return c.sent.Add(1) })
	if req.Transaction != "" && !req.NewTransaction {
		isOrphan, err := c.hasOrphan(ctx)
		if err != nil {
			return Sent{}, err
		}
		if isOrphan {
			return Sent{}, errOrphan
		}
	}
	sent, err := c.attempt(ctx, req, records, req.NewTransaction)
	if !sent.outdated || err != nil {
		return sent, err
	}
	for _, r := range records {
		r.Partition = req.Partition // the client had chosen one
	}
	return c.attempt(ctx, req, records, false)
}

// attempt produces the records of req with the cached producer, and retires that if it is outdated.
func (c *clients) attempt(ctx context.Context, req *Send, records []*kgo.Record, mustBegin bool) (sent Sent, err error) {
	kind := producerKind{req.Acks, req.Idempotent, req.Transaction != ""}
	p, err := c.acquire(kind, req.Topic)
	if err != nil {
		return Sent{}, err
	}
	found := p.prepare(ctx, req.Topic, req.Partition)
	if found == topicReplaced {
		p.retire()
		p.release()
		if p, err = c.acquire(kind, req.Topic); err != nil {
			return Sent{}, err
		}
		found = p.prepare(ctx, req.Topic, req.Partition)
	}
	defer p.release()
	if req.Transaction != "" {
		sent, err = p.sendInTransaction(ctx, records, req.Transaction, mustBegin)
	} else {
		sent.Records, sent.outdated = p.send(ctx, records)
	}
	if found == partitionMissing && len(sent.Records) > 0 {
		sent.outdated = false // a new producer would fail too
	}
	if sent.outdated {
		p.retire()
	}
	return sent, err
}

// serveSent calls send with a timeout and responds with its result as JSON, or with 409 if it fails. It responds with
// 429 if too many sends are pending.
func (c *clients) serveSent(w http.ResponseWriter, r *http.Request, send func(context.Context) (Sent, error)) {
	ctx, done, err := c.begin(r, c.sending, producerIdleTime)
	if err != nil {
		fail(w, http.StatusTooManyRequests, err.Error())
		return
	}
	defer done()
	ctx, giveUp := context.WithCancel(ctx)
	defer giveUp()
	defer c.holds.afterFunc(deliveryTime, giveUp)()
	sent, err := send(ctx)
	if err != nil {
		fail(w, http.StatusConflict, err.Error())
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(sent) // the client has gone if this fails
}

// send produces the records and waits for the result of each. If ctx ends first, it closes the client, which is the
// only way to cancel records in flight. outdated reports that all records failed because their topic or partition is
// unknown, so the client's metadata may be stale.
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
	byRecord := map[*kgo.Record]error{} // results come in the order of the responses
	for _, result := range results {
		byRecord[result.Record] = result.Err
	}
	sent = make([]SentRecord, len(records))
	unknown, limit := 0, ""
	for i, r := range records {
		sent[i] = SentRecord{Value: shorten(r.Value), Partition: r.Partition, Offset: r.Offset}
		if err := byRecord[r]; err != nil {
			sent[i].Offset, sent[i].Error = -1, errorText(err, r)
			sent[i].isFenced = isFenced(err)
			if errors.Is(err, kerr.UnknownTopicID) || errors.Is(err, kerr.UnknownTopicOrPartition) {
				unknown++
				p.noteLostTopic()
			} else if isUnknownPartition(err) {
				unknown++
			}
			if errors.Is(err, kerr.MessageTooLarge) {
				if limit == "" {
					limit = SizeLimit(ctx, p.client, r.Topic)
				}
				sent[i].Error = kerr.MessageTooLarge.Message + ": " + limit
			}
		} else if p.kind.acks == "0" {
			sent[i].Offset = -1
		}
	}
	return sent, unknown > 0 && unknown == len(records)
}

// isUnknownPartition reports whether the client has refused a record because its metadata lacks the record's partition.
func isUnknownPartition(err error) bool {
	return strings.HasPrefix(err.Error(), "invalid record partitioning choice")
}

// SizeLimit describes the limit of a topic that has rejected a batch with MESSAGE_TOO_LARGE.
func SizeLimit(ctx context.Context, client *kgo.Client, topic string) string {
	const name = "max.message.bytes"
	described, err := kadm.NewClient(client).DescribeTopicConfigs(ctx, topic)
	if err == nil && len(described) == 1 {
		if i := slices.IndexFunc(described[0].Configs, func(c kadm.Config) bool { return c.Key == name }); i >= 0 {
			return fmt.Sprintf("topic %s takes at most %s bytes in one batch (%s)", topic, described[0].Configs[i].MaybeValue(), name)
		}
	}
	return fmt.Sprintf("topic %s takes no batch larger than its %s, which cannot be read", topic, name)
}

// isFenced reports whether err means that the producer's transaction has ended without it.
func isFenced(err error) bool {
	return errors.Is(err, kerr.ProducerFenced) || errors.Is(err, kerr.InvalidProducerEpoch) || errors.Is(err, kerr.InvalidTxnState) ||
		errors.Is(err, kerr.InvalidProducerIDMapping)
}

// errorText returns a message for the user about a produce or transaction error, with advice where possible. r is the
// failed record, or nil.
func errorText(err error, r *kgo.Record) string {
	switch {
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled), errors.Is(err, kgo.ErrClientClosed):
		return "no response arrived in time, so the client gave up. The broker may have stored the record all the same"
	case isFenced(err):
		return fmt.Sprintf("%v The transaction timed out, or a newer producer has taken its place. Send again to start another", err)
	case r != nil && errors.Is(err, kerr.UnknownTopicID):
		return fmt.Sprintf("topic %s was deleted after the producer had begun to use it. Send again", r.Topic)
	case r != nil && errors.Is(err, kerr.UnknownTopicOrPartition):
		const advice = "Send again if the brokers create topics automatically"
		return fmt.Sprintf("topic %s does not exist (%s). %s", r.Topic, kerr.UnknownTopicOrPartition.Message, advice)
	case r != nil && isUnknownPartition(err):
		return fmt.Sprintf("topic %s has no partition %d: choose another, or any", r.Topic, r.Partition)
	}
	return err.Error()
}
