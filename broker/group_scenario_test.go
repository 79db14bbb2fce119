package broker_test

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/testing/scenario"
)

// The broker's responses to the group requests in testdata/groups match those recorded from Apache Kafka 4.3.1 (4.4.0 for
// assignor.txt and topics.txt), except for the differences that the files list. The files have the same format as those
// about configs; see performer. A command is a name, a group, and arguments, most of them key=value:
//
//	coordinator GROUP                      FindCoordinator, until the group can be used
//	topic, grow NAME PARTITIONS            CreateTopics, CreatePartitions; drop NAME, DeleteTopics
//	beat GROUP MEMBER epoch=0 topics=a,b   ConsumerGroupHeartbeat; regex= has=a:0,1 instance= rack= assignor= timeout=
//	join GROUP MEMBER topics=a             JoinGroup; has= instance= protocols=range,cooperative-sticky session=
//	sync, classic, leave GROUP MEMBER      SyncGroup, Heartbeat and LeaveGroup; generation= instance=
//	commit GROUP MEMBER epoch=1 a:0=5      OffsetCommit; fetch GROUP MEMBER epoch=1 a:0
//	describe, old, forget, delete GROUP    ConsumerGroupDescribe, DescribeGroups, OffsetDelete of a:0, DeleteGroups
//	list type= state= GROUP                ListGroups, of this group alone
//	match REGEX                            the topics of a new member that subscribes to a regular expression
//	config GROUP name=value                IncrementalAlterConfigs; -name deletes
//	wait 1s
//
// share_scenario_test.go has the commands for share groups.
//
// A member keeps the id that it was given. Its epoch and generation are those of its last response, unless the command
// names others.
func TestGroupScenarios(t *testing.T) {
	members := map[string]*scenarioMember{}
	playScenarios(t, "testdata/groups/*.txt", func(t *testing.T, c *kgo.Client, request string) string {
		if expression, ok := strings.CutPrefix(request, "match "); ok {
			return subscribe(t, c, expression)
		}
		s := groupScenario{T: t, c: c, members: members}
		s.name, s.args = scenario.Args(request)
		return s.run(strings.Fields(request))
	})
}

type scenarioMember struct {
	id    string
	epoch int32
}

type groupScenario struct {
	*testing.T
	c       *kgo.Client
	members map[string]*scenarioMember
	name    string
	args    map[string]string
}

func (s groupScenario) run(fields []string) string {
	switch s.name {
	case "topic":
		return s.create()
	case "grow":
		req := kmsg.NewPtrCreatePartitionsRequest()
		topic := kmsg.NewCreatePartitionsRequestTopic()
		topic.Topic, topic.Count = s.args["0"], s.number("1", 1)
		req.Topics, req.TimeoutMillis = append(req.Topics, topic), 5000
		return errorName(answered(s.T, s.c, req, new(kmsg.CreatePartitionsResponse)).Topics[0].ErrorCode)
	case "drop":
		ids, _ := s.topicIDs()
		req := kmsg.NewPtrDeleteTopicsRequest()
		topic := kmsg.NewDeleteTopicsRequestTopic()
		topic.TopicID = ids[s.args["0"]]
		req.Topics, req.TimeoutMillis = append(req.Topics, topic), 5000
		return errorName(answered(s.T, s.c, req, new(kmsg.DeleteTopicsResponse)).Topics[0].ErrorCode)
	case "coordinator":
		return s.coordinator()
	case "wait":
		d, err := time.ParseDuration(s.args["0"])
		if err != nil {
			s.Fatal(err)
		}
		time.Sleep(d) // in a bubble this takes no time
		return "done"
	case "beat":
		return s.beat()
	case "join":
		return s.join()
	case "sync", "classic", "leave":
		return s.classic()
	case "commit", "fetch", "forget":
		return s.offsets(fields)
	case "share":
		return s.share()
	case "shared":
		return s.describeShared()
	case "places", "move", "lose":
		return s.places(fields[2:])
	case "describe":
		return s.describe()
	case "old":
		return s.describeOld()
	case "delete":
		req := kmsg.NewPtrDeleteGroupsRequest()
		req.Groups = []string{s.group()}
		return errorName(answered(s.T, s.c, req, new(kmsg.DeleteGroupsResponse)).Groups[0].ErrorCode)
	case "list":
		return s.list()
	case "config":
		req := kmsg.NewPtrIncrementalAlterConfigsRequest()
		resource := kmsg.NewIncrementalAlterConfigsRequestResource()
		resource.ResourceType, resource.ResourceName = kmsg.ConfigResourceTypeGroupConfig, s.group()
		resource.Configs = append(resource.Configs, op(fields[2]))
		req.Resources = append(req.Resources, resource)
		answer := answered(s.T, s.c, req, new(kmsg.IncrementalAlterConfigsResponse)).Resources[0]
		return verdict(answer.ErrorCode, answer.ErrorMessage)
	}
	s.Fatalf("unknown command %q", s.name)
	return ""
}

