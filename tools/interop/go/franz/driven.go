package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/oncelog/oncelog/tools/interop/go/driven"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A drivenClient is a driven.Producer or a driven.Consumer.
type drivenClient struct {
	client *kgo.Client
	share  bool
	driven.Settings
	*consumerState
}

func producerOptions(s driven.Settings) []kgo.Opt {
	opts := []kgo.Opt{kgo.RecordPartitioner(kgo.ManualPartitioner())}
	if !s.Defaults {
		opts = append(opts, kgo.MetadataMinAge(250*time.Millisecond)) // a retry waits for new metadata
	}
	if s.TransactionalID != "" {
		opts = append(opts, kgo.TransactionalID(s.TransactionalID))
	}
	if s.TransactionalID != "" && !s.Defaults {
		opts = append(opts, kgo.TransactionTimeout(s.TransactionTimeout()))
	}
	if acks, set := map[string]kgo.Acks{"0": kgo.NoAck(), "1": kgo.LeaderAck()}[s.Acks]; set {
		opts = append(opts, kgo.RequiredAcks(acks))
	}
	return opts
}

func consumerOptions(s driven.Settings) []kgo.Opt {
	var opts []kgo.Opt
	if !s.Defaults {
		opts = append(opts, kgo.FetchMaxWait(driven.PollTime))
	}
	if s.Safest || s.Committed {
		opts = append(opts, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	}
	if s.FetchBytes > 0 {
		opts = append(opts, kgo.FetchMaxPartitionBytes(s.FetchBytes))
	}
	if strings.HasPrefix(s.Input, "^") {
		opts = append(opts, kgo.ConsumeRegex())
	}
	return opts
}

// A consumerState holds what a consumer has received.
type consumerState struct {
	assigned atomic.Int32
	polled   []*kgo.Record // by the last poll
}

// listeners returns the options that count the assigned partitions, and commit before a revocation as commits requires.
func (c *consumerState) listeners(commits string) []kgo.Opt {
	count := func(sign int32) func(context.Context, *kgo.Client, map[string][]int32) {
		return func(_ context.Context, _ *kgo.Client, moved map[string][]int32) {
			for _, partitions := range moved {
				c.assigned.Add(sign * int32(len(partitions)))
			}
		}
	}
	if commits == "auto" { // a listener for revocations would replace the library's own commit
		return []kgo.Opt{kgo.OnPartitionsAssigned(count(1))}
	}
	revoked := func(ctx context.Context, client *kgo.Client, moved map[string][]int32) {
		count(-1)(ctx, client, moved)
		if commits == "revoke" {
			if err := client.CommitUncommittedOffsets(context.Background()); err != nil {
				fmt.Fprintln(os.Stderr, err)
			}
		}
	}
	return []kgo.Opt{kgo.OnPartitionsAssigned(count(1)), kgo.OnPartitionsRevoked(revoked), kgo.OnPartitionsLost(count(-1))}
}

func (c *consumerState) Assigned() int { return int(c.assigned.Load()) }

func (c *consumerState) Acknowledge(types []string) {
	for i, r := range c.polled {
		r.Ack(map[string]kgo.AckStatus{"ACCEPT": kgo.AckAccept, "RELEASE": kgo.AckRelease, "REJECT": kgo.AckReject}[types[i]])
	}
}

func openProducer(bootstrap string, idempotent bool, s driven.Settings) (driven.Producer, error) {
	opts := producerOptions(s)
	if !idempotent {
		opts = append(opts, kgo.DisableIdempotentWrite())
	}
	client, err := newClient(bootstrap, opts, s.Options)
	return drivenClient{client: client, Settings: s}, err
}

func openConsumer(s driven.Subscription) (driven.Consumer, error) {
	start := kgo.NewOffset().AtStart()
	if s.Offset >= 0 {
		start = start.At(s.Offset)
	} else if s.Latest {
		start = start.AtEnd()
	}
	offsets := map[string]map[int32]kgo.Offset{s.Input: {s.InputPartition: start}}
	opts, state := consumerOptions(s.Settings), &consumerState{}
	switch s.Kind {
	case "assign":
		opts = append(opts, kgo.ConsumePartitions(offsets))
	case "share":
		opts = append(opts, kgo.ShareGroup(s.Group), kgo.ConsumeTopics(s.Input))
	default:
		seek := func(_ context.Context, committed map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
			if s.Offset >= 0 {
				return offsets, nil
			}
			return committed, nil
		}
		opts = append(opts, kgo.ConsumerGroup(s.Group), kgo.ConsumeTopics(s.Input), kgo.ConsumeResetOffset(start),
			kgo.AdjustFetchOffsetsFn(seek))
		if !s.Defaults {
			opts = append(opts, kgo.HeartbeatInterval(driven.Heartbeat), kgo.SessionTimeout(s.SessionTimeout()))
		}
		opts = append(opts, state.listeners(s.Commits)...)
		if s.Commits != "auto" {
			opts = append(opts, kgo.DisableAutoCommit())
		}
	}
	if s.Kind == "consumer" {
		opts = append(opts, kgo.ServerSideBalancer())
	}
	if s.TransactionalID != "" {
		return openPipeline(s, state, opts)
	}
	client, err := newClient(s.Bootstrap, opts, s.Options)
	return drivenClient{client, s.Kind == "share", s.Settings, state}, err
}

func (d drivenClient) Send(r driven.Record, done func(error)) {
	record := &kgo.Record{Topic: d.Topic, Partition: r.Partition, Timestamp: r.Timestamp, Key: r.Key, Value: r.Value}
	for _, h := range r.Headers {
		record.Headers = append(record.Headers, kgo.RecordHeader(h))
	}
	d.client.Produce(context.Background(), record, func(_ *kgo.Record, err error) { done(err) })
}

func (d drivenClient) Begin() error { return d.client.BeginTransaction() }
func (d drivenClient) Abort() error {
	if err := d.client.AbortBufferedRecords(context.Background()); err != nil {
		return err
	}
	return d.client.EndTransaction(context.Background(), kgo.TryAbort)
}

func (d drivenClient) CommitTransaction(driven.Consumer, map[int32]int64) error {
	ctx := context.Background()
	if d.CommitMillis > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Duration(d.CommitMillis)*time.Millisecond)
		defer cancel()
	}
	return d.client.EndTransaction(ctx, kgo.TryCommit)
}

