package brokertest_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/protocol/record"
)

// growTo adds brokers until there are n, moves the partition to all of them, and writes a record.
func (s *scene) growTo(n int32) {
	var all []int32
	for node := int32(1); node <= n; node++ {
		if int(node) > len(s.Servers) {
			s.Add(s.T)
		}
		all = append(all, node)
	}
	synctest.Sleep(5 * time.Second) // the controller adds the voters
	s.move(true, all...)
	s.write("of the first cluster", all...)
	synctest.Sleep(time.Second)
}

// startWithin starts brokers together, and fails unless all are ready within limit.
func (s *scene) startWithin(limit time.Duration, nodes ...int32) {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.Context(), limit)
	defer cancel()
	var starts sync.WaitGroup
	for _, node := range nodes {
		starts.Go(func() {
			if err := s.Start(ctx, node); err != nil {
				s.Error(err)
			}
		})
	}
	starts.Wait()
	if s.Failed() {
		s.FailNow()
	}
}

// copyMetadata carries out the first three steps of "If the metadata is lost" in docs/guides/operating.md.
func (s *scene) copyMetadata(source int32, targets ...int32) {
	for i, server := range s.Servers {
		if server != nil {
			s.must(s.Stop(int32(i + 1)))
		}
	}
	files, err := s.Faults(source).ReadDir(metadataDir)
	s.must(err)
	for _, target := range targets {
		s.Wipe(target)
		s.must(s.Faults(target).MkdirAll(metadataDir, 0o700))
		for _, file := range files {
			s.copyFile(source, target, metadataDir+"/"+file.Name())
		}
		s.copyFile(source, target, "data/raft.slots")
	}
}

// All founders lose their disks, and start while the other brokers are down. Nothing can keep them from founding a second cluster.
func TestTheStepsForLostMetadataGiveUpASecondCluster(t *testing.T) {
	for _, c := range []struct {
		founders, later []int32
	}{
		{[]int32{1}, []int32{2, 3}},
		{[]int32{1}, []int32{2}},
		{[]int32{1, 2}, []int32{3}},
		{[]int32{1, 2, 3}, []int32{4}},
	} {
		t.Run(fmt.Sprint(c.founders, c.later), func(t *testing.T) {
			inScene(t, len(c.founders), []int32{1}, func(s *scene) {
				brokers := c.later[len(c.later)-1]
				s.growTo(brokers)
				for _, node := range c.later {
					s.must(s.Stop(node))
				}
				for _, node := range c.founders {
					s.replaceDisk(node)
				}
				s.startWithin(10*time.Second, c.founders...)
				s.create(1, "second", 1)

				s.copyMetadata(c.later[0], c.founders...)
				s.judge()
				s.wantView(fmt.Sprint(brokers, " brokers, topics [t]"), 1, brokers)
				s.write("after the steps", append(c.founders, c.later...)...)
			})
		})
	}
}

// All founders lose their disks while a later broker is running. They join it, and need the steps only if it is no voter.
func TestEmptyFoundersJoinALaterBrokerWithTheData(t *testing.T) {
	for _, c := range []struct {
		founders   []int32
		needsSteps bool
	}{
		{[]int32{1}, true},
		{[]int32{1, 2}, false},
		{[]int32{1, 2, 3}, true},
	} {
		t.Run(fmt.Sprint(c.founders), func(t *testing.T) {
			log := new(journal)
			inSceneOf(t, brokertest.Options{Logger: log.logger()}, len(c.founders), []int32{1}, func(s *scene) {
				later := int32(len(c.founders) + 1)
				s.growTo(later)
				for _, node := range c.founders {
					s.replaceDisk(node)
				}
				synctest.Sleep(time.Minute)
				if c.needsSteps {
					s.wantNoStart(c.founders...)
					if lines := log.take(); !strings.Contains(lines, "operating.md#if-the-metadata-is-lost") {
						s.Errorf("the log does not name the steps:\n%s", lines)
					}
					s.copyMetadata(later, c.founders...)
				} else {
					s.startWithin(5*time.Second, c.founders...)
				}
				s.judge()
				s.wantView(fmt.Sprint(later, " brokers, topics [t]"), 1, later)
			})
		})
	}
}

