package proxy

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/traffic"
	"github.com/oncelog/oncelog/protocol/record"
)

// failures sends 20 requests that do something, each after some idle ones, and returns a mark for each of the 20: x if it has failed.
func (s *shop) failures(conn *rawConn, api kmsg.Key, idleBetween int) (marks string) {
	for i := range int64(20) {
		idle, busy := kmsg.Request(committing("billing", i, orders)), kmsg.Request(committing("billing", i+1, orders))
		if api == kmsg.Fetch {
			idle, busy = s.fetching(orders), s.fetching(orders)
		}
		for range idleBetween {
			s.want("an idle request", outcomeOf(conn.call(idle)), "ok")
		}
		s.write(orders)
		mark := "."
		for outcomeOf(conn.call(busy)) != "ok" && api == kmsg.OffsetCommit { // until then, a repeated commit is not idle
			mark = "x"
		}
		if outcomeOf(conn.response) != "ok" {
			mark = "x"
		}
		marks += mark
	}
	return marks
}

func TestIdleRequestsAreNotCounted(t *testing.T) {
	for _, api := range []kmsg.Key{kmsg.Fetch, kmsg.OffsetCommit} {
		for counting, want := range map[string]string{"times=1": "x.", "nth=3": "..x.", "nth=2 per=client": ".x.", "chance=0.3 seed=7": ""} {
			var all []string
			for idleBetween := range 3 {
				inShop(t, fmt.Sprintln(api.Name(), counting, idleBetween), func(s *shop, conn *rawConn) {
					s.rule(fmt.Sprintf("error code=29 api=%s idle=no %s", api.Name(), counting))
					all = append(all, s.failures(conn, api, idleBetween))
				})
			}
			isRight := strings.HasPrefix(all[0], want) && (strings.Count(all[0], "x") == 1) == (want != "")
			if !isRight || !strings.Contains(all[0], "x") || all[1] != all[0] || all[2] != all[0] {
				t.Errorf("%s %s: got %q, want three times the same, beginning with %q", api.Name(), counting, all, want)
			}
		}
	}
}

func TestOtherListedRequestsAreNeverIdle(t *testing.T) {
	inShop(t, "Metadata and Produce", func(s *shop, conn *rawConn) {
		id := s.rule("delay for=1s api=Fetch,Metadata,Produce idle=no times=2")
		conn.call(s.fetching(orders))
		conn.call(&kmsg.MetadataRequest{Version: 9})
		conn.call(s.producing(record.NoProducer(), orders))
		hits := s.hits(id)
		if len(hits) != 2 || hits[0].API != "Metadata" || hits[1].API != "Produce" {
			s.Errorf("%+v", hits)
		}
	})
}

