package explain_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/internal/testing/sweep"
	"github.com/oncelog/oncelog/testkit/explain"
)

// A stallingRule is a fault that can keep a producer from its response.
type stallingRule struct {
	text    string
	brokers int
}

var stallingRules = []stallingRule{
	{"delay api=Produce for=3s", 1},
	{"delay api=Produce for=3s at=response", 1},
	{"delay api=Produce for=700ms", 1},
	{"delay api=Produce for=700ms at=response", 1},
	{"delay api=Produce for=30s", 1}, // longer than the library waits
	{"delay api=Produce for=30s at=response", 1},
	{"hold api=Produce for=5s", 1},
	{"reorder api=Produce for=5s", 1},
	{"drop api=Produce then=close times=4", 1},
	{"drop api=Produce then=hang", 1},
	{"lose-response api=Produce then=close", 1},
	{"lose-response api=Produce then=close times=4", 1},
	{"lose-response api=Produce then=hang", 1},
	{"close api=Produce at=request times=4", 1},
	{"close api=Produce at=response times=4", 1},
	{"error api=Produce code=NOT_ENOUGH_REPLICAS times=4", 1},
	{"error api=Produce code=REQUEST_TIMED_OUT at=response times=4", 1},
	{"delay api=ApiVersions client=shop for=3s", 1},
	{"delay api=Metadata client=shop for=3s", 1},
	{"pause node=1 for=5s", 1},
	{"pause api=Produce for=5s", 1},
	{"pause topic=orders for=5s", 3},
	{"kill node=1 for=5s", 1},
	{"kill api=Produce for=5s", 1},
	{"kill api=Produce for=5s", 3},
	{"isolate topic=orders for=5s", 3},
	{"isolate api=Produce for=5s", 3},
	{"slow-disk node=1 by=1500ms for=5s", 1},
	{"slow-disk node=1 by=200ms for=5s", 1},
}

// A shop is an application that sends payments through the proxy.
type shop struct {
	*devCluster
	idempotent bool
	timeout    time.Duration // after which it sends a record again, at most twice; 0 if it waits for the library
	backoff    time.Duration // between that timeout and the next attempt
	isQueued   bool          // the fault hits an earlier record, behind which the payment waits
	restamps   bool          // its library is a restamper
}

// A socket reports a closed connection with an error that franz-go retries.
type socket struct{ net.Conn }

func (s socket) Write(p []byte) (int, error) {
	n, err := s.Conn.Write(p)
	if errors.Is(err, io.ErrClosedPipe) {
		err = net.ErrClosed
	}
	return n, err
}

func (s *shop) newProducer() *kgo.Client {
	options := append(slices.Clone(s.proxied), kgo.ClientID("shop"), kgo.DefaultProduceTopic("orders"), kgo.ProducerLinger(0),
		kgo.AlwaysRetryEOF(), kgo.MetadataMinAge(100*time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return 700 * time.Millisecond }))
	options = append(options, kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := s.network.Dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return socket{conn}, nil
	}))
	if !s.idempotent {
		options = append(options, kgo.DisableIdempotentWrite())
	}
	return s.client(options...)
}

func (s *shop) newSender() sender {
	if s.restamps {
		return s.newRestamper()
	}
	return s.newProducer()
}

// pay returns how often it has sent the record, when the library has a result for each.
func (s *shop) pay(producer sender, value string) (sent int) {
	for sent < 3 {
		result := make(chan error, 1)
		producer.Produce(s.Context(), kgo.StringRecord(value), func(_ *kgo.Record, err error) { result <- err })
		if sent++; s.timeout == 0 {
			break
		}
		select {
		case err := <-result:
			s.must(err)
			s.must(producer.Flush(s.Context()))
			return sent
		case <-time.After(s.timeout):
			<-time.After(s.backoff)
		}
	}
	s.must(producer.Flush(s.Context()))
	return sent
}

// offsetsOf returns the offsets of the records of orders that have this value.
func (c *devCluster) offsetsOf(value string) (offsets []int64) {
	reader := c.client(kgo.ConsumeTopics("orders"))
	ends, err := kadm.NewClient(reader).ListEndOffsets(c.Context(), "orders")
	c.must(err)
	c.must(ends.Error())
	for next := int64(0); next < ends["orders"][0].Offset; {
		fetches := reader.PollFetches(c.Context())
		c.must(fetches.Err())
		for _, r := range fetches.Records() {
			if next = r.Offset + 1; string(r.Value) == value {
				offsets = append(offsets, r.Offset)
			}
		}
	}
	return offsets
}

