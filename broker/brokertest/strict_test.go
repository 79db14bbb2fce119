package brokertest_test

import (
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/internal/strictmode"
	"github.com/oncelog/oncelog/testkit/explain"
)

// tools/kafka/races checks that the mode shows each of its behaviors. These tests cover its limits, and oncelog's own helpers.

var strictSettings = map[string]string{"oncelog.strict": "true"}

// shownTopic returns what a broker shows a client of a topic in each of the three requests that can be late.
func (s *scene) shownTopic(node int32, name string) string {
	metadata := kmsg.NewPtrMetadataRequest()
	metadata.Topics, metadata.AllowAutoTopicCreation = []kmsg.MetadataRequestTopic{{Topic: &name}}, true
	partitions := kmsg.NewPtrDescribeTopicPartitionsRequest()
	partitions.Topics = []kmsg.DescribeTopicPartitionsRequestTopic{{Topic: name}}
	configs := kmsg.NewPtrDescribeConfigsRequest()
	configs.Resources = []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name, ConfigNames: []string{"retention.bytes"}},
	}
	must := func(req kmsg.Request) kmsg.Response {
		resp, err := s.ask(node, req)
		s.must(err)
		return resp
	}
	c := must(configs).(*kmsg.DescribeConfigsResponse).Resources[0]
	p := must(partitions).(*kmsg.DescribeTopicPartitionsResponse).Topics[0]
	m := must(metadata).(*kmsg.MetadataResponse).Topics[0]
	listed := slices.ContainsFunc(must(kmsg.NewPtrMetadataRequest()).(*kmsg.MetadataResponse).Topics,
		func(t kmsg.MetadataResponseTopic) bool { return *t.Topic == name })
	unknown := kerr.UnknownTopicOrPartition.Code
	switch {
	case c.ErrorCode == unknown && p.ErrorCode == unknown && m.ErrorCode == unknown && m.TopicID == [16]byte{} && !listed:
		return "unknown"
	case c.ErrorCode != 0 || p.ErrorCode != 0 || m.ErrorCode != 0 || len(p.Partitions) != len(m.Partitions) || !listed:
		s.Fatalf("broker %d, listed %v: the responses disagree:\n%+v\n%+v\n%+v", node, listed, c, p, m)
	}
	return fmt.Sprintf("%d partitions, retention %s", len(m.Partitions), *c.Configs[0].Value)
}

func (s *scene) allShow(name, want string) {
	s.Helper()
	for node := range int32(len(s.Servers)) {
		if got := s.shownTopic(node+1, name); got != want {
			s.Fatalf("broker %d shows %s as %q, want %q", node+1, name, got, want)
		}
	}
}

// changeTopic creates the topic with the step 0, and changes it with the steps 1 and 2.
func (s *scene) changeTopic(admin *kadm.Client, name string, step int) {
	s.Helper()
	switch step {
	case 0:
		_, err := admin.CreateTopic(s.Context(), 2, -1, nil, name)
		s.must(err)
	case 1:
		results, err := admin.UpdatePartitions(s.Context(), 5, name)
		s.must(err)
		s.must(results.Error())
	case 2:
		results, err := admin.AlterTopicConfigs(s.Context(), []kadm.AlterConfig{{Name: "retention.bytes", Value: new("7")}}, name)
		s.must(err)
		s.must(results[0].Err)
	}
}

// topicStates has the states of a topic before and after the steps of changeTopic.
var topicStates = []string{"unknown", "2 partitions, retention -1", "5 partitions, retention -1", "5 partitions, retention 7"}

func inStrictScenes(t *testing.T, test func(s *scene, admin *kadm.Client)) {
	t.Parallel()
	for _, brokers := range []int{1, 3} {
		inSceneWith(t, strictSettings, brokers, []int32{1}, func(s *scene) {
			test(s, kadm.NewClient(clusterClient(s.T, s.Cluster)))
		})
	}
}

func TestStrictChangesOfATopicAppearInTheirOrder(t *testing.T) {
	inStrictScenes(t, func(s *scene, admin *kadm.Client) {
		var ends []time.Time
		for step := range 3 {
			s.changeTopic(admin, "late", step)
			ends = append(ends, time.Now())
			<-time.After(10 * time.Millisecond)
		}
		for step, end := range ends {
			<-time.After(time.Until(end.Add(295 * time.Millisecond)))
			s.allShow("late", topicStates[step])
			<-time.After(5 * time.Millisecond)
			s.allShow("late", topicStates[step+1])
		}
	})
}

