package plan

import (
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

func TestChoose(t *testing.T) {
	shares := &Learned{Stays: true, Kinds: map[string]int{}, Steps: []story.Step{{API: "ShareAcknowledge", Topic: "orders", Nth: 1}}}
	expires := Failure{Act: "expire-locks", Step: shares.Steps[0]}
	if all := Choose(shares, &config.Settings{Inputs: []string{"orders"}}); !slices.Contains(all, expires) {
		t.Errorf("%v is without %s", all, expires)
	}
	l := &Learned{Stays: true, Kinds: map[string]int{}}
	for _, api := range []string{"JoinGroup", "Fetch", "Produce", "OffsetCommit"} {
		for n := range 30 {
			l.Steps = append(l.Steps, story.Step{API: api, Topic: "orders", Nth: n + 1})
		}
	}
	s := &config.Settings{Inputs: []string{"orders"}, Seed: 1}
	first := Choose(l, s)
	if !reflect.DeepEqual(first, Choose(l, s)) {
		t.Error("the same seed chooses other failures")
	}
	if first[1].Act != "kill-overtaken" { // it finds the most bugs
		t.Errorf("the first failure is %s", first[1])
	}
	if len(first) > 30 || first[0].Act != Nothing { // with the control run, and those beside the verdict
		t.Errorf("%d failures, the first is %s", len(first), first[0])
	}
	if reflect.DeepEqual(first, Choose(l, &config.Settings{Inputs: s.Inputs, Seed: 2})) {
		t.Error("another seed chooses the same failures")
	}
	for i, f := range first {
		if slices.Contains(first[:i], f) {
			t.Errorf("%s is chosen twice", f)
		}
	}
	l.Unacknowledged = []string{"orders"}
	for _, f := range Choose(l, &config.Settings{Seed: 1}) {
		if f.Act == KillApplied {
			t.Errorf("a producer would write all again after: %s", f)
		}
		if f.Act == "lose-response" && f.Step.API == "Produce" {
			t.Errorf("with acks=0 there is no answer: %s", f)
		}
	}
}

func TestACommitInATransactionCounts(t *testing.T) {
	for api, want := range map[string]bool{"OffsetCommit": true, "TxnOffsetCommit": true, "Produce": false} {
		if got := (&Learned{Kinds: map[string]int{api: 1}}).Commits(); got != want {
			t.Errorf("a program that sends %s commits: %t", api, got)
		}
	}
}

// For a database connection that TLS hides, choose plans kills and lost requests and responses at each of the first
// encryptedSteps requests, because any of them may be the first record's commit.
func TestEveryStepOfTheFirstRecordFails(t *testing.T) {
	var lines []story.Line
	for nth := 1; nth <= 100; nth++ {
		lines = append(lines, story.Line{API: story.APIRequest, Service: "DB", AnsweredMs: 1,
			Steps: []story.Step{{API: story.APIRequest, Service: "DB", Nth: nth}}})
	}
	l := &Learned{ServiceSteps: ServiceSteps(lines, []string{"DB"}, []string{"DB"})}
	chosen := Choose(l, &config.Settings{Inputs: []string{"orders"}})
	for _, line := range lines[:encryptedSteps] {
		for _, act := range []Act{KillApplied, "lose-request", "lose-response"} {
			if f := (Failure{Act: act, Step: line.Steps[0]}); !slices.Contains(chosen, f) {
				t.Errorf("this is not tried: %s", f)
			}
		}
	}
}

// consumerOf returns a consumer that sends the requests of work, in the form of requestsOf, for each of eight records.
func consumerOf(work string) *Learned {
	script := ": : BEGIN SAVEPOINT SHOW RELEASE ROLLBACK"
	for _, record := range "abcdefgh" {
		script += " " + strings.ReplaceAll(work, ":a", ":"+string(record))
	}
	l := &Learned{Stays: true, ServiceSteps: ServiceSteps(requestsOf(script), []string{"DB"}, nil)}
	for _, api := range []string{"JoinGroup", "Fetch", "OffsetCommit"} {
		l.Steps = append(l.Steps, story.Step{API: api, Topic: "orders", Nth: 1})
	}
	return l
}

func TestATransactionHasTwoSteps(t *testing.T) {
	for _, work := range []string{
		"BEGIN SELECT:a INSERT:a COMMIT", "BEGIN SELECT:a INSERT:a UPDATE:a DELETE:a COMMIT", "SELECT INSERT UPDATE DELETE COMMIT",
	} {
		chosen := Choose(consumerOf(work), &config.Settings{Inputs: []string{"orders"}, Effects: []string{"psql"}})
		if len(chosen) > 30 {
			t.Errorf("%s takes %d runs: %v", work, len(chosen), chosen)
		}
		var got []string
		for _, f := range chosen {
			got = append(got, string(f.Act)+" "+f.Step.Word)
			if slices.Contains([]string{"BEGIN", "UPDATE", "DELETE", "SAVEPOINT"}, f.Step.Word) {
				t.Errorf("%s: %s", work, f)
			}
		}
		for _, want := range []string{"zombie INSERT", "down INSERT", "kill-applied COMMIT", "lose-response COMMIT", "lose-request COMMIT"} {
			if !slices.Contains(got, want) {
				t.Errorf("%s: the plan lacks %s", work, want)
			}
		}
	}
}

func TestEachKindComesOnceBeforeAnyIsRepeated(t *testing.T) {
	seen := map[Case]bool{}
	for i, f := range Planned(consumerOf("INSERT:a UPDATE:a DELETE:a"), &config.Settings{Inputs: []string{"orders"}}) {
		c := Case{Act: f.Act, Service: f.Step.Service}
		if !seen[c] && i > len(seen) && !f.Kind().Closing {
			t.Errorf("%s comes as number %d, after a repeat", f, i)
		}
		seen[c] = true
	}
	for _, k := range kindsAt(story.APIRequest) {
		if !seen[Case{Act: k.act, Service: "DB"}] {
			t.Errorf("the default plan has no %s at the database", k.act)
		}
	}
	for act := range defaultPoints {
		if _, err := KindOf(act); err != nil {
			t.Error(err)
		}
	}
}

func TestALargerLimitContinuesTheDefaultPlan(t *testing.T) {
	l := consumerOf("BEGIN INSERT:a UPDATE:a COMMIT")
	for _, c := range []struct {
		config.Settings
		more bool
	}{
		{config.Settings{Budget: 5 * time.Minute, BudgetIsLeast: true}, false},
		{config.Settings{Budget: time.Minute}, false},
		{config.Settings{Budget: 5 * time.Minute}, true},
		{config.Settings{Runs: 40}, true},
	} {
		c.Inputs = []string{"orders"}
		planned, chosen := Planned(l, &c.Settings), Choose(l, &c.Settings)[1:]
		if !slices.Equal(chosen[:len(planned)], planned) || (len(chosen) > len(planned)) != c.more {
			t.Errorf("--runs %d --budget %v: %d failures, and %d by default", c.Runs, c.Budget, len(chosen), len(planned))
		}
	}
}

// The broker serves the other topics of a request, so an outage of one topic shows nothing about them.
func TestEachOutputGetsTheOutagesOfTheBroker(t *testing.T) {
	l := &Learned{Stays: true}
	for _, topic := range []string{"audit", "receipts", "metrics"} {
		l.Steps = append(l.Steps, story.Step{API: "Produce", Topic: topic, Nth: 1})
	}
	planned := Planned(l, &config.Settings{Inputs: []string{"orders"}, Outputs: []string{"receipts"}})
	for _, act := range []Act{"reject-long", "reject-killed", "reject-stopped"} {
		for _, step := range l.Steps {
			if f := (Failure{Act: act, Step: step}); slices.Contains(planned, f) != (step.Topic != "metrics") {
				t.Errorf("%s: planned is %t", f, slices.Contains(planned, f))
			}
		}
	}
}