func TestWhichCommitsAreIdle(t *testing.T) {
	const may = "may have hit only commits that changed no offset"
	commit := func(offset int64, partitions ...partition) func(*shop, *rawConn) {
		return func(_ *shop, conn *rawConn) { conn.call(committing("billing", offset, partitions...)) }
	}
	fetch := func(s *shop, conn *rawConn) {
		request := s.fetching(orders)
		s.write(orders)
		conn.must(request)
	}
	fetchMidBatch := func(s *shop, conn *rawConn) {
		request, produce, b := s.fetching(orders), s.producing(record.NoProducer(), orders), record.NewBuilder(record.NoProducer())
		for range 4 {
			b.Append(record.Record{Timestamp: time.Now().UnixMilli(), Value: make([]byte, recordSize)})
		}
		produce.Topics[0].Partitions[0].Records, request.Topics[0].Partitions[0].FetchOffset = b.Build(), 3
		s.direct.must(produce)
		conn.must(request)
	}
	await := func(s *shop, conn *rawConn) {
		conn.start(s.fetching(orders))
		synctest.Wait()
	}
	receive := func(s *shop, conn *rawConn) {
		s.write(orders)
		<-conn.done
	}
	rejected := func(s *shop, conn *rawConn) {
		request := committing("billing", 9, orders)
		request.MemberID, request.Generation = "gone", 1
		if outcomeOf(conn.call(request)) == "ok" {
			s.Error("the broker has accepted the commit of a former member")
		}
	}
	fetchAtEnd := func(s *shop, _ *rawConn) { s.connect(s.proxy.AddressOf(1)).must(s.fetching(orders)) }
	onlyAudit := func(_ *shop, conn *rawConn) {
		request := committing("billing", 5, orders, audit)
		request.Topics[1].Partitions[0].Offset++
		conn.must(request)
	}
	byID := func(offset int64) func(*shop, *rawConn) {
		return func(_ *shop, conn *rawConn) {
			topics := []kmsg.MetadataRequestTopic{{Topic: &orders.topic}}
			request := committing("billing", offset, orders)
			request.Version = 10
			request.Topics[0].TopicID = conn.must(&kmsg.MetadataRequest{Version: 12, Topics: topics}).(*kmsg.MetadataResponse).Topics[0].TopicID
			conn.must(request)
		}
	}
	deleteGroup := func(_ *shop, conn *rawConn) { conn.must(&kmsg.DeleteGroupsRequest{Groups: []string{"billing"}}) }
	after := func(rule string) func(*shop, *rawConn) {
		return func(s *shop, _ *rawConn) { s.rule(rule + " api=OffsetCommit") }
	}
	type steps = []func(*shop, *rawConn)
	for name, c := range map[string]struct {
		before, during steps
		hits           int
		note           string
	}{
		"a repeated offset":                     {steps{commit(5, orders)}, steps{commit(5, orders), commit(5, orders)}, 0, ""},
		"a new offset, and its repeat":          {steps{commit(5, orders)}, steps{commit(6, orders), commit(6, orders)}, 1, ""},
		"a lower offset":                        {steps{commit(5, orders)}, steps{commit(0, orders)}, 1, ""},
		"a first offset of 0":                   {nil, steps{commit(0, orders)}, 0, ""},
		"a first offset":                        {nil, steps{commit(5, orders)}, 1, may},
		"a first offset after its record":       {nil, steps{fetch, commit(1, orders)}, 1, ""},
		"a first offset after a waiting Fetch":  {steps{await}, steps{receive, commit(1, orders)}, 1, ""},
		"a first offset before its record":      {nil, steps{fetchMidBatch, commit(3, orders)}, 1, may},
		"a first offset after another's record": {nil, steps{fetch, fetchAtEnd, commit(1, orders)}, 1, may},
		"a repeat after a rejected commit":      {steps{commit(5, orders), rejected}, steps{commit(5, orders)}, 0, ""},
		"0 after a rejected commit":             {steps{rejected}, steps{commit(0, orders)}, 0, ""},
		"a first offset, then a new one":        {nil, steps{commit(5, orders), commit(6, orders)}, 2, ""},
		"a new offset of another topic":         {steps{commit(5, orders, audit)}, steps{onlyAudit}, 0, ""},
		"a repeat by the id of the topic":       {steps{commit(5, orders)}, steps{byID(5)}, 0, ""},
		"a rewind by the id of the topic":       {steps{commit(5, orders), byID(0)}, steps{commit(5, orders)}, 1, ""},
		"the same offset after a deletion":      {steps{commit(5, orders), deleteGroup}, steps{fetch, commit(5, orders)}, 1, ""},
		"the retry of a failed commit":          {steps{commit(4, orders), after("error code=16"), commit(5, orders)}, steps{commit(5, orders)}, 1, ""},
		"the repeat of a delayed response":      {steps{after("delay for=1s at=response"), commit(5, orders)}, steps{commit(5, orders)}, 0, ""},
		"the repeat of a duplicated commit":     {steps{after("duplicate"), commit(5, orders)}, steps{commit(5, orders)}, 0, ""},
	} {
		inShop(t, name, func(s *shop, conn *rawConn) {
			for _, step := range c.before {
				step(s, conn)
			}
			id := s.rule("delay for=1s api=OffsetCommit topic=orders idle=no times=all")
			for _, step := range c.during {
				step(s, conn)
			}
			s.want("hits", fmt.Sprint(len(s.hits(id))), fmt.Sprint(c.hits))
			s.wantNote(id, c.note)
		})
	}
}

