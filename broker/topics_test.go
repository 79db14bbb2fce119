package broker

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func metadataOf(t *testing.T, b *core, topics ...string) []kmsg.MetadataResponseTopic {
	t.Helper()
	req := kmsg.NewPtrMetadataRequest()
	req.Version, req.AllowAutoTopicCreation = 12, false
	for _, name := range topics {
		one := kmsg.NewMetadataRequestTopic()
		one.Topic = &name
		req.Topics = append(req.Topics, one)
	}
	return ask(t, b, req, kmsg.NewPtrMetadataResponse()).Topics
}

func TestMetadataAnswersATopicOnce(t *testing.T) {
	b, _ := open(t, nil)
	if err := b.EnsureTopic(t.Context(), "a", 1); err != nil {
		t.Fatal(err)
	}
	if got := metadataOf(t, b, "a", "none", "a", "none"); len(got) != 2 || *got[0].Topic != "a" || *got[1].Topic != "none" {
		t.Errorf("got %+v, want one entry for a and one for none", got)
	}
}

// Metadata with auto-creation creates the valid topics and returns UNKNOWN_TOPIC_OR_PARTITION whether or not a creation
// succeeded, except for invalid names and requests. Name collisions are checked only against topics that existed before
// the request. Recorded from Apache Kafka 4.3.1.
func TestMetadataThatCreatesTopics(t *testing.T) {
	named := func(names ...string) (topics []kmsg.MetadataRequestTopic) {
		for _, name := range names {
			topics = append(topics, kmsg.MetadataRequestTopic{Topic: &name})
		}
		return topics
	}
	unknown, none := kerr.UnknownTopicOrPartition.Code, []string(nil)
	for _, test := range []struct {
		what       string
		properties map[string]string
		version    int16
		ask        []kmsg.MetadataRequestTopic
		want       int16 // of each topic
		created    []string
	}{
		{"new topics", nil, 12, named("a", "b"), unknown, []string{"a", "b"}},
		{"names that differ by '.' and '_'", nil, 12, named("x.y", "x_y"), unknown, []string{"x.y", "x_y"}},
		{"such a name beside an older topic", nil, 12, named("old_topic"), unknown, none},
		{"more replicas than brokers", map[string]string{"default.replication.factor": "3"}, 12, named("a"), unknown, none},
		{"Kafka's own log", nil, 12, named("__cluster_metadata"), unknown, none},
		{"an invalid name", nil, 12, named("a b"), kerr.InvalidTopicException.Code, none},
		{"an id before version 12", nil, 11, append(named("a"), kmsg.MetadataRequestTopic{TopicID: [16]byte{1}}), kerr.InvalidRequest.Code, none},
		{"no name before version 12", nil, 10, append(named("a"), kmsg.MetadataRequestTopic{}), kerr.InvalidRequest.Code, none},
	} {
		t.Run(test.what, func(t *testing.T) {
			b, _ := open(t, test.properties)
			if err := b.EnsureNewTopic(t.Context(), NewTopic{Name: "old.topic", Replicas: 1}); err != nil {
				t.Fatal(err)
			}
			req := kmsg.NewPtrMetadataRequest()
			req.Version, req.AllowAutoTopicCreation, req.Topics = test.version, true, test.ask
			got := ask(t, b, req, kmsg.NewPtrMetadataResponse()).Topics
			if len(got) != len(test.ask) {
				t.Errorf("%d topics in the answer, want %d", len(got), len(test.ask))
			}
			for _, one := range got {
				if one.ErrorCode != test.want {
					t.Errorf("%v: %v, want %v", one.Topic, kerr.ErrorForCode(one.ErrorCode), kerr.ErrorForCode(test.want))
				}
			}
			var created []string
			for _, one := range b.image().Topics() {
				if one.Name != "old.topic" {
					created = append(created, one.Name)
				}
			}
			if slices.Sort(created); !slices.Equal(created, test.created) {
				t.Errorf("created %q, want %q", created, test.created)
			}
		})
	}
}

// A Metadata request for all topics omits a new topic until it has leaders or the duration firstLeaders has passed; a
// request by name always returns it. Kafka's topics have leaders from the start, and kafkajs discards a whole topic
// list if one topic has none.
func TestNewTopicsAreListedOnceTheyHaveLeaders(t *testing.T) {
	for _, test := range []struct {
		led, asked time.Duration
		listed     bool
	}{
		{time.Second, 0, false},
		{time.Second, 3 * time.Second, true},
		{time.Minute, firstLeaders - time.Second, false},
		{time.Minute, firstLeaders + time.Second, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			b, _ := withoutLeader(t, test.led)
			time.Sleep(test.asked)
			if got := metadataOf(t, b); (len(got) == 1) != test.listed {
				t.Errorf("leaders after %v, asked after %v: %d topics, want the new one among them: %v", test.led, test.asked, len(got), test.listed)
			}
			if got := metadataOf(t, b, "t"); len(got) != 1 || got[0].ErrorCode != 0 {
				t.Errorf("asked by name: %+v, want the topic", got)
			}
		})
	}
}

