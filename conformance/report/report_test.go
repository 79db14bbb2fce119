package report

import (
	"bytes"
	"encoding/csv"
	"encoding/xml"
	"errors"
	"io"
	"os"
	"path"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/oncelog/oncelog/conformance"
	"github.com/oncelog/oncelog/internal/junit"
)

// hostile is text that a broker could send to break a report's markup.
const hostile = "<script>alert(1)</script> | `x` & \"y\" ]]> \x01 \xff"

// sample returns a conformance report with one result for each verdict, and with text that needs escaping.
func sample() conformance.Report {
	r := conformance.Report{
		Schema: conformance.SchemaVersion, Suite: "0.1", Run: "0a0b0c0d", Started: time.Date(2026, 11, 3, 4, 5, 6, 0, time.UTC), Seconds: 1.5,
		Target: conformance.Target{Addresses: []string{"127.0.0.1:9092"}, ClusterID: hostile, Brokers: 1, Speaks: "v4.1", Features: map[string]int16{"transaction.version": 2}},
	}
	r.Program = "oncelog 0.2.0 " + hostile
	for i, v := range []conformance.Verdict{conformance.Pass, conformance.Fail, conformance.Skip, conformance.Note, conformance.ExpectedFail, conformance.UnexpectedPass} {
		one := conformance.Result{ID: []string{"a/b/1", "a/b/2", "c/d/1", "c/d/2", "c/d/3", "c/d/4"}[i], Title: "a rule <of> Kafka", Requirement: "KIP-98 & more", Level: conformance.Must, Verdict: v, Seconds: 0.25, Runs: 2}
		switch v {
		case conformance.Fail, conformance.Note, conformance.ExpectedFail:
			one.Oracle = []string{"kafka-4.3.1"}
			one.Differed, one.Trace, one.Destructive = 1, ".oncelog/runs/1/a b", true
			one.Checks = []conformance.Check{{What: "first", Want: "1", Got: "1", OK: true}, {What: "answer", Want: "NONE", Got: hostile, Kafka: "NONE (kafka-4.3.1)"}}
		}
		if v != conformance.Pass && v != conformance.Fail {
			one.Reason = "because of " + hostile
		}
		r.Results = append(r.Results, one)
	}
	return r
}

func TestJSONReadsBack(t *testing.T) {
	var b bytes.Buffer
	r := sample()
	r.Seed = 7
	if err := r.WriteJSON(&b); err != nil {
		t.Fatal(err)
	}
	written := b.String()
	back, err := Read(&b)
	if err != nil || len(back.Results) != len(sample().Results) || back.Results[1].Checks[1].What != "answer" {
		t.Errorf("reads back as %+v, %v", back, err)
	}
	saved := "\uFEFF" + strings.ReplaceAll(written, "\n", "\r\n")
	if again, err := Read(strings.NewReader(saved)); err != nil || !reflect.DeepEqual(again, back) {
		t.Errorf("saved by an editor it reads back as %+v, %v", again, err)
	}
	if _, err := Read(strings.NewReader(strings.Replace(written, `"seed": 7`, `"seed": "7"`, 1))); err == nil || !strings.Contains(err.Error(), "line 6: json: cannot unmarshal string into Go struct field Report.seed") {
		t.Errorf("a wrong field: %v, want its line", err)
	}
	for name, text := range map[string]string{
		"another version": `{"schema": 2}`, "no report": `[]`, "nothing": ``, "an unknown verdict": strings.Replace(written, `"PASS"`, `"OK"`, 1),
	} {
		if _, err := Read(strings.NewReader(text)); !errors.Is(err, ErrNotAReport) {
			t.Errorf("%s: %v, want %v", name, err, ErrNotAReport)
		}
	}
}

func TestJUnitIsWellFormedAndCounts(t *testing.T) {
	var b bytes.Buffer
	if err := JUnit(&b, sample()); err != nil {
		t.Fatal(err)
	}
	var root junit.Suites
	if err := xml.Unmarshal(b.Bytes(), &root); err != nil {
		t.Fatalf("%v in\n%s", err, b.String())
	}
	if root.Tests != 6 || root.Failures != 2 || len(root.Suites) != 2 {
		t.Errorf("%d tests, %d failures, %d suites; want 6, 2, 2", root.Tests, root.Failures, len(root.Suites))
	}
	for i, want := range []junit.Suite{{Name: "a", Tests: 2, Failures: 1, Time: 0.5}, {Name: "c", Tests: 4, Failures: 1, Skipped: 1, Time: 1}} {
		got := root.Suites[i]
		if len(got.Cases) != want.Tests || got.Name != want.Name || got.Tests != want.Tests || got.Failures != want.Failures || got.Skipped != want.Skipped || got.Time != want.Time {
			t.Errorf("suite %+v, want %+v", got, want)
		}
	}
	failure := root.Suites[0].Cases[1].Failure
	if failure == nil || !strings.Contains(failure.Message, "answer: expected NONE, actual <script>") || !strings.Contains(failure.Text, "rerun") {
		t.Errorf("the failure tells %+v", failure)
	}
	if root.Suites[1].Cases[1].Output == "" {
		t.Error("what is noted tells nothing")
	}
}

