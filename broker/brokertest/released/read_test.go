package released_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// pollInterval is the pause between two checks of a broker's background work.
const pollInterval = 20 * time.Millisecond

// A reader collects everything that a client can read from a cluster, one line per fact. It omits times and epochs that
// a restart may change.
type reader struct {
	client *kgo.Client
	admin  *kadm.Client
	facts  []string
}

func (r *reader) add(format string, args ...any) {
	r.facts = append(r.facts, fmt.Sprintf(format, args...))
}

// readAll waits until all ended transactions have their markers, and returns what a client can read of the cluster's
// transactions, topics, records, groups and configs, one line of text per item.
func readAll(ctx context.Context, client *kgo.Client) ([]string, error) {
	r := &reader{client: client, admin: kadm.NewClient(client)}
	for _, read := range []func(context.Context) error{r.transactions, r.topics, r.groups, r.brokers} {
		if err := read(ctx); err != nil {
			return nil, err
		}
	}
	return r.facts, nil
}

func (r *reader) transactions(ctx context.Context) error {
	for {
		ending, err := r.admin.ListTransactions(ctx, nil, []string{"PrepareCommit", "PrepareAbort"})
		if err != nil {
			return fmt.Errorf("list transactions: %w", err)
		}
		if len(ending) == 0 {
			break
		}
		time.Sleep(pollInterval)
	}
	all, err := r.admin.DescribeTransactions(ctx)
	if err != nil {
		return fmt.Errorf("describe transactions: %w", err)
	}
	for _, t := range all.Sorted() {
		r.add("transaction %s: %s, producer %d epoch %d, timeout %d ms, %v", t.TxnID, t.State, t.ProducerID, t.ProducerEpoch, t.TimeoutMillis, t.Topics.Sorted())
	}
	return nil
}

func (r *reader) topics(ctx context.Context) error {
	topics, err := r.admin.ListTopics(ctx)
	if err != nil {
		return fmt.Errorf("list topics: %w", err)
	}
	configs, err := r.admin.DescribeTopicConfigs(ctx, topics.Names()...)
	if err != nil {
		return fmt.Errorf("describe topics: %w", err)
	}
	slices.SortFunc(configs, func(a, b kadm.ResourceConfig) int { return strings.Compare(a.Name, b.Name) })
	for _, c := range configs {
		r.configs("topic "+c.Name, c, kmsg.ConfigSourceDynamicTopicConfig)
	}
	for _, t := range topics.Sorted() {
		r.add("topic %s: id %s", t.Topic, t.ID)
		for _, p := range t.Partitions.Sorted() {
			if err := r.partition(ctx, t, p); err != nil {
				return fmt.Errorf("%s-%d: %w", t.Topic, p.Partition, err)
			}
		}
	}
	return r.producers(ctx, topics)
}

// configs adds to r.facts a line for each config of c that comes from one of sources. of names the resource in those lines.
func (r *reader) configs(of string, c kadm.ResourceConfig, sources ...kmsg.ConfigSource) {
	for _, one := range c.Configs {
		if slices.Contains(sources, one.Source) {
			r.add("config of %s: %s=%s", of, one.Key, one.MaybeValue())
		}
	}
}

func (r *reader) partition(ctx context.Context, t kadm.TopicDetail, p kadm.PartitionDetail) error {
	all, fetched, err := r.fetch(ctx, t, p, kgo.ReadUncommitted())
	if err != nil {
		return err
	}
	committed, _, err := r.fetch(ctx, t, p, kgo.ReadCommitted())
	if err != nil {
		return err
	}
	replicas := slices.Sorted(slices.Values(p.Replicas))
	r.add("partition %s-%d: replicas %v, start %d, last stable offset %d, high watermark %d", t.Topic, p.Partition, replicas, fetched.LogStartOffset, fetched.LastStableOffset, fetched.HighWatermark)
	visible := make(map[int64]bool)
	for _, record := range committed {
		visible[record.Offset] = true
	}
	if t.Topic == compacted {
		all = newest(all)
	}
	for _, record := range all {
		reaches := "committed"
		if !visible[record.Offset] {
			reaches = "hidden"
		}
		r.add("record %s-%d %d: %s, %s", t.Topic, p.Partition, record.Offset, reaches, formatRecord(record))
	}
	return nil
}

// newest keeps only the last record of each key, because each replica compacts at its own time.
func newest(all []*kgo.Record) []*kgo.Record {
	last := make(map[string]int64)
	for _, r := range all {
		last[string(r.Key)] = r.Offset
	}
	return slices.DeleteFunc(all, func(r *kgo.Record) bool { return r.Offset != last[string(r.Key)] })
}

// formatRecord describes a record in one line. It omits the time and leader epoch of a marker, which may be written
// after the restart.
func formatRecord(r *kgo.Record) string {
	if r.Attrs.IsControl() {
		return fmt.Sprintf("marker %x of producer %d epoch %d", r.Key, r.ProducerID, r.ProducerEpoch)
	}
	headers := make([]string, len(r.Headers))
	for i, h := range r.Headers {
		headers[i] = fmt.Sprintf("%s=%s", h.Key, bytesOrNull(h.Value))
	}
	return fmt.Sprintf("%s=%s %v at %d, codec %d, producer %d epoch %d, transactional %v, leader epoch %d",
		bytesOrNull(r.Key), bytesOrNull(r.Value), headers, r.Timestamp.UnixMilli(), r.Attrs.CompressionType(), r.ProducerID, r.ProducerEpoch, r.Attrs.IsTransactional(), r.LeaderEpoch)
}

