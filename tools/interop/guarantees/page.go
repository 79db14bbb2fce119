package main

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// kafkaVersion is the version of Apache Kafka whose results kafka.json has.
const kafkaVersion = "4.4.0"

// columns are the guarantees of the short table, with their titles. The result of a late EndTxn follows from the protocol.
var columns = []struct{ guarantee, title string }{
	{idempotence, "idempotence"},
	{isolation, "`read_committed`"},
	{transactions, "transactions"},
	{pipelines, "consume, transform, produce"},
	{shutdown, "clean shutdown"},
}

// A mark is what a table shows for a cell. For several cells, it shows the highest.
type mark int

const (
	notOffered mark = iota
	tick
	unknown
	cross
)

func (m mark) String() string { return [...]string{"–", "✓", "?", "**✗**"}[m] }

// mark returns a cross only for a failure that Kafka has too, and a tick only if no attempt on either broker has failed.
func (a *archive) mark(c cell) mark {
	switch own, onKafka := a.oncelog[c.name()], a.kafka[c.name()]; {
	case !c.situation.applies(c.library):
		return notOffered
	case onKafka.Broken > 0:
		return cross
	case own.isTick():
		return tick
	}
	return unknown
}

func row(texts ...string) string { return "| " + strings.Join(texts, " | ") + " |\n" }
func header(titles ...string) string {
	return row(titles...) + strings.Repeat("|---", len(titles)) + "|\n"
}

// ifYouAbort is the condition of a tick with partial commits.
const ifYouAbort = "if you abort after a failed send"

// brief returns a cell of the short table: the highest mark of the guarantee's situations, with its condition.
func (a *archive) brief(l library, guarantee string) string { return a.briefOf(cellsOf(l), guarantee) }

func (a *archive) briefOf(cells []cell, guarantee string) string {
	worst, partial := notOffered, false
	conditions := map[mark][]string{}
	for _, c := range cells {
		if c.situation.guarantee != guarantee {
			continue
		}
		m, own := a.mark(c), a.oncelog[c.name()]
		worst, partial = max(worst, m), partial || own.Partial > 0
		wasRun := m == cross || own != result{}
		if wasRun && !slices.Contains(conditions[m], c.situation.condition) {
			conditions[m] = append(conditions[m], c.situation.condition)
		}
	}
	text, named := worst.String(), conditions[worst]
	switch {
	case worst == tick && partial:
		return text + " " + ifYouAbort
	case worst == tick || named == nil:
		return text
	}
	text += " " + named[0]
	if len(named) > 1 {
		text += ", and more"
	}
	if partial {
		text += "; you must abort after a failed send"
	}
	return text
}

func (a *archive) summary() string {
	titles := []string{"library"}
	for _, column := range columns {
		titles = append(titles, column.title)
	}
	text := header(append(titles, "transaction protocol")...)
	for _, l := range a.libraries {
		texts := []string{l.Facts["title"] + " " + l.Version}
		for _, column := range columns {
			texts = append(texts, a.brief(l, column.guarantee))
		}
		text += row(append(texts, strings.ReplaceAll(l.Protocol, "-", "–"))...)
	}
	return text
}

// codes returns the table of the injected error codes.
func codes() string {
	list := func(codes []string) string { return cmp.Or(strings.Join(codes, ", "), "–") }
	text := header("request", "retriable error", "fatal error", "executed, retriable error")
	for _, r := range requests {
		text += row(r.api, list(r.retriable), list(r.fatal), list(r.retriableAfter))
	}
	return text
}

func (a *archive) defaults() string {
	text := header("library", "version", "default `acks`", "default idempotence", "default isolation")
	for _, l := range a.libraries {
		text += row(l.Facts["title"], l.Version, l.Facts["acks"], l.Facts["idempotence"], "`"+l.Facts["isolation"]+"`")
	}
	return text
}

