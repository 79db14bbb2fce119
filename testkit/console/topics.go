package console

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/exactjson"
	"github.com/oncelog/oncelog/protocol"
)

const (
	// maxNewPartitions limits the partitions of a topic that the page creates.
	maxNewPartitions = 100
	// creationTime is the timeout for creating a topic.
	creationTime = 10 * time.Second
)

// A NewTopic is a request to create a topic.
type NewTopic struct {
	Topic      string `json:"topic"`
	Partitions int32  `json:"partitions"`
	Compacted  bool   `json:"compacted,omitempty"` // cleanup.policy=compact
	OnlyNew    bool   `json:"only_new,omitempty"`  // it is an error if the topic exists
}

// serveTopic handles POST /api/topics, which creates a topic. An existing topic is left unchanged, and is an error only
// with OnlyNew.
func (c *clients) serveTopic(w http.ResponseWriter, r *http.Request) {
	var req NewTopic
	if err := exactjson.DecodeBody(r, maxSend, &req); err != nil {
		fail(w, http.StatusBadRequest, fmt.Sprintf("the body must be JSON, such as {\"topic\": \"orders\", \"partitions\": 3}: %v", err))
		return
	}
	if req.Topic == "" || req.Partitions < 1 || req.Partitions > maxNewPartitions {
		fail(w, http.StatusBadRequest, fmt.Sprintf("name a topic, and 1 to %d partitions", maxNewPartitions))
		return
	}
	ctx, done, err := c.begin(r, c.sending, creationTime)
	if err != nil {
		fail(w, http.StatusTooManyRequests, err.Error())
		return
	}
	defer done()
	if err := c.create(ctx, req); err != nil && (req.OnlyNew || !errors.Is(err, kerr.TopicAlreadyExists)) {
		fail(w, http.StatusConflict, fmt.Sprintf("topic %q was not created: %v", req.Topic, err))
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

func (c *clients) create(ctx context.Context, req NewTopic) error {
	client, err := c.newClient(kgo.ClientID(producerID))
	if err != nil {
		return err
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	if !req.OnlyNew { // a rejected CreateTopics would show as an error among the requests
		listed, err := admin.ListTopics(ctx, req.Topic)
		if err != nil {
			return err
		}
		if listed.Has(req.Topic) && listed[req.Topic].Err == nil {
			return nil
		}
	}
	admin.SetTimeoutMillis(int32(creationTime.Milliseconds()))
	configs := map[string]*string{}
	if req.Compacted {
		configs["cleanup.policy"] = new("compact")
	}
	created, err := admin.CreateTopic(ctx, req.Partitions, -1, configs, req.Topic) // -1: the brokers' default
	return WithBrokerMessage(err, created.ErrMessage)
}

// WithBrokerMessage returns an error that wraps err. Its text is a broker's message and the name of err's code. Without a
// message or a code, it returns err.
func WithBrokerMessage(err error, message string) error {
	code, hasCode := errors.AsType[*kerr.Error](err)
	if !hasCode || message == "" {
		return err
	}
	return brokerError{fmt.Sprintf("%s (%s)", strings.TrimSuffix(message, "."), code.Message), err}
}

type brokerError struct {
	text  string
	cause error
}

func (e brokerError) Error() string { return e.text }
func (e brokerError) Unwrap() error { return e.cause }

// A topicState is what the brokers report of a topic. It is zero if they have not described the topic.
type topicState struct {
	id         kadm.TopicID
	partitions int
}

// allowCreation lets the brokers create a topic if it is missing, as the first send of an application does, and returns its state.
// A client that may do so itself would also bring back each topic that it has used, and that the user has deleted since.
func allowCreation(ctx context.Context, client *kgo.Client, topic string) topicState {
	request := kmsg.NewPtrMetadataRequest()
	request.AllowAutoTopicCreation = true
	protocol.Append(&request.Topics).Topic = &topic
	response, err := request.RequestWith(ctx, client)
	if err != nil || len(response.Topics) != 1 || response.Topics[0].ErrorCode != 0 {
		return topicState{} // the send that follows waits for the brokers, and reports a topic that is still missing
	}
	return topicState{response.Topics[0].TopicID, len(response.Topics[0].Partitions)}
}
