package brokertest_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/internal/testing/sweep"
)

// A serviceCase is a test that runs programs, and calls EachFault.
type serviceCase struct {
	name     string
	setting  setting
	programs []program
	check    check // oneReceipt if it is nil
	skip     []string
	want     outcome
}

func one(main program) []program { return []program{main} }

func testEachFault(t *testing.T, cases []serviceCase) {
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			if c.check == nil {
				c.check = oneReceipt
			}
			verdictOf(t, c.setting, func(s *serviceScene) {
				for _, main := range c.programs {
					s.run(main)
				}
				s.eachFault(c.check, c.skip...)
			}).want(t, c.want)
		})
	}
}

const (
	lost       = " is lost"
	duplicated = " has a duplicate"
)

var receiptOrDeadLetter = oneResultIn("receipts", "dead-letters")

// relaying has a quiet period that outlasts the pause of an outbox.
var relaying = setting{properties: map[string]string{"oncelog.idle.quiet.ms": "4000"}}

func TestEachFaultPassesCorrectServices(t *testing.T) {
	ignoring := setting{properties: map[string]string{"oncelog.idle.ignore": "heartbeats"}}
	testEachFault(t, []serviceCase{
		{name: "write and commit", programs: one(biller{}.main), want: passes(7)},
		{name: "sink", programs: one(sink(false)), check: oneRow, want: passes(3)},
		{name: "exits at a failed write", programs: one(biller{failed: exitsWithError}.main), want: passes(7)},
		{name: "dead letter", programs: one(biller{failed: writesDeadLetter}.main), check: receiptOrDeadLetter, want: passes(9)},
		{
			name: "audits only the first order", programs: one(biller{after: auditsFirstOrder}.main),
			want: passes(7, "only one of the first two rounds had a write to audit"),
		},
		{name: "ignored heartbeats", setting: ignoring, programs: one(beats(500*time.Millisecond, biller{}.main)), want: passes(7)},
		{name: "slow start", programs: one(startsIn(70*time.Second, biller{}.main)), want: passes(7)},
		{name: "table and auto-commit", programs: one(outbox{}.main), want: passes(7)},
		{name: "outbox", setting: relaying, programs: one(outbox{relayPeriod: 3 * time.Second}.main), want: passes(7)},
		{name: "transactions", programs: one(transactor{}.main), want: passes(7)},
		{name: "retry loop", programs: one(retryLoop{}.main), want: passes(11)},
	})
}

func TestEachFaultFailsFaultyServices(t *testing.T) {
	cases := []serviceCase{
		{name: "numbers in memory", programs: one(biller{number: numberInMemory}.main), want: failsAt("crash after write receipts", duplicated)},
		{name: "sink commits first", programs: one(sink(true)), check: oneRow, want: failsAt("crash after commit orders", lost)},
		{name: "backs off", programs: one(backsOff(4 * time.Second)), want: failsAt("lose response to write receipts", "Round 2 ", duplicated)},
		{name: "ignores its writes", programs: one(autoCommitter(5*time.Second, false)), want: failsAt("reject write receipts", lost)},
		{
			name: "commits first and exits", programs: one(biller{commitsFirst: true, failed: exitsWithError}.main),
			want: failsAt("reject write receipts", lost),
		},
		{
			name: "leaves its group", programs: one(biller{failed: leavesGroup}.main),
			want: failsAt("reject write receipts", "the service has left its group billing, and has not joined again within 15"),
		},
		{
			name: "skips an order", programs: one(biller{failed: skipsOrder}.main),
			want: failsAt("reject write receipts", "after this fault", "group billing has committed"),
		},
		{
			name: "unchecked dead letter", programs: one(biller{failed: attemptsDeadLetter}.main), check: receiptOrDeadLetter,
			want: failsAt("reject write receipts, then reject write dead-letters", lost),
		},
		{name: "masked", programs: one(biller{masked: true}.main), want: failsAt("redeliver orders", "It had no fault, but", duplicated)},
		{name: "table without an index", programs: one(outbox{noIndex: true}.main), want: failsAt("redeliver orders", duplicated)},
		{name: "commits a failed transaction", programs: one(transactor{commitsAnyway: true}.main), want: failsAt("reject write receipts", lost)},
		{
			name: "outbox marks first", setting: relaying, programs: one(outbox{relayPeriod: 3 * time.Second, marksFirst: true}.main),
			want: failsAt("reject write receipts", lost),
		},
		{
			name: "retry loop names by offset", programs: one(retryLoop{namesByOffset: true}.main),
			want: failsAt("lose response to write receipts", duplicated),
		},
		{
			name: "retry loop stops", programs: one(retryLoop{stops: true}.main),
			want: failsAt("lose response to write receipts, then reject write orders-retry", "has left its group billing,"),
		},
		{
			name: "exits with code 0", programs: one(biller{failed: exitsWithZero}.main),
			want: failsAt("reject write receipts", "the service has ended with exit code 0"),
		},
		{name: "counts twice", programs: one(counter), want: failsAt("crash after write audit", duplicated)},
	}
	var others []string // only the first interval has their rounds, which are slow
	for _, interval := range []time.Duration{5 * time.Second, 10 * time.Second, 30 * time.Second} {
		cases = append(cases, serviceCase{
			name: fmt.Sprint("auto-commit of ", interval), programs: one(autoCommitter(interval, true)),
			skip: others, want: failsAt("crash before write receipts", lost),
		})
		others = []string{
			"lose response to write receipts", "redeliver orders", "reject write receipts",
			"crash after commit orders", "crash after write receipts", "crash before commit orders",
		}
	}
	testEachFault(t, cases)
}

