package conformance

import (
	"strings"
	"testing"
)

const recordedReleasesLine = "The suite has recordings of Kafka 3.9.2, 4.3.1, 4.4.0.\n" +
	"Other releases of Kafka may fail some of these cases too.\n"

// The ApiVersions of Kafka 3.6.0, 3.9.2 and 4.0.0 all give "v4.0".
func TestCausesNameTheRecordedReleasesWhateverTheBrokerSpeaks(t *testing.T) {
	failed := []Result{{ID: "a/1", Verdict: Fail, Checks: []Check{{What: "value", Want: "1", Got: "2"}}}}
	for speaks, want := range map[string]bool{"v3.1": true, "v4.0": true, "v4.4": true, "": false} { // "" is a schema registry
		r := Report{Target: Target{Speaks: speaks}}
		if got := r.Causes(); got != "" {
			t.Errorf("%q without a failure: %s", speaks, got)
		}
		if r.Results = failed; strings.HasSuffix(r.Causes(), recordedReleasesLine) != want {
			t.Errorf("%q: want the releases: %t\n%s", speaks, want, r.Causes())
		}
	}
}

func TestCausesAreGroupedAndOrderedByHarm(t *testing.T) {
	code := Check{What: "commit", Want: "A (1) or B (2)", Got: "C (3)"}
	accepted := Check{What: "zombie", Want: "A (1)", Got: "NONE"}
	records := Check{What: "values", Want: "[a]", Got: "[a\x1bb]"}
	r := Report{Target: Target{Speaks: oracle()[0].Speaks}, Results: []Result{
		{ID: "a/1", Verdict: Fail, Checks: []Check{code}},
		{ID: "a/2", Verdict: Fail, Checks: []Check{code, records}},
		{ID: "a/3", Verdict: Fail, Checks: []Check{code, accepted, records}},
		{ID: "a/4", Verdict: Fail, Checks: []Check{code}},
		{ID: "a/5", Verdict: Fail, Checks: []Check{{What: "write", Want: "NONE", Got: "C (3)"}, records}},
		{ID: "b/1", Verdict: Fail, Checks: []Check{{What: "other", Want: "A (1)", Got: "NONE"}}},
		{ID: "a/6", Verdict: ExpectedFail, Checks: []Check{accepted}},
	}}
	want := `The broker accepted what Kafka rejects (2 cases):
  a/3                    zombie: expected A (1), actual NONE
  b/1                    other: expected A (1), actual NONE
The broker returned other records or offsets (1 case):
  a/2                    values: expected [a], actual [a b]
The broker rejected what Kafka accepts (1 case):
  a/5                    write: expected NONE, actual C (3)
Only the error code differs (2 cases):
  a/1                    commit: expected A (1) or B (2), actual C (3); also a/4
` + recordedReleasesLine
	if got := r.Causes(); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
	if !r.Results[0].OnlyErrorCodesDiffer() || r.Results[1].OnlyErrorCodesDiffer() {
		t.Error("want only error codes to differ in a/1, but not in a/2")
	}
}

func TestCausesExplainDeliveryAndCountTheRest(t *testing.T) {
	accepted := []Check{{What: "empty name", Want: "A (1)", Got: "NONE"}}
	r := Report{Target: Target{Speaks: oracle()[0].Speaks}, Results: []Result{
		{ID: "topic/create/2", Verdict: Fail, Checks: accepted},
		{ID: "topic/create/3", Verdict: Fail, Checks: accepted},
		{ID: "txn/zombie/5", Verdict: Fail, Checks: []Check{{What: "write", Want: "NONE", Got: "A (1)", Setup: true}}},
		{ID: "group/offset/4", Verdict: Fail, Checks: []Check{{What: "offset", Want: "30", Got: "10"}}},
		{ID: "group/join/3", Verdict: Fail, Checks: accepted},
		{ID: "protocol/close/1", Verdict: Fail, Checks: []Check{{What: targetCheck, Want: "up", Got: "down"}}},
	}}
	want := `The broker died (1 case):
  protocol/close/1       the target: expected up, actual down
The broker returned other records or offsets (1 case):
  group/offset/4         offset: expected 30, actual 10
The setup failed, so the rule was not checked (1 case):
  txn/zombie/5           write: expected NONE, actual A (1)
Other failures, by area (3 cases):
  topic 2, group 1
` + recordedReleasesLine
	if got := r.Causes(); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestCausesBeginWithWrongRecords(t *testing.T) {
	marker := Check{What: "record batches", Want: "batches that read back", Got: "no value"}
	accepted := Check{What: "zombie", Want: "A (1)", Got: "NONE"}
	refused := Check{What: "write", Want: "NONE", Got: "A (1)"}
	shown := Check{What: "oldest versions: records shown", Want: "2", Got: "1"}
	lost := Check{What: "values", Want: "[a]", Got: "[]", WrongRecords: true}
	r := Report{Target: Target{Speaks: oracle()[0].Speaks}, Results: []Result{
		{ID: "txn/a/1", Verdict: Fail, Checks: []Check{accepted}},
		{ID: "txn/a/2", Verdict: Fail, Checks: []Check{marker, accepted, shown}},
		{ID: "txn/a/3", Verdict: Fail, Checks: []Check{refused, shown}},
		{ID: "produce/batch/6", Verdict: Fail, Checks: []Check{refused, lost}},
	}}
	want := `Records are missing, duplicated or wrongly visible (2 cases):
  txn/a/2                oldest versions: records shown: expected 2, actual 1
  produce/batch/6        values: expected [a], actual []
The broker accepted what Kafka rejects (1 case):
  txn/a/1                zombie: expected A (1), actual NONE
The broker rejected what Kafka accepts (1 case):
  txn/a/3                write: expected NONE, actual A (1)
` + recordedReleasesLine
	if got := r.Causes(); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}
