package await

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/internal/commits"
)

// NoteUnread calls Note if a topic has got committed records since Records last read it to its end, or since Group last
// waited for it, according to c.Reads, or if it cannot check that. It ignores a topic that was deleted since.
func (c *Cluster) NoteUnread(ctx context.Context, topic string) {
	c.noteLateInput(ctx, topic)
	state := c.Reads.of(topic)
	if state.read.at == nil {
		return
	}
	c.Reads.update(topic, func(t *topicState) { t.readChecked = true })
	if late, _, err := c.recordBehind(ctx, topic, state.read); late != nil {
		c.notef("%s has got committed records since the test last read it, such as offset %d of partition %d. "+
			"The test has not checked them%s", topic, late.Offset, late.Partition, c.lateCause(ctx, state))
	} else if err != nil {
		c.notef("could not check whether %s has got records since it was read: %v", topic, err)
	}
}

// lateCause returns the end of the note about records that have arrived after a read. It suspects the service only if
// later input cannot explain them.
func (c *Cluster) lateCause(ctx context.Context, state topicState) string {
	if c.Reads.hasWaitedSince(state) {
		return ": read the topic after the last wait"
	}
	for _, in := range state.sources {
		if late, _, err := c.recordBehind(ctx, in.topic, in.consumed); late != nil {
			return fmt.Sprintf(": the input %s grew after the last wait for %s began", in.topic, in.group)
		} else if err != nil {
			return fmt.Sprintf(", and %s could not be checked for later input: %v", in.topic, plain(err))
		}
	}
	return ": the service may write after it commits"
}

// recordBehind returns the oldest committed record of a topic from a position on, or nil, and the end of the topic. Both
// are zero if the topic of the position was deleted.
func (c *Cluster) recordBehind(ctx context.Context, topic string, from position) (late *kgo.Record, end position, err error) {
	r := &records{Cluster: c, admin: kadm.NewClient(c.Client), topic: topic, count: 1}
	r.startOver(from.id)
	for partition, offset := range from.at {
		r.at[partition] = cursor{next: offset}
	}
	err = c.until(ctx, func(ctx context.Context) (bool, error) {
		topics, err := r.admin.ListTopicsWithInternal(ctx, topic)
		switch detail := topics[topic]; {
		case err != nil:
			return false, err
		case errors.Is(detail.Err, kerr.UnknownTopicOrPartition), detail.Err == nil && detail.ID != from.id:
			return true, nil
		case detail.Err != nil:
			return false, detail.Err
		default:
			end.id = detail.ID
			return true, r.read(ctx, detail)
		}
	}, timeWasOver)
	if found := r.result.sorted(); len(found) > 0 {
		late = found[0]
	}
	end.at = r.ends
	return late, end, err
}

// heldWrite returns a note if a rule holds a Produce request for the topic, and otherwise "".
func (r *records) heldWrite(ctx context.Context) (string, error) {
	report, err := r.heldWrites(ctx)
	if err != nil || len(report.Commits) == 0 {
		return "", err
	}
	const held = "rule %s (%s) still holds a Produce request of client %s for %s. The test does not see the records that it may store"
	w := report.Commits[0]
	return fmt.Sprintf(held, w.Rule.ID, fault.Act(w.Rule.Act).Name(), w.Client, r.topic), nil
}

// heldWrites returns the topic's held requests, from r.Faults or else from a fault proxy between the client and the brokers.
func (r *records) heldWrites(ctx context.Context) (commits.Report, error) {
	if r.Faults != nil {
		return commits.Of(r.Faults).HeldWrites(r.topic), nil
	}
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{{Topic: &r.topic}}
	response, err := request.RequestWith(ctx, r.Client)
	if err != nil || len(response.Topics) != 1 {
		return commits.Report{}, err
	}
	return commits.Read(&response.Topics[0].UnknownTags)
}
