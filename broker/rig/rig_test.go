package rig

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/internal/inject"
)

// When a fault rule kills a partition's leader immediately, at a Produce request or at its response, another broker
// takes over and producing continues. The killed broker restarts when the rule is removed, and then has all records.
func TestKillAndComeBack(t *testing.T) {
	for _, line := range []string{"kill topic=orders", "kill api=Produce topic=orders", "kill api=Produce topic=orders at=response"} {
		t.Run(line, func(t *testing.T) {
			standing(t, 3, func(s *stand) {
				client := s.client()
				s.produce(client, "a")
				before := s.leader()
				id := s.add(line)
				if !strings.Contains(line, "api=") {
					s.hit(id)
				}
				s.produce(client, "b")
				s.hit(id)
				if s.rig.Broker(before) != nil {
					s.Fatalf("broker %d lives: %+v", before, s.faults.Hits(id))
				}
				s.produce(client, "c")
				if now := s.leader(); now == before || now < 0 {
					s.Errorf("the leader is %d, as before", now)
				}
				s.heal(id)
				time.Sleep(10 * time.Second)
				if s.rig.Broker(before) == nil {
					s.Fatalf("broker %d is dead still", before)
				}
				s.produce(client, "d")
				if got := s.read(4); got != "a b c d" {
					s.Errorf("stored %s, want a b c d", got)
				}
				time.Sleep(time.Second)
				replica, exists := s.rig.Broker(before).Replica("orders", 0)
				if !exists {
					s.Fatalf("broker %d has no replica", before)
				}
				if _, _, end := replica.Ends(); end != 4 {
					s.Errorf("the log of broker %d ends at %d, want 4", before, end)
				}
			})
		})
	}
}

func TestOneBrokerComesBackByItself(t *testing.T) {
	standing(t, 1, func(s *stand) {
		client := s.client()
		s.produce(client, "a")
		s.do("kill for=5s")
		if took := s.produce(client, "b"); took < 5*time.Second {
			s.Errorf("a dead broker took a record after %v", took)
		}
		if got := s.read(2); got != "a b" {
			s.Errorf("stored %s, want a b", got)
		}
	})
}

// A Produce to a broker that is paused for 5 s completes when the pause ends. After a pause rule is removed, the broker
// responds promptly again.
func TestPause(t *testing.T) {
	standing(t, 1, func(s *stand) {
		client := s.client()
		s.produce(client, "a")
		s.do("pause for=5s")
		if took := s.produce(client, "b"); took < 5*time.Second || took > 6*time.Second {
			s.Errorf("a paused broker answered after %v, want 5 s", took)
		}
		s.heal(s.do("pause"))
		if took := s.produce(client, "c"); took > time.Second {
			s.Errorf("after it went on a record took %v", took)
		}
	})
}

// A leader that is partitioned from the others is replaced, and its clients find the new one.
func TestIsolate(t *testing.T) {
	standing(t, 3, func(s *stand) {
		client := s.client()
		s.produce(client, "a")
		before := s.leader()
		id := s.do(fmt.Sprintf("isolate node=%d", before))
		s.produce(client, "b")
		for _, other := range []int32{1, 2, 3} {
			if other == before {
				continue
			}
			if now := s.rig.Broker(other).Leader(s.Context(), "orders", 0); now == before || now < 0 {
				s.Errorf("broker %d follows %d", other, now)
			}
		}
		s.heal(id)
		time.Sleep(10 * time.Second)
		if err := s.rig.Broker(before).EnsureTopic(s.Context(), "more", 1); err != nil {
			s.Errorf("broker %d is not back: %v", before, err)
		}
	})
}

// Slow links from a leader to its followers delay a Produce, and cut links get the leader replaced. Heal restores all
// links, and no record is lost.
func TestLinks(t *testing.T) {
	standing(t, 3, func(s *stand) {
		client := s.client()
		s.produce(client, "a")
		before := s.leader()
		each := func(do func(from, to int32) error) {
			s.Helper()
			for _, other := range s.rig.Nodes() {
				if other == before {
					continue
				}
				if err := do(before, other); err != nil {
					s.Fatal(err)
				}
			}
		}
		each(func(from, to int32) error { return s.rig.Slow(from, to, 300*time.Millisecond) })
		if took := s.produce(client, "b"); took < 300*time.Millisecond {
			s.Errorf("with slow links a record took %v", took)
		}
		each(s.rig.Cut)
		if got := strings.Join(s.rig.Links(), ", "); strings.Count(got, fmt.Sprintf("%d->", before)) != 2 || strings.Count(got, " cut") != 2 {
			s.Errorf("the links are %s, want those from broker %d cut", got, before)
		}
		s.produce(client, "c")
		each(func(_, other int32) error {
			if now := s.rig.Broker(other).Leader(s.Context(), "orders", 0); now == before || now < 0 {
				s.Errorf("broker %d follows %d, which it cannot hear", other, now)
			}
			return nil
		})
		if err := s.rig.Heal(); err != nil || len(s.rig.Links()) > 0 {
			s.Errorf("after heal: %v, %v", s.rig.Links(), err)
		}
		if got := s.read(3); got != "a b c" {
			s.Errorf("stored %s", got)
		}
		if err := s.rig.Cut(1, 1); err == nil {
			s.Error("a broker has a link to itself")
		}
	})
}

