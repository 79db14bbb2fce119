package brokertest_test

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/log/vfs"
)

var threeReplicas = []int32{1, 2, 3}

func TestFollowersServeFetch11AlsoWithoutRacks(t *testing.T) {
	t.Parallel()
	inScene(t, 3, threeReplicas, func(s *scene) {
		s.write("first", 1)
		for _, version := range []int16{11, 12, 13, 0} {
			s.wantFetch(2, fetchCall{version: version}, "[0=first]")
		}
		s.wantFetch(2, fetchCall{version: 10}, "NOT_LEADER_FOR_PARTITION")
		s.wantFetch(1, fetchCall{rack: "b"}, "[0=first]")
	})
}

func TestLeaderRedirectsToTheReplicaInTheRack(t *testing.T) {
	inRacks(t, threeReplicas, func(s rackScene) {
		began := time.Now()
		for call, want := range map[fetchCall]string{
			{rack: "b"}:                               "[], go to 2",
			{rack: "c", version: 11}:                  "[], go to 3",
			{rack: "b", committed: true}:              "[], go to 2",
			{rack: "b", offset: 1, wait: time.Minute}: "[], go to 2",
			{rack: "a"}:                               "[0=first]", // the leader's rack
			{rack: "d"}:                               "[0=first]", // its broker has no replica
			{rack: "unknown"}:                         "[0=first]",
			{rack: ""}:                                "[0=first]",
			{rack: "b", version: 10}:                  "[0=first]",
			{rack: "b", offset: 2}:                    "OFFSET_OUT_OF_RANGE",
		} {
			s.wantFetch(1, call, want)
		}
		if took := time.Since(began); took > 100*time.Millisecond {
			s.Errorf("the responses took %v of virtual time, want no wait", took)
		}
		s.wantFetch(3, fetchCall{rack: "b"}, "[0=first]") // a follower does not redirect by rack
		s.wantFetch(4, fetchCall{rack: "b", version: 11}, backToLeader)
	})
}

func TestRedirectIsNotLeftOutOfAFetchSession(t *testing.T) {
	inRacks(t, threeReplicas, func(s rackScene) {
		leader, call := s.connect(1, 0), fetchCall{offset: 1}
		var session int32
		for epoch, step := range [][2]string{{"", "[]"}, {"", "left out"}, {"b", "[], go to 2"}, {"b", "[], go to 2"}} {
			req := s.fetchRequest(call)
			req.SessionID = session
			req.SessionEpoch = int32(epoch)
			req.Rack = step[0]
			if epoch > 0 {
				req.Topics = nil
			}
			resp, err := req.RequestWith(s.Context(), leader)
			s.must(err)
			session = resp.SessionID
			if got := describeFetch(resp, call); got != step[1] {
				s.Errorf("request %d of the session, with rack %q: %s, want %s", epoch, step[0], got, step[1])
			}
		}
	})
}

func TestUnknownSelectorIsLoggedAndIgnored(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var logged journal
		s := &scene{T: t, Cluster: brokertest.StartCluster(t, 3, brokertest.Options{
			Racks: []string{"a", "b", "c"}, Properties: map[string]string{"replica.selector.class": "com.example.Nearest"},
			Logger: slog.New(slog.NewTextHandler(&logged, nil)),
		})}
		s.id = s.create(1, "t", 1, 2, 3)
		time.Sleep(time.Second)
		s.wantFetch(1, fetchCall{rack: "b"}, "[]")
		text := logged.take()
		if !strings.Contains(text, "replica.selector.class is not supported") || !strings.Contains(text, "example.Nearest") {
			t.Errorf("the log does not name the selector:\n%s", text)
		}
	})
}

// A follower does not serve consumers a record that only two of five replicas have. It serves the record once it is committed.
func TestFollowerServesNothingAboveItsHighWatermark(t *testing.T) {
	inRacks(t, []int32{1, 2, 3, 4, 5}, func(s rackScene) {
		for _, node := range []int32{3, 4, 5} {
			s.Faults(node).SetRules(vfs.Rule{Op: vfs.OpWrite, Pattern: "*.log", Delay: time.Hour})
		}
		if err := s.produce(1, "uncommitted"); err == nil {
			s.Fatal("two of five replicas have committed a record")
		}
		s.wantFetch(2, fetchCall{rack: "b"}, "[0=first]")
		s.wantFetch(2, fetchCall{rack: "b", committed: true}, "[0=first]")
		s.wantFetch(2, fetchCall{rack: "b", offset: 1, wait: time.Second}, "[]")
		s.wantFetch(2, fetchCall{rack: "b", offset: 2, wait: time.Second}, "[]") // its log end
		waiting := s.startFetch(2, fetchCall{rack: "b", offset: 1, wait: time.Minute})
		for _, node := range []int32{3, 4, 5} {
			s.Faults(node).SetRules()
		}
		if got := waiting(); got != "[1=uncommitted]" {
			s.Errorf("once the record is committed, the long poll gets %s", got)
		}
	})
}

