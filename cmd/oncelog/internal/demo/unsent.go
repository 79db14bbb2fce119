package demo

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

var unsent = Demo{
	Name:      "unsent",
	Title:     "Lost before it was sent",
	Question:  "Which records are lost before they reach a broker?",
	Scenarios: []int{29, 49},
	Summary:   "A record that is still in the producer's buffer is lost in a crash, so flush, and check the result of each send.",
	Moral: []string{
		"In Java, librdkafka and franz-go, an asynchronous send only puts a record into the client's buffer. If the process is " +
			"killed, the records in the buffer are lost.",
		"A program must flush before it ends. Records that must survive a crash must be stored elsewhere until they are acknowledged.",
		"Flush does not report that a record failed. Check the result of each send, in its callback or in Java's Future. " +
			"Otherwise you do not notice the loss, even with acks=all.",
	},
	Correction: "\"acks=all and retries=2147483647 lose nothing.\" They protect a record only after it has left the buffer, " +
		"and only until delivery.timeout.ms (which franz-go does not limit by default).",
	Needs: Needs{Brokers: 1, Faults: true},
	Code:  []string{"sendAndForget", "sendAndLook"},
	Scenes: []Plan{
		{Name: "killed with records in the buffer", Lost: 5,
			Code: []string{"sendAndForget"}, Play: with(buffered, false)},
		{Name: "flushed before the end",
			Code: []string{"sendAndForget"}, Play: with(buffered, true)},
		{Name: "a record fails, and the program does not check", Lost: 1,
			Code: []string{"sendAndForget"}, Play: func(ctx context.Context, sc *Scene) {
				refuse(ctx, sc, "The program flushes after each send, but does not look at its result.", sendAndForget)
			}},
		{Name: "a record fails, and the program sends it again",
			Code: []string{"sendAndLook"}, Play: func(ctx context.Context, sc *Scene) {
				send := func(ctx context.Context, c *kgo.Client, r *kgo.Record) { sc.must(sendAndLook(ctx, c, r, 3)) }
				refuse(ctx, sc, "The program checks the result of each send, and tries up to three times.", send)
			}},
	},
}

// sendAndForget produces an order asynchronously without a callback, so a
// failure goes unnoticed.
func sendAndForget(ctx context.Context, client *kgo.Client, order *kgo.Record) {
	client.Produce(ctx, order, nil)
}

// sendAndLook produces an order, waits for the result, and sends it again if it
// fails, for at most tries attempts. To the broker, the new record is not a
// retry: unless the error proves that nothing was stored, it may be stored
// twice. Do not send it again from a callback, which can deadlock franz-go.
func sendAndLook(
	ctx context.Context, client *kgo.Client, order *kgo.Record, tries int,
) (err error) {
	for range tries {
		attempt := &kgo.Record{Key: order.Key, Value: order.Value}
		if err = client.ProduceSync(ctx, attempt).FirstErr(); err == nil {
			break
		}
	}
	return err
}

// buffered runs the demo scene in which a producer with linger.ms=60000 crashes with five orders in its buffer, or
// flushes them first if flush is set.
func buffered(ctx context.Context, sc *Scene, flush bool) {
	producer := sc.Producer("producer", kgo.ProducerLinger(time.Minute))
	end := "Then it is killed."
	if flush {
		end = "Then it flushes, and is killed after that."
	}
	sc.Ask("order-1", "The producer waits for more records before it sends a batch (linger.ms). The program calls send "+
		"for five orders. %s", end)
	for i := range 5 {
		sendAndForget(ctx, producer.Client, &kgo.Record{Key: fmt.Append(nil, "order-", i+1)})
	}
	if flush {
		sc.must(producer.Flush(ctx))
	}
	producer.Crash(ctx)
}

// refuse runs the demo scene that sends three orders with send, and injects a non-retriable error for the second.
// reaction tells the learner what send does about errors.
func refuse(ctx context.Context, sc *Scene, reaction string, send func(context.Context, *kgo.Client, *kgo.Record)) {
	sc.Ask("order-2", "The second request gets an error that clients do not retry, as during a change of ACLs. %s", reaction)
	rule := sc.Fault("error code=TOPIC_AUTHORIZATION_FAILED api=Produce nth=2 topic=" + sc.Topic)
	producer := sc.Producer("producer")
	for i := range 3 {
		send(ctx, producer.Client, &kgo.Record{Key: fmt.Append(nil, "order-", i+1)})
		sc.must(producer.Flush(ctx)) // one batch each
	}
	sc.Struck(ctx, rule)
}