func TestMarkdownKeepsItsTables(t *testing.T) {
	var b bytes.Buffer
	if err := Markdown(&b, sample()); err != nil {
		t.Fatal(err)
	}
	text := b.String()
	if strings.Contains(text, "<script>") {
		t.Error("an answer of the broker is not escaped")
	}
	cells := 0
	unescaped := regexp.MustCompile(`(^|[^\\])\|`)
	for line := range strings.Lines(text) {
		if !strings.HasPrefix(line, "|") {
			cells = 0
			continue
		}
		n := len(unescaped.FindAllString(line, -1))
		if cells != 0 && n != cells {
			t.Errorf("a row of %d cells in a table of %d: %s", n, cells, line)
		}
		cells = n
	}
	for _, want := range []string{"## FAIL a/b/2", "| a/b/1 |", "1 failed"} {
		if !strings.Contains(text, want) {
			t.Errorf("the page lacks %q", want)
		}
	}
}

func TestHTMLIsOnePageAndEscaped(t *testing.T) {
	var b bytes.Buffer
	if err := HTML(&b, sample()); err != nil {
		t.Fatal(err)
	}
	text := b.String()
	if strings.Contains(text, "<script") {
		t.Error("the page holds a script")
	}
	for _, link := range regexp.MustCompile(`(?i)(?:src|href|url)\s*[=(]\s*["']?([^"')>\s]*)`).FindAllStringSubmatch(text, -1) {
		if place, within := strings.CutPrefix(link[1], "#"); within && strings.Contains(text, `id="`+place+`"`) {
			continue
		}
		if !slices.Contains([]string{"data:,", ".oncelog/runs/1/a%20b/timeline.html", ".oncelog/runs/1/a%20b/wire.jsonl"}, link[1]) {
			t.Errorf("the page points to %q", link[1])
		}
	}
	for _, want := range []string{"prefers-color-scheme: dark", "&lt;script&gt;", `id="a/b/2"`, "a rule &lt;of&gt; Kafka", "oncelog conformance run -b 127.0.0.1:9092 a/b/2"} {
		if !strings.Contains(text, want) {
			t.Errorf("the page lacks %q", want)
		}
	}
	for _, tag := range []string{"table", "tr", "td", "details", "article", "ul", "p", "span"} {
		opened := len(regexp.MustCompile(`<`+tag+`[ >]`).FindAllString(text, -1))
		if closed := strings.Count(text, "</"+tag+">"); opened != closed {
			t.Errorf("%d of <%s> opened, %d closed", opened, tag, closed)
		}
	}
}

// The HTML and Markdown reports start with the number of rules passed in each area, and link from there to the failures
// and their impact on applications.
func TestReportsBeginWithTheAreas(t *testing.T) {
	r := sample()
	r.Results[1].ID = "idempotence/window/1"
	for form, parts := range map[string][]string{
		"html":     {`href="#differs-idempotence">1</a>`, `<h3 id="differs-idempotence">`, "a retry stores records twice", `href="#idempotence/window/1"`},
		"markdown": {"| [idempotence](#differences-in-idempotence): retries without duplicates | 0 of 1 | 1 | 0 | 0 |", "## Differences in idempotence", "a retry stores records twice"},
	} {
		var b bytes.Buffer
		if err := Forms[form](&b, r); err != nil {
			t.Fatal(err)
		}
		from := 0
		for _, part := range parts {
			at := strings.Index(b.String()[from:], part)
			if at < 0 {
				t.Errorf("%s lacks %q behind the part before:\n%s", form, part, b.String())
				break
			}
			from += at
		}
	}
}

// Every MUST conformance case has a description of its impact on applications, every area has a description, and no
// impact refers to a case that does not exist.
func TestImpacts(t *testing.T) {
	used := map[string]bool{}
	for _, c := range conformance.Cases() {
		if used[c.ID], used[path.Dir(c.ID)] = true, true; c.Level == conformance.Must && impactOf(c.ID).Notice == "" {
			t.Errorf("%s: impacts does not say what an application notices", c.ID)
		}
		if subjects[area(c.ID)] == "" {
			t.Errorf("%s: subjects does not describe its area", c.ID)
		}
	}
	for id := range impacts {
		if !used[id] {
			t.Errorf("impacts names %s, which is no case or section", id)
		}
	}
}

