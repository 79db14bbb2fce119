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

// wantVerdict ends a rule, whose error must contain want. It must have no error if want is empty.
func (s *shop) wantVerdict(id, want string) {
	s.Helper()
	if note, err := s.finish(id); (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) || note != "" {
		s.Errorf("the rule ends with %v and the note %q, want %q", err, note, want)
	}
}

const sure, unsure = `" has hit only fetches without records`, "may have hit only fetches without records"

func TestARuleThatMeetsOnlyEmptyFetches(t *testing.T) {
	for form := range effects {
		for _, keys := range []string{
			" api=Fetch topic=orders", " api=Fetch", " api=Fetch idle=any", " api=Fetch topic=orders times=all", " topic=orders",
		} {
			inShop(t, form+keys, func(s *shop, conn *rawConn) {
				id := s.rule(form + keys)
				conn.start(s.fetching(orders))
				pass(time.Minute)
				is := func(act string) bool { return strings.HasPrefix(form, act) }
				isLimited := strings.Contains(keys, "api=") && !strings.Contains(keys, "times=all")
				switch {
				case is("reorder") && (!isLimited || strings.Contains(keys, "idle=any")):
					if _, err := s.finish(id); err == nil { // nothing has overtaken it
						s.Error("the rule ends without an error")
					}
				case is("error"), is("close") && !strings.Contains(keys, "topic"), strings.Contains(keys, "idle=any"): // they had their effect
					s.wantVerdict(id, "")
				case isLimited && !is("hold") && !is("close"):
					s.wantVerdict(id, "The Fetch requests were idle")
				case form == "lose-response", is("duplicate"), strings.HasSuffix(form, "at=response"), is("hold") && strings.Contains(form, "for="):
					s.wantVerdict(id, sure)
				default:
					s.wantNote(id, unsure+". Add idle=no")
				}
			})
		}
	}
	inShop(t, "records of another topic", func(s *shop, conn *rawConn) {
		id, fetch := s.rule("lose-response api=Fetch topic=orders times=all"), s.fetching(audit, orders)
		s.write(audit)
		conn.call(fetch)
		s.wantVerdict(id, sure)
	})
	inShop(t, "a ShareFetch", func(s *shop, _ *rawConn) {
		id := s.rule("drop api=ShareFetch topic=orders")
		s.client(kgo.ShareGroup("workers"), kgo.ConsumeTopics("orders"))
		s.outcome(id)
		s.wantNote(id, unsure+". To wait for a record, use lose-response or at=response")
	})
}

func TestARuleWaitsForAFetchWithRecords(t *testing.T) {
	for _, form := range []string{"drop", "lose-response then=hang", "delay for=1h", "delay for=1h at=response"} {
		inShop(t, form, func(s *shop, conn *rawConn) {
			id := s.rule(form + " api=Fetch")
			s.want("an empty fetch", outcomeOf(conn.call(s.fetching(orders))), "ok")
			conn.start(s.fetching(orders))
			s.write(orders)
			pass(time.Minute)
			s.want("a fetch with a record", conn.result(orders), map[bool]string{true: gotClosed, false: gotNothing}[form == "drop"])
			s.wantVerdict(id, "")
		})
	}
}

func TestAFaultOfAResponseMeetsTheRecordsThatArriveBeforeIt(t *testing.T) {
	for _, form := range []string{"lose-response", "lose-response then=hang", "delay for=2s at=response"} {
		inShop(t, form, func(s *shop, conn *rawConn) {
			id := s.rule(form + " api=Fetch topic=orders")
			conn.start(s.fetching(orders))
			pass(time.Second)
			s.write(orders)
			s.wantNote(id, "")
		})
	}
}

func TestARuleThatHitsOnlyIdleCommitsFails(t *testing.T) {
	const idle = "has hit only commits that changed no offset"
	for _, c := range []struct {
		before, during []int64
		failedBefore   bool
		verdict        string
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
				s.rule("error api=OffsetCommit idle=any code=NOT_COORDINATOR")
			}
			for _, offset := range c.before {
				conn.call(committing("billing", offset, orders))
			}
			id := s.rule("lose-response api=OffsetCommit group=billing times=all")
			for _, offset := range c.during {
				s.connect(s.proxy.Address()).call(committing("billing", offset, orders))
			}
			s.want("hits", fmt.Sprint(len(s.hits(id))), fmt.Sprint(len(c.during)))
			s.wantVerdict(id, c.verdict)
		})
	}
}

func TestAFaultThatNeverHappenedSaysWhy(t *testing.T) {
	const never, early = ", so the rule can never match. Remove ", "Add it before the client sends the request"
	const late = "Check that the test writes its input after the rule, or starts the consumer after it. " +
		"To affect idle requests, write idle=any"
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
		"drop api=DeleteGroups group=z":         near + "group=" + strings.Repeat("x", 40) + "..." + strings.Repeat("x", 36) + "-end",
		"drop api=Fetch topic=orders idle=any":  idleFetches,
		"drop api=Fetch":                        "The Fetch requests were idle: they delivered no selected record, and committed no new offset. " + late,
		"bump-epoch api=Produce":                "The Produce requests had no transactional id",
		"drop api=DeleteTopics":                 "No DeleteTopics request arrived while the rule was active. " + early,
		"drop api=EndTxn txid=a client=b":       "Clients sent EndTxn requests, but none came close to the rule. Check all its names",
	} {
		inShop(t, rule, func(s *shop, conn *rawConn) {
			requests := []kmsg.Request{
				s.prepare(effectCase{api: kmsg.TxnOffsetCommit, topics: 1}).request, s.prepare(effectCase{api: kmsg.EndTxn, topics: 1}).request,
				conn.beginSession(*s.fetching(audit)), s.producing(record.NoProducer(), audit, orders),
				&kmsg.ConsumerGroupHeartbeatRequest{Group: "billing"}, &kmsg.DescribeGroupsRequest{Groups: []string{"a\n", "b", "c", "d", "e"}},
				&kmsg.DeleteGroupsRequest{Groups: []string{strings.Repeat("x", 100) + "-end"}},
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
