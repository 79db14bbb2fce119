package broker_test

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// share sends a ShareGroupHeartbeat for a scenario's member, and returns the error name, or the member epoch and any
// assignment, as text. It is the first of these scenario commands for share groups:
//
//	share GROUP MEMBER epoch=0 topics=a,b  ShareGroupHeartbeat; rack=
//	shared GROUP                           ShareGroupDescribe
//	places GROUP a:0,1                     DescribeShareGroupOffsets; without partitions, of all there are
//	move GROUP a:0=5                       AlterShareGroupOffsets
//	lose GROUP a,b                         DeleteShareGroupOffsets
func (s groupScenario) share() string {
	m := s.member()
	m.id = cmp.Or(m.id, s.args["1"])
	req := kmsg.NewPtrShareGroupHeartbeatRequest()
	req.GroupID, req.MemberID = s.group(), m.id
	req.MemberEpoch = s.number("epoch", m.epoch)
	req.RackID = s.optional("rack")
	if topics := s.optional("topics"); topics != nil {
		req.SubscribedTopicNames = strings.FieldsFunc(*topics, func(r rune) bool { return r == ',' })
	}
	resp := answered(s.T, s.c, req, new(kmsg.ShareGroupHeartbeatResponse))
	if resp.ErrorCode != 0 {
		return errorName(resp.ErrorCode)
	}
	m.epoch = resp.MemberEpoch
	text := fmt.Sprintf("epoch %d", resp.MemberEpoch)
	if resp.HeartbeatIntervalMillis != 5000 {
		text += fmt.Sprintf(", heartbeat every %d ms", resp.HeartbeatIntervalMillis)
	}
	if resp.Assignment != nil {
		_, names := s.topicIDs()
		has := map[string][]int32{}
		for _, t := range resp.Assignment.TopicPartitions {
			has[names[t.TopicID]] = t.Partitions
		}
		text += ", has " + shownPartitions(has)
	}
	return text
}

func (s groupScenario) describeShared() string {
	req := kmsg.NewPtrShareGroupDescribeRequest()
	req.GroupIDs, req.IncludeAuthorizedOperations = []string{s.group()}, true
	g := answered(s.T, s.c, req, new(kmsg.ShareGroupDescribeResponse)).Groups[0]
	if g.ErrorCode != 0 {
		return verdict(g.ErrorCode, g.ErrorMessage)
	}
	lines := []string{fmt.Sprintf("%s epoch %d, assignment %d by %s, operations %d",
		g.GroupState, g.GroupEpoch, g.AssignmentEpoch, g.Assignor, g.AuthorizedOperations)}
	for _, m := range g.Members {
		has := map[string][]int32{}
		for _, t := range m.Assignment.TopicPartitions {
			has[t.Topic] = t.Partitions
		}
		slices.Sort(m.SubscribedTopicNames)
		lines = append(lines, fmt.Sprintf("%s epoch %d, rack %s, host %s, topics %v, has %s",
			m.MemberID, m.MemberEpoch, shown(m.RackID), m.ClientHost, m.SubscribedTopicNames, shownPartitions(has)))
	}
	slices.Sort(lines[1:])
	return strings.Join(lines, "\n")
}

// places describes, alters or deletes a share group's offsets, whichever the scenario command names, and returns the
// response as text. of lists the partitions or topics, if the command names any.
func (s groupScenario) places(of []string) string {
	switch s.name {
	case "move":
		return s.move(of[0])
	case "lose":
		return s.lose(of[0])
	}
	req := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	asked := kmsg.NewDescribeShareGroupOffsetsRequestGroup()
	asked.GroupID = s.group()
	if len(of) > 0 {
		for topic, partitions := range s.partitions(of[0]) {
			asked.Topics = append(asked.Topics, kmsg.DescribeShareGroupOffsetsRequestGroupTopic{Topic: topic, Partitions: partitions})
		}
	}
	req.Groups = append(req.Groups, asked)
	g := answered(s.T, s.c, req, new(kmsg.DescribeShareGroupOffsetsResponse)).Groups[0]
	lines := []string{verdict(g.ErrorCode, g.ErrorMessage)}
	for _, t := range g.Topics {
		for _, p := range t.Partitions {
			lines = append(lines, fmt.Sprintf("%s-%d: %s, start %d, lag %d",
				t.Topic, p.Partition, verdict(p.ErrorCode, p.ErrorMessage), p.StartOffset, p.Lag))
		}
	}
	slices.Sort(lines[1:])
	return strings.Join(lines, "\n")
}

func (s groupScenario) move(to string) string {
	req := kmsg.NewPtrAlterShareGroupOffsetsRequest()
	req.GroupID = s.group()
	topic, rest, _ := strings.Cut(to, ":")
	asked := kmsg.NewAlterShareGroupOffsetsRequestTopic()
	asked.Topic = topic
	for one := range strings.SplitSeq(rest, ",") {
		index, offset, _ := strings.Cut(one, "=")
		p := kmsg.NewAlterShareGroupOffsetsRequestTopicPartition()
		n, err := strconv.Atoi(index)
		if err != nil {
			s.Fatal(err)
		}
		p.Partition = int32(n)
		if p.StartOffset, err = strconv.ParseInt(offset, 10, 64); err != nil {
			s.Fatal(err)
		}
		asked.Partitions = append(asked.Partitions, p)
	}
	req.Topics = append(req.Topics, asked)
	resp := answered(s.T, s.c, req, new(kmsg.AlterShareGroupOffsetsResponse))
	lines := []string{verdict(resp.ErrorCode, resp.ErrorMessage)}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			lines = append(lines, fmt.Sprintf("%s-%d: %s", t.Topic, p.Partition, verdict(p.ErrorCode, p.ErrorMessage)))
		}
	}
	slices.Sort(lines[1:])
	return strings.Join(lines, "\n")
}

func (s groupScenario) lose(topics string) string {
	req := kmsg.NewPtrDeleteShareGroupOffsetsRequest()
	req.GroupID = s.group()
	for topic := range strings.SplitSeq(topics, ",") {
		req.Topics = append(req.Topics, kmsg.DeleteShareGroupOffsetsRequestTopic{Topic: topic})
	}
	resp := answered(s.T, s.c, req, new(kmsg.DeleteShareGroupOffsetsResponse))
	answers := map[string]string{}
	for _, t := range resp.Topics {
		answers[t.Topic] = verdict(t.ErrorCode, t.ErrorMessage)
	}
	lines := []string{verdict(resp.ErrorCode, resp.ErrorMessage)}
	for _, topic := range slices.Sorted(maps.Keys(answers)) {
		lines = append(lines, topic+": "+answers[topic])
	}
	return strings.Join(lines, "\n")
}
