package brokertest_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// processOne sends an order with a rule, waits until idle, and checks the receipts and the number of starts.
func (s *serviceScene) processOne(rule string, starts int) {
	s.server.Fault(s.test, rule)
	s.must(s.send(0))
	s.must(s.server.WaitUntilIdle(s.test.Context()))
	s.wantStarts(starts)
	s.must(oneReceipt(s, 0))
}

func (s *serviceScene) wantStarts(want int) {
	if got := s.started(); got != want {
		s.test.Fatalf("the service has started %d times, want %d", got, want)
	}
}

const (
	crashBeforeWrite = "drop api=Produce topic=receipts then=crash"
	crashAfterWrite  = "lose-response api=Produce topic=receipts then=crash"
)

func TestARuleCrashesTheService(t *testing.T) {
	with := func(main program, rule string, starts int) func(*serviceScene) {
		return func(s *serviceScene) {
			s.run(main)
			s.processOne(rule, starts)
		}
	}
	forgetful := biller{number: numberInMemory}.main
	impatient := biller{producer: []kgo.Opt{kgo.ProduceRequestTimeout(time.Second), kgo.RequestTimeoutOverhead(time.Second)}}.main
	testUserTests(t, map[string]userTest{
		"before the write":             {outcome{}, with(forgetful, crashBeforeWrite, 2)},
		"after the write":              {fails(duplicated), with(forgetful, crashAfterWrite, 2)},
		"before the commit":            {fails(duplicated), with(forgetful, "drop api=OffsetCommit group=billing then=crash", 2)},
		"after the commit":             {outcome{}, with(forgetful, "lose-response api=OffsetCommit group=billing then=crash", 2)},
		"twice":                        {outcome{}, with(biller{}.main, crashAfterWrite+" times=2", 3)},
		"twice, with retries":          {outcome{}, with(impatient, crashBeforeWrite+" times=2", 3)},
		"no retry reaches the broker":  {outcome{}, with(impatientForgetful.main, crashBeforeWrite, 2)},
		"an auto-commit overtakes":     {fails(lost), with(autoCommitter(5*time.Second, true), crashBeforeWrite, 2)},
		"each time":                    {fails("has crashed 20 times during this wait"), with(biller{}.main, crashAfterWrite+" times=all", 0)},
		"without a service":            {fails("then=crash needs a service"), func(s *serviceScene) { s.server.Fault(s.test, crashAfterWrite) }},
		"a transaction is left behind": {outcome{}, with(transactor{newID: true}.main, "drop api=EndTxn txid=billing-* then=crash", 2)},
	})
}

var impatientForgetful = biller{
	number:   numberInMemory,
	producer: []kgo.Opt{kgo.ProduceRequestTimeout(time.Second), kgo.RequestTimeoutOverhead(time.Second)},
}

// relay has no group. Each of its processes reports its start, and then writes the receipt of order 0.
func relay(p *process) error {
	producer := p.client()
	p.write(producer, "audit", nil, "started")
	p.pause(time.Second)
	p.write(producer, "receipts", []byte("0"), numberInMemory(p, "0"))
	p.pause(time.Hour)
	return nil
}

func TestACopyAfterACrashIsNoRetry(t *testing.T) {
	t.Parallel()
	for name, producer := range map[string][]kgo.Opt{"idempotent": nil, "plain": {kgo.DisableIdempotentWrite()}} {
		v := verdictOf(t, setting{}, func(s *serviceScene) {
			s.run(biller{producer: producer}.main)
			s.processOne(crashAfterWrite, 2)
			s.test.Error("a duplicate")
		})
		for _, want := range []string{"killed before it got the response", "idempotence cannot prevent", "group billing"} {
			if !strings.Contains(v.log, want) || strings.Contains(v.log, "retried") {
				t.Errorf("%s: want %q, and no retry:\n%s", name, want, v.log)
			}
		}
	}
}

