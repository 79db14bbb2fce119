package main

import (
	"cmp"
	"slices"
	"strings"
)

// A bug is a row of a guarantee's table: libraries that did the same harm in the same situations, with the same workaround.
type bug struct {
	libraries, situations []string
	harm, advice          string
}

// details returns the table of a guarantee's bugs, and that of its cells without a verdict.
func (a *archive) details(guarantee string) string {
	var bugs, doubts []string
	for _, b := range a.bugs(guarantee) {
		bugs = append(bugs, row(strings.Join(b.libraries, ", "), b.harm, strings.Join(b.situations, ", "), b.advice))
	}
	for _, c := range cellsOf(a.libraries...) {
		if c.situation.guarantee == guarantee && a.mark(c) == unknown {
			doubts = append(doubts, row(c.selector(), doubt(a.oncelog[c.name()])))
		}
	}
	text := "No failure is confirmed.\n"
	if len(bugs) > 0 {
		text = header("library", "what happened", "situations", "tested workaround") + strings.Join(bugs, "")
	}
	if len(doubts) > 0 {
		text += "\n" + header("no verdict", "reason") + strings.Join(doubts, "")
	}
	return text
}

// bugs returns the bugs of all libraries in a guarantee. Libraries share a bug if all its other fields are equal.
func (a *archive) bugs(guarantee string) (all []bug) {
	for _, l := range a.libraries {
		for _, next := range a.bugsOf(l, guarantee) {
			i := slices.IndexFunc(all, func(b bug) bool {
				return b.harm == next.harm && b.advice == next.advice && slices.Equal(b.situations, next.situations)
			})
			if i < 0 {
				all = append(all, next)
			} else {
				all[i].libraries = append(all[i].libraries, next.libraries...)
			}
		}
	}
	return all
}

// bugsOf groups the broken cells of a library by their harm and their workaround.
func (a *archive) bugsOf(l library, guarantee string) (all []bug) {
	for _, c := range cellsOf(l) {
		if c.situation.guarantee != guarantee || a.mark(c) != cross {
			continue
		}
		harm, _, _ := strings.Cut(a.kafka[c.name()].Example, " (") // the injected error code follows
		advice := a.advice(c)
		i := slices.IndexFunc(all, func(b bug) bool { return b.harm == harm && b.advice == advice })
		if i < 0 {
			i, all = len(all), append(all, bug{libraries: []string{l.Facts["title"]}, harm: harm, advice: advice})
		}
		all[i].situations = append(all[i].situations, "`"+inName.Replace(c.situation.name)+"`")
	}
	return all
}

// advice returns a workaround of a broken cell that kept the guarantee on both brokers, or "none".
func (a *archive) advice(c cell) string {
	advice := "none"
	for _, variant := range c.variants() {
		if a.oncelog[variant.name()].isTick() && a.kafka[variant.name()].isTick() {
			advice = variant.workaround.advice
		}
	}
	return advice
}

// doubt returns why a cell with this result on oncelog has no verdict.
func doubt(own result) string {
	if own.Broken > 0 {
		return "seen only on oncelog, in " + own.count() + ": " + own.Example
	}
	return "`" + strings.NewReplacer("`", "'", "|", `\|`).Replace(cmp.Or(own.Error, "not run")) + "`"
}

// selector returns the value of CELLS that runs the cell, as Markdown.
func (c cell) selector() string {
	_, name, _ := strings.Cut(c.name(), "/")
	return "`" + name + "`"
}
