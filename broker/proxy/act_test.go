package proxy

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/internal/testing/scenario"
)

var golden = flag.Bool("golden", false, "rewrite the golden files")

// outcome waits until the fault rule id has fired once, and returns the description of what that fault did.
func (s *stand) outcome(id string) string {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.Context(), time.Hour)
	defer cancel()
	if err := s.faults.Wait(ctx, id, 1); err != nil {
		s.Fatal(err)
	}
	return s.faults.Hits(id)[0].Outcome
}

func (s *stand) want(what, got, want string) {
	s.Helper()
	if got != want {
		s.Errorf("%s: %q, want %q", what, got, want)
	}
}

// ready returns a non-idempotent client that has produced once, so that it needs no metadata requests when the faults start.
func (s *stand) ready(opts ...kgo.Opt) *kgo.Client {
	s.Helper()
	client := s.client(append(opts, kgo.DisableIdempotentWrite())...)
	s.produce(client, "first")
	return client
}

func TestActsOnARequest(t *testing.T) {
	stored := map[string]string{
		"drop":                     "first a b",
		"close":                    "", // it is undefined whether the broker stores the record
		"close at=response":        "first a a b",
		"lose-response":            "first a a b",
		"delay for=1s":             "first a b",
		"delay for=1s at=response": "first a b",
		"duplicate":                "first a a b",
		"error code=6":             "first a b",
		"error code=6 at=response": "first a a b",
		"reorder for=1s":           "first a b",
		"drop then=hang":           "first a b",
		"lose-response then=hang":  "first a a b",
	}
	var outcomes strings.Builder
	for _, line := range slices.Sorted(maps.Keys(stored)) {
		t.Run(line, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newStand(t)
				client := s.ready(kgo.RequestTimeoutOverhead(2*time.Second), kgo.ProduceRequestTimeout(time.Second))
				id := s.rule(line + " api=Produce topic=orders")
				s.produce(client, "a")
				fmt.Fprintf(&outcomes, "%s: %s\n", line, s.outcome(id))
				end := s.produce(client, "b").Offset + 1
				if stored[line] != "" {
					s.want("stored", strings.Join(s.stored("orders", end), " "), stored[line])
				}
			})
		})
	}
	scenario.Compare(t, "testdata/outcomes.txt", outcomes.String(), *golden)
}

// With a reorder rule, the proxy holds a Produce request until one on another connection has overtaken it, so the
// records are stored in reverse order.
func TestReorderAcrossConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStand(t)
		one, two := s.ready(), s.ready()
		id := s.rule("reorder behind=1 for=1h api=Produce topic=orders")
		first := make(chan error, 1)
		go func() {
			first <- one.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte("a")}).FirstErr()
		}()
		synctest.Wait() // it waits in the proxy
		s.produce(two, "b")
		if err := <-first; err != nil {
			t.Fatal(err)
		}
		s.outcome(id)
		s.want("stored", strings.Join(s.stored("orders", 4), " "), "first first b a")
	})
}

// If the proxy resends an idempotent producer's request 10 s later on another connection, the record is still stored only once.
func TestALateCopyIsKnownToIdempotence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStand(t)
		client := s.client()
		s.produce(client, "first")
		id := s.rule("duplicate after=10s api=Produce topic=orders")
		s.produce(client, "a")
		s.outcome(id)
		end := s.produce(client, "b").Offset + 1
		s.want("stored", strings.Join(s.stored("orders", end), " "), "first a b")
	})
}

