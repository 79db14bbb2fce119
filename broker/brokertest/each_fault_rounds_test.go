package brokertest_test

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/testkit/service"
)

// A userTest is a test with its right outcome.
type userTest struct {
	want outcome
	do   func(*serviceScene)
}

func testUserTests(t *testing.T, tests map[string]userTest) {
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			verdictOf(t, setting{}, test.do).want(t, test.want)
		})
	}
}

func TestEachFaultSkipsFaults(t *testing.T) {
	skips := func(names ...string) func(*serviceScene) {
		return func(s *serviceScene) {
			s.run(sink(true))
			s.eachFault(oneRow, names...)
		}
	}
	const harmful = "crash after commit orders"
	testUserTests(t, map[string]userTest{
		"one":        {passes(2), skips(harmful)},
		"misspelled": {passes(2, `skip has "crash orders", which is none of the faults`), skips(harmful, "crash orders")},
		"all":        {fails("no fault was caused, because each was skipped"), skips(harmful, "crash before commit orders", "redeliver orders")},
	})
}

func TestTheVariableSelectsOneFault(t *testing.T) {
	const handled = "reject write receipts, then reject write dead-letters"
	for name, want := range map[string]outcome{
		"crash after write receipts": passes(1, `only the fault "crash after write receipts" was tested`),
		handled:                      {fault: handled, failure: []string{"Round 2 ", lost}, notes: []string{"only the fault"}},
		"reject receipts":            fails(`ONCELOG_FAULT="reject receipts" names none`, `"reject write receipts"`),
		"reject write receipts, then reject write audit": {
			failure: []string{"could not be caused", "never happened"}, notes: []string{"only the fault"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv(service.OnlyVariable, name)
			verdictOf(t, setting{}, func(s *serviceScene) {
				s.run(biller{failed: attemptsDeadLetter}.main)
				s.eachFault(receiptOrDeadLetter)
			}).want(t, want)
		})
	}
}

func TestEachFaultFailsIfItCannotDoItsWork(t *testing.T) {
	testUserTests(t, map[string]userTest{
		"no step in both rounds": {
			outcome{failure: []string{"no fault was caused"}, notes: []string{"a commit of audit", "a commit of orders"}},
			func(s *serviceScene) {
				s.run(func(p *process) error {
					consumer := p.member("billing", "orders", kgo.ConsumeTopics("orders", "audit"), kgo.DisableAutoCommit())
					for r := range p.poll(consumer) {
						p.commit(consumer, r)
					}
					return nil
				})
				send := func(n int) error { return s.server.Send(s.test.Context(), []string{"orders", "audit"}[n], "a") }
				s.server.EachFault(s.test, send, func(int) error { return nil })
			},
		},
		"own producer": {fails("send(0) has sent no record with the broker's send"), func(s *serviceScene) {
			s.run(biller{}.main)
			producer, err := kgo.NewClient(kgo.SeedBrokers(s.server.Address()), kgo.Dialer(s.server.Dial), kgo.DefaultProduceTopic("orders"))
			s.must(err)
			defer producer.Close()
			send := func(int) error { return producer.ProduceSync(s.test.Context(), kgo.StringRecord("a")).FirstErr() }
			s.server.EachFault(s.test, send, func(int) error { return nil })
		}},
		"failed send": {fails("before its first fault", "send(0) has failed: no order"), func(s *serviceScene) {
			s.run(biller{}.main)
			s.server.EachFault(s.test, func(int) error { return errors.New("no order") }, func(int) error { return nil })
		}},
		"a rule that never hits": {
			failsAt("lose response to write audit", `"lose response to write audit" could not be caused`, "never happened",
				"  3 lose response to write audit: not hit"),
			func(s *serviceScene) {
				s.run(biller{after: func(p *process, producer *kgo.Client, order *kgo.Record) {
					if order.Offset < 2 {
						p.write(producer, "audit", order.Key, "seen")
					}
				}}.main)
				s.eachFault(oneReceipt)
			},
		},
		"no connection": {
			outcome{
				failure: []string{"has neither joined a group nor written a record", "KAFKA_BOOTSTRAP_SERVERS"},
				log:     []string{"no consumer has come within 15 s"},
			},
			func(s *serviceScene) {
				s.run(startsIn(time.Hour, biller{}.main))
				s.eachFault(oneReceipt)
			},
		},
		"a script that does not wait": {fails("exit code 0 during its start", "use exec"), func(s *serviceScene) {
			s.run(func(*process) error { return nil })
			s.eachFault(oneReceipt)
		}},
		"exit before a fault": {fails("before its first fault", "has ended with exit code 1", "no database"), func(s *serviceScene) {
			s.run(func(*process) error { return errors.New("no database") })
			s.eachFault(oneReceipt)
		}},
	})
}

func TestEachFaultStartsAServiceAgainTwiceInARound(t *testing.T) {
	failsUntil := func(start int) func(*serviceScene) {
		return func(s *serviceScene) {
			s.run(func(p *process) error {
				if p.number > 1 && p.number < start {
					return errors.New("not yet")
				}
				return biller{failed: exitsWithError}.main(p)
			})
			s.eachFault(oneReceipt)
		}
	}
	testUserTests(t, map[string]userTest{
		"two exits":   {passes(7), failsUntil(3)},
		"three exits": {failsAt("reject write receipts", "after it was started again 2 times in this round", "not yet"), failsUntil(4)},
	})
}