// The configuration of an empty broker names brokers that were replaced: some of its voters, or all its bootstrap servers.
func TestADiskIsReplacedAfterFoundersWere(t *testing.T) {
	for _, c := range []struct {
		name           string
		removed, wiped []int32
		isLate         bool // no other broker reaches the empty ones in their first 20 s
	}{
		{"one founder", []int32{1}, []int32{3}, false},
		{"two founders", []int32{1, 2}, []int32{3}, false},
		{"two founders, and a late caller", []int32{1, 2}, []int32{3}, true},
		{"all bootstrap servers", []int32{1, 2, 3}, []int32{4}, false},
		{"two founders, and two disks", []int32{1, 2}, []int32{3, 4}, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			inScene(t, 3, []int32{1, 2, 3}, func(s *scene) {
				s.write("of the founders", 1, 2, 3)
				members := []int32{1, 2, 3}
				for range c.removed {
					members = append(members[1:], s.Add(s.T))
				}
				s.move(true, members...)
				for _, node := range c.removed {
					s.must(s.Remove(s.Context(), node))
				}
				synctest.Sleep(5 * time.Second)
				limit := 5 * time.Second
				for _, node := range c.wiped {
					s.replaceDisk(node)
					if c.isLate {
						s.link(s.Network.Cut, node)
						time.AfterFunc(20*time.Second, s.Network.HealAll)
						limit += 20 * time.Second
					}
				}
				s.startWithin(limit, c.wiped...)
				synctest.Sleep(10 * time.Second)
				s.must(s.Stop(members[2])) // the others need the replaced disk now
				s.as = record.NoProducer()
				s.wantHeld(s.write("with the new disk", members[:2]...))
				synctest.Sleep(5 * time.Second)
				s.create(members[0], "later", members[0])
			})
		})
	}
}

// A broker without a bootstrap server has copied the metadata, and is elected before a request to join has succeeded.
func TestABrokerThatIsElectedDuringItsStartFinishesIt(t *testing.T) {
	for _, other := range []int32{5, 6} { // one of them is the controller
		t.Run(fmt.Sprint(other), func(t *testing.T) {
			inScene(t, 3, []int32{1}, func(s *scene) {
				s.move(true, s.Add(s.T), s.Add(s.T), s.Add(s.T))
				for node := int32(1); node <= 3; node++ {
					s.must(s.Remove(s.Context(), node))
				}
				s.replaceDisk(4)
				synctest.Sleep(5 * time.Second)
				s.link(s.Network.Cut, 4)
				var start sync.WaitGroup
				start.Go(func() { s.startWithin(time.Minute, 4) })
				synctest.Sleep(1500 * time.Millisecond)
				s.Network.HealAll()
				synctest.Sleep(300 * time.Millisecond)
				s.must(s.Kill(other))
				start.Wait()
			})
		})
	}
}

// A founder that was removed returns with an empty disk and its old configuration, which names none of the present brokers.
func TestARemovedFounderFoundsNoSecondCluster(t *testing.T) {
	for _, founders := range []int32{1, 2} {
		t.Run(fmt.Sprint(founders), func(t *testing.T) {
			inScene(t, int(founders), []int32{1}, func(s *scene) {
				later := []int32{s.Add(s.T), s.Add(s.T), s.Add(s.T)}
				s.move(true, later...)
				s.write("of the first cluster", later...)
				var removed []int32
				for node := int32(1); node <= founders; node++ {
					s.must(s.Remove(s.Context(), node))
					s.Wipe(node)
					removed = append(removed, node)
				}
				for _, node := range later {
					s.restart(node)
				}
				s.startWithin(10*time.Second, removed...)
				synctest.Sleep(5 * time.Second)
				s.wantView(fmt.Sprint(founders+3, " brokers, topics [t]"), 1, later[0])
			})
		})
	}
}
