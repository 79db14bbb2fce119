package brokertest_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A request waits for the leaders of all its topics together. With a wait for each, it would time out on these links.
func TestManyTopicsWaitForLeadersOnce(t *testing.T) {
	inScene(t, 3, []int32{1}, func(s *scene) {
		const topics = 36
		for node := range int32(3) {
			s.slowLinks(node+1, 60*time.Millisecond)
		}
		controller, _ := s.controllerAndLeader(1)
		create, grow := &kmsg.CreateTopicsRequest{TimeoutMillis: 9000}, &kmsg.CreatePartitionsRequest{TimeoutMillis: 9000}
		look := kmsg.NewPtrMetadataRequest()
		for i := range topics {
			name := fmt.Sprint("many", i)
			create.Topics = append(create.Topics, kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: 1, ReplicationFactor: 3})
			grow.Topics = append(grow.Topics, kmsg.CreatePartitionsRequestTopic{Topic: name, Count: 2})
			look.Topics = append(look.Topics, kmsg.MetadataRequestTopic{Topic: &name})
		}
		for step, request := range []kmsg.Request{create, grow} {
			_, err := s.ask(controller, request)
			s.must(err)
			response, err := s.ask(controller%3+1, look)
			s.must(err)
			led := 0
			for _, topic := range response.(*kmsg.MetadataResponse).Topics {
				s.must(kerr.ErrorForCode(topic.ErrorCode))
				for _, p := range topic.Partitions {
					if p.Leader > 0 {
						led++
					}
				}
			}
			if want := topics * (step + 1); led != want {
				s.Fatalf("after %T, %d partitions have a leader, want %d", request, led, want)
			}
		}
	})
}