func errorName(c int16) string {
	if c == 0 {
		return "ok"
	}
	return kerr.TypedErrorForCode(c).Message
}

func (s groupScenario) group() string { return s.args["0"] }

// member returns the stored state of the group member that the scenario step names, and creates it on first use.
func (s groupScenario) member() *scenarioMember {
	name := s.group() + "/" + s.args["1"]
	if s.members[name] == nil {
		s.members[name] = &scenarioMember{}
	}
	return s.members[name]
}

func (s groupScenario) optional(key string) *string {
	if v, ok := s.args[key]; ok {
		return &v
	}
	return nil
}

func (s groupScenario) number(key string, fallback int32) int32 {
	v, ok := s.args[key]
	if !ok {
		return fallback
	}
	n, err := strconv.Atoi(v)
	if err != nil {
		s.Fatal(err)
	}
	return int32(n)
}

func (s groupScenario) create() string {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.TimeoutMillis = 5000
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = s.args["0"], s.number("1", 1), 1
	req.Topics = append(req.Topics, topic)
	return errorName(answered(s.T, s.c, req, new(kmsg.CreateTopicsResponse)).Topics[0].ErrorCode)
}

// coordinator has the broker create __consumer_offsets, and waits until the partition of the scenario step's group is
// served. It returns "ok", or "not served" after ten seconds.
func (s groupScenario) coordinator() string {
	find := kmsg.NewPtrFindCoordinatorRequest()
	find.CoordinatorKeys = []string{s.group()}
	old := kmsg.NewPtrDescribeGroupsRequest()
	old.Groups = []string{s.group()}
	for range 100 {
		found := answered(s.T, s.c, find, new(kmsg.FindCoordinatorResponse)).Coordinators[0].ErrorCode
		if found == 0 && answered(s.T, s.c, old, new(kmsg.DescribeGroupsResponse)).Groups[0].ErrorCode == kerr.GroupIDNotFound.Code {
			return "ok"
		}
		time.Sleep(100 * time.Millisecond)
	}
	return "not served"
}

// topicIDs requests the metadata of all topics, and returns their ids by name and their names by id.
func (s groupScenario) topicIDs() (ids map[string][16]byte, names map[[16]byte]string) {
	ids, names = map[string][16]byte{}, map[[16]byte]string{}
	req := kmsg.NewPtrMetadataRequest()
	for _, t := range answered(s.T, s.c, req, new(kmsg.MetadataResponse)).Topics {
		ids[*t.Topic], names[t.TopicID] = t.TopicID, *t.Topic
	}
	return ids, names
}

// partitions parses a list such as a:0,1;b:2 into partition numbers by topic.
func (s groupScenario) partitions(text string) map[string][]int32 {
	found := map[string][]int32{}
	for part := range strings.SplitSeq(text, ";") {
		topic, list, _ := strings.Cut(part, ":")
		for n := range strings.SplitSeq(list, ",") {
			if index, err := strconv.Atoi(n); err == nil {
				found[topic] = append(found[topic], int32(index))
			}
		}
	}
	return found
}

