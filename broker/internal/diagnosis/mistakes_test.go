package diagnosis_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestASessionIsNotBlamedIfNobodyWaitsForIt(t *testing.T) {
	for _, protocol := range protocols {
		withEvents(t, protocol, func(s stage) {
			c := s.join(protocol, "worker")
			s.process(c, 3)
			s.wantTimeout("orders", "!crashed", "!plus 1")
			s.process(c, 5)
			c.kill()
			time.Sleep(time.Second)
			s.want("was sent offset 8", "plus 1", "closed its connection", "crashed", "!session", "!makes progress")
		})
	}
}

func TestATimeoutForAGroupThatDoesNotExist(t *testing.T) {
	withEvents(t, "another group id", func(s stage) {
		s.fill("refunds", 1)
		s.join("classic", "worker", kgo.ConsumerGroup("invoices"))
		s.wantTimeout("orders", "assigned to group invoices")
		s.wantTimeout("refunds", "!invoices")
	})
	for topic, want := range map[string]string{"order": "topic order, which did not exist until then", "receipts": "!asked"} {
		withEvents(t, "a request creates "+topic, func(s stage) {
			request := kmsg.MetadataRequest{AllowAutoTopicCreation: true, Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}}
			_, err := request.RequestWith(s.Context(), s.client("worker").SeedBrokers()[0])
			s.must(err)
			s.wantTimeout("orders", want)
			s.fill(topic, 1)
			s.wantTimeout("orders", "!asked")
		})
	}
}

func TestAPartitionThatAManualAssignmentLeavesOut(t *testing.T) {
	start := kgo.NewOffset().AtStart()
	for want, partitions := range map[string]map[int32]kgo.Offset{"but not wide-1": {0: start}, "!but not": {0: start, 1: start}} {
		withEvents(t, want, func(s stage) {
			s.fill("wide", 2)
			c := s.client("worker", kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"wide": partitions}))
			c.PollFetches(s.Context())
			time.Sleep(10 * time.Second)
			offsets := kadm.Offsets{}
			offsets.AddOffset("wide", 0, 9, -1)
			s.must(kadm.NewClient(c.Client).CommitAllOffsets(s.Context(), "billing", offsets))
			s.wantTimeout("wide", want)
		})
	}
}
