package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	jobsTopic     = "jobs"
	deadTopic     = "dlq.jobs"
	workersGroup  = "workers"
	deliveryLimit = "3"
)

// tryDeadLetters runs Java's share consumer to accept, reject and release ten records each. It returns an error unless
// exactly the rejected and released ones reach the dead-letter topic.
func tryDeadLetters(ctx context.Context, c *cluster) error {
	client, err := c.client(kgo.DefaultProduceTopic(jobsTopic), kgo.ConsumeTopics(deadTopic))
	if err != nil {
		return err
	}
	defer client.Close()
	jobs, err := prepareJobs(ctx, c, client)
	if err != nil {
		return err
	}
	worker := startReader(ctx, c, "java-share", jobsTopic, workersGroup)
	defer worker.stop()
	_, err = c.command(ctx, "wait", "group", workersGroup, "--topic", jobsTopic, "-b", c.Bootstrap, "--timeout", stepTimeout.String())
	if _, _, stopped := worker.result(); err != nil || stopped != nil {
		return errors.Join(err, stopped)
	}
	letters, err := readAll(ctx, client, deadTopic)
	if err == nil {
		err = checkDeadLetters(letters, jobs)
	}
	if err != nil {
		return err
	}
	fmt.Printf("ok   dead-letters, java-share: %d records, %d dead letters with the right headers and values\n", len(jobs), len(letters))
	return nil
}

// prepareJobs creates the jobs topic and its dead-letter topic, configures the share group, and writes and returns 30
// records whose values specify how to acknowledge them.
func prepareJobs(ctx context.Context, c *cluster, client *kgo.Client) (jobs []record, err error) {
	for _, topic := range [][]string{{jobsTopic}, {deadTopic, "--config", "errors.deadletterqueue.group.enable=true"}} {
		if _, err := c.command(ctx, append([]string{"topic", "create", "-p", "1", "-b", c.Bootstrap}, topic...)...); err != nil {
			return nil, err
		}
	}
	if err := configureGroup(ctx, client); err != nil {
		return nil, fmt.Errorf("configure the group: %w", err)
	}
	for i := range 30 {
		r, err := client.ProduceSync(ctx, kgo.StringRecord([]string{accept, reject, release}[i%3])).First()
		if err != nil {
			return nil, err
		}
		jobs = append(jobs, record{r.Offset, string(r.Value)})
	}
	return jobs, nil
}

func configureGroup(ctx context.Context, client *kgo.Client) error {
	group := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: workersGroup}
	for name, value := range map[string]string{
		"share.auto.offset.reset":                   "earliest",
		"share.delivery.count.limit":                deliveryLimit,
		"errors.deadletterqueue.topic.name":         deadTopic,
		"errors.deadletterqueue.copy.record.enable": "true",
	} {
		group.Configs = append(group.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: &value})
	}
	request := kmsg.NewPtrIncrementalAlterConfigsRequest()
	request.Resources = append(request.Resources, group)
	response, err := request.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(response.Resources[0].ErrorCode)
}

// readAll returns the records of a topic with one partition, which the client consumes, up to its current end. If the topic has
// transactions, the client must keep control records.
func readAll(ctx context.Context, client *kgo.Client, topic string) (records []*kgo.Record, err error) {
	ctx, cancel := context.WithTimeout(ctx, *stepTimeout)
	defer cancel()
	ends, err := kadm.NewClient(client).ListEndOffsets(ctx, topic)
	if err = errors.Join(err, ends.Error()); err != nil {
		return nil, err
	}
	for next := int64(0); next < ends[topic][0].Offset; {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return nil, err
		}
		fetches.EachRecord(func(r *kgo.Record) { records, next = append(records, r), r.Offset+1 })
	}
	return records, nil
}
