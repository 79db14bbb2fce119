package conformance

import "slices"

// A case that fails during its setup has not checked its rule. Its setup consists of its fixtures, such as a new topic
// or producer, and of the steps that must succeed before its first check, such as a write or a commit.

// setupReason is the reason in the result of such a case.
const setupReason = "the setup of the case failed, so its rule was not checked"

// stepsUnderTest selects the cases whose rule is that one of their first steps succeeds. Only their fixtures are setup.
var stepsUnderTest = []string{
	"protocol/order/1", "idempotence/sequence/2", "idempotence/sequence/5", "idempotence/wrap", "produce/codec",
	"group/coordinator", "topic/create/1", "topic/delete/3", "topic/elect/2", "login/again/1", "login/password/2",
	"group/join/2", "group/join/4", "group/rebalance/1", "group/static",
	"consumer/join/1", "consumer/mixed/1", "share/join/1", "share/fence/1",
	"txn/flow", "txn/empty", "txn/epoch/3", "txn/init/3", "txn/offset/2", "txn/offset/4", "txn/offset/5", "txn/overflow",
}

// A setup tracks whether a running case is being set up.
type setup struct {
	active         bool // a fixture or a step of the setup is running
	over           bool // the case has made a check of its rule
	stepsUnderTest bool
}

// fixture makes everything a part of the setup until the caller calls done.
func (t *T) fixture() (done func()) { return t.markSetup(true) }

// markSetup sets whether the case is being set up, until the caller calls done.
func (t *T) markSetup(active bool) (done func()) {
	before := t.setup.active
	t.setup.active = active
	return func() { t.setup.active = before }
}

// step is like fixture, but has no effect once the case has begun to check its rule.
func (t *T) step() (done func()) {
	if t.setup.over || t.setup.stepsUnderTest {
		return func() {}
	}
	return t.fixture()
}

// startOver begins another setup, for a case that repeats its rule with new topics and producers.
func (t *T) startOver() { t.setup.over = false }

// SetupFailed reports whether the case failed only while it was being set up. Its rule is then neither kept nor broken.
func (r Result) SetupFailed() bool {
	inSetup := func(c Check) bool { return c.Setup }
	inRule := func(c Check) bool { return !c.OK && !c.Setup }
	return slices.ContainsFunc(r.Checks, inSetup) && !slices.ContainsFunc(r.Checks, inRule)
}
