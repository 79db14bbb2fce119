package explain_test

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/internal/testing/sweep"
	"github.com/oncelog/oncelog/testkit/explain"
)

// injectedForms has the keys with which each fault is injected. 70 s outlast the timeouts of requests, sessions and transactions.
var injectedForms = map[string][]string{
	"drop":             {"", "then=hang"},
	"lose-response":    {"", "then=hang"},
	"duplicate":        {"", "after=2s"},
	"delay":            {"for=2s", "for=70s", "for=70s at=response"},
	"reorder":          {""},
	"close":            {"", "at=response"},
	"hold":             {"for=70s"},
	"error":            {"", "at=response"}, // with each of injectedCodes
	"hold-coordinator": {"for=2s", "for=70s"},
	"hold-markers":     {"for=2s", "for=70s"},
	"slow-disk":        {"by=1s for=10s"},
	"fail-disk":        {"for=2s", "as=full for=2s"},
	"pause":            {"for=2s", "for=70s"},
	"isolate":          {"for=15s"},
	"kill":             {"for=2s", "for=2s at=response", "for=70s"},
	"clock":            {"by=10m"},
	"bump-epoch":       {"", "at=response"},
	"expire":           {""},
	"unknown-id":       nil, // it affects only the schema registry
}

// injectedCodes has errors that clients retry, and errors that they report, by API key.
var injectedCodes = map[string]string{
	"Produce": "NOT_LEADER_OR_FOLLOWER NOT_ENOUGH_REPLICAS REQUEST_TIMED_OUT UNKNOWN_TOPIC_OR_PARTITION MESSAGE_TOO_LARGE " +
		"OUT_OF_ORDER_SEQUENCE_NUMBER INVALID_PRODUCER_EPOCH TOPIC_AUTHORIZATION_FAILED",
	"Fetch":              "NOT_LEADER_OR_FOLLOWER OFFSET_OUT_OF_RANGE TOPIC_AUTHORIZATION_FAILED",
	"OffsetCommit":       "NOT_COORDINATOR REBALANCE_IN_PROGRESS UNKNOWN_MEMBER_ID ILLEGAL_GENERATION",
	"OffsetFetch":        "UNSTABLE_OFFSET_COMMIT GROUP_AUTHORIZATION_FAILED",
	"JoinGroup":          "NOT_COORDINATOR INCONSISTENT_GROUP_PROTOCOL",
	"SyncGroup":          "REBALANCE_IN_PROGRESS",
	"Heartbeat":          "REBALANCE_IN_PROGRESS UNKNOWN_MEMBER_ID",
	"InitProducerId":     "COORDINATOR_NOT_AVAILABLE INVALID_TRANSACTION_TIMEOUT",
	"AddPartitionsToTxn": "CONCURRENT_TRANSACTIONS PRODUCER_FENCED",
	"TxnOffsetCommit":    "NOT_COORDINATOR ILLEGAL_GENERATION INVALID_PRODUCER_EPOCH",
	"EndTxn":             "CONCURRENT_TRANSACTIONS PRODUCER_FENCED INVALID_TXN_STATE",
}

// A correctService is a form of billing, with the API keys of the requests that trigger the faults.
type correctService struct {
	name   string
	run    func(*billing, context.Context) error
	option kgo.Opt
	apis   string
}

var correctServices = []correctService{
	{"transactions", (*billing).exactlyOnce, kgo.TransactionTimeout(time.Minute), "InitProducerId Produce TxnOffsetCommit EndTxn"},
	{"short transactions", (*billing).exactlyOnce, kgo.TransactionTimeout(8 * time.Second), "Produce EndTxn"}, // shorter than a request
	{"old transactions", (*billing).exactlyOnce, kgo.MaxVersions(kversion.V3_8_0()), "AddPartitionsToTxn Produce EndTxn"},
	{"at least once", (*billing).atLeastOnce, kgo.DisableAutoCommit(), "Produce Fetch OffsetCommit OffsetFetch JoinGroup SyncGroup Heartbeat"},
}

