// Package shop fills a development broker with six hours of a web shop: 30 topics, three groups, a schema,
// transactions, dead letters, and an order that a lost response has stored twice.
package shop

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The names that tests and people look for.
const (
	Orders      = "shop.orders"     // JSON; the groups billing and shipping have read Doubled, mailer has not
	Customers   = "shop.customers"  // Avro, and a tombstone
	Shipments   = "shop.shipments"  // the first shipment of Doubled is aborted
	DeadLetters = "shop.orders.dlq" // with the headers that Spring adds
	Doubled     = "order-41742"
	Dead        = "order-41750"
)

// Span is how long ago the first record was written.
const Span = 6 * time.Hour

// A Shop describes where and how much to write. The broker must run with --faults and --schema-registry.
type Shop struct {
	Bootstrap, Console, Registry string
	Records                      int // about how many, at least 2,000
}

// A writer holds the state of one Fill.
type writer struct {
	Shop
	client   *kgo.Client
	began    time.Time
	orders   int
	schemaID uint32
	ordersID [16]byte
	stored   []*kgo.Record // the records of Orders, oldest first
}

// Fill fills the broker with the sample data of a web shop: it creates the topics, registers a schema, writes the
// records and commits the offsets of three groups.
func (s Shop) Fill(ctx context.Context) (err error) {
	if s.Bootstrap == "" || s.Console == "" || s.Registry == "" || s.Records < 2000 {
		return errors.New("the shop needs the addresses of a broker, its page and its registry, and at least 2,000 records")
	}
	w := &writer{Shop: s, began: time.Now().Add(-Span), orders: s.Records / perOrder}
	if w.client, err = s.connect("shop"); err != nil {
		return err
	}
	defer w.client.Close()
	for _, step := range []func(context.Context) error{w.createTopics, w.registerSchema, w.writeOrders, w.commitOffsets} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (s Shop) connect(id string, opts ...kgo.Opt) (*kgo.Client, error) {
	quick := func(int) time.Duration { return 50 * time.Millisecond }
	return kgo.NewClient(append(opts,
		kgo.SeedBrokers(strings.Split(s.Bootstrap, ",")...), kgo.ClientID(id),
		kgo.MetadataMinAge(50*time.Millisecond), kgo.RetryBackoffFn(quick),
	)...)
}

func (w *writer) createTopics(ctx context.Context) error {
	partitions := map[string]int32{Orders: 6, payments: 3, Shipments: 3, Customers: 3, DeadLetters: 1, emails: 2}
	for i, name := range others {
		partitions[name] = int32(1 + i%3)
	}
	request := kmsg.NewPtrCreateTopicsRequest()
	for name, count := range partitions {
		request.Topics = append(request.Topics, kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: count, ReplicationFactor: -1})
	}
	response, err := request.RequestWith(ctx, w.client)
	if err != nil {
		return err
	}
	for _, t := range response.Topics {
		if err := kerr.ErrorForCode(t.ErrorCode); err != nil {
			return fmt.Errorf("create %s: %w", t.Topic, err)
		}
		if t.Topic == Orders {
			w.ordersID = t.TopicID
		}
	}
	return nil
}

func (w *writer) registerSchema(ctx context.Context) error {
	var registered struct{ ID uint32 }
	err := post(ctx, w.Registry+"/subjects/"+Customers+"-value/versions", map[string]string{"schema": customerSchema}, &registered)
	w.schemaID = registered.ID
	return err
}

// writeOrders writes each sample order with the records that follow from it. After nine tenths of them comes the order
// Doubled, which is stored twice.
func (w *writer) writeOrders(ctx context.Context) error {
	var batch []*kgo.Record
	for i := range w.orders {
		o := order{number: doubled - w.orders*9/10 + i, at: w.began.Add(Span / time.Duration(w.orders) * time.Duration(i))}
		records := append([]*kgo.Record{o.placed(), o.shipped()}, o.effects(w.schemaID)...)
		w.stored = append(w.stored, records[0])
		if o.number == doubled {
			if err := errors.Join(w.client.ProduceSync(ctx, batch...).FirstErr(), w.double(ctx, records[0]), w.shipTwice(ctx, o)); err != nil {
				return err
			}
			batch, records = nil, records[2:]
		}
		batch = append(batch, records...)
		if len(batch) >= 5000 || i == w.orders-1 {
			if err := w.client.ProduceSync(ctx, batch...).FirstErr(); err != nil {
				return err
			}
			batch = nil
		}
	}
	return nil
}