func TestFollowerHidesOpenAndAbortedTransactions(t *testing.T) {
	inRacks(t, threeReplicas, func(s rackScene) {
		producer := clusterClient(s.T, s.Cluster, kgo.TransactionalID("x"))
		s.transact(producer, "aborted", kgo.TryAbort)
		s.transact(producer, "committed", kgo.TryCommit)
		s.must(producer.BeginTransaction())
		s.must(producer.ProduceSync(s.Context(), &kgo.Record{Topic: "t", Value: []byte("open")}).FirstErr())
		s.wantFetch(2, fetchCall{committed: true}, "[0=first 3=committed]")
		s.wantFetch(2, fetchCall{}, "[0=first 1=aborted 3=committed 5=open]")
	})
}

func TestFollowerNeverJudgesAnOffset(t *testing.T) {
	inRacks(t, threeReplicas, func(s rackScene) {
		s.write("second", 1)
		s.deleteRecords(clusterClient(s.T, s.Cluster), 1)
		time.Sleep(3 * time.Second)
		for call, leaders := range map[fetchCall]string{
			{rack: "b", offset: 0}:                "OFFSET_OUT_OF_RANGE",
			{rack: "b", offset: 3}:                "OFFSET_OUT_OF_RANGE",
			{rack: "b", offset: 3, lastEpoch: 2}:  "diverging",
			{rack: "b", offset: 2, lastEpoch: 99}: "OFFSET_OUT_OF_RANGE",
		} {
			s.wantFetch(2, call, backToLeader)
			s.wantFetch(1, call, leaders)
		}
		s.wantFetch(2, fetchCall{rack: "b", offset: 1, lastEpoch: 2}, "[1=second]")
	})
}

// Consumers that read from followers get new records and committed transactions within 100 ms. Without a request from
// the leader, an idle follower would learn of a commit only after one or two seconds.
func TestCommitsAndMarkersReachAFollowerWithReadersAtOnce(t *testing.T) {
	inRacks(t, threeReplicas, func(s rackScene) {
		producer := clusterClient(s.T, s.Cluster, kgo.TransactionalID("x"))
		near := s.startConsumer("b")
		far := s.startConsumer("c")
		want := []string{"first"}
		s.Network.Slow(brokertest.HostName(1), brokertest.HostName(3), 20*time.Millisecond) // it gets each record after its commit
		for i, pause := range []time.Duration{time.Second, 0, 0, 700 * time.Millisecond, 4 * time.Second, time.Minute} {
			time.Sleep(pause)
			want = append(want, fmt.Sprint("plain ", i))
			s.write(want[len(want)-1], 1)
			s.wantRead(near, time.Millisecond, want...)
			want = append(want, fmt.Sprint("transactional ", i))
			s.transact(producer, want[len(want)-1], kgo.TryCommit)
			s.wantRead(near, 100*time.Millisecond, want...)
			s.wantRead(far, 100*time.Millisecond, want...)
		}
		got := s.readerEvents()
		slices.Sort(got)
		if want := []string{"1 redirected 2", "1 redirected 3", "2 follower 2", "3 follower 3"}; !slices.Equal(got, want) {
			s.Errorf("events %q, want %q", got, want)
		}
	})
}

// followerFaults each make broker 2 unable to serve consumers, and return a function that ends the fault.
var followerFaults = map[string]func(s rackScene) (end func()){
	"cut off": func(s rackScene) func() {
		s.link(s.Network.Cut, 2)
		return s.Network.HealAll
	},
	"hears no leader": func(s rackScene) func() {
		s.Network.Cut(brokertest.HostName(1), brokertest.HostName(2))
		return s.Network.HealAll
	},
	"is not heard": func(s rackScene) func() {
		s.Network.Cut(brokertest.HostName(2), brokertest.HostName(1))
		return s.Network.HealAll
	},
	"far behind": func(s rackScene) func() {
		s.Faults(2).SetRules(vfs.Rule{Op: vfs.OpWrite, Pattern: "*.log", Delay: time.Hour})
		return func() { s.Faults(2).SetRules() }
	},
	"disk refuses writes": func(s rackScene) func() {
		s.Faults(2).SetRules(vfs.Rule{Op: vfs.OpWrite, Error: syscall.EIO})
		return func() { s.Faults(2).SetRules() }
	},
	"disk refuses reads": func(s rackScene) func() {
		s.Faults(2).SetRules(vfs.Rule{Op: vfs.OpRead, Pattern: "*.log", Error: syscall.EIO})
		return func() { s.Faults(2).SetRules() }
	},
	"removed": func(s rackScene) func() {
		s.move(true, 1, 3, 4)
		return func() { s.move(true, 1, 2, 3) }
	},
}

