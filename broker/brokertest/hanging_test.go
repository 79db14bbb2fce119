package brokertest_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/log/vfs"
)

// A single broker loses power during a transaction whose record is on the disk. With oncelog.fsync=always the transaction times
// out. Without it the coordinator has forgotten the transaction, which hangs until an operator aborts it, as in Kafka.
func TestTransactionAfterAPowerFailureOfASingleBroker(t *testing.T) {
	t.Run("always", func(t *testing.T) {
		inSceneWith(t, map[string]string{"oncelog.fsync": "always"}, 1, []int32{1}, func(s *scene) {
			admin := losePowerInATransaction(s)
			time.Sleep(11 * time.Second)
			if stable := lastStableOffset(s, admin); stable < 2 {
				s.Errorf("a second after the transaction's timeout, the last stable offset is %d", stable)
			}
		})
	})
	t.Run("never", func(t *testing.T) {
		inScene(t, 1, []int32{1}, func(s *scene) {
			admin := losePowerInATransaction(s)
			time.Sleep(time.Hour)
			if stable := lastStableOffset(s, admin); stable != 0 {
				s.Fatalf("the last stable offset is %d; docs/concepts/guarantees.md says that the transaction hangs", stable)
			}
			partition := kadm.TopicsSet{"t": {0: {}}}
			producers, err := admin.DescribeProducers(s.Context(), partition)
			s.must(err)
			open := producers.SortedProducers()[0]
			_, err = admin.WriteTxnMarkers(s.Context(), kadm.TxnMarkers{
				ProducerID: open.ProducerID, ProducerEpoch: open.ProducerEpoch, CoordinatorEpoch: open.CoordinatorEpoch, Topics: partition,
			})
			s.must(err)
			if stable := lastStableOffset(s, admin); stable != 3 {
				s.Errorf("after the operator's abort, the last stable offset is %d, want 3", stable)
			}
		})
	})
}

// losePowerInATransaction writes a record at offset 0 in a transaction with a 10 s timeout, simulates a power failure,
// and writes a non-transactional record after the restart. It returns an admin client.
func losePowerInATransaction(s *scene) *kadm.Client {
	client := clusterClient(s.T, s.Cluster, kgo.TransactionalID("x"), kgo.TransactionTimeout(10*time.Second))
	admin := kadm.NewClient(client)
	_, err := admin.AlterTopicConfigs(s.Context(), []kadm.AlterConfig{{Name: "flush.messages", Value: new("1")}}, "t")
	s.must(err) // simulates the kernel flushing one file before another
	s.must(client.BeginTransaction())
	s.must(client.ProduceSync(s.Context(), &kgo.Record{Topic: "t", Value: []byte("open")}).FirstErr())
	s.Crash(1, vfs.Lost, 1)
	s.must(s.Start(s.Context(), 1))
	s.write("later", 1)
	return admin
}

func lastStableOffset(s *scene, admin *kadm.Client) int64 {
	s.Helper()
	listed, err := admin.ListCommittedOffsets(s.Context(), "t")
	s.must(err)
	stable, _ := listed.Lookup("t", 0)
	s.must(stable.Err)
	return stable.Offset
}
