package await_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/brokertest"
	"github.com/oncelog/oncelog/testkit/await"
)

// expect checks that wait succeeds after the given time, with notes that contain note, or with none if that is "".
func (n *notebook) expect(after time.Duration, note string, wait func(context.Context) error) {
	n.Helper()
	ctx, cancel := context.WithTimeout(n.Context(), 5*time.Second)
	defer cancel()
	began := time.Now()
	err := wait(ctx)
	took, notes := time.Since(began), n.take()
	if err != nil || took < after || took > after+100*time.Millisecond || !strings.Contains(notes, note) || note == "" && notes != "" {
		n.Errorf("%v after %v with the notes %q; want success after %v with %q", err, took, notes, after, note)
	}
}

// atTimeout is when a wait of a notebook gives up.
const atTimeout = 4500 * time.Millisecond

// expectFailure checks that wait fails after the given time, with a MissingError that contains the texts, and without notes.
func (n *notebook) expectFailure(after time.Duration, wait func(context.Context) error, texts ...string) {
	n.Helper()
	ctx, cancel := context.WithTimeout(n.Context(), 5*time.Second)
	defer cancel()
	began := time.Now()
	err := wait(ctx)
	took, notes := time.Since(began), n.take()
	lacks := func(text string) bool { return !strings.Contains(err.Error(), text) }
	isExplained := errors.As(err, new(*await.MissingError)) && !slices.ContainsFunc(texts, lacks)
	if !isExplained || took < after || took > after+100*time.Millisecond || notes != "" {
		n.Errorf("%v after %v with the notes %q; want a failure after %v with %q", err, took, notes, after, texts)
	}
}

func (s stage) waitFor(group string) func(context.Context) error {
	return func(ctx context.Context) error { return s.server.WaitFor(ctx, group, "orders") }
}

// commitOnce commits offset 1 of orders for billing, in the background and without retries, and ignores the result.
func (s stage) commitOnce(after time.Duration) {
	offsets := kadm.Offsets{}
	offsets.AddOffset("orders", 0, 1, -1)
	admin := kadm.NewClient(s.client(kgo.RequestRetries(0)))
	s.after(after, func() { _, _ = admin.CommitOffsets(s.Context(), "billing", offsets) })
	synctest.Wait()
}

func TestAWaitLastsUntilTheClientHasItsResponse(t *testing.T) {
	t.Parallel()
	const never, unrepeated = 0, "has not repeated"
	const failed = "client kgo has seen a failure of its OffsetCommit request for group billing, which rule 1 (lose-response) has hit"
	for _, c := range []struct {
		rule        string
		retry, ends time.Duration
		note        string
	}{
		{"lose-response", time.Second, time.Second, ""},
		{"lose-response", never, 2 * time.Second, failed},
		{"lose-response times=2", time.Second, 3 * time.Second, unrepeated},
		{"lose-response then=hang", 3 * time.Second, 3 * time.Second, ""},
		{"lose-response then=hang", never, atTimeout, "is still waiting for the response"},
		{"close at=response", time.Second, time.Second, ""},
		{"error at=response code=REBALANCE_IN_PROGRESS", never, 2 * time.Second, unrepeated},
		{"delay at=response for=200ms", never, 200 * time.Millisecond, "may have given up"},
		{"delay at=response for=1s", never, time.Second, "may have given up"},
		{"delay at=response for=1s times=all", 500 * time.Millisecond, time.Second, "may have given up"},
		{"duplicate", never, 0, ""},
	} {
		for _, throughProxy := range []bool{false, true} {
			t.Run(fmt.Sprint(c.rule, ",", c.retry, ",", throughProxy), func(t *testing.T) {
				onNotedStage(t, brokertest.Options{}, func(s stage, notes *notebook) {
					s.produce(s.client(), 1)
					s.commit("other", 1)
					s.server.Fault(s.T, c.rule+" api=OffsetCommit")
					s.commitOnce(0)
					if c.retry != never {
						s.commitOnce(c.retry)
					}
					wait, ends := s.waitFor("billing"), max(c.ends, inputTime) // it is the second wait for this input
					if throughProxy {                                          // as oncelog wait does
						cluster := await.Cluster{Client: s.client(kgo.ClientID(await.ClientID)), Note: func(text string) { notes.Log(text) }}
						wait = func(ctx context.Context) error { return cluster.Group(ctx, "billing", "orders") }
						ends = c.ends
					}
					notes.expect(0, "", s.waitFor("other"))
					if c.ends == atTimeout {
						notes.expectFailure(atTimeout, wait, c.note, "a shorter timeout")
					} else {
						notes.expect(ends, c.note, wait)
					}
				})
			})
		}
	}
}