// The service commits when its check has long failed, and so after the wait of the first round.
func TestTheStepsOfALateProgramGetFaults(t *testing.T) {
	t.Parallel()
	verdictOf(t, setting{}, func(s *serviceScene) {
		s.run(biller{group: "first", output: "audit"}.main)
		s.run(startsIn(20*time.Second, func(p *process) error {
			consumer := p.member("sink", "audit", kgo.AutoCommitInterval(5*time.Second))
			for r := range p.poll(consumer) {
				p.insert(string(r.Key), "stored")
			}
			return nil
		}))
		s.eachFault(oneRow)
	}).want(t, passes(10))
}

// What an earlier test has done on the broker must not hide a step.
func TestEachFaultAfterAnotherTest(t *testing.T) {
	cases := map[string]struct {
		between func(*serviceScene) error
		main    program
		check   check
		want    outcome
	}{
		"dead letter": {
			func(s *serviceScene) error { return s.server.Clear(s.test.Context()) },
			biller{failed: attemptsDeadLetter}.main, receiptOrDeadLetter, failsAt("reject write receipts, then reject write dead-letters", lost),
		},
		"same offset after a reset": {
			func(s *serviceScene) error { return s.server.Reset(s.test.Context()) },
			biller{commitsFirst: true}.main, oneReceipt, failsAt("crash after commit orders", lost),
		},
		"same offset in a new topic": {
			func(s *serviceScene) error {
				client, err := kgo.NewClient(kgo.SeedBrokers(s.server.Address()), kgo.Dialer(s.server.Dial))
				s.must(err)
				defer client.Close()
				_, err = kadm.NewClient(client).DeleteTopic(s.test.Context(), "orders")
				return errors.Join(err, s.server.EnsureTopic(s.test.Context(), "orders", 1))
			},
			biller{commitsFirst: true}.main, oneReceipt, failsAt("crash after commit orders", lost),
		},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			onOneBroker(t, func(s *serviceScene) {
				s.run(biller{output: "dead-letters"}.main)
				s.must(errors.Join(s.send(0), s.server.WaitUntilIdle(s.test.Context())))
			}, func(s *serviceScene) {
				s.must(c.between(s))
				s.run(c.main)
				s.eachFault(c.check)
			}).want(t, c.want)
		})
	}
}

// onOneBroker runs two tests, and returns the verdict of the second. The first must pass.
func onOneBroker(t *testing.T, first, second func(*serviceScene)) (v verdict) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		runTest(t, "owner", func(owner *verdictTest) {
			shared := setting{}.start(owner).server
			runTest(t, "first", func(user *verdictTest) { first(newServiceScene(user, shared)) }).want(t, outcome{})
			v = runTest(t, "second", func(user *verdictTest) { second(newServiceScene(user, shared)) })
		}).want(t, outcome{})
	})
	return v
}

func TestTheReportOfEachFault(t *testing.T) {
	t.Parallel()
	v := verdictOf(t, setting{}, func(s *serviceScene) {
		s.run(biller{number: numberInMemory}.main)
		s.eachFault(oneReceipt)
	})
	rest := v.failure
	for _, part := range []string{
		"Round 10 has failed after this fault: ",
		"the service was killed just after the broker had stored a write to receipts, and was started again.\n",
		"  check(10) has failed for 4", "order 10 has a duplicate\n",
		"\nWhat the broker saw since that fault:\n", "receipts",
		"\nThe last output of the service:\n", "  process 2 bills order 10\n  process 3 bills order 10\n",
		"\nThe earlier rounds:\n  0 no fault\n  1 no fault\n  2 lose response to write receipts: hit\n  3 no fault\n",
		"  8 crash after commit orders: hit, killed\n  9 no fault\n",
		"\nTo repeat only this fault, set ONCELOG_FAULT='crash after write receipts'.",
	} {
		_, after, found := strings.Cut(rest, part)
		if !found {
			t.Fatalf("the report lacks %q, or has it too early:\n%s", part, v.failure)
		}
		rest = after
	}
	for _, earlier := range []string{"INVALID_RECORD", "UNKNOWN_MEMBER_ID", "are lost"} {
		if strings.Contains(v.failure, earlier) {
			t.Errorf("the report has %q, which belongs to an earlier fault:\n%s", earlier, v.failure)
		}
	}
	for line := range strings.Lines(v.log) {
		if !strings.HasPrefix(line, "round ") {
			t.Errorf("the log has more than the progress: %s", line)
		}
	}
	v.want(t, outcome{failure: []string{duplicated}, log: []string{"round 10: crash after write receipts (fault 5 of 7)"}})
}

func TestAFailureAfterEachFaultIsExplained(t *testing.T) {
	t.Parallel()
	onOneBroker(t, func(*serviceScene) {}, func(s *serviceScene) {
		runTest(s.test.TB.(*testing.T), "earlier", func(user *verdictTest) {
			earlier := newServiceScene(user, s.server)
			earlier.run(sink(true))
			earlier.eachFault(oneRow)
		})
		<-time.After(time.Second)
		s.server.Explain(s.test)
		s.test.Fatal("another failure")
	}).want(t, outcome{failure: []string{"another failure"}, log: []string{"oncelog:\n"}})
}