func TestUselessFollowerSendsItsConsumersToTheLeader(t *testing.T) {
	for name, fault := range followerFaults {
		t.Run(name, func(t *testing.T) {
			inRacks(t, threeReplicas, func(s rackScene) {
				consumer := s.startConsumer("b")
				waiting := s.startFetch(2, fetchCall{rack: "b", offset: 1, wait: time.Minute})
				if got := s.readerEvents(); len(got) != 3 {
					s.Errorf("events %q, want both readers, also the one that still waits", got)
				}
				end, began := fault(s), time.Now()
				s.write("second", 1)
				got := waiting()
				if got == "[1=second]" { // a follower that still hears its leader may learn of one more commit
					got = s.fetch(2, fetchCall{rack: "b", offset: 2, wait: time.Minute})
				}
				if took := time.Since(began); !strings.HasSuffix(got, ", go to 1") || took > 4*time.Second {
					s.Errorf("a long poll gets %s after %v, want to be sent to the leader within 4 s", got, took)
				}
				s.wantRead(consumer, 3*time.Second, "first", "second")
				for range 10 { // the follower holds offset 0, and is in sync for 30 s
					s.wantFetch(1, fetchCall{rack: "b"}, "[0=first 1=second]")
					time.Sleep(time.Second)
				}
				end()
				time.Sleep(time.Minute)
				s.write("third", 1)
				s.wantRead(consumer, time.Millisecond, "first", "second", "third")
				if s.lastReading() != "2 follower 2" {
					s.Errorf("the consumer has not returned to its follower: %q", s.readerEvents())
				}
			})
		})
	}
}

// A follower that still hears its old leader, after the other three replicas have elected a new one, ends a consumer's
// long poll with NOT_LEADER_OR_FOLLOWER within 5 s.
func TestFollowerOfADeposedLeaderStopsServing(t *testing.T) {
	inRacks(t, []int32{1, 2, 3, 4, 5}, func(s rackScene) {
		consumer := s.startConsumer("b")
		waiting := s.startFetch(2, fetchCall{offset: 1, wait: time.Minute})
		for _, minority := range []int32{1, 2} {
			for _, other := range []int32{3, 4, 5, 6} {
				s.Network.Cut(brokertest.HostName(minority), brokertest.HostName(other))
				s.Network.Cut(brokertest.HostName(other), brokertest.HostName(minority))
			}
		}
		began := time.Now()
		s.write("second", 3, 4, 5)
		if got, took := waiting(), time.Since(began); got != "NOT_LEADER_FOR_PARTITION" || took > 5*time.Second {
			s.Errorf("a long poll gets %s after %v, want NOT_LEADER_OR_FOLLOWER within 5 s", got, took)
		}
		s.wantFetch(1, fetchCall{rack: "b"}, "[0=first]")
		s.Network.HealAll()
		s.wantRead(consumer, 30*time.Second, "first", "second")
	})
}

// After a power failure, a follower sends consumers back to the leader, and serves them only once it has caught up. It
// accepts no records until both other replicas have reported their terms.
func TestForgetfulFollowerServesOnlyOnceItHasCaughtUp(t *testing.T) {
	inRacks(t, threeReplicas, func(s rackScene) {
		s.Crash(2, vfs.Lost, 1)
		s.Network.Cut(brokertest.HostName(2), brokertest.HostName(3))
		s.must(s.Start(s.Context(), 2))
		for range 5 {
			s.wantFetch(2, fetchCall{rack: "b"}, backToLeader)
			s.wantFetch(1, fetchCall{rack: "b"}, "[0=first]")
			time.Sleep(time.Second)
		}
		s.Network.HealAll()
		time.Sleep(15 * time.Second)
		s.wantFetch(1, fetchCall{rack: "b"}, "[], go to 2")
		s.wantFetch(2, fetchCall{rack: "b"}, "[0=first]")
	})
}

func TestConsumerInARackOutlivesEachBroker(t *testing.T) {
	inRacks(t, threeReplicas, func(s rackScene) {
		consumer, want := s.startConsumer("b"), []string{"first"}
		producer := clusterClient(s.T, s.Cluster, kgo.TransactionalID("x"))
		for _, node := range []int32{2, 1, 3, 2} {
			time.Sleep(5 * time.Second)
			s.must(s.Kill(node))
			want = append(want, fmt.Sprint("without ", node))
			s.transact(producer, "aborted", kgo.TryAbort)
			s.transact(producer, want[len(want)-1], kgo.TryCommit)
			s.wantRead(consumer, 15*time.Second, want...)
			s.must(s.Start(s.Context(), node))
		}
	})
}

// Right after DeleteRecords, an idle follower sends a consumer that asks for a deleted offset back to the leader, and
// serves the remaining record. That is not trivial: an idle follower learns of a commit late, and a new log start does
// not move the high watermark.
func TestFollowerServesNoDeletedRecordUnderANewLease(t *testing.T) {
	inRacks(t, threeReplicas, func(s rackScene) {
		s.write("second", 1)
		time.Sleep(5 * time.Second)
		s.deleteRecords(clusterClient(s.T, s.Cluster), 1)
		s.wantFetch(2, fetchCall{rack: "b", offset: 0}, backToLeader)
		s.wantFetch(2, fetchCall{rack: "b", offset: 1}, "[1=second]")
	})
}