func TestStrictTopicExistsWhileItIsHidden(t *testing.T) {
	inStrictScenes(t, func(s *scene, admin *kadm.Client) {
		s.changeTopic(admin, "late", 0)
		<-time.After(200 * time.Millisecond)
		if _, err := admin.CreateTopic(s.Context(), 1, -1, nil, "late"); err != kerr.TopicAlreadyExists {
			s.Fatalf("a second CreateTopics: %v", err)
		}
		s.allShow("late", "unknown")
		<-time.After(100 * time.Millisecond)
		s.allShow("late", topicStates[1])
	})
}

func TestStrictModeDoesNotDelayOwnTools(t *testing.T) {
	inStrictScenes(t, func(s *scene, admin *kadm.Client) {
		own := kadm.NewClient(clusterClient(s.T, s.Cluster, kgo.ClientID("oncelog")))
		for step := range 3 {
			s.changeTopic(own, "own", step)
			<-time.After(50 * time.Millisecond) // the other brokers learn a setting after the response, also without the mode
			s.allShow("own", topicStates[step+1])
		}
		s.changeTopic(admin, "mixed", 0)
		s.changeTopic(own, "mixed", 1)
		s.allShow("mixed", topicStates[2])

		s.changeTopic(admin, "reset", 0)
		s.must(s.Reset(s.Context()))
		s.must(s.Servers[0].EnsureTopic(s.Context(), "reset", 2))
		s.allShow("reset", topicStates[1])

		s.must(s.Send(s.Context(), "sent", "a"))
		s.allShow("sent", "1 partitions, retention -1")
	})
}

// The helpers must not use up the errors that are meant for the program's first requests.
func TestStrictCoordinatorsFailOnceForTheProgram(t *testing.T) {
	inStrictScenes(t, func(s *scene, _ *kadm.Client) {
		s.must(s.Send(s.Context(), "t", "a"))
		own := kadm.NewClient(clusterClient(s.T, s.Cluster, kgo.ClientID("oncelog")))
		s.must(own.FindGroupCoordinators(s.Context(), "g").Error())
		for node := range int32(len(s.Servers)) {
			var got []error
			for range 2 {
				find := kmsg.NewPtrFindCoordinatorRequest()
				find.CoordinatorKeys = []string{"g"}
				found, err := s.ask(node+1, find)
				s.must(err)
				given, err := s.ask(node+1, kmsg.NewPtrInitProducerIDRequest())
				s.must(err)
				got = append(got, kerr.ErrorForCode(found.(*kmsg.FindCoordinatorResponse).Coordinators[0].ErrorCode),
					kerr.ErrorForCode(given.(*kmsg.InitProducerIDResponse).ErrorCode))
			}
			if want := []error{kerr.CoordinatorNotAvailable, kerr.CoordinatorLoadInProgress, nil, nil}; !slices.Equal(got, want) {
				s.Errorf("broker %d: got %v, want %v", node+1, got, want)
			}
		}
	})
}

func TestStrictModeKeepsTheErrorOfAMisspelledTopic(t *testing.T) {
	inStrictScenes(t, func(s *scene, admin *kadm.Client) {
		s.changeTopic(admin, "late", 0)
		for _, names := range [][]string{{"late"}, {"late", "typo"}, {"typo", "late"}} {
			_, err := kadm.NewClient(clusterClient(s.T, s.Cluster)).Metadata(s.Context(), names...)
			s.must(err)
		}
		var failed []string
		for _, e := range s.Servers[0].Events().Kept() {
			if e.Code != 0 {
				failed = append(failed, e.Topic)
			}
		}
		if !slices.Equal(slices.Compact(failed), []string{"typo"}) {
			s.Errorf("the events have errors for %q", failed)
		}
	})
}

// copyInTransactions runs a correct program that creates the topic out, and copies each of count records of orders to it in a
// transaction of its own.
func copyInTransactions(t testing.TB, c *brokertest.Cluster, count int) {
	reach := []kgo.Opt{kgo.SeedBrokers(c.Addresses()...), kgo.Dialer(c.Network.Dial), kgo.MetadataMinAge(100 * time.Millisecond)}
	session, err := kgo.NewGroupTransactSession(append(reach, kgo.TransactionalID("copy"), kgo.ConsumerGroup("copy"),
		kgo.ConsumeTopics("orders"), kgo.DefaultProduceTopic("out"))...)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(err)
	defer session.Close()
	_, err = kadm.NewClient(session.Client()).CreateTopic(t.Context(), 1, -1, nil, "out")
	must(err)
	for range count {
		record := session.PollRecords(t.Context(), 1).Records()[0]
		must(session.Begin())
		must(session.ProduceSync(t.Context(), kgo.SliceRecord(record.Value)).FirstErr())
		_, err := session.End(t.Context(), kgo.TryCommit)
		must(err)
	}
}

