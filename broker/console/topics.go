package console

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	// maxNewPartitions is how many a topic of the page may have.
	maxNewPartitions = 100
	// creationTime bounds how long the brokers may take to create one.
	creationTime = 10 * time.Second
)

// A NewTopic asks for a topic.
type NewTopic struct {
	Topic      string `json:"topic"`
	Partitions int32  `json:"partitions"`
	Compacted  bool   `json:"compacted,omitempty"` // cleanup.policy=compact
	OnlyNew    bool   `json:"only_new,omitempty"`  // it is an error if the topic exists
}

// serveTopic creates a topic. One that exists stays as it is.
func (c *clients) serveTopic(w http.ResponseWriter, r *http.Request) {
	var asked NewTopic
	decoder := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxSend))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&asked); err != nil {
		fail(w, http.StatusBadRequest, fmt.Sprintf("the body must be JSON, such as {\"topic\": \"orders\", \"partitions\": 3}: %v", err))
		return
	}
	if asked.Topic == "" || asked.Partitions < 1 || asked.Partitions > maxNewPartitions {
		fail(w, http.StatusBadRequest, fmt.Sprintf("name a topic, and 1 to %d partitions", maxNewPartitions))
		return
	}
	ctx, done, err := c.begin(r, c.sending, creationTime)
	if err != nil {
		fail(w, http.StatusTooManyRequests, err.Error())
		return
	}
	defer done()
	if err := c.create(ctx, asked); err != nil && (asked.OnlyNew || !errors.Is(err, kerr.TopicAlreadyExists)) {
		fail(w, http.StatusConflict, fmt.Sprintf("topic %q was not created: %v", asked.Topic, err))
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

func (c *clients) create(ctx context.Context, asked NewTopic) error {
	client, err := c.newClient(kgo.ClientID(producerID))
	if err != nil {
		return err
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	admin.SetTimeoutMillis(int32(creationTime.Milliseconds()))
	configs := map[string]*string{}
	if asked.Compacted {
		configs["cleanup.policy"] = kadm.StringPtr("compact")
	}
	created, err := admin.CreateTopic(ctx, asked.Partitions, -1, configs, asked.Topic) // -1: the brokers' default
	if err != nil && created.ErrMessage != "" {
		return fmt.Errorf("%s: %w", created.ErrMessage, err)
	}
	return err
}
