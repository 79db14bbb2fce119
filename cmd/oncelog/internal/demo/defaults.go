package demo

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/proxy"
)

var defaults = Demo{
	Name:      "defaults",
	Title:     "Read a producer's guarantee from its requests",
	Question:  "Which guarantee does a producer give with its default settings?",
	Scenarios: []int{8, 16, 46},
	Summary: "By default, franz-go and Java since Kafka 3.0 retry safely, but acks=0, acks=1 or disabled idempotence can lose or " +
		"duplicate records.",
	Moral: []string{
		"Look at the requests, not at the configuration: acks, the producer id and the transactional id of a Produce request " +
			"show what the producer can guarantee. The topic also needs enough replicas (demo min-insync).",
		"By default, franz-go and Kafka's Java client since 3.0 send acks=all with a producer id: a retry is stored once. If " +
			"you only set acks=1 or retries=0, Java disables idempotence without an error.",
		"You cannot see a consumer's guarantee in its requests: it depends on whether the work or the commit comes first.",
	},
	Correction: "\"The default is acks=1.\" This was true in Java before Kafka 3.0, and still is in aiokafka. librdkafka, " +
		"and so confluent-kafka, sends acks=all without idempotence. Check yours with oncelog monitor.",
	Needs:  Needs{Brokers: 1, Faults: true},
	Code:   []string{"promise"},
	About:  producerState,
	Scenes: []Plan{{Name: "five producers, and what each sends", Play: playDefaults}},
}

// A produceSeen holds the fields of a Produce request that determine its producer's guarantee.
type produceSeen struct {
	Acks          int16
	TransactionID *string
	Topics        []struct {
		Partitions []struct {
			Records []struct{ ProducerID int64 }
		}
	}
}

// promise describes the delivery guarantee of a producer, from the acks,
// producer id and transactional id in its Produce request.
func promise(r produceSeen) string {
	idempotent := r.Topics[0].Partitions[0].Records[0].ProducerID >= 0
	switch {
	case r.TransactionID != nil:
		return "read_committed consumers get a whole transaction, or nothing"
	case r.Acks == 0:
		return "at most once, and a lost record causes no error"
	case r.Acks == 1 && idempotent:
		return "retries cause no duplicates, " +
			"but records that only the leader had can be lost"
	case r.Acks == 1:
		return "none: the leader can lose the record, " +
			"and a retry can duplicate it"
	case idempotent:
		return "no acknowledged record is lost, and a retry is stored once"
	}
	return "at least once: no acknowledged record is lost, " +
		"but a retry can duplicate it"
}

func playDefaults(ctx context.Context, sc *Scene) {
	match, err := fault.ParseMatch("api=Produce topic=" + sc.Topic)
	sc.must(err)
	watcher, err := sc.stage.proxy.Watch(match)
	sc.must(err)
	defer sc.stage.proxy.Unwatch(watcher)
	_, err = kgo.NewClient(kgo.RequiredAcks(kgo.LeaderAck()))
	sc.Check(err != nil, "acks=1 with idempotence is taken, want an error")
	sc.Explain("Five producers with different settings send one record each. A sixth cannot start: its client rejects acks=1 with idempotence (%v). Brokers would accept it.", err)
	all := []struct {
		name, promise string
		how           []kgo.Opt
	}{
		{"untouched", "no acknowledged record is lost, and a retry is stored once", nil},
		{"idempotence=false", "at least once: no acknowledged record is lost, but a retry can duplicate it", tryAgain()},
		{"acks=1", "none: the leader can lose the record, and a retry can duplicate it", leaderOnly()},
		{"acks=0", "at most once, and a lost record causes no error", fireAndForget()},
		{"transactional.id", "read_committed consumers get a whole transaction, or nothing", []kgo.Opt{kgo.TransactionalID(sc.Topic)}},
	}
	unsafe := 0
	for _, p := range all {
		producer := sc.Producer(p.name, p.how...)
		producer.sendOne(ctx)
		seen, err := nextProduce(ctx, watcher)
		sc.must(err)
		promised := promise(seen)
		sc.Check(promised == p.promise, "%s promises %q, want %q", p.name, promised, p.promise)
		id := seen.Topics[0].Partitions[0].Records[0].ProducerID
		if id < 0 || seen.Acks != -1 {
			unsafe++
			sc.EndsBadly(fmt.Sprintf("%d of %d producers can lose or duplicate", unsafe, len(all)),
				"Nothing failed here, so even the producers without idempotence stored their records once")
		}
		finding := &Finding{Of: "What each producer guarantees", Name: p.name, Text: promised}
		sc.finds("wire", finding, "acks=%d, producer id %d, transactional id %v: %s", seen.Acks, id, seen.TransactionID != nil, promised)
	}
}

// sendOne sends one record whose key names the client, in a transaction if the client is transactional, and waits until
// it is stored.
func (c *Client) sendOne(ctx context.Context) {
	record := &kgo.Record{Key: fmt.Append(nil, "by-", c.Name)}
	if c.OptValue(kgo.TransactionalID) == "" {
		c.send(ctx, record)
		if c.OptValue(kgo.RequiredAcks) == kgo.NoAck() {
			c.scene.settle(ctx, keyOf(record))
		}
		return
	}
	c.scene.must(write(ctx, c.Client, kgo.TryCommit, keyOf(record)))
}

// nextProduce waits for the next Produce request that the watcher sees, and decodes the fields that determine its guarantee.
func nextProduce(ctx context.Context, watcher *proxy.Watcher) (seen produceSeen, err error) {
	for {
		message, err := watcher.Next(ctx)
		if err != nil {
			return seen, err
		}
		if message.Direction == "request" {
			err = json.Unmarshal(message.Body, &seen)
			return seen, err
		}
	}
}