func shownPartitions(byTopic map[string][]int32) string {
	var parts []string
	for topic, list := range byTopic {
		slices.Sort(list)
		parts = append(parts, topic+":"+strings.Trim(strings.ReplaceAll(fmt.Sprint(list), " ", ","), "[]"))
	}
	slices.Sort(parts)
	return cmp.Or(strings.Join(parts, ";"), "nothing")
}

func (s groupScenario) beat() string {
	m := s.member()
	if m.id == "" {
		m.id = s.args["1"]
	}
	ids, names := s.topicIDs()
	req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.Group, req.MemberID, req.MemberEpoch = s.group(), m.id, s.number("epoch", m.epoch)
	req.InstanceID, req.RackID, req.ServerAssignor, req.SubscribedTopicRegex = s.optional("instance"), s.optional("rack"), s.optional("assignor"), s.optional("regex")
	if topics := s.optional("topics"); topics != nil {
		req.SubscribedTopicNames = strings.FieldsFunc(*topics, func(r rune) bool { return r == ',' })
	}
	if req.MemberEpoch == 0 {
		req.RebalanceTimeoutMillis, req.Topics = 30_000, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	}
	req.RebalanceTimeoutMillis = s.number("timeout", req.RebalanceTimeoutMillis)
	if has := s.optional("has"); has != nil {
		req.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
		for topic, list := range s.partitions(*has) {
			req.Topics = append(req.Topics, kmsg.ConsumerGroupHeartbeatRequestTopic{TopicID: ids[topic], Partitions: list})
		}
	}
	resp := answered(s.T, s.c, req, new(kmsg.ConsumerGroupHeartbeatResponse))
	if resp.ErrorCode != 0 {
		return errorName(resp.ErrorCode)
	}
	m.epoch = resp.MemberEpoch
	text := fmt.Sprintf("epoch %d", resp.MemberEpoch)
	if *resp.MemberID != m.id {
		text += " as another member"
	}
	if resp.HeartbeatIntervalMillis != 5000 {
		text += fmt.Sprintf(", heartbeat every %d ms", resp.HeartbeatIntervalMillis)
	}
	if resp.Assignment != nil {
		has := map[string][]int32{}
		for _, t := range resp.Assignment.Topics {
			has[names[t.TopicID]] = t.Partitions
		}
		text += ", has " + shownPartitions(has)
	}
	return text
}

func (s groupScenario) join() string {
	m := s.member()
	req := kmsg.NewPtrJoinGroupRequest()
	req.Group, req.MemberID, req.InstanceID, req.ProtocolType = s.group(), m.id, s.optional("instance"), cmp.Or(s.args["type"], "consumer")
	req.SessionTimeoutMillis, req.RebalanceTimeoutMillis = s.number("session", 30_000), s.number("timeout", 30_000)
	said := kmsg.NewConsumerMemberMetadata()
	said.Version, said.Topics = 1, strings.Split(s.args["topics"], ",")
	for topic, list := range s.partitions(s.args["has"]) {
		said.OwnedPartitions = append(said.OwnedPartitions, kmsg.ConsumerMemberMetadataOwnedPartition{Topic: topic, Partitions: list})
	}
	for name := range strings.SplitSeq(cmp.Or(s.args["protocols"], "range"), ",") {
		p := kmsg.NewJoinGroupRequestProtocol()
		p.Name, p.Metadata = name, said.AppendTo(nil)
		req.Protocols = append(req.Protocols, p)
	}
	resp := answered(s.T, s.c, req, new(kmsg.JoinGroupResponse))
	if resp.MemberID != "" {
		m.id = resp.MemberID
	}
	if resp.ErrorCode != 0 {
		return errorName(resp.ErrorCode)
	}
	m.epoch = resp.Generation
	leads := ""
	if resp.LeaderID == m.id {
		leads = fmt.Sprintf(", leads %d", len(resp.Members))
	}
	return fmt.Sprintf("generation %d, %s %s%s", resp.Generation, *resp.ProtocolType, *resp.Protocol, leads)
}

