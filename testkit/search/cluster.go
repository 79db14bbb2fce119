package search

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/logfetch"
)

type topic struct {
	name      string
	id        [16]byte
	leaders   []int32 // by partition; -1 if there is none
	epochs    []int32 // of the leaders
	err       error
	compacted *bool // nil until it is requested
}

func (t *topic) missing() bool {
	return errors.Is(t.err, kerr.UnknownTopicOrPartition) || errors.Is(t.err, kerr.InvalidTopicException)
}

// unknownEnd is the end of a partition whose leader has not reported its offsets.
const unknownEnd = math.MaxInt64

// A partition is the state of one partition that a run reads.
type partition struct {
	topic          *topic
	number, leader int32
	epoch          int32 // the leader epoch
	err            error // why it cannot be read

	start, stable, end int64 // the log start offset, the last stable offset and the high watermark

	// The offsets from next on have been read; pending contains their matches that were not reported, the newest last.
	next    int64
	pending []*match
	rank    int   // decides between equal timestamps
	oldest  int64 // the lowest timestamp that was read
	exact   bool  // the record before next is a match, and oldest includes its timestamp

	span       int64   // how many offsets the next chunk has
	perOffset  float64 // stored bytes, as in the last chunk
	batchBytes int     // the largest batch of the last chunk
	allowance  int     // how many bytes of matches the next chunk may need

	// outcomes contains the first marker of each producer in [outcomesFrom, end), as a state.
	outcomes     map[int64]string
	outcomesFrom int64
}

func newPartition(t *topic, number, leader int32) *partition {
	const guess = 256
	return &partition{
		topic: t, number: number, leader: leader, epoch: t.epochs[number], end: unknownEnd, oldest: math.MaxInt64, perOffset: guess,
	}
}

func (p *partition) String() string { return fmt.Sprintf("%s-%d", p.topic.name, p.number) }

// listTopics returns the named topics, or all but the internal ones, sorted by name.
func (r *Run) listTopics(ctx context.Context, names []string) ([]*topic, error) {
	request := kmsg.NewPtrMetadataRequest()
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		protocol.Append(&request.Topics).Topic = &name
	}
	response, err := request.RequestWith(ctx, r.Client)
	if err != nil {
		return nil, err
	}
	var topics []*topic
	for _, t := range response.Topics {
		name := protocol.ValueOr(t.Topic, "")
		if len(names) == 0 && (t.IsInternal || name == schemasTopic) {
			continue
		}
		leaders := slices.Repeat([]int32{-1}, len(t.Partitions))
		epochs := slices.Clone(leaders)
		for _, p := range t.Partitions {
			if p.Partition >= 0 && int(p.Partition) < len(leaders) {
				leaders[p.Partition], epochs[p.Partition] = p.Leader, p.LeaderEpoch
			}
		}
		topics = append(topics, &topic{name: name, id: t.TopicID, leaders: leaders, epochs: epochs, err: kerr.ErrorForCode(t.ErrorCode)})
	}
	slices.SortFunc(topics, func(a, b *topic) int { return cmp.Compare(a.name, b.name) })
	return topics, nil
}

// schemasTopic is where schema registries store their data. Brokers do not mark it as internal.
const schemasTopic = "_schemas"

func findTopic(topics []*topic, name string) *topic {
	if i, found := slices.BinarySearchFunc(topics, name, func(t *topic, name string) int { return cmp.Compare(t.name, name) }); found {
		return topics[i]
	}
	return nil
}

// warnOfHiddenTopics warns if the user may describe only some topics, because Metadata omits the others without an error.
// A broker rejects such a user's request for any other name, whether or not that topic exists.
func (r *Run) warnOfHiddenTopics(ctx context.Context) {
	topics, err := r.listTopics(ctx, []string{"any-topic.oncelog-find"})
	switch {
	case err != nil:
		r.omit("hidden", "cannot check whether permissions hide topics: %v", err)
	case len(topics) > 0 && errors.Is(topics[0].err, kerr.TopicAuthorizationFailed):
		r.omit("hidden", "topics that this user may not describe were not searched; name the topics to get a complete result")
	}
}

// The special timestamps with which ListOffsets requests the ends of a log.
const (
	latest   = -1
	earliest = -2
)

// findOffsets sets the start, the last stable offset and the end of each partition, or its error.
func (r *Run) findOffsets(ctx context.Context, partitions []*partition) {
	r.listOffsets(ctx, partitions, earliest, logfetch.ReadUncommitted, func(p *partition, offset int64) { p.start = offset })
	r.listOffsets(ctx, partitions, latest, logfetch.ReadCommitted, func(p *partition, offset int64) { p.stable = offset })
	r.listOffsets(ctx, partitions, latest, logfetch.ReadUncommitted, func(p *partition, offset int64) { p.end = offset })
}

