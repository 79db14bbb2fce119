package diagnosis_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/testing/sweep"
)

func TestASessionIsNotBlamedIfNobodyWaitsForIt(t *testing.T) {
	for _, protocol := range protocols {
		withEvents(t, protocol, func(s stage) {
			c := s.join(protocol, "worker")
			s.process(c, 3)
			s.wantTimeout("orders", "!plus 1")
			s.process(c, 5)
			s.wantTimeout("orders", "was sent offset 8", "or fetched from that partition since", "!plus 1")
			c.PollFetches(s.Context())
			s.wantTimeout("orders", "was sent offset 8", "!fetched from", "plus 1")
			c.kill()
			time.Sleep(time.Second)
			s.want("was sent offset 8", "!plus 1", "closed its connection", "!session")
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
	wanted := map[string]string{"order": "topic order, which did not exist until then", "receipts": "!asked"}
	for topic, want := range sweep.Map("order", wanted) {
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

// Handlers that run side by side each commit their own record, and the first finishes last.
func TestACommitThatWentBackIsNoProgress(t *testing.T) {
	withEvents(t, "2, 3, 4, 1", func(s stage) {
		c := s.join("classic", "worker")
		records := c.PollRecords(s.Context(), 4).Records()
		for _, i := range []int{1, 2, 3, 0} {
			s.must(c.CommitRecords(s.Context(), records[i]))
		}
		phrases := []string{"went back from 4 to 1, when client worker committed it", "!committed a new offset", "!has not committed past", "!check"}
		s.wantHealthy(phrases...)
		time.Sleep(20 * time.Second)
		s.wantTimeout("orders", append(phrases, "committed offsets 2, 3, 4, 1")...)
		s.process(c, 1)
		s.wantHealthy("it last committed a new offset", "!went back")
	})
}

func TestAMemberIsNotBlamedForFetchesThatTheBrokerRefuses(t *testing.T) {
	withEvents(t, "Fetch v3", func(s stage) {
		m := &member{stage: s, client: s.client("agent")}
		m.enter("orders")
		time.Sleep(10 * time.Second)
		s.wantHealthy("member agent was not sent the next records", "!check")
		conn, err := s.server.Dial(s.Context(), "tcp", s.server.Address())
		s.must(err)
		defer conn.Close()
		_, err = conn.Write(kmsg.NewRequestFormatter(kmsg.FormatterClientID("agent")).AppendRequest(nil, &kmsg.FetchRequest{Version: 3}, 1))
		s.must(err)
		time.Sleep(time.Second)
		phrases := []string{"the broker closed a connection of agent", "Fetch v3 is not served", "!polls", "!has closed its connection"}
		s.want(phrases...)
		m.client.kill()
		time.Sleep(time.Second)
		s.want(phrases...)
	})
}

func TestThePartitionInWhichAMemberHasStoppedIsNamed(t *testing.T) {
	withEvents(t, "two partitions", func(s stage) {
		s.fill("wide", 2)
		c := s.join("classic", "worker", kgo.ConsumeTopics("wide"))
		for range 18 {
			s.process(c, 1)
		}
		for _, partition := range []int32{1, 0} { // the first record stays in the client, which then fetches no more
			time.Sleep(time.Second)
			s.must(s.tool.ProduceSync(s.Context(), &kgo.Record{Topic: "wide", Partition: partition}).FirstErr())
		}
		time.Sleep(10 * time.Second)
		s.want("in wide-0 and 1 other partition", "was sent offset 9 of wide-1", "or fetched from that partition since")
	})
}

// A member that commits one offset too low would have committed after it got the record.
func TestAMemberThatHasNotCommittedSinceIsNotOneShort(t *testing.T) {
	withEvents(t, "the last record", func(s stage) {
		c := s.join("classic", "worker")
		s.process(c, 9)
		time.Sleep(time.Second)
		s.must(s.tool.ProduceSync(s.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
		c.PollFetches(s.Context())
		time.Sleep(10 * time.Second)
		s.want("was sent offset 9", "!fetched from", "!plus 1")
	})
}

func TestOneShortIsNotAdvisedWhileAnotherPartitionIsUnread(t *testing.T) {
	for other, want := range map[int64]string{3: "!plus 1", 8: "plus 1", 9: "plus 1"} {
		withEvents(t, fmt.Sprint("the other offset is ", other), func(s stage) {
			s.fill("wide", 2)
			c := s.join("classic", "worker", kgo.ConsumeTopics("wide"))
			c.PollFetches(s.Context())
			time.Sleep(time.Second)
			s.must(c.CommitRecords(s.Context(), &kgo.Record{Topic: "wide", Offset: 7}, &kgo.Record{Topic: "wide", Partition: 1, Offset: other - 1}))
			s.wantTimeout("wide", "was sent offset 8 of wide-0", want)
		})
	}
}

func TestRecordsThatANewConsumerPassesAreNoMatterOfCommits(t *testing.T) {
	atEnd := kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd())
	for name, c := range map[string]struct {
		next []kgo.Opt
		want []string
	}{
		"latest":   {[]kgo.Opt{atEnd}, []string{"began at offset 10, behind records that an earlier consumer", "earliest", "!check that it commits"}},
		"earliest": {nil, []string{"!began at offset", "!earliest", "check that it commits"}},
	} {
		withEvents(t, name, func(s stage) {
			first := s.join("classic", "worker", atEnd)
			s.must(s.tool.ProduceSync(s.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
			first.PollFetches(s.Context())
			first.Close()
			if next := s.join("classic", "worker", c.next...); c.next == nil {
				next.PollFetches(s.Context())
			}
			s.wantTimeout("orders", c.want...)
		})
	}
}
