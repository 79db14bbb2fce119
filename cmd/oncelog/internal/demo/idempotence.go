package demo

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

var idempotence = Demo{
	Name:      "idempotence",
	Title:     "A retry is stored once",
	Question:  "Which duplicates does enable.idempotence prevent, and which not?",
	Scenarios: []int{7, 15, 17, 18, 20, 33, 53},
	Summary:   "Idempotence prevents duplicates from the library's own retries, but not when your program sends a record again.",
	Moral: []string{
		"An idempotent producer has a producer id, and numbers its batches for each partition. So the broker recognizes a retry.",
		"This works only for retries by the client library. If your program calls send twice, two records are stored.",
		"A restarted producer has a new id, and each partition has its own numbers. A transaction helps after a restart only if " +
			"it also contains the position of the input (demo pipeline). Otherwise, the consumer must detect duplicates (demo dedup).",
	},
	Correction: "\"enable.idempotence=true means exactly once.\" Only within one partition, and only until the producer restarts. " +
		"With KafkaJS 2.2.4, also wait for each send before the next: after an error, concurrent sends can lose or duplicate " +
		"records.",
	Needs: Needs{Brokers: 1, Faults: true},
	Code:  []string{"idempotent", "sendTwice"},
	About: producerState,
	Scenes: []Plan{
		{Name: "the response is lost, and the library retries",
			Code: []string{"idempotent"}, Play: func(ctx context.Context, sc *Scene) {
				sc.lose(ctx, "lose-response", idempotent,
					"The response to order-2 is lost. This producer is idempotent: it has a producer id, and numbers its batches.")
				sc.EndsWell("retry recognized, no duplicate", "The retry had the same sequence number, so order-2 was stored once")
			}},
		{Name: "the application sends the same order twice", Doubled: 1, Play: playSendTwice},
		{Name: "the producer restarts, and sends again what it got no response for", Doubled: 1,
			Code: []string{"idempotent"}, Play: playNewSession},
		{Name: "the application sends the order again, to another partition", Doubled: 1, Partitions: 2,
			Code: []string{"idempotent"}, Play: playOtherPartition},
	},
}

// idempotent returns the options of an idempotent producer, which is the
// default in franz-go and, since 3.0, in Java.
func idempotent() []kgo.Opt {
	return []kgo.Opt{kgo.RequiredAcks(kgo.AllISRAcks())}
}

// sendTwice produces the same order twice, as an application does that does not
// trust the first response.
func sendTwice(ctx context.Context, client *kgo.Client, order string) error {
	for range 2 {
		record := &kgo.Record{Key: []byte(order), Value: []byte("a book")}
		if err := client.ProduceSync(ctx, record).FirstErr(); err != nil {
			return err
		}
	}
	return nil
}

func playSendTwice(ctx context.Context, sc *Scene) {
	sc.Ask("order-1", "Nothing is lost, but the application calls send twice for order-1.")
	producer := sc.Producer("producer", idempotent()...)
	sc.must(sendTwice(ctx, producer.Client, "order-1"))
	sc.Explain("Each call got its own sequence number, so the broker stored both records.")
}

// requestID returns the client's producer id, and requests one if necessary. A new Kafka can need longer to create its
// transaction coordinator than the client's quick retries take.
func (c *Client) requestID(ctx context.Context) (id int64) {
	var err error
	c.scene.must(until(ctx, func() error {
		if id, _, err = c.ProducerID(ctx); kerr.IsRetriable(err) {
			return err
		}
		return nil
	}))
	c.scene.must(err)
	return id
}

func playNewSession(ctx context.Context, sc *Scene) {
	sc.Ask("order-1", "The producer sends order-1, and is killed while the response is on its way. The next producer sends the order again.")
	rule := sc.Fault("lose-response api=Produce then=hang topic=" + sc.Topic)
	var ids [2]int64
	for instance := range ids {
		producer := sc.Producer(fmt.Sprint("producer-", instance+1), idempotent()...)
		ids[instance] = producer.requestID(ctx)
		order := &kgo.Record{Key: []byte("order-1"), Value: []byte("a book")}
		if instance > 0 {
			producer.send(ctx, order)
			continue
		}
		producer.Produce(ctx, order, nil)
		sc.Struck(ctx, rule)
		producer.Crash(ctx)
	}
	sc.Check(ids[0] != ids[1], "both lives of the producer have id %d, want two ids", ids[0])
}

func playOtherPartition(ctx context.Context, sc *Scene) {
	sc.Ask("order-1", "The application sends the order to partition 0, and again to partition 1.")
	producer := sc.Producer("producer", append(idempotent(), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	for partition := range int32(2) {
		order := &kgo.Record{Key: []byte("order-1"), Value: []byte("a book"), Partition: partition}
		producer.send(ctx, order)
	}
	sc.Explain("Each partition has its own sequence numbers, so the broker stored both records.")
}
