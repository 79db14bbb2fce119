package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/tools/interop/internal/driver"
	"github.com/oncelog/oncelog/tools/interop/internal/harness"
)

const (
	victim       = 3                      // the broker that fails
	writeGap     = 250 * time.Millisecond // between the result of a write and the next write
	writingTime  = 18 * time.Second       // from the beginning of the fault to the last write
	trialTimeout = 4 * time.Minute
)

// A cluster is the brokers 1 to 3. Its methods fail with harness.Must.
type cluster interface {
	start()
	bootstrap() string                // the address of a broker that does not fail
	fail(a *harness.Attempt, f fault) // breaks the victim, and returns when the fault's time is over
	stop()                            // also after start has failed
}

// A fault is what happens to the victim.
type fault struct {
	act    string // the name of its rule
	length time.Duration
}

func (f fault) String() string { return fmt.Sprintf("%s for=%v", f.act, f.length) }

// The longer faults outlast the session of a broker.
var faults = []fault{{"kill", 2 * time.Second}, {"kill", 14 * time.Second}, {"pause", 14 * time.Second}, {"isolate", 14 * time.Second}}

// A role is what the victim does for a partition.
type role struct {
	name     string
	replicas []int32 // the leader first
}

var roles = []role{{"leader", []int32{victim, 1, 2}}, {"follower", []int32{1, 2, victim}}}

// A library is a client of clients.txt.
type library struct {
	name    string
	title   string // in the table
	options string // for driver.Settings
}

var libraries = []library{
	{name: "java", title: "Java"},
	{name: "confluent-kafka", title: "confluent-kafka"},
	{name: "franz-go", title: "franz-go"},
	{name: "aiokafka", title: "aiokafka"},
	{name: "sarama", title: "Sarama"},
	{name: "kafka-go", title: "kafka-go", options: `RequiredAcks="all"`}, // as with NewWriter
	{name: "kafkajs", title: "KafkaJS"},
}

// A producer writes one record after the other to a partition of one role.
type producer struct {
	program *harness.Program
	result  result
}

// runTrial causes one fault while each library writes to a partition of each role. clients are in the order of libraries.
func runTrial(a *harness.Attempt, c cluster, f fault, clients []driver.Client) (results []result) {
	var producers []*producer
	for _, r := range roles {
		topic := fmt.Sprint(r.name, "-", time.Now().UnixMilli())
		createTopic(a, c, topic, r.replicas)
		for i, l := range libraries {
			settings := driver.Settings{Topic: topic, Partitions: 1, Defaults: true, Options: l.options}
			p := &producer{a.Start(clients[i], settings), result{cell: cell{f.String(), r.name, l.name}}}
			p.program.Do("producer", c.bootstrap(), clients[i].Facts["idempotence"] == "on")
			p.program.Do("send", 0, "first")
			producers = append(producers, p)
		}
	}
	writing, stop := context.WithCancel(a.Ctx)
	var writers sync.WaitGroup
	errs := make([]error, len(producers))
	for i, p := range producers {
		writers.Go(func() { errs[i] = harness.Catch(func() { p.write(a, writing) }) })
	}
	err := harness.Catch(func() {
		pause(a, time.Second)
		c.fail(a, f)
		pause(a, writingTime-f.length)
	})
	stop()
	writers.Wait()
	harness.Must("write during the fault", errors.Join(append(errs, err)...))
	for _, p := range producers {
		results = append(results, p.result)
	}
	return results
}

// write counts the failed writes until writing has ended and a write has succeeded.
func (p *producer) write(a *harness.Attempt, writing context.Context) {
	for {
		start := time.Now()
		_, err := p.program.Try("send", 0, "next")
		p.result.longest = max(p.result.longest, time.Since(start).Round(100*time.Millisecond))
		if err != nil {
			p.result.failed++
		} else if writing.Err() != nil {
			return
		}
		pause(a, writeGap)
	}
}

// createTopic creates a topic with one partition, and waits until all its replicas are in sync and the first one leads.
func createTopic(a *harness.Attempt, c cluster, topic string, replicas []int32) {
	client, err := kgo.NewClient(kgo.SeedBrokers(c.bootstrap()), kgo.MetadataMinAge(100*time.Millisecond))
	harness.Must("connect", err)
	defer client.Close()
	admin := kadm.NewClient(client)
	a.Retry("wait for all brokers", func() error {
		listed, err := admin.ListBrokers(a.Ctx)
		if err == nil && len(listed) < len(replicas) {
			return fmt.Errorf("only %d are running", len(listed))
		}
		return err
	})
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Topics = []kmsg.CreateTopicsRequestTopic{{
		Topic: topic, NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: replicas}},
		Configs:           []kmsg.CreateTopicsRequestTopicConfig{{Name: "min.insync.replicas", Value: new("2")}},
	}}
	created, err := create.RequestWith(a.Ctx, client)
	harness.Must("create a topic", err)
	harness.Must("create a topic", kerr.ErrorForCode(created.Topics[0].ErrorCode))
	a.Retry("wait for the replicas", func() error {
		listed, err := admin.ListTopics(a.Ctx, topic)
		partition := listed[topic].Partitions[0]
		if err == nil && (partition.Leader != replicas[0] || len(partition.ISR) < len(replicas)) {
			return fmt.Errorf("broker %d leads, and %v are in sync", partition.Leader, partition.ISR)
		}
		offsets, listErr := admin.ListEndOffsets(a.Ctx, topic)
		return cmp.Or(err, listErr, offsets.Error())
	})
}

// measure returns the results of all runs of each fault on c. It prints them to standard error as they come.
func measure(ctx context.Context, c cluster, clients []driver.Client) (results []result) {
	pool := &driver.Pool{Size: len(roles) * len(libraries)}
	defer pool.Close()
	defer c.stop()
	c.start()
	for range *runs {
		for _, f := range faults {
			ctx, cancel := context.WithTimeout(ctx, trialTimeout)
			a := &harness.Attempt{Ctx: ctx, Pool: pool}
			var trial []result
			err := harness.Catch(func() { trial = runTrial(a, c, f, clients) })
			a.End(err == nil)
			cancel()
			if err != nil {
				fmt.Fprintln(os.Stderr, strings.Join(a.Transcript(), "\n"))
			}
			harness.Must(f.String(), err)
			fmt.Fprint(os.Stderr, formatResults(trial))
			results = append(results, trial...)
		}
	}
	return results
}
