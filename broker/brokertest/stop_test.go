package brokertest_test

import (
	"errors"
	"io"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/log/vfs"
)

// firstErrorIn returns the first error that the struct v has at any level.
func firstErrorIn(v reflect.Value) (err error) {
	for i := 0; i < v.NumField() && err == nil; i++ {
		f := v.Field(i)
		if v.Type().Field(i).Name == "ErrorCode" {
			err = kerr.ErrorForCode(int16(f.Int()))
		}
		for j := 0; err == nil && f.Kind() == reflect.Slice && f.Type().Elem().Kind() == reflect.Struct && j < f.Len(); j++ {
			err = firstErrorIn(f.Index(j))
		}
	}
	return err
}

// Each request is sent twice. When the broker stops, the first is being stored on a slow disk, and the second waits for it.
func TestAStopDropsOnlyTheRequestsThatItCancels(t *testing.T) {
	begin := &kmsg.InitProducerIDRequest{Version: 1, TransactionalID: new("a"), TransactionTimeoutMillis: 60_000}
	for name, c := range map[string]struct {
		request  func(producerID int64) kmsg.Request
		succeeds bool // the first request needs nothing but its write
	}{
		"InitProducerId": {func(int64) kmsg.Request { return begin }, true},
		"AddPartitionsToTxn": {func(id int64) kmsg.Request {
			topics := []kmsg.AddPartitionsToTxnRequestTopic{{Topic: "t", Partitions: []int32{0}}}
			return &kmsg.AddPartitionsToTxnRequest{Version: 3, TransactionalID: "a", ProducerID: id, Topics: topics}
		}, true},
		"AddOffsetsToTxn": {func(id int64) kmsg.Request {
			return &kmsg.AddOffsetsToTxnRequest{Version: 3, TransactionalID: "a", ProducerID: id, Group: "a"}
		}, true},
		"OffsetCommit": {func(int64) kmsg.Request { return offsetCommit("a", 2) }, true},
		"ConsumerGroupHeartbeat": {func(int64) kmsg.Request {
			return &kmsg.ConsumerGroupHeartbeatRequest{Group: "b", RebalanceTimeoutMillis: 30_000, SubscribedTopicNames: []string{"t"},
				Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{}}
		}, true},
		"JoinGroup": {func(int64) kmsg.Request {
			return &kmsg.JoinGroupRequest{Version: 3, Group: "b", SessionTimeoutMillis: 30_000, RebalanceTimeoutMillis: 30_000,
				ProtocolType: "test", Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "test"}}}
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			inSceneWith(t, map[string]string{"group.initial.rebalance.delay.ms": "3000"}, 1, []int32{1}, func(s *scene) {
				s.wantEachToFind(ofGroups, nil, nil)
				s.wantEachToFind(ofTransactions, nil, nil)
				s.must(ofGroups.write(s, 1))
				id := askAt[*kmsg.InitProducerIDResponse](s, 1, begin).ProducerID
				s.Faults(1).SetRules(vfs.Rule{Op: vfs.OpWrite, Delay: time.Second, Times: 1})
				first, second := s.sendInBackground(c.request(id)), s.sendInBackground(c.request(id))
				s.must(s.Stop(1))
				if err := <-first; c.succeeds && err != nil || !c.succeeds && !errors.Is(err, io.EOF) {
					t.Errorf("the first request ends with %v", err)
				}
				if err := <-second; !errors.Is(err, io.EOF) {
					t.Errorf("the second request ends with %v, want a closed connection", err)
				}
			})
		})
	}
}

func TestAStoppingBrokerGetsNoNewPartition(t *testing.T) {
	for stopping := int32(1); stopping <= 3; stopping++ { // one of them is the controller
		inScene(t, 3, []int32{1, 2, 3}, func(s *scene) {
			askAt[*kmsg.MetadataResponse](s, stopping, &kmsg.MetadataRequest{Version: 9}) // this connection makes it linger
			other, server, stopped := stopping%3+1, s.Servers[stopping-1].Broker, make(chan error)
			go func() { stopped <- server.Close(s.Context()) }()
			defer func() { s.must(<-stopped) }()
			time.Sleep(500 * time.Millisecond)
			create := &kmsg.CreateTopicsRequest{Version: 4, TimeoutMillis: 500, Topics: []kmsg.CreateTopicsRequestTopic{
				{Topic: "one", NumPartitions: 3, ReplicationFactor: 1}, {Topic: "two", NumPartitions: 3, ReplicationFactor: 2},
			}}
			grow := &kmsg.CreatePartitionsRequest{TimeoutMillis: 500, Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: "one", Count: 6}}}
			for _, change := range []kmsg.Request{create, grow} {
				s.must(firstErrorIn(reflect.ValueOf(askAt[kmsg.Response](s, other, change)).Elem()))
			}
			lookup := &kmsg.MetadataRequest{Version: 9, Topics: []kmsg.MetadataRequestTopic{{Topic: new("one")}, {Topic: new("two")}}}
			got, partitions := askAt[*kmsg.MetadataResponse](s, other, lookup), 0
			for _, topic := range got.Topics {
				for _, p := range topic.Partitions {
					if partitions++; slices.Contains(p.Replicas, stopping) {
						s.Errorf("%s-%d has the replicas %v, although broker %d is stopping", *topic.Topic, p.Partition, p.Replicas, stopping)
					}
				}
			}
			if len(got.Brokers) != 3 || partitions != 9 {
				s.Errorf("Metadata lists %d brokers and %d partitions, want 3 and 9", len(got.Brokers), partitions)
			}
		})
	}
}

// sendInBackground sends req to broker 1, and returns when that broker has had time to begin. The result is the error of the
// connection, or else the first one in the response.
func (s *scene) sendInBackground(req kmsg.Request) <-chan error {
	conn, result := s.dial(1), make(chan error, 1)
	go func() {
		resp, err := roundTrip(conn, req)
		if err == nil {
			err = firstErrorIn(reflect.ValueOf(resp).Elem())
		}
		result <- err
	}()
	time.Sleep(10 * time.Millisecond)
	return result
}