// rules returns the rules that inject the fault name into s.
func (s correctService) rules(name string) (rules []string) {
	needsTransaction := slices.Contains([]string{"bump-epoch", "expire", "hold-coordinator", "hold-markers"}, name)
	for api := range strings.FieldsSeq(s.apis) {
		if needsTransaction && (!strings.Contains(s.apis, "EndTxn") || api == "InitProducerId") {
			continue
		}
		for _, form := range injectedForms[name] {
			if name == "expire" && api != "EndTxn" {
				form += " at=response" // the request may be the one that opens the transaction
			}
			rule := fmt.Sprintf("%s api=%s %s", name, api, form)
			if name != "error" {
				rules = append(rules, rule)
				continue
			}
			for code := range strings.FieldsSeq(injectedCodes[api]) {
				rules = append(rules, rule+" code="+code)
			}
		}
	}
	return rules
}

func TestEveryFaultIsInjectedIntoCorrectServices(t *testing.T) {
	_, err := fault.Parse("?")
	_, names, found := strings.Cut(fmt.Sprint(err), "the faults are ")
	if !found {
		t.Fatalf("the error lists no faults: %v", err)
	}
	for name := range strings.SplitSeq(names, ", ") {
		if _, exists := injectedForms[name]; !exists {
			t.Errorf("add the fault %s to injectedForms", name)
		}
	}
}

// A test injects a fault, its service recovers, and a wrong assertion fails. No report may then call for a change of the service.
func TestAFaultIsNotTheServicesMistake(t *testing.T) {
	for _, name := range slices.Sorted(maps.Keys(sweep.Map("bump-epoch", injectedForms))) {
		for _, s := range correctServices {
			for _, rule := range s.rules(name) {
				if s.name == "old transactions" && rule == "duplicate api=EndTxn " {
					continue // the copy races with the next transaction; TestALateEndTxnIsNotTheServicesMistake has each order
				}
				s.runUnder(t, rule, func(c *devCluster, service *billing, id string) {
					time.Sleep(c.faults.Hits(id)[0].Rule.For + 5*time.Second)
					c.order("d")
					c.awaitCommit(service, 4)
					c.wantNoBlame()
				})
			}
		}
	}
}

// Under TV1, the copy of an EndTxn commits the next transaction, here after each of its requests. Only TV2 prevents that.
func TestALateEndTxnIsNotTheServicesMistake(t *testing.T) {
	for _, api := range []string{"AddPartitionsToTxn", "Produce", "AddOffsetsToTxn", "TxnOffsetCommit"} {
		t.Run(api, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newDevCluster(t, 1)
				c.order("a")
				c.addRule("duplicate api=EndTxn after=5s")
				service := c.startBilling((*billing).exactlyOnce, kgo.MaxVersions(kversion.V3_8_0()))
				c.awaitCommit(service, 1)
				delay := c.addRule("delay at=response for=6s api=" + api)
				c.order("b")
				c.awaitHit(delay)
				c.awaitCommit(service, 2)
				found := slices.Concat(c.summary().Entries...)
				if !slices.ContainsFunc(found, func(x explain.Explanation) bool { return x.Cause == explain.LateEnd }) {
					t.Errorf("the late request is missing in:\n%s", textOf(t, found...))
				}
				for _, x := range found {
					if x.Do != explain.LateEnd.Do() && !neutralAdvice.MatchString(x.Do) {
						t.Errorf("oncelog why has the cause %q, and advises: %s", x.Cause, x.Do)
					}
				}
			})
		})
	}
}

