package main

import (
	"crypto/rand"
	"fmt"
	"strings"
	"time"

	"github.com/oncelog/oncelog/tools/interop/internal/driver"
)

// smallBatches is a setting with which the broker rejects a large value.
const smallBatches = "message.max.bytes=1000"

// large prepends 2,600 characters that do not compress well, and shortened removes them.
func large(value string) string {
	value = ":" + value
	for range 100 {
		value = rand.Text() + value
	}
	return value
}

func shortened(value string) string { return value[strings.IndexByte(value, ':')+1:] }

// choose returns the value for the faulty program, or that for its twin.
func choose[T any](s *scene, faulty, repaired T) T {
	if s.repaired() {
		return repaired
	}
	return faulty
}

func (s *scene) sendWithoutAcks() {
	s.startWithOutput()
	a := s.writer(false, driver.Settings{Acks: choose(s, "0", "")})
	fault := s.AddFault("drop api=Produce")
	a.send("a0")
	s.AwaitHit(fault)
	a.Release()
}

func (s *scene) ignoreResult() {
	s.startWithOutput(choose(s, []string{"--set", smallBatches}, nil)...)
	a := s.writer(true, driver.Settings{})
	a.send("a0")
	if a.stream(0, large("b0")) != nil {
		s.history.trusted = append(s.history.trusted, "b0")
	}
	a.Release()
}

// failLeader cuts the leader off just before a record arrives, and then kills it. The faulty program writes nothing afterwards.
func (s *scene) failLeader() {
	s.startCluster(3, []int32{2, 3, 1})
	a := s.writer(s.repaired(), driver.Settings{Acks: choose(s, "1", "")})
	a.send("a0")
	s.oncelog("wait", "records", output, "--count", "1")
	planned("broker 2 leads", s.awaitLeader(1, 2, 3) == 2)
	fault := s.AddFault("isolate api=Produce node=2")
	concurrently(func() { a.send("b0") }, func() {
		s.AwaitHit(fault)
		s.awaitLeader(1, 3)
		s.oncelog("cluster", "kill", "2")
	})
	a.Release()
}

func (s *scene) retry() {
	s.startWithOutput()
	a := s.writer(s.repaired(), driver.Settings{})
	fault := s.AddFault("lose-response api=Produce")
	a.send("a0")
	s.AwaitHit(fault)
	a.Release()
}

// restartProducer kills a program that waits for a response. The next one sends the record again.
func (s *scene) restartProducer() {
	s.Pool = &driver.Pool{} // only new processes: Java's default client id counts the producers of a JVM
	s.startWithOutput()
	a, fault := s.writer(true, driver.Settings{}), s.AddFault("lose-response api=Produce then=hang")
	concurrently(func() { planned("the program dies in the send", catch(func() { a.send("a0") }) != nil) }, func() {
		s.AwaitHit(fault)
		a.Signal("KILL")
	})
	a = s.writer(true, driver.Settings{})
	a.send("a0")
	a.Release()
}

func (s *scene) reuseSequence() {
	s.startWithOutput()
	a := s.writer(true, driver.Settings{})
	a.send("a0")
	fault, values := s.AddFault("lose-response api=Produce"), strings.Fields("b0 c0 d0 e0 f0 g0 h0")
	if s.repaired() {
		for _, value := range values {
			a.send(value)
		}
	} else {
		must("send", a.stream(streamPause, values...))
	}
	s.AwaitHit(fault)
	a.Release()
}

// electUncleanly leaves only a replica that has missed a record. The others return after the time for an unclean election.
func (s *scene) electUncleanly() {
	s.startCluster(5, []int32{4, 5, 3}, "--set", fmt.Sprint("unclean.leader.election.enable=", !s.repaired()))
	a := s.writer(true, driver.Settings{})
	a.send("a0")
	s.oncelog("cluster", "kill", "3")
	a.send("b0")
	a.Release()
	s.oncelog("cluster", "kill", "4")
	s.oncelog("cluster", "kill", "5")
	s.oncelog("cluster", "restart", "3")
	if s.repaired() {
		time.Sleep(12 * time.Second) // an unclean election begins after 9 s
	} else {
		s.awaitLeader(3)
	}
	s.oncelog("cluster", "restart", "4")
	s.oncelog("cluster", "restart", "5")
	s.awaitLeader(3, 4, 5)
}

// bumpEpoch turns all responses into errors, until the first of two records has timed out and the second has not.
func (s *scene) bumpEpoch() {
	const timeout, pause = 6000, 4500 // milliseconds
	s.startWithOutput()
	a := s.writer(true, driver.Settings{DeliveryMillis: choose(s, timeout, 0)})
	a.send("a0")
	fault := s.AddFault("error api=Produce at=response code=REQUEST_TIMED_OUT times=all")
	concurrently(func() {
		planned("only the faulty program times out", (a.stream(pause, "b0", "c1") == nil) == s.repaired())
	}, func() {
		time.Sleep((timeout + pause/2) * time.Millisecond)
		s.AwaitHit(fault)
		s.oncelog("fault", "remove", fault)
	})
	a.Release()
}
