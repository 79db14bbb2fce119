package brokertest_test

import (
	"context"
	"encoding/hex"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/protocol/record"
)

// A scene is a test cluster with the single-partition topic "t". It tracks the records that were acknowledged with acks=all.
type scene struct {
	*testing.T
	*brokertest.Cluster
	id    kadm.TopicID
	as    record.BuilderOptions // the producer of the next record
	slack time.Duration         // added to the timeouts of requests
	acked []string              // "offset=value"
}

// inScene starts a cluster of the given number of brokers, creates the single-partition topic "t" on the given
// replicas, and runs test in virtual time.
func inScene(t *testing.T, brokers int, replicas []int32, test func(s *scene)) {
	inSceneWith(t, nil, brokers, replicas, test)
}

// inSceneWith starts a cluster of the given number of brokers with additional settings, creates the single-partition
// topic "t" on the given replicas, and runs test in virtual time.
func inSceneWith(t *testing.T, settings map[string]string, brokers int, replicas []int32, test func(s *scene)) {
	inSceneOf(t, brokertest.Options{Properties: settings}, brokers, replicas, test)
}

// inSceneOf starts a cluster of the given number of brokers with the given options, creates the single-partition topic
// "t" on the given replicas, and runs test in virtual time.
func inSceneOf(t *testing.T, given brokertest.Options, brokers int, replicas []int32, test func(s *scene)) {
	synctest.Test(t, func(t *testing.T) {
		options := given
		options.Properties = map[string]string{"auto.leader.rebalance.enable": "false"}
		maps.Copy(options.Properties, given.Properties)
		if options.Logger == nil && !testing.Verbose() {
			options.Logger = slog.New(slog.DiscardHandler)
		}
		s := &scene{T: t, Cluster: brokertest.StartCluster(t, brokers, options)}
		s.as = record.BuilderOptions{ProducerID: -1, ProducerEpoch: -1, BaseSequence: -1}
		s.id = s.create(1, "t", replicas...)
		test(s)
	})
}

// ask sends one request to one broker, without retries.
func (s *scene) ask(node int32, req kmsg.Request) (kmsg.Response, error) {
	client, err := kgo.NewClient(kgo.SeedBrokers(s.Addresses()[node-1]), kgo.Dialer(s.Network.Dial), kgo.RequestRetries(0))
	s.must(err)
	defer client.Close()
	ctx, cancel := context.WithTimeout(s.Context(), 10*time.Second+s.slack)
	defer cancel()
	return client.SeedBrokers()[0].Request(ctx, req)
}

func (s *scene) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *scene) create(node int32, name string, replicas ...int32) kadm.TopicID {
	s.Helper()
	req, topic := kmsg.NewPtrCreateTopicsRequest(), kmsg.NewCreateTopicsRequestTopic()
	topic.Topic = name
	topic.NumPartitions, topic.ReplicationFactor = -1, -1
	topic.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: replicas}}
	req.Topics, req.TimeoutMillis = append(req.Topics, topic), 8000
	resp, err := s.ask(node, req)
	s.must(err)
	made := resp.(*kmsg.CreateTopicsResponse).Topics[0]
	s.must(kerr.ErrorForCode(made.ErrorCode))
	return made.TopicID
}

// produce sends a record with acks=all to one broker, without retries, and adds it to acked if it is acknowledged.
func (s *scene) produce(node int32, value string) error {
	b := record.NewBuilder(s.as)
	b.Append(record.Record{Timestamp: time.Now().UnixMilli(), Value: []byte(value)})
	req, topic := kmsg.NewPtrProduceRequest(), kmsg.NewProduceRequestTopic()
	topic.Topic, topic.TopicID = "t", s.id
	topic.Partitions = []kmsg.ProduceRequestTopicPartition{{Records: b.Build()}}
	req.Acks, req.TimeoutMillis = -1, int32((time.Second + s.slack).Milliseconds())
	req.Topics = append(req.Topics, topic)
	resp, err := s.ask(node, req)
	if err != nil {
		return err
	}
	p := resp.(*kmsg.ProduceResponse).Topics[0].Partitions[0]
	if p.ErrorCode == 0 {
		s.acked = append(s.acked, fmt.Sprintf("%d=%s", p.BaseOffset, value))
	}
	return kerr.ErrorForCode(p.ErrorCode)
}