func TestAWaitOutlastsTheRestartOfAServiceWithoutAGroup(t *testing.T) {
	testUserTests(t, map[string]userTest{
		"slow start": {outcome{}, func(s *serviceScene) {
			s.run(startsIn(70*time.Second, relay))
			s.server.Fault(s.test, crashAfterWrite)
			_, err := s.server.Records(s.test.Context(), "receipts", 2)
			s.must(err)
		}},
		"the test has a group": {fails(duplicated), func(s *serviceScene) {
			s.embed(sink(false))
			s.run(startsIn(3*time.Second, relay))
			s.server.Fault(s.test, crashAfterWrite)
			s.must(s.send(0))
			s.must(s.server.WaitForHit(s.test.Context(), crashAfterWrite))
			s.must(s.server.WaitUntilIdle(s.test.Context()))
			s.must(oneReceipt(s, 0))
		}},
	})
}

// serviceWaits has each wait, for a transactor that has got one order.
var serviceWaits = map[string]func(context.Context, *serviceScene) error{
	"idle":    func(ctx context.Context, s *serviceScene) error { return s.server.WaitUntilIdle(ctx) },
	"group":   func(ctx context.Context, s *serviceScene) error { return s.server.WaitFor(ctx, "billing", "orders") },
	"members": func(ctx context.Context, s *serviceScene) error { return s.server.WaitForMembers(ctx, "billing", 1) },
	"hit":     func(ctx context.Context, s *serviceScene) error { return s.server.WaitForHit(ctx, lostReceipt) },
	"transaction": func(ctx context.Context, s *serviceScene) error {
		_, err := s.server.WaitForTransaction(ctx, "billing")
		return err
	},
	"records": func(ctx context.Context, s *serviceScene) error {
		_, err := s.server.Records(ctx, "receipts", 1)
		return err
	},
}

const lostReceipt = "lose-response api=Produce topic=receipts"

func TestEachWaitFollowsTheService(t *testing.T) {
	tests := map[string]userTest{}
	for name, wait := range serviceWaits {
		tests[name+" allows for a slow start"] = userTest{outcome{}, func(s *serviceScene) {
			s.run(startsIn(70*time.Second, transactor{}.main))
			s.server.Fault(s.test, lostReceipt)
			s.must(errors.Join(s.send(0), wait(s.test.Context(), s), s.server.WaitUntilIdle(s.test.Context())))
		}}
		want := fails("after 5s: the service has ended with exit code 1\nThe last output of the service:\n  no database")
		tests[name+" fails at an exit"] = userTest{want, func(s *serviceScene) {
			s.run(startsIn(5*time.Second, func(*process) error { return errors.New("no database") }))
			s.server.Fault(s.test, lostReceipt)
			began := time.Now()
			s.must(s.send(0))
			err := wait(s.test.Context(), s)
			s.must(fmt.Errorf("after %v: %w", time.Since(began).Round(time.Second), err))
		}}
	}
	testUserTests(t, tests)
}

func TestTheWaitForACrashEndsAfterTheRestart(t *testing.T) {
	tests := map[string]userTest{}
	for _, rule := range []string{crashBeforeWrite, crashAfterWrite} {
		tests[rule] = userTest{outcome{}, func(s *serviceScene) {
			s.run(startsIn(70*time.Second, biller{}.main))
			s.server.Fault(s.test, rule)
			s.must(s.server.WaitForMembers(s.test.Context(), "billing", 1))
			s.must(errors.Join(s.send(0), s.server.WaitForHit(s.test.Context(), rule)))
			s.wantStarts(2)
		}}
	}
	testUserTests(t, tests)
}

func TestTheNextTestDoesNotWaitForDeadMembers(t *testing.T) {
	for name, main := range map[string]program{
		"classic": biller{}.main,
		"KIP-848": biller{consumer: []kgo.Opt{kgo.ServerSideBalancer()}}.main,
		"share":   shareWorker(false),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test := func(s *serviceScene) {
				began := time.Now()
				s.run(main)
				s.must(s.server.WaitForMembers(s.test.Context(), "billing", 1))
				s.must(errors.Join(s.send(0), s.server.WaitUntilIdle(s.test.Context())))
				if took := time.Since(began); took > 15*time.Second {
					s.test.Fatalf("the test took %v", took)
				}
			}
			onOneBroker(t, test, test).want(t, outcome{})
		})
	}
}
