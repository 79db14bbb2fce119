package try

import (
	"slices"
	"testing"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

// atSameRequest narrows an injected failure to the transactional id whose EndTxn it hit, because two producers end
// their transactions in any order. It does not if the id is new at each start or nothing was hit.
func TestARepeatedFailureHitsTheSameProducer(t *testing.T) {
	end := func(txid string, act fault.Act) story.Line { return story.Line{API: "EndTxn", Txid: txid, Act: act} }
	usual := []story.Line{end("payments", ""), end("mails", "")}
	for _, test := range []struct {
		name string
		run  []story.Line
		want string
	}{
		{"the first of its producer", []story.Line{end("mails", ""), end("payments", "drop")}, `drop then=hang api=EndTxn nth=1 txid="payments"`},
		{"the second of its producer", []story.Line{end("mails", ""), end("mails", "drop")}, `drop then=hang api=EndTxn nth=2 txid="mails"`},
		{"an id that is new at each start", []story.Line{end("mails", ""), end("payments-7f3a", "drop")}, `drop then=hang api=EndTxn nth=2`},
		{"no hit", []story.Line{end("mails", "")}, `drop then=hang api=EndTxn nth=2`},
	} {
		f := plan.Failure{Act: plan.KillBefore, Step: story.Step{API: "EndTxn", Nth: 2}}
		if got := ruleOf(t, atSameRequest(f, test.run, usual)); got != test.want {
			t.Errorf("%s: %s, want %s", test.name, got, test.want)
		}
	}
}

// atSameRequest narrows an injected failure to the partition whose Produce it hit, because a program writes its
// partitions in any order. It does not if the run without failures batched the records differently.
func TestARepeatedFailureHitsTheSameRecord(t *testing.T) {
	write := func(partition int32, act fault.Act, keys ...string) story.Line {
		return story.Line{API: "Produce", Act: act, Parts: []story.Part{{Topic: "receipts", Partition: partition, Keys: keys}}}
	}
	usual := []story.Line{write(0, "", "a"), write(0, "", "b"), write(1, "", "c"), write(1, "", "d", "e")}
	for _, test := range []struct {
		name string
		run  []story.Line
		want string
	}{
		{"another order", []story.Line{write(1, "", "c"), write(0, "", "a"), write(0, "drop", "b")},
			`drop then=hang api=Produce nth=2 topic="receipts" partition=0`},
		{"other requests", []story.Line{write(1, "", "c"), write(0, "", "a"), write(1, "drop", "d")},
			`drop then=hang api=Produce nth=3 topic="receipts"`},
	} {
		f := plan.Failure{Act: plan.KillBefore, Step: story.Step{API: "Produce", Topic: "receipts", Nth: 3}}
		if got := ruleOf(t, atSameRequest(f, test.run, usual)); got != test.want {
			t.Errorf("%s: %s, want %s", test.name, got, test.want)
		}
	}
}

// When a kill is repeated on a program whose offset commits race with its writes, the broker receives as many commits
// as in the recorded run, so that number decides whether a record is duplicated.
func TestARepeatedRunComesAsFar(t *testing.T) {
	t.Parallel()
	settings := settingsOf(t, "racing")
	settings.Quiet *= 4
	s := open(Options{Store: verdict.Store{Dir: t.TempDir()}, Settings: settings}, "try")
	defer s.guard.Close()
	if err := s.learn(t.Context()); err != nil {
		t.Fatal(err)
	}
	write, commit := story.Step{API: "Produce", Topic: "receipts", Nth: 2}, story.Step{API: "OffsetCommit", Topic: "orders"}
	for n, want := range []verdict.Outcome{verdict.Broken, verdict.Kept, verdict.Broken, verdict.Kept} {
		commit.Nth = 1 + n%2
		past := []tally{{Step: write}, {Step: commit}}
		s.earlier = trace{untilFailure: past, inAll: past}
		r := s.runOne(t.Context(), s.Store.RunFolder("try", n+1), n+1, plan.Failure{Act: plan.KillApplied, Step: write})
		if r.Outcome != want {
			t.Errorf("after %d commits, %s: %s, want it %s", commit.Nth, r.What, r.Result(), want)
		}
	}
}

// If the program under test never reaches the commit at which a repeated kill was to be injected instead, reproduce
// falls back to the original failure and gets the same broken outcome.
func TestAMissedCommitGivesWayToTheFirstFailure(t *testing.T) {
	t.Parallel()
	write, never := story.Step{API: "Produce", Topic: "receipts", Nth: 1}, story.Step{API: "OffsetCommit", Topic: "other", Nth: 1}
	for act, past := range map[plan.Act][]tally{plan.KillApplied: {{Step: never}}, plan.KillAnswered: {{Step: write}}} {
		t.Run(string(act), func(t *testing.T) {
			t.Parallel()
			s := open(Options{Store: verdict.Store{Dir: t.TempDir()}, Settings: settingsOf(t, "after")}, "try")
			defer s.guard.Close()
			if err := s.learn(t.Context()); err != nil {
				t.Fatal(err)
			}
			s.earlier = trace{untilFailure: past, inAll: append(past, tally{API: "OffsetCommit", Topic: "orders"})}
			was := verdict.Run{N: 1, Outcome: verdict.Broken, Effects: []judge.Wrong{{Effect: "receipts", Doubled: []string{"order-1"}}}}
			f := plan.Failure{Act: act, Step: write}
			r := s.repetition(t.Context(), s.Store.RunFolder("try", 1), &was).reproduce(t.Context(), f,
				plan.Failure{Act: plan.KillBefore, Step: never})
			if r.Outcome != verdict.Broken || r.Failure != f || !slices.Equal(s.earlier.untilFailure, past) {
				t.Errorf("%s: %s, held to %v; want records doubled by the first failure, held to %v",
					r.What, r.Result(), s.earlier.untilFailure, past)
			}
		})
	}
}

// Whether a rebalance falls between a program's write and its commit depends on a race. Again shows such a duplicate anyway.
func TestADuplicateOfARareRebalanceIsRepeated(t *testing.T) {
	t.Parallel()
	for _, act := range []plan.Act{"rebalance-amid-input", plan.RebalanceAtWrite} {
		t.Run(string(act), func(t *testing.T) {
			t.Parallel()
			r, o := tryOnly(t, "commits batch", act)
			r.Tried[1].Outcome, r.Tried[1].Effects = verdict.Broken, []judge.Wrong{{Effect: "receipts", Doubled: []string{"order-12"}}}
			if again, err := Again(t.Context(), o, r, 2); err != nil || again.Outcome != verdict.Broken {
				t.Errorf("%s: %s (%v), want a duplicate", again.What, again.Result(), err)
			}
		})
	}
}

// If the program under test no longer loses a record at a repeated failure, reproduce makes three attempts, reports
// each to Options.Progress, and returns the outcome Kept.
func TestEachAttemptIsTold(t *testing.T) {
	t.Parallel()
	var told []Progress
	tell := func(p Progress) { told = append(told, Progress{Total: p.Total, Done: p.Done}) }
	s := open(Options{Store: verdict.Store{Dir: t.TempDir()}, Settings: settingsOf(t, "after"), Progress: tell}, "try")
	defer s.guard.Close()
	if err := s.learn(t.Context()); err != nil {
		t.Fatal(err)
	}
	was := verdict.Run{N: 1, Outcome: verdict.Broken, Effects: []judge.Wrong{{Effect: "receipts", Lost: []string{"order-1"}}}}
	f := plan.Failure{Act: plan.KillBefore, Step: story.Step{API: "Produce", Topic: "receipts", Nth: 1}}
	r := s.repetition(t.Context(), s.Store.RunFolder("try", 1), &was).reproduce(t.Context(), f, f)
	want := []Progress{{Total: maxAttempts, Done: 0}, {Total: maxAttempts, Done: 1}, {Total: maxAttempts, Done: 2}}
	if !slices.Equal(told, want) || r.Outcome != verdict.Kept {
		t.Errorf("told %v, want %v; %s", told, want, r.Result())
	}
}

func TestTrace(t *testing.T) {
	line := func(program int, api, topic, txid string) story.Line {
		return story.Line{Program: program, API: api, Txid: txid, Parts: []story.Part{{Topic: topic, Records: 3}}}
	}
	usual := []story.Line{line(1, "Produce", "receipts", "pay"), line(1, "EndTxn", "", "pay"), line(1, "Produce", "mails", "mail")}
	run := []story.Line{
		line(1, "Fetch", "orders", ""), line(1, "Produce", "receipts", "pay"), line(1, "Produce", "mails", "mail-7f3a"),
		{Program: 1, Change: story.Interrupted}, line(1, "Produce", "receipts", "pay"), line(2, "EndTxn", "", "pay"),
	}
	got := traceOf(run, usual)
	kinds := []story.Step{{API: "Produce", Topic: "receipts", Txid: "pay"}, {API: "EndTxn", Txid: "pay"},
		{API: "Produce", Topic: "mails", Txid: "mail"}, {API: "Produce", Topic: "mails"}}
	for name, c := range map[string]struct {
		got  []tally
		want []int
	}{"until it was struck": {got.untilFailure, []int{1, 0, 0, 1}}, "in all": {got.inAll, []int{2, 0, 0, 1}}} {
		want := make([]tally, len(kinds))
		for i, kind := range kinds {
			kind.Nth = c.want[i]
			want[i] = tally{kind, 3 * c.want[i]}
		}
		if !slices.Equal(c.got, want) {
			t.Errorf("%s: %v, want %v", name, c.got, want)
		}
	}
	if got := traceOf(run[:3], usual); len(got.inAll) > 0 {
		t.Errorf("a program that went on has the trace %v", got)
	}
}

// A client batches its records unpredictably, so retarget moves a failure to the Produce request at which about as many
// records have been sent as in the original run. For other APIs, it moves a missed failure to the last request.
func TestAMissedStepIsAimedAtByItsRecords(t *testing.T) {
	write := func(sizes ...int) (lines []story.Line) {
		for _, n := range sizes {
			lines = append(lines, story.Line{Program: 1, API: "Produce", Parts: []story.Part{{Topic: "receipts", Records: n}}})
		}
		return lines
	}
	end := story.Line{Program: 1, API: "EndTxn"}
	struck := append(write(1, 1, 1, 1, 1), story.Line{Program: 1, Change: story.Interrupted})
	for _, c := range []struct {
		name   string
		api    string
		run    []story.Line
		missed bool
		want   int
	}{
		{"fewer requests", "Produce", write(2, 2, 2), true, 2},
		{"all in one", "Produce", write(6), true, 1},
		{"too many before", "Produce", write(1, 1, 1, 1, 2), false, 4},
		{"the same requests", "Produce", write(1, 1, 1, 1, 1, 1), false, 5},
		{"no records, fewer requests", "EndTxn", []story.Line{end, end}, true, 2},
		{"no records, hit", "EndTxn", []story.Line{end, end}, false, 5},
		{"none", "EndTxn", nil, true, 5},
	} {
		past, step := traceOf(struck, nil), story.Step{API: c.api, Nth: 5}
		if c.api == "Produce" {
			step.Topic = "receipts"
		}
		if past.retarget(&step, c.run, c.missed); step.Nth != c.want {
			t.Errorf("%s: request %d, want %d", c.name, step.Nth, c.want)
		}
	}
}

// atCommit moves a kill that was timed, or that depends on how the client batched its records, to the offset commit
// that causes the same duplicate or loss. It moves a failure at TxnOffsetCommit to EndTxn.
func TestATimedKillIsRepeatedAtARequest(t *testing.T) {
	commit := story.Line{Program: 1, API: "OffsetCommit", Parts: []story.Part{{Topic: "orders"}}}
	usual := []story.Line{commit, commit, commit}
	past := traceOf([]story.Line{commit, {Program: 1, Change: story.Killed}, commit}, usual)
	end := story.Line{Program: 1, API: "EndTxn", Txid: "pay"}
	second := traceOf([]story.Line{end, {Program: 1, Change: story.Paused}, end}, []story.Line{end, end})
	paused := plan.Failure{Act: "zombie", Step: story.Step{API: "TxnOffsetCommit", Topic: "orders", Txid: "pay", Nth: 2}}
	timed := plan.Failure{Act: plan.KillAnswered, Step: story.Step{API: "Fetch", Topic: "orders", Nth: 1}, After: 7}
	packed := plan.Failure{Act: plan.KillBefore, Step: story.Step{API: "Produce", Topic: "receipts", Nth: 3}}
	for _, c := range []struct {
		f     plan.Failure
		wrong judge.Wrong
		past  trace
		want  string
	}{
		{packed, judge.Wrong{Doubled: []string{"order-1"}}, past, "killed before the 3rd OffsetCommit for orders reached the broker"},
		{packed, judge.Wrong{Lost: []string{"order-1"}}, past, packed.String()},
		{timed, judge.Wrong{Doubled: []string{"order-1"}}, past, "killed before the 3rd OffsetCommit for orders reached the broker"},
		{timed, judge.Wrong{Lost: []string{"order-1"}}, past, "killed before it got the response to the 2nd OffsetCommit for orders"},
		{timed, judge.Wrong{Lost: []string{"order-1"}}, trace{}, timed.String()},
		{paused, judge.Wrong{Doubled: []string{"order-1"}}, second, "paused at the 2nd EndTxn of pay until a second instance had taken over"},
	} {
		if got := atCommit(c.f, []judge.Wrong{c.wrong}, &c.past, usual).String(); got != c.want {
			t.Errorf("%v: %s, want %s", c.wrong, got, c.want)
		}
	}
}
