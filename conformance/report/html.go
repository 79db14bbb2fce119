package report

import (
	_ "embed"
	"fmt"
	"io"
	"net/url"
	"path/filepath"
	"strings"

	"github.com/oncelog/oncelog/conformance"
	"github.com/oncelog/oncelog/internal/htmlpage"
)

//go:embed page.css
var style string

// HTML writes a report as one self-contained HTML page.
func HTML(w io.Writer, r conformance.Report) error {
	p := htmlpage.New(w, "Conformance of "+strings.Join(r.Target.Addresses, ","), style)
	p.Put("<p>%s<br>"+`<span class="soft">suite %s · run %s%s · %s · %s s</span></p>`+"\n",
		targetLine(r), r.Suite, r.Run, madeBy(r), r.Started.Format("2006-01-02 15:04 MST"), fmt.Sprintf("%.1f", r.Seconds))
	htmlCounts(p, r)
	for line := range strings.Lines(r.LeftOut()) {
		p.Put("<p>%s</p>\n", strings.TrimSpace(line))
	}
	if causes := r.Causes(); causes != "" {
		p.Put("<h2>Causes</h2>\n<pre class=\"causes\">%s</pre>\n", causes)
	}
	all := areas(r.Results)
	htmlAreas(p, all)
	p.Put("<h2>Differences from Apache Kafka</h2>\n")
	differs := false
	for _, a := range all {
		for i, one := range a.shown() {
			if i == 0 {
				differs = true
				p.Put(`<h3 id="%s">%s</h3>`+"\n", "differs-"+a.name, a.name)
			}
			htmlDifference(p, one, r.Target.Addresses)
		}
	}
	if !differs {
		p.Put("<p>None.</p>\n")
	}
	p.Put("<h2>All cases</h2>\n")
	p.Put(`<p class="soft">Each case tests one rule: it sends requests and compares the responses with those of Apache Kafka. MUST: a difference is a failure. SHOULD: clients can cope with a difference, but wrong records are a failure. OBSERVED: Kafka does this, but does not promise it. Recorded: Apache Kafka was tested and keeps the rule. Argued: the rule comes from Kafka's documents or code only.</p>` + "\n")
	for _, a := range all {
		htmlArea(p, a)
	}
	return p.Close()
}

// htmlAreas writes an HTML table with the numbers of passed, failed, acceptably differing and untested conformance
// cases in each area, with links to the differences.
func htmlAreas(p *htmlpage.Writer, all []areaCases) {
	p.Put("<h2>By area</h2>\n<table class=\"areas\"><thead><tr><th>area</th><th>rules kept</th><th>broken</th><th>differs (allowed)</th><th>not checked</th></tr></thead><tbody>\n")
	for _, a := range all {
		p.Put(`<tr><td><a href="%s"><b>%s</b></a> <span class="soft">%s</span></td><td>%s of %s</td>`, "#all-"+a.name, a.name, subjects[a.name], fmt.Sprint(a.kept()), fmt.Sprint(a.tested()))
		for _, n := range []int{a.broken(), a.differs()} {
			if n == 0 {
				p.Put("<td>0</td>")
			} else {
				p.Put(`<td><a class="%s" href="%s">%s</a></td>`, class(conformance.Fail), "#differs-"+a.name, fmt.Sprint(n))
			}
		}
		p.Put("<td>%s</td></tr>\n", fmt.Sprint(len(a.results)-a.tested()))
	}
	p.Put("</tbody></table>\n")
}

func htmlCounts(p *htmlpage.Writer, r conformance.Report) {
	p.Put(`<ul class="counts">`)
	for _, c := range []struct {
		verdict conformance.Verdict
		label   string
	}{
		{conformance.Pass, "passed"}, {conformance.Fail, "failed"}, {conformance.ExpectedFail, "expected failures"},
		{conformance.UnexpectedPass, "unexpected passes"}, {conformance.Note, "noted"}, {conformance.Skip, "skipped"},
	} {
		n := r.Count(c.verdict)
		if c.verdict == conformance.Skip {
			n -= r.NotRun()
		}
		p.Put(`<li><b class="%s">%s</b> %s</li>`, class(c.verdict), fmt.Sprint(n), c.label)
	}
	if n := r.NotRun(); n > 0 {
		p.Put(`<li><b class="%s">%s</b> not run</li>`, class(conformance.Skip), fmt.Sprint(n))
	}
	p.Put("</ul>\n")
}