// errorResponse puts the error code at the top level or in each requested partition, whichever the API has, and fails
// if the response has no place for it.
func TestAnErrorIsAnswered(t *testing.T) {
	coordinator := kmsg.NewPtrFindCoordinatorRequest()
	coordinator.CoordinatorKeys = []string{"g"}
	offsets := kmsg.NewPtrOffsetCommitRequest()
	offsets.Group = "g"
	offsets.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: "orders", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Partition: 3}}}}
	add := kmsg.NewPtrAddPartitionsToTxnRequest()
	add.Version, add.TransactionalID = 3, "t"
	add.Topics = []kmsg.AddPartitionsToTxnRequestTopic{{Topic: "orders", Partitions: []int32{1, 2}}}
	for name, c := range map[string]struct {
		request kmsg.Request
		code    func(kmsg.Response) []int16
	}{
		"top level": {kmsg.NewPtrInitProducerIDRequest(), func(r kmsg.Response) []int16 { return []int16{r.(*kmsg.InitProducerIDResponse).ErrorCode} }},
		"partition": {offsets, func(r kmsg.Response) []int16 {
			topic := r.(*kmsg.OffsetCommitResponse).Topics[0]
			if topic.Topic != "orders" || topic.Partitions[0].Partition != 3 {
				t.Errorf("the answer is of %+v", topic)
			}
			return []int16{topic.Partitions[0].ErrorCode}
		}},
		"partitions by number": {add, func(r kmsg.Response) (codes []int16) {
			for _, p := range r.(*kmsg.AddPartitionsToTxnResponse).Topics[0].Partitions {
				codes = append(codes, p.ErrorCode, int16(p.Partition))
			}
			return codes
		}},
	} {
		c.request.SetVersion(min(c.request.MaxVersion(), 4))
		if name == "partitions by number" {
			c.request.SetVersion(3)
		}
		response, err := errorResponse(c.request, kerr.NotCoordinator.Code)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		for i, code := range c.code(response) {
			if name == "partitions by number" && i%2 == 1 {
				if code != int16(i/2+1) {
					t.Errorf("%s: partition %d", name, code)
				}
				continue
			}
			if code != kerr.NotCoordinator.Code {
				t.Errorf("%s: code %d, want %d", name, code, kerr.NotCoordinator.Code)
			}
		}
	}
	if _, err := errorResponse(kmsg.NewPtrMetadataRequest(), kerr.NotCoordinator.Code); err == nil {
		t.Error("a Metadata without topics has no place for an error, and got one")
	}
}

// Closing the proxy ends a request that is being delayed.
func TestClosingEndsWhatWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStand(t)
		client := s.ready()
		id := s.rule("delay for=24h api=Produce topic=orders")
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := client.ProduceSync(ctx, &kgo.Record{Topic: "orders"}).FirstErr(); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("%v, want no answer in time", err)
		}
		if err := s.proxy.Close(); err != nil {
			t.Error(err)
		}
		s.outcome(id)
	})
}

// Requests that a hold rule blocks in the proxy are released one at a time by Next, oldest first, and all together when
// the rule is removed.
func TestHoldLetsGoOneByOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStand(t)
		s.ready()
		id, done := s.rule("hold api=Produce times=all"), make(chan string, 3)
		for i, value := range []string{"a", "b", "c"} {
			client := s.client(kgo.DisableIdempotentWrite())
			go func() {
				if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte(value)}).FirstErr(); err != nil {
					t.Error(err)
				}
				done <- value
			}()
			if err := s.faults.Wait(t.Context(), id, int64(i+1)); err != nil {
				t.Fatal(err)
			}
		}
		if rules := s.faults.List(); rules[0].Lasting != 3 || len(done) > 0 {
			t.Fatalf("%+v, want three that wait", rules)
		}
		if err := s.faults.Next(id); err != nil {
			t.Fatal(err)
		}
		s.want("let go first", <-done, "a")
		synctest.Wait()
		if len(done) > 0 {
			t.Error("more than one went on")
		}
		s.faults.Clear()
		if a, b := <-done, <-done; a == b {
			t.Errorf("%s went on twice", a)
		}
	})
}

// The proxy calls Config.Observe with the complete bytes of a request, and then with those of its response.
func TestObserve(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStand(t)
		var seen []string
		observed, err := Open(Config{
			Upstream: []string{s.broker.Address()}, Listen: "127.0.0.1:19097", Listener: s.broker.Network.Listen, Dial: s.broker.Network.Dial,
			Observe: func(m Message) { // one connection has one request at a time
				if m.Event.API() == "Metadata" {
					seen = append(seen, fmt.Sprintf("answer=%t whole=%t", m.Answer, len(m.Raw) == m.Size))
				}
			},
		})
		if err != nil {
			t.Fatal(err)
		}
		request := kmsg.NewPtrMetadataRequest()
		request.Version = 1
		if _, err := send[*kmsg.MetadataResponse](t.Context(), s.proxy, observed.Address(), request); err != nil {
			t.Fatal(err)
		}
		if err := observed.Close(); err != nil {
			t.Error(err)
		}
		s.want("seen", strings.Join(seen, ", "), "answer=false whole=true, answer=true whole=true")
	})
}
