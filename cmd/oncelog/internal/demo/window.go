package demo

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/record"
)

var window = Demo{
	Name:      "window",
	Title:     "The last five batches",
	Question:  "How does a broker distinguish a retry from a gap?",
	Scenarios: []int{14, 19},
	Summary:   "A partition recognizes a retry of an idempotent producer's last five batches, and rejects older batches and gaps.",
	Moral: []string{
		"A partition remembers the last five batches of each producer. If one of them comes again, the broker does not store " +
			"it, and responds with the old offset.",
		"The broker rejects an older batch with OUT_OF_ORDER_SEQUENCE_NUMBER, because it no longer knows whether it has stored it. A batch after a gap gets the same error.",
		"This is why an idempotent producer can have five requests in flight, but not six.",
	},
	Correction: "\"The broker keeps the highest sequence number and discards what is lower or equal.\" It discards nothing silently: it recognizes the last five batches, and rejects older ones.",
	Needs:      Needs{Brokers: 1},
	Code:       []string{"sendBatch"},
	About:      producerState,
	Scenes:     []Plan{{Name: "six batches, and some of them again", Lost: 1, Play: playWindow}},
}

// sendBatch builds a batch of one record with the given producer id and
// sequence number, sends it to partition 0 with acks=all, and returns its
// offset.
func sendBatch(
	ctx context.Context, leader *kgo.Broker, topic kadm.TopicDetail,
	producer int64, sequence int32, key string, timeout time.Duration,
) (offset int64, err error) {
	batch := record.NewBuilder(record.BuilderOptions{
		ProducerID: producer, BaseSequence: sequence, LeaderEpoch: -1,
	})
	now := time.Now().UnixMilli()
	batch.Append(record.Record{Key: []byte(key), Timestamp: now})

	request := kmsg.NewPtrProduceRequest()
	request.Acks, request.TimeoutMillis = -1, int32(timeout.Milliseconds())
	to := kmsg.NewProduceRequestTopic()
	partition := kmsg.NewProduceRequestTopicPartition()
	to.Topic, to.TopicID = topic.Topic, topic.ID
	partition.Records = batch.Build()
	to.Partitions = append(to.Partitions, partition)
	request.Topics = append(request.Topics, to)

	resp, err := leader.Request(ctx, request)
	if err != nil {
		return 0, err
	}
	response := resp.(*kmsg.ProduceResponse).Topics[0].Partitions[0]
	return response.BaseOffset, kerr.ErrorForCode(response.ErrorCode)
}

// A byHand is a producer whose caller chooses the sequence numbers.
type byHand struct {
	scene    *Scene
	client   *Client
	producer int64
	topic    kadm.TopicDetail
	timeout  time.Duration  // of a request
	sent     map[int32]bool // by sequence number
	failure  string         // the last step, if it reported an error
}

func (sc *Scene) byHand(ctx context.Context) *byHand {
	client := sc.Client("by-hand")
	producer := client.requestID(ctx)
	meta, err := kadm.NewClient(client.Client).Metadata(ctx, sc.Topic)
	topic := meta.Topics[sc.Topic]
	sc.must(errors.Join(err, topic.Err))
	return &byHand{scene: sc, client: client, producer: producer, topic: topic, timeout: 10 * time.Second, sent: map[int32]bool{}}
}

// send sends a batch with the given sequence number to the leader, and returns its offset. It counts the batch in the
// demo's table of outcomes and shows the response in the narration, unless it repeats the last error.
func (h *byHand) send(ctx context.Context, sequence int32) (int64, error) {
	key := fmt.Sprint("batch-", sequence)
	h.scene.Sent(key)
	verb := "sends"
	if h.sent[sequence] {
		verb = "retries"
	}
	h.sent[sequence] = true
	leader := h.client.Broker(int(h.topic.Partitions[0].Leader))
	offset, err := sendBatch(ctx, leader, h.topic, h.producer, sequence, key, h.timeout)
	if err != nil {
		if failure := fmt.Sprintf("%s sequence %d: %v", verb, sequence, err); failure != h.failure {
			h.failure = failure
			h.scene.Does(h.client.Name, key, "%s", failure)
		}
		return 0, err
	}
	h.failure = ""
	h.scene.Acked(key)
	h.scene.Does(h.client.Name, key, "%s sequence %d: stored at offset %d", verb, sequence, offset)
	return offset, nil
}

// mustSend sends a batch with the given sequence number to the leader, and aborts the demo scene if the broker returns an error.
func (h *byHand) mustSend(ctx context.Context, sequence int32) {
	_, err := h.send(ctx, sequence)
	h.scene.must(err)
}

func playWindow(ctx context.Context, sc *Scene) {
	h := sc.byHand(ctx)
	sc.Explain("A producer sends six batches of one record each, with the sequence numbers 0 to 5.")
	for sequence := range int32(6) {
		h.mustSend(ctx, sequence)
	}
	sc.Ask("batch-5", "It sends the last batch again, and then the fifth from the end.")
	for _, sequence := range []int32{5, 1} {
		offset, err := h.send(ctx, sequence)
		if err != nil || offset != int64(sequence) { // the rest of the narration would be false
			sc.must(fmt.Errorf("the broker did not recognize the retry of sequence %d", sequence))
		}
	}
	sc.Explain("The broker has recognized both, and responded with their old offsets. Now the producer sends sequence " +
		"numbers 0 and 8. The broker has forgotten 0, and 8 comes too early, because 6 and 7 are missing. It rejects both.")
	for _, sequence := range []int32{0, 8} {
		_, err := h.send(ctx, sequence)
		sc.Check(errors.Is(err, kerr.OutOfOrderSequenceNumber), "sequence %d: %v, want OUT_OF_ORDER_SEQUENCE_NUMBER", sequence, err)
	}
	sc.Mark(markRejected, "batch-8")
	sc.EndsWell("2 retries recognized, 2 batches rejected", "The broker stored no batch twice, and none after a gap")
}
