package broker

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol/memnet"
	"github.com/oncelog/oncelog/protocol/record"
)

// Produce, Fetch and ListOffsets requests to a partition without a leader wait up to 500 ms for one, and succeed if it
// is elected in time. Otherwise each API returns its own error. The test prevents an election by failing the syncs of
// votes, briefly or for long.
func TestRequestsWaitForALeader(t *testing.T) {
	listing := func(version int16) func(*testing.T, *core, *topic) int16 {
		return func(t *testing.T, b *core, _ *topic) int16 {
			r := kmsg.NewPtrListOffsetsRequest()
			rt, rp := kmsg.NewListOffsetsRequestTopic(), kmsg.NewListOffsetsRequestTopicPartition()
			rp.Timestamp = latest
			rt.Topic, rt.Partitions = "t", []kmsg.ListOffsetsRequestTopicPartition{rp}
			r.Version, r.Topics = version, []kmsg.ListOffsetsRequestTopic{rt}
			return ask(t, b, r, kmsg.NewPtrListOffsetsResponse()).Topics[0].Partitions[0].ErrorCode
		}
	}
	for name, c := range map[string]struct {
		ask  func(*testing.T, *core, *topic) int16
		late int16 // the error code after 500 ms
	}{
		"Produce": {func(t *testing.T, b *core, _ *topic) int16 {
			return put(t, b, "t", 0, batchOf(record.NoProducer(), "a"), nil).ErrorCode
		}, kerr.KafkaStorageError.Code},
		"Fetch": {func(t *testing.T, b *core, topic *topic) int16 {
			r := getting(12, topic, 0)
			r.MaxWaitMillis = 2000
			r.MinBytes = 0
			return ask(t, b, r, kmsg.NewPtrFetchResponse()).Topics[0].Partitions[0].ErrorCode
		}, kerr.NotLeaderForPartition.Code},
		"ListOffsets 4": {listing(4), kerr.LeaderNotAvailable.Code},
		"ListOffsets 5": {listing(5), kerr.OffsetNotAvailable.Code},
	} {
		for _, back := range []time.Duration{200 * time.Millisecond, time.Hour} {
			t.Run(name, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					b, topic := withoutLeader(t, back)
					began := time.Now()
					code := c.ask(t, b, topic)
					took := time.Since(began)
					switch {
					case back > awaitLeaderTime && (code != c.late || took != awaitLeaderTime):
						t.Errorf("no leader: %v after %v, want %v after %v", kerr.ErrorForCode(code), took, kerr.ErrorForCode(c.late), awaitLeaderTime)
					case back < awaitLeaderTime && (code != 0 || took < back || took >= awaitLeaderTime):
						t.Errorf("a leader after %v: %v after %v", back, kerr.ErrorForCode(code), took)
					}
				})
			})
		}
	}
}

// CreateTopics waits for the new partitions' leaders up to the request's timeout, because electing all leaders of a
// large topic may take long. After the timeout the topic exists anyway, and the response reports success.
func TestCreateTopicsWaitsAsLongAsItIsAskedTo(t *testing.T) {
	const led = 12 * time.Second          // longer than the default wait
	const reopenBackoff = 2 * time.Second // the longest pause before an offline partition tries its disk again
	for _, test := range []struct {
		timeout, want time.Duration
	}{
		{time.Minute, led},
		{led / 2, led / 2},
		{time.Millisecond, time.Millisecond},
	} {
		synctest.Test(t, func(t *testing.T) {
			b, _ := withoutLeader(t, led)
			req := kmsg.NewPtrCreateTopicsRequest()
			req.Version, req.TimeoutMillis = 7, int32(test.timeout.Milliseconds())
			req.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: "many", NumPartitions: 3, ReplicationFactor: 1}}
			began := time.Now()
			made := ask(t, b, req, kmsg.NewPtrCreateTopicsResponse()).Topics[0]
			took := time.Since(began)
			if made.ErrorCode != 0 || took < test.want || took > test.want+reopenBackoff {
				t.Errorf("leaders after %v, asked to wait %v: %v after %v, want success after %v", led, test.timeout, kerr.ErrorForCode(made.ErrorCode), took, test.want)
			}
		})
	}
}

// unknownDirs keeps the broker from seeing that a new partition has no directory. The broker then cannot defer creating
// the log until its first use, and opens it immediately.
var unknownDirs = vfs.Rule{Op: vfs.OpStat, Pattern: "*-*", Error: vfs.EIO}

// withoutLeader starts a broker with a topic whose partition gets a leader only after the duration back, when the disk
// can store votes again.
func withoutLeader(t *testing.T, back time.Duration) (*core, *topic) {
	t.Helper()
	disk, network := vfs.NewErr(vfs.NewMem()), memnet.New()
	b, err := openCore(t.Context(), Config{FS: disk, Listen: network.Listen, Dial: network.Dial})
	if err != nil {
		t.Fatal(err)
	}
	disk.SetRules(vfs.Rule{Op: vfs.OpSync, Pattern: "raft.slots", Error: vfs.EIO}, unknownDirs)
	time.AfterFunc(back, func() { disk.SetRules() })
	made := make(chan struct{})
	go func() {
		defer close(made)
		_ = b.EnsureTopic(context.Background(), "t", 1) // it may report that there is no leader
	}()
	t.Cleanup(func() {
		disk.SetRules()
		<-made
		if err := b.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
	synctest.Wait()
	topic, ok := b.topics.load().names["t"]
	if !ok || topic.partitions[0] == nil || topic.partitions[0].Leadership().Leader >= 0 {
		t.Fatal("the partition is not as this test needs it")
	}
	return b, topic
}