// offer sends a record to the given brokers in rotation for up to 30 s. It returns the broker that acknowledged it, or 0.
func (s *scene) offer(value string, nodes ...int32) int32 {
	for began := time.Now(); time.Since(began) < 30*time.Second; time.Sleep(100 * time.Millisecond) {
		for _, node := range nodes {
			if s.produce(node, value) == nil {
				return node
			}
		}
	}
	return 0
}

// write produces value through the first of nodes that acknowledges it, retrying for up to 30 s, and returns that
// node's id. It fails the test if none does.
func (s *scene) write(value string, nodes ...int32) int32 {
	s.Helper()
	node := s.offer(value, nodes...)
	if node == 0 {
		s.Fatalf("none of the brokers %v takes %q", nodes, value)
	}
	return node
}

// read returns the records that a broker serves, starting at offset from, as "offset=value".
func (s *scene) read(node int32, from int64) (held []string, err error) {
	req, topic := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopic()
	p := kmsg.NewFetchRequestTopicPartition()
	p.PartitionMaxBytes, p.FetchOffset = 1<<20, from
	topic.Topic, topic.TopicID = "t", s.id
	topic.Partitions = append(topic.Partitions, p)
	req.MaxBytes, req.Topics = 1<<20, append(req.Topics, topic)
	resp, err := s.ask(node, req)
	if err != nil {
		return nil, err
	}
	answer := &resp.(*kmsg.FetchResponse).Topics[0].Partitions[0]
	fetched, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{Offset: from}, answer, kgo.DefaultDecompressor(), nil)
	for _, r := range fetched.Records {
		held = append(held, fmt.Sprintf("%d=%s", r.Offset, r.Value))
	}
	return held, fetched.Err
}

// judge heals the network, starts all brokers, and asserts that some broker serves the test partition and that each one
// that does has every acknowledged record. It ignores served records with the filler value "x".
func (s *scene) judge() {
	s.Helper()
	for node := range int32(len(s.Servers)) {
		s.link(s.Network.Heal, node+1)
	}
	s.must(s.StartAll(s.Context()))
	time.Sleep(2 * time.Minute)
	led := false
	for node := range int32(len(s.Servers)) {
		held, err := s.read(node+1, 0)
		held = slices.DeleteFunc(held, func(r string) bool { return strings.HasSuffix(r, "=x") })
		led = led || err == nil
		if err == nil && slices.ContainsFunc(s.acked, func(r string) bool { return !slices.Contains(held, r) }) {
			s.Errorf("acknowledged were %v; broker %d serves %v", s.acked, node+1, held)
		}
	}
	if !led {
		s.Errorf("acknowledged were %v; no broker leads", s.acked)
	}
}

// link calls do, which cuts or heals a link, for both directions between node and every broker.
func (s *scene) link(do func(from, to string), node int32) {
	for other := range int32(len(s.Servers)) {
		do(brokertest.HostName(node), brokertest.HostName(other+1))
		do(brokertest.HostName(other+1), brokertest.HostName(node))
	}
}

// move reassigns the test partition to replicas. If wait is true, it waits until the reassignment has ended.
func (s *scene) move(wait bool, replicas ...int32) {
	s.Helper()
	client := clusterClient(s.T, s.Cluster)
	defer client.Close()
	var req kadm.AlterPartitionAssignmentsReq
	req.Assign("t", 0, replicas)
	answers, err := kadm.NewClient(client).AlterPartitionAssignments(s.Context(), req)
	s.must(err)
	s.must(answers.Error())
	if wait {
		awaitStill(s.T, client)
	}
}

// restart stops a broker cleanly and starts it again.
func (s *scene) restart(node int32) {
	s.must(s.Stop(node))
	s.must(s.Start(s.Context(), node))
	time.Sleep(5 * time.Second)
}

// partitionDir returns the path of the test partition's directory, which is the same on every broker.
func (s *scene) partitionDir() string { return "data/" + hex.EncodeToString(s.id[:]) + "-0" }
