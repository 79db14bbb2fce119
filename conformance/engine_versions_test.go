package conformance

import (
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestVersionFiltersSelectCases(t *testing.T) {
	if _, err := Select(Cases(), slices.Concat(deliveryRules, runOnce, stepsUnderTest, deliveryFirst)); err != nil {
		t.Error(err)
	}
}

func TestOldestVersionIsOfferedAndMeetsTheNeeds(t *testing.T) {
	for _, tt := range []struct{ offered, needed, want int16 }{{0, 0, 3}, {5, 0, 5}, {0, 7, 7}, {8, 7, 8}} {
		run := &T{cluster: &cluster{apis: map[int16]versions{keyProduce: {min: tt.offered, max: 9}}}}
		newestThenOldest(Case{Needs: []Need{api(keyProduce, tt.needed)}, Run: func(t *T) {
			t.equal("Produce", t.newest(kmsg.NewPtrProduceRequest(), -1), 9)
		}})(run)
		want := []Check{
			{What: "Produce", Want: "9", Got: "9", OK: true},
			{What: "oldest versions: Produce", Want: "9", Got: fmt.Sprint(tt.want)},
		}
		if !slices.Equal(run.checks, want) {
			t.Errorf("%+v: checks %+v, want %+v", tt, run.checks, want)
		}
	}
}

func TestQuietlyKeepsFailedChecks(t *testing.T) {
	run := &T{}
	run.equal("before", 1, 1)
	run.quietly(func() {
		run.equal("passes", 1, 1)
		run.equal("fails", 1, 2)
	})
	if len(run.checks) != 2 || run.checks[0].What != "before" || run.checks[1].What != "fails" {
		t.Errorf("checks %+v, want the one before and the failed one", run.checks)
	}
}

// A broker with only the first versions of the APIs, and without TxnOffsetCommit, is judged by the rules about records.
func TestRulesAboutRecordsNeedNoOffsetsOrNewVersions(t *testing.T) {
	old := &cluster{apis: map[int16]versions{keyDeleteRecords: {}}}
	for key, version := range firstVersions {
		if key != keyTxnOffsetCommit && key != keyAddOffsetsToTxn {
			old.apis[key] = versions{min: version, max: version}
		}
	}
	cases, err := Select(Cases(), []string{"idempotence", "read", "txn/verify/8", "txn/fencing/4", "txn/retry/2", "txn/zombie/4"})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range cases {
		if reason := old.missing(slices.Concat(c.Needs, tv1())); reason != "" {
			t.Errorf("%s %s", c.ID, reason)
		}
	}
}
