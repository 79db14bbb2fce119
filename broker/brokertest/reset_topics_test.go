package brokertest_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/internal/sleep"
)

func TestTheTopicsOfTheOptionsHoldForEachReset(t *testing.T) {
	options := brokertest.Options{
		Properties: map[string]string{"num.partitions": "2"},
		Topics: []broker.NewTopic{
			{Name: "orders", Partitions: 3, Replicas: 1, Configs: map[string]string{"retention.ms": "70000"}}, {Name: "users"},
		},
	}
	const record = `{"topic": "orders", "value": "a"}`
	for _, step := range []struct {
		name, fixture string
		partitions    int
		retention     string
	}{
		{"no fixture", "", 3, "70000"},
		{"records", record, 3, "70000"},
		{"another topic", `{"topic": "other"}`, 3, "70000"},
		{"only an offset", `{"group": "g", "topic": "orders", "partition": 2}`, 3, "70000"},
		{"a record of a lower partition", `{"topic": "orders", "partition": 1, "value": "a"}`, 3, "70000"},
		{"a record of a higher partition", `{"topic": "orders", "partition": 4, "value": "a"}`, 5, "70000"},
		{"its own partitions", `{"topic": "orders", "partitions": 1}` + record, 1, "70000"},
		{"its own configs", `{"topic": "orders", "configs": {"retention.ms": "80000"}}`, 3, "80000"},
	} {
		t.Run(step.name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "fixture.jsonl")
			if err := os.WriteFile(file, []byte(step.fixture), 0o600); err != nil {
				t.Fatal(err)
			}
			synctest.Test(t, func(t *testing.T) {
				c := brokertest.StartCluster(t, 3, options)
				var err error
				if step.fixture == "" {
					err = c.Reset(t.Context())
				} else {
					err = c.Servers[0].ResetTo(t.Context(), file)
				}
				if err != nil {
					t.Fatal(err)
				}
				admin := kadm.NewClient(clusterClient(t, c))
				if got, want := shapeOf(t, admin, "orders"), fmt.Sprintf("%d x 1, %s ms", step.partitions, step.retention); got != want {
					t.Errorf("orders is %s, want %s", got, want)
				}
				if got, want := shapeOf(t, admin, "users"), "2 x 3, 604800000 ms"; got != want {
					t.Errorf("users is %s, want %s", got, want)
				}
			})
		})
	}
}

func TestAResetCreatesItsTopicsWhileABrokerIsStopped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := brokertest.StartCluster(t, 3, brokertest.Options{Topics: []broker.NewTopic{{Name: "t", Partitions: 3}}})
		meta, err := kadm.NewClient(clusterClient(t, c)).BrokerMetadata(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		mustSucceed(t, c.Kill(meta.Controller%3+1), c.Reset(t.Context())) // before the others have noticed it
		client := clusterClient(t, c)
		if got, want := shapeOf(t, kadm.NewClient(client), "t"), "3 x 3, 604800000 ms"; got != want {
			t.Errorf("t is %s, want %s", got, want)
		}
		produceOne(t, client, "after")
	})
}

// shapeOf describes the partitions, the replicas and the retention of a topic.
func shapeOf(t *testing.T, admin *kadm.Client, topic string) string {
	t.Helper()
	topics, err := admin.ListTopics(t.Context())
	if err != nil || !topics.Has(topic) {
		t.Fatalf("no topic %s in %v: %v", topic, topics.Names(), err)
	}
	configs, err := admin.DescribeTopicConfigs(t.Context(), topic)
	if err != nil {
		t.Fatal(err)
	}
	retention := ""
	for _, c := range configs[0].Configs {
		if c.Key == "retention.ms" {
			retention = c.MaybeValue()
		}
	}
	partitions := topics[topic].Partitions
	return fmt.Sprintf("%d x %d, %s ms", len(partitions), partitions.NumReplicas(), retention)
}

// A running producer would create its deleted topic again, with one partition.
func TestAClientCannotCreateATopicOfTheOptionsFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := brokertest.StartCluster(t, 3, brokertest.Options{Topics: []broker.NewTopic{{Name: "t", Partitions: 3}}})
		client := clusterClient(t, c)
		ctx, stop := context.WithCancel(t.Context())
		var asking sync.WaitGroup
		defer asking.Wait()
		defer stop()
		asking.Go(func() {
			request := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new("t")}}, AllowAutoTopicCreation: true}
			for sleep.For(ctx, 100*time.Microsecond) {
				if _, err := request.RequestWith(ctx, client); err != nil && ctx.Err() == nil {
					t.Error(err)
				}
			}
		})
		for range 5 {
			if err := c.Reset(t.Context()); err != nil {
				t.Fatal(err)
			}
			if got, want := shapeOf(t, kadm.NewClient(client), "t"), "3 x 3, 604800000 ms"; got != want {
				t.Errorf("t is %s, want %s", got, want)
			}
		}
	})
}
