package scripts

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

// partitionsPerResponse is the limit that Kafka's tool sets in its DescribeTopicPartitions requests.
const partitionsPerResponse = 2000

// A description holds what kafka-topics --describe prints about one topic.
type description struct {
	name       string
	id         kadm.TopicID
	configs    []string // name=value, for those that are not defaults
	partitions []kmsg.DescribeTopicPartitionsResponseTopicPartition
	moves      map[int32]kmsg.ListPartitionReassignmentsResponseTopicPartition
}

// describe runs kafka-topics --describe.
func (c *call) describe(ctx context.Context, cluster target, line commandLine) error {
	return cluster.withTopics(ctx, line, func(ctx context.Context, conn connection, names []string) error {
		var text strings.Builder
		for _, name := range names {
			d := description{name: name}
			for _, read := range []func(context.Context, connection) error{d.readPartitions, d.readConfigs, d.readMoves} {
				if err := read(ctx, conn); err != nil {
					return err
				}
			}
			text.WriteString(d.text())
		}
		return c.print(text.String())
	})
}

func (d *description) readPartitions(ctx context.Context, conn connection) error {
	request := kmsg.NewPtrDescribeTopicPartitionsRequest()
	request.Topics = []kmsg.DescribeTopicPartitionsRequestTopic{{Topic: d.name}}
	request.ResponsePartitionLimit = partitionsPerResponse
	for {
		response, err := request.RequestWith(ctx, conn.broker)
		if err != nil {
			return err
		}
		err = firstError(response.Topics, 1, func(t kmsg.DescribeTopicPartitionsResponseTopic) error { return brokerError(t.ErrorCode, nil) })
		if err != nil {
			return err
		}
		d.id, d.partitions = response.Topics[0].TopicID, append(d.partitions, response.Topics[0].Partitions...)
		if response.NextCursor == nil {
			return nil
		}
		request.Cursor = &kmsg.DescribeTopicPartitionsRequestCursor{Topic: response.NextCursor.Topic, Partition: response.NextCursor.Partition}
	}
}

func (d *description) readConfigs(ctx context.Context, conn connection) error {
	request := kmsg.NewPtrDescribeConfigsRequest()
	request.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: d.name}}
	response, err := request.RequestWith(ctx, conn.broker)
	if err != nil {
		return err
	}
	err = firstError(response.Resources, 1, func(r kmsg.DescribeConfigsResponseResource) error { return brokerError(r.ErrorCode, r.ErrorMessage) })
	if err != nil {
		return err
	}
	for _, config := range response.Resources[0].Configs {
		if config.Source != kmsg.ConfigSourceDefaultConfig {
			d.configs = append(d.configs, config.Name+"="+orNull(config.Value))
		}
	}
	return nil
}

// readMoves reads the reassignments in progress. Like Kafka's tool, it does without them if the user may not list them.
func (d *description) readMoves(ctx context.Context, conn connection) error {
	topic := kmsg.ListPartitionReassignmentsRequestTopic{Topic: d.name}
	for _, p := range d.partitions {
		topic.Partitions = append(topic.Partitions, p.Partition)
	}
	request := kmsg.NewPtrListPartitionReassignmentsRequest()
	request.Topics = append(request.Topics, topic)
	response, err := request.RequestWith(ctx, conn.broker)
	if err != nil {
		return err
	}
	if err := brokerError(response.ErrorCode, response.ErrorMessage); err != nil && !errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return err
	}
	d.moves = map[int32]kmsg.ListPartitionReassignmentsResponseTopicPartition{}
	for _, t := range response.Topics {
		for _, p := range t.Partitions {
			d.moves[p.Partition] = p
		}
	}
	return nil
}

// text returns a line for the topic, and one for each partition.
func (d *description) text() string {
	var text strings.Builder
	fmt.Fprintf(&text, "Topic: %s\tTopicId: %s\tPartitionCount: %d\tReplicationFactor: %d\tConfigs: %s\n",
		d.name, cli.TopicIDText(d.id), len(d.partitions), d.replicationFactor(), strings.Join(d.configs, ","))
	for _, p := range d.partitions {
		leader := "none"
		if p.LeaderID >= 0 {
			leader = strconv.Itoa(int(p.LeaderID))
		}
		fmt.Fprintf(&text, "\tTopic: %s\tPartition: %d\tLeader: %s\tReplicas: %s\tIsr: %s", d.name, p.Partition, leader, ids(p.Replicas), ids(p.ISR))
		if move, ok := d.moves[p.Partition]; ok {
			fmt.Fprintf(&text, "\tAdding Replicas: %s\tRemoving Replicas: %s", ids(move.AddingReplicas), ids(move.RemovingReplicas))
		}
		fmt.Fprintf(&text, "\tElr: %s\tLastKnownElr: %s\n", ids(p.EligibleLeaderReplicas), ids(p.LastKnownELR))
	}
	return text.String()
}

// replicationFactor returns the number of replicas of the first partition, without those that a reassignment adds.
func (d *description) replicationFactor() int {
	if len(d.partitions) == 0 {
		return 0
	}
	first := d.partitions[0]
	isAdded := func(id int32) bool { return slices.Contains(d.moves[first.Partition].AddingReplicas, id) }
	return len(slices.DeleteFunc(slices.Clone(first.Replicas), isAdded))
}

// ids returns the ids of brokers, separated by commas.
func ids(brokers []int32) string {
	texts := make([]string, len(brokers))
	for i, id := range brokers {
		texts[i] = strconv.Itoa(int(id))
	}
	return strings.Join(texts, ",")
}

// orNull returns the string that s points to, or "null", as Java prints it.
func orNull(s *string) string {
	if s == nil {
		return "null"
	}
	return *s
}
