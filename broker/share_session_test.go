package broker

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/share/delivery"
	"github.com/oncelog/oncelog/protocol/record"
)

// ShareFetch serves a member that requests few records from the partitions in round-robin order, however many other
// requests its session has between fetches.
func TestShareFetchTakesPartitionsInTurn(t *testing.T) {
	for partitions := range int32(4) {
		for between := range 3 {
			t.Run(fmt.Sprintf("%d partitions, %d acknowledgements between", partitions+1, between), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { testRoundRobin(t, partitions+1, between) })
			})
		}
	}
}

func testRoundRobin(t *testing.T, partitions int32, between int) {
	const rounds = 3
	b, _ := open(t, nil)
	topic := withTopic(t, b, "t", partitions)
	for p := range partitions {
		for range rounds {
			put(t, b, "t", p, batchOf(record.NoProducer(), "a", "b"), nil)
		}
	}
	shareFrom(t, b, topic)
	anna := &sharer{t: t, b: b, topic: topic, group: "g", member: "anna"}
	anna.loadPartitions()
	var gave []int32
	for range rounds * partitions {
		r := anna.request()
		r.MaxRecords = 1
		for _, of := range anna.send(r).Topics {
			for _, p := range of.Partitions {
				if len(p.AcquiredRecords) > 0 {
					gave = append(gave, p.Partition)
				}
			}
		}
		for range between {
			anna.acknowledge(anna.epoch, 0, 0, delivery.Accept)
		}
	}
	for round := range slices.Chunk(gave, int(partitions)) {
		if len(slices.Compact(slices.Sorted(slices.Values(round)))) != int(partitions) {
			t.Fatalf("records came from the partitions %v, want each in turn", gave)
		}
	}
	if len(gave) != rounds*int(partitions) {
		t.Errorf("%d answers had records, want %d", len(gave), rounds*partitions)
	}
}

// A waiting ShareFetch does not keep the member from sending a ShareAcknowledge on another connection. That ends the
// fetch with INVALID_SHARE_SESSION_EPOCH, as in Kafka.
func TestShareSessionGoesOnWhileAFetchWaits(t *testing.T) {
	sharing(t, nil, []string{"a"}, func(t *testing.T, b *core, member func(string) *sharer) {
		anna := member("anna")
		want(t, "the record", anna.fetch(), "0-0x1")
		waits := *anna
		var meanwhile sync.WaitGroup
		meanwhile.Go(func() {
			began := time.Now()
			patient := func(r *kmsg.ShareFetchRequest) { r.MaxWaitMillis = 60_000 }
			want(t, "the fetch that waits", waits.fetch(patient), "INVALID_SHARE_SESSION_EPOCH")
			if took := time.Since(began); took != time.Second {
				t.Errorf("it ended after %v, want the second until the next request", took)
			}
		})
		time.Sleep(time.Second)
		anna.epoch++
		if resp := anna.acknowledge(7, 0, 0, delivery.Accept); resp.ErrorCode != kerr.InvalidShareSessionEpoch.Code {
			t.Errorf("with a wrong epoch: %+v", resp)
		}
		resp := anna.acknowledge(anna.epoch, 0, 0, delivery.Accept)
		if resp.ErrorCode != 0 || resp.Topics[0].Partitions[0].ErrorCode != 0 {
			t.Errorf("acknowledging while a fetch waits: %+v", resp)
		}
		meanwhile.Wait()
		put(t, b, "t", 0, batchOf(record.NoProducer(), "b"), nil)
		want(t, "the next fetch", anna.fetch(), "1-1x1")
	})
}

// A ShareAcknowledge response lists a partition that had no acknowledgements only if another partition had some, and
// then without an error.
func TestShareAcknowledgeWithoutRecords(t *testing.T) {
	sharing(t, nil, []string{"a"}, func(t *testing.T, b *core, member func(string) *sharer) {
		anna := member("anna")
		none := func(partitions ...int32) (r *kmsg.ShareAcknowledgeRequest) {
			r = kmsg.NewPtrShareAcknowledgeRequest()
			r.Version, r.ShareSessionEpoch = 2, anna.epoch
			r.GroupID, r.MemberID = &anna.group, &anna.member
			of := kmsg.ShareAcknowledgeRequestTopic{TopicID: anna.topic.ID}
			for _, p := range partitions {
				of.Partitions = append(of.Partitions, kmsg.ShareAcknowledgeRequestTopicPartition{Partition: p})
			}
			r.Topics = append(r.Topics, of)
			anna.epoch++
			return r
		}
		anna.fetch(func(r *kmsg.ShareFetchRequest) { r.Topics = nil })
		if resp := ask(t, b, none(0), kmsg.NewPtrShareAcknowledgeResponse()); resp.ErrorCode != 0 || len(resp.Topics) > 0 {
			t.Errorf("alone: %+v", resp)
		}
		resp := ask(t, b, none(0, 7), kmsg.NewPtrShareAcknowledgeResponse())
		unknown := kerr.UnknownTopicOrPartition.Code
		if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 || resp.Topics[0].Partitions[0].ErrorCode != unknown {
			t.Errorf("beside a partition that does not exist: %+v", resp)
		}
		r := none(0, 0)
		r.Topics[0].Partitions[1].AcknowledgementBatches = []kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch{
			{FirstOffset: 0, LastOffset: 0, AcknowledgeTypes: []int8{delivery.Accept}},
		}
		resp = ask(t, b, r, kmsg.NewPtrShareAcknowledgeResponse())
		if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 2 || resp.Topics[0].Partitions[0].ErrorCode != 0 {
			t.Errorf("beside an acknowledgement: %+v", resp)
		}
	})
}

// A ShareFetch fails with INVALID_REQUEST if its session would have over 1,000 partitions more than the cluster,
// whether one request adds them or several.
func TestShareSessionHasALimit(t *testing.T) {
	sharing(t, nil, []string{"a"}, func(t *testing.T, b *core, member func(string) *sharer) {
		name := func(s *sharer, from, to int32) *kmsg.ShareFetchResponse {
			r := s.request()
			r.MaxWaitMillis = 0
			r.Topics = []kmsg.ShareFetchRequestTopic{{TopicID: s.topic.ID}}
			for p := from; p < to; p++ {
				r.Topics[0].Partitions = append(r.Topics[0].Partitions, kmsg.ShareFetchRequestTopicPartition{Partition: p})
			}
			return s.send(r)
		}
		member("dora").loadPartitions()
		anna := member("anna")
		if resp := name(anna, 0, 1000); resp.ErrorCode != 0 || len(resp.Topics[0].Partitions) != 1000 {
			t.Fatalf("1,000 partitions: error %d", resp.ErrorCode)
		}
		for _, resp := range []*kmsg.ShareFetchResponse{name(anna, 1000, 2000), name(member("bert"), 0, 100_000)} {
			if resp.ErrorCode != kerr.InvalidRequest.Code || !strings.Contains(*resp.ErrorMessage, "1000 more than the cluster") {
				t.Errorf("got error %d, want the limit of the session", resp.ErrorCode)
			}
		}
		want(t, "the record of the closed session", member("carl").fetch(), "0-0x2")
	})
}