// The schema registry works through the broker that Healthy returns, so a fault of one broker must not reach it.
func TestHealthyAvoidsEachFault(t *testing.T) {
	for _, act := range []string{"kill", "pause", "isolate", "slow-disk by=10s", "fail-disk"} {
		standing(t, 3, func(s *stand) {
			faulty := s.rig.Healthy().NodeID()
			id := s.do(fmt.Sprintf("%s node=%d", act, faulty))
			if s.rig.Healthy().NodeID() == faulty {
				s.Errorf("%s: broker %d counts as healthy", act, faulty)
			}
			s.heal(id)
		})
	}
}

func TestDisks(t *testing.T) {
	standing(t, 1, func(s *stand) {
		client := s.client()
		s.produce(client, "a")
		id := s.do("slow-disk by=300ms")
		if took := s.produce(client, "b"); took < 300*time.Millisecond {
			s.Errorf("with a slow disk a record took %v", took)
		}
		s.heal(id)
		if took := s.produce(client, "c"); took > 100*time.Millisecond {
			s.Errorf("with the disk as before a record took %v", took)
		}
		for _, as := range []string{"full", "broken"} {
			s.do("fail-disk for=20s as=" + as)
			if took := s.produce(client, "d"); took < 20*time.Second {
				s.Errorf("a disk that is %s took a record after %v", as, took)
			}
		}
	})
}

// begin begins a transaction on client and produces one record in it, leaving it open.
func (s *stand) begin(client *kgo.Client) {
	s.Helper()
	if err := client.BeginTransaction(); err != nil {
		s.Fatal(err)
	}
	s.produce(client, "a")
}

func (s *stand) state(txid string) string {
	s.Helper()
	all, err := kadm.NewClient(s.client()).DescribeTransactions(s.Context(), txid)
	if err != nil {
		s.Fatal(err)
	}
	return all[txid].State
}

func TestExpiry(t *testing.T) {
	for _, line := range []string{"expire txid=pay", "clock by=1m", "clock by=1m node=1"} {
		t.Run(line, func(t *testing.T) {
			standing(t, 1, func(s *stand) {
				client := s.client(kgo.TransactionalID("pay"), kgo.TransactionTimeout(time.Minute))
				s.begin(client)
				began := time.Now()
				s.do(line)
				synctest.Wait()
				if err := client.EndTransaction(s.Context(), kgo.TryCommit); err == nil {
					s.Error("a transaction was committed that had expired")
				}
				if state := s.state("pay"); state != "CompleteAbort" || time.Since(began) > 5*time.Second {
					s.Errorf("%s after %v", state, time.Since(began))
				}
			})
		})
	}
}

