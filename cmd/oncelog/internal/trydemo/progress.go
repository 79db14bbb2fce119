package trydemo

import (
	"fmt"
	"strings"
	"time"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
	"github.com/oncelog/oncelog/internal/phrase"
)

// A progress prints each new kind of harm on standard error. It names no run, because the verdict may choose a simpler one.
// On a terminal, it updates a progress bar.
type progress struct {
	app    *cli.App
	began  time.Time
	found  map[string]bool
	paused bool // a long pause was announced
}

func newProgress(a *cli.App) *progress {
	return &progress{app: a, began: time.Now(), found: map[string]bool{}}
}

func (g *progress) print(p try.Progress) {
	a := g.app
	t, isTerminal := a.Out.(*cli.Terminal)
	live := isTerminal && !t.Plain && a.Format != "json"
	if live && (p.Run != nil || p.Ended || p.Paused > 0) {
		fmt.Fprint(t.Screen, "\r\x1b[K") // erases the bar; t would escape this
	}
	if p.StartsOver {
		clear(g.found)
	}
	for _, harm := range harmsOf(p.Run) {
		if !g.found[harm] {
			g.found[harm] = true
			fmt.Fprintf(a.Err, "Found: %s (%s)\n", harm, p.Run.What)
		}
	}
	switch {
	case a.Format == "json", p.Ended:
	case p.BadRecords:
		fmt.Fprintln(a.Out, "Trying records that cannot be read")
	case p.StartsOver:
		fmt.Fprint(a.Out, "A second run had other results. Learning again ... ")
	default:
		if p.Run == nil && p.Paused == 0 {
			g.printLearned(p.Learned)
		}
		if p.Paused > 0 && !g.paused {
			g.paused = true
			fmt.Fprintf(a.Out, "Some runs wait %.0fs for the session timeout, so that locks and marks in the database can expire\n",
				p.Learned.LongPause().Seconds())
		}
		if live {
			const wide = 24
			done := wide * p.Done / max(p.Total, 1)
			bar := strings.Repeat("█", done) + strings.Repeat("░", wide-done)
			fmt.Fprintf(t.Screen, "Trying %d failures %s %d/%d  %v", p.Total, bar, p.Done, p.Total, g.elapsed())
			if p.Paused > 0 {
				fmt.Fprintf(t.Screen, "  (%d with a long pause)", p.Paused)
			}
		}
	}
}

func (g *progress) elapsed() time.Duration { return time.Since(g.began).Round(time.Second) }

func (g *progress) printLearned(l *plan.Learned) {
	records := fmt.Sprintf("%d records in, %d out", l.In, l.Out)
	if l.In == 0 {
		records = fmt.Sprintf("%d records out", l.Out)
	}
	fmt.Fprintf(g.app.Out, "%s, %d kinds of requests (%.1f s)\n", records, len(l.Kinds), l.Seconds)
	for _, remark := range l.Remarks {
		fmt.Fprintf(g.app.Out, "  %s\n", remark)
	}
}

// harmsOf names each kind of harm in r that counts in the verdict. r may be nil.
func harmsOf(r *verdict.Run) (all []string) {
	if r == nil || !r.Judged() {
		return nil
	}
	for _, w := range r.Effects {
		add := func(harm string, keys []string) {
			if len(keys) > 0 {
				all = append(all, harm+" in "+phrase.Shorten(w.Effect, judge.MaxName))
			}
		}
		if r.UnsentBatch { // They may be waiting for a lease.
			add("missing records", w.Lost)
		} else {
			add("a loss", w.Lost)
		}
		add("a duplicate", w.Doubled)
		add("a changed value", w.Differs)
		add("an aborted record", w.Aborted)
	}
	if r.Stops != nil {
		all = append(all, "the program stops")
	}
	return all
}
