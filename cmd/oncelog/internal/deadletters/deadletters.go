// Package deadletters queries any broker about the dead-letter topic of a share group (KIP-1191).
package deadletters

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/clients"
)

// The settings of a group, and that of a topic.
const (
	TopicName  = "errors.deadletterqueue.topic.name"
	CopyRecord = "errors.deadletterqueue.copy.record.enable"
	Enable     = "errors.deadletterqueue.group.enable"
)

// The settings of a broker.
const (
	namePrefix = "errors.deadletterqueue.topic.name.prefix"
	autoCreate = "errors.deadletterqueue.auto.create.topics.enable"
)

// TopicOf returns the dead-letter topic of a group, or "" if it has none.
func TopicOf(ctx context.Context, client *kgo.Client, group string) (string, error) {
	found, err := clients.Settings(ctx, client, kmsg.ConfigResourceTypeGroupConfig, group, TopicName)
	if err != nil {
		return "", fmt.Errorf("read the settings of group %s: %w", group, err)
	}
	return found[TopicName], nil
}

// Obstacle returns the reason why a group's dead-letter topic would not receive dead letters, or "" if there is none.
// It repeats the broker's checks.
func Obstacle(ctx context.Context, client *kgo.Client, group, topic string) (string, error) {
	if supported, err := isSupported(ctx, client); err != nil || !supported {
		return "it gets no records until share.version is 2", err
	}
	broker, err := brokerSettings(ctx, client)
	if err != nil {
		return "", fmt.Errorf("read the settings of a broker: %w", err)
	}
	if prefix := broker[namePrefix]; !strings.HasPrefix(topic, prefix) {
		return fmt.Sprintf("it gets no records, because its name does not begin with %q", prefix), nil
	}
	own, err := clients.Settings(ctx, client, kmsg.ConfigResourceTypeTopic, topic, Enable, "cleanup.policy")
	switch {
	case errors.Is(err, kerr.UnknownTopicOrPartition) && broker[autoCreate] == "true":
		return "", nil
	case errors.Is(err, kerr.UnknownTopicOrPartition), errors.Is(err, kerr.InvalidTopicException):
		return "it does not exist", nil
	case err != nil:
		return "", fmt.Errorf("read the settings of topic %s: %w", topic, err)
	case own[Enable] != "true":
		return "it gets no records without " + Enable + "=true", nil
	case !strings.Contains(own["cleanup.policy"], "compact"):
		return "", nil
	}
	copies, err := clients.Settings(ctx, client, kmsg.ConfigResourceTypeGroupConfig, group, CopyRecord)
	if copies[CopyRecord] != "true" {
		return "it is compacted, so it gets no records without " + CopyRecord + "=true", err
	}
	return "it is compacted, so it gets no records without a key", nil
}

func isSupported(ctx context.Context, client *kgo.Client) (bool, error) {
	versions := kmsg.NewPtrApiVersionsRequest()
	versions.ClientSoftwareName, versions.ClientSoftwareVersion = "oncelog", "1"
	response, err := versions.RequestWith(ctx, client)
	if err == nil {
		err = kerr.ErrorForCode(response.ErrorCode)
	}
	if err != nil {
		return false, err
	}
	for _, f := range response.FinalizedFeatures {
		if f.Name == "share.version" {
			return f.MaxVersionLevel >= 2, nil
		}
	}
	return false, nil
}

// brokerSettings returns the settings about dead letters of the first broker that responds.
func brokerSettings(ctx context.Context, client *kgo.Client) (found map[string]string, err error) {
	metadata, err := kadm.NewClient(client).BrokerMetadata(ctx)
	for _, b := range metadata.Brokers {
		found, err = clients.Settings(ctx, client, kmsg.ConfigResourceTypeBroker, fmt.Sprint(b.NodeID), namePrefix, autoCreate)
		if err == nil {
			break
		}
	}
	return found, err
}
