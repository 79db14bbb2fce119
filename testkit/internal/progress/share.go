package progress

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/fetching"
	"github.com/oncelog/oncelog/protocol"
)

// acknowledged returns, for each partition, the first offset that the share group has not finished. The start offset
// that its coordinator has stored is the one from before the last acknowledgement, as in Kafka. A lag of 0 corrects
// that on any broker; oncelog also lists the finished ranges after the start. On Apache Kafka, a group is therefore done only at a
// lag of 0, which transactions and compaction can prevent.
func (r *Reading) acknowledged(ctx context.Context) (map[Place]int64, error) {
	at := map[Place]int64{}
	ends, err := r.admin.ListEndOffsets(ctx, r.Topics...) // first, so that later records count as unacknowledged
	if err != nil {
		return nil, err
	}
	group := kmsg.NewDescribeShareGroupOffsetsRequestGroup()
	group.GroupID = r.Group
	fetching.Ask(&group.UnknownTags)
	request := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	request.Groups = append(request.Groups, group)
	response, err := request.RequestWith(ctx, r.client)
	if err != nil || len(response.Groups) == 0 {
		return at, ctx.Err() // a broker without share groups must still work for other groups
	}
	for _, t := range response.Groups[0].Topics {
		for _, o := range t.Partitions {
			p := Place{t.Topic, o.Partition}
			end, wanted := ends.Lookup(p.Topic, p.Partition)
			if !wanted || o.ErrorCode != 0 || o.StartOffset < 0 {
				continue
			}
			if o.Lag == 0 && end.Err == nil {
				at[p] = end.Offset
				continue
			}
			done, listed := fetching.Response[[]fetching.Range](&o.UnknownTags)
			if !listed {
				r.lags[p] = o.Lag
			}
			r.finished[p] = done
			if at[p], err = r.firstUnread(ctx, p, o.StartOffset, done); err != nil {
				return nil, err
			}
		}
	}
	return at, nil
}

// UncheckedText returns a caveat for the timeout message if the share group seems unfinished in topic and the broker
// does not report which records it has acknowledged. Otherwise it returns "".
func (r *Reading) UncheckedText(topic string) string {
	for _, p := range slices.SortedFunc(maps.Keys(r.lags), Place.Compare) {
		if p.Topic != topic || r.At[p] >= r.needs[p] {
			continue
		}
		text := fmt.Sprintf("could not check which records from offset %d of %s on it has acknowledged: this broker reports", r.At[p], p)
		if r.lags[p] < 0 {
			return text + " only that offset"
		}
		return fmt.Sprintf("%s only a lag of %d, which can include markers, compacted records and open transactions", text, r.lags[p])
	}
	return ""
}

// firstUnread returns the first offset from start on that the share group has not finished, given its finished ranges
// done. A gap between the ranges is unread, unless it has no committed record: brokers do not store that they have
// skipped aborted or compacted batches.
func (r *Reading) firstUnread(ctx context.Context, p Place, start int64, done []fetching.Range) (int64, error) {
	start = skipDone(start, done)
	need, known := r.needs[p]
	if !known || start >= need || len(done) == 0 || done[len(done)-1].Last+1 < need {
		return start, nil // the gaps cannot decide the wait
	}
	topic, logStart, err := r.log(ctx, p)
	if err != nil {
		return 0, err
	}
	start = max(start, logStart)
	t := Tally{End: need}
	if err := t.read(ctx, r.client, topic, p, start); err != nil {
		return 0, err
	}
	first := need
	for _, s := range t.Committed {
		if unread := skipDone(max(s.First, start), done); unread <= s.Last {
			first = min(first, unread)
		}
	}
	return first, nil
}

// skipDone returns the first offset at or after offset that is in none of the sorted ranges done.
func skipDone(offset int64, done []fetching.Range) int64 {
	for _, d := range done {
		if d.First <= offset && offset <= d.Last {
			offset = d.Last + 1
		}
	}
	return offset
}

// GroupSetting returns the value of the group's config name. It returns "" after any error, because the value only
// refines a message.
func (r *Reading) GroupSetting(ctx context.Context, name string) string {
	request := kmsg.NewPtrDescribeConfigsRequest()
	resource := protocol.Append(&request.Resources)
	resource.ResourceType, resource.ResourceName = kmsg.ConfigResourceTypeGroupConfig, r.Group
	resource.ConfigNames = []string{name}
	response, err := request.RequestWith(ctx, r.client)
	if err != nil || len(response.Resources) == 0 {
		return ""
	}
	for _, c := range response.Resources[0].Configs {
		if c.Name == name {
			return protocol.ValueOr(c.Value, "")
		}
	}
	return ""
}
