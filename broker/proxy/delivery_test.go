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
		check := func(s *shop, conn *rawConn, id string) {
			s.write(orders)
			pass(time.Second)
			during := conn.result(orders)
			pass(2 * time.Second)
			s.want("the client", during+conn.result(orders), want)
			s.want("outcome", s.outcome(id), "done")
		}
		inShop(t, rule, func(s *shop, conn *rawConn) {
			s.proxy.config.Inside = harmless{}
			conn.start(s.fetching(orders))
			synctest.Wait()
			check(s, conn, s.rule(rule+" api=Fetch topic=orders"))
		})
		inShop(t, rule+" idle=no", func(s *shop, conn *rawConn) {
			s.proxy.config.Inside = harmless{}
			id := s.rule(rule + " api=Fetch idle=no")
			s.want("an idle Fetch", fmt.Sprint(outcomeOf(conn.call(s.fetching(orders))), len(s.faults.Hits(id))), "ok0")
			conn.start(s.fetching(orders))
			check(s, conn, id)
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

func TestAnEarlierFaultDoesNotShieldAWaitingFetch(t *testing.T) {
	for _, earlier := range []string{"delay for=1ms", "delay for=1ms at=response", "duplicate"} {
		for form, want := range map[string]string{"hold": gotNothing, "drop": gotClosed, "error code=29": gotError} {
			inShop(t, earlier+", "+form, func(s *shop, conn *rawConn) {
				first := s.rule(earlier + " api=Fetch idle=any")
				conn.start(s.fetching(orders))
				pass(time.Second)
				second := s.rule(form + " api=Fetch topic=orders")
				s.write(orders)
				pass(time.Second)
				s.want("the client and the hits", fmt.Sprint(conn.result(orders), len(s.faults.Hits(first)), len(s.faults.Hits(second))), want+"1 1")
			})
		}
	}
}

func TestAMonitorOfATopicSeesTheFaultOfAnIdleSession(t *testing.T) {
	inShop(t, "drop", func(s *shop, conn *rawConn) {
		next := conn.beginSession(*s.fetching(orders))
		w, err := s.proxy.Watch(matching(s.T, "topic=orders"))
		if err != nil {
			s.Fatal(err)
		}
		s.rule("drop api=Fetch topic=orders")
		s.write(orders)
		conn.call(next)
		ctx, cancel := context.WithTimeout(s.Context(), time.Second)
		defer cancel()
		if _, err := w.Next(ctx); err != nil { // the request
			s.Fatal(err)
		}
		if got, err := w.Next(ctx); err != nil || !strings.HasPrefix(got.Fault, "rule 1") || got.Problem != "" {
			s.Error(got.Line(), err)
		}
	})
}
