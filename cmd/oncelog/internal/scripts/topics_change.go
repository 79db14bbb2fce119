package scripts

import (
	"context"
	"crypto/rand"
	"errors"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/sleep"
)

// spreadTime limits the wait for the other brokers after a change.
const spreadTime = 2 * time.Second

// create runs kafka-topics --create.
func (c *call) create(ctx context.Context, cluster target, line commandLine) error {
	topic, err := newTopic(line)
	if err != nil {
		return err
	}
	return cluster.do(ctx, func(ctx context.Context, conn connection) error {
		switch err := conn.createTopic(ctx, topic, false); {
		case errors.Is(err, kerr.TopicAlreadyExists) && line.has("--if-not-exists"):
			return conn.checkConfigs(ctx, topic)
		case err != nil:
			return err
		}
		conn.awaitBrokers(ctx, []string{topic.Topic}, func(partitions int) bool { return partitions > 0 })
		return c.print("Created topic " + topic.Topic + ".\n")
	})
}

func (conn connection) createTopic(ctx context.Context, topic kmsg.CreateTopicsRequestTopic, validateOnly bool) error {
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Topics, request.ValidateOnly = append(request.Topics, topic), validateOnly
	response, err := request.RequestWith(ctx, conn.client)
	if err != nil {
		return err
	}
	return firstError(response.Topics, 1, func(t kmsg.CreateTopicsResponseTopic) error { return brokerError(t.ErrorCode, t.ErrorMessage) })
}

// checkConfigs returns an error if the configs of topic are invalid. Kafka's tool checks them itself, also if the topic
// exists. A broker checks them only for a new name, so this function asks it to validate a topic with a random one.
func (conn connection) checkConfigs(ctx context.Context, topic kmsg.CreateTopicsRequestTopic) error {
	if len(topic.Configs) == 0 {
		return nil
	}
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = rand.Text(), 1, 1
	err := conn.createTopic(ctx, topic, true)
	if errors.As(err, new(*rejection)) && !errors.Is(err, kerr.InvalidConfig) {
		return nil // the error is about the other name, which the user may not be allowed to create
	}
	return err
}

// newTopic returns the topic that a command line with --create describes.
func newTopic(line commandLine) (kmsg.CreateTopicsRequestTopic, error) {
	topic := kmsg.NewCreateTopicsRequestTopic()
	partitions, err := line.number("--partitions")
	if err != nil {
		return topic, err
	}
	replicas, err := line.number("--replication-factor")
	switch {
	case err != nil:
		return topic, err
	case line.has("--replication-factor") && (replicas < 1 || replicas > math.MaxInt16):
		return topic, reject("--replication-factor must be between 1 and %d", math.MaxInt16)
	case line.has("--partitions") && partitions < 1:
		return topic, reject("--partitions must be at least 1")
	}
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = line.value("--topic"), partitions, int16(replicas)
	configs := map[string]string{} // the last value of a name counts
	for _, pair := range line.values["--config"] {
		name, value, _ := strings.Cut(strings.TrimRight(pair, "= "), "=") // Java's split drops empty parts at the end
		if strings.TrimSpace(value) == "" || strings.Contains(value, "=") {
			return topic, reject("--config must be NAME=VALUE, not %q", pair)
		}
		configs[strings.TrimSpace(name)] = strings.TrimSpace(value)
	}
	for _, name := range slices.Sorted(maps.Keys(configs)) {
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: new(configs[name])})
	}
	return topic, nil
}

// alter runs kafka-topics --alter, which adds partitions.
func (c *call) alter(ctx context.Context, cluster target, line commandLine) error {
	count, err := line.number("--partitions")
	if err != nil {
		return err
	}
	return cluster.withTopics(ctx, line, func(ctx context.Context, conn connection, names []string) error {
		if len(names) == 0 {
			return nil
		}
		request := kmsg.NewPtrCreatePartitionsRequest()
		for _, name := range names {
			request.Topics = append(request.Topics, kmsg.CreatePartitionsRequestTopic{Topic: name, Count: count})
		}
		response, err := request.RequestWith(ctx, conn.client)
		if err != nil {
			return err
		}
		err = firstError(response.Topics, len(names), func(t kmsg.CreatePartitionsResponseTopic) error {
			return brokerError(t.ErrorCode, t.ErrorMessage)
		})
		if err == nil {
			conn.awaitBrokers(ctx, names, func(partitions int) bool { return partitions >= int(count) })
		}
		return err
	})
}

// delete runs kafka-topics --delete.
func (c *call) delete(ctx context.Context, cluster target, line commandLine) error {
	return cluster.withTopics(ctx, line, func(ctx context.Context, conn connection, names []string) error {
		if len(names) == 0 {
			return nil
		}
		request := kmsg.NewPtrDeleteTopicsRequest()
		request.TopicNames = names
		for _, name := range names {
			request.Topics = append(request.Topics, kmsg.DeleteTopicsRequestTopic{Topic: &name})
		}
		response, err := request.RequestWith(ctx, conn.client)
		if err != nil {
			return err
		}
		err = firstError(response.Topics, len(names), func(t kmsg.DeleteTopicsResponseTopic) error {
			return brokerError(t.ErrorCode, t.ErrorMessage)
		})
		if err == nil {
			conn.awaitBrokers(ctx, names, func(partitions int) bool { return partitions == 0 })
		}
		return err
	})
}

// awaitBrokers waits until each broker reports a number of partitions for the named topics that satisfies done; a missing
// topic has 0. A script's next call may reach any broker within milliseconds, whereas Java needs a second to start. The
// change is already committed, so a broker that fails or takes longer than spreadTime is not an error.
func (conn connection) awaitBrokers(ctx context.Context, names []string, done func(partitions int) bool) {
	ctx, cancel := context.WithTimeout(ctx, spreadTime)
	defer cancel()
	isBehind := func(t kmsg.MetadataResponseTopic) bool { return !done(len(t.Partitions)) }
	for _, b := range conn.cluster.Brokers {
		request := kmsg.NewPtrMetadataRequest()
		request.AllowAutoTopicCreation = false
		for _, name := range names {
			request.Topics = append(request.Topics, kmsg.MetadataRequestTopic{Topic: &name})
		}
		for {
			response, err := request.RequestWith(ctx, conn.client.Broker(int(b.NodeID)))
			if err != nil || !slices.ContainsFunc(response.Topics, isBehind) || !sleep.For(ctx, 10*time.Millisecond) {
				break
			}
		}
	}
}

// firstError returns the first error in the results of a request for the given number of topics. A missing result is an error too.
func firstError[T any](results []T, topics int, errorOf func(T) error) error {
	for _, result := range results {
		if err := errorOf(result); err != nil {
			return err
		}
	}
	if len(results) != topics {
		return reject("the response has %d results for %d topics", len(results), topics)
	}
	return nil
}
