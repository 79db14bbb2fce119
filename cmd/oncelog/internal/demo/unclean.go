package demo

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

var uncleanElection = Demo{
	Name:      "unclean-election",
	Title:     "Available again, without the newest records",
	Question:  "What do you lose with unclean.leader.election.enable?",
	Scenarios: []int{31},
	Summary:   "An unclean election gives a partition a leader again, but can lose acknowledged records, even with acks=all.",
	Moral: []string{
		"If all replicas with the newest records are down, a partition can wait for them, or continue without those records.",
		"By default, the partition waits: no acknowledged record is lost, but no client can write until an up-to-date replica " +
			"comes back. oncelog also needs a majority of the replicas.",
		"An unclean election makes an outdated replica the leader: acknowledged records are lost, even with acks=all.",
	},
	Needs: Needs{Brokers: 5, Inside: true},
	Code:  []string{"electSurvivor", "allInSync"},
	Scenes: []Plan{
		{Name: "the partition waits until an up-to-date replica is back", On: []int32{1, 2, 3}, Configs: twoInSync,
			Code: []string{"allInSync"}, Play: with(loseNewest, false)},
		{Name: "an outdated replica is elected", On: []int32{1, 2, 3}, Configs: twoInSync, Lost: Some, Play: with(loseNewest, true)},
	},
}

var twoInSync = map[string]string{"min.insync.replicas": "2"}

// electSurvivor requests an unclean election, which makes any live replica the
// leader of partition 0, as kafka-leader-election.sh --election-type UNCLEAN
// does.
func electSurvivor(
	ctx context.Context, admin *kadm.Client, topic string,
) error {
	partitions := kadm.TopicsSet{topic: {0: {}}}
	results, err := admin.ElectLeaders(ctx, kadm.ElectLiveReplica, partitions)
	if err != nil {
		return err
	}
	return results[topic][0].Err
}

// behindRecords is the number of records that broker 3 lacks. In another process, it may have been behind before, and lack more.
const behindRecords = 5

// loseNewest runs the demo scene that writes records while broker 3 is down, and then kills the other two replicas and
// restarts broker 3. If elect is set, broker 3 is elected uncleanly before the others come back.
func loseNewest(ctx context.Context, sc *Scene, elect bool) {
	producer := sc.Producer("producer", allInSync()...)
	send := func(when string) {
		for i := range behindRecords {
			producer.send(ctx, &kgo.Record{Key: fmt.Append(nil, when, "-", i+1)})
		}
	}
	send("early")
	sc.awaitReplication(ctx, 3)
	sc.reportReplicas("before the failure", sc.Leader(ctx, 0))
	sc.Ask("late-1", "Brokers 1, 2 and 3 have the partition. Broker 3 is killed, and misses %d records, from late-1. Then brokers "+
		"1 and 2 are killed. Broker 3 comes back first, and the others later.", behindRecords)
	sc.Kill(ctx, 3)
	send("late")
	sc.reportReplicas("while broker 3 is down", sc.Leader(ctx, 0))
	sc.Kill(ctx, 1)
	sc.Kill(ctx, 2)
	sc.Heal(ctx, 3)
	sc.awaitReplication(ctx, 1)
	sc.reportReplicas("while the others are down", noLeader)
	if elect {
		sc.must(until(ctx, func() error { // rejected until the cluster has noticed that the brokers are down
			return electSurvivor(ctx, kadm.NewClient(sc.stage.plain), sc.Topic)
		}))
		sc.Does(hostName(3), "", "becomes the leader in an unclean election, which an administrator has requested")
	}
	sc.Heal(ctx, 1)
	sc.Heal(ctx, 2)
	sc.Agreed(ctx)
	sc.awaitReplication(ctx, 3)
	sc.reportReplicas("at the end", sc.Leader(ctx, 0))
}
