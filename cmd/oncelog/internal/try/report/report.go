package report

import (
	_ "embed"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/story"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
	"github.com/oncelog/oncelog/internal/htmlpage"
	"github.com/oncelog/oncelog/internal/phrase"
)

//go:embed report.css
var style string

// An htmlPage writes a Result as an HTML page. story loads the lines of a run.
type htmlPage struct {
	*htmlpage.Writer
	result *verdict.Result
	story  func(run int) ([]story.Line, error)
	shown  map[int]bool // runs that prove a guarantee
}

// HTML writes the result as a self-contained page: the delivery guarantees with the simplest runs that prove them, then
// all runs. story loads the request log of a run.
func HTML(r *verdict.Result, w io.Writer, lines func(run int) ([]story.Line, error)) error {
	name := phrase.Shorten(strings.Join(r.Settings.Program, " "), 80)
	p := &htmlPage{htmlpage.New(w, "Delivery guarantee of "+name, style), r, lines, map[int]bool{}}
	took := time.Duration(r.Seconds) * time.Second
	p.Put(`<p class="soft">%s · %s with a failure each · %v</p>`+"\n",
		r.Began.Format("2006-01-02 15:04 MST"), phrase.Count(r.Runs, "run"), took.String())
	for i := range r.Effects {
		if err := p.effect(&r.Effects[i]); err != nil {
			return err
		}
	}
	for _, line := range slices.Concat(transactionLines(r), duplicateEventLines(r.DuplicateEvent)) {
		p.Put("<p>%s</p>\n", line)
	}
	for _, bad := range r.BadRuns() {
		p.badRecords(bad)
	}
	for _, text := range r.Unchecked {
		p.Put("<p><b>Not checked:</b> %s</p>\n", text)
	}
	for _, note := range r.Notes {
		p.Put("<p class=\"soft\">Note: %s</p>\n", note)
	}
	if err := p.all(); err != nil {
		return err
	}
	return p.Close()
}

// effect writes the HTML section of one output: its guarantee as a headline, and the runs that prove it.
func (p *htmlPage) effect(e *verdict.Effect) error {
	class := e.Guarantee
	if class == "" || e.Stops > 0 {
		class = verdict.None
	}
	p.Put(`<section class="%s"><h2>%s <strong>%s</strong></h2>`+"\n", string(class), e.Name, strings.ToLower(e.Title()))
	p.Put("<p>%s.</p>\n", Capital(summary(e, p.result.Runs)))
	for _, m := range e.MissingEvidence {
		p.Put("<p><b>Missing evidence:</b> %s</p>\n", m.String())
	}
	for _, c := range e.Conditions {
		p.Put("<p><b>Condition:</b> %s</p>\n", c.Text)
	}
	p.strip(e)
	for _, n := range proofs(e) {
		id := fmt.Sprintf("run-%d", n)
		if p.shown[n] { // for another output
			id += "-" + e.Name
		}
		p.shown[n] = true
		if err := p.proof(e, &p.result.Tried[n-1], id); err != nil {
			return err
		}
	}
	for _, text := range remarks(p.result, e) {
		p.Put("<p>%s</p>\n", text)
	}
	if p.result.Untried > 0 {
		p.Put("<p><b>%s</b>%s</p>\n", p.result.Shortfall(), stillOpen(e)+p.result.NeverTried())
	}
	p.Put("</section>\n")
	return nil
}

// badRecords writes the HTML section on how the program handles unreadable records, or a tombstone.
func (p *htmlPage) badRecords(r *verdict.BadRecords) {
	p.Put(`<section class="%s"><h2>%s <strong>%s</strong></h2>`+"\n<p>%s</p>\n<dl>\n",
		string(r.Outcome), Capital(r.Name()), strings.ToLower(r.Title()), r.What)
	if r.Advice != "" {
		p.Put("<dt>What to do</dt><dd><b>%s</b></dd>\n", r.Advice)
	}
	p.Put("<dt>Repeat it</dt><dd><code>%s</code></dd>\n", p.result.Settings.AgainCommand(r.Run))
	p.Put("<dt>See each request</dt><dd><code>oncelog try show %s</code></dd>\n</dl></section>\n", fmt.Sprint(r.Run))
}