func TestHolds(t *testing.T) {
	for line, visible := range map[string]bool{
		"hold-coordinator txid=pay":   true, // the marker is there
		"hold-coordinator api=EndTxn": true,
		"hold-markers topic=orders":   false,
		"hold-markers api=EndTxn":     false,
		"hold-markers txid=other":     true,
	} {
		t.Run(line, func(t *testing.T) {
			standing(t, 1, func(s *stand) {
				client := s.client(kgo.TransactionalID("pay"))
				s.begin(client)
				id := s.add(line)
				if !strings.Contains(line, "api=") {
					s.hit(id)
				}
				if err := client.EndTransaction(s.Context(), kgo.TryCommit); err != nil {
					s.Fatal(err)
				}
				time.Sleep(time.Minute)
				want := "PrepareCommit"
				if strings.Contains(line, "other") {
					want = "CompleteCommit"
				}
				if state := s.state("pay"); state != want {
					s.Errorf("%s, want %s", state, want)
				}
				reader := s.client(kgo.ConsumeTopics("orders"), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
				ctx, cancel := context.WithTimeout(s.Context(), time.Minute)
				defer cancel()
				if got := len(reader.PollFetches(ctx).Records()) > 0; got != visible {
					s.Errorf("the record is visible: %v, want %v", got, visible)
				}
				s.heal(id)
				if state := s.state("pay"); state != "CompleteCommit" {
					s.Errorf("%s when the rule has gone", state)
				}
			})
		})
	}
}

func TestWhatCannotBeDone(t *testing.T) {
	standing(t, 1, func(s *stand) {
		for _, line := range []string{"kill node=7", "isolate"} { // there is no such broker, and no other one
			rule, err := fault.Parse(line)
			if err != nil {
				s.Fatal(err)
			}
			if err := s.rig.Check(rule); err == nil {
				s.Errorf("%s is possible", line)
			}
		}
		s.begin(s.client(kgo.TransactionalID("pay"))) // which creates a coordinator
		if _, err := inject.Expire(s.Context(), s.rig.Brokers(), "nobody"); !errors.Is(err, kerr.TransactionalIDNotFound) {
			s.Errorf("expire of nobody: %v", err)
		}
		id := s.do("kill")
		if err := s.rig.all()[0].kill(); err == nil {
			s.Error("a dead broker was killed")
		}
		s.heal(id)
	})
}

// After a leader is killed, paused or isolated, or its disk is slow, failing or full, producing continues and no record
// is lost. When the fault ends, the broker rejoins the ISR by itself.
func TestALeaderIsReplacedAndHeals(t *testing.T) {
	for _, act := range []string{"kill", "pause", "isolate", "slow-disk by=3s", "fail-disk", "fail-disk as=full"} {
		t.Run(act, func(t *testing.T) {
			standing(t, 3, func(s *stand) {
				client := s.client(kgo.ProduceRequestTimeout(5*time.Second), kgo.RequestTimeoutOverhead(time.Second))
				s.produce(client, "a")
				id := s.do(act + " topic=orders")
				s.produce(client, "b")
				s.heal(id)
				s.produce(client, "c")
				admin, inSync := kadm.NewClient(client), 0
				for range 240 {
					topics, err := admin.ListTopics(s.Context(), "orders")
					if err != nil {
						s.Fatal(err)
					}
					if inSync = len(topics["orders"].Partitions[0].ISR); inSync == 3 {
						break
					}
					time.Sleep(500 * time.Millisecond)
				}
				if inSync != 3 {
					s.Errorf("%d replicas are in sync two minutes after it was over", inSync)
				}
				if got := s.read(3); got != "a b c" {
					s.Errorf("stored %s", got)
				}
			})
		})
	}
}

// A broker that is paused, isolated and on a disk with an hour's delay can still be killed promptly, and serves again
// when all these faults have ended, in another order than they began.
func TestFaultsOnTopOfEachOther(t *testing.T) {
	standing(t, 3, func(s *stand) {
		client := s.client()
		s.produce(client, "a")
		leader, began := s.leader(), time.Now()
		var ids []string
		for _, act := range []string{"slow-disk by=1h", "pause", "isolate", "pause", "kill"} {
			ids = append(ids, s.do(fmt.Sprintf("%s node=%d", act, leader)))
		}
		if took := time.Since(began); took > 10*time.Second {
			s.Errorf("it took %v to die", took)
		}
		if state := s.rig.State(leader); state != "down" {
			s.Errorf("it is %q", state)
		}
		s.produce(client, "b")
		for _, i := range []int{4, 1, 0, 2, 3} {
			s.heal(ids[i])
			time.Sleep(time.Second)
		}
		time.Sleep(10 * time.Second)
		if state := s.rig.State(leader); state != "" {
			s.Errorf("it is %q when all is over", state)
		}
		s.do(fmt.Sprintf("kill node=%d", leader%3+1)) // so that the recovered broker is needed
		s.produce(client, "c")
		if got := s.read(3); got != "a b c" {
			s.Errorf("stored %s", got)
		}
	})
}

// A killed broker cannot start on a failing disk. It starts once that fault has ended.
func TestAKilledBrokerWaitsForItsDisk(t *testing.T) {
	standing(t, 1, func(s *stand) {
		broken := s.do("fail-disk")
		s.do("kill for=1s")
		time.Sleep(time.Minute)
		if state := s.rig.State(1); state != "down" {
			s.Errorf("on a disk that fails it is %q", state)
		}
		s.heal(broken)
		s.produce(s.client(), "a")
	})
}
