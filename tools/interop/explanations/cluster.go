package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// startWithOutput starts the broker of a hazard.
func (s *scene) startWithOutput(flags ...string) {
	s.start(1, append(flags, "--faults", "--topic", output+":2")...)
}

// startCluster starts brokers, and creates the output with one partition. Broker 1 is the bootstrap broker, and must stay alive.
func (s *scene) startCluster(brokers int, replicas []int32, flags ...string) {
	s.start(1, append(flags, "--faults", "--brokers", fmt.Sprint(brokers), "--set", "broker.session.timeout.ms=0")...)
	s.Server.Bootstrap, _, _ = strings.Cut(s.Server.Bootstrap, ",")
	client := s.connect()
	defer client.Close()
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Topics = []kmsg.CreateTopicsRequestTopic{{
		Topic: output, NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: replicas}},
	}}
	response, err := request.RequestWith(s.Ctx, client)
	must("create the output", err)
	must("create the output", kerr.ErrorForCode(response.Topics[0].ErrorCode))
	s.awaitLeader(replicas...)
}

// await repeats a check until it succeeds.
func (s *scene) await(what string, check func(context.Context, *kadm.Client) error) {
	client := s.connect(kgo.MetadataMinAge(100 * time.Millisecond))
	defer client.Close()
	s.Retry("wait for "+what, func() error {
		ctx, cancel := context.WithTimeout(s.Ctx, 3*time.Second)
		defer cancel()
		return check(ctx, kadm.NewClient(client))
	})
}

// awaitLeader returns the leader of the output, once it is one of these brokers and the leaders of both topics respond.
func (s *scene) awaitLeader(among ...int32) (leader int32) {
	s.await("a leader", func(ctx context.Context, admin *kadm.Client) error {
		topics, err := admin.ListTopics(ctx, output)
		if leader = topics[output].Partitions[0].Leader; !slices.Contains(among, leader) {
			return cmp.Or(err, fmt.Errorf("the leader is %d", leader))
		}
		ends, err := admin.ListEndOffsets(ctx, topic, output)
		return cmp.Or(err, ends.Error())
	})
	return leader
}

// awaitTransactions returns when no transaction is in one of these states.
func (s *scene) awaitTransactions(states ...string) {
	s.await("transactions to end", func(ctx context.Context, admin *kadm.Client) error {
		listed, err := admin.ListTransactions(ctx, nil, states)
		if len(listed) > 0 {
			return fmt.Errorf("%v have not ended", listed.TransactionalIDs())
		}
		return err
	})
}

// locations returns the offsets of both topics, without fetching them.
func (s *scene) locations() (all []location) {
	var ends kadm.ListedOffsets
	s.await("the end offsets", func(ctx context.Context, admin *kadm.Client) (err error) {
		ends, err = admin.ListEndOffsets(ctx, topic, output)
		return cmp.Or(err, ends.Error())
	})
	for _, end := range ends.Offsets().Sorted() {
		for _, at := range span(end.Partition, 0, end.At-1) {
			all = append(all, location{end.Topic, at})
		}
	}
	return all
}

// readLogs adds the records of both topics, and the group's offset, to the history.
func (s *scene) readLogs() {
	client := s.connect(kgo.ConsumeTopics(topic, output), kgo.KeepControlRecords(), kgo.FetchMaxWait(100*time.Millisecond))
	defer client.Close()
	var records []*kgo.Record
	for count := len(s.locations()); len(records) < count; {
		fetches := client.PollFetches(s.Ctx)
		must("read the logs", fetches.Err())
		records = append(records, fetches.Records()...)
	}
	for i, r := range records {
		if !r.Attrs.IsControl() {
			at := location{r.Topic, place{r.Partition, r.Offset}}
			s.history.log = append(s.history.log, stored{at, shortened(string(r.Value)), stateOf(r, records[i:])})
		}
	}
	if len(s.history.processed) > 0 {
		offsets, err := kadm.NewClient(client).FetchOffsets(s.Ctx, billing)
		must("fetch the group's offset", errors.Join(err, offsets.Error()))
		s.history.groupOffset = offsets[topic][0].At
	}
}

// stateOf returns the state of a record's transaction, according to the records that follow it.
func stateOf(r *kgo.Record, later []*kgo.Record) string {
	if !r.Attrs.IsTransactional() {
		return noTransaction
	}
	for _, m := range later {
		if m.Attrs.IsControl() && m.Topic == r.Topic && m.Partition == r.Partition && m.ProducerID == r.ProducerID {
			return []string{aborted, committed}[m.Key[3]] // the key is a version and a type, of two bytes each
		}
	}
	return open
}
