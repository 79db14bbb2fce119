package brokertest_test

import (
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/brokertest"
)

// A twoReplicaLog collects the log lines about two replicas.
type twoReplicaLog struct {
	mu    sync.Mutex
	lines []string
}

func (l *twoReplicaLog) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if strings.Contains(string(line), "two replicas") {
		l.lines = append(l.lines, string(line))
	}
	return len(line), nil
}

// expect asserts that n lines were logged since the last call, and that each contains text.
func (l *twoReplicaLog) expect(s *scene, n int, text string) {
	s.Helper()
	time.Sleep(time.Second)
	l.mu.Lock()
	defer l.mu.Unlock()
	if all := strings.Join(l.lines, ""); len(l.lines) != n || strings.Count(all, text) != n {
		s.Errorf("want %d warnings with %q, got:\n%s", n, text, all)
	}
	l.lines = nil
}

func inLoggedScene(t *testing.T, settings map[string]string, test func(*scene, *twoReplicaLog)) {
	log := &twoReplicaLog{}
	options := brokertest.Options{Properties: settings, Logger: slog.New(slog.NewTextHandler(log, nil))}
	inSceneOf(t, options, 3, []int32{1, 2, 3}, func(s *scene) { test(s, log) })
}

// Each of the three brokers warns once for a topic, and at most ten times.
func TestTwoReplicasAreLogged(t *testing.T) {
	inLoggedScene(t, nil, func(s *scene, log *twoReplicaLog) {
		s.move(true, 1)
		s.move(true, 2) // it has two replicas only on its way
		log.expect(s, 0, "topics=")
		s.move(true, 1, 2)
		log.expect(s, 3, "topics=[t]")
		s.move(true, 2, 3)
		log.expect(s, 0, "topics=")
		s.create(1, "assigned", 3, 1)
		log.expect(s, 3, "topics=[assigned]")
		admin := kadm.NewClient(clusterClient(s.T, s.Cluster))
		for i := range 12 {
			_, err := admin.CreateTopic(s.Context(), 1, 2, nil, fmt.Sprintf("made-%02d", i))
			s.must(err)
		}
		log.expect(s, 3*8, "topics=[made-")
		s.restart(3)
		log.expect(s, 1, `made-08]" count=14`)
	})
}

func TestTwoReplicasInSettingsAreLogged(t *testing.T) {
	for prefix, topic := range map[string]string{
		"default":                       "automatic",
		"offsets.topic":                 "__consumer_offsets",
		"transaction.state.log":         "__transaction_state",
		"share.coordinator.state.topic": "__share_group_state",
	} {
		setting := prefix + ".replication.factor"
		inLoggedScene(t, map[string]string{setting: "2"}, func(s *scene, log *twoReplicaLog) {
			log.expect(s, 3, "names=["+setting+"]")
			req := kmsg.NewPtrMetadataRequest()
			req.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
			req.AllowAutoTopicCreation = true
			_, err := s.ask(1, req)
			s.must(err)
			log.expect(s, 3, "topics=["+topic+"]")
		})
	}
}

// The advice of the warning works, and each of its conditions is needed.
func TestTwoReplicasWaysOut(t *testing.T) {
	for _, c := range []struct {
		name               string
		brokers            int
		unclean, minInSync string
		third, continues   bool
	}{
		{name: "no change", brokers: 3, unclean: "false", minInSync: "1"},
		{name: "a third replica", brokers: 3, unclean: "false", minInSync: "2", third: true, continues: true},
		{name: "unclean election", brokers: 3, unclean: "true", minInSync: "1", continues: true},
		{name: "unclean election, two in sync", brokers: 3, unclean: "true", minInSync: "2"},
		{name: "unclean election, two brokers", brokers: 2, unclean: "true", minInSync: "1"},
	} {
		for _, gone := range []int32{1, 2} { // the leader, the follower
			t.Run(fmt.Sprintf("%s, without broker %d", c.name, gone), func(t *testing.T) {
				settings := map[string]string{"unclean.leader.election.enable": c.unclean, "min.insync.replicas": c.minInSync}
				inSceneWith(t, settings, c.brokers, []int32{1, 2}, func(s *scene) {
					s.write("before", 1)
					left := []int32{3 - gone}
					if c.third {
						s.move(true, 1, 2, 3)
						left = append(left, 3)
					}
					s.must(s.Kill(gone))
					time.Sleep(12 * time.Second)
					continues := false
					for _, node := range left {
						continues = continues || s.produce(node, "after") == nil
					}
					if continues != c.continues {
						s.Errorf("takes records: %v, want %v", continues, c.continues)
					}
					s.judge()
				})
			})
		}
	}
}
