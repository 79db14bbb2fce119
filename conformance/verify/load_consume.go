package verify

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// sessionTimeout is the session timeout of classic group members.
const sessionTimeout = 6 * time.Second

// member returns the client options for a read_committed member of group that consumes topic, rejoins quickly and does
// not auto-commit. They include options.
func (l *Load) member(sess *clientSession, group, topic string, options ...kgo.Opt) []kgo.Opt {
	return append(slices.Concat(l.baseOptions(), sess.options(l.dialAgain), options, l.memberStyle(sess, group)),
		kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.HeartbeatInterval(200*time.Millisecond), kgo.SessionTimeout(sessionTimeout), kgo.RebalanceTimeout(5*time.Second),
		kgo.DisableAutoCommit(), kgo.FetchIsolationLevel(kgo.ReadCommitted()), l.rack(2))
}

// rack returns an option that sets client.rack to the load's i-th rack, modulo their number, or to "" if the load has none.
func (l *Load) rack(i int) kgo.Opt {
	if len(l.options.Racks) == 0 {
		return kgo.Rack("")
	}
	return kgo.Rack(l.options.Racks[i%len(l.options.Racks)])
}

// transform runs a pipeline process: as a group member, it consumes committed records, produces one record for each,
// and commits output and offsets in one transaction. It fetches little of a partition at a time, because a client
// drains one partition before the next, and a backlog would delay the others beyond their time limit.
func (l *Load) transform(ctx context.Context, process string) error {
	return l.sessions(ctx, process, func(name string, sess *clientSession) error {
		ctx := sess.ctx
		sess.copies = l.options.copiesTransactions() && !l.pipelineHasTV1()
		s, err := kgo.NewGroupTransactSession(l.member(sess, l.names.pipe, l.names.transactions,
			kgo.TransactionalID(l.options.Name+"-"+process), kgo.TransactionTimeout(l.options.TransactionTimeout),
			kgo.FetchMaxPartitionBytes(16<<10))...)
		if err != nil {
			return err
		}
		sess.setClient(s.Client())
		if l.granted(ctx, s.Client(), name) == nil {
			for n := 0; l.transformOnce(ctx, s, name, fmt.Sprintf("%s/%d", name, n)); n++ {
			}
		}
		return nil
	})
}

// transformOnce polls records, produces one output record for each, and commits the output and offsets in one
// transaction, named txn in the history; it aborts if a send failed. It reports whether s can be used for another.
func (l *Load) transformOnce(ctx context.Context, s *kgo.GroupTransactSession, session, txn string) bool {
	fetches := s.PollRecords(ctx, 50)
	if ctx.Err() != nil {
		return false
	}
	if fetches.NumRecords() == 0 {
		return true
	}
	if s.Begin() != nil {
		return false
	}
	i, failed := 0, make(chan error, fetches.NumRecords())
	fetches.EachRecord(func(r *kgo.Record) {
		e := Event{Topic: l.names.derived, Partition: r.Partition, Value: fmt.Sprintf("%s#%d", txn, i), Source: string(r.Value), Txn: txn}
		l.send(ctx, s.Client(), session, e, func(err error) { failed <- err })
		i++
	})
	var bad bool
	for range i {
		bad = <-failed != nil || bad
	}
	for topic, partitions := range s.Client().UncommittedOffsets() {
		for partition, at := range partitions {
			l.recorder.Add(Event{Kind: Include, Process: session, Txn: txn, Group: l.names.pipe, Topic: topic, Partition: partition, Offset: at.Offset})
		}
	}
	l.recorder.Add(Event{Kind: End, Process: session, Txn: txn, Commit: !bad})
	committed, err := s.End(ctx, kgo.TransactionEndTry(!bad))
	l.ended(session, txn, committed, err)
	return err == nil
}

// consume runs a process that reads as a group member and commits its offsets without transactions.
func (l *Load) consume(ctx context.Context, process string) error {
	return l.sessions(ctx, process, l.consumeSession)
}

func (l *Load) consumeSession(name string, sess *clientSession) error {
	client, err := kgo.NewClient(l.member(sess, l.names.readers, l.names.plain)...)
	if err != nil {
		return err
	}
	sess.setClient(client)
	for sess.ctx.Err() == nil {
		l.consumeOnce(sess.ctx, client, name)
	}
	return nil
}

