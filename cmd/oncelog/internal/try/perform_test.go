package try

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

// If the program under test is stopped with SIGTERM while its Produce is held, the request still reaches the broker, so
// exactly one record is duplicated after the restart.
func TestARequestUnderWayArrives(t *testing.T) {
	t.Parallel()
	s := open(Options{Store: verdict.Store{Dir: t.TempDir()}, Settings: settingsOf(t, "after")}, "try")
	defer s.guard.Close()
	if err := s.learn(t.Context()); err != nil {
		t.Fatal(err)
	}
	for n := 1; n <= 3; n++ {
		r := s.runOne(t.Context(), s.Store.RunFolder("try", n), n,
			plan.Failure{Act: "stop", Step: story.Step{API: "Produce", Topic: "receipts", Nth: 1}})
		if r.Outcome != verdict.Broken || len(r.Effects[0].Doubled) != 1 {
			t.Errorf("%s: %s, want one record twice", r.What, r.Result())
		}
	}
}

// The injected failure "move" rejects consecutive OffsetCommit requests with NOT_COORDINATOR, not only the first, as a
// broker does that has lost its role.
func TestABrokerThatDoesNotLeadRefusesAll(t *testing.T) {
	t.Parallel()
	settings := settingsOf(t, "refused")
	settings.Inputs = nil
	s := open(Options{Store: verdict.Store{Dir: t.TempDir()}, Settings: settings}, "try")
	defer s.guard.Close()
	if err := s.learn(t.Context()); err != nil {
		t.Fatal(err)
	}
	dir := s.Store.RunFolder("try", 1)
	r := s.runOne(t.Context(), dir, 1, plan.Failure{Act: "move", Step: story.Step{API: "OffsetCommit", Topic: "orders", Nth: 1}})
	printed, err := os.ReadFile(filepath.Join(dir, verdict.StdoutFile))
	if err != nil || r.Outcome != verdict.Kept || !strings.HasPrefix(string(printed), "[16 16 ") {
		t.Errorf("%s, %v: %s", r.Result(), err, printed)
	}
}

// For a program that creates its own output topic and waits for each write, the failure "kill-overtaken" loses and
// duplicates nothing, and its description says that no commit came. Later runs get the topic as the program had created
// it.
func TestAProgramWithItsOwnTopicThatWaitsForItsWrites(t *testing.T) {
	t.Parallel()
	s := open(Options{Store: verdict.Store{Dir: t.TempDir()}, Settings: settingsOf(t, "own topic")}, "try")
	defer s.guard.Close()
	if err := s.learn(t.Context()); err != nil {
		t.Fatal(err)
	}
	f := plan.Failure{Act: "kill-overtaken", Step: story.Step{API: "Produce", Topic: "receipts", Nth: 1}}
	r := s.runOne(t.Context(), s.Store.RunFolder("try", 1), 1, f)
	if want := "killed while the 1st Produce to receipts was under way, after 7 s without a commit"; r.Outcome != verdict.Kept ||
		r.What != want {
		t.Errorf("%s: %s; want every record once when %s", r.What, r.Result(), want)
	}
}

// ruleOf returns the text of the fault rule that injects f, or "" if it needs none.
func ruleOf(t *testing.T, f plan.Failure) string {
	t.Helper()
	if f.Act == plan.Nothing {
		return ""
	}
	k, err := plan.KindOf(f.Act)
	if err != nil {
		t.Fatal(err)
	}
	return k.RuleFor(&f.Step)
}
