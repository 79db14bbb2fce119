package await_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/internal/sleep"
)

// writeAfter writes one record to each of the topics after a delay, in the background, and ignores the result.
func (p *plant) writeAfter(delay time.Duration, client *kgo.Client, topics ...string) {
	p.running.Go(func() {
		if !sleep.For(p.ctx, delay) {
			return
		}
		for _, topic := range topics {
			client.Produce(p.ctx, &kgo.Record{Topic: topic, Value: []byte("tea")}, nil)
		}
	})
}

// failedWrite returns steps in which a rule hits one request with a record for each of the topics. Its producer repeats nothing.
func failedWrite(rule string, then func(*plant, *kgo.Client), topics ...string) func(*plant) {
	return func(p *plant) {
		client := p.stage.client(kgo.DisableIdempotentWrite(), kgo.RecordRetries(0), kgo.ProducerLinger(time.Millisecond),
			kgo.ProduceRequestTimeout(4*sec), kgo.RequestTimeoutOverhead(sec))
		p.writeAfter(0, client, topics...)
		time.Sleep(sec)
		p.server.Fault(p, rule)
		p.writeAfter(0, client, topics...)
		time.Sleep(2 * time.Millisecond)
		then(p, p.stage.client(kgo.ProducerLinger(0)))
	}
}

func TestIdleWaitsForTheRetryOfAWrite(t *testing.T) {
	const write, early = " api=Produce topic=receipts", 2 * time.Millisecond
	never := func(*plant, *kgo.Client) {}
	after := func(delay time.Duration, topic string) func(*plant, *kgo.Client) {
		return func(p *plant, client *kgo.Client) { p.writeAfter(delay, client, topic) }
	}
	twice := func(p *plant, client *kgo.Client) {
		p.writeAfter(0, client, "receipts")
		p.writeAfter(4*sec, client, "dead")
	}
	one := func(name, rule string, then func(*plant, *kgo.Client), ends time.Duration, receipts int, more ...string) idleCase {
		steps := failedWrite(rule, then, append(more, "receipts")...)
		return idleCase{name: name, workers: []worker{{}}, steps: steps, ends: ends, receipts: receipts}
	}
	late := after(4*sec, "receipts")
	runIdleCases(t, []idleCase{
		one("a lost response", "lose-response"+write, late, 4*sec+quiet, 3),
		one("a dropped request", "drop"+write, late, 4*sec+quiet, 2),
		one("a closed connection", "close"+write, late, 4*sec+quiet, 3),
		one("half a response", "close at=response"+write, late, 4*sec+quiet, 3),
		one("a retriable error", "error code=NOT_ENOUGH_REPLICAS"+write, late, 4*sec+quiet, 2),
		one("in the response", "error code=REQUEST_TIMED_OUT at=response"+write, late, 4*sec+quiet, 3),
		one("the client waits for 5 s", "drop then=hang"+write, after(13*sec, "receipts"), 13*sec+quiet, 2),
		one("a quick retry", "drop"+write, after(0, "receipts"), 2*sec-early, 2),
		one("no retry", "drop"+write, never, 10*sec-early, 1),
		one("another topic is no retry", "drop"+write, after(0, "dead"), 10*sec-early, 1),
		one("nor is a send", "drop"+write, func(p *plant, _ *kgo.Client) { p.send("rice") }, 10*sec-early, 3, "orders"),
		one("a final error", "error code=INVALID_RECORD"+write, never, 2*sec-early, 1),
		one("a lost response for two topics", "lose-response"+write, twice, 4*sec+quiet, 3, "dead"),
		one("a dropped request for two topics", "drop"+write, twice, 4*sec+quiet, 2, "dead"),
		one("an error for one of two topics", "error code=NOT_ENOUGH_REPLICAS"+write, after(0, "receipts"), 2*sec-early, 2, "dead"),
		one("an error for both", "error code=NOT_ENOUGH_REPLICAS api=Produce topic=*e*", twice, 4*sec+quiet, 2, "dead"),
		one("a clear ends it", "drop"+write, func(p *plant, _ *kgo.Client) { p.must(p.server.Clear(p.ctx)) }, 2*sec-early, 0),
		one("so does the deletion of the topic", "drop api=Produce topic=dead", func(p *plant, client *kgo.Client) {
			p.writeAfter(0, client, "receipts")
			_, err := kadm.NewClient(client).DeleteTopic(p.ctx, "dead")
			p.must(err)
		}, 2*sec-early, 2, "dead"),
	})
}

func TestIdleWaitsForTheBackoffOfAProducer(t *testing.T) {
	const write = " api=Produce topic=receipts"
	slow := kgo.RetryBackoffFn(func(int) time.Duration { return 4 * sec })
	with := func(name, rule string, ends time.Duration, receipts int, options ...kgo.Opt) idleCase {
		relay := worker{relay: time.Millisecond, options: options}
		return idleCase{name: name, workers: []worker{relay}, ends: ends, receipts: receipts, steps: func(p *plant) {
			p.send("rice")
			p.idle()
			p.server.Fault(p, rule)
			p.send("tea")
		}}
	}
	runIdleCases(t, []idleCase{
		with("it refreshes its metadata first", "error code=NOT_LEADER_OR_FOLLOWER"+write, anyTime, 2, kgo.MetadataMinAge(5*sec)),
		with("and writes a duplicate", "error code=NOT_LEADER_OR_FOLLOWER at=response"+write, anyTime, 3,
			kgo.MetadataMinAge(5*sec), kgo.DisableIdempotentWrite()),
		with("the broker recognizes the retry", "lose-response"+write, 2*sec, 2),
		with("also a late one", "error code=REQUEST_TIMED_OUT at=response"+write, 4*sec+quiet, 2, slow),
		with("acks=0 can lose the next write unseen", "drop"+write, 10*sec, 1, kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.NoAck())),
	})
}
