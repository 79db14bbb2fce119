package brokertest_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/testing/sweep"
)

// inSyncAt returns the sorted in-sync replicas of the test partition in a broker's Metadata response.
func (s *scene) inSyncAt(node int32) []int32 {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{{Topic: new("t")}}
	resp, err := s.ask(node, req)
	s.must(err)
	return slices.Sorted(slices.Values(resp.(*kmsg.MetadataResponse).Topics[0].Partitions[0].ISR))
}

// An absence is a way in which broker 3 goes away and returns.
type absence struct {
	name       string
	begin, end func(s *scene)
}

func absences() []absence {
	start := func(s *scene) { s.must(s.Start(s.Context(), 3)) }
	cut := func(s *scene) {
		s.link(s.Network.Cut, 3)
		time.Sleep(time.Second) // a silent broker is fenced after this time
	}
	return []absence{
		{"stopped", func(s *scene) { s.must(s.Stop(3)) }, start},
		{"killed", func(s *scene) { s.must(s.Kill(3)) }, start},
		{"cut off", cut, func(s *scene) { s.link(s.Network.Heal, 3) }},
	}
}

// With min.insync.replicas=3, a write is refused and not stored as soon as a broker is gone, and succeeds within 3 s of
// the broker's return. The partition is idle meanwhile, so no append shows the leader either change.
func TestAnAbsentBrokerIsOutOfSync(t *testing.T) {
	for _, a := range sweep.Slice(1, absences()) {
		for _, away := range sweep.Slice(1, []time.Duration{0, 20 * time.Second, 3 * time.Minute}) {
			for _, replicas := range sweep.Slice(0, [][]int32{{1, 2, 3}, {3, 1, 2}}) {
				for _, used := range sweep.Slice(1, []bool{false, true}) {
					t.Run(fmt.Sprintf("%s for %v, leader %d, used %v", a.name, away, replicas[0], used), func(t *testing.T) {
						inSceneWith(t, map[string]string{"min.insync.replicas": "3"}, 3, replicas, func(s *scene) {
							if used {
								s.write("before", replicas[0])
							}
							time.Sleep(5 * time.Second)
							a.begin(s)
							leader := s.checkRefusal(replicas[0] == 3)
							time.Sleep(away)
							a.end(s)
							s.checkBackInSync(leader)
						})
					})
				}
			}
		}
	}
}

// checkRefusal asserts that broker 3 is out of sync and that the leader, which it returns, refuses a write.
func (s *scene) checkRefusal(needsElection bool) (leader int32) {
	leader = 1
	if needsElection {
		time.Sleep(2 * time.Second)
		leader = metadataOf(s.T, s.Cluster, 1).Topics["t"].Partitions[0].Leader
	}
	synctest.Wait()
	if err := s.produce(leader, "refused"); !errors.Is(err, kerr.NotEnoughReplicas) {
		s.Errorf("a write without broker 3: %v, want NOT_ENOUGH_REPLICAS", err)
	}
	for _, node := range []int32{leader, 3 - leader} {
		if in := s.inSyncAt(node); !slices.Equal(in, []int32{1, 2}) {
			s.Errorf("broker %d lists %v as in sync, want [1 2]", node, in)
		}
		time.Sleep(100 * time.Millisecond) // a follower first tries to connect again
	}
	return leader
}

// checkBackInSync asserts that all replicas are in sync and take a write within 3 s, and hold only acknowledged records.
func (s *scene) checkBackInSync(leader int32) {
	began := time.Now()
	for len(s.inSyncAt(leader)) < 3 && time.Since(began) < time.Minute {
		time.Sleep(100 * time.Millisecond)
	}
	s.write("after", leader)
	if took := time.Since(began); took > 3*time.Second {
		s.Errorf("writes went on %v after the return, want at most 3s", took)
	}
	if held, err := s.read(leader, 0); err != nil || !slices.Equal(held, s.acked) {
		s.Errorf("the log has %v (%v), want %v", held, err, s.acked)
	}
}