// htmlDifference writes the section for one case that differs: the expected and actual values of its failed checks,
// links to its trace, and the command that reruns it.
func htmlDifference(p *htmlpage.Writer, r conformance.Result, addresses []string) {
	p.Put(`<article class="%s" id="%s">`+"\n", class(r.Verdict), r.ID)
	p.Put(`<p><b>%s</b> <span class="id">%s</span> %s<br>`, string(r.Verdict), r.ID, r.Title)
	p.Put(`<span class="soft">%s · %s · %s`, r.Requirement, string(r.Level), r.OracleLine())
	if r.Reason != "" {
		p.Put(" · %s", r.Reason)
	}
	p.Put("</span></p>\n")
	if effect := observedImpact(r); effect.Notice != "" && r.Verdict != conformance.UnexpectedPass {
		p.Put("<p>If a broker breaks rules of this kind, an application may notice: %s.<br>Affected: %s.</p>\n", effect.Notice, effect.Sender)
	}
	p.Put("<table><thead><tr><th>checked</th><th>expected</th><th>actual</th><th>Kafka</th></tr></thead><tbody>\n")
	for _, c := range differences(r) {
		p.Put(`<tr><td>%s</td><td>%s</td><td class="fail">%s</td><td>%s</td></tr>`+"\n", c.What, c.Want, c.Got, c.Kafka)
	}
	p.Put("</tbody></table>\n")
	if len(r.Steps) > 0 {
		p.Put("<ol>")
		for _, sentence := range r.Steps {
			p.Put("<li>%s</li>", sentence)
		}
		p.Put("</ol>\n")
	}
	p.Put("<p>")
	if r.Trace != "" {
		p.Put(`<a href="%s">every request and response</a>, <a href="%s">as lines of JSON</a><br>`, traceURL(r.Trace, conformance.TimelineFile), traceURL(r.Trace, conformance.WireFile))
	}
	p.Put("rerun <code>%s</code></p>\n</article>\n", r.Rerun(addresses))
}

// traceURL returns the link to a file in a case's trace directory. It is relative if trace is.
func traceURL(trace, file string) string {
	return (&url.URL{Path: filepath.ToSlash(filepath.Join(trace, file))}).String()
}

func htmlArea(p *htmlpage.Writer, a areaCases) {
	p.Put(`<details id="%s"><summary><b>%s</b> <span class="soft">%s</span></summary>`+"\n", "all-"+a.name, a.name, fmt.Sprint(len(a.results)))
	p.Put("<table class=\"cases\"><thead><tr><th>case</th><th>rule</th><th>level</th><th>verdict</th></tr></thead><tbody>\n")
	for _, r := range a.results {
		known := "argued"
		if len(r.Oracle) > 0 {
			known = "recorded"
		}
		p.Put(`<tr><td class="id">`)
		if len(differences(r)) > 0 {
			p.Put(`<a href="%s">%s</a>`, "#"+r.ID, r.ID)
		} else {
			p.Put("%s", r.ID)
		}
		p.Put(`</td><td>%s</td><td>%s <span class="soft">%s</span></td><td><span class="%s">%s</span> <span class="soft">%s</span></td></tr>`+"\n",
			r.Title, string(r.Level), known, class(r.Verdict), r.Label(), detail(r))
	}
	p.Put("</tbody></table></details>\n")
}

// detail returns the text shown beside a verdict: the result's Reason or, if there is none, its duration.
func detail(r conformance.Result) string {
	if r.Reason != "" {
		return r.Reason
	}
	return fmt.Sprintf("%.0f ms", r.Seconds*1000)
}

// class returns the CSS class of a verdict.
func class(v conformance.Verdict) string { return strings.ToLower(string(v)) }