// A client of TV1 cannot know whether its failed AddPartitionsToTxn has opened a transaction, so it aborts.
func TestAnAbortToBeSafeIsNotTheServicesMistake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newDevCluster(t, 1)
		producer := c.client(append(c.proxied, kgo.TransactionalID("billing"), kgo.MaxVersions(kversion.V3_8_0()), kgo.RequestRetries(0))...)
		write := func() error {
			c.must(producer.BeginTransaction())
			return producer.ProduceSync(c.Context(), &kgo.Record{Topic: "invoices"}).FirstErr()
		}
		c.must(write())
		c.must(producer.EndTransaction(c.Context(), kgo.TryCommit))
		id, epoch, err := producer.ProducerID(c.Context())
		c.must(err)
		c.addRule("drop api=AddPartitionsToTxn")
		add := kmsg.AddPartitionsToTxnRequest{TransactionalID: "billing", ProducerID: id, ProducerEpoch: epoch}
		add.Topics = []kmsg.AddPartitionsToTxnRequestTopic{{Topic: "invoices", Partitions: []int32{0}}}
		if _, err := add.RequestWith(c.Context(), producer); err == nil {
			t.Fatal("the dropped request has got a response")
		}
		abort, err := (&kmsg.EndTxnRequest{TransactionalID: "billing", ProducerID: id, ProducerEpoch: epoch}).RequestWith(c.Context(), producer)
		if err != nil || abort.ErrorCode != kerr.InvalidTxnState.Code {
			t.Fatalf("the abort got %+v, %v", abort, err)
		}
		c.wantNoBlame()
	})
}

// The test fails while its rule still hits each attempt of the service.
func TestALastingFaultIsNotTheServicesMistake(t *testing.T) {
	for _, rule := range sweep.Slice(0, []string{
		"bump-epoch api=EndTxn", "bump-epoch api=Produce", "expire api=EndTxn", "hold-markers api=EndTxn",
		"drop api=Produce", "drop api=EndTxn", "lose-response api=Produce", "hold api=Produce",
		"error api=Produce code=MESSAGE_TOO_LARGE", "error api=Produce code=NOT_ENOUGH_REPLICAS", "error api=EndTxn code=PRODUCER_FENCED",
		"error api=TxnOffsetCommit code=ILLEGAL_GENERATION", "error api=InitProducerId at=response code=INVALID_TRANSACTION_TIMEOUT",
	}) {
		correctServices[0].runUnder(t, rule+" times=all", func(c *devCluster, _ *billing, id string) {
			time.Sleep(10500 * time.Millisecond) // between two starts of the service
			c.wantNoBlame()
			c.must(c.faults.Remove(id)) // a producer that still retries would never stop
		})
	}
}

// runUnder starts s with three orders in a subtest in virtual time, and calls test with the rule's id after its first hit.
func (s correctService) runUnder(t *testing.T, rule string, test func(c *devCluster, service *billing, id string)) {
	brokers := 1
	if strings.HasPrefix(rule, "isolate") {
		brokers = 3
	}
	t.Run(s.name+"/"+rule, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			c := newDevCluster(t, brokers)
			c.order("a", "b", "c")
			id, service := c.addRule(rule), c.startBilling(s.run, s.option)
			c.awaitHit(id)
			test(c, service, id)
		})
	})
}

// neutralAdvice matches what oncelog why may advise after a fault: nothing, a check, or what each repeat requires. The last form
// is for a service that has replaced its own producer, which a broker cannot tell from a second instance.
var neutralAdvice = regexp.MustCompile(
	`^($|nothing|retry in a moment, as clients do|check (that|how) |make .*work .*safe to repeat|` +
		`if the producer had crashed.*newer instance)`)

