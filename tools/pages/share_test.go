package pages

import (
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// configureShipping changes a setting of the share group shipping.
func configureShipping(t *testing.T, b broker, name, value string) {
	t.Helper()
	request, group := kmsg.NewPtrIncrementalAlterConfigsRequest(), kmsg.NewIncrementalAlterConfigsRequestResource()
	group.ResourceType, group.ResourceName = kmsg.ConfigResourceTypeGroupConfig, "shipping"
	group.Configs = append(group.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: &value})
	request.Resources = append(request.Resources, group)
	answer, err := request.RequestWith(t.Context(), producer(t, b, "admin"))
	if err == nil {
		err = kerr.ErrorForCode(answer.Resources[0].ErrorCode)
	}
	if err != nil {
		t.Fatalf("configure the share group: %v", err)
	}
}

// worker returns a member of the share group shipping that fetches one record at a time, starting at the earliest.
func worker(t *testing.T, b broker, id string) *kgo.Client {
	t.Helper()
	configureShipping(t, b, "share.auto.offset.reset", "earliest")
	return producer(t, b, id, kgo.ShareGroup("shipping"), kgo.ConsumeTopics(topic), kgo.ShareMaxRecords(1), kgo.ShareMaxRecordsStrict(),
		kgo.WithHooks(&noPrefetch{t: t}))
}

// noPrefetch is the hook of sharetest.NoPrefetch, which this module cannot import.
type noPrefetch struct {
	t      *testing.T
	client *kgo.Client
}

func (p *noPrefetch) OnNewClient(client *kgo.Client) { p.client = client }

func (p *noPrefetch) OnFetchRecordBuffered(*kgo.Record) {
	//lint:ignore SA1012 with a nil context, franz-go does not wait
	if got := p.client.PollRecords(nil, 1); len(got) > 0 {
		p.t.Errorf("noPrefetch took %d records and the error %v from the client", got.NumRecords(), got.Err())
	}
}

// take makes worker, a share consumer, fetch a record and acknowledge it with how. If how is 0, the record stays unacknowledged.
func take(t *testing.T, worker *kgo.Client, how kgo.AckStatus) {
	t.Helper()
	fetches := worker.PollRecords(t.Context(), 1)
	err := fetches.Err()
	if err == nil && how != 0 {
		fetches.Records()[0].Ack(how)
		err = worker.FlushAcks(t.Context())
	}
	if err != nil {
		t.Fatalf("take a record: %v", err)
	}
}

// deliver starts a share consumer that accepts a record, rejects one, releases one, and holds that one when it is
// redelivered. It returns the consumer.
func deliver(t *testing.T, b broker) *kgo.Client {
	t.Helper()
	w := worker(t, b, "worker-1")
	for _, how := range []kgo.AckStatus{kgo.AckAccept, kgo.AckReject, kgo.AckRelease, 0} {
		take(t, w, how)
	}
	return w
}

// fates is an expression for the share group state that the log shows for each batch, with durations masked.
const fates = `[...document.querySelectorAll('[data-shared="shipping"] [data-of]')].map(e => e.textContent.replace(/\d+ s/, 'N s')).join()`

// The console page shows the share group state of each record in a log (accepted, given up, locked or available, with
// the delivery count), from the first delivery until the consumer has left.
func TestTheLogShowsWhatAShareGroupDid(t *testing.T) {
	t.Parallel()
	tb, b := watch(t)
	shop := producer(t, b, "shop")
	for _, order := range []string{"order-1", "order-2", "order-3", "order-4"} {
		send(tb.ctx, t, shop, order)
	}
	tb.until(t, soon, "all batches", `document.querySelectorAll('.batch').length === 4`)
	if eval[bool](t, tb, `Boolean(document.querySelector('[data-shared], .queue'))`) {
		t.Error("the page shows share groups before there is one")
	}
	w := deliver(t, b)
	tb.until(t, soon, "the state of each record", fates+` === '✓ accepted,given up,worker-1 N s 2×,available'`)
	tb.press(t, "Groups")
	const queue = `/0–1\s*done.*2\s*locked for worker-1, \d+ s left\s*2.*3\s*available\s*0/s.test(document.querySelector('.queue').innerText)`
	tb.until(t, soon, "the same in the panel of groups", queue)
	tb.click(t, `.batch[data-offset="2"]`)
	tb.saysSame(t, b, "Share group shipping delivered it 2 times, because worker-1 released it at ")
	tb.judge(t)
	tb.keep(t, filepath.Join(pictures(t), "share-group.png"))
	for _, width := range []int64{800, 390} {
		tb.do(t, chromedp.EmulateViewport(width, 900))
		tb.judge(t)
		tb.keep(t, filepath.Join(pictures(t), map[int64]string{800: "share-group-800.png", 390: "share-group-390.png"}[width]))
	}
	tb.do(t, chromedp.EmulateViewport(1440, 900))

	for eval[string](t, tb, fates) != "✓ accepted,available,available,available" {
		tb.hit(t, `[aria-label="One event back"]`)
	}
	tb.hit(t, `[data-do="now"]`)
	w.Close()
	tb.until(t, soon, "what the events tell when the broker has forgotten the group", fates+` === '✓ accepted,given up,available 2×,available'`)
	tb.quiet(t)
}

// When a share consumer rejects a record, the console page shows its dead letter as lost if the dead-letter topic does
// not exist, and otherwise shows that topic and the offset.
func TestTheLogShowsWhereDeadLettersWent(t *testing.T) {
	t.Parallel()
	tb, b := watch(t)
	shop := producer(t, b, "shop")
	for _, order := range []string{"order-1", "order-2", "order-3"} {
		send(tb.ctx, t, shop, order)
	}
	configureShipping(t, b, "errors.deadletterqueue.topic.name", "dlq.orders")
	w := worker(t, b, "worker-1")
	take(t, w, kgo.AckReject)
	tb.until(t, soon, "the loss", fates+` === 'dead letter lost,available,available'`)
	create, letters := kmsg.NewPtrCreateTopicsRequest(), kmsg.NewCreateTopicsRequestTopic()
	letters.Topic = "dlq.orders"
	letters.NumPartitions, letters.ReplicationFactor = 1, -1
	letters.Configs = []kmsg.CreateTopicsRequestTopicConfig{{Name: "errors.deadletterqueue.group.enable", Value: new("true")}}
	create.Topics = append(create.Topics, letters)
	if _, err := create.RequestWith(t.Context(), shop); err != nil {
		t.Fatal(err)
	}
	take(t, w, kgo.AckReject)
	tb.until(t, soon, "the topic", fates+` === 'dead letter lost,→ dlq.orders,available'`)
	tb.until(t, soon, "the offset",
		`[...document.querySelectorAll('.batch title')].some(e => e.textContent.includes('is in dlq.orders-0 at offset 0'))`)
	tb.judge(t)
	tb.keep(t, filepath.Join(pictures(t), "dead-letters.png"))
	tb.quiet(t)
}