func TestACommitThatTheBrokerHasNotSeenDoesNotDelayAWait(t *testing.T) {
	t.Parallel()
	for _, rule := range []string{"hold", "drop", "error code=REBALANCE_IN_PROGRESS"} {
		onNotedStage(t, brokertest.Options{}, func(s stage, notes *notebook) {
			s.produce(s.client(), 1)
			s.commit("billing", 1)
			s.server.Fault(s.T, rule+" api=OffsetCommit idle=any")
			s.commitOnce(0)
			notes.expect(0, "", s.waitFor("billing"))
		})
	}
}

func TestAWaitEndsWhenTheClientHasLeft(t *testing.T) {
	t.Parallel()
	onNotedStage(t, brokertest.Options{}, func(s stage, notes *notebook) {
		s.produce(s.client(), 1)
		member := s.client(kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit())
		s.server.Fault(s.T, "error api=OffsetCommit at=response code=OFFSET_METADATA_TOO_LARGE")
		if member.CommitRecords(s.Context(), member.PollFetches(s.Context()).Records()...) == nil {
			s.Fatal("the commit has succeeded")
		}
		s.after(time.Second, member.LeaveGroup)
		notes.expect(time.Second, "", s.waitFor("billing"))
	})
}

func TestAWaitLastsUntilAShareConsumerHasItsResponse(t *testing.T) {
	t.Parallel()
	onNotedStage(t, brokertest.Options{}, func(s stage, notes *notebook) {
		fromStart := kmsg.NewPtrIncrementalAlterConfigsRequest()
		fromStart.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
			ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "workers",
			Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "share.auto.offset.reset", Value: new("earliest")}},
		}}
		if _, err := fromStart.RequestWith(s.Context(), s.client()); err != nil {
			s.Fatal(err)
		}
		s.produce(s.client(), 1)
		s.server.Fault(s.T, "error api=ShareFetch,ShareAcknowledge acknowledges=yes at=response code=INVALID_RECORD_STATE")
		member := s.client(kgo.ShareGroup("workers"), kgo.ConsumeTopics("orders"))
		member.PollFetches(s.Context())
		member.MarkAcks(kgo.AckAccept)
		if err := member.FlushAcks(s.Context()); err != nil {
			s.Fatal(err)
		}
		notes.expect(2*time.Second, "has not repeated", s.waitFor("workers"))
	})
}

// The rule is added after the last step before EndTxn, so the proxy cannot know whose offsets the transaction has.
func TestWaitsLastUntilEndTxnHasItsResponse(t *testing.T) {
	t.Parallel()
	for version := int16(1); version <= 2; version++ {
		onNotedStage(t, transactionVersion(version), func(s stage, notes *notebook) {
			producer := s.transaction("pay", 1)
			s.commit("billing", 1)
			s.server.Fault(s.T, "error api=EndTxn txid=pay at=response code=INVALID_TXN_STATE")
			if producer.EndTransaction(s.Context(), kgo.TryCommit) == nil {
				s.Fatal("the commit has succeeded")
			}
			notes.expect(2*time.Second, "its EndTxn request", s.waitForOutcome(true))
			notes.expect(0, "its EndTxn request", s.waitFor("billing"))
			if err := s.server.Reset(s.Context()); err != nil {
				s.Fatal(err)
			}
			s.produce(s.client(kgo.AllowAutoTopicCreation()), 1)
			s.commit("billing", 1)
			notes.expect(0, "", s.waitFor("billing"))
		})
	}
}