// classic sends SyncGroup, Heartbeat or LeaveGroup, whichever the scenario step names, and returns the error name or
// the assignment as text.
func (s groupScenario) classic() string {
	m := s.member()
	generation, instance := s.number("generation", m.epoch), s.optional("instance")
	switch s.name {
	case "classic":
		req := kmsg.NewPtrHeartbeatRequest()
		req.Group, req.MemberID, req.Generation, req.InstanceID = s.group(), m.id, generation, instance
		return errorName(answered(s.T, s.c, req, new(kmsg.HeartbeatResponse)).ErrorCode)
	case "leave":
		req := kmsg.NewPtrLeaveGroupRequest()
		one := kmsg.NewLeaveGroupRequestMember()
		one.MemberID, one.InstanceID = m.id, instance
		req.Group, req.Members = s.group(), append(req.Members, one)
		resp := answered(s.T, s.c, req, new(kmsg.LeaveGroupResponse))
		if resp.ErrorCode != 0 {
			return errorName(resp.ErrorCode)
		}
		return "member: " + errorName(resp.Members[0].ErrorCode)
	}
	req := kmsg.NewPtrSyncGroupRequest()
	req.Group, req.MemberID, req.Generation, req.InstanceID = s.group(), m.id, generation, instance
	req.ProtocolType, req.Protocol = new("consumer"), new(cmp.Or(s.args["protocol"], "range"))
	if gives := s.args["gives"]; gives != "" { // the leader's assignment to itself
		a := kmsg.ConsumerMemberAssignment{Version: 1}
		for topic, list := range s.partitions(gives) {
			a.Topics = append(a.Topics, kmsg.ConsumerMemberAssignmentTopic{Topic: topic, Partitions: list})
		}
		req.GroupAssignment = append(req.GroupAssignment, kmsg.SyncGroupRequestGroupAssignment{MemberID: m.id, MemberAssignment: a.AppendTo(nil)})
	}
	resp := answered(s.T, s.c, req, new(kmsg.SyncGroupResponse))
	if resp.ErrorCode != 0 {
		return errorName(resp.ErrorCode)
	}
	var a kmsg.ConsumerMemberAssignment
	if err := a.ReadFrom(resp.MemberAssignment); err != nil {
		return "assignment " + err.Error()
	}
	has := map[string][]int32{}
	for _, t := range a.Topics {
		has[t.Topic] = t.Partitions
	}
	return fmt.Sprintf("version %d, has %s", a.Version, shownPartitions(has))
}

// offsets sends OffsetCommit, OffsetFetch or OffsetDelete, whichever the scenario step names, for the topic:partition
// in the last of fields. It returns the error name as text, with the offset for a fetch.
func (s groupScenario) offsets(fields []string) string {
	m := s.member()
	epoch, instance := s.number("epoch", m.epoch), s.optional("instance")
	ids, _ := s.topicIDs()
	topic, rest, _ := strings.Cut(fields[len(fields)-1], ":")
	number, value, _ := strings.Cut(rest, "=")
	index, err := strconv.Atoi(number)
	if err != nil {
		s.Fatal(err)
	}
	switch s.name {
	case "commit":
		offset, err := strconv.ParseInt(value, 10, 64)
		if err != nil {
			s.Fatal(err)
		}
		req := kmsg.NewPtrOffsetCommitRequest()
		req.Group, req.MemberID, req.Generation, req.InstanceID = s.group(), m.id, epoch, instance
		t, p := kmsg.NewOffsetCommitRequestTopic(), kmsg.NewOffsetCommitRequestTopicPartition()
		p.Partition, p.Offset = int32(index), offset
		t.Topic, t.TopicID, t.Partitions = topic, ids[topic], append(t.Partitions, p)
		req.Topics = append(req.Topics, t)
		return errorName(answered(s.T, s.c, req, new(kmsg.OffsetCommitResponse)).Topics[0].Partitions[0].ErrorCode)
	case "fetch":
		req := kmsg.NewPtrOffsetFetchRequest()
		g, t := kmsg.NewOffsetFetchRequestGroup(), kmsg.NewOffsetFetchRequestGroupTopic()
		g.Group, g.MemberID, g.MemberEpoch = s.group(), &m.id, epoch
		if s.args["1"] == "-" {
			g.MemberID, g.MemberEpoch = nil, -1
		}
		t.Topic, t.TopicID, t.Partitions = topic, ids[topic], []int32{int32(index)}
		g.Topics = append(g.Topics, t)
		req.Groups = append(req.Groups, g)
		answer := answered(s.T, s.c, req, new(kmsg.OffsetFetchResponse)).Groups[0]
		if answer.ErrorCode != 0 {
			return errorName(answer.ErrorCode)
		}
		return fmt.Sprintf("%s offset %d", errorName(answer.Topics[0].Partitions[0].ErrorCode), answer.Topics[0].Partitions[0].Offset)
	}
	req := kmsg.NewPtrOffsetDeleteRequest()
	t, p := kmsg.NewOffsetDeleteRequestTopic(), kmsg.NewOffsetDeleteRequestTopicPartition()
	p.Partition = int32(index)
	t.Topic, t.Partitions = topic, append(t.Partitions, p)
	req.Group, req.Topics = s.group(), append(req.Topics, t)
	resp := answered(s.T, s.c, req, new(kmsg.OffsetDeleteResponse))
	if resp.ErrorCode != 0 {
		return errorName(resp.ErrorCode)
	}
	return "partition: " + errorName(resp.Topics[0].Partitions[0].ErrorCode)
}

