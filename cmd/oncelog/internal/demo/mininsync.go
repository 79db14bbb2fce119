package demo

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

var minInSync = Demo{
	Name:      "min-insync",
	Title:     "How many replicas must have a record",
	Question:  "Which writes does min.insync.replicas reject, and which not?",
	Scenarios: []int{11, 30},
	Summary: "min.insync.replicas rejects writes with acks=all while too few replicas are in sync, but does not " +
		"protect a topic with one replica.",
	Moral: []string{
		"In Kafka, acks=all waits for the replicas that are in sync. If there are fewer than min.insync.replicas, the leader " +
			"rejects the write. oncelog's brokers always wait for a majority, so they need two of three replicas even with " +
			"min.insync.replicas=1.",
		"Java, librdkafka and franz-go retry a rejected write, so at first your program sees only a delay. A retry with the " +
			"same sequence number is stored once.",
		"With acks=all, three replicas and min.insync.replicas=2, no acknowledged record is lost if any one broker fails. With " +
			"one replica, min.insync.replicas does not help.",
	},
	Correction: "\"min.insync.replicas=3 protects the topic.\" Not if the topic has only one replica: then one is enough, " +
		"and there is no warning. (Older versions of Kafka reject every write with acks=all instead.)",
	Needs: Needs{Brokers: 3, Inside: true},
	Code:  []string{"sendBatch"},
	Scenes: []Plan{
		{Name: "three replicas, min.insync.replicas=2", Configs: twoInSync, Play: playMinInSync},
		{Name: "one replica, min.insync.replicas=3", Replicas: 1, Configs: map[string]string{"min.insync.replicas": "3"}, Play: playOneReplica},
	},
}

func playMinInSync(ctx context.Context, sc *Scene) {
	h := sc.byHand(ctx)
	h.mustSend(ctx, 0)
	leader := h.topic.Partitions[0].Leader
	followers := sc.others(leader)
	sc.awaitReplication(ctx, 3)
	sc.reportReplicas("before the failures", leader)
	sc.Explain("Two of the three replicas must have a record before it is acknowledged (Kafka needs min.insync.replicas=2 for " +
		"this; oncelog always needs a majority). Both followers are killed, one after the other.")
	sc.Kill(ctx, followers[0])
	h.mustSend(ctx, 1)
	sc.reportReplicas("after the first failure", leader)
	sc.Kill(ctx, followers[1])
	h.timeout = 500 * time.Millisecond
	err := error(kerr.RequestTimedOut)
	for errors.Is(err, kerr.RequestTimedOut) { // at first, the leader still waits for its followers
		_, err = h.send(ctx, 2)
	}
	sc.Check(errors.Is(err, kerr.NotEnoughReplicas) || errors.Is(err, kerr.NotEnoughReplicasAfterAppend), "with one replica of three: %v, want NOT_ENOUGH_REPLICAS", err)
	sc.reportReplicas("after the second failure", leader)
	sc.Explain("The write is rejected, and the producer gets an error. One follower comes back, and the producer retries " +
		"until it succeeds.")
	sc.Heal(ctx, followers[0])
	sc.must(until(ctx, func() error {
		_, err := h.send(ctx, 2)
		return err
	}))
	sc.Heal(ctx, followers[1])
	sc.awaitReplication(ctx, 3)
	sc.reportReplicas("at the end", sc.Leader(ctx, 0))
	sc.EndsWell("rejected until a follower was back", "batch-2 was acknowledged only when two replicas had it, and was stored once")
}

func playOneReplica(ctx context.Context, sc *Scene) {
	h := sc.byHand(ctx)
	sc.Ask("batch-0", "The topic has one replica, but min.insync.replicas=3. A producer sends batch-0 with acks=all.")
	_, err := h.send(ctx, 0)
	sc.Check(err == nil, "with one replica: %v, want that it is taken", err)
	only := h.topic.Partitions[0].Leader
	sc.reportReplicas("before the failure", only)
	sc.Explain("The write is accepted. Now the only broker that has the record is killed.")
	sc.Kill(ctx, only)
	sc.must(until(ctx, func() error {
		leader, err := sc.reportedLeader(ctx, sc.others(only)[0], 0)
		if err == nil && leader >= 0 {
			return fmt.Errorf("broker %d is said to lead: %w", leader, errNotYet)
		}
		return nil
	}))
	sc.Breaks(sc.Topic, "has no leader: no client can read or write it. If the broker's disk is lost, all records are lost")
	sc.Heal(ctx, only)
	sc.EndsBadly("acknowledged with only 1 replica", "batch-0 was on one disk, and survived only because its broker came back")
}
