package brokertest_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/protocol/event"
)

// A rackScene is a scene whose brokers 1, 2, 3... are in the racks a, b, c... Broker 1 leads, and the log has the record "0=first".
type rackScene struct {
	*scene
	events *event.Ring
}

// inRacks runs test on a cluster whose brokers 1, 2, 3... are in the racks a, b, c..., with a partition on the given
// replicas that holds the record "first". The cluster has one broker beyond the highest replica.
func inRacks(t *testing.T, replicas []int32, test func(s rackScene)) {
	t.Parallel()
	brokers, ring := int(slices.Max(replicas))+1, event.NewRing(0)
	options := brokertest.Options{Racks: []string{"a", "b", "c", "d", "e", "f"}, Events: ring}
	inSceneOf(t, options, brokers, replicas, func(s *scene) {
		s.write("first", 1)
		time.Sleep(time.Millisecond) // the slowest follower has it too
		test(rackScene{s, ring})
	})
}

// A fetchCall is one Fetch request for the scene's partition.
type fetchCall struct {
	version   int16 // 0 for the newest
	rack      string
	offset    int64
	lastEpoch int32 // 0 for none
	committed bool
	wait      time.Duration
}

func (s *scene) fetchRequest(c fetchCall) *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	topic := kmsg.NewFetchRequestTopic()
	p := kmsg.NewFetchRequestTopicPartition()
	p.PartitionMaxBytes, p.FetchOffset = 1<<20, c.offset
	if c.lastEpoch > 0 {
		p.LastFetchedEpoch = c.lastEpoch
	}
	topic.Topic = "t"
	topic.TopicID = s.id
	topic.Partitions = append(topic.Partitions, p)
	req.Topics = append(req.Topics, topic)
	req.Rack = c.rack
	req.SessionEpoch = -1
	req.MinBytes = 1
	req.MaxBytes = 1 << 20
	req.MaxWaitMillis = int32(c.wait.Milliseconds())
	if c.committed {
		req.IsolationLevel = 1
	}
	return req
}

// connect returns a connection to a broker that uses the given Fetch version, or the newest if version is 0.
func (s *scene) connect(node int32, version int16) *kgo.Broker {
	options := []kgo.Opt{kgo.SeedBrokers(s.Addresses()[node-1]), kgo.RequestRetries(0)}
	if version > 0 {
		versions := kversion.Stable()
		versions.SetMaxKeyVersion(int16(kmsg.Fetch), version)
		options = append(options, kgo.MaxVersions(versions))
	}
	return clusterClient(s.T, s.Cluster, options...).SeedBrokers()[0]
}

// fetch sends the Fetch request c to broker node, and returns the response's records or error as text, such as "[0=first]".
func (s *scene) fetch(node int32, c fetchCall) string {
	resp, err := s.fetchRequest(c).RequestWith(s.Context(), s.connect(node, c.version))
	if err != nil {
		return err.Error()
	}
	return describeFetch(resp, c)
}

// describeFetch formats the response to the request c as text: its error name, "diverging", or its records as
// "[offset=value ...]", followed by ", go to N" if it names a preferred read replica. It returns "left out" if the
// response has no topic.
func describeFetch(resp *kmsg.FetchResponse, c fetchCall) string {
	if len(resp.Topics) == 0 {
		return "left out"
	}
	p, opts := &resp.Topics[0].Partitions[0], kgo.ProcessFetchPartitionOpts{Offset: c.offset}
	if c.committed {
		opts.IsolationLevel = kgo.ReadCommitted()
	}
	fetched, _ := kgo.ProcessFetchPartition(opts, p, kgo.DefaultDecompressor(), nil)
	var records []string
	for _, r := range fetched.Records {
		records = append(records, fmt.Sprintf("%d=%s", r.Offset, r.Value))
	}
	text := fmt.Sprint(records)
	if p.ErrorCode != 0 {
		text = kerr.TypedErrorForCode(p.ErrorCode).Message
	} else if p.DivergingEpoch.EndOffset >= 0 {
		text = "diverging"
	}
	if p.PreferredReadReplica >= 0 {
		text += fmt.Sprint(", go to ", p.PreferredReadReplica)
	}
	return text
}

// backToLeader describes the response with which a follower redirects a consumer with a rack to broker 1.
const backToLeader = "NOT_LEADER_FOR_PARTITION, go to 1"

func (s *scene) wantFetch(node int32, c fetchCall, want string) {
	s.Helper()
	if got := s.fetch(node, c); got != want {
		s.Errorf("fetch %+v at broker %d: %s, want %s", c, node, got, want)
	}
}

// startFetch sends the Fetch request c to broker node in the background and sleeps 2 s. The returned function waits for
// the response, and returns its records or error as text.
func (s *scene) startFetch(node int32, c fetchCall) (result func() string) {
	done := make(chan string, 1)
	go func() { done <- s.fetch(node, c) }()
	time.Sleep(2 * time.Second)
	return func() string { return <-done }
}

// readerEvents lists the brokers' Reader events, which tell where consumers read or are redirected to, each as "node
// state replica".
func (s rackScene) readerEvents() (all []string) {
	for _, e := range s.events.Kept() {
		if e.Kind == event.Reader {
			all = append(all, fmt.Sprint(e.Node, " ", e.State, " ", e.Replica))
		}
	}
	return all
}

// lastReading returns the newest event that shows a consumer reading from a leader or follower, as "node state
// replica", or "" if there is none.
func (s rackScene) lastReading() (last string) {
	for _, e := range s.readerEvents() {
		if strings.Contains(e, "follower") || strings.Contains(e, "leader") {
			last = e
		}
	}
	return last
}

// A rackConsumer is a franz-go consumer with a rack. It reads committed records, and reports an error instead of
// resetting its offset.
type rackConsumer struct {
	mu     sync.Mutex // guards values
	values []string
}

func (s *scene) startConsumer(rack string) *rackConsumer {
	client := clusterClient(s.T, s.Cluster, kgo.ConsumeTopics("t"), kgo.Rack(rack), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.ConsumeResetOffset(kgo.NoResetOffset().AtStart()))
	c, done := new(rackConsumer), make(chan struct{})
	ctx, cancel := context.WithCancel(s.Context())
	s.Cleanup(func() {
		cancel()
		<-done
	})
	go func() {
		defer close(done)
		for fetches := client.PollFetches(ctx); ctx.Err() == nil; fetches = client.PollFetches(ctx) {
			if err := fetches.Err(); err != nil {
				s.Errorf("consumer in rack %s: %v", rack, err)
				return
			}
			c.mu.Lock()
			fetches.EachRecord(func(r *kgo.Record) { c.values = append(c.values, string(r.Value)) })
			c.mu.Unlock()
		}
	}()
	return c
}

func (c *rackConsumer) read() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.values)
}

// wantRead sleeps for within in virtual time, and asserts that c has read exactly the values want by then.
func (s *scene) wantRead(c *rackConsumer, within time.Duration, want ...string) {
	s.Helper()
	time.Sleep(within)
	if got := c.read(); !slices.Equal(got, want) {
		s.Errorf("after %v the consumer has read %v, want %v", within, got, want)
	}
}