// Once topicStart.listed has included a new topic in listings, it keeps doing so even without leaders, because
// consumers treat a topic that disappears from the list as deleted.
func TestListedTopicsStayListed(t *testing.T) {
	begin := &topicStart{since: time.Now()}
	for i, test := range []struct{ led, want bool }{{false, false}, {true, true}, {false, true}} {
		if got := begin.listed(test.led); got != test.want {
			t.Errorf("look %d, with leaders: %v: listed %v, want %v", i, test.led, got, test.want)
		}
	}
}

// A topic that a DeleteTopics request names twice, by name or by id, gets one INVALID_REQUEST and is not deleted.
func TestDeleteTopicsRefusesATopicNamedTwice(t *testing.T) {
	b, _ := open(t, nil)
	if err := b.EnsureTopic(t.Context(), "a", 1); err != nil {
		t.Fatal(err)
	}
	a, _ := b.image().Topic("a")
	byName, byID := kmsg.DeleteTopicsRequestTopic{Topic: &a.Name}, kmsg.DeleteTopicsRequestTopic{TopicID: a.ID}
	for i, topics := range [][]kmsg.DeleteTopicsRequestTopic{{byName, byID}, {byID, byName}, {byID, byID}, {byName, byName}} {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			req := kmsg.NewPtrDeleteTopicsRequest()
			req.Version, req.TimeoutMillis, req.Topics = 6, 5000, topics
			got := ask(t, b, req, kmsg.NewPtrDeleteTopicsResponse()).Topics
			if len(got) != 1 || got[0].ErrorCode != kerr.InvalidRequest.Code {
				t.Errorf("got %+v, want INVALID_REQUEST once", got)
			}
			if _, ok := b.image().Topic("a"); !ok {
				t.Fatal("the topic is deleted")
			}
		})
	}
}

// CreatePartitions with a null assignment succeeds and leaves the placement to the broker; with an empty list it fails
// with INVALID_REPLICA_ASSIGNMENT.
func TestCreatePartitionsTellsNoneFromNull(t *testing.T) {
	b, _ := open(t, nil)
	if err := b.EnsureTopic(t.Context(), "a", 1); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		assignment []kmsg.CreatePartitionsRequestTopicAssignment
		want       int16
	}{
		{[]kmsg.CreatePartitionsRequestTopicAssignment{}, kerr.InvalidReplicaAssignment.Code},
		{nil, 0},
	} {
		req := kmsg.NewPtrCreatePartitionsRequest()
		req.Version, req.TimeoutMillis = 3, 5000
		req.Topics = []kmsg.CreatePartitionsRequestTopic{{Topic: "a", Count: 3, Assignment: test.assignment}}
		if got := ask(t, b, req, kmsg.NewPtrCreatePartitionsResponse()).Topics[0]; got.ErrorCode != test.want {
			t.Errorf("%v: %v, want %v", test.assignment, kerr.ErrorForCode(got.ErrorCode), kerr.ErrorForCode(test.want))
		}
	}
}

// The list of all topics is not sorted, even for a client that leaves out the internal topics. With more than two, it is not
// sorted in reverse either.
func TestMetadataDoesNotSortAllTopics(t *testing.T) {
	internals := []string{offsetsTopic, txnTopic, shareTopic}
	for internal := range len(internals) + 1 {
		synctest.Test(t, func(t *testing.T) {
			b, _ := open(t, map[string]string{
				"offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1",
				"share.coordinator.state.topic.num.partitions": "1",
			})
			for _, name := range internals[:internal] {
				if err := b.ensureInternal(t.Context(), name); err != nil {
					t.Fatal(err)
				}
			}
			list := func() (names []string) {
				for _, one := range metadataOf(t, b) {
					if !one.IsInternal {
						names = append(names, *one.Topic)
					}
				}
				return names
			}
			var created []string
			for i := range 9 {
				created = append(created, fmt.Sprint("t", i))
				if err := b.EnsureTopic(t.Context(), created[i], 1); err != nil {
					t.Fatal(err)
				}
				got := list()
				if !slices.Equal(slices.Sorted(slices.Values(got)), created) || !slices.Equal(got, list()) {
					t.Fatalf("got %v and %v, want one order of %v", got, list(), created)
				}
				if len(got) > 1 && slices.IsSorted(got) {
					t.Errorf("beside %d internal topics, the order is %v", internal, got)
				}
				if slices.Reverse(got); len(got) > 2 && slices.IsSorted(got) {
					t.Errorf("beside %d internal topics, the order is the reverse of %v", internal, got)
				}
			}
		})
	}
}
