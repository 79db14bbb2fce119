//go:build planted

package e2e

import (
	"slices"
	"testing"
	"time"

	"github.com/oncelog/oncelog/conformance"
	"github.com/oncelog/oncelog/internal/testing/planted"
)

// plantedRules lists the bugs that clients of a single broker can observe, each with the conformance rules that must
// find it. Bugs that need several brokers or a crash are left to the simulation, which checks the clients' history as
// oncelog verify does.
var plantedRules = []struct {
	bug   string
	rules []string
}{
	{"duplicate-accepted", []string{"idempotence/window/1", "idempotence/window/2"}},
	{"duplicate-moved", []string{"idempotence/window/1", "txn/sequence/3"}},
	{"window-short", []string{"idempotence/window/2"}},
	{"sequence-unwrapped", []string{"idempotence/wrap/1"}},
	{"gap-accepted", []string{"idempotence/sequence/1", "idempotence/window/3"}},
	{"epoch-anywhere", []string{"idempotence/epoch/1"}},
	{"fenced-produce", []string{"idempotence/epoch/2"}},
	{"zombie-accepted", []string{"idempotence/epoch/2", "txn/fencing/4", "txn/zombie/3"}},
	{"fenced-told", []string{"txn/fencing/1", "txn/fencing/2", "txn/fencing/3", "txn/fencing/4"}},
	{"mapping-unchecked", []string{"txn/mapping/1"}},
	{"verify-skipped", []string{"txn/verify/1", "txn/verify/2", "txn/verify/4"}},
	{"empty-commit", []string{"txn/empty/1"}},
	{"end-forgotten", []string{"txn/retry/1"}},
	{"epoch-untold", []string{"txn/flow/2", "txn/empty/2"}},
	{"commit-aborts", []string{"txn/flow/5", "read/control/1"}},
	{"fence-commits", []string{"txn/init/2"}},
	{"timeout-unread", []string{"txn/timeout/1"}},
	{"marker-twice", []string{"read/control/1", "txn/retry/1"}},
	{"marker-missing", []string{"read/control/1", "txn/flow/1"}},
	{"open-shown", []string{"read/lso/1", "read/lso/3"}},
	{"stable-of-newest", []string{"read/lso/2"}},
	{"aborted-shown", []string{"read/aborted/1"}},
	{"aborted-before", []string{"read/aborted/4"}},
	{"null-lists", []string{"read/aborted/1"}},
	{"isolation-unread", []string{"read/lso/1", "read/lso/4"}},
	{"offsets-outside", []string{"group/offset/3", "txn/fencing/5", "txn/offset/3"}},
	{"stable-unread", []string{"group/offset/3"}},
	{"offset-undone", []string{"group/offset/4"}},
	{"generation-unread", []string{"group/fence/1", "group/fence/2"}},
	{"instance-unfenced", []string{"group/static/1"}},
	{"first-batch-cut", []string{"fetch/batch/1"}},
	{"range-unchecked", []string{"fetch/range/1"}},
	{"session-tells-all", []string{"fetch/session/1"}},
	{"null-configs", []string{"topic/create/1"}},
	{"checksum-unread", []string{"produce/batch/1"}},
	{"control-accepted", []string{"produce/batch/3"}},
	{"log-start-forgotten", []string{"offsets/records/1"}},
	{"lock-unending", []string{"share/lock/1"}},
	{"denial-unread", []string{"acl/rule/1"}},
	{"prefix-unread", []string{"acl/rule/2"}},
	{"describe-unimplied", []string{"acl/rule/4", "acl/topic/3"}},
	{"end-unguarded", []string{"acl/transaction/3"}},
	{"user-switched", []string{"login/again/2"}},
	{"wait-unkept", []string{"quota/bytes/2"}},
	{"commit-retry-rejected", []string{"txn/retry/2", "txn/retry/3"}},
	{"timeout-leaves-offsets", []string{"txn/timeout/3", "txn/timeout/5"}},
	{"timeout-keeps-epoch", []string{"txn/timeout/1", "sequence/seed/201", "sequence/seed/207"}},
	{"rebalance-skips-commit", []string{"txn/offset/7", "sequence/seed/202"}},
	{"lower-offset-ignored", []string{"sequence/seed/203", "sequence/seed/218"}},
	{"timestamp-breaks-sequence", []string{"idempotence/sequence/5"}},
	{"full-fetch-omits", []string{"read/aborted/6"}},
	{"zombie-commit-confirmed", []string{"txn/zombie/14", "txn/zombie/15"}},
	{"aborted-search-short", []string{"read/aborted/5"}},
	{"offset-pending-twice", []string{"txn/offset/2"}},
	{"aborted-last-unlisted", []string{"read/aborted/4", "read/aborted/5"}},
	{"oldest-abort-commits", []string{"read/aborted/1", "txn/retry/6", "txn/retry/7"}},
}

// neverComes holds a shorter timeout for each bug that makes a rule wait for something that never happens.
var neverComes = map[string]time.Duration{
	"marker-missing": 3 * time.Second, "timeout-unread": 5 * time.Second, "rebalance-skips-commit": 6 * time.Second,
}

// TestRulesFindPlantedBugs plants one bug at a time in a broker and checks that every conformance rule listed for it
// fails, and that all of them pass without a bug.
func TestRulesFindPlantedBugs(t *testing.T) {
	defer planted.Choose("")
	var all []string
	found := map[string]bool{}
	for _, row := range plantedRules {
		all = append(all, row.rules...)
		found[row.bug] = true
	}
	for _, b := range planted.Bugs {
		if !found[b.Name] && !b.Simulated && !b.Fuzzed {
			t.Errorf("nobody looks for %s", b.Name)
		}
	}
	slices.Sort(all)
	for _, r := range judgePlanted(t, "", slices.Compact(all)) {
		if r.Verdict != conformance.Pass {
			t.Errorf("no bug is planted, and yet %s", r.Text(nil))
		}
	}
	for _, row := range plantedRules {
		t.Run(row.bug, func(t *testing.T) {
			for _, r := range judgePlanted(t, row.bug, row.rules) {
				if r.Verdict != conformance.Fail || r.Level != conformance.Must {
					t.Errorf("%s is a %s rule that says %s, want MUST and FAIL", r.ID, r.Level, r.Verdict)
				}
			}
		})
	}
}

// judgePlanted runs the given conformance rules against a new broker with the named planted bug, or with none if name
// is empty, and returns the results.
func judgePlanted(t *testing.T, name string, rules []string) []conformance.Result {
	t.Helper()
	planted.Choose("") // the previous broker stops, and this one starts, without a bug
	config := withLogin(t)
	config.Filter, config.Strict, config.Destructive, config.Timeout = rules, true, true, neverComes[name]
	planted.Choose(name)
	defer planted.Choose("")
	began := time.Now()
	report, err := conformance.Run(t.Context(), config)
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("%d rules in %v", len(report.Results), time.Since(began).Round(time.Millisecond))
	return report.Results
}
