package conformance

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var topicReassignCases = []Case{{
	ID:          "topic/reassign/1",
	Title:       "AlterPartitionReassignments validates each partition separately; a needless cancel gets NO_REASSIGNMENT_IN_PROGRESS",
	Requirement: "KIP-455; ReplicationControlManager.alterPartitionReassignments",
	Needs:       []Need{api(keyAlterReassignments, 0), api(keyListReassignments, 0)},
	Run: func(t *T) {
		tp := t.newTopic(6)
		here := tp.leaders
		none := int32(1<<31 - 1) // no broker
		codes := t.alterReassignments(tp, 0, [][]int32{{none}, {here[1], here[1]}, {}, nil, {here[4]}, {-1}, {here[0]}}, true)
		t.code("to a broker that is not there", codes[0], codeInvalidAssignment)
		t.code("to one broker twice", codes[1], codeInvalidAssignment)
		t.code("to nobody", codes[2], codeInvalidAssignment)
		t.code("cancelled, though it does not move", codes[3], codeNoReassignment)
		t.code("to where it is", codes[4], codeNone)
		t.code("to a negative broker", codes[5], codeInvalidAssignment)
		t.code("of a partition that is not there", codes[6], codeUnknownTopicOrPartition)
		ghost := &topic{name: t.name("ghost")}
		t.code("of a topic that is not there", t.reassign(ghost.at(0), []int32{here[0]}), codeUnknownTopicOrPartition)
		t.equal("listed of the topic", len(t.reassigning(tp, 6)), 0)
		t.equal("listed of a topic that is not there", len(t.reassigning(ghost, 1)), 0)
		for i := range int32(6) {
			t.equal(fmt.Sprintf("replicas of partition %d", i), t.replicas(t.any(), tp.at(i)), []int32{here[i]})
		}
	},
}, {
	ID:          "topic/reassign/2",
	Title:       "AlterPartitionReassignments moves a partition with all its records, and obeys allow_replication_factor_change",
	Requirement: "KIP-455, KIP-860; ReplicationControlManager.alterPartitionReassignments",
	Needs:       []Need{api(keyAlterReassignments, 1), api(keyListReassignments, 0), {Brokers: 3}},
	Run: func(t *T) {
		nodes := t.cluster.nodes()
		p := t.assigned([]int32{nodes[0]}).at(0)
		t.fill(p, 5)
		wish := []int32{nodes[2], nodes[1]}
		t.code("to two, which may not be", t.alterReassignments(p.topic, 0, [][]int32{wish}, false)[0], codeInvalidReplication)
		t.equal("replicas after the refusal", t.replicas(t.any(), p), []int32{nodes[0]})
		t.mustCode("to two others", t.reassign(p, wish), codeNone)
		t.moved(p, wish)
		t.equal("is the leader one of them", slices.Contains(wish, p.leader()), true)
		t.fill(p, 2)
		t.equal("records", len(t.values(p)), 7)
		t.equal("high watermark", t.highWatermark(p), 7)
		t.code("cancelled afterwards", t.reassign(p, nil), codeNoReassignment)
		t.mustCode("back to the one", t.reassign(p, []int32{nodes[0]}), codeNone)
		t.moved(p, []int32{nodes[0]})
		t.equal("records afterwards", len(t.values(p)), 7)
	},
}}

// reassign requests that p move to the given replicas, or cancels its reassignment if replicas is nil. It returns the error code.
func (t *T) reassign(p partition, replicas []int32) int16 {
	return t.alterReassignments(p.topic, p.index, [][]int32{replicas}, true)[0]
}

// alterReassignments sends AlterPartitionReassignments with replicas[i] for partition first+i, and returns the error
// code of each. otherFactor allows the replication factor to change; it is sent from v1 on.
func (t *T) alterReassignments(tp *topic, first int32, replicas [][]int32, otherFactor bool) []int16 {
	req := newest(t, kmsg.NewPtrAlterPartitionAssignmentsRequest(), -1)
	req.TimeoutMillis, req.AllowReplicationFactorChange = 10000, otherFactor
	one := kmsg.AlterPartitionAssignmentsRequestTopic{Topic: tp.name}
	for i, r := range replicas {
		p := kmsg.AlterPartitionAssignmentsRequestTopicPartition{Partition: first + int32(i), Replicas: r}
		one.Partitions = append(one.Partitions, p)
	}
	req.Topics = append(req.Topics, one)
	resp := admin[*kmsg.AlterPartitionAssignmentsResponse](t, req)
	t.mustCode("AlterPartitionReassignments", resp.ErrorCode, codeNone)
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != len(replicas) {
		t.fatalf("AlterPartitionReassignments", fmt.Sprintf("%d partitions answered", len(replicas)), "%d topics", len(resp.Topics))
	}
	codes := make([]int16, len(replicas))
	for _, p := range resp.Topics[0].Partitions {
		if i := p.Partition - first; i >= 0 && int(i) < len(codes) {
			codes[i] = p.ErrorCode
		}
	}
	return codes
}

// reassigning returns the ongoing reassignments among the first partitions of tp, from ListPartitionReassignments.
// partitions is how many to query.
func (t *T) reassigning(tp *topic, partitions int32) []kmsg.ListPartitionReassignmentsResponseTopicPartition {
	req := newest(t, kmsg.NewPtrListPartitionReassignmentsRequest(), -1)
	req.TimeoutMillis = 10000
	one := kmsg.ListPartitionReassignmentsRequestTopic{Topic: tp.name}
	for i := range partitions {
		one.Partitions = append(one.Partitions, i)
	}
	req.Topics = append(req.Topics, one)
	resp := admin[*kmsg.ListPartitionReassignmentsResponse](t, req)
	t.mustCode("ListPartitionReassignments", resp.ErrorCode, codeNone)
	var moving []kmsg.ListPartitionReassignmentsResponseTopicPartition
	for _, of := range resp.Topics {
		if of.Topic != tp.name {
			t.fatalf("ListPartitionReassignments", "nothing but "+tp.name, "%s", of.Topic)
		}
		moving = append(moving, of.Partitions...)
	}
	return moving
}

// replicas returns the replicas of p according to the given broker's metadata, or nil if it does not list p.
func (t *T) replicas(node int32, p partition) []int32 {
	for _, one := range t.metadata(node, p.topic.name).Partitions {
		if one.Partition == p.index {
			return one.Replicas
		}
	}
	return nil
}

// moved waits until the reassignment of p has finished, every broker lists the given replicas, and the partition has a
// leader that serves it.
func (t *T) moved(p partition, replicas []int32) {
	t.until("end of the reassignment", func() (string, bool) {
		if moving := t.reassigning(p.topic, p.index+1); len(moving) > 0 {
			return fmt.Sprintf("adding %v, removing %v", moving[0].AddingReplicas, moving[0].RemovingReplicas), false
		}
		for _, node := range t.cluster.nodes() {
			if has := t.replicas(node, p); !slices.Equal(has, replicas) {
				return fmt.Sprintf("node %d: replicas %v", node, has), false
			}
		}
		return t.located(p.topic, len(p.topic.leaders))
	})
}
