package proxy

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol/record"
)

func (s *shop) wantNote(id, want string) {
	s.Helper()
	if note, _ := s.finish(id); !strings.Contains(note, want) || want == "" && note != "" {
		s.Errorf("the note is %q, want %q", note, want)
	}
}

func TestARuleThatHitsOnlyEmptyFetchesHasANote(t *testing.T) {
	for form := range effects {
		inShop(t, form, func(s *shop, conn *rawConn) {
			id, fetch := s.rule(form+" api=Fetch topic=orders"), s.fetching(audit, orders)
			s.write(audit)
			conn.start(fetch)
			if pass(time.Minute); form != "hold" && !strings.HasSuffix(form, "then=hang") { // too late
				s.write(orders)
			}
			s.wantNote(id, "has hit only fetches without records")
		})
	}
	inShop(t, "a session may have other partitions", func(s *shop, conn *rawConn) {
		next := conn.beginSession(*s.fetching(partition{"orders", 0}, orders))
		id := s.rule("drop api=Fetch topic=orders")
		next.Topics = s.fetching(orders).Topics
		conn.call(next)
		s.wantNote(id, "could not check")
	})
	inShop(t, "a ShareFetch", func(s *shop, _ *rawConn) {
		id := s.rule("drop api=ShareFetch topic=orders")
		s.client(kgo.ShareGroup("workers"), kgo.ConsumeTopics("orders"))
		s.outcome(id)
		s.wantNote(id, "could not check")
	})
	inShop(t, "a broker that requires a login", func(s *shop, conn *rawConn) {
		id := s.rule("drop api=Fetch topic=orders")
		conn.call(&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "PLAIN"})
		conn.call(s.fetching(orders))
		s.wantNote(id, "could not check")
	})
}

func TestAFaultMeetsTheRecordsThatArriveWhileItLasts(t *testing.T) {
	inShop(t, "after the loss of an empty response", func(s *shop, conn *rawConn) {
		id := s.rule("lose-response api=Fetch topic=orders then=hang")
		conn.start(s.fetching(orders))
		s.outcome(id)
		s.write(orders)
		s.wantNote(id, "")
	})
	for _, form := range []string{"hold", "delay for=2s", "drop then=hang", "lose-response", "error code=6 at=response"} {
		inShop(t, form, func(s *shop, conn *rawConn) {
			id := s.rule(form + " api=Fetch topic=orders")
			conn.start(s.fetching(orders))
			pass(time.Second)
			s.write(orders)
			s.wantNote(id, "")
		})
	}
}

func TestARuleThatHitsOnlyIdleCommitsHasANote(t *testing.T) {
	const idle = "has hit only commits that changed no offset"
	for _, c := range []struct {
		before, during []int64
		failedBefore   bool
		note           string
	}{
		{[]int64{5}, []int64{5, 5}, false, idle},
		{nil, []int64{0}, false, idle},
		{nil, []int64{5}, false, ""},
		{[]int64{5}, []int64{5, 6}, false, ""},
		{[]int64{5}, []int64{5}, true, ""},
		{[]int64{5, 5}, []int64{5}, true, idle},
	} {
		inShop(t, fmt.Sprint(c), func(s *shop, conn *rawConn) {
			if c.failedBefore {
				s.rule("error api=OffsetCommit code=NOT_COORDINATOR")
			}
			for _, offset := range c.before {
				conn.call(committing("billing", offset, orders))
			}
			id := s.rule("lose-response api=OffsetCommit group=billing times=all")
			for _, offset := range c.during {
				s.connect(s.proxy.Address()).call(committing("billing", offset, orders))
			}
			s.want("hits", fmt.Sprint(len(s.faults.Hits(id))), fmt.Sprint(len(c.during)))
			s.wantNote(id, c.note)
		})
	}
}

func TestAFaultThatNeverHappenedSaysWhy(t *testing.T) {
	const never, early = ", so the rule can never match. Remove ", "Add it before the client sends the request"
	const near = "Requests that differed from it in one key had "
	for rule, want := range map[string]string{
		"drop api=Fetch group=billing":          "Fetch requests have no group" + never + "group=, or use client= instead",
		"drop api=EndTxn topic=receipts":        "EndTxn requests have no topic" + never + "topic=, or use client= instead",
		"drop api=OffsetCommit group=billing-1": near + "api=TxnOffsetCommit",
		"drop api=Heartbeat group=billing":      near + "api=ConsumerGroupHeartbeat",
		"drop api=EndTxn txid=billing":          near + "txid=billing-2",
		"drop api=Produce topic=odrers":         near + "topic=audit, topic=orders",
		"drop topic=audit partition=7":          near + "partition=0. " + idleFetches,
		"drop api=Produce txid=billing":         near + "no transactional id",
		"drop api=DescribeGroups group=z":       near + `group="a\n", group=b, group=c, other values of group=`,
		"drop api=Fetch topic=orders":           idleFetches,
		"bump-epoch api=Produce":                "The Produce requests had no transactional id",
		"drop api=DeleteTopics":                 "No DeleteTopics request arrived while the rule was active. " + early,
		"drop api=EndTxn txid=a client=b":       "Clients sent EndTxn requests, but none came close to the rule. Check all its names",
	} {
		inShop(t, rule, func(s *shop, conn *rawConn) {
			requests := []kmsg.Request{
				s.prepare(effectCase{api: kmsg.TxnOffsetCommit, topics: 1}).request, s.prepare(effectCase{api: kmsg.EndTxn, topics: 1}).request,
				conn.beginSession(*s.fetching(audit)), s.producing(record.NoProducer(), audit, orders),
				&kmsg.ConsumerGroupHeartbeatRequest{Group: "billing"}, &kmsg.DescribeGroupsRequest{Groups: []string{"a\n", "b", "c", "d", "e"}},
			}
			id := s.rule(rule)
			for _, request := range requests {
				conn.call(request)
			}
			_, err := s.finish(id)
			_, reason, _ := strings.Cut(fmt.Sprint(err), "never happened: no request matched the rule. ")
			s.want("the reason", reason, want)
		})
	}
}

const idleFetches = "The fetches of an idle session match only when they deliver selected records, and none did"

func TestEachAPIHasAReasonForAMissedRule(t *testing.T) {
	inShop(t, "all keys", func(s *shop, _ *rawConn) {
		for api := range kmsg.Key(kmsg.MaxKey + 1) {
			if api.Request() == nil {
				continue
			}
			_, err := s.finish(s.rule("drop acknowledges=yes api=" + api.Name()))
			if can := api == kmsg.ShareFetch || api == kmsg.ShareAcknowledge; strings.Contains(fmt.Sprint(err), "can never match") == can {
				s.Error(err)
			}
		}
	})
}