// consumeOnce polls up to 200 records, commits the resulting offsets, and records the commit and, if it succeeds, its
// confirmation in the history.
func (l *Load) consumeOnce(ctx context.Context, client *kgo.Client, process string) {
	client.PollRecords(ctx, 200)
	offsets := client.UncommittedOffsets()
	if len(offsets) == 0 || ctx.Err() != nil {
		return
	}
	var asked []Event
	for topic, partitions := range offsets {
		for partition, at := range partitions {
			e := Event{Kind: Commit, Process: process, Group: l.names.readers, Topic: topic, Partition: partition, Offset: at.Offset}
			l.recorder.Add(e)
			asked = append(asked, e)
		}
	}
	if l.commit(ctx, client, offsets) != nil {
		return
	}
	for _, e := range asked {
		e.Kind = Committed
		l.recorder.Add(e)
	}
}

// follow tails every partition of the load's topics at the given isolation level until ctx is done, and records the
// records and watermarks that it receives.
func (l *Load) follow(ctx context.Context, process string, isolation kgo.IsolationLevel) error {
	stable := isolation == kgo.ReadCommitted()
	options := []kgo.Opt{kgo.FetchIsolationLevel(isolation), kgo.ConsumePartitions(fromStart(l.names.topics)), kgo.ConsumeResetOffset(kgo.NoResetOffset())}
	if stable {
		options = append(options, l.rack(0))
	} else {
		options = append(options, l.rack(1), kgo.KeepControlRecords())
	}
	client, err := l.client(append(options, l.versionStyle()...)...)
	if err != nil {
		return err
	}
	defer client.Close()
	for ctx.Err() == nil {
		fetches := client.PollFetches(ctx)
		l.noteLosses(process, fetches)
		fetches.EachPartition(func(p kgo.FetchTopicPartition) {
			if p.Err != nil {
				return
			}
			if len(l.options.Racks) == 0 { // the watermarks of a follower may be below those that the leader has reported
				l.recorder.Add(Event{Kind: Watermark, Process: process, Request: fetchRequest, Topic: p.Topic, Partition: p.Partition,
					HighWatermark: p.HighWatermark, LastStable: p.LastStableOffset, Start: max(p.LogStartOffset, 0)})
			}
			for _, r := range p.Records {
				l.recorder.Add(recordEvent(Read, process, stable, r))
			}
		})
	}
	return nil
}

// fromStart returns a franz-go assignment with offset 0 for every partition of the given topics of the load.
func fromStart(topics []string) map[string]map[int32]kgo.Offset {
	all := make(map[string]map[int32]kgo.Offset)
	for _, topic := range topics {
		all[topic] = make(map[int32]kgo.Offset)
		for p := range int32(partitionsOfTopic) {
			all[topic][p] = kgo.NewOffset().At(0)
		}
	}
	return all
}

// recordEvent converts a consumed record to an event of the given kind. stable is set if it was read with read_committed.
func recordEvent(kind Kind, process string, stable bool, r *kgo.Record) Event {
	e := Event{Kind: kind, Process: process, Stable: stable, Topic: r.Topic, Partition: r.Partition, Offset: r.Offset,
		ProducerID: r.ProducerID, Epoch: r.ProducerEpoch, Transactional: r.Attrs.IsTransactional(), Control: r.Attrs.IsControl()}
	if e.Control {
		e.Commit = isCommitMarker(r.Key)
		return e
	}
	e.Value, e.Source = string(r.Value), string(r.Key)
	return e
}

// isCommitMarker reports whether the key of a control record denotes a commit. The key is a version and a type, and
// type 1 is COMMIT (KIP-98).
func isCommitMarker(key []byte) bool { return len(key) >= 4 && key[2] == 0 && key[3] == 1 }

// noteLosses records a Loss event for each fetch error that indicates lost data. Other fetch errors come from a broker
// that is down, and clients retry them.
func (l *Load) noteLosses(process string, fetches kgo.Fetches) {
	fetches.EachError(func(topic string, partition int32, err error) {
		var lost *kgo.ErrDataLoss
		if errors.As(err, &lost) || errors.Is(err, kerr.OffsetOutOfRange) {
			l.recorder.Add(Event{Kind: Loss, Process: process, Topic: topic, Partition: partition, Error: err.Error()})
		}
	})
}

// commit commits offsets synchronously and returns the request's error, or the joined errors of all partitions.
func (l *Load) commit(ctx context.Context, client *kgo.Client, offsets map[string]map[int32]kgo.EpochOffset) error {
	var failure error
	client.CommitOffsetsSync(ctx, offsets, func(_ *kgo.Client, _ *kmsg.OffsetCommitRequest, resp *kmsg.OffsetCommitResponse, err error) {
		failure = err
		if err != nil {
			return
		}
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				failure = errors.Join(failure, kerr.ErrorForCode(p.ErrorCode))
			}
		}
	})
	return failure
}
