package plan

import (
	"slices"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
)

func relay() (*Learned, *config.Settings) {
	l := &Learned{Stays: true, Steps: []story.Step{{API: "Fetch", Topic: "in", Nth: 1}}}
	for n := range 24 {
		l.Steps = append(l.Steps, story.Step{API: "Produce", Topic: "out", Nth: n + 1}, story.Step{API: "OffsetCommit", Topic: "in", Nth: n + 1})
	}
	return l, &config.Settings{Inputs: []string{"in"}, Outputs: []string{"out"}, RecordsIsDefault: true}
}

func TestWhoGetsTheClosingFailures(t *testing.T) {
	all := []Act{Backlog, QuietRestart, RejectOvertaken, RebalanceAtWrite, TimedOut}
	withoutBacklog := all[1:]
	for name, c := range map[string]struct {
		change func(*Learned, *config.Settings)
		want   []Act
	}{
		"a relay":   {func(*Learned, *config.Settings) {}, all},
		"--schema":  {func(_ *Learned, s *config.Settings) { s.Schema = "order.avsc" }, all},
		"a job":     {func(l *Learned, _ *config.Settings) { l.Stays = false }, []Act{Backlog, RejectOvertaken, TimedOut}},
		"acks=0":    {func(l *Learned, _ *config.Settings) { l.Unacknowledged = []string{"out"} }, []Act{QuietRestart}},
		"acks=1":    {func(l *Learned, _ *config.Settings) { l.LeaderAcked = []string{"out"} }, all[:4]},
		"--records": {func(_ *Learned, s *config.Settings) { s.RecordsIsDefault = false }, withoutBacklog},
		"--data":    {func(_ *Learned, s *config.Settings) { s.Data = "in.csv" }, withoutBacklog},
		"--before":  {func(_ *Learned, s *config.Settings) { s.Before = "reset" }, withoutBacklog},
		"--uses":    {func(_ *Learned, s *config.Settings) { s.Uses = []string{"DB"} }, withoutBacklog},
		"--calls":   {func(_ *Learned, s *config.Settings) { s.Calls = []string{"PAY"} }, withoutBacklog},
		"--effects": {func(_ *Learned, s *config.Settings) { s.Effects = []string{"stdout"} }, withoutBacklog},
		"no output": {func(_ *Learned, s *config.Settings) { s.Outputs = nil }, []Act{QuietRestart}},
		"no input":  {func(_ *Learned, s *config.Settings) { s.Inputs = nil }, []Act{TimedOut}},
		"transactions": {func(l *Learned, _ *config.Settings) { // Its plan has a rebalance at the write already.
			l.Steps, l.Kinds = append(l.Steps[:2], story.Step{API: "EndTxn", Nth: 1}), map[string]int{"EndTxn": 1}
		}, []Act{Backlog, QuietRestart, TimedOut}},
	} {
		l, s := relay()
		c.change(l, s)
		planned := Planned(l, s)
		var got []Act
		for _, f := range planned[len(planned)-len(c.want):] {
			got = append(got, f.Act)
		}
		isClosing := func(f Failure) bool { return f.Kind().Closing }
		if !slices.Equal(got, c.want) || slices.ContainsFunc(planned[:len(planned)-len(c.want)], isClosing) {
			t.Errorf("%s: the plan is %v, and must end with %v", name, planned, c.want)
		}
	}
}

// Scripts rely on the failures that --runs and --seed choose.
func TestASeedKeepsItsFailures(t *testing.T) {
	l, s := relay()
	s.Seed, s.Runs = 1, 8
	var got []Act
	for _, f := range Choose(l, s)[1:] {
		got = append(got, f.Act)
	}
	want := []Act{"kill-overtaken", KillBefore, KillApplied, "lose-response", Pause, "reject", "rebalance-amid-input", "stop"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