// listedRepeats returns the offsets that s calls duplicates or equal, in ascending order, and the advice for them.
func listedRepeats(s *explain.Summary) (offsets []int64, advice string) {
	for _, x := range slices.Concat(s.Entries...) {
		if x.Problem != explain.Duplicated && x.Problem != explain.Equal {
			continue
		}
		for offset := x.Batch.Offset; offset <= x.Batch.LastOffset; offset++ {
			offsets = append(offsets, offset)
		}
		advice += x.Do + "\n"
	}
	slices.Sort(offsets)
	return offsets, advice
}

func TestNoAllClearBesideADuplicate(t *testing.T) {
	applications := []shop{{idempotent: true, timeout: 2 * time.Second, isQueued: true}}
	applications = append(applications, shop{idempotent: true, timeout: 300 * time.Millisecond, isQueued: true, restamps: true})
	for _, idempotent := range []bool{true, false} {
		applications = append(applications,
			shop{idempotent: idempotent},
			shop{idempotent: idempotent, timeout: 2 * time.Second},
			shop{idempotent: idempotent, timeout: 300 * time.Millisecond},
			shop{idempotent: idempotent, timeout: 500 * time.Millisecond, backoff: 8 * time.Second},
			shop{idempotent: idempotent, timeout: 300 * time.Millisecond, restamps: true},
			shop{idempotent: idempotent, timeout: time.Second, restamps: true},
		)
	}
	for _, rule := range sweep.Slice(0, stallingRules) {
		for _, s := range applications {
			const format = "%s, brokers=%d, idempotent=%t, timeout=%v, queued=%t, restamps=%t"
			t.Run(fmt.Sprintf(format, rule.text, rule.brokers, s.idempotent, s.timeout, s.isQueued, s.restamps), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					s.devCluster = newDevCluster(t, rule.brokers)
					s.payDuring(rule.text)
				})
			})
		}
	}
}

// payDuring sends a payment during a fault, and equal records before and after it. Only the payment's repeats may be listed.
func (s *shop) payDuring(rule string) {
	producer := s.newSender()
	sendTwice := func(value string) {
		for range 2 {
			result := make(chan error, 1)
			producer.Produce(s.Context(), kgo.StringRecord(value), func(_ *kgo.Record, err error) { result <- err })
			s.must(<-result)
			<-time.After(2 * time.Second)
		}
	}
	sendTwice("before")
	id := s.addRule(rule)
	if !strings.Contains(rule, "api=") {
		s.awaitHit(id)
	}
	// Only a new producer waits for other requests than Produce. It also sends its second batch only after its first has succeeded.
	if strings.Contains(rule, "client=shop") || s.isQueued {
		producer = s.newSender()
	}
	if s.isQueued {
		producer.Produce(s.Context(), kgo.StringRecord("other"), nil)
		<-time.After(200 * time.Millisecond)
	}
	sent := s.pay(producer, "payment")
	s.awaitHit(id)
	<-time.After(40 * time.Second) // a delayed request can still arrive
	sendTwice("after")
	s.wantRepeats(s.offsetsOf("payment"), sent)
}

// wantRepeats checks oncelog why and the text of a failed test for a record that the application has sent several times, or once.
func (s *shop) wantRepeats(stored []int64, sent int) {
	s.Logf("sent=%d, and stored at %v", sent, stored)
	summary := s.summary()
	listed, advice := listedRepeats(summary)
	brief := explain.Brief(summary, false)
	if len(stored) < sent || !slices.Equal(listed, stored[1:]) {
		s.Fatalf("the offsets %v are listed:\n%s", listed, brief)
	}
	for repair, isNeeded := range map[string]bool{"give each record an id": sent > 1, "enable.idempotence=true": len(stored) > sent} {
		if isNeeded && !(strings.Contains(advice, repair) && strings.Contains(brief, repair)) {
			s.Errorf("want the advice %q. oncelog why has:\n%sThe failed test has:\n%s", repair, advice, brief)
		}
	}
	if s.idempotent && strings.Contains(advice+brief, "enable.idempotence") {
		s.Errorf("the producer is idempotent already:\n%s%s", advice, brief)
	}
}

