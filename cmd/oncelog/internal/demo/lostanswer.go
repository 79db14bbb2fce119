package demo

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"
)

var lostAnswer = Demo{
	Name:      "lost-answer",
	Title:     "Was the request lost, or the response?",
	Question:  "What does a producer know if it gets no response?",
	Scenarios: []int{6, 12, 50},
	Summary: "Without a response, a producer cannot know whether its record is stored, so a retry without " +
		"idempotence can duplicate it.",
	Moral: []string{
		"A lost request and a lost response look the same to the producer. But if only the response was lost, the record is stored.",
		"A producer that does not retry delivers at most once. It can report an error for a record that is stored.",
		"A producer with acks=all that retries until it succeeds delivers at least once: the record can be stored twice. " +
			"Idempotence prevents this, as the next demo shows.",
	},
	Needs: Needs{Brokers: 1, Faults: true},
	Code:  []string{"tryOnce", "tryAgain"},
	Scenes: []Plan{
		{Name: "the request is lost, and the producer gives up", Lost: 1,
			Code: []string{"tryOnce"}, Play: func(ctx context.Context, sc *Scene) {
				sc.lose(ctx, "drop", tryOnce, "The request with order-2 is lost, and retries are disabled.")
			}},
		{Name: "the response is lost, and the producer gives up",
			Code: []string{"tryOnce"}, Play: func(ctx context.Context, sc *Scene) {
				sc.lose(ctx, "lose-response", tryOnce, "The response to order-2 is lost, and retries are disabled.")
				sc.Explain("The producer got the same error as before. But this time, the broker had stored order-2.")
			}},
		{Name: "the request is lost, and the producer retries",
			Code: []string{"tryAgain"}, Play: func(ctx context.Context, sc *Scene) {
				sc.lose(ctx, "drop", tryAgain, "The request with order-2 is lost, so the producer sends the order again.")
				sc.EndsBadly("no duplicate, by luck",
					"Each record was stored once, but the producer could not know that its retry was safe")
			}},
		{Name: "the response is lost, and the producer retries", Doubled: 1,
			Code: []string{"tryAgain"}, Play: func(ctx context.Context, sc *Scene) {
				sc.lose(ctx, "lose-response", tryAgain, "The response to order-2 is lost, so the producer sends the order again.")
			}},
	},
}

// tryOnce returns the options of a producer that delivers at most once
// (retries=0).
func tryOnce() []kgo.Opt {
	return []kgo.Opt{kgo.DisableIdempotentWrite(), kgo.RecordRetries(0)}
}

// tryAgain returns the options of a producer that delivers at least once
// (enable.idempotence=false).
func tryAgain() []kgo.Opt {
	return []kgo.Opt{kgo.DisableIdempotentWrite()}
}

// lose sends three orders from a producer with the options of how, and injects the fault act into the second Produce
// request. It checks that only a producer without retries gets an error. why is the explanation to show.
func (sc *Scene) lose(ctx context.Context, act string, how func() []kgo.Opt, why string) {
	sc.Ask("order-2", "%s", why)
	rule := sc.Fault(act + " api=Produce topic=" + sc.Topic + " nth=2")
	producer := sc.Producer("producer", how()...)
	for i := range 3 {
		err := producer.ProduceSync(ctx, &kgo.Record{Key: fmt.Append(nil, "order-", i+1), Value: []byte("a book")}).FirstErr()
		giveUp := i == 1 && producer.OptValue(kgo.RecordRetries) == int64(0)
		sc.Check((err != nil) == giveUp, "order-%d: the producer is told %v", i+1, err)
	}
	sc.Struck(ctx, rule)
}
