package proxy

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/protocol/record"
)

// inShop runs a test in virtual time, with a connection to the proxy.
func inShop(t *testing.T, name string, test func(*shop, *rawConn)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			s := newShop(t, 1)
			test(s, s.connect(s.proxy.AddressOf(1)))
		})
	})
}

// hits returns the hits of a rule once the proxy is idle, because it records a hit only after it has sent the response.
func (s *shop) hits(id string) []fault.Hit {
	synctest.Wait()
	return s.faults.Hits(id)
}

func TestErrorsOfSeveralRulesShareARequest(t *testing.T) {
	all := []partition{audit, {"orders", 0}, orders}
	const corrupt = "CORRUPT_MESSAGE"
	for _, c := range []struct {
		rules  string
		got    []string
		stored string
	}{
		{"topic=orders partition=1 code=2", []string{gotOK, gotOK, corrupt}, "1 1 0"},
		{"topic=ord* code=2", []string{gotOK, corrupt, corrupt}, "1 0 0"},
		{"partition=1 code=2; topic=audit code=29", []string{gotError, gotOK, corrupt}, "0 1 0"},
		{"partition=0 code=2; topic=orders code=29", []string{corrupt, corrupt, gotError}, "0 0 0"},
		{"topic=audit code=2 at=response; topic=orders code=29", []string{corrupt, gotError, gotError}, "1 0 0"},
		{"topic=audit code=2; topic=orders code=29 nth=2", []string{corrupt, gotOK, gotOK}, "0 1 1"},
		{"topic=audit code=2; code=29", []string{corrupt, gotOK, gotOK}, "0 1 1"},
		{"code=29; topic=audit code=2", []string{gotError, gotError, gotError}, "0 0 0"},
		{"topic=audit code=UNSUPPORTED_VERSION", strings.Fields(strings.Repeat("UNSUPPORTED_VERSION ", 3)), "0 0 0"},
	} {
		for _, client := range []string{"producer", starting, idle} {
			inShop(t, client+" "+c.rules, func(s *shop, conn *rawConn) {
				fetch := s.fetching(all...)
				if client == idle {
					conn.start(fetch)
					synctest.Wait()
				}
				for rule := range strings.SplitSeq(c.rules, "; ") {
					s.rule("error " + rule)
				}
				if client == "producer" {
					conn.call(s.producing(record.NoProducer(), all...))
					s.want("stored", fmt.Sprint(s.endOf(all[0]), s.endOf(all[1]), s.endOf(all[2])), c.stored)
				} else if s.write(all...); client == starting {
					conn.start(fetch)
				}
				<-conn.done
				for i, p := range all {
					s.want(p.String(), conn.result(p), c.got[i])
				}
				for _, rule := range s.faults.List() {
					s.want("the matches of "+rule.Line, fmt.Sprint(rule.Matched), "1")
				}
			})
		}
	}
}

func TestErrorsForSinglePartitions(t *testing.T) {
	inShop(t, "without acks, the others are stored", func(s *shop, conn *rawConn) {
		id, produce := s.rule("error api=Produce topic=orders code=2"), s.producing(record.NoProducer(), audit, orders)
		produce.Acks = 0
		conn.call(produce)
		pass(time.Second)
		s.want("client and logs", fmt.Sprint(conn.result(orders), s.endOf(audit), s.endOf(orders)), gotClosed+"1 0")
		s.want("outcome", s.outcome(id), "closed the connection because of CORRUPT_MESSAGE for orders-1, and left audit-0 to the broker")
	})
	inShop(t, "a session survives, and the error does not wait", func(s *shop, conn *rawConn) {
		next := conn.beginSession(*s.fetching(audit, orders))
		s.rule("error api=Fetch topic=orders code=29")
		began := time.Now()
		next.Topics = s.fetching(orders).Topics
		conn.call(next)
		s.want("first", fmt.Sprint(conn.result(orders), time.Since(began)), gotError+"0s")
		s.write(audit, orders)
		next.SessionEpoch, next.Topics = 2, nil
		conn.call(next)
		s.want("second", conn.result(orders)+conn.result(audit), gotOK+gotOK)
	})
	inShop(t, "a partition that leaves its session gets none", func(s *shop, conn *rawConn) {
		next := conn.beginSession(*s.fetching(audit, orders))
		s.rule("error api=Fetch topic=orders code=29")
		next.ForgottenTopics = []kmsg.FetchRequestForgottenTopic{{Topic: orders.topic, Partitions: []int32{orders.index}}}
		s.want("response and matches", fmt.Sprint(outcomeOf(conn.call(next)), s.faults.List()[0].Matched), "ok0")
	})
	inShop(t, "an error of the broker for the session hides it", func(s *shop, conn *rawConn) {
		id, fetch := s.rule("error api=Fetch topic=orders code=29"), s.fetching(orders)
		fetch.SessionID, fetch.SessionEpoch = 5, 5
		conn.call(fetch)
		if _, err := s.finish(id); !strings.Contains(fmt.Sprint(err), "never happened: the broker failed the whole Fetch") {
			s.Error(err)
		}
	})
	inShop(t, "the code of a session is not one", func(s *shop, conn *rawConn) {
		next := conn.beginSession(*s.fetching(audit, orders))
		s.rule("error api=Fetch topic=orders code=FETCH_SESSION_ID_NOT_FOUND")
		s.write(audit, orders)
		if got := conn.call(next).(*kmsg.FetchResponse); got.ErrorCode != kerr.FetchSessionIDNotFound.Code || len(got.Topics) > 0 {
			s.Errorf("%+v", got)
		}
	})
}
