package conformance

import (
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var topicMetadataCases = []Case{{
	ID:          "topic/metadata/1",
	Title:       "Metadata finds a topic by topic_id, and returns no topics for an empty list and all topics for null",
	Requirement: "KIP-516; Metadata 12",
	Needs:       []Need{api(keyMetadata, 12)},
	Run: func(t *T) {
		tp := t.newTopic(2)
		byID := t.topicsMetadata([]kmsg.MetadataRequestTopic{{TopicID: tp.id}})
		if t.equal("topics by id", len(byID.Topics), 1) {
			t.code("its code", byID.Topics[0].ErrorCode, codeNone)
			t.equal("its name", text(byID.Topics[0].Topic), tp.name)
			t.equal("its partitions", len(byID.Topics[0].Partitions), 2)
		}
		ghost := t.topicsMetadata([]kmsg.MetadataRequestTopic{{TopicID: [16]byte{7}}})
		if t.equal("topics of an unknown id", len(ghost.Topics), 1) {
			t.code("its code", ghost.Topics[0].ErrorCode, codeUnknownTopicID)
		}
		t.checkTopicLists(tp)
	},
}, {
	ID:          "topic/metadata/5",
	Title:       "Metadata ignores all topic names in a request that contains a topic_id",
	Requirement: "KIP-516; Metadata 12; KafkaApis.handleTopicMetadataRequest",
	Needs:       []Need{api(keyMetadata, 12)},
	Run: func(t *T) {
		tp := t.newTopic(2)
		empty, other := "", "conf-no-such-name" // Kafka's AdminClient sends an empty name with a topic id
		for _, name := range []*string{&empty, &other} {
			known := t.topicsMetadata([]kmsg.MetadataRequestTopic{{TopicID: tp.id, Topic: name}}).Topics
			if t.equal(fmt.Sprintf("topics by id beside the name %q", *name), len(known), 1) {
				t.code("its code", known[0].ErrorCode, codeNone)
				t.equal("its name", text(known[0].Topic), tp.name)
			}
			ghost := t.topicsMetadata([]kmsg.MetadataRequestTopic{{TopicID: [16]byte{7}, Topic: name}}).Topics
			if t.equal(fmt.Sprintf("topics of an unknown id beside the name %q", *name), len(ghost), 1) {
				t.code("its code", ghost[0].ErrorCode, codeUnknownTopicID)
				t.equal("its name is null", ghost[0].Topic == nil, true)
			}
		}
		both := t.topicsMetadata([]kmsg.MetadataRequestTopic{{TopicID: tp.id}, {Topic: &other}}).Topics
		if t.equal("topics by id, with one by name in the list", len(both), 1) {
			t.equal("its name", text(both[0].Topic), tp.name)
		}
	},
}, {
	ID:          "topic/metadata/2",
	Title:       "DescribeCluster agrees with Metadata on cluster id and brokers",
	Requirement: "KIP-700, KIP-919",
	Needs:       []Need{{Key: int16(kmsg.DescribeCluster), Version: 1}},
	Run: func(t *T) {
		req := newest(t, kmsg.NewPtrDescribeClusterRequest(), -1)
		req.EndpointType = 1
		resp := rpc[*kmsg.DescribeClusterResponse](t, t.any(), req)
		t.code("DescribeCluster", resp.ErrorCode, codeNone)
		t.equal("cluster id", resp.ClusterID, t.cluster.id)
		t.equal("endpoint type", resp.EndpointType, 1)
		brokers := map[int32]string{}
		for _, b := range resp.Brokers {
			brokers[b.NodeID] = fmt.Sprintf("%s:%d", b.Host, b.Port)
		}
		t.equal("brokers", brokers, t.cluster.brokers)
		t.record("controller", t.cluster.brokers[resp.ControllerID] != "", "a broker of the cluster", fmt.Sprint(resp.ControllerID))
	},
}, {
	ID:          "topic/metadata/3",
	Title:       "DescribeTopicPartitions pages with next_cursor; eligible_leader_replicas and last_known_elr are never null",
	Requirement: "KIP-966; DescribeTopicPartitions 0",
	Needs:       []Need{{Key: int16(kmsg.DescribeTopicPartitions)}},
	Run: func(t *T) {
		first, second := t.newTopic(3), t.newTopic(2)
		asked := []string{second.name, t.name("absent"), first.name, first.name}
		t.equal("pages of two", t.pages(asked, 2), []string{
			asked[1] + " error 3, " + first.name + " 0 1, more at " + first.name + " 2",
			first.name + " 2, " + second.name + " 0, more at " + second.name + " 1",
			second.name + " 1",
		})
		t.equal("a page that ends with its topic", t.pages(asked, 3), []string{
			asked[1] + " error 3, " + first.name + " 0 1 2, more at " + second.name + " 0",
			second.name + " 0 1",
		})
		t.equal("a limit of 0 counts as 1", len(t.pages([]string{first.name}, 0)), 3)
		req := kmsg.NewPtrDescribeTopicPartitionsRequest()
		req.Topics = []kmsg.DescribeTopicPartitionsRequestTopic{{Topic: first.name}}
		req.Cursor = &kmsg.DescribeTopicPartitionsRequestCursor{Topic: second.name}
		resp := rpc[*kmsg.DescribeTopicPartitionsResponse](t, t.any(), req)
		if t.equal("topics of a cursor elsewhere", len(resp.Topics), 1) {
			t.code("their code", resp.Topics[0].ErrorCode, codeInvalidRequest)
		}
		req.Cursor = &kmsg.DescribeTopicPartitionsRequestCursor{Topic: first.name, Partition: -1}
		resp = rpc[*kmsg.DescribeTopicPartitionsResponse](t, t.any(), req)
		if t.equal("topics of a cursor at partition -1", len(resp.Topics), 1) {
			t.code("their code", resp.Topics[0].ErrorCode, codeInvalidRequest)
		}
	},
}, {
	ID:          "topic/metadata/4",
	Title:       "DescribeLogDirs returns the sizes of the requested partitions, or of all partitions if topics is null",
	Requirement: "KIP-113, KIP-827",
	Needs:       []Need{{Key: int16(kmsg.DescribeLogDirs), Version: 1}},
	Run: func(t *T) {
		tp := t.together(2)
		t.fill(tp.at(1), 5)
		req := newest(t, kmsg.NewPtrDescribeLogDirsRequest(), -1)
		req.Topics = []kmsg.DescribeLogDirsRequestTopic{{Topic: tp.name, Partitions: []int32{1, 1, 7}}, {Topic: t.name("absent"), Partitions: []int32{0}}}
		sizes := t.logDirSizes(tp, req)
		if t.equal("partitions asked for", len(sizes), 1) {
			t.record("size of partition 1", sizes[1] > 0, "more than 0", fmt.Sprint(sizes[1]))
		}
		req.Topics = nil
		if sizes = t.logDirSizes(tp, req); t.equal("partitions among all", len(sizes), 2) {
			t.equal("size of partition 0", sizes[0], int64(0))
		}
		req.Topics = []kmsg.DescribeLogDirsRequestTopic{}
		t.observe("partitions of an empty list", fmt.Sprint(len(t.logDirSizes(tp, req))))
	},
}, {
	ID:          "topic/metadata/6",
	Title:       "Metadata v2+ returns a cluster_id, no topics for an empty list, and all topics for null",
	Requirement: "KIP-4, KIP-78; KafkaApis.handleTopicMetadataRequest",
	Needs:       []Need{api(keyMetadata, 2)},
	Run: func(t *T) {
		t.checkTopicLists(t.newTopic(1))
	},
}}

// checkTopicLists checks the responses to Metadata requests for no topics and for all topics. The topic tp must exist.
func (t *T) checkTopicLists(tp *topic) {
	t.equal("topics of an empty list", len(t.topicsMetadata([]kmsg.MetadataRequestTopic{}).Topics), 0)
	all := t.topicsMetadata(nil)
	found := false
	for _, one := range all.Topics {
		found = found || text(one.Topic) == tp.name
	}
	t.equal("found among all", found, true)
	t.record("cluster id", text(all.ClusterID) != "", "given", fmt.Sprintf("%q", text(all.ClusterID)))
}

// topicsMetadata sends a Metadata request for the given topics, or for all if topics is nil, to any broker and returns
// the response.
func (t *T) topicsMetadata(topics []kmsg.MetadataRequestTopic) *kmsg.MetadataResponse {
	req := newest(t, kmsg.NewPtrMetadataRequest(), -1)
	req.Topics = topics
	return rpc[*kmsg.MetadataResponse](t, t.any(), req)
}

// pages follows the cursor of DescribeTopicPartitions, with limit partitions per response, and returns a line for each
// of up to ten responses, with its topics, partitions and next cursor. It also checks that no partition's lists of
// eligible leader replicas are null.
func (t *T) pages(topics []string, limit int32) (pages []string) {
	req := kmsg.NewPtrDescribeTopicPartitionsRequest()
	req.ResponsePartitionLimit = limit
	for _, name := range topics {
		req.Topics = append(req.Topics, kmsg.DescribeTopicPartitionsRequestTopic{Topic: name})
	}
	for len(pages) < 10 {
		resp := rpc[*kmsg.DescribeTopicPartitionsResponse](t, t.any(), req)
		var page []string
		for _, one := range resp.Topics {
			line := text(one.Topic)
			if one.ErrorCode != codeNone {
				line += fmt.Sprintf(" error %d", one.ErrorCode)
			}
			for _, p := range one.Partitions {
				line += fmt.Sprintf(" %d", p.Partition)
				t.record("nullable lists of "+line, p.EligibleLeaderReplicas != nil && p.LastKnownELR != nil,
					"none is null", fmt.Sprintf("%#v %#v", p.EligibleLeaderReplicas, p.LastKnownELR))
			}
			page = append(page, line)
		}
		if resp.NextCursor == nil {
			return append(pages, strings.Join(page, ", "))
		}
		pages = append(pages, strings.Join(append(page, fmt.Sprintf("more at %s %d", resp.NextCursor.Topic, resp.NextCursor.Partition)), ", "))
		req.Cursor = &kmsg.DescribeTopicPartitionsRequestCursor{Topic: resp.NextCursor.Topic, Partition: resp.NextCursor.Partition}
	}
	return append(pages, "and so on")
}

// logDirSizes sends req to the leader of tp's first partition and returns the size of each of tp's partitions in the
// response, by index.
func (t *T) logDirSizes(tp *topic, req *kmsg.DescribeLogDirsRequest) map[int32]int64 {
	resp := rpc[*kmsg.DescribeLogDirsResponse](t, tp.leaders[0], req)
	t.code("DescribeLogDirs", resp.ErrorCode, codeNone)
	sizes := map[int32]int64{}
	for i, dir := range resp.Dirs {
		t.code(fmt.Sprintf("folder %d", i+1), dir.ErrorCode, codeNone)
		for _, one := range dir.Topics {
			for _, p := range one.Partitions {
				if one.Topic == tp.name {
					sizes[p.Partition] = p.Size
				}
			}
		}
	}
	return sizes
}