func (c *devCluster) wantNoBlame() {
	s := c.summary()
	brief, hasDuplicate := explain.Brief(s, false), false
	for _, x := range slices.Concat(s.Entries...) {
		switch {
		// Without transactions, a fatal error for a stored batch or for its commit leads to a real duplicate. All orders differ.
		case x.Problem == explain.Duplicated, x.Cause == explain.Delayed:
			hasDuplicate = true
			if !strings.Contains(brief, "(your fault rule)") {
				c.Errorf("the duplicate is not attributed to the rule:\n%s", brief)
			}
		case !neutralAdvice.MatchString(x.Do):
			c.Errorf("oncelog why has the cause %q, and advises: %s\n%v\n%v", x.Cause, x.Do, x.Refused, x.Because)
		}
	}
	if !strings.Contains(strings.ToLower(brief), "rule") && !strings.Contains(brief, "Fault 1") {
		c.Errorf("the failed test does not show the rule:\n%s", brief)
	}
	advice := strings.Count(brief, "\n  do ") - strings.Count(brief, "nothing, if the client is still retrying")
	if advice > 0 && !hasDuplicate {
		c.Errorf("the failed test gets advice:\n%s", brief)
	}
}

// begin starts a producer with the transactional id billing and a timeout of 40 s, and writes a record in a transaction.
func (c *devCluster) begin() *kgo.Client {
	producer := c.client(append(c.proxied, kgo.TransactionalID("billing"), kgo.TransactionTimeout(40*time.Second))...)
	c.must(producer.BeginTransaction())
	c.must(producer.ProduceSync(c.Context(), &kgo.Record{Topic: "invoices"}).FirstErr())
	return producer
}

func (c *devCluster) failToCommit(producer *kgo.Client) {
	if producer.EndTransaction(c.Context(), kgo.TryCommit) == nil {
		c.Fatal("the commit was accepted")
	}
}

// realMistakes has faulty programs, by the advice that they need.
var realMistakes = map[string]func(*devCluster){
	"give each its own transactional.id": func(c *devCluster) {
		older := c.begin()
		c.begin()
		c.failToCommit(older)
	},
	"raise transaction.timeout.ms": func(c *devCluster) {
		slow := c.begin()
		time.Sleep(time.Minute)
		c.failToCommit(slow)
	},
	"dead-letter topic": func(c *devCluster) {
		c.begin()
		c.order("poison")
		c.startBilling(func(b *billing, ctx context.Context) error {
			client := c.client(b.options...)
			defer client.Close()
			return client.PollFetches(ctx).Err()
		}, kgo.DisableAutoCommit())
		time.Sleep(20 * time.Second)
	},
}

func TestARuleHidesNoRealMistake(t *testing.T) {
	for advice, mistake := range realMistakes {
		for _, rule := range []string{
			"bump-epoch api=InitProducerId", "delay api=InitProducerId for=2s times=all", "delay for=10ms times=all",
			"delay api=Produce at=response for=5s", "lose-response api=Produce", "lose-response api=Produce then=hang",
			"duplicate api=Produce,EndTxn times=all", "pause api=Produce at=response for=2s", "slow-disk api=Produce by=10ms",
			"error api=Produce code=NOT_ENOUGH_REPLICAS times=2",
		} {
			t.Run(advice+"/"+rule, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					c := newDevCluster(t, 1)
					id := c.addRule(rule)
					mistake(c)
					c.awaitHit(id)
					if brief := explain.Brief(c.summary(), false); !strings.Contains(brief, advice) {
						t.Errorf("the advice is missing in:\n%s", brief)
					}
				})
			})
		}
	}
}

func TestARuleHidesNoLaterSecondInstance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const advice = "give each its own transactional.id"
		c := newDevCluster(t, 1)
		fenced := c.begin()
		c.awaitHit(c.addRule("bump-epoch txid=billing"))
		c.failToCommit(fenced)
		c.wantNoBlame()
		var warner explain.Warner
		for _, e := range c.ring.Kept() {
			if _, do := warner.Warning(&e); !neutralAdvice.MatchString(do) {
				t.Errorf("a warning advises: %s", do)
			}
		}
		realMistakes[advice](c)
		if brief := explain.Brief(c.summary(), false); !strings.Contains(brief, advice) {
			t.Errorf("the advice is missing in:\n%s", brief)
		}
	})
}
