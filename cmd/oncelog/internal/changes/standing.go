package changes

import (
	"context"
	"fmt"
	"net/http"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/fetching"
	"github.com/oncelog/oncelog/protocol"
)

// A Standing is the state of a group in a partition.
type Standing struct {
	TopicID string `json:"topic_id"`
	// Offset is the committed offset, or the first offset that a share group has not finished. It is -1 if there is none.
	Offset   int64            `json:"offset"`
	Finished []fetching.Range `json:"finished,omitempty"` // the later offsets that a share group has finished
	Metadata string           `json:"metadata,omitempty"` // of the commit
	Start    int64            `json:"start"`              // of the log
	End      int64            `json:"end"`
}

type place struct {
	topic     string
	partition int32
}

// isShareGroup reports whether the coordinator describes group as a share group. Brokers without share groups reject
// the request in several ways, so each error means no; the caller's next request reports a lasting failure.
func isShareGroup(ctx context.Context, admin *kadm.Client, group string) bool {
	described, err := admin.DescribeShareGroups(ctx, group)
	found, exists := described[group]
	return err == nil && exists && found.Err == nil
}

// standings returns the state of a group in each partition of topics that exists.
func standings(ctx context.Context, client *kgo.Client, group string, topics []string) (map[place]*Standing, error) {
	admin := kadm.NewClient(client)
	details, err := admin.ListTopicsWithInternal(ctx, topics...)
	if err != nil {
		return nil, err
	}
	all := map[place]*Standing{}
	details.EachPartition(func(p kadm.PartitionDetail) {
		all[place{p.Topic, p.Partition}] = &Standing{TopicID: idOf(details[p.Topic]), Offset: -1}
	})
	if isShareGroup(ctx, admin, group) {
		return all, addShareOffsets(ctx, client, group, all)
	}
	committed, err := admin.FetchOffsets(ctx, group)
	if err != nil {
		return nil, err
	}
	for at, s := range all {
		if o, exists := committed.Lookup(at.topic, at.partition); o.Err != nil {
			return nil, o.Err
		} else if exists {
			s.Offset, s.Metadata = o.At, o.Metadata
		}
	}
	return all, nil
}

// addShareOffsets sets Offset and Finished in all.
func addShareOffsets(ctx context.Context, client *kgo.Client, group string, all map[place]*Standing) error {
	request := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	asked := protocol.Append(&request.Groups)
	asked.GroupID = group
	fetching.Ask(&asked.UnknownTags)
	response, err := request.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	for _, g := range response.Groups {
		if err := kerr.ErrorForCode(g.ErrorCode); err != nil {
			return err
		}
		for _, t := range g.Topics {
			for _, p := range t.Partitions {
				s := all[place{t.Topic, p.Partition}]
				if s == nil {
					continue
				}
				if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
					return err
				}
				finished, _ := fetching.Response[[]fetching.Range](&p.UnknownTags)
				s.Offset, s.Finished = fetching.SkipFinished(p.StartOffset, finished)
			}
		}
	}
	return nil
}

// addStandings sets Now in each of positions, which are in the given topics.
func addStandings(ctx context.Context, client *kgo.Client, group string, topics []string, positions []Position) error {
	all, err := standings(ctx, client, group, topics)
	if err != nil {
		return fmt.Errorf("the offsets of group %s are not known: %w", group, err)
	}
	starts, err := kadm.NewClient(client).ListStartOffsets(ctx, topics...)
	if err != nil {
		return err
	}
	ends, err := kadm.NewClient(client).ListEndOffsets(ctx, topics...)
	if err != nil {
		return err
	}
	for i, p := range positions {
		now := all[place{p.Topic, p.Partition}]
		start, hasStart := starts.Lookup(p.Topic, p.Partition)
		end, hasEnd := ends.Lookup(p.Topic, p.Partition)
		if now == nil || !hasStart || !hasEnd || start.Err != nil || end.Err != nil {
			return fmt.Errorf("the offsets of %s-%d are not known", p.Topic, p.Partition)
		}
		now.Start, now.End = start.Offset, end.Offset
		positions[i].Now = now
	}
	return nil
}

// checkExpected returns an error with status 412 unless the group is where s.Expect has it, in the same topics.
func (s *Seek) checkExpected(ctx context.Context, client *kgo.Client) error {
	topics := kadm.TopicsSet{}
	for _, p := range s.Expect {
		if topics.Add(p.Topic, p.Partition); p.Now == nil || len(topics) > maxSeekTopics {
			return badRequest("expect must be the positions of a preview, each with now")
		}
	}
	if len(topics) == 0 {
		return nil
	}
	all, err := standings(ctx, client, s.Group, topics.Topics())
	if err != nil {
		return fmt.Errorf("the offsets of group %s are not known: %w", s.Group, err)
	}
	for _, p := range s.Expect {
		switch now := all[place{p.Topic, p.Partition}]; {
		case now == nil || now.TopicID != p.Now.TopicID:
			return outdated("topic %s was deleted in the meantime", p.Topic)
		case now.Offset != p.Now.Offset || !slices.Equal(now.Finished, p.Now.Finished):
			return outdated("group %s has moved in %s-%d in the meantime", s.Group, p.Topic, p.Partition)
		}
	}
	return nil
}

// outdated returns the error for a request whose expectation about the cluster no longer holds.
func outdated(format string, args ...any) error {
	return statusError{http.StatusPreconditionFailed, fmt.Errorf("nothing was changed, because "+format, args...)}
}
