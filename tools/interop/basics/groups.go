package main

import (
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/oncelog/oncelog/tools/interop/internal/driver"
	"github.com/oncelog/oncelog/tools/interop/internal/harness"
)

// balance polls until both members have three partitions. They poll concurrently, because kafka-python misses the end of a join
// between two polls.
func balance(first, second *program) {
	var ready [2]atomic.Bool
	poll := func(member *program, own *atomic.Bool) {
		for !ready[0].Load() || !ready[1].Load() {
			member.do("poll")
			own.Store(member.expect(3, "assigned") == nil)
		}
	}
	harness.Concurrently(func() { poll(first, &ready[0]) }, func() { poll(second, &ready[1]) })
}

// group has two members share six partitions and commit. One leaves, and a third resumes from the committed offsets.
func (s *scene) group() {
	l := s.createTopic("", 6)
	older := s.start(driver.Settings{Input: l.topic, Safest: true}).join()
	for range 2 {
		newer := s.start(driver.Settings{Input: l.topic, Safest: true}).join()
		balance(older, newer)
		written := s.fill(l, 300)
		must("read a half each", sameRecords(append(receive(150, older), receive(150, newer)...), written))
		older.do("commit")
		newer.do("commit")
		must("commit", s.allCommitted(l))
		older.Release()
		older = newer
	}
	older.Release()
}

// handOver replaces a member while both have unread records. They commit in the rebalance listener, so no record arrives twice.
func (s *scene) handOver() {
	l := s.createTopic("", 6)
	settings := driver.Settings{Input: l.topic, OneByOne: true, Commits: "revoke"}
	first, second := s.start(settings).join(), s.start(settings).join()
	balance(first, second)
	s.fill(l, 60)
	got := receive(20, first, second)
	second.do("close-consumer")
	balance(first, second.join())
	s.fill(l, 60)
	got = append(got, receive(len(l.records)-len(got), first, second)...)
	must("read", sameInAnyOrder(got, l.records))
	first.Release()
	second.Release()
	must("commit", s.allCommitted(l))
}

// pattern requires that a subscription with a regular expression reads the two topics that match, and not the third.
func (s *scene) pattern() {
	want := slices.Concat(s.fill(s.createTopic("-in-a", 1), 10), s.fill(s.createTopic("-in-b", 1), 10))
	s.fill(s.createTopic("-out", 1), 10)
	member := s.start(driver.Settings{Input: "^" + s.id + "-in-.*", Safest: true}).join()
	must("read", sameInAnyOrder(receive(len(want), member), want))
	must("the assignment", member.expect(2, "assigned"))
	member.Release()
}

// startSharing returns a new topic, and a member of a share group that reads it from its start.
func (s *scene) startSharing(explicit bool) (*log, *program) {
	l := s.createTopic("", 2)
	s.main.do("configure-group", s.id, "share.auto.offset.reset", "earliest")
	return l, s.start(driver.Settings{Input: l.topic, ExplicitAcks: explicit}).openConsumer("share", s.id)
}

// delivery returns the records with this delivery count.
func delivery(count int, records ...harness.Record) (counted []harness.Record) {
	for _, r := range records {
		r.Deliveries = count
		counted = append(counted, r)
	}
	return counted
}

// shareImplicitly requires that committed records are done, and that the next member gets those that one has held when it closed.
func (s *scene) shareImplicitly() {
	l, member := s.startSharing(false)
	written := s.fill(l, 100)
	must("the first member", sameInAnyOrder(receive(len(written), member), delivery(1, written...)))
	member.do("commit")
	written = s.fill(l, 100)
	for len(member.got) == 0 {
		member.do("poll")
	}
	held := member.take()
	member.do("close-consumer")
	got := receive(len(written), member.openConsumer("share", s.id))
	must("the second member", sameInAnyOrder(delivery(0, got...), written)) // the first may have fetched more than it has polled
	for _, r := range delivery(2, held...) {
		if !slices.Contains(got, r) {
			must("the second member", fmt.Errorf("%+v is missing", r))
		}
	}
	member.Release()
}

// acknowledgement releases one record in ten twice, rejects another, and accepts the rest.
func acknowledgement(r harness.Record) string {
	switch {
	case r.Offset%10 == 0 && r.Deliveries < 3:
		return "RELEASE"
	case r.Offset%10 == 1:
		return "REJECT"
	}
	return "ACCEPT"
}

// shareExplicitly requires that released records arrive again, and that accepted and rejected ones do not.
func (s *scene) shareExplicitly() {
	l, member := s.startSharing(true)
	want := delivery(1, s.fill(l, 100)...)
	for i := 0; i < len(want); i++ {
		if acknowledgement(want[i]) == "RELEASE" {
			want = append(want, delivery(want[i].Deliveries+1, want[i])...)
		}
	}
	for len(member.got) < len(want) {
		words := []any{"acknowledge"}
		for _, r := range member.do("poll").Got {
			words = append(words, acknowledgement(r))
		}
		member.do(words...)
		member.do("commit")
	}
	member.do("close-consumer")
	member.openConsumer("share", s.id)
	for range 10 {
		member.do("poll")
	}
	must("the deliveries", sameInAnyOrder(member.got, want))
	member.Release()
}
