package released_test

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/record"
)

// goOn asserts that the clients of the earlier release that wrote the data directory can continue: it retries an
// idempotent batch, commits the open transaction, resumes the consumer groups, appends records and runs a new
// transaction.
func (c *cluster) goOn(t *testing.T) {
	t.Helper()
	c.retry(t)
	c.commitOpen(t)
	c.consumeRest(t)
	c.append(t)
	c.transact(t)
}

// topic returns the metadata of a topic and of its only partition.
func (c *cluster) topic(t *testing.T, name string) (kadm.TopicDetail, kadm.PartitionDetail) {
	t.Helper()
	topics, err := kadm.NewClient(c.client).ListTopics(t.Context(), name)
	if err != nil {
		t.Fatal(err)
	}
	return topics[name], topics[name].Partitions[0]
}

// last returns the newest batch of a topic's only partition.
func (c *cluster) last(t *testing.T, name string) record.Batch {
	t.Helper()
	topic, partition := c.topic(t, name)
	var last record.Batch
	for offset := int64(0); ; offset = last.NextOffset() {
		answer, err := fetchFrom(t.Context(), c.client, topic, partition, offset, kgo.ReadUncommitted())
		if err != nil {
			t.Fatal(err)
		}
		if len(answer.RecordBatches) == 0 {
			return last
		}
		for left := answer.RecordBatches; len(left) > 0; left = left[last.Size():] {
			if last, err = record.Peek(left); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// send produces batch to the only partition of the topic name, with the given transactional id or nil, and returns the
// base offset from the response.
func (c *cluster) send(t *testing.T, name string, transaction *string, batch record.Batch) int64 {
	t.Helper()
	topic, partition := c.topic(t, name)
	request, to, in := kmsg.NewPtrProduceRequest(), kmsg.NewProduceRequestTopic(), kmsg.NewProduceRequestTopicPartition()
	request.Acks, request.TimeoutMillis, request.TransactionID = -1, 10_000, transaction
	sent := record.Batch(bytes.Clone(batch))
	sent.SetBaseOffset(0) // the broker set the base offset of a stored batch
	in.Partition, in.Records = partition.Partition, sent
	to.Topic, to.TopicID, to.Partitions = topic.Topic, topic.ID, append(to.Partitions, in)
	request.Topics = append(request.Topics, to)
	answer, err := c.client.Broker(int(partition.Leader)).RetriableRequest(t.Context(), request)
	if err != nil {
		t.Fatal(err)
	}
	got := answer.(*kmsg.ProduceResponse).Topics[0].Partitions[0]
	if err := kerr.ErrorForCode(got.ErrorCode); err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return got.BaseOffset
}

// next builds the batch that the producer of last would send after it.
func next(last record.Batch, value string) record.Batch {
	b := record.NewBuilder(record.BuilderOptions{
		ProducerID: last.ProducerID(), ProducerEpoch: last.ProducerEpoch(), BaseSequence: record.AddSequence(last.BaseSequence(), last.Count()), Transactional: last.IsTransactional(),
	})
	b.Append(record.Record{Timestamp: time.Now().UnixMilli(), Value: []byte(value)})
	return b.Build()
}

// retry resends the last batch that the earlier release's idempotent producer wrote, and asserts that it is
// deduplicated and that the next batch gets the next offset.
func (c *cluster) retry(t *testing.T) {
	t.Helper()
	last := c.last(t, idempotentTopic)
	if got := c.send(t, idempotentTopic, nil, last); got != last.BaseOffset() {
		t.Errorf("the last batch sent again is at offset %d, not recognised as the one at %d", got, last.BaseOffset())
	}
	if got, want := c.send(t, idempotentTopic, nil, next(last, "after the retry")), last.LastOffset()+1; got != want {
		t.Errorf("the batch after the retry is at offset %d, want %d", got, want)
	}
}

// commitOpen adds a record to the transaction that the earlier release left open, commits it, and asserts that a
// read_committed consumer gets all its records.
func (c *cluster) commitOpen(t *testing.T) {
	t.Helper()
	last, id := c.last(t, openTopic), openTransaction
	c.send(t, openTopic, &id, next(last, "after the release"))
	end := kmsg.NewPtrEndTxnRequest()
	end.TransactionalID, end.ProducerID, end.ProducerEpoch, end.Commit = id, last.ProducerID(), last.ProducerEpoch(), true
	answer, err := end.RequestWith(t.Context(), c.client)
	if err != nil {
		t.Fatal(err)
	}
	if err := kerr.ErrorForCode(answer.ErrorCode); err != nil {
		t.Fatalf("commit the transaction that was open: %v", err)
	}
	reader := c.connect(t, kgo.ConsumeTopics(openTopic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	c.expect(t, reader, openTopic, 0, int(last.NextOffset())+1)
}

// expect polls until it has read n records, and checks that they have consecutive offsets starting at first.
func (c *cluster) expect(t *testing.T, reader *kgo.Client, topic string, first int64, n int) {
	t.Helper()
	for want := first; want < first+int64(n); {
		fetches := reader.PollFetches(t.Context())
		if err := fetches.Err(); err != nil {
			t.Fatal(err)
		}
		for _, r := range fetches.Records() {
			if r.Topic != topic || r.Offset != want {
				t.Fatalf("read %s-%d %d, want offset %d of %s", r.Topic, r.Partition, r.Offset, want, topic)
			}
			want++
		}
	}
}

// consumeRest asserts that a consumer group from the earlier release resumes at its committed offset, and that another
// group's absent static member can return as its only member.
func (c *cluster) consumeRest(t *testing.T) {
	t.Helper()
	end := int(c.last(t, readTopic).NextOffset())
	group := c.connect(t, kgo.ConsumerGroup(readGroup), kgo.ConsumeTopics(readTopic), kgo.DisableAutoCommit())
	c.expect(t, group, readTopic, readBefore, end-readBefore)
	if err := group.CommitUncommittedOffsets(t.Context()); err != nil {
		t.Fatal(err)
	}
	group.Close()
	c.expect(t, c.connect(t, staticMember()...), readTopic, 0, end)
	groups, err := kadm.NewClient(c.client).DescribeGroups(t.Context(), staticGroup)
	if err != nil {
		t.Fatal(err)
	}
	if got := len(groups[staticGroup].Members); got != 1 {
		t.Errorf("the static member is back and its group has %d members, want 1", got)
	}
}

// append produces one record to each partition of every topic.
func (c *cluster) append(t *testing.T) {
	t.Helper()
	topics, err := kadm.NewClient(c.client).ListTopics(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	topics.EachPartition(func(p kadm.PartitionDetail) {
		r := &kgo.Record{Topic: p.Topic, Partition: p.Partition, Key: []byte("new"), Value: fmt.Append(nil, "new in ", p.Topic)}
		if err := one(t.Context(), c.client, r); err != nil {
			t.Error(err)
		}
	})
}

// transact commits a transaction with a transactional id that the old release has stored.
func (c *cluster) transact(t *testing.T) {
	t.Helper()
	producer := c.connect(t, kgo.TransactionalID("aborted"))
	if err := producer.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	if err := one(t.Context(), producer, numbered("transactions", 3, 3)...); err != nil {
		t.Fatal(err)
	}
	if err := producer.EndTransaction(t.Context(), kgo.TryCommit); err != nil {
		t.Fatal(err)
	}
}