func (d drivenClient) Poll() error { return d.pollWith(d.client.PollRecords) }

func (d drivenClient) pollWith(pollRecords func(context.Context, int) kgo.Fetches) error {
	limit := 0 // none
	if d.OneByOne {
		limit = 1
	}
	ctx, cancel := context.WithTimeout(context.Background(), driven.PollTime)
	defer cancel()
	fetches := pollRecords(ctx, limit)
	d.polled = fetches.Records()
	for _, r := range d.polled {
		got := driven.Record{Partition: r.Partition, Offset: r.Offset, Timestamp: r.Timestamp, Key: r.Key, Value: r.Value}
		got.Deliveries = r.DeliveryCount()
		for _, h := range r.Headers {
			got.Headers = append(got.Headers, driven.Header(h))
		}
		d.Got(got)
	}
	if err := fetches.Err(); !errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	return nil
}

func (d drivenClient) Commit() error {
	if d.share {
		d.client.MarkAcks(kgo.AckAccept)
		return d.client.FlushAcks(context.Background())
	}
	return d.client.CommitUncommittedOffsets(context.Background())
}

func (d drivenClient) Pause()  { d.client.PauseFetchTopics(d.Input) }
func (d drivenClient) Resume() { d.client.ResumeFetchTopics(d.Input) }

// SeekTo pauses fetching until one poll after the seek. SetOffsets closes the connection of a waiting fetch in the background.
// If the next fetch is written to that connection, the broker sends records that the client never reads, and so cannot print.
// With Safest, the seek itself is under test, so nothing is paused.
func (d drivenClient) SeekTo(offsets map[int32]int64) error {
	if !d.Safest {
		d.Pause()
		defer d.Resume()
	}
	targets := map[int32]kgo.EpochOffset{}
	for partition, offset := range offsets {
		targets[partition] = kgo.EpochOffset{Epoch: -1, Offset: offset}
	}
	d.client.SetOffsets(map[string]map[int32]kgo.EpochOffset{d.Input: targets})
	return d.Poll()
}

func (d drivenClient) Close() error {
	d.client.Close()
	return nil
}

// A drivenPipeline consumes and produces with one GroupTransactSession, which commits the offsets of all polled records.
type drivenPipeline struct {
	drivenClient
	session *kgo.GroupTransactSession
}

func openPipeline(s driven.Subscription, state *consumerState, opts []kgo.Opt) (driven.Consumer, error) {
	session, err := kgo.NewGroupTransactSession(options(s.Bootstrap, append(opts, producerOptions(s.Settings)...)...)...)
	if err != nil {
		return nil, err
	}
	return drivenPipeline{drivenClient{client: session.Client(), Settings: s.Settings, consumerState: state}, session}, nil
}

func (d drivenPipeline) Producer() driven.Producer { return d }
func (d drivenPipeline) Poll() error               { return d.pollWith(d.session.PollRecords) }
func (d drivenPipeline) Begin() error              { return d.session.Begin() }

func (d drivenPipeline) CommitTransaction(consumer driven.Consumer, next map[int32]int64) error {
	ctx := context.Background()
	if d.OwnOffsets {
		if len(next) == 0 {
			return d.drivenClient.CommitTransaction(consumer, next)
		}
		ctx = kgo.PreTxnCommitFnContext(ctx, func(request *kmsg.TxnOffsetCommitRequest) error {
			request.Topics[0].Partitions[0].Offset = next[0]
			return nil
		})
	}
	committed, err := d.session.End(ctx, kgo.TryCommit)
	if err == nil && !committed {
		return errors.New("the session has aborted the transaction")
	}
	return err
}

func (d drivenPipeline) Abort() error {
	if d.OwnOffsets {
		return d.drivenClient.Abort()
	}
	_, err := d.session.End(context.Background(), kgo.TryAbort)
	return err
}