func (s groupScenario) describe() string {
	req := kmsg.NewPtrConsumerGroupDescribeRequest()
	req.Groups, req.IncludeAuthorizedOperations = []string{s.group()}, true
	g := answered(s.T, s.c, req, new(kmsg.ConsumerGroupDescribeResponse)).Groups[0]
	if g.ErrorCode != 0 {
		return errorName(g.ErrorCode)
	}
	lines := []string{fmt.Sprintf("%s epoch %d, assignment %d by %s, operations %d", g.State, g.Epoch, g.AssignmentEpoch, g.AssignorName, g.AuthorizedOperations)}
	for _, m := range g.Members {
		name := "?"
		for known, member := range s.members {
			if of, ok := strings.CutPrefix(known, s.group()+"/"); ok && member.id == m.MemberID {
				name = of
			}
		}
		assignment := func(a kmsg.Assignment) string {
			has := map[string][]int32{}
			for _, t := range a.TopicPartitions {
				has[t.Topic] = t.Partitions
			}
			return shownPartitions(has)
		}
		slices.Sort(m.SubscribedTopics)
		lines = append(lines, fmt.Sprintf("%s type %d epoch %d, instance %s, rack %s, host %s, topics %v, regex %s, has %s, target %s", name, m.MemberType, m.MemberEpoch,
			shown(m.InstanceID), shown(m.RackID), m.ClientHost, m.SubscribedTopics, shown(m.SubscribedTopicRegex), assignment(m.Assignment), assignment(m.TargetAssignment)))
	}
	slices.Sort(lines[1:])
	return strings.Join(lines, "\n")
}

func (s groupScenario) describeOld() string {
	req := kmsg.NewPtrDescribeGroupsRequest()
	req.Groups = []string{s.group()}
	g := answered(s.T, s.c, req, new(kmsg.DescribeGroupsResponse)).Groups[0]
	return fmt.Sprintf("%s: %s, protocol %q %q, %d members", verdict(g.ErrorCode, g.ErrorMessage), g.State, g.ProtocolType, g.Protocol, len(g.Members))
}

func (s groupScenario) list() string {
	req := kmsg.NewPtrListGroupsRequest()
	if of := s.args["type"]; of != "" {
		req.TypesFilter = []string{of}
	}
	if state := s.args["state"]; state != "" {
		req.StatesFilter = []string{state}
	}
	resp := answered(s.T, s.c, req, new(kmsg.ListGroupsResponse))
	if resp.ErrorCode != 0 {
		return errorName(resp.ErrorCode)
	}
	for _, g := range resp.Groups {
		if g.Group == s.group() {
			return fmt.Sprintf("%s %s, protocol type %q", g.GroupType, g.GroupState, g.ProtocolType)
		}
	}
	return "not listed"
}