// details returns the table of a guarantee's situations, and those of its failures and of its cells without a verdict.
// A situation in which every library keeps the guarantee without a condition gets no row, and is named below the table.
func (a *archive) details(guarantee string) string {
	titles := []string{"situation", "attempts"}
	for _, l := range a.libraries {
		titles = append(titles, l.Facts["title"])
	}
	var rows, allKept, failures, doubts []string
	for _, s := range situations {
		if s.guarantee != guarantee {
			continue
		}
		texts := []string{s.name, strconv.Itoa(s.attempts)}
		for _, l := range a.libraries {
			c, note := cell{library: l, situation: s}, ""
			switch m, own := a.mark(c), a.oncelog[c.name()]; {
			case m == cross:
				failures = append(failures, a.failure(c))
			case m == unknown && own.Broken > 0:
				doubts = append(doubts, row(c.selector(), "seen only on oncelog, in "+own.count()+": "+own.Example))
			case m == unknown && own.Unfinished:
				doubts = append(doubts, row(c.selector(), "`"+strings.NewReplacer("`", "'", "|", `\|`).Replace(own.Error)+"`"))
			case m == tick && own.Partial > 0:
				note = " " + ifYouAbort
			case m == tick && own.Reported > 0:
				note = " error"
			}
			texts = append(texts, a.mark(c).String()+note)
		}
		if slices.ContainsFunc(texts[2:], isNotable) {
			rows = append(rows, row(texts...))
		} else {
			allKept = append(allKept, fmt.Sprintf("%s (%d)", s.name, s.attempts))
		}
	}
	text := header(titles...) + strings.Join(rows, "")
	if len(allKept) > 0 {
		text += "\n" + `Each library has "✓", "✓ error" or "–" in the other situations (attempts in parentheses): `
		text += strings.Join(allKept, "; ") + ".\n"
	}
	text += optionalTable(failures, "`CELLS=`", "what happened", "tested workaround")
	return text + optionalTable(doubts, "no verdict", "reason")
}

// isNotable reports whether the text of a cell shows a failure, a condition, or that there is no verdict.
func isNotable(text string) bool {
	return !slices.Contains([]string{notOffered.String(), tick.String(), tick.String() + " error"}, text)
}

// optionalTable returns a table with the sorted rows, or "" without rows.
func optionalTable(rows []string, titles ...string) string {
	if len(rows) == 0 {
		return ""
	}
	slices.Sort(rows)
	return "\n" + header(titles...) + strings.Join(rows, "")
}

// selector returns the value of CELLS that runs the cell, as Markdown.
func (c cell) selector() string {
	_, name, _ := strings.Cut(c.name(), "/")
	return "`" + name + "`"
}

// failure returns the row of a broken cell. It names a workaround only if that kept the guarantee on both brokers.
func (a *archive) failure(c cell) string {
	advice := "none"
	for _, variant := range c.variants() {
		if a.oncelog[variant.name()].isTick() && a.kafka[variant.name()].isTick() {
			advice = variant.workaround.advice
		}
	}
	return row(c.selector(), a.kafka[c.name()].Example, advice)
}

// pages returns the new text of each page by its path.
func (a *archive) pages() (map[string]string, error) {
	all := map[string]string{"guarantees": a.summary(), "defaults": a.defaults(), "codes": codes(), lateRequest: a.details(lateRequest)}
	for _, column := range columns {
		all[column.guarantee] = a.details(column.guarantee)
	}
	texts := map[string]string{}
	worksWith, err := a.worksWith()
	if err != nil {
		return nil, err
	}
	for page, tables := range map[string]map[string]string{
		"docs/results/clients.md": all, "docs/results/works-with.md": {"clients": worksWith},
	} {
		path := filepath.Join(a.root, page)
		old, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		texts[path] = string(old)
		for name, table := range tables {
			begin, end := "<!-- "+name+": make interop writes this -->\n", "<!-- end -->\n"
			before, rest, _ := strings.Cut(texts[path], begin)
			_, after, found := strings.Cut(rest, end)
			if !found {
				return nil, fmt.Errorf("%s must have the lines %q and %q", path, begin, end)
			}
			texts[path] = before + begin + "\n" + table + "\n" + end + after
		}
	}
	return texts, nil
}
