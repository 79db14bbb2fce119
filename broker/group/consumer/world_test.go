package consumer

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A world is a group with its clock and the cluster's topics. Every change is encoded as records and decoded again.
type world struct {
	fatal  func(format string, args ...any)
	group  *Group
	now    time.Time
	topics topics
	seen   int64 // the version of the topics that the group has seen
	config Config
	news   []string // descriptions of the records stored since the last reset
}

type topics struct {
	all     map[string]Topic
	version int64
}

func (t topics) ByName(name string) (Topic, bool) { topic, ok := t.all[name]; return topic, ok }

func (t topics) ByID(id TopicID) (Topic, bool) {
	for _, topic := range t.all {
		if topic.ID == id {
			return topic, true
		}
	}
	return Topic{}, false
}

func (t topics) Racks(_ Topic, partition int32) []string {
	return []string{"rack-" + strconv.Itoa(int(partition%2))}
}

func (t topics) Version() int64 { return t.version }

func newWorld(fatal func(format string, args ...any)) *world {
	return &world{
		fatal: fatal, group: New("g"), now: time.UnixMilli(1_000_000), topics: topics{all: map[string]Topic{}},
		config: Config{
			HeartbeatInterval:  5 * time.Second,
			SessionTimeout:     45 * time.Second,
			AssignmentInterval: time.Second,
			MaxSize:            100,
			MaxMetadataSize:    1 << 20,
			Assignors:          []string{UniformAssignor, RangeAssignor},
			Migration:          Migration{Upgrade: true, Downgrade: true},
			ClassicMaxSize:     100,
		},
	}
}

// setTopic creates a topic or changes its number of partitions.
func (w *world) setTopic(name string, partitions int32) {
	w.topics.version++
	t, ok := w.topics.all[name]
	if !ok {
		t = Topic{Name: name, ID: TopicID{byte(len(w.topics.all) + 1)}}
	}
	t.Partitions = partitions
	w.topics.all[name] = t
}

func (w *world) env() Env {
	return Env{Now: w.now, Topics: w.topics, Config: w.config, TopicsChanged: w.seen != w.topics.version}
}

// commit encodes the records of an outcome, decodes them, and applies them to the group. It appends descriptions of the
// changes to w.news, and fails the test if the encoding or decoding fails.
func (w *world) commit(out Outcome) {
	if out.TopicsCompared {
		w.seen = w.topics.version
	}
	var encoder Encoder
	var decoder Decoder
	for _, r := range out.Records {
		key, value, err := encoder.Encode(r)
		if err != nil {
			w.fatal("%v: %v", r, err)
		}
		got, err := decoder.Decode(key, value)
		if err != nil {
			w.fatal("%v: %v", r, err)
		}
		w.group.Apply(got)
		w.news = append(w.news, "log: "+w.show(got))
	}
	if out.Reason != "" {
		w.news = append(w.news, "because: "+out.Reason)
	}
	if c := out.Classic; c != nil {
		w.news = append(w.news, fmt.Sprintf("becomes a classic group: generation %d, protocol %s, rebalance %v",
			c.Generation, c.Protocol, c.Rebalance))
		w.group = New("g")
	}
	if len(out.Resolve) > 0 {
		w.news = append(w.news, "to resolve: "+strings.Join(out.Resolve, " "))
	}
}

// show formats a group record or tombstone as one line of text for golden files.
func (w *world) show(r Record) string {
	name := map[Kind]string{
		KindGroup:   "group",
		KindMember:  "member",
		KindTargets: "targets",
		KindTarget:  "target",
		KindCurrent: "current",
		KindPattern: "pattern",
		KindStates:  "states",
	}[r.Kind]
	text := strings.TrimSpace(name + " " + r.Name)
	switch v := r.Value.(type) {
	case nil:
		return "no " + text
	case GroupValue:
		return fmt.Sprintf("%s epoch %d", text, v.Epoch)
	case TargetsValue:
		return fmt.Sprintf("%s epoch %d", text, v.Epoch)
	case Target:
		return text + " " + w.partitions(v)
	case States:
		return fmt.Sprintf("%s of %s, unsure %s", text, w.partitions(v.Initialized), w.partitions(v.Unsure))
	case Resolved:
		return fmt.Sprintf("%s %v", text, v.Topics)
	case *Current:
		state := [...]string{"stable", "unrevoked", "unreleased"}[v.State]
		text += fmt.Sprintf(" epoch %d after %d, %s, has %s", v.Epoch, v.PreviousEpoch, state, w.partitions(v.Assigned.partitions()))
		if len(v.Revoking) > 0 {
			text += ", gives back " + w.partitions(v.Revoking.partitions())
		}
		return text
	}
	s := r.Value.(*Subscription)
	text += fmt.Sprintf(" topics %v", s.Topics)
	if s.Pattern != "" {
		text += " pattern " + s.Pattern
	}
	if s.InstanceID != nil {
		text += " instance " + *s.InstanceID
	}
	if s.Classic != nil {
		text += " classic"
	}
	return text
}

func (w *world) partitions(list []Partition) string {
	var parts []string
	for _, of := range byTopic(list) {
		t, _ := w.topics.ByID(of[0].Topic)
		parts = append(parts, t.Name+":"+strings.Trim(strings.ReplaceAll(fmt.Sprint(indexes(of)), " ", ","), "[]"))
	}
	if len(parts) == 0 {
		return "nothing"
	}
	return strings.Join(parts, ";")
}

// heartbeat validates and handles a ConsumerGroupHeartbeat, applies the resulting records to the test's group, and
// returns the response.
func (w *world) heartbeat(req *kmsg.ConsumerGroupHeartbeatRequest) (kmsg.ConsumerGroupHeartbeatResponse, error) {
	req.Group, req.Version = "g", 1
	if err := CheckHeartbeat(req, w.config.Assignors); err != nil {
		return kmsg.ConsumerGroupHeartbeatResponse{}, err
	}
	out, resp, err := w.group.Heartbeat(req, Client{"app", "/127.0.0.1"}, w.env())
	if err == nil {
		w.commit(out)
	}
	return resp, err
}

// wirePartitions converts partitions to their form in a heartbeat request.
func wirePartitions(list []Partition) []kmsg.ConsumerGroupHeartbeatRequestTopic {
	topics := []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	for _, of := range byTopic(slices.SortedFunc(slices.Values(list), comparePartitions)) {
		topics = append(topics, kmsg.ConsumerGroupHeartbeatRequestTopic{TopicID: of[0].Topic, Partitions: indexes(of)})
	}
	return topics
}

// subscription encodes the metadata of a classic member.
func (w *world) subscription(topics []string, owned []Partition) []byte {
	reported := kmsg.ConsumerMemberMetadata{Version: 1, Topics: topics}
	for _, of := range byTopic(slices.SortedFunc(slices.Values(owned), comparePartitions)) {
		t, _ := w.topics.ByID(of[0].Topic)
		reported.OwnedPartitions = append(reported.OwnedPartitions,
			kmsg.ConsumerMemberMetadataOwnedPartition{Topic: t.Name, Partitions: indexes(of)})
	}
	return reported.AppendTo(nil)
}

func (w *world) joinRequest(id string, instance *string, topics []string, owned []Partition) *kmsg.JoinGroupRequest {
	req := kmsg.NewPtrJoinGroupRequest()
	req.Group = "g"
	req.MemberID = id
	req.InstanceID = instance
	req.ProtocolType = "consumer"
	req.SessionTimeoutMillis, req.RebalanceTimeoutMillis = 30_000, 60_000
	req.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "cooperative-sticky", Metadata: w.subscription(topics, owned)}}
	return req
}
