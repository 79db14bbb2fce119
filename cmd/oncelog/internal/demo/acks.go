package demo

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

var acks = Demo{
	Name:      "acks",
	Title:     "Acknowledged, but lost",
	Question:  "Which records do acks=0, acks=1 and acks=all lose when the leader is replaced?",
	Scenarios: []int{5, 9, 10, 11, 30, 51},
	Summary: "A change of leader can lose records with acks=0 or 1, but no acknowledged ones with acks=all, min.insync.replicas=2 " +
		"and a clean election.",
	Moral: []string{
		"With acks=1, only the leader confirms a record. If another broker becomes the leader, records that only the old one had are lost, acknowledged or not.",
		"With acks=all, the next leader has every acknowledged record, unless its election is unclean. On Kafka, also set " +
			"min.insync.replicas=2: by default, the leader alone can be enough.",
		"With acks=0, there is no response: your program gets no error even if the broker rejects a record.",
	},
	Correction: "\"acks=all waits for all replicas.\" Kafka waits only for the replicas that are in sync, and " +
		"min.insync.replicas sets how many there must be. oncelog's brokers always wait for a majority.",
	Needs: Needs{Brokers: 3, Inside: true},
	Code:  []string{"fireAndForget", "leaderOnly", "allInSync"},
	Scenes: []Plan{
		{Name: "acks=0, the leader is cut off", Quiet: true, Lost: cutOffRecords,
			Code: []string{"fireAndForget"}, Play: with(replaceLeader, fireAndForget())},
		{Name: "acks=1, the leader is cut off", Quiet: true, Lost: cutOffRecords,
			Code: []string{"leaderOnly"}, Play: with(replaceLeader, leaderOnly())},
		{Name: "acks=all, the leader is cut off", Quiet: true,
			Code: []string{"allInSync"}, Play: with(replaceLeader, allInSync())},
		{Name: "acks=0, and a record that is too large", Lost: 1, Configs: map[string]string{"max.message.bytes": "1000"},
			Code: []string{"fireAndForget"}, Play: playTooLarge},
	},
}

// fireAndForget returns the options of a producer with acks=0.
func fireAndForget() []kgo.Opt {
	return []kgo.Opt{
		kgo.RequiredAcks(kgo.NoAck()),
		kgo.DisableIdempotentWrite(),
	}
}

// leaderOnly returns the options of a producer with acks=1.
func leaderOnly() []kgo.Opt {
	return []kgo.Opt{
		kgo.RequiredAcks(kgo.LeaderAck()),
		kgo.DisableIdempotentWrite(),
	}
}

// allInSync returns the options of a producer with acks=all, which is the
// default.
func allInSync() []kgo.Opt {
	return []kgo.Opt{kgo.RequiredAcks(kgo.AllISRAcks())}
}

// cutOffRecords is how many records are sent to a leader that is cut off.
const cutOffRecords = 20

// replaceLeader runs the demo scene in which a producer with the options how writes to a leader before and after it is
// cut off from its followers, which elect a new leader.
func replaceLeader(ctx context.Context, sc *Scene, how []kgo.Opt) {
	producer := sc.Producer("producer", how...)
	sc.storeFirstRecords(ctx, producer)
	leader := sc.Leader(ctx, 0)
	sc.reportReplicas("before the failure", leader)
	sc.Ask("cut-off-1", "Broker %d is the leader. It loses contact with its followers, but does not notice yet. The producer "+
		"sends %d more records, from cut-off-1.", leader, cutOffRecords)
	sc.Part(ctx, leader)
	sc.stream(ctx, producer, "cut-off", cutOffRecords)
	if producer.OptValue(kgo.RequiredAcks) != kgo.AllISRAcks() { // with acks=all, a flush would block until there is a new leader
		sc.must(producer.Flush(ctx))
	}
	sc.Does(producer.Name, "", "has sent %d records and got %d acknowledgments", 2*cutOffRecords, sc.ledger.acked())
	next := sc.Leader(ctx, 0)
	sc.Does(hostName(next), "", "is elected by the other brokers, and is the new leader")
	sc.reportReplicas("after the election", next)
	sc.Heal(ctx, leader)
	sc.Agreed(ctx)
	sc.must(producer.Flush(ctx))
	sc.awaitReplication(ctx, 3)
	sc.Does(hostName(leader), "", "becomes a follower, and deletes the records that only it had")
	sc.reportReplicas("at the end", sc.Leader(ctx, 0))
}

// arrivalTime is how long a scene waits for records with acks=0 before it takes them for lost.
const arrivalTime = 10 * time.Second

// storeFirstRecords sends the records that precede the failure, and waits until all replicas have them. On a busy machine,
// the leader can change by itself, and a producer with acks=0 does not notice. Then it sends them once more.
func (sc *Scene) storeFirstRecords(ctx context.Context, producer *Client) {
	sc.Agreed(ctx)
	sc.stream(ctx, producer, "before", cutOffRecords)
	if producer.OptValue(kgo.RequiredAcks) == kgo.NoAck() && sc.awaitOffset(ctx, 0, 1, arrivalTime) != nil {
		sc.Agreed(ctx)
		sc.Does(producer.Name, "", "sends its records again, because none has reached the log")
		producer.PurgeTopicsFromProducing(sc.Topic) // so that it looks up the leader again
		sc.stream(ctx, producer, "before", cutOffRecords)
	}
	sc.Reaches(ctx, 0, cutOffRecords)
	sc.awaitReplication(ctx, 3)
}

// stream sends n records with the keys when-1, when-2 and so on, without waiting for responses. The client's hooks
// count their results for the demo's table of outcomes.
func (sc *Scene) stream(ctx context.Context, producer *Client, when string, n int) {
	for i := range n {
		producer.Produce(ctx, &kgo.Record{Key: fmt.Append(nil, when, "-", i+1)}, nil)
	}
}

func playTooLarge(ctx context.Context, sc *Scene) {
	sc.Ask("photo-2", "The topic accepts at most 1,000 bytes per batch. The producer sends photo-2, which has 2,000 bytes.")
	producer := sc.Producer("producer", append(fireAndForget(), kgo.ProducerBatchCompression(kgo.NoCompression()))...)
	sc.Agreed(ctx)
	for i, size := range []int{10, 2000} {
		record := &kgo.Record{Key: fmt.Append(nil, "photo-", i+1), Value: make([]byte, size)}
		producer.send(ctx, record)
	}
	sc.Reaches(ctx, 0, 1)
	sc.Explain("The broker rejects photo-2, but with acks=0 it sends no response.")
}