func bytesOrNull(b []byte) string {
	if b == nil {
		return "null"
	}
	return fmt.Sprintf("%q", b)
}

// fetch reads a partition from its start to its end at the given isolation level. It returns all records, including
// control records, and the result of the last Fetch.
func (r *reader) fetch(ctx context.Context, t kadm.TopicDetail, p kadm.PartitionDetail, level kgo.IsolationLevel) (all []*kgo.Record, last kgo.FetchPartition, err error) {
	starts, err := r.admin.ListStartOffsets(ctx, t.Topic)
	if err != nil {
		return nil, last, err
	}
	start, _ := starts.Lookup(t.Topic, p.Partition)
	if start.Err != nil {
		return nil, last, start.Err
	}
	options := kgo.ProcessFetchPartitionOpts{KeepControlRecords: true, Offset: start.Offset, IsolationLevel: level, Topic: t.Topic, Partition: p.Partition}
	for {
		answer, err := fetchFrom(ctx, r.client, t, p, options.Offset, level)
		if err != nil {
			return nil, last, err
		}
		var next int64
		last, next = kgo.ProcessFetchPartition(options, answer, kgo.DefaultDecompressor(), nil)
		if last.Err != nil {
			return nil, last, fmt.Errorf("from offset %d: %w", options.Offset, last.Err)
		}
		all = append(all, last.Records...)
		if len(answer.RecordBatches) == 0 {
			return all, last, nil
		}
		options.Offset = next
	}
}

// fetchFrom sends one Fetch request to a partition's leader.
func fetchFrom(ctx context.Context, client *kgo.Client, t kadm.TopicDetail, p kadm.PartitionDetail, offset int64, level kgo.IsolationLevel) (*kmsg.FetchResponseTopicPartition, error) {
	request, topic, partition := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopic(), kmsg.NewFetchRequestTopicPartition()
	if level == kgo.ReadCommitted() {
		request.IsolationLevel = 1
	}
	request.MaxBytes = 1 << 20
	partition.Partition, partition.FetchOffset, partition.PartitionMaxBytes = p.Partition, offset, 1<<20
	topic.Topic, topic.TopicID, topic.Partitions = t.Topic, t.ID, append(topic.Partitions, partition)
	request.Topics = append(request.Topics, topic)
	answer, err := client.Broker(int(p.Leader)).RetriableRequest(ctx, request)
	if err != nil {
		return nil, err
	}
	topics := answer.(*kmsg.FetchResponse).Topics
	if len(topics) != 1 || len(topics[0].Partitions) != 1 {
		return nil, fmt.Errorf("a fetch of one partition is answered with %d topics", len(topics))
	}
	return &topics[0].Partitions[0], nil
}

func (r *reader) producers(ctx context.Context, topics kadm.TopicDetails) error {
	described, err := r.admin.DescribeProducers(ctx, topics.TopicsSet())
	if err != nil {
		return fmt.Errorf("describe producers: %w", err)
	}
	for _, p := range described.SortedProducers() {
		r.add("producer %d in %s-%d: epoch %d, last sequence %d, open from %d", p.ProducerID, p.Topic, p.Partition, p.ProducerEpoch, p.LastSequence, p.CurrentTxnStartOffset)
	}
	return nil
}

func (r *reader) groups(ctx context.Context) error {
	groups, err := r.admin.DescribeGroups(ctx)
	if err != nil {
		return fmt.Errorf("describe groups: %w", err)
	}
	for _, g := range groups.Sorted() {
		r.add("group %s: %s, %s", g.Group, g.State, g.ProtocolType)
		for _, m := range g.Members {
			r.add("member of %s: %s, client %s, %v", g.Group, m.MemberID, m.ClientID, g.AssignedPartitions().Sorted())
		}
		offsets, err := r.admin.FetchOffsets(ctx, g.Group)
		if err != nil {
			return fmt.Errorf("offsets of group %s: %w", g.Group, err)
		}
		for _, o := range offsets.Sorted() {
			r.add("offset of %s in %s-%d: %d, leader epoch %d, %q", g.Group, o.Topic, o.Partition, o.At, o.LeaderEpoch, o.Metadata)
		}
	}
	return nil
}

// brokers adds lines with the cluster id, the broker ids, the dynamic broker configs and the quotas to r.facts.
func (r *reader) brokers(ctx context.Context) error {
	metadata, err := r.admin.BrokerMetadata(ctx)
	if err != nil {
		return fmt.Errorf("metadata: %w", err)
	}
	r.add("cluster %s: brokers %v", metadata.Cluster, metadata.Brokers.NodeIDs())
	configs, err := r.admin.DescribeBrokerConfigs(ctx, metadata.Brokers.NodeIDs()...)
	if err != nil {
		return fmt.Errorf("describe brokers: %w", err)
	}
	slices.SortFunc(configs, func(a, b kadm.ResourceConfig) int { return strings.Compare(a.Name, b.Name) })
	for _, c := range configs {
		r.configs("broker "+c.Name, c, kmsg.ConfigSourceDynamicBrokerConfig, kmsg.ConfigSourceDynamicDefaultBrokerConfig)
	}
	quotas, err := r.admin.DescribeClientQuotas(ctx, false, nil)
	if err != nil {
		return fmt.Errorf("describe quotas: %w", err)
	}
	for _, q := range quotas {
		r.add("quota %v: %v", q.Entity, q.Values)
	}
	return nil
}