// double stores record twice: it sends it without idempotence, after adding a fault rule that makes the broker drop the
// response, so that the client retries.
func (w *writer) double(ctx context.Context, record *kgo.Record) error {
	client, err := w.connect("checkout", kgo.DisableIdempotentWrite())
	if err != nil {
		return err
	}
	defer client.Close()
	if err := post(ctx, w.Console+"/api/faults", map[string]string{"rule": "lose-response api=Produce topic=" + Orders}, new(any)); err != nil {
		return err
	}
	return client.ProduceSync(ctx, record).FirstErr()
}

// shipTwice writes a shipment in a transaction that aborts, and again in one that commits.
func (w *writer) shipTwice(ctx context.Context, o order) error {
	client, err := w.connect("warehouse", kgo.TransactionalID("warehouse-1"))
	if err != nil {
		return err
	}
	defer client.Close()
	for _, end := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit} {
		err := errors.Join(client.BeginTransaction(), client.ProduceSync(ctx, o.shipped()).FirstErr(), client.EndTransaction(ctx, end))
		if err != nil {
			return err
		}
	}
	return nil
}

// commitOffsets commits offsets for the groups shipping, billing and mailer, as if they had read 100%, 98% and 60% of the orders.
func (w *writer) commitOffsets(ctx context.Context) error {
	for group, percent := range map[string]int{"shipping": 100, "billing": 98, "mailer": 60} {
		next := map[int32]int64{}
		for _, r := range w.stored[:len(w.stored)*percent/100] {
			next[r.Partition] = r.Offset + 1
		}
		if err := w.commitAsMember(ctx, group, next); err != nil {
			return fmt.Errorf("commit for %s: %w", group, err)
		}
	}
	return nil
}

// commitAsMember joins a group, reads Orders, commits offset 0 and then the offsets next for its partitions, and leaves.
// The console page distrusts a commit from outside a group, and a first commit that is already past a record.
func (w *writer) commitAsMember(ctx context.Context, group string, next map[int32]int64) error {
	client, err := w.connect(group+"-1", kgo.FetchMaxWait(100*time.Millisecond))
	if err != nil {
		return err
	}
	defer client.Close()
	beat := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	beat.Group, beat.MemberID = group, group+"-1"
	beat.RebalanceTimeoutMillis, beat.SubscribedTopicNames = 60_000, []string{Orders}
	beat.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	joined, err := beat.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(joined.ErrorCode); err != nil {
		return err
	}
	if err := readUpTo(ctx, client, next); err != nil {
		return err
	}
	for share := range int64(2) {
		topic := kmsg.OffsetCommitRequestTopic{Topic: Orders, TopicID: w.ordersID}
		for partition, offset := range next {
			committed := kmsg.OffsetCommitRequestTopicPartition{Partition: partition, Offset: share * offset, LeaderEpoch: -1}
			topic.Partitions = append(topic.Partitions, committed)
		}
		request := kmsg.NewPtrOffsetCommitRequest()
		request.Group, request.Topics = group, []kmsg.OffsetCommitRequestTopic{topic}
		request.MemberID, request.Generation = beat.MemberID, joined.MemberEpoch
		response, err := request.RequestWith(ctx, client)
		if err != nil {
			return err
		}
		for _, p := range response.Topics[0].Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				return err
			}
		}
	}
	beat.MemberEpoch = -1
	left, err := beat.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(left.ErrorCode)
}

// readUpTo reads each partition of Orders at least up to its offset in next.
func readUpTo(ctx context.Context, client *kgo.Client, next map[int32]int64) error {
	client.AddConsumeTopics(Orders)
	for unread := len(next); unread > 0; {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		for r := range fetches.RecordsAll() {
			if r.Offset+1 == next[r.Partition] {
				unread--
			}
		}
	}
	return nil
}

func post(ctx context.Context, url string, body, result any) error {
	text, err := json.Marshal(body)
	if err != nil {
		return err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(text))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if text, err = io.ReadAll(response.Body); err != nil {
		return err
	}
	if response.StatusCode >= http.StatusMultipleChoices {
		return fmt.Errorf("POST %s: %s: %s", url, response.Status, text)
	}
	return json.Unmarshal(text, result)
}
