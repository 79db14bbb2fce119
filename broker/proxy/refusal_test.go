package proxy

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestAMetadataErrorIsWhereKafkaPutsIt(t *testing.T) {
	inject := func(err *kerr.Error) kmsg.MetadataResponseTopic {
		topics := []kmsg.MetadataResponseTopic{{Partitions: make([]kmsg.MetadataResponseTopicPartition, 1)}}
		setErrorCodes(&kmsg.MetadataResponse{Topics: topics}, err.Code)
		return topics[0]
	}
	for _, err := range []*kerr.Error{kerr.UnknownTopicOrPartition, kerr.TopicAuthorizationFailed} {
		if topic := inject(err); topic.ErrorCode != err.Code || len(topic.Partitions) > 0 {
			t.Errorf("%s: got %+v, want the code on a topic without partitions", err.Message, topic)
		}
	}
	if topic := inject(kerr.LeaderNotAvailable); topic.ErrorCode != 0 || topic.Partitions[0].ErrorCode != kerr.LeaderNotAvailable.Code {
		t.Errorf("LEADER_NOT_AVAILABLE: got %+v, want the code on the partition", topic)
	}
}
