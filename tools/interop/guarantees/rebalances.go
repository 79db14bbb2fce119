package main

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/oncelog/oncelog/tools/interop/internal/harness"
)

const (
	// rebalancePatience is the time after which a worker counts as one that delays a rebalance until it has its offsets.
	rebalancePatience = 12 * time.Second
	// offsetFetchRetry is above the longest pause of librdkafka between two attempts of an OffsetFetch.
	offsetFetchRetry = 2 * time.Second
)

// twoRebalancesBeforeEndTxn stops a worker whose offsets are pending. Before its EndTxn arrives, another worker gets its partition
// in one rebalance, and keeps it in the next. The input has a second, empty partition, so that each rebalance changes that
// worker's assignment.
func (s *scene) twoRebalancesBeforeEndTxn() (verdict, error) {
	s.emptyInputs, s.settings.FetchOnAssign = 1, s.workaround == fetchOnAssign
	w := s.newLogWriter()
	defer w.close()
	first := s.startPipeline(w)
	t := first.begin()
	first.healthy()
	hold := s.AddFault("hold api=EndTxn times=1 for=70s")
	concurrently(func() { first.commit(t) }, func() {
		s.AwaitHit(hold)
		first.Signal("STOP")
		owner, other := s.rebalanceTwice(sync.OnceFunc(func() {
			must("keep the offsets pending", s.checkState(first.settings.TransactionalID, "Ongoing"))
			s.EndFault(hold)
		}))
		owner.got = slices.Compact(slices.Sorted(slices.Values(owner.got))) // it has buffered the input of both assignments
		w.write("P1")
		owner.commitAfterRebalance(w.last)
		owner.close()
		other.close()
		first.Signal("CONT")
	})
	s.history.input = w.log
	return s.judge()
}

// rebalanceTwice lets two workers join one after the other. If the later one takes partition 0, the earlier one leaves. So the
// owner has got that partition twice in a row when rebalanceTwice calls release. It calls release earlier, and then again, if a
// worker delays a rebalance.
func (s *scene) rebalanceTwice(release func()) (owner, other *program) {
	request := s.AddFault("delay api=OffsetFetch at=response for=1ms")
	earlier := s.worker("b")
	stopEarlier := earlier.keepPolling()
	defer stopEarlier()
	s.AwaitHit(request)
	id := s.awaitOwner(1, func() {})

	later := s.worker("c")
	stopLater := later.keepPolling()
	defer stopLater()
	owner, other = earlier, later
	if s.awaitOwner(2, release) != id {
		owner, other = later, earlier
		time.Sleep(offsetFetchRetry)
		stopEarlier()
		earlier.close()
		s.awaitOwner(1, release)
	}
	time.Sleep(offsetFetchRetry)
	release()
	return owner, other
}

// commitAfterRebalance processes the input up to offset last. A library that rewinds may abort the first transaction after it
// has lost a partition. The program then processes what the library delivers again.
func (p *program) commitAfterRebalance(last int64) {
	p.pollTo(last)
	t := p.begin()
	p.end(t, committed)
	if t.outcome == withdrawn && p.scene.library.Has("rewinds") {
		p.got, p.processed, p.reported = nil, 0, nil
		p.pollTo(last)
		p.commitOne()
	}
	p.healthy()
}

// keepPolling polls in the background. The program must not be used until stop has returned.
func (p *program) keepPolling() (stop func()) {
	var stopped atomic.Bool
	done := make(chan error, 1)
	go func() {
		done <- harness.Catch(func() {
			for !stopped.Load() {
				p.do("poll")
			}
		})
	}()
	return sync.OnceFunc(func() {
		stopped.Store(true)
		must("poll", <-done)
	})
}

// awaitOwner waits until the group is stable with this many members, and returns the id of the one that has partition 0 of the
// input. It calls delayed if all of them have joined, but the rebalance does not end within rebalancePatience.
func (s *scene) awaitOwner(size int, delayed func()) string {
	for joined := time.Now(); ; time.Sleep(100 * time.Millisecond) {
		var state string
		var members map[string][]int32
		s.Retry("describe the group", func() (err error) {
			state, members, err = s.describeGroup()
			return err
		})
		if len(members) != size {
			joined = time.Now()
			continue
		}
		for id, assigned := range members {
			if state == "Stable" && slices.Contains(assigned, 0) {
				s.Note("the group is stable with %v, and %s has partition 0", slices.Sorted(maps.Keys(members)), id)
				return id
			}
		}
		if time.Since(joined) > rebalancePatience {
			delayed()
		}
	}
}

// describeGroup returns the state of the group, and the partitions of each member by its id.
func (s *scene) describeGroup() (state string, members map[string][]int32, err error) {
	members = map[string][]int32{}
	if s.situation.newGroups {
		described, err := s.admin.DescribeConsumerGroups(s.Ctx, s.id)
		for _, m := range described[s.id].Members {
			members[m.MemberID] = slices.Collect(maps.Keys(m.Assignment[s.settings.Input]))
		}
		return described[s.id].State, members, cmp.Or(err, described.Error())
	}
	described, err := s.admin.DescribeGroups(s.Ctx, s.id)
	for _, m := range described[s.id].Members {
		members[m.MemberID] = nil
		if assignment, ok := m.Assigned.AsConsumer(); ok && len(assignment.Topics) > 0 {
			members[m.MemberID] = assignment.Topics[0].Partitions
		}
	}
	return described[s.id].State, members, cmp.Or(err, described.Error())
}
