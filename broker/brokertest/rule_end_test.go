package brokertest_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/brokertest"
)

// An endingTest is a failureLog whose body the caller ends.
type endingTest struct {
	failureLog
	ctx     context.Context
	skipped bool
}

func (e *endingTest) Context() context.Context { return e.ctx }
func (e *endingTest) Skipped() bool            { return e.skipped }

func TestARuleEndsWithTheBodyOfItsTest(t *testing.T) {
	for _, c := range []struct {
		name                 string
		writesInBody, skips  bool
		wantsMissedRuleError bool
	}{
		{"only a cleanup writes", false, false, true},
		{"the body writes too", true, false, false},
		{"the test skips itself", false, true, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := brokertest.Start(t, brokertest.Options{Topics: withOrders})
				client := ordersClient(t, s, nil, kgo.DisableIdempotentWrite())
				ctx, endBody := context.WithCancel(t.Context())
				test := &endingTest{failureLog: failureLog{TB: t}, ctx: ctx, skipped: c.skips}
				s.Fault(test, "error api=Produce topic=orders code=INVALID_RECORD times=all")
				if c.writesInBody && writeOrder(t, client, 0, "body") == nil {
					t.Error("the rule has not hit the body")
				}
				endBody()
				if !c.skips {
					mustSucceed(t, writeOrder(t, client, 0, "cleanup"))
				}
				test.cleanup()
				if strings.Contains(test.errors, "never happened") != c.wantsMissedRuleError {
					t.Errorf("the test has the errors %q", test.errors)
				}
			})
		})
	}
}
