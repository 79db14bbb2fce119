package main

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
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

// pages returns the new text of each page by its path.
func (a *archive) pages() (map[string]string, error) {
	all := map[string]string{"guarantees": a.summary(), "defaults": a.defaults(), lateRequest: a.details(lateRequest)}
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
		"tools/interop/guarantees/README.md": {"codes": codes()},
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