func TestAnIdleFetchOvertakesNothing(t *testing.T) {
	inShop(t, "reorder", func(s *shop, conn *rawConn) {
		s.rule("reorder api=Fetch topic=orders idle=no for=1m")
		fetch, other := s.fetching(orders), s.connect(s.proxy.AddressOf(1))
		s.write(orders)
		conn.start(fetch)
		other.must(s.fetching(orders))
		pass(time.Second)
		s.want("after an idle Fetch", conn.result(orders), gotNothing)
		other.must(fetch)
		pass(time.Second)
		s.want("after a Fetch with records", conn.result(orders), gotOK)
	})
}

func TestAShareFetchIsIdleWithoutRecordsAndAcknowledgements(t *testing.T) {
	inShop(t, "delay", func(s *shop, _ *rawConn) {
		id := s.rule("delay for=1s at=response api=ShareFetch topic=orders idle=no times=all")
		consumer := s.client(kgo.ShareGroup("workers"), kgo.ConsumeTopics("orders"), kgo.FetchMaxWait(time.Second))
		poll := func(limit time.Duration) int {
			ctx, cancel := context.WithTimeout(s.Context(), limit)
			defer cancel()
			return consumer.PollFetches(ctx).NumRecords()
		}
		s.want("idle", fmt.Sprint(poll(20*time.Second), len(s.faults.Hits(id))), "0 0")
		s.write(orders)
		began := time.Now()
		if records := poll(time.Minute); records != 1 || time.Since(began) < time.Second {
			s.Errorf("%d records after %v", records, time.Since(began))
		}
		s.wantNote(id, "")
	})
	inShop(t, "an acknowledgement", func(s *shop, conn *rawConn) {
		topics := []kmsg.MetadataRequestTopic{{Topic: &orders.topic}}
		topic := conn.must(&kmsg.MetadataRequest{Version: 12, Topics: topics}).(*kmsg.MetadataResponse).Topics[0].TopicID
		id := s.rule("delay for=1s at=response api=ShareFetch topic=orders idle=no")
		request := &kmsg.ShareFetchRequest{Version: 1, GroupID: new("workers"), MemberID: new("a"), ShareSessionEpoch: 1}
		request.Topics = []kmsg.ShareFetchRequestTopic{{TopicID: topic, Partitions: []kmsg.ShareFetchRequestTopicPartition{{Partition: 1}}}}
		conn.call(request)
		s.want("matches without it", fmt.Sprint(s.faults.List()[0].Matched), "0")
		batch := kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch{AcknowledgeTypes: []int8{1}}
		request.Topics[0].Partitions[0].AcknowledgementBatches = append(request.Topics[0].Partitions[0].AcknowledgementBatches, batch)
		conn.call(request)
		s.want("matches with it", fmt.Sprint(s.faults.List()[0].Matched), "1")
		s.wantNote(id, "")
	})
}

func TestWaitsAndExplanationsUseUpNoRule(t *testing.T) {
	for _, client := range []string{traffic.WaitClientID, "oncelog-console", "oncelog"} {
		for _, keys := range []string{"", "api=Fetch topic=orders", "api=Fetch idle=no", "client=oncelog*", "client=" + client} {
			inShop(t, client+" "+keys, func(s *shop, _ *rawConn) {
				s.write(orders)
				id := s.rule("delay for=1ms " + keys)
				s.client(kgo.ClientID(client), kgo.ConsumeTopics("orders")).PollFetches(s.Context())
				pass(time.Second)
				if hits, want := len(s.faults.Hits(id)), client == "oncelog" || keys == "client="+client; (hits > 0) != want {
					s.Errorf("%d hits, want a hit: %v", hits, want)
				}
			})
		}
	}
}
