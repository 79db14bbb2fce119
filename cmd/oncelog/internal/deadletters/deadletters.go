// Package deadletters asks any broker about the dead-letter topic of a share group (KIP-1191).
package deadletters

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The settings of a group, and that of a topic.
const (
	TopicName  = "errors.deadletterqueue.topic.name"
	CopyRecord = "errors.deadletterqueue.copy.record.enable"
	Enable     = "errors.deadletterqueue.group.enable"
)

// TopicOf returns the dead-letter topic of a group, or "" if it has none.
func TopicOf(ctx context.Context, client *kgo.Client, group string) (string, error) {
	topic, err := setting(ctx, client, kmsg.ConfigResourceTypeGroupConfig, group, TopicName)
	if err != nil {
		return "", fmt.Errorf("read the settings of group %s: %w", group, err)
	}
	return topic, nil
}

// Obstacle returns what a client can see to be wrong with a dead-letter topic, or "".
func Obstacle(ctx context.Context, client *kgo.Client, topic string) (string, error) {
	versions := kmsg.NewPtrApiVersionsRequest()
	versions.ClientSoftwareName, versions.ClientSoftwareVersion = "oncelog", "1"
	response, err := versions.RequestWith(ctx, client)
	if err != nil {
		return "", err
	}
	for _, f := range response.FinalizedFeatures {
		if f.Name == "share.version" && f.MaxVersionLevel < 2 {
			return "it gets no records until share.version is 2", nil
		}
	}
	enabled, err := setting(ctx, client, kmsg.ConfigResourceTypeTopic, topic, Enable)
	switch {
	case errors.Is(err, kerr.UnknownTopicOrPartition), errors.Is(err, kerr.InvalidTopicException):
		return "it does not exist", nil
	case err != nil:
		return "", fmt.Errorf("read the settings of topic %s: %w", topic, err)
	case enabled != "true":
		return "it gets no records without " + Enable + "=true", nil
	}
	return "", nil
}

// setting returns the value of one setting, or "" if the broker does not have it.
func setting(ctx context.Context, client *kgo.Client, kind kmsg.ConfigResourceType, resource, name string) (string, error) {
	request := kmsg.NewPtrDescribeConfigsRequest()
	request.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kind, ResourceName: resource, ConfigNames: []string{name}}}
	response, err := request.RequestWith(ctx, client)
	if err != nil {
		return "", err
	}
	for _, r := range response.Resources {
		if err := kerr.ErrorForCode(r.ErrorCode); err != nil {
			return "", err
		}
		for _, c := range r.Configs {
			if c.Name == name && c.Value != nil {
				return *c.Value, nil
			}
		}
	}
	return "", nil
}
