package explain_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/internal/testing/sweep"
	"github.com/oncelog/oncelog/testkit/explain"
)

// The broker has sent the record, but the service has not got it.
func TestAFaultOfAWaitingFetchIsNotTheServicesMistake(t *testing.T) {
	for _, rule := range sweep.Slice(0, []string{
		"error code=NOT_LEADER_OR_FOLLOWER at=response times=all", "error code=NOT_LEADER_OR_FOLLOWER times=all",
		"hold", "drop then=hang", "lose-response then=hang", "lose-response times=all", "close at=response times=all",
	}) {
		t.Run(rule, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newDevCluster(t, 1)
				c.order("a")
				c.awaitCommit(c.startBilling((*billing).atLeastOnce, kgo.DisableAutoCommit(), kgo.RequestTimeoutOverhead(time.Minute)), 1)
				<-time.After(7 * time.Second)
				id := c.addRule(rule + " api=Fetch topic=orders")
				c.order("b")
				c.awaitHit(id)
				<-time.After(30 * time.Second)
				synctest.Wait()
				c.wantNoBlame()
				lines := strings.Join(explain.GroupLines(t.Context(), c.client(), c.ring.Kept(), []string{"billing"}), "\n")
				if !strings.Contains(lines, "fault rule 1 has kept back the response with offset 1 of orders-0") {
					t.Error(lines)
				}
				older := c.ring.Kept()
				<-time.After(3 * time.Second)
				if lines := explain.GroupLines(t.Context(), c.client(), older, []string{"billing"}); strings.Contains(lines[0], "stuck") {
					t.Error("with events that are older than the fetches:", lines)
				}
			})
		})
	}
}

func TestTheRetryOfARejectedPartitionIsNoDuplicateOfAServedOne(t *testing.T) {
	for at, isDuplicate := range map[string]bool{"request": false, "response": true} {
		synctest.Test(t, func(t *testing.T) {
			c := newDevCluster(t, 1)
			_, err := kadm.NewClient(c.client()).CreateTopic(t.Context(), 2, 1, nil, "mails")
			c.must(err)
			producer := c.client(append(c.proxied, kgo.ManualFlushing(), kgo.DisableIdempotentWrite(),
				kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
			id := c.addRule("error api=Produce partition=1 code=NOT_ENOUGH_REPLICAS at=" + at)
			for partition := range int32(2) {
				producer.Produce(t.Context(), &kgo.Record{Topic: "mails", Partition: partition, Value: []byte("x")}, nil)
			}
			<-time.After(time.Second) // for the metadata
			c.must(producer.Flush(t.Context()))
			c.awaitHit(id)
			brief := explain.Brief(c.summary(), false)
			if strings.Contains(brief, "duplicate") != isDuplicate || len(c.faults.Hits(id)[0].Served) != 1 {
				t.Errorf("at=%s: %s", at, brief)
			}
		})
	}
}

// The consumer goes on at the end of the log, on the same connection, so its position does not show that it has got the record.
func TestARecordThatIsSkippedAfterAnErrorIsNotBlamedOnCommits(t *testing.T) {
	for _, isSkipped := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			c := newDevCluster(t, 1)
			consumer := c.client(append(c.proxied, kgo.ClientID("billing"), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"),
				kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()), kgo.DisableAutoCommit())...)
			go func() {
				for !consumer.PollFetches(context.Background()).IsClientClosed() {
				}
			}()
			<-time.After(7 * time.Second)
			if !isSkipped { // the error hits the response with the second record
				c.order("a")
				<-time.After(time.Second)
			}
			id := c.addRule("error api=Fetch topic=orders code=OFFSET_OUT_OF_RANGE")
			c.order("b")
			c.awaitHit(id)
			<-time.After(time.Minute)
			lines := strings.Join(explain.GroupLines(t.Context(), c.client(), c.ring.Kept(), []string{"billing"}), "\n")
			namesRule := strings.Contains(lines, "fault rule 1 has replaced") && strings.Contains(lines, "OFFSET_OUT_OF_RANGE")
			if namesRule != isSkipped || strings.Contains(lines, "check that it commits") == isSkipped {
				t.Errorf("skipped=%t: %s", isSkipped, lines)
			}
		})
	}
}