func (s stage) waitForOutcome(want bool) func(context.Context) error {
	return func(ctx context.Context) error {
		committed, err := s.server.WaitForTransaction(ctx, "pay")
		if committed != want {
			s.Errorf("committed is %v, want %v", committed, want)
		}
		return err
	}
}

// A fault of a transaction needs no txid=, and passes over requests without one.
func TestTheBrokersOwnErrorDoesNotDelayAWait(t *testing.T) {
	t.Parallel()
	onNotedStage(t, brokertest.Options{}, func(s stage, notes *notebook) {
		producer := s.transaction("pay", 1)
		s.server.Fault(s.T, "bump-epoch api=Produce,EndTxn times=all")
		s.produce(s.client(), 1)
		if producer.EndTransaction(s.Context(), kgo.TryCommit) == nil {
			s.Fatal("a fenced producer has committed")
		}
		notes.expect(0, "", s.waitForOutcome(false))
	})
}

func TestAWaitLastsUntilALateDuplicateIsStored(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		after, ends time.Duration
		options     []kgo.Opt
		note, keys  string
	}{
		{time.Second, time.Second, []kgo.Opt{kgo.DisableIdempotentWrite()}, "", "00"},
		{time.Minute, 0, []kgo.Opt{kgo.DisableIdempotentWrite()}, "still holds a Produce request", "0"},
		{time.Second, 0, nil, "", "0"},
	} {
		onNotedStage(t, brokertest.Options{}, func(s stage, notes *notebook) {
			s.commit("billing", 1)
			s.server.Fault(s.T, fmt.Sprint("duplicate api=Produce topic=orders after=", c.after))
			s.produce(s.client(c.options...), 1)
			notes.expect(c.ends, c.note, s.waitFor("billing"))
			if records, err := s.throughProxy(notes)(s.Context(), "orders", 0); len(records) != len(c.keys) || err != nil {
				s.Errorf("%d records, %v; want %d", len(records), err, len(c.keys))
			}
			s.after(c.after+time.Second, func() {}) // the fault must happen before the test ends
		})
	}
}

func TestTheNotesOfGroupsWithOneClientIDDiffer(t *testing.T) {
	t.Parallel()
	inPlant(t, "", func(p *plant) {
		p.start(worker{group: "billing", client: "rdkafka"})
		p.start(worker{group: "mail", client: "rdkafka", to: "retry"})
		p.server.Fault(p.T, "delay api=OffsetCommit at=response for=1s per=group")
		sendOrder(p)
		p.idle()
		notes := p.notes.take()
		for _, group := range []string{"billing", "mail"} {
			if want := "late response to its OffsetCommit request for group " + group; strings.Count(notes, want) != 1 {
				t.Errorf("want %q once in the notes %q", want, notes)
			}
		}
	})
}

func TestAWaitForAMissingGroupFails(t *testing.T) {
	t.Parallel()
	onNotedStage(t, brokertest.Options{}, func(s stage, notes *notebook) {
		s.commit("billing", 0)
		left := func(group string) func(context.Context) error {
			return func(ctx context.Context) error { return s.server.WaitForMembers(ctx, group, 0) }
		}
		const missing = "group biling does not exist; did you mean billing?"
		notes.expectFailure(atTimeout, s.waitFor("biling"), "orders has no committed records, and "+missing)
		notes.expect(inputTime, "orders has no committed records; flush", s.waitFor("billing"))
		notes.expectFailure(atTimeout, left("biling"), missing)
		notes.expect(0, "", left("billing"))
		for _, protocol := range protocols { // a group without offsets outlasts its members
			member := s.member(protocol, protocol)
			s.members(protocol, 1)
			member.Close()
			notes.expect(0, "", left(protocol))
		}
	})
}