// LookAhead is the total number of offsets that a table reads beyond the time at which it starts.
const LookAhead = 20_000

// minLookAhead is the least that it reads of each partition.
const minLookAhead = 100

// seekTime restricts the search to records with a timestamp of at most millis. ListOffsets finds only the first later
// record, or a marker, and records with earlier timestamps may follow it. So a query with a filter still reads from the
// end of the log, while an unfiltered listing, which must appear quickly, starts a limited number of offsets after that
// record.
func (r *Run) seekTime(ctx context.Context, millis int64) {
	if r.until = &millis; r.matcher.filters() {
		return
	}
	var later []*partition
	r.listOffsets(ctx, r.partitions, min(max(millis, -1), math.MaxInt64-1)+1, logfetch.ReadUncommitted, func(p *partition, offset int64) {
		if offset >= 0 && offset < p.end {
			p.next = offset
			later = append(later, p)
		}
	})
	r.markNewer()
	slices.SortStableFunc(later, func(a, b *partition) int { return cmp.Compare(a.end-a.next, b.end-b.next) })
	left := int64(LookAhead)
	for i, p := range later {
		more := min(max(left/int64(len(later)-i), minLookAhead), p.end-p.next)
		p.next += more
		left -= more
		r.skipped = r.skipped || p.next < p.end
	}
	r.omitFailed()
}

// omitFailed leaves out the partitions in which a seek has failed, because a later page would begin at their end.
func (r *Run) omitFailed() {
	for _, p := range r.partitions {
		if p.err != nil {
			r.omit(p.topic.name+p.err.Error(), "%v was not searched: %v", p, p.err)
			p.next = 0
		}
	}
}

// listOffsets requests the offset for timestamp from the leaders of the partitions that have no error, with retries. It
// calls set with each result, or sets the partition's error.
func (r *Run) listOffsets(ctx context.Context, partitions []*partition, timestamp int64, isolation int8, set func(*partition, int64)) {
	left := slices.DeleteFunc(slices.Clone(partitions), func(p *partition) bool { return p.err != nil })
	for len(left) > 0 {
		for leader, led := range groupBy(left, func(p *partition) int32 { return p.leader }) {
			r.listOffsetsAt(ctx, leader, led, timestamp, isolation, set)
		}
		left = slices.DeleteFunc(left, func(p *partition) bool { return p.err == nil || !retriable(p.err) })
		if len(left) == 0 || !r.prepareRetry(ctx, left) {
			return
		}
	}
}

type partitionName struct {
	topic  string
	number int32
}

func (p *partition) name() partitionName { return partitionName{p.topic.name, p.number} }

var errNoResponse = errors.New("the leader's response omits the partition")

func (r *Run) listOffsetsAt(ctx context.Context, leader int32, led []*partition, at int64, isolation int8, set func(*partition, int64)) {
	request := kmsg.NewPtrListOffsetsRequest()
	request.IsolationLevel = isolation
	byName := map[partitionName]*partition{}
	for _, p := range led {
		if n := len(request.Topics); n == 0 || request.Topics[n-1].Topic != p.topic.name {
			protocol.Append(&request.Topics).Topic = p.topic.name
		}
		requested := protocol.Append(&request.Topics[len(request.Topics)-1].Partitions)
		requested.Partition, requested.Timestamp = p.number, at
		byName[p.name()] = p
	}
	response, err := r.request(ctx, leader, request)
	for _, p := range led {
		p.err = cmp.Or(err, errNoResponse)
	}
	if err != nil {
		return
	}
	for _, t := range response.(*kmsg.ListOffsetsResponse).Topics {
		for _, found := range t.Partitions {
			if p := byName[partitionName{t.Topic, found.Partition}]; p != nil {
				if p.err = kerr.ErrorForCode(found.ErrorCode); p.err == nil {
					set(p, found.Offset)
				}
			}
		}
	}
}

func groupBy[K comparable, V any](values []V, key func(V) K) map[K][]V {
	groups := map[K][]V{}
	for _, v := range values {
		groups[key(v)] = append(groups[key(v)], v)
	}
	return groups
}

// isCompacted reports whether the topic is known to be compacted.
func (r *Run) isCompacted(ctx context.Context, t *topic) bool {
	if t.compacted == nil {
		request := kmsg.NewPtrDescribeConfigsRequest()
		resource := protocol.Append(&request.Resources)
		resource.ResourceType, resource.ResourceName = kmsg.ConfigResourceTypeTopic, t.name
		resource.ConfigNames = []string{"cleanup.policy"}
		response, err := request.RequestWith(ctx, r.Client)
		known := err == nil && len(response.Resources) == 1 && len(response.Resources[0].Configs) == 1
		t.compacted = new(known && strings.Contains(protocol.ValueOr(response.Resources[0].Configs[0].Value, ""), "compact"))
	}
	return *t.compacted
}
