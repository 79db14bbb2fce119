package conformance

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var shareOffsetCases = []Case{{
	ID:          "share/offset/1",
	Title:       "the lag in DescribeShareGroupOffsets excludes accepted records, even those accepted out of order",
	Requirement: "KIP-1226; GroupCoordinatorService.computeShareGroupLagAndBuildResponse",
	Needs:       shareGroups(api(keyDescribeShareOffsets, 1)),
	Run: func(t *T) {
		log, group := t.oneLog(), t.shareGroup()
		t.store(log, 5)
		c := t.shareConsumer(group, log.topic)
		before := t.shareOffset(group, log)
		t.equal("start offset and lag before the first fetch", fmt.Sprint(before.StartOffset, before.Lag), "-1 -1")
		t.equal("records", c.take(log, shareFetch{}), "0-4 (delivery 1)")
		for _, offset := range []int64{0, 3, 1} {
			t.mustCode(fmt.Sprintf("accept %d", offset), c.accept(log, offset, offset), codeNone)
			t.observe(fmt.Sprintf("lag after accepting %d", offset), fmt.Sprint(t.shareOffset(group, log).Lag))
		}
		t.equal("lag with two records left", t.shareOffset(group, log).Lag, 2)
		t.code("release one and accept the other", c.acknowledge(log, ack{2, 2, []int8{typeRelease}}, ack{4, 4, []int8{typeAccept}}), codeNone)
		t.equal("lag with one record left", t.shareOffset(group, log).Lag, 1)
	},
}, {
	ID:          "share/offset/2",
	Title:       "AlterShareGroupOffsets sets the start offset, even of a new group, but returns NON_EMPTY_GROUP if it has members",
	Requirement: "KIP-932; GroupMetadataManager.alterShareGroupOffsets",
	Needs:       shareGroups(api(keyDescribeShareOffsets, 0), api(keyAlterShareOffsets, 0)),
	Run: func(t *T) {
		log, group := t.oneLog(), t.shareGroup()
		t.store(log, 5)
		t.code("a partition that does not exist", t.moveShareGroup(group, partition{log.topic, 7}, 3), codeUnknownTopicOrPartition)
		t.code("move to 3", t.moveShareGroup(group, log, 3), codeNone)
		t.equal("start offset", t.shareOffset(group, log).StartOffset, 3)
		c := t.shareConsumer(group, log.topic)
		t.equal("records", c.take(log, shareFetch{}), "3-4 (delivery 1)")
		t.code("move while there is a member", t.moveShareGroup(group, log, 0), codeNonEmptyGroup)
	},
}, {
	ID:          "share/offset/3",
	Title:       "after DeleteShareGroupOffsets or DeleteGroups, a share group starts again at share.auto.offset.reset",
	Requirement: "KIP-932; GroupCoordinatorService.deleteShareGroupOffsets, deleteShareGroups",
	Needs: shareGroups(api(keyDescribeShareOffsets, 0), api(keyAlterShareOffsets, 0), api(keyDeleteShareOffsets, 0),
		api(keyDeleteGroups, 0)),
	Run: func(t *T) {
		log, other := t.oneLog(), t.oneLog()
		group := t.shareGroup()
		t.store(log, 5)
		t.code("offsets of a group that does not exist", t.deleteShareOffsets(group, log.topic), codeGroupIDNotFound)
		t.mustCode("move to 3", t.moveShareGroup(group, log, 3), codeNone)
		t.code("offsets for a topic that it does not read", t.deleteShareOffsets(group, other.topic), codeUnknownTopicOrPartition)
		t.code("its offsets", t.deleteShareOffsets(group, log.topic), codeNone)
		t.equal("start offset", t.shareOffset(group, log).StartOffset, -1)
		c := t.shareConsumer(group, log.topic)
		t.equal("records", c.take(log, shareFetch{}), "0-4 (delivery 1)")
		t.code("its offsets while it has a member", t.deleteShareOffsets(group, log.topic), codeNonEmptyGroup)

		deleted := t.shareGroup()
		t.mustCode("move another group to 3", t.moveShareGroup(deleted, log, 3), codeNone)
		t.code("DeleteGroups", t.deleteGroup(deleted), codeNone)
		d := t.shareConsumer(deleted, log.topic)
		t.equal("records of a new group with its name", d.take(log, shareFetch{}), "0-4 (delivery 1)")
	},
}}

// shareOffset returns a share group's start offset and lag for p, from DescribeShareGroupOffsets. An error ends the case.
func (t *T) shareOffset(group string, p partition) (found kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition) {
	req := newest(t, kmsg.NewPtrDescribeShareGroupOffsetsRequest(), 1)
	req.Groups = []kmsg.DescribeShareGroupOffsetsRequestGroup{{
		GroupID: group,
		Topics:  []kmsg.DescribeShareGroupOffsetsRequestGroupTopic{{Topic: p.topic.name, Partitions: []int32{p.index}}},
	}}
	code := t.coordinate(groupCoordinator, group, func(node int32) int16 {
		g := single(t, rpc[*kmsg.DescribeShareGroupOffsetsResponse](t, node, req).Groups)
		if g.ErrorCode != codeNone {
			return g.ErrorCode
		}
		topic := single(t, g.Topics)
		found = single(t, topic.Partitions)
		return found.ErrorCode
	})
	t.mustCode("DescribeShareGroupOffsets", code, codeNone)
	return found
}

// moveShareGroup sets a share group's start offset for p with AlterShareGroupOffsets, and returns the error code.
func (t *T) moveShareGroup(group string, p partition, to int64) int16 {
	req := newest(t, kmsg.NewPtrAlterShareGroupOffsetsRequest(), 0)
	req.GroupID = group
	req.Topics = []kmsg.AlterShareGroupOffsetsRequestTopic{{
		Topic: p.topic.name, Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{Partition: p.index, StartOffset: to}},
	}}
	return t.coordinate(groupCoordinator, group, func(node int32) int16 {
		resp := rpc[*kmsg.AlterShareGroupOffsetsResponse](t, node, req)
		if resp.ErrorCode != codeNone {
			return resp.ErrorCode
		}
		topic := single(t, resp.Topics)
		return single(t, topic.Partitions).ErrorCode
	})
}

// deleteShareOffsets deletes a share group's offsets for a topic and returns the error code.
func (t *T) deleteShareOffsets(group string, tp *topic) int16 {
	req := newest(t, kmsg.NewPtrDeleteShareGroupOffsetsRequest(), 0)
	req.GroupID = group
	req.Topics = []kmsg.DeleteShareGroupOffsetsRequestTopic{{Topic: tp.name}}
	return t.coordinate(groupCoordinator, group, func(node int32) int16 {
		resp := rpc[*kmsg.DeleteShareGroupOffsetsResponse](t, node, req)
		if resp.ErrorCode != codeNone {
			return resp.ErrorCode
		}
		return single(t, resp.Topics).ErrorCode
	})
}