func TestAWaitForAMissingGroupCoversTheInputThatArrives(t *testing.T) {
	t.Parallel()
	onNotedStage(t, brokertest.Options{}, func(s stage, notes *notebook) {
		s.after(time.Second, func() { s.write("orders") })
		s.after(2*time.Second, func() { s.commit("billing", 0) })
		s.after(3*time.Second, func() { s.commit("billing", 1) })
		notes.expect(3*time.Second, "", s.waitFor("billing"))
	})
}

func TestAWaitForATransactionFailsWhileItsCommitHangs(t *testing.T) {
	t.Parallel()
	onNotedStage(t, brokertest.Options{}, func(s stage, notes *notebook) {
		s.server.Fault(s.T, "lose-response then=hang api=EndTxn txid=pay")
		producer := s.transaction("pay", 1)
		s.after(0, func() { s.end(producer, kgo.TryCommit) })
		synctest.Wait()
		notes.expectFailure(atTimeout, s.waitForOutcome(false), "is still waiting for the response to its EndTxn request")
	})
}

func TestAShortWaitAllowsLessTimeForARetry(t *testing.T) {
	t.Parallel()
	onNotedStage(t, brokertest.Options{}, func(s stage, notes *notebook) {
		s.produce(s.client(), 1)
		s.commit("other", 1)
		s.server.Fault(s.T, "lose-response api=OffsetCommit")
		s.commitOnce(0)
		if missing, noted := s.hasRead("billing"), notes.take(); missing != "" || !strings.Contains(noted, "has not repeated") {
			s.Errorf("%q with the notes %q", missing, noted)
		}
	})
}

func TestAWaitFailsIfItCannotCheck(t *testing.T) {
	t.Parallel()
	onNotedStage(t, brokertest.Options{}, func(s stage, notes *notebook) {
		s.produce(s.client(), 1)
		s.commit("billing", 1)
		s.server.Fault(s.T, "error api=FindCoordinator client=oncelog-wait code=GROUP_AUTHORIZATION_FAILED nth=2 times=all")
		cluster := await.Cluster{Client: s.client(kgo.ClientID(await.ClientID))}
		if err := cluster.Group(s.Context(), "billing", "orders"); !errors.Is(err, kerr.GroupAuthorizationFailed) {
			s.Errorf("got %v, want the error of the request for the commits", err)
		}
	})
}

func TestAWaitGoesOnWhenTheServiceRewinds(t *testing.T) {
	t.Parallel()
	for _, catchesUp := range []bool{true, false} {
		onNotedStage(t, brokertest.Options{}, func(s stage, notes *notebook) {
			s.produce(s.client(), 1)
			s.commit("other", 1)
			s.server.Fault(s.T, "lose-response api=OffsetCommit")
			s.commitOnce(0)
			s.after(300*time.Millisecond, func() { s.commit("billing", 0) })
			if catchesUp {
				s.commitOnce(3 * time.Second)
				notes.expect(3*time.Second, "", s.waitFor("billing"))
			} else if missing := s.hasRead("billing"); !strings.Contains(missing, "has committed 0 of 1") {
				s.Errorf("got %q, want that a record is missing", missing)
			}
		})
	}
}

func TestAnUnrelatedTransactionDoesNotDelayAWait(t *testing.T) {
	t.Parallel()
	onNotedStage(t, brokertest.Options{}, func(s stage, notes *notebook) {
		s.server.Fault(s.T, "lose-response then=hang api=EndTxn txid=pay")
		producer := s.transaction("pay", 1)
		s.commit("billing", 1)
		s.after(0, func() { s.end(producer, kgo.TryCommit) })
		synctest.Wait()
		notes.expect(0, "has seen no offsets of billing", s.waitFor("billing"))
	})
}
