package await

import (
	"context"
	"errors"
	"fmt"
	"maps"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/traffic"
)

// NoteUnread calls Note if a topic has got committed records since Records last read it to its end, or since Group last
// waited for it, according to c.Reads, or if it cannot check that. It ignores a topic that was deleted since.
// It also calls Note for a late write after Idle, for which topic may be "".
func (c *Cluster) NoteUnread(ctx context.Context, topic string) {
	c.noteLateWrite(ctx)
	c.noteLateInput(ctx, topic)
	state := c.Reads.of(topic)
	if state.read.at == nil {
		return
	}
	c.Reads.update(topic, func(t *topicState) { t.readChecked = true })
	if late, _, err := c.recordBehind(ctx, topic, state.read); late != nil {
		c.notef("%s has got committed records since the test last read it, such as offset %d of partition %d. "+
			"The test has not checked them%s", topic, late.offset, late.partition, c.lateCause(ctx, state))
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
			cause := fmt.Sprintf(": the input %s grew after the last wait for %s began", in.topic, in.group)
			if c.Tests.hasHistory() {
				cause += ". Wait until idle before the read"
			}
			return cause
		} else if err != nil {
			return fmt.Sprintf(", and %s could not be checked for later input: %v", in.topic, plain(err))
		}
	}
	return ": the service may write after it commits"
}

// A place is the position of a record in a topic.
type place struct {
	partition int32
	offset    int64
}

// errFound ends the search for a record.
var errFound = errors.New("a record was found")

// recordBehind returns the place of a committed record of a topic from a position on, or nil, and
// the end of the topic. Both are zero if the topic of the position was deleted.
func (c *Cluster) recordBehind(ctx context.Context, topic string, from position) (late *place, end position, err error) {
	r := c.newRecords(topic, 0)
	maps.Copy(r.at, from.at)
	err = c.until(ctx, func(ctx context.Context) (bool, error) {
		topics, err := r.admin.ListTopicsWithInternal(ctx, topic)
		switch r.detail = topics[topic]; {
		case err != nil:
			return false, err
		case errors.Is(r.detail.Err, kerr.UnknownTopicOrPartition), r.detail.Err == nil && r.detail.ID != from.id:
			return true, nil
		case r.detail.Err != nil:
			return false, r.detail.Err
		}
		end.id = r.detail.ID
		late, err = r.findAny(ctx)
		return true, err
	}, timeWasOver)
	end.at = r.ends
	for partition, offset := range end.at { // late may have arrived after the ends were listed
		end.at[partition] = max(offset, r.stable[partition])
	}
	return late, end, err
}

// findAny returns the place of a committed record from r.at on, also behind a transaction, or nil.
func (r *records) findAny(ctx context.Context) (found *place, err error) {
	err = r.read(ctx, func(one *kgo.Record) error {
		found = &place{one.Partition, one.Offset}
		return errFound
	})
	if found != nil {
		return found, nil
	}
	if err == nil {
		err = r.examine(ctx)
	}
	return r.hidden(), err
}

// heldWrite returns a note if a rule holds a Produce request for the topic, and otherwise "".
func (r *records) heldWrite(ctx context.Context) (string, error) {
	report, err := r.heldWrites(ctx)
	if err != nil || len(report.Commits) == 0 {
		return "", err
	}
	const held = "rule %s (%s) still holds a Produce request of client %s for %s. The test does not see the records that it may store"
	w := report.Commits[0]
	return fmt.Sprintf(held, w.Rule.ID, w.Rule.Act, w.Client, r.topic), nil
}

// heldWrites returns the topic's held requests, from r.Faults or else from a fault proxy between the client and the brokers.
func (r *records) heldWrites(ctx context.Context) (traffic.Report, error) {
	if r.Faults != nil {
		return traffic.Of(r.Faults).HeldWrites(r.topic), nil
	}
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{{Topic: &r.topic}}
	response, err := request.RequestWith(ctx, r.Client)
	if err != nil || len(response.Topics) != 1 {
		return traffic.Report{}, err
	}
	return traffic.Read(&response.Topics[0].UnknownTags)
}
