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

	"github.com/oncelog/oncelog/protocol/record"
)

func TestAWaitingFetchCountsOnlyWithSelectedRecords(t *testing.T) {
	for name, write := range map[string]func(*shop){
		"nothing":       func(*shop) {},
		"another topic": func(s *shop) { s.write(audit) },
		"an abort":      func(s *shop) { s.prepare(effectCase{api: kmsg.EndTxn, topics: 1}).initProducer() },
	} {
		inShop(t, name, func(s *shop, conn *rawConn) {
			fetch := s.fetching(audit, orders)
			fetch.IsolationLevel = 1
			conn.start(fetch)
			synctest.Wait()
			s.rule("drop api=Fetch topic=orders")
			write(s)
			if <-conn.done; conn.response == nil || s.faults.List()[0].Matched > 0 {
				s.Errorf("the rule has matched: %+v", s.faults.List())
			}
		})
	}
}

func TestAFaultOfABrokerMeetsTheRecordsOfAWaitingFetch(t *testing.T) {
	for rule, want := range map[string]string{
		"kill": gotClosed + gotClosed, "kill at=response": gotOK + gotOK, "pause for=2s": gotNothing + gotOK, "isolate": gotOK + gotOK,
	} {
		inShop(t, rule, func(s *shop, conn *rawConn) {
			s.proxy.config.Inside = harmless{}
			conn.start(s.fetching(orders))
			synctest.Wait()
			id := s.rule(rule + " api=Fetch topic=orders")
			s.write(orders)
			pass(time.Second)
			during := conn.result(orders)
			pass(2 * time.Second)
			s.want("the client", during+conn.result(orders), want)
			s.want("outcome", s.outcome(id), "done")
		})
	}
}

func TestNothingFollowsTheLostResponseOfAWaitingFetch(t *testing.T) {
	inShop(t, "then=hang", func(s *shop, conn *rawConn) {
		conn.start(s.fetching(orders))
		synctest.Wait()
		s.rule("lose-response api=Fetch then=hang")
		s.write(orders)
		synctest.Wait()
		if _, err := conn.Write(new(kmsg.RequestFormatter).AppendRequest(nil, s.producing(record.NoProducer(), audit), 8)); err != nil {
			s.Fatal(err)
		}
		pass(time.Second)
		s.want("the end of audit", fmt.Sprint(s.endOf(audit)), "0")
	})
}

func TestAWaitingShareFetchGetsOnlyFaultsOfItsResponse(t *testing.T) {
	for rule, acts := range map[string]bool{
		"lose-response then=hang": true, "delay for=5s at=response": true, "hold": false, "drop": false, "error code=6": false,
	} {
		inShop(t, rule, func(s *shop, _ *rawConn) {
			consumer := s.client(kgo.ShareGroup("workers"), kgo.ConsumeTopics("orders"), kgo.FetchMaxWait(time.Minute))
			got := make(chan int, 1)
			ctx, cancel := context.WithTimeout(s.Context(), 22*time.Second)
			defer cancel()
			go func() { got <- consumer.PollFetches(ctx).NumRecords() }()
			pass(20 * time.Second)
			id := s.rule(rule + " api=ShareFetch topic=orders group=workers")
			s.write(orders)
			records := <-got
			note, err := s.finish(id)
			if told := strings.Contains(fmt.Sprint(note, err), "delivered records unharmed"); (records == 0) != acts || told == acts {
				s.Errorf("%d records, the note %q, %v", records, note, err)
			}
			if acts && (err != nil || note != "") {
				s.Error(note, err)
			}
		})
	}
}