func TestStrictModeKeepsWaitsExactAndAddsNoFinding(t *testing.T) {
	t.Parallel()
	for _, version := range []int16{1, 2} {
		for _, brokers := range []int{1, 3} {
			synctest.Test(t, func(t *testing.T) {
				test := &explainedTest{TB: t}
				c := brokertest.StartCluster(test, brokers, brokertest.Options{
					Properties: strictSettings, Features: map[string]int16{"transaction.version": version}, Logger: slog.New(slog.DiscardHandler),
				})
				defer test.end(false)
				if err := c.Send(t.Context(), "orders", "a", "b", "c"); err != nil {
					t.Fatal(err)
				}
				copyInTransactions(t, c, 3)
				records, err := c.Records(t.Context(), "out", 0)
				if err != nil || len(records) != 3 {
					t.Errorf("right after the last commit: %d records, %v", len(records), err)
				}
				if err := c.WaitFor(t.Context(), "copy", "orders"); err != nil {
					t.Error(err)
				}
				<-time.After(time.Minute)
				reach := []kgo.Opt{kgo.SeedBrokers(c.Addresses()...), kgo.Dialer(c.Network.Dial)}
				found, err := explain.SummarizeRing(t.Context(), reach, c.Servers[0].Events(), explain.Query{})
				if err != nil || len(found.Entries) > 0 || len(found.Recovered) > 0 || test.logged() != "" {
					t.Errorf("TV%d, %d brokers: found %+v, %v; the log has %q", version, brokers, found, err, test.logged())
				}
			})
		}
	}
}