func TestEqualRecordsThatDidNotWaitForAFaultAreNotListed(t *testing.T) {
	sendTwice := func(s *shop, producer *kgo.Client) {
		for range 2 {
			s.pay(producer, "tick")
			<-time.After(200 * time.Millisecond)
		}
	}
	for name, play := range map[string]func(*shop, *kgo.Client){
		"another record was delayed": func(s *shop, producer *kgo.Client) {
			s.addRule("delay api=Produce for=3s")
			s.pay(producer, "other")
			<-time.After(100 * time.Millisecond)
			sendTwice(s, producer)
		},
		"they follow a delayed record at once": func(s *shop, producer *kgo.Client) {
			s.addRule("delay api=Produce for=3s")
			s.pay(producer, "other")
			sendTwice(s, producer)
		},
		"their client has started after an outage": func(s *shop, _ *kgo.Client) {
			s.awaitHit(s.addRule("kill topic=orders for=3s"))
			<-time.After(4 * time.Second)
			sendTwice(s, s.client(append(s.proxied, kgo.ClientID("bank"), kgo.DefaultProduceTopic("orders"))...))
		},
		"another client is held": func(s *shop, producer *kgo.Client) {
			id := s.addRule("hold api=Produce client=bank for=10s")
			s.client(append(s.proxied, kgo.ClientID("bank"))...).Produce(s.Context(), &kgo.Record{Topic: "orders"}, nil)
			<-time.After(time.Second)
			sendTwice(s, producer)
			s.awaitHit(id)
		},
		"a follower is down": func(s *shop, producer *kgo.Client) {
			topics, err := kadm.NewClient(s.client()).ListTopics(s.Context(), "orders")
			s.must(err)
			s.awaitHit(s.addRule(fmt.Sprintf("kill node=%d for=20s", topics["orders"].Partitions[0].Leader%3+1)))
			<-time.After(5 * time.Second)
			sendTwice(s, producer)
		},
		"they were sent together": func(s *shop, _ *kgo.Client) {
			producer := s.client(append(s.proxied, kgo.ClientID("shop"), kgo.DefaultProduceTopic("orders"))...)
			s.addRule("delay api=Produce for=3s")
			s.must(producer.ProduceSync(s.Context(), kgo.StringRecord("tick"), kgo.StringRecord("tick")).FirstErr())
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := &shop{devCluster: newDevCluster(t, 3), idempotent: true}
				producer := s.newProducer()
				s.pay(producer, "first")
				play(s, producer)
				<-time.After(40 * time.Second)
				if listed, _ := listedRepeats(s.summary()); len(listed) > 0 || len(s.offsetsOf("tick")) != 2 {
					t.Errorf("the offsets %v are listed, and %v are equal", listed, s.offsetsOf("tick"))
				}
			})
		})
	}
}

func TestAResendDuringAShortDelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &shop{devCluster: newDevCluster(t, 1), idempotent: true, timeout: 30 * time.Millisecond}
		producer := s.newProducer()
		s.pay(producer, "first")
		s.addRule("delay api=Produce for=45ms")
		if sent := s.pay(producer, "payment"); sent != 2 {
			t.Fatalf("sent %d times, want 2", sent)
		}
		<-time.After(time.Second)
		s.wantRepeats(s.offsetsOf("payment"), 2)
	})
}

func TestARequestBehindALostResponseNamesTheFaultOfTheRule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &shop{devCluster: newDevCluster(t, 1)}
		producer := s.client(append(s.proxied, kgo.DefaultProduceTopic("orders"), kgo.ProducerLinger(0))...)
		s.pay(producer, "first")
		s.addRule("lose-response api=Produce then=hang")
		for _, value := range []string{"stored", "dropped"} {
			producer.Produce(t.Context(), kgo.StringRecord(value), nil)
			<-time.After(time.Second)
		}
		const want = "Fault 1 (lose-response) hit the Produce request of kgo: dropped, because"
		var out strings.Builder
		for _, x := range slices.Concat(s.summary().Entries...) {
			s.must(x.Write(&out))
		}
		if text := out.String(); !strings.Contains(text, want) || strings.Contains(text, "(drop)") {
			t.Errorf("want %q in:\n%s", want, text)
		}
	})
}

// Each attempt has a producer of its own, so the second one overtakes the first.
func TestAResendThatIsStoredBeforeItsOriginal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &shop{devCluster: newDevCluster(t, 1), idempotent: true}
		s.addRule("delay api=Produce for=5s")
		s.newProducer().Produce(t.Context(), kgo.StringRecord("payment"), nil)
		<-time.After(2 * time.Second)
		s.pay(s.newProducer(), "payment")
		<-time.After(10 * time.Second)
		s.wantRepeats(s.offsetsOf("payment"), 2)
	})
}

func TestAResendWithinATransaction(t *testing.T) {
	for _, end := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort} {
		synctest.Test(t, func(t *testing.T) {
			s := &shop{devCluster: newDevCluster(t, 1), idempotent: true, timeout: 2 * time.Second}
			producer := s.client(append(s.proxied, kgo.TransactionalID("shop"), kgo.DefaultProduceTopic("orders"))...)
			s.must(producer.BeginTransaction())
			s.addRule("delay api=Produce for=3s")
			sent := s.pay(producer, "payment")
			s.must(producer.EndTransaction(t.Context(), end))
			<-time.After(time.Second)
			if end == kgo.TryCommit {
				s.wantRepeats([]int64{0, 1}, sent)
			} else if listed, _ := listedRepeats(s.summary()); len(listed) > 0 {
				t.Errorf("the aborted offsets %v are listed", listed)
			}
		})
	}
}
