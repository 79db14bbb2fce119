//go:build planted

package replication

import (
	"bytes"
	"cmp"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/oncelog/oncelog/internal/testing/planted"
)

var countedBug = flag.String("bug", "", "the bug of TestHowOftenABugIsFound")

// plantedChecks lists how each planted bug of this package is found. The fuzzer runs enough seeds to be expected to
// find the bug ten times, or none if that would take too long. The dedicated test must fail in any case.
var plantedChecks = map[string]struct {
	seeds uint64
	test  string
}{
	"members-unsynced":  {0, "TestGrownGroupKeepsItsMembersAfterAPowerFailure"},
	"term-unlearned":    {500, "TestLostTermDoesNotElectASecondLeader"},
	"move-unconfirmed":  {250, "TestSetVotersNeedsAConfirmedResult"},
	"confirmation-kept": {0, "TestLostConfirmationDoesNotCount"},
	"term-forgotten":    {0, "TestAReplicaThatReturnsRefusesADeposedLeader"},
	"copy-trusted":      {0, "TestAReplicaThatRestartsWhileItCatchesUpDoesNotLead"},
	"vote-unconfirmed":  {0, "TestForgottenVoteElectsNoLeader"},
}

func TestPlantedBugsAreFound(t *testing.T) {
	defer planted.Choose("")
	for _, bug := range planted.Bugs {
		if !bug.Fuzzed {
			continue
		}
		t.Run(bug.Name, func(t *testing.T) {
			check := plantedChecks[bug.Name]
			// Raft's random backoff can hide term-forgotten in two of three runs.
			child := exec.Command(os.Args[0], "-test.run=^"+check.test+"$", "-test.count=50", "-test.failfast", "-test.timeout=2m")
			child.Env = append(os.Environ(), "ONCELOG_BUG="+bug.Name)
			if out, err := child.CombinedOutput(); !bytes.Contains(out, []byte("--- FAIL: "+check.test)) {
				t.Errorf("test %q does not fail: %v\n%s", check.test, err, out)
			}
			planted.Choose(bug.Name)
			for seed := uint64(1); seed <= check.seeds; seed++ {
				if w := fuzzMembers(t, seed); w.violation != "" {
					t.Logf("found by seed %d: %s", seed, w.violation)
					return
				}
			}
			if check.seeds > 0 {
				t.Errorf("not found in %d seeds", check.seeds)
			}
		})
	}
}

// TestHowOftenABugIsFound enables the deliberately planted bug that the -bug flag names, and prints how many seeds of
// the membership fuzzer find it. It asserts nothing, and is skipped without the flag.
func TestHowOftenABugIsFound(t *testing.T) {
	if !slices.ContainsFunc(planted.Bugs, func(b planted.Bug) bool { return b.Name == *countedBug }) {
		t.Skipf("-bug must name a planted bug, not %q", *countedBug)
	}
	planted.Choose(*countedBug)
	defer planted.Choose("")
	seeds, first := cmp.Or(*memberSeeds, 300), cmp.Or(*firstMember, 1)
	var found atomic.Int64
	t.Run("seeds", func(t *testing.T) {
		for seed := first; seed < first+seeds; seed++ {
			t.Run(fmt.Sprint(seed), func(t *testing.T) {
				t.Parallel()
				if fuzzMembers(t, seed).violation != "" {
					found.Add(1)
				}
			})
		}
	})
	fmt.Printf("the members fuzzer finds %s in %d of %d seeds\n", *countedBug, found.Load(), seeds)
}