func TestStrictModeKeepsFaultsAndSaysThatItWasOn(t *testing.T) {
	t.Setenv(strictmode.Variable, "1")
	for failed, want := range map[bool]string{true: duplicateText + strictDidNothing, false: ""} {
		synctest.Test(t, func(t *testing.T) {
			test := &explainedTest{TB: t}
			writeTwice(test, brokertest.Start(test, brokertest.Options{Topics: withOrders}))
			if got := test.end(failed); got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
}

func TestATestsOwnSettingsWinOverTheVariable(t *testing.T) {
	t.Setenv(strictmode.Variable, "1")
	for _, c := range []struct {
		properties map[string]string
		delay      time.Duration
	}{
		{nil, 3 * time.Second},
		{map[string]string{"oncelog.strict": "false"}, 0},
		{map[string]string{"group.initial.rebalance.delay.ms": "0"}, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := brokertest.Start(t, brokertest.Options{Properties: c.properties, Topics: []broker.NewTopic{{Name: "orders"}}})
			began := time.Now()
			newClient(t, s, kgo.ConsumerGroup("g"), kgo.ConsumeTopics("orders"))
			if err := s.WaitForMembers(t.Context(), "g", 1); err != nil {
				t.Fatal(err)
			}
			if took := time.Since(began); took < c.delay || took > c.delay+time.Second {
				t.Errorf("%v: the member had its partition after %v", c.properties, took)
			}
		})
	}
}

// A fetch returns a prefix of the log that fills its limit, but at least one batch. The cut batch counts for MinBytes.
func TestStrictFetchEndsAtItsLimit(t *testing.T) {
	t.Parallel()
	inSceneWith(t, strictSettings, 1, []int32{1}, func(s *scene) {
		for i := range 4 {
			s.write(fmt.Sprint(i), 1)
		}
		fetch := func(limit, minBytes int32) []byte {
			req, topic, p := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopic(), kmsg.NewFetchRequestTopicPartition()
			p.PartitionMaxBytes = limit
			topic.Topic, topic.TopicID, topic.Partitions = "t", s.id, []kmsg.FetchRequestTopicPartition{p}
			req.MaxBytes, req.MinBytes, req.MaxWaitMillis, req.Topics = 1<<20, minBytes, 500, []kmsg.FetchRequestTopic{topic}
			resp, err := s.ask(1, req)
			s.must(err)
			return resp.(*kmsg.FetchResponse).Topics[0].Partitions[0].RecordBatches
		}
		whole, began := fetch(1<<20, 1), time.Now()
		for limit := 1; limit <= len(whole); limit++ {
			if got, want := fetch(int32(limit), int32(limit)), whole[:max(limit, len(whole)/4)]; !slices.Equal(got, want) {
				s.Fatalf("limit %d: got %d bytes, want the first %d", limit, len(got), len(want))
			}
		}
		if took := time.Since(began); took > 0 {
			s.Errorf("fetches that were full have waited %v", took)
		}
	})
}

// Kafka 4.4.0 keeps these orders, so a change would be a false alarm.
func TestStrictModeKeepsTheOrdersThatKafkaKeeps(t *testing.T) {
	t.Parallel()
	inSceneWith(t, strictSettings, 1, []int32{1}, func(s *scene) {
		client := clusterClient(s.T, s.Cluster)
		metadata, offsets := kmsg.NewPtrMetadataRequest(), kadm.Offsets{}
		for i, name := range []string{"a", "b", "c", "d", "e"} {
			s.must(s.Servers[0].EnsureTopic(s.Context(), name, 3))
			metadata.Topics = append(metadata.Topics, kmsg.MetadataRequestTopic{Topic: &name})
			resp, err := metadata.RequestWith(s.Context(), client)
			s.must(err)
			if isKept := *resp.Topics[0].Topic == "a"; isKept != (i < 4) || resp.Topics[0].Partitions[0].Partition != 0 {
				s.Errorf("Metadata for %d topics begins with %+v", i+1, resp.Topics[0])
			}
		}
		for partition := range int32(3) {
			offsets.AddOffset("a", partition, 0, -1)
			s.must(kadm.NewClient(client).CommitAllOffsets(s.Context(), "g", offsets))
			for _, named := range [][]kmsg.OffsetFetchRequestTopic{nil, {{Topic: "a", Partitions: []int32{0, 1, 2}}}} {
				resp, err := (&kmsg.OffsetFetchRequest{Group: "g", Topics: named}).RequestWith(s.Context(), client)
				s.must(err)
				if isKept := resp.Topics[0].Partitions[0].Partition == 0; isKept != (named != nil || partition < 2) {
					s.Errorf("OffsetFetch for %v has %+v", named, resp.Topics[0].Partitions)
				}
			}
		}
	})
}

func TestStrictModeShowsOwnToolsACommitAtOnce(t *testing.T) {
	inStrictScenes(t, func(s *scene, _ *kadm.Client) {
		own := kadm.NewClient(clusterClient(s.T, s.Cluster, kgo.ClientID("oncelog")))
		for i := range int64(3) { // the coordinators differ
			producer := clusterClient(s.T, s.Cluster, kgo.TransactionalID(fmt.Sprint("id", i)), kgo.DefaultProduceTopic("t"))
			s.must(producer.BeginTransaction())
			s.must(producer.ProduceSync(s.Context(), kgo.StringRecord("a")).FirstErr())
			s.must(producer.EndTransaction(s.Context(), kgo.TryCommit))
			ends, err := own.ListCommittedOffsets(s.Context(), "t")
			if err != nil || ends["t"][0].Offset != 2*(i+1) {
				s.Fatalf("after %d commits: %+v, %v", i+1, ends, err)
			}
		}
	})
}

func TestStrictModeLeavesTheFirstRequestToAFaultRule(t *testing.T) {
	inStrictScenes(t, func(s *scene, _ *kadm.Client) {
		s.Fault(s.T, "lose-response api=InitProducerId")
		if _, _, err := clusterClient(s.T, s.Cluster, kgo.TransactionalID("id")).ProducerID(s.Context()); err == nil {
			s.Fatal("the response was not lost")
		}
		_, epoch, err := clusterClient(s.T, s.Cluster, kgo.TransactionalID("id")).ProducerID(s.Context())
		if err != nil || epoch != 1 {
			s.Errorf("the retry got epoch %d, %v; want 1, because the first request had an effect", epoch, err)
		}
	})
}

func TestStrictModeCutsNoLargeBatch(t *testing.T) {
	t.Parallel()
	const size = 2 << 20
	settings := maps.Clone(strictSettings)
	settings["message.max.bytes"] = fmt.Sprint(2 * size)
	inSceneWith(t, settings, 1, []int32{1}, func(s *scene) {
		client := clusterClient(s.T, s.Cluster, kgo.ClientID("oncelog"), // which sees the new topic at once
			kgo.ProducerBatchMaxBytes(2*size), kgo.ProducerBatchCompression(kgo.NoCompression()))
		for range 2 {
			s.must(client.ProduceSync(s.Context(), &kgo.Record{Topic: "t", Value: make([]byte, size)}).FirstErr())
		}
		req, topic, p := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopic(), kmsg.NewFetchRequestTopicPartition()
		p.PartitionMaxBytes = size * 3 / 2
		topic.Topic, topic.TopicID, topic.Partitions = "t", s.id, []kmsg.FetchRequestTopicPartition{p}
		req.MaxBytes, req.Topics = 2*size, []kmsg.FetchRequestTopic{topic}
		resp, err := s.ask(1, req)
		s.must(err)
		if got := len(resp.(*kmsg.FetchResponse).Topics[0].Partitions[0].RecordBatches); got < size || got >= int(p.PartitionMaxBytes) {
			s.Errorf("the fetch got %d bytes, want only the first batch", got)
		}
	})
}