// No report format presents a conformance case that was not run as unsupported by the broker, and Diff does not count
// it as a regression.
func TestWhatWasNotRunIsNotSkipped(t *testing.T) {
	r := sample()
	r.Results = append(r.Results, conformance.Result{ID: "e/f/1", Verdict: conformance.Skip, NotRun: true, Reason: "the run was stopped"})
	for form, want := range map[string][]string{
		"text":     {"NOT RUN", "1 skipped (unsupported)", "1 not run"},
		"markdown": {"NOT RUN: the run was stopped", "1 skipped (unsupported)", "1 not run"},
		"html":     {"NOT RUN", `">1</b> skipped`, `">1</b> not run`},
		"junit":    {"not run: the run was stopped"},
		"json":     {`"verdict": "SKIP"`, `"not_run": true`},
	} {
		var b bytes.Buffer
		if err := Forms[form](&b, r); err != nil {
			t.Fatal(err)
		}
		for _, part := range want {
			if !strings.Contains(b.String(), part) {
				t.Errorf("%s lacks %q:\n%s", form, part, &b)
			}
		}
	}
	ran := sample()
	ran.Results = append(ran.Results, conformance.Result{ID: "e/f/1", Verdict: conformance.Pass})
	if changes := Diff(ran, r); len(changes) != 1 || changes[0].After != "" || changes[0].Worse() {
		t.Errorf("changes %+v, want one that is not worse", changes)
	}
	var b bytes.Buffer
	if err := Matrix(&b, []Named{{"one", r}}); err != nil || !strings.Contains(b.String(), "| one | 2 | 2 | 1 | 1 |") || !strings.Contains(b.String(), "| e/f/1 |  |  |   |") {
		t.Errorf("%v, the matrix is\n%s", err, &b)
	}
}

func TestFilesPointToTracesBesideThem(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	if err := os.Mkdir("out", 0o755); err != nil {
		t.Fatal(err)
	}
	r := sample()
	name := filepath.Join("out", "r.json")
	if err := WriteFile(name, Forms["json"], r); err != nil {
		t.Fatal(err)
	}
	back, err := ReadFile(name)
	if want := filepath.Join("..", ".oncelog", "runs", "1", "a b"); err != nil || back.Results[1].Trace != want {
		t.Errorf("the trace is at %q (%v), want %q", back.Results[1].Trace, err, want)
	}
	if r.Results[1].Trace != ".oncelog/runs/1/a b" {
		t.Error("writing changed the report")
	}
}

func TestDiff(t *testing.T) {
	before, after := sample(), sample()
	after.Results[0].Verdict = conformance.Fail // worse
	after.Results[1].Verdict = conformance.Pass // better
	after.Results[1].Checks = nil
	before.Results[2].Verdict = conformance.Pass // skipped now
	before.Results = append(before.Results, conformance.Result{ID: "e/f/1", Verdict: conformance.Pass})
	changes := Diff(before, after)
	var got []string
	for _, c := range changes {
		line := c.ID + " " + string(c.Before) + " " + string(c.After)
		if c.Worse() {
			line += " worse"
		}
		got = append(got, line)
	}
	want := []string{"a/b/1 PASS FAIL worse", "a/b/2 FAIL PASS", "c/d/1 PASS SKIP", "e/f/1 PASS "}
	if !slices.Equal(got, want) {
		t.Errorf("changes %q, want %q", got, want)
	}
	if !strings.Contains(changes[1].Why, "expected NONE") {
		t.Errorf("what was mended is told as %q", changes[1].Why)
	}
	for name, write := range map[string]func(io.Writer, []Change) error{"text": DiffText, "markdown": DiffMarkdown} {
		var b bytes.Buffer
		if err := write(&b, changes); err != nil || strings.Count(b.String(), "\n") < 1+len(changes) {
			t.Errorf("%s: %v\n%s", name, err, b.String())
		}
	}
	if Diff(after, after) != nil {
		t.Error("a report differs from itself")
	}
}

func TestMatrixHasARowACase(t *testing.T) {
	other := sample()
	other.Results = append(other.Results[1:], conformance.Result{ID: "e/f/1", Title: "only here", Level: conformance.Must, Verdict: conformance.Pass})
	var b bytes.Buffer
	if err := Matrix(&b, []Named{{"one | two", sample()}, {"other", other}}); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		`| one \| two | 2 | 2 | 1 | 1 | 2 | 0 |`, `| case | rule | level | one \| two | other |`,
		"| a/b/1 | a rule &lt;of&gt; Kafka | MUST | ✓ |   |", "| a/b/2 | a rule &lt;of&gt; Kafka | MUST | **fails** | **fails** |", "| e/f/1 | only here | MUST |   | ✓ |",
	} {
		if !strings.Contains(b.String(), want+"\n") {
			t.Errorf("the matrix lacks %q:\n%s", want, b.String())
		}
	}
}

// Each rule in the published conformance matrix has the title that its case has today.
func TestPublishedMatrixHasTheCurrentTitles(t *testing.T) {
	raw, err := os.ReadFile("../../docs/results/conformance-matrix.tsv")
	if err != nil {
		t.Fatal(err)
	}
	reader := csv.NewReader(bytes.NewReader(raw))
	reader.Comma = '\t'
	published, err := reader.ReadAll()
	if err != nil {
		t.Fatal(err)
	}
	titles := map[string]string{}
	for _, row := range published {
		titles[row[0]] = row[1]
	}
	rows := 0
	for _, c := range conformance.Cases() {
		title, listed := titles[c.ID]
		if !listed { // the case is newer than the matrix
			continue
		}
		rows++
		if title != c.Title {
			t.Errorf("the matrix has %s as %q, want %q", c.ID, title, c.Title)
		}
	}
	if rows == 0 {
		t.Error("the matrix lists no case")
	}
}
