package try

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

// If the program under test does not create its output topic, and does not even name it, oncelog try suggests --output.
func TestAMissingTopicIsNamed(t *testing.T) {
	traffic := newTraffic()
	traffic.addLocked(&story.Line{API: "Fetch", Parts: []story.Part{{Topic: "orders"}}})
	goesOn := &trial{settings: &config.Settings{Inputs: []string{"orders"}}, cluster: &cluster{traffic: traffic}}
	if _, advice := goesOn.whyNoEffects(new(plan.Learned)); !strings.Contains(advice, "--output TOPIC") {
		t.Errorf("a program that goes on without its topic is told: %s", advice)
	}
	goesOn.baseline.repeats = new(trial)
	if _, advice := goesOn.whyNoEffects(new(plan.Learned)); strings.Contains(advice, "--output") {
		t.Errorf("a program that has got its topic is told: %s", advice)
	}
}

// TestBothOutputsAreShown checks that lastPrinted includes both stderr and stdout: a client may log to stderr while the
// program's own error is on stdout.
func TestBothOutputsAreShown(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{verdict.StderrFile: "INFO joined the group\n", verdict.StdoutFile: "Traceback\nValueError\n"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	want := "\nIt printed to stderr:\n  INFO joined the group\nIt printed to stdout:\n  Traceback\n  ValueError"
	if got := lastPrinted(dir); got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

// In the message about a failed first run, the stderr of the program under test comes before oncelog's advice.
func TestTheProgramsOwnErrorComesFirst(t *testing.T) {
	traffic := newTraffic()
	traffic.addLocked(&story.Line{API: "Fetch", Parts: []story.Part{{Topic: "orders", Records: 1}}})
	failed := &trial{
		settings: &config.Settings{Inputs: []string{"orders"}},
		cluster:  &cluster{traffic: traffic, created: []string{"receipts"}},
		dir:      t.TempDir(),
	}
	if err := os.WriteFile(filepath.Join(failed.dir, verdict.StderrFile), []byte("ValueError\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	want := "the program must do its work once without a failure, but it ended by itself with exit code 1\n" +
		"It printed to stderr:\n  ValueError\n" +
		"It got generated records. If it needs other ones, use --data FILE. " +
		"If its client does not create the topic that it writes to, use --output receipts"
	if got := failed.describe(&programError{"it ended by itself with exit code 1"}).Error(); got != want {
		t.Errorf("%q, want %q", got, want)
	}
	failed.settings.Data = "orders.jsonl"
	if got := failed.describe(&programError{"it ended"}).Error(); strings.Contains(got, "--data") {
		t.Errorf("with the user's own records: %q", got)
	}
}

// If a producer exits without having written anything, whyNoEffects advises it to flush or close its client, unless its
// results are outside Kafka.
func TestAProducerThatDoesNotWaitIsToldTo(t *testing.T) {
	for name, c := range map[string]struct {
		settings config.Settings
		want     string
	}{
		"alone":                   {config.Settings{}, unsent + ". If it reported that there is no topic events, use --output events"},
		"with its topic":          {config.Settings{Outputs: []string{"events"}}, unsent},
		"with results of another": {config.Settings{Effects: []string{"stdout"}}, "use another --effects"},
	} {
		ended := &trial{settings: &c.settings, phase: exited, cluster: &cluster{traffic: newTraffic(), created: []string{"events"}}}
		if why, advice := ended.whyNoEffects(new(plan.Learned)); !strings.HasSuffix(advice, c.want) {
			t.Errorf("%s: %s. %s, want %s", name, why, advice, c.want)
		}
	}
}

// If a second run without failures finds duplicates in a file or database that nothing clears, mismatchError advises
// how to remove the earlier run's results. Other mismatches get other advice.
func TestResultsOfTheRunBeforeAreNamed(t *testing.T) {
	const database = `sqlite3 pay.db "select order_id from charges"`
	twice := func(effect string) verdict.Run {
		return verdict.Run{Outcome: verdict.Broken, Effects: []judge.Wrong{{Effect: effect, Doubled: []string{"order-1"}}}}
	}
	crashed := verdict.Run{Outcome: verdict.Crashed, Problem: "it ended by itself with exit code 1"}
	for name, c := range map[string]struct {
		settings config.Settings
		second   verdict.Run
		want     string
	}{
		"a file": {config.Settings{Effects: []string{"file:out.txt"}}, twice("file:out.txt"),
			"Use --before 'rm -f out.txt', or --own-folder"},
		"a database":      {config.Settings{Effects: []string{database}}, twice(database), "Use --before 'rm -f pay.db', or --own-folder"},
		"another command": {config.Settings{Effects: []string{"./list"}}, twice("./list"), "Use --before with a command that removes them"},
		"a topic":         {config.Settings{Outputs: []string{"receipts"}}, twice("receipts"), "depend only on its input"},
		"stdout":          {config.Settings{Effects: []string{"stdout"}}, twice("stdout"), "depend only on its input"},
		"an emptied file": {config.Settings{Effects: []string{"file:out.txt"}, Before: "true"}, twice("file:out.txt"),
			"depend only on its input"},
		"a lock was left":  {config.Settings{}, crashed, "exit code 1. If the run before has left something in its way"},
		"it has no reason": {config.Settings{OwnFolder: true}, crashed, "came to nothing: it ended by itself with exit code 1"},
	} {
		if err := mismatchError(&c.second, &c.settings, t.TempDir()); !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %s", name, err, c.want)
		}
	}
}

// If the program under test cannot use the generated input records, the error of oncelog try shows what the program
// printed and suggests --data.
func TestAProgramThatCannotReadItsInput(t *testing.T) {
	t.Parallel()
	s := settingsOf(t, "blind")
	s.Outputs = []string{"receipts"}
	_, err := Do(t.Context(), Options{Store: verdict.Store{Dir: t.TempDir()}, Settings: s})
	said := fmt.Sprint(err)
	if !strings.Contains(said, "\nIt printed to stdout:\n  no field user\n") || !strings.HasSuffix(said, "use --data FILE") {
		t.Errorf("the try ended with %v, want the record, --data and what the program printed", err)
	}
}

func TestARecordThatNeverHasAResultIsNamed(t *testing.T) {
	t.Parallel()
	s := settingsOf(t, "forgetful")
	s.Runs = 1
	r, err := Do(t.Context(), Options{Store: verdict.Store{Dir: t.TempDir()}, Settings: s})
	if err != nil || !strings.HasPrefix(strings.Join(r.Notes, "\n"), "order-2 is without a result, even without a failure.") {
		t.Errorf("%v, notes %q, want one about order-2", err, r.Notes)
	}
}

// When its context is canceled, as by Ctrl-C, Do returns context.Canceled together with the results of the runs so far
// and a count of the untried ones.
func TestAnInterruptedTryTellsWhatIsKnown(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	calm := false // nothing is judged until the control run has ended, and another run can finish first
	interrupt := func(p Progress) {
		calm = calm || p.Run != nil && p.Run.Failure.Act == plan.Nothing
		if calm && p.Done > 0 {
			cancel()
		}
	}
	r, err := Do(ctx, Options{Store: verdict.Store{Dir: t.TempDir()}, Settings: settingsOf(t, "after"), Progress: interrupt})
	if !errors.Is(err, context.Canceled) || len(r.Effects) != 1 || r.Runs == 0 || r.Untried == 0 {
		t.Errorf("%v: %d runs judged, %d not tried, effects %v", err, r.Runs, r.Untried, r.Effects)
	}
}

func TestAdviceForAProgramThatCouldNotShutDown(t *testing.T) {
	if advice := withShutdownAdvice((&plan.Learned{Stays: true}), "Use --data"); advice != "Use --data" {
		t.Errorf("with signals, the advice is %q", advice)
	}
	if advice := withShutdownAdvice((&plan.Learned{Stays: true, NoSignals: true}), "Use --data"); !strings.HasPrefix(advice,
		"Use --data. Windows") {
		t.Errorf("without signals, the advice is %q", advice)
	}
}

// A program that has connected in the baseline run knows the address, so a later instance that is late needs more time.
func TestASlowStartIsNotBlamedOnTheAddress(t *testing.T) {
	for _, inputs := range [][]string{nil, {"orders"}} {
		run := &trial{settings: &config.Settings{Inputs: inputs}, cluster: &cluster{traffic: newTraffic()}, programs: []*program{{number: 1}}}
		if got := run.whyLate(); !strings.Contains(got, "KAFKA_BOOTSTRAP_SERVERS") {
			t.Errorf("inputs %v, baseline run: got %q, want advice on the address", inputs, got)
		}
		run.learned = new(plan.Learned)
		if got := run.whyLate(); !strings.Contains(got, "--timeout") || strings.Contains(got, "KAFKA_BOOTSTRAP_SERVERS") {
			t.Errorf("inputs %v, later run: got %q, want advice on the timeout alone", inputs, got)
		}
	}
}

func TestAProgramThatRepeatsARecordWithoutEndIsToldSo(t *testing.T) {
	order := []story.Part{{Topic: "orders", Keys: []string{"order-1"}, Records: 1}}
	fetch := story.Line{Program: 1, API: "Fetch", AnsweredMs: 1, Parts: order}
	write := story.Line{Program: 1, API: "Produce", AnsweredMs: 1, Parts: []story.Part{{Topic: "receipts", Keys: order[0].Keys, Records: 1}}}
	for want, lines := range map[string][]story.Line{
		"it wrote order-1 to receipts 12 times, and read that record 12 times. See its requests: oncelog try show 0": slices.Repeat(
			[]story.Line{fetch, write}, 12),
		"it wrote order-1 to receipts 12 times. If it is meant to": append([]story.Line{fetch}, slices.Repeat([]story.Line{write}, 12)...),
		"If it needs longer, use --timeout":                        {fetch, write, fetch, write},
	} {
		c := &cluster{traffic: newTraffic(), input: []*kgo.Record{{Key: []byte("order-1")}}}
		c.ends = map[story.TopicPartition]int64{story.At("orders", 0): 2}
		for _, l := range lines {
			c.traffic.addLocked(&l)
			c.traffic.progress.note(&l)
		}
		late := &trial{settings: &config.Settings{Inputs: []string{"orders"}, Outputs: []string{"receipts"}}, cluster: c, dir: t.TempDir()}
		if got := late.describe(errLate).Error(); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
