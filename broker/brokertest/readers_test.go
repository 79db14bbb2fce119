package brokertest_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/testkit/logread"
)

// deleteRecords deletes the test partition's records before the offset below; -1 deletes all.
func (s *scene) deleteRecords(client *kgo.Client, below int64) {
	s.Helper()
	var upTo kadm.Offsets
	upTo.AddOffset("t", 0, below, -1)
	deleted, err := kadm.NewClient(client).DeleteRecords(s.Context(), upTo)
	s.must(err)
	s.must(deleted.Error())
}

// configure sets configs of the topic, each given as name=value.
func (s *scene) configure(client *kgo.Client, configs ...string) {
	s.Helper()
	var changes []kadm.AlterConfig
	for _, config := range configs {
		name, value, _ := strings.Cut(config, "=")
		changes = append(changes, kadm.AlterConfig{Name: name, Value: &value})
	}
	altered, err := kadm.NewClient(client).AlterTopicConfigs(s.Context(), changes, "t")
	s.must(err)
	s.must(altered[0].Err)
}

// transact writes a record with value to the test topic in a new transaction, which it commits or aborts according to end.
func (s *scene) transact(client *kgo.Client, value string, end kgo.TransactionEndTry) {
	s.Helper()
	s.must(client.BeginTransaction())
	s.must(client.ProduceSync(s.Context(), &kgo.Record{Topic: "t", Key: []byte("k"), Value: []byte(value)}).FirstErr())
	s.must(client.EndTransaction(s.Context(), end))
}

func TestRecordsAfterDeleteRecordsAndAPowerFailureCanBeRead(t *testing.T) {
	inScene(t, 1, []int32{1}, func(s *scene) {
		for range 5 {
			s.write("old", 1)
		}
		client := clusterClient(s.T, s.Cluster)
		s.deleteRecords(client, 4)
		client.Close()
		s.Crash(1, vfs.Lost, 1)
		s.must(s.Start(s.Context(), 1))
		s.write("new", 1)
		if held, err := s.read(1, 4); err != nil || !slices.Equal(held, []string{"4=old", "5=new"}) {
			s.Errorf("acknowledged were %v; a fetch at the log start gets %v, %v", s.acked, held, err)
		}
	})
}

// committedReaders each read the topic with read_committed until they have the record "last", and return the values.
var committedReaders = map[string]func(ctx context.Context, s *scene) []string{
	"Fetch": func(ctx context.Context, s *scene) []string {
		return pollValues(ctx, clusterClient(s.T, s.Cluster, kgo.ConsumeTopics("t"), kgo.FetchIsolationLevel(kgo.ReadCommitted())))
	},
	"ShareFetch": func(ctx context.Context, s *scene) []string {
		return pollValues(ctx, clusterClient(s.T, s.Cluster, kgo.ConsumeTopics("t"), kgo.ShareGroup("g")))
	},
	"logread": func(ctx context.Context, s *scene) (values []string) {
		client := clusterClient(s.T, s.Cluster)
		for ; ctx.Err() == nil && !slices.Contains(values, "last"); time.Sleep(time.Second) {
			topics, err := kadm.NewClient(client).ListTopics(ctx, "t")
			s.must(err)
			starts, err := kadm.NewClient(client).ListStartOffsets(ctx, "t")
			s.must(err)
			_, err = logread.Records(ctx, client, topics["t"], 0, starts["t"][0].Offset, func(r *kgo.Record) error {
				values = append(values, string(r.Value))
				return nil
			})
			if err != nil && !errors.Is(err, kerr.OffsetOutOfRange) {
				s.Error(err)
			}
		}
		return values
	},
}

func pollValues(ctx context.Context, client *kgo.Client) (values []string) {
	defer client.Close()
	for ctx.Err() == nil && !slices.Contains(values, "last") {
		for _, r := range client.PollFetches(ctx).Records() {
			values = append(values, string(r.Value))
		}
	}
	return values
}

// removals each remove the aborted record and its entry in the list of aborted transactions, within two seconds.
var removals = map[string]func(s *scene, producer *kgo.Client){
	"DeleteRecords": func(s *scene, producer *kgo.Client) { s.deleteRecords(producer, -1) },
	"retention": func(s *scene, producer *kgo.Client) {
		s.configure(producer, "retention.ms=1")
		time.Sleep(time.Second)
		s.configure(producer, "retention.ms=-1")
	},
	"compaction": func(s *scene, producer *kgo.Client) {
		s.configure(producer, "cleanup.policy=compact", "segment.ms=1", "min.cleanable.dirty.ratio=0")
		for range 4 {
			s.transact(producer, "filler", kgo.TryCommit)
			time.Sleep(time.Second / 2)
		}
	},
}

// A read_committed reader (Fetch, ShareFetch or logread) never gets an aborted record, even if DeleteRecords, retention
// or compaction removes it during a slow disk read.
func TestAbortedRecordsStayHiddenWhileTheyAreRemoved(t *testing.T) {
	for reader, read := range committedReaders {
		for removal, remove := range removals {
			t.Run(fmt.Sprint(reader, "/", removal), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { raceRemoval(t, read, remove) })
			})
		}
	}
}

func raceRemoval(t *testing.T, read func(context.Context, *scene) []string, remove func(*scene, *kgo.Client)) {
	s := &scene{T: t, Cluster: brokertest.StartCluster(t, 1, brokertest.Options{
		Logger:     slog.New(slog.DiscardHandler),
		Properties: map[string]string{"log.retention.check.interval.ms": "100", "log.cleaner.backoff.ms": "100"},
	})}
	s.as = record.NoProducer()
	s.id = s.create(1, "t", 1)
	producer := clusterClient(t, s.Cluster, kgo.TransactionalID("x"))
	setGroup(t, producer, "g", "share.auto.offset.reset", "earliest")
	setGroup(t, producer, "g", "share.isolation.level", "read_committed")
	for range 7 { // so that the name of the segment differs from those of the coordinators
		s.write("x", 1)
	}
	s.deleteRecords(producer, -1)
	s.transact(producer, "aborted", kgo.TryAbort)
	time.Sleep(time.Second)

	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	const slow = 3 * time.Second // with 9 s, the share consumer never received the slow response
	s.Faults(1).SetRules(vfs.Rule{Op: vfs.OpRead, Pattern: "*07.log", Times: 1, Delay: slow})
	began := time.Now()
	values := make(chan []string, 1)
	go func() { values <- read(ctx, s) }()
	time.Sleep(slow / 6)
	remove(s, producer)
	s.transact(producer, "last", kgo.TryCommit)
	if got := <-values; slices.Contains(got, "aborted") || !slices.Contains(got, "last") {
		t.Errorf("the reader got %q", got)
	}
	if took := time.Since(began); took < slow {
		t.Errorf("the reader ended after %v, so it was not held up", took)
	}
}
