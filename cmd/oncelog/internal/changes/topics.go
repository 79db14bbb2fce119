package changes

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/registry/store"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/clients"
)

// userTopic returns the metadata of a topic. It rejects the topics in which the brokers and the schema registry keep their state.
func userTopic(ctx context.Context, admin *kadm.Client, name string) (kadm.TopicDetail, error) {
	if name == "" {
		return kadm.TopicDetail{}, badRequest("name a topic")
	}
	topics, err := admin.ListTopicsWithInternal(ctx, name)
	topic := topics[name]
	if err := topicError("find", name, cmp.Or(err, topic.Err), ""); err != nil {
		return topic, err
	}
	if topic.IsInternal || name == store.Topic {
		return topic, fmt.Errorf("the console does not change topic %s, because it holds the cluster's own state", name)
	}
	return topic, nil
}

// idOf returns the id of a topic, as /api/overview has it.
func idOf(topic kadm.TopicDetail) string { return base64.RawURLEncoding.EncodeToString(topic.ID[:]) }

// namedTopic is userTopic for the parameter name. If the request has an id too, the topic must have that id.
func namedTopic(ctx context.Context, admin *kadm.Client, r *http.Request) (kadm.TopicDetail, error) {
	topic, err := userTopic(ctx, admin, r.URL.Query().Get("name"))
	if id := r.URL.Query().Get("id"); err == nil && id != "" && id != idOf(topic) {
		return topic, outdated("topic %s was deleted and created again in the meantime", topic.Topic)
	}
	return topic, err
}

func (s *server) deleteTopic(ctx context.Context, r *http.Request) (any, error) {
	var requests clients.Requests
	client, err := s.newClient(kgo.AlwaysRetryEOF(), kgo.WithHooks(&requests))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	admin, name := kadm.NewClient(client), r.URL.Query().Get("name")
	if _, err := namedTopic(ctx, admin, r); err != nil {
		return nil, err
	}
	sent := requests.Watch(kmsg.DeleteTopics)
	deleted, err := admin.DeleteTopic(ctx, name)
	if sent() > 1 && errors.Is(err, kerr.UnknownTopicOrPartition) { // the response to the first request was lost
		return nil, nil
	}
	return nil, topicError("delete", name, err, deleted.ErrMessage)
}

// emptyTopic handles a request to delete all records of a topic, by moving each partition's start offset to its end.
// Offsets continue from there, so consumers keep their positions.
func (s *server) emptyTopic(ctx context.Context, r *http.Request) (any, error) {
	client, err := s.newClient()
	if err != nil {
		return nil, err
	}
	defer client.Close()
	admin, name := kadm.NewClient(client), r.URL.Query().Get("name")
	topic, err := namedTopic(ctx, admin, r)
	if err != nil {
		return nil, err
	}
	const highWatermark = -1
	var ends kadm.Offsets
	for partition := range topic.Partitions {
		ends.AddOffset(name, partition, highWatermark, -1)
	}
	deleted, err := admin.DeleteRecords(ctx, ends)
	if err == nil {
		err = deleted.Error()
	}
	switch {
	case errors.Is(err, kerr.PolicyViolation):
		return nil, fmt.Errorf("topic %s is compacted, so it cannot be emptied, as in Kafka: delete it and create it again", name)
	case err != nil:
		return nil, fmt.Errorf("%w; some partitions may be empty already", topicError("empty", name, err, ""))
	}
	return nil, nil
}
