package cli

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/broker"
)

// ParseTopics parses the values of --topic, each NAME or NAME:PARTITIONS.
func ParseTopics(args []string) (topics []broker.NewTopic, err error) {
	for _, arg := range args {
		name, count, given := strings.Cut(arg, ":")
		t := broker.NewTopic{Name: name}
		if given {
			n, err := strconv.ParseInt(count, 10, 32)
			if err != nil || n < 1 {
				return nil, Usage("--topic must be NAME or NAME:PARTITIONS with at least one partition, not %q", arg)
			}
			t.Partitions = int32(n)
		}
		topics = append(topics, t)
	}
	return topics, nil
}

// TopicIDText formats a topic id as Kafka's tools show it, in URL-safe base64.
func TopicIDText(id kadm.TopicID) string { return base64.RawURLEncoding.EncodeToString(id[:]) }

// TopicError converts a broker's error for an operation (what) on a topic into an exit error that includes the broker's
// message. It returns nil if err is nil.
func TopicError(what, topic string, err error, message string) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, kerr.UnknownTopicOrPartition):
		return Failed(ExitFailed, "topic %s does not exist; see oncelog topic list", topic)
	}
	return Failed(ExitFailed, "%s %s: %w%s", what, topic, err, Because(err, message))
}

// Because returns the broker's message in parentheses, for appending to err. It returns "" if the message is empty or
// err already ends with it.
func Because(err error, message string) string {
	if message == "" || strings.HasSuffix(err.Error(), message) {
		return ""
	}
	return " (" + message + ")"
}

// ParsePartition parses TOPIC:PARTITION.
func ParsePartition(arg string) (string, int32, error) {
	topic, number, ok := strings.CutLast(arg, ":")
	if !ok || topic == "" {
		return "", 0, Usage("name a partition as TOPIC:PARTITION, not %q", arg)
	}
	n, err := strconv.ParseInt(number, 10, 32)
	if err != nil || n < 0 {
		return "", 0, Usage("name a partition as TOPIC:PARTITION with a number, not %q", arg)
	}
	return topic, int32(n), nil
}

// BrokerSetting returns the value of the named setting on the first broker that the cluster lists.
func BrokerSetting(ctx context.Context, admin *kadm.Client, name string) (string, error) {
	brokers, err := admin.ListBrokers(ctx)
	if err != nil {
		return "", fmt.Errorf("read the setting %s: %w", name, err)
	}
	if len(brokers) == 0 {
		return "", fmt.Errorf("read the setting %s: the cluster lists no broker", name)
	}
	all, err := admin.DescribeBrokerConfigs(ctx, brokers[0].NodeID)
	if err != nil {
		return "", err
	}
	for _, broker := range all {
		if broker.Err != nil {
			return "", fmt.Errorf("read the setting %s: %w", name, broker.Err)
		}
		for _, c := range broker.Configs {
			if c.Key == name && c.Value != nil {
				return *c.Value, nil
			}
		}
	}
	return "", fmt.Errorf("broker %d does not report the setting %s", brokers[0].NodeID, name)
}