// strip writes a row of boxes, one for each judged run, with a sign for the harm that the run did to the output e.
func (p *htmlPage) strip(e *verdict.Effect) {
	p.Put(`<p class="strip" aria-hidden="true">`)
	for i := range p.result.Tried {
		run := &p.result.Tried[i]
		if !run.Judged() {
			continue
		}
		class, sign := "", "✓"
		switch w := run.Wrong(e.Name); {
		case len(w.Lost)+len(w.Aborted)+len(w.Differs) > 0 || run.Stops != nil:
			class, sign = "lost", "✕"
		case len(w.Doubled) > 0:
			class, sign = "doubled", "2×"
		}
		p.Put(`<i class="%s">%s</i>`, class, sign)
	}
	p.Put("</p>\n")
	if len(proofs(e)) > 0 {
		p.Put(`<p class="soft legend"><span>A box for each run:</span> <span><i>✓</i> right</span>
<span><i class="lost">✕</i> lost a record, changed a value or stopped</span>
<span><i class="doubled">2×</i> duplicated one</span></p>` + "\n")
	}
}

// proof writes an HTML article with the given id about a run that harmed the output e: what happened, why, what to
// change, and how to repeat it.
func (p *htmlPage) proof(e *verdict.Effect, run *verdict.Run, id string) error {
	p.Put(`<article id="%s">`+"\n", id)
	if err := p.timelines(run, run.Wrong(e.Name)); err != nil {
		return err
	}
	p.Put("<dl>\n")
	wrong := run.Wrong(e.Name)
	wrong.Steps = nil // the timelines have them
	for _, detail := range details(run, wrong) {
		p.Put("<dt>%s</dt><dd><code>%s</code></dd>\n", detail[0], detail[1])
	}
	for _, c := range slices.Concat(e.CausesIn(run.N), whyStops(run)) {
		p.Put("<dt>Why</dt><dd>%s</dd>\n<dt>What to change</dt><dd><b>%s</b></dd>\n", c.What, c.Advice)
	}
	p.Put("<dt>Repeat it</dt><dd><code>%s</code></dd>\n", p.result.Settings.AgainCommand(run.N))
	p.Put("<dt>See each request</dt><dd><code>oncelog try show %s</code></dd>\n</dl></article>\n", fmt.Sprint(run.N))
	return nil
}

// timelines writes, as HTML, the timeline of the first affected record for each harm in wrong.
func (p *htmlPage) timelines(run *verdict.Run, wrong ...judge.Wrong) error {
	lines, err := p.story(run.N)
	if err != nil {
		return err
	}
	for _, f := range follow(lines, followedIn(run, wrong...)) {
		p.Put("<h3>%s</h3>\n<p class=\"soft\">Run %s: %s.", f.Came, fmt.Sprint(run.N), run.What)
		if len(f.more) > 0 {
			p.Put(" The same happened to %s.", story.ListOf(f.more, len(f.more)))
		}
		p.Put("</p>\n<ol>\n")
		for _, s := range f.Steps {
			class := ""
			if s.Wrong {
				class = "wrong"
			}
			p.Put(`<li class="%s"><time>%s</time> <span>%s</span></li>`+"\n", class, s.Time, s.Text)
		}
		p.Put(`<li class="came"><time></time> <b>%s</b></li>`+"\n</ol>\n", f.Came)
	}
	return nil
}

// all writes the HTML table of all runs. Runs that broke a guarantee include their timelines, unless they are shown above.
func (p *htmlPage) all() error {
	p.Put("<h2>All runs</h2>\n<table><thead><tr><th>run</th><th>what failed</th><th>what came of it</th></tr></thead><tbody>\n")
	for i := range p.result.Tried {
		run := &p.result.Tried[i]
		p.Put(`<tr class="%s"><td>%s</td><td>%s</td><td>`, string(run.Outcome), fmt.Sprint(run.N), run.What)
		switch {
		case run.Outcome != verdict.Broken:
			p.Put("%s", run.Result())
		case p.shown[run.N]:
			p.Put(`<a href="%s">%s</a>`, fmt.Sprintf("#run-%d", run.N), run.Result())
		default:
			p.Put("<details><summary>%s</summary>\n", run.Result())
			if err := p.timelines(run, run.Effects...); err != nil {
				return err
			}
			p.Put("</details>")
		}
		p.Put("</td></tr>\n")
	}
	p.Put("</tbody></table>\n")
	return nil
}
