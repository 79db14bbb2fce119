package main

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/oncelog/oncelog/tools/internal/server"
	"github.com/oncelog/oncelog/tools/interop/internal/harness"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// partitions is the number of partitions to which the libraries write.
const partitions = 2

// maxBatchBytes is the topics' max.message.bytes. It is above Java's batch.size, to which that library splits a rejected batch.
const maxBatchBytes = 17000

// brokerSettings shorten the waits, and save the work of replicas, which clients do not see. Kafka takes the same file.
//
//go:embed broker.properties
var brokerSettings string

// A cluster has the brokers of a library's cells. The judge's own clients reach it without a proxy.
type cluster struct {
	bootstrap string
	ids       []int32        // of the brokers
	own       *server.Server // nil with -brokers
}

// openCluster connects to bootstrap. If that is empty, it starts three brokers.
func openCluster(bootstrap string) (c *cluster, err error) {
	c = &cluster{bootstrap: bootstrap}
	if bootstrap == "" {
		flags := []string{"--brokers", "3", "--headless"}
		for setting := range strings.FieldsSeq(brokerSettings) {
			flags = append(flags, "--set", setting)
		}
		c.own, err = harness.StartBrokers(*oncelog, flags...)
		if err != nil {
			return nil, err
		}
		c.bootstrap = c.own.Bootstrap
	}
	if err := c.check(); err != nil {
		harness.Stop(c.own)
		return nil, err
	}
	return c, nil
}

func (c *cluster) check() error {
	client, err := c.connect()
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), attemptTimeout)
	defer cancel()
	listed, err := kadm.NewClient(client).ListBrokers(ctx)
	c.ids = listed.NodeIDs()
	if err == nil && len(listed) < 3 {
		return fmt.Errorf("the cluster must have three brokers, but has %d", len(listed))
	}
	return err
}

func (c *cluster) connect(options ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(append(options, kgo.SeedBrokers(strings.Split(c.bootstrap, ",")...), kgo.DisableClientMetrics(),
		kgo.ProducerLinger(0), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(100*time.Millisecond))...)
}

func (s *scene) connect(options ...kgo.Opt) *kgo.Client {
	client, err := s.cluster.connect(options...)
	must("connect", err)
	return client
}

func (s *scene) createOutput() { s.createTopic(s.settings.Topic, partitions) }
func (s *scene) createInput()  { s.createTopic(s.settings.Input, 1+s.emptyInputs) }

// createTopic creates a topic whose partitions have different leaders, unless s.oneLeader is set.
func (s *scene) createTopic(topic string, partitions int32) {
	wanted := kmsg.CreateTopicsRequestTopic{Topic: topic, NumPartitions: -1, ReplicationFactor: -1}
	wanted.Configs = []kmsg.CreateTopicsRequestTopicConfig{{Name: "max.message.bytes", Value: new(strconv.Itoa(maxBatchBytes))}}
	ring := slices.Repeat(s.cluster.ids[:3], 2)[s.seed%3:]
	for partition := range partitions {
		assignment := kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: partition, Replicas: ring[:s.replicas]}
		wanted.ReplicaAssignment = append(wanted.ReplicaAssignment, assignment)
		if !s.oneLeader {
			ring = ring[1:]
		}
	}
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Topics = append(create.Topics, wanted)
	created, err := create.RequestWith(s.Ctx, s.client)
	must("create a topic", err)
	must("create a topic", kerr.ErrorForCode(created.Topics[0].ErrorCode))
	s.topics = append(s.topics, topic)
	s.Retry("wait for the leaders", func() error {
		listed, err := s.admin.ListEndOffsets(s.Ctx, topic)
		return cmp.Or(err, listed.Error())
	})
}

// moveLeader makes another replica the leader of a topic's partition 0.
func (s *scene) moveLeader(topic string) {
	admin := s.admin
	describe := func() (partition kadm.PartitionDetail) {
		s.Retry("describe the topic", func() error {
			listed, err := admin.ListTopics(s.Ctx, topic)
			partition = listed[topic].Partitions[0]
			return cmp.Or(err, listed.Error(), partition.Err)
		})
		return partition
	}
	old := describe()
	replicas := append(slices.DeleteFunc(slices.Clone(old.Replicas), func(id int32) bool { return id == old.Leader }), old.Leader)
	altered, err := admin.AlterPartitionAssignments(s.Ctx, kadm.AlterPartitionAssignmentsReq{topic: {0: replicas}})
	must("reorder the replicas", cmp.Or(err, altered.Error()))
	s.Retry("elect a leader", func() error {
		elected, err := admin.ElectLeaders(s.Ctx, kadm.ElectPreferredReplica, kadm.TopicsSet{topic: {0: {}}})
		if describe().Leader != replicas[0] {
			return cmp.Or(err, elected[topic][0].Err, errors.New("the leader has not changed"))
		}
		return nil
	})
	s.Note("the leader has changed from broker %d to %d", old.Leader, replicas[0])
}

// committedOffset returns the group's offset of the input, or -1. It waits for pending transactions.
// The request names the partition, because a response for all partitions omits one whose first offset is still pending.
func (s *scene) committedOffset() (offset int64) {
	s.Retry("fetch the group's offset", func() error {
		request := kmsg.NewPtrOffsetFetchRequest()
		request.Group, request.RequireStable = s.id, true
		request.Topics = []kmsg.OffsetFetchRequestTopic{{Topic: s.settings.Input, Partitions: []int32{0}}}
		response, err := request.RequestWith(s.Ctx, s.client)
		if err != nil {
			return err
		}
		if err := kerr.ErrorForCode(response.ErrorCode); err != nil {
			return err
		}
		if len(response.Topics) != 1 || len(response.Topics[0].Partitions) != 1 {
			return errors.New("the response lacks the partition")
		}
		fetched := response.Topics[0].Partitions[0]
		offset = fetched.Offset
		return kerr.ErrorForCode(fetched.ErrorCode)
	})
	return offset
}

// awaitState returns when the transactional id has this state.
func (s *scene) awaitState(id, wanted string) {
	s.Retry("wait for "+wanted, func() error { return s.checkState(id, wanted) })
}

// checkState returns an error unless the transactional id has this state.
func (s *scene) checkState(id, wanted string) error {
	described, err := s.admin.DescribeTransactions(s.Ctx, id)
	if state := described[id].State; err == nil && state != wanted {
		return fmt.Errorf("the transaction's state is %q", state)
	}
	return err
}

// fence ends the open transaction of an id, as a new producer does.
func (s *scene) fence(id string) {
	client := s.connect(kgo.TransactionalID(id))
	defer client.Close()
	s.Retry("fence a producer", func() error {
		_, _, err := client.ProducerID(s.Ctx)
		return err
	})
}

// readOutput returns the committed values of each partition. It appends a record without a value to each, and reads up to that.
func (s *scene) readOutput() [][]string {
	client := s.connect(kgo.ConsumeTopics(s.settings.Topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(time.Second/4))
	defer client.Close()
	for partition := range int32(partitions) {
		must("mark the end", client.ProduceSync(s.Ctx, &kgo.Record{Topic: s.settings.Topic, Partition: partition}).FirstErr())
	}
	log := make([][]string, partitions)
	for ends := 0; ends < partitions; {
		fetches := client.PollFetches(s.Ctx)
		must("read the output", fetches.Err())
		for _, r := range fetches.Records() {
			if r.Value == nil {
				ends++
			} else {
				log[r.Partition] = append(log[r.Partition], string(r.Value))
			}
		}
	}
	s.Note("the output has %.20s", log)
	return log
}
