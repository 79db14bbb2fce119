package shareconsumer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	metadataAge = 5 * time.Second
	// maxMissing is how often in a row a topic must be missing to count as deleted. One broker may be behind the others.
	maxMissing = 5
)

type partition struct {
	topic [16]byte
	index int32
}

// update loads the metadata and sends a heartbeat if they are due, and adapts the sessions.
func (c *Consumer) update(ctx context.Context) error {
	if !time.Now().Before(c.nextMetadata) {
		if err := c.loadMetadata(ctx); err != nil {
			return err
		}
		c.route()
	}
	if !time.Now().Before(c.nextHeartbeat) {
		if err := c.heartbeat(ctx); err != nil {
			return fmt.Errorf("share group %s: %w", c.group, err)
		}
		c.route()
	}
	return nil
}

// heartbeat joins the group or stays in it, and stores the assignment. After a failure, the next heartbeat joins
// again, so that it gets the whole assignment.
func (c *Consumer) heartbeat(ctx context.Context) error {
	req := kmsg.NewPtrShareGroupHeartbeatRequest()
	req.GroupID, req.MemberID, req.MemberEpoch = c.group, c.member, c.epoch
	if c.epoch == 0 {
		req.SubscribedTopicNames = c.topics
	}
	c.epoch = 0
	resp, err := req.RequestWith(ctx, c.client)
	if err != nil {
		if !c.reached && !kerr.IsRetriable(err) { // for example, the broker has no share groups
			return permanentError{err}
		}
		return err
	}
	c.reached = true
	if err := responseError(resp.ErrorCode, resp.ErrorMessage); err != nil {
		if req.MemberEpoch == 0 && errors.Is(err, kerr.GroupIDNotFound) { // the group has another type
			return permanentError{err}
		}
		return err
	}
	c.epoch = resp.MemberEpoch
	if resp.Assignment != nil {
		c.assigned = nil
		for _, topic := range resp.Assignment.TopicPartitions {
			for _, index := range topic.Partitions {
				c.assigned = append(c.assigned, partition{topic.TopicID, index})
			}
		}
	}
	interval := time.Duration(resp.HeartbeatIntervalMillis) * time.Millisecond
	if len(c.assigned) == 0 { // a new member may get its partitions only with a later heartbeat
		interval = min(interval, idleRound)
	}
	c.nextHeartbeat = time.Now().Add(interval)
	return nil
}

// loadMetadata stores the ids of the topics and the leaders of their partitions. It skips topics that do not exist yet,
// and returns UNKNOWN_TOPIC_ID for one that was deleted.
func (c *Consumer) loadMetadata(ctx context.Context) error {
	req := kmsg.NewPtrMetadataRequest()
	for _, name := range c.topics {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	resp, err := req.RequestWith(ctx, c.client)
	if err != nil {
		return err
	}
	leaders := map[partition]int32{}
	for _, topic := range resp.Topics {
		if topic.Topic == nil {
			continue
		}
		name, err := *topic.Topic, kerr.ErrorForCode(topic.ErrorCode)
		id, known := c.ids[name]
		switch {
		case known && (errors.Is(err, kerr.UnknownTopicOrPartition) || err == nil && topic.TopicID != id):
			err = fmt.Errorf("topic %s: %w", name, kerr.UnknownTopicID)
			if c.missing++; c.missing >= maxMissing {
				return permanentError{err}
			}
			return err
		case err == nil:
			c.ids[name], c.names[topic.TopicID] = topic.TopicID, name
			for _, p := range topic.Partitions {
				leaders[partition{topic.TopicID, p.Partition}] = p.Leader
			}
		case !canRetry(err):
			return fmt.Errorf("topic %s: %w", name, err)
		}
	}
	c.leaders, c.missing = leaders, 0
	c.nextMetadata = time.Now().Add(metadataAge)
	return nil
}

// route keeps one session for each leader of an assigned partition. It replaces a session whose partitions have changed.
func (c *Consumer) route() {
	byLeader := map[int32][]partition{}
	for _, p := range c.assigned {
		if leader, known := c.leaders[p]; known && leader >= 0 {
			byLeader[leader] = append(byLeader[leader], p)
		} else if soon := time.Now().Add(retryPause); soon.Before(c.nextMetadata) {
			c.nextMetadata = soon
		}
	}
	c.sessions = slices.DeleteFunc(c.sessions, func(s *session) bool { return !slices.Equal(s.partitions, byLeader[s.broker]) })
	for _, s := range c.sessions {
		delete(byLeader, s.broker)
	}
	for _, leader := range slices.Sorted(maps.Keys(byLeader)) {
		c.sessions = append(c.sessions, &session{broker: leader, partitions: byLeader[leader]})
	}
}

// responseError returns the error for a code of a response, with the broker's message if there is one.
func responseError(code int16, message *string) error {
	err := kerr.ErrorForCode(code)
	if err != nil && message != nil {
		return fmt.Errorf("%w (%s)", err, *message)
	}
	return err
}
