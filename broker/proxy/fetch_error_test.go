package proxy

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestAnInjectedFetchErrorHasEmptyRecords(t *testing.T) {
	topic := kmsg.FetchRequestTopic{Topic: "orders", Partitions: []kmsg.FetchRequestTopicPartition{{}}}
	request := &kmsg.FetchRequest{Version: 11, Topics: []kmsg.FetchRequestTopic{topic}}
	response, err := errorResponse(request, kerr.NotLeaderForPartition.Code)
	if err != nil {
		t.Fatal(err)
	}
	if got := response.(*kmsg.FetchResponse).Topics[0].Partitions[0]; got.RecordBatches == nil || got.HighWatermark != -1 {
		t.Errorf("got %#v, want records that are not null, and the high watermark -1", got)
	}
}
