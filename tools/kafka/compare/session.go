package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A broker is one of the two brokers, with the topics that its probes share.
type broker struct {
	address string
	timeout time.Duration // for one response, and for one step of a setup
	records topic         // has three records in the first of two partitions, and never changes
	markers topic         // takes the markers of transactions, and is never read
}

type topic struct {
	name        string
	id          [16]byte
	leaderEpoch int32
}

// A session runs one probe on one broker. The topic, group, transactional id and user that it creates all have its name.
type session struct {
	*broker
	conn    conn
	name    string
	version int16    // of the request that the probe varies
	topics  []string // to delete at the end
}

// A setupFailure is the panic with which a session gives up. Only broker.within recovers it.
type setupFailure struct{ error }

// within calls f with a new session, and returns the reason if a step of f has failed.
func (b *broker) within(name string, version int16, f func(*session)) (err error) {
	s := &session{broker: b, conn: conn{address: b.address, timeout: b.timeout}, name: name, version: version}
	defer s.conn.close()
	defer func() {
		switch p := recover().(type) {
		case nil:
		case setupFailure:
			err = p.error
		default:
			panic(p)
		}
	}()
	f(s)
	if len(s.topics) > 0 { // some of them may not exist
		_, err = s.conn.send(&kmsg.DeleteTopicsRequest{Version: 5, TopicNames: s.topics, TimeoutMillis: timeoutMillis})
	}
	return err
}

// until repeats request until done returns true.
func (s *session) until(request kmsg.Request, done func(kmsg.Response, observation) bool) kmsg.Response {
	deadline := time.Now().Add(s.timeout)
	for pause := 5 * time.Millisecond; ; pause = min(2*pause, 200*time.Millisecond) {
		response, err := s.conn.send(request)
		o := observe("", response, err)
		if err == nil && done(response, o) {
			return response
		}
		if err != nil || time.Now().After(deadline) {
			panic(setupFailure{fmt.Errorf("%s beside the probe: %s", kmsg.NameForKey(request.Key()), o.summary())})
		}
		time.Sleep(pause)
	}
}

// must repeats request until its response has no error, as a client does while a leader or a coordinator is not ready.
func must[R kmsg.Response](s *session, request kmsg.Request) R {
	return s.until(request, func(_ kmsg.Response, o observation) bool { return o.codes == accepted }).(R)
}

// do is like must, for a caller that does not need the response.
func (s *session) do(request kmsg.Request) { must[kmsg.Response](s, request) }

// awaitMetadata returns when the broker has applied all earlier changes of the metadata, which Kafka does after it has responded.
// It makes two further changes: once the second is visible, each part of the broker has seen what came before the first.
func (s *session) awaitMetadata() {
	client := s.name + "-barrier"
	change := quotaChange("client-id", client, "consumer_byte_rate")
	for _, remove := range []bool{false, true} {
		change.Entries[0].Ops[0].Remove = remove
		s.do(change)
		s.until(quotaQuery("client-id", client), func(r kmsg.Response, _ observation) bool {
			return remove == (len(r.(*kmsg.DescribeClientQuotasResponse).Entries) == 0)
		})
	}
}

// A reader returns requests that read back the objects with the given name.
type reader func(s *session, name string) []kmsg.Request

// readBack adds to facts what read finds under name. It waits for transactions that are ending.
func (s *session) readBack(read reader, name, prefix string, facts map[string]string) {
	for _, request := range read(s, name) {
		response := s.until(request, func(_ kmsg.Response, o observation) bool {
			return request.Key() != kmsg.DescribeTransactions.Int16() || !strings.HasPrefix(o.facts["State"], "Prepare")
		})
		key := prefix + kmsg.NameForKey(request.Key())
		o := observe(key+".", response, nil)
		facts[key] = o.codes
		maps.Copy(facts, o.facts)
	}
}

func readTopic(s *session, name string) []kmsg.Request {
	if !slices.Contains(s.topics, name) {
		s.topics = append(s.topics, name)
	}
	return []kmsg.Request{
		&kmsg.MetadataRequest{Version: 9, Topics: []kmsg.MetadataRequestTopic{{Topic: &name}}},
		describeConfigs(kmsg.ConfigResourceTypeTopic, name),
		fetch(topic{name: name, leaderEpoch: -1}, 12, 3),
	}
}

func readGroupConfigs(_ *session, name string) []kmsg.Request {
	return []kmsg.Request{describeConfigs(kmsg.ConfigResourceTypeGroupConfig, name)}
}

func readOffsets(_ *session, name string) []kmsg.Request {
	return []kmsg.Request{&kmsg.OffsetFetchRequest{Version: 7, Group: name, RequireStable: true}}
}

func readClassicGroup(s *session, name string) []kmsg.Request {
	return append(readOffsets(s, name), &kmsg.DescribeGroupsRequest{Version: 5, Groups: []string{name}})
}

func readConsumerGroup(_ *session, name string) []kmsg.Request {
	return []kmsg.Request{&kmsg.ConsumerGroupDescribeRequest{Groups: []string{name}}}
}

func readShareOffsets(_ *session, name string) []kmsg.Request {
	return []kmsg.Request{&kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: name}}}}
}

func readTransaction(_ *session, name string) []kmsg.Request {
	return []kmsg.Request{&kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{name}}}
}

func readACLs(_ *session, name string) []kmsg.Request {
	return []kmsg.Request{&kmsg.DescribeACLsRequest{
		Version: 3, ResourceType: kmsg.ACLResourceTypeAny, ResourceName: &name, ResourcePatternType: kmsg.ACLResourcePatternTypeAny,
		Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
	}}
}

func readQuotas(_ *session, name string) []kmsg.Request {
	return []kmsg.Request{quotaQuery("user", name)}
}

func readUser(_ *session, name string) []kmsg.Request {
	return []kmsg.Request{&kmsg.DescribeUserSCRAMCredentialsRequest{Users: []kmsg.DescribeUserSCRAMCredentialsRequestUser{{Name: name}}}}
}
