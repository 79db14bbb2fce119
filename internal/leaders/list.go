package leaders

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// List calls list, which asks all brokers for the groups or transactional ids that they store in topic. gap is why the result may
// lack some, although no broker has reported an error. err is the error of list, or of the request before it.
func List(ctx context.Context, client kmsg.Requestor, topic string, list func() error) (gap, err error) {
	// A request that names a missing or forbidden topic would be reported as a client's error.
	before, err := leadersOf(ctx, client, topic, nil)
	if err != nil {
		return nil, err
	}
	err = list()
	switch gap = Missing(kadm.TopicDetails{topic: {Partitions: before}}, topic); {
	case gap != nil, err != nil:
		return gap, err
	case len(before) == 0:
		return hiddenGap(ctx, client, topic), nil
	}
	after, gap := leadersOf(ctx, client, topic, named(topic))
	isSame := func(a, b kadm.PartitionDetail) bool { return a.Leader == b.Leader && a.LeaderEpoch == b.LeaderEpoch }
	if gap == nil && !maps.EqualFunc(before, after, isSame) {
		gap = changedError(topic)
	}
	return gap, nil
}

// A changedError is the name of a topic in which an election has overlapped with a list. It wraps kerr.LeaderNotAvailable.
type changedError string

func (e changedError) Error() string { return "a leader of " + string(e) + " has changed meanwhile" }

func (changedError) Unwrap() error { return kerr.LeaderNotAvailable }

func named(topic string) []kmsg.MetadataRequestTopic {
	return []kmsg.MetadataRequestTopic{{Topic: &topic}}
}

// leadersOf requests the metadata of topics, or of all if that is nil, and returns the partitions of topic with their leaders.
// Unlike kadm, it uses no cache.
func leadersOf(ctx context.Context, client kmsg.Requestor, topic string, topics []kmsg.MetadataRequestTopic) (kadm.PartitionDetails, error) {
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = topics
	response, err := request.RequestWith(ctx, client)
	if err != nil {
		return nil, err
	}
	partitions, err := kadm.PartitionDetails{}, kerr.ErrorForCode(response.ErrorCode)
	for _, t := range response.Topics {
		if t.Topic == nil || *t.Topic != topic {
			continue
		}
		err = errors.Join(err, kerr.ErrorForCode(t.ErrorCode))
		for _, p := range t.Partitions {
			partitions[p.Partition] = kadm.PartitionDetail{Partition: p.Partition, Leader: p.Leader, LeaderEpoch: p.LeaderEpoch}
		}
	}
	return partitions, err
}

// hiddenGap returns an error if the user may not see the leaders of topic, and a broker that may be its only replica is fenced.
func hiddenGap(ctx context.Context, client kmsg.Requestor, topic string) error {
	request := kmsg.NewPtrDescribeClusterRequest()
	request.IncludeFencedBrokers, request.EndpointType = true, 1
	response, err := request.RequestWith(ctx, client)
	if err != nil {
		return ctx.Err() // older brokers lack this request, and name no fenced ones
	}
	at := slices.IndexFunc(response.Brokers, func(b kmsg.DescribeClusterResponseBroker) bool { return b.IsFenced })
	if at < 0 {
		return nil
	}
	if _, err := leadersOf(ctx, client, topic, named(topic)); !errors.Is(err, kerr.TopicAuthorizationFailed) {
		return ctx.Err()
	}
	return fmt.Errorf("broker %d is fenced, and this user may not describe %s", response.Brokers[at].NodeID, topic)
}
