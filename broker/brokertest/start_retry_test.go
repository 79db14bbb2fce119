package brokertest_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/internal/auth"
)

// cutAllLinks leaves each of three brokers without a majority.
func cutAllLinks(c *brokertest.Cluster) {
	for from := range int32(3) {
		for to := range int32(3) {
			if from != to {
				c.Network.Cut(brokertest.HostName(from+1), brokertest.HostName(to+1))
			}
		}
	}
}

// onLine is a log that calls do for each line with the text.
type onLine struct {
	text string
	do   func()
}

func (o onLine) Write(line []byte) (int, error) {
	if strings.Contains(string(line), o.text) {
		o.do()
	}
	return len(line), nil
}

func TestAStartCreatesItsTopicsAfterAnOutageOfTheController(t *testing.T) {
	withVirtualCluster(t, "a fourth broker", 3, func(t *testing.T, c *brokertest.Cluster) {
		began := time.Now()
		outage := func() {
			cutAllLinks(c)
			time.AfterFunc(35*time.Second, c.Network.HealAll)
		}
		s := brokertest.Start(t, brokertest.Options{
			Network: c.Network, Topics: []broker.NewTopic{{Name: "fares"}},
			Logger: slog.New(slog.NewTextHandler(onLine{`msg="listening`, outage}, nil)),
			Properties: map[string]string{
				"node.id": "4", "cluster.id": "brokertest", "listeners": "PLAINTEXT://127.0.0.1:9093,CONTROLLER://127.0.0.1:9193",
				"controller.listener.names": "CONTROLLER", "controller.quorum.bootstrap.servers": "127.0.0.1:9190",
			},
		})
		if took := time.Since(began); took < 35*time.Second || s.Leader(t.Context(), "fares", 0) < 0 {
			t.Errorf("after %v, the leader is %d", took, s.Leader(t.Context(), "fares", 0))
		}
	})
}

// Each broker is tried, so that the change starts at the controller and at a follower. If the outage begins with the change, its
// outcome is unknown; if it has begun earlier, the change is refused.
func TestTheStepsOfAStartOutlastAnOutageOfTheController(t *testing.T) {
	steps := map[string]func(context.Context, *brokertest.Server) error{
		"topic": func(ctx context.Context, s *brokertest.Server) error {
			err := s.EnsureTopic(ctx, "fares", 2)
			if err == nil && (s.Leader(ctx, "fares", 0) < 0 || s.Leader(ctx, "fares", 1) < 0) {
				return errors.New("a partition has no leader")
			}
			return err
		},
		"password": func(ctx context.Context, s *brokertest.Server) error { return s.SetPassword(ctx, "alice", "secret") },
		"user": func(ctx context.Context, s *brokertest.Server) error {
			return s.AddUser(ctx, auth.ScramSHA256, "alice", "secret", auth.MinIterations)
		},
	}
	for name, step := range steps {
		for node := range 3 {
			for _, since := range []time.Duration{0, 10 * time.Second} {
				withVirtualCluster(t, fmt.Sprint(name, " at ", node+1, " after ", since), 3, func(t *testing.T, c *brokertest.Cluster) {
					cutAllLinks(c)
					<-time.After(since)
					defer time.AfterFunc(35*time.Second, c.Network.HealAll).Stop()
					mustSucceed(t, step(t.Context(), c.Servers[node]))
				})
			}
		}
	}
}

// The controller creates the topic, but its response is lost.
func TestATopicIsReadyAfterAnAttemptWithAnUnknownOutcome(t *testing.T) {
	for node := range int32(3) {
		withVirtualCluster(t, fmt.Sprint("at ", node+1), 3, func(t *testing.T, c *brokertest.Cluster) {
			for other := range int32(3) {
				if other != node {
					c.Network.Cut(brokertest.HostName(other+1), brokertest.HostName(node+1))
				}
			}
			defer time.AfterFunc(35*time.Second, c.Network.HealAll).Stop()
			s := c.Servers[node]
			mustSucceed(t, s.EnsureTopic(t.Context(), "fares", 1))
			if s.Leader(t.Context(), "fares", 0) < 0 {
				t.Error("the partition has no leader")
			}
		})
	}
}

func TestTheCreationOfATopicGivesUp(t *testing.T) {
	for name, tc := range map[string]struct {
		topic           broker.NewTopic
		before          func(*brokertest.Cluster)
		want            string
		atLeast, atMost time.Duration
	}{
		"invalid name":      {topic: broker.NewTopic{Name: "a b"}, want: "a b"},
		"invalid config":    {topic: broker.NewTopic{Name: "a", Configs: map[string]string{"retention.ms": "x"}}, want: "retention.ms"},
		"too many replicas": {topic: broker.NewTopic{Name: "a", Replicas: 4}, want: "eplication"},
		"no majority":       {broker.NewTopic{Name: "a"}, cutAllLinks, "no working controller", time.Minute, 90 * time.Second},
		"closed broker": {
			topic: broker.NewTopic{Name: "a"}, before: func(c *brokertest.Cluster) { _ = c.Servers[0].Stop() }, atMost: 6 * time.Second,
		},
	} {
		withVirtualCluster(t, name, 3, func(t *testing.T, c *brokertest.Cluster) {
			if tc.before != nil {
				tc.before(c)
			}
			began := time.Now()
			err := c.Servers[0].EnsureNewTopic(t.Context(), tc.topic)
			took := time.Since(began)
			if err == nil || !strings.Contains(err.Error(), tc.want) || took < tc.atLeast || took > tc.atMost {
				t.Errorf("after %v: %v", took, err)
			}
		})
	}
}