// Whether a heartbeat counts as a step depends on the rounds into which it falls.
func TestEachFaultNeedsNoSettingForRareHeartbeats(t *testing.T) {
	t.Parallel()
	v := verdictOf(t, setting{}, func(s *serviceScene) {
		s.run(beats(3*time.Second, biller{}.main))
		s.eachFault(oneReceipt)
	})
	v.notes = slices.DeleteFunc(v.notes, func(note string) bool { return strings.Contains(note, "heartbeats") })
	v.want(t, outcome{log: []string{"crash before write receipts", "has passed"}})
}

func TestEachFaultWithoutRunLeavesOutTheCrashes(t *testing.T) {
	t.Parallel()
	verdictOf(t, setting{}, func(s *serviceScene) {
		s.embed(biller{}.main)
		s.eachFault(oneReceipt)
	}).want(t, passes(3, "no crash was tested"))
}

// Each kind of service passes in its correct form, and fails in a form that only a crash exposes.
func TestEachFaultWithOtherKindsOfServices(t *testing.T) {
	var cases []serviceCase
	exposed := failsAt("crash after write receipts", duplicated)
	both := func(name string, with setting, faults int, form func(number func(*process, string) string) []program) {
		cases = append(cases,
			serviceCase{name: name, setting: with, programs: form(numberByKey), want: passes(faults)},
			serviceCase{name: name + ", faulty", setting: with, programs: form(numberInMemory), want: exposed})
	}
	billerWith := func(consumer ...kgo.Opt) func(func(*process, string) string) []program {
		return func(number func(*process, string) string) []program {
			return one(biller{consumer: consumer, number: number}.main)
		}
	}
	strict := setting{properties: map[string]string{"oncelog.strict": "true"}}
	both("strict mode", strict, 7, billerWith())
	both("three brokers", setting{brokers: 3}, 7, billerWith())
	both("no input topic", setting{noOrders: true}, 7, billerWith())
	both("KIP-848", setting{}, 7, billerWith(kgo.ServerSideBalancer()))
	both("static member", setting{}, 7, billerWith(kgo.InstanceID("one")))
	both("static member of KIP-848", setting{}, 7, billerWith(kgo.InstanceID("one"), kgo.ServerSideBalancer()))
	both("assign", setting{}, 6, func(number func(*process, string) string) []program { return one(assigned(number)) })
	both("assign and slow start", setting{}, 6, func(number func(*process, string) string) []program {
		return one(startsIn(70*time.Second, assigned(number)))
	})
	newGroup := func(p *process) error { return biller{group: fmt.Sprint("billing-", p.number)}.main(p) }
	first := biller{group: "first", output: "audit"}.main
	cases = append(cases, []serviceCase{
		{name: "share group", programs: one(shareWorker(false)), want: passes(7)},
		{name: "share group, faulty", programs: one(shareWorker(true)), want: failsAt("crash after acknowledge orders", lost)},
		{name: "new transactional id", programs: one(transactor{newID: true}.main), want: passes(7)},
		{name: "transactions on three brokers", setting: setting{brokers: 3}, programs: one(transactor{}.main), want: passes(7)},
		{name: "transactions in the strict mode", setting: strict, programs: one(transactor{}.main), want: passes(7)},
		{name: "new group", programs: one(newGroup), want: passes(7)},
		{
			name: "no acks", programs: one(biller{producer: []kgo.Opt{kgo.RequiredAcks(kgo.NoAck()), kgo.DisableIdempotentWrite()}}.main),
			want: failsAt("reject write receipts", lost),
		},
		{name: "two programs", programs: []program{first, biller{input: "audit"}.main}, want: passes(14)},
		{name: "two programs, one slow", programs: []program{first, startsIn(20*time.Second, biller{input: "audit"}.main)}, want: passes(14)},
		{
			name: "two programs, faulty", programs: []program{first, biller{input: "audit", commitsFirst: true}.main},
			want: failsAt("crash after commit audit", lost),
		},
		{name: "two instances", programs: []program{biller{}.main, biller{}.main}, want: passes(7)},
		{name: "two groups", programs: []program{biller{}.main, sink(false)}, check: oneRow, want: passes(10)},
		{
			name: "two groups, faulty", programs: []program{biller{}.main, sink(true)}, check: oneRow,
			want: failsAt("crash after commit orders for group sink", lost),
		},
	}...)
	testEachFault(t, sweep.Slice(0, cases))
}
