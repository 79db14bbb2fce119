package brokertest_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/internal/testing/readtest"
	"github.com/oncelog/oncelog/internal/testing/sweep"
	"github.com/oncelog/oncelog/log/vfs"
)

// A partition goes from one replica to three, back to one, and to another broker, so Raft starts and ends twice. During each move,
// a broker is killed. Slow syncs spread the steps of a move over time, and each case kills at another moment.
func TestOneReplicaMovesUnderWritesAndKills(t *testing.T) {
	const moments, pace = 16, 40 * time.Millisecond
	for _, moment := range sweep.Range(3, moments) {
		for _, victim := range sweep.Slice(0, []int32{1, 2}) {
			t.Run(fmt.Sprint("broker ", victim, " after ", time.Duration(moment)*pace), func(t *testing.T) {
				inScene(t, 3, []int32{1}, func(s *scene) {
					for node := range int32(3) {
						s.Faults(node + 1).SetRules(vfs.Rule{Op: vfs.OpSync, Delay: 10 * time.Millisecond})
					}
					stop := s.writeExactlyOnce()
					for _, replicas := range [][]int32{{1, 2, 3}, {1}, {2}} {
						<-time.After(time.Second)
						s.move(false, replicas...)
						<-time.After(time.Duration(moment) * pace)
						s.Crash(victim, vfs.Killed, 1)
						s.must(s.Start(s.Context(), victim))
						awaitStill(s.T, clusterClient(s.T, s.Cluster))
					}
					<-time.After(time.Second)
					want := stop()
					<-time.After(5 * time.Second) // for the last markers
					got := map[string][]string{}
					for _, r := range readtest.ToEnd(s.T, clusterClient(s.T, s.Cluster), kgo.ReadCommitted(), "t") {
						got[string(r.Key)] = append(got[string(r.Key)], string(r.Value))
					}
					for writer, values := range want {
						if len(values) < 10 || !slices.Equal(got[writer], values) {
							s.Errorf("%s has written %v, and the log has %v", writer, values, got[writer])
						}
					}
				})
			})
		}
	}
}

// writeExactlyOnce starts an idempotent producer and a transactional one, which aborts every third transaction. stop ends them,
// and returns the acknowledged or committed values, by the key of their writer.
func (s *scene) writeExactlyOnce() (stop func() map[string][]string) {
	running, cancel := context.WithCancel(s.Context())
	var writers sync.WaitGroup
	write := func(key string, written *[]string, options ...kgo.Opt) {
		client, isTransactional := clusterClient(s.T, s.Cluster, append(options, kgo.DefaultProduceTopic("t"))...), len(options) > 0
		writers.Go(func() {
			for i := 0; running.Err() == nil; i++ {
				var err error
				keeps := !isTransactional || i%3 > 0
				if isTransactional {
					err = client.BeginTransaction()
				}
				if err == nil {
					err = client.ProduceSync(s.Context(), kgo.KeyStringRecord(key, fmt.Sprint(i))).FirstErr()
				}
				if err == nil && isTransactional {
					err = client.EndTransaction(s.Context(), kgo.TransactionEndTry(keeps))
				}
				if err != nil {
					s.Errorf("%s, record %d: %v", key, i, err)
					return
				}
				if keeps {
					*written = append(*written, fmt.Sprint(i))
				}
				<-time.After(20 * time.Millisecond)
			}
		})
	}
	var idempotent, transactional []string
	write("idempotent", &idempotent)
	write("transactional", &transactional, kgo.TransactionalID("writer"))
	return func() map[string][]string {
		cancel()
		writers.Wait()
		return map[string][]string{"idempotent": idempotent, "transactional": transactional}
	}
}
