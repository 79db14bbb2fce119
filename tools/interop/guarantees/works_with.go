package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/tools/interop/internal/driver"
)

// A feature is a column of works-with.md. The guarantees that do not depend on the kind of group are only in clients.md.
type feature struct {
	title     string
	scenario  string               // of ../basics, which must pass
	guarantee string               // which the newest version must keep
	covers    func(situation) bool // or nil for all its situations
}

var features = []feature{
	{"consumer group", "group", shutdown, func(s situation) bool { return !s.newGroups }},
	{"the same with `group.protocol=consumer`", "group-848", shutdown, func(s situation) bool { return s.newGroups }},
	{"share group", "share-explicit", "", nil},
}

var languages = map[string]string{"java": "Java", "python": "Python", "js": "JavaScript", "go": "Go"}

// sections are the anchors of the guarantees in clients.md.
var sections = map[string]string{shutdown: "clean-shutdown"}

// worksWith returns the table of works-with.md.
func (a *archive) worksWith() (string, error) {
	passed, err := os.ReadFile(filepath.Join(a.root, "tools", driver.Dir, "basics", "passed.txt"))
	titles := []string{"language", "client", "versions"}
	for _, f := range features {
		titles = append(titles, f.title)
	}
	text := header(titles...)
	for _, l := range a.libraries {
		texts := []string{languages[l.Language], l.Facts["title"], strings.Join(l.versions, ", ")}
		for _, f := range features {
			texts = append(texts, a.support(l, f, strings.Fields(string(passed))))
		}
		text += row(texts...)
	}
	return text, err
}

// support returns a cell of that table. A tick needs the passed scenario, and a plain tick for the guarantee.
func (a *archive) support(l library, f feature, passed []string) string {
	able := slices.DeleteFunc(slices.Clone(l.versions), func(version string) bool {
		return !slices.Contains(passed, l.Name+"-"+version+"/"+f.scenario)
	})
	if f.guarantee != "" {
		cells := slices.DeleteFunc(cellsOf(l), func(c cell) bool { return f.covers != nil && !f.covers(c.situation) })
		switch text := a.briefOf(cells, f.guarantee); text {
		case tick.String():
			if len(able) == 0 {
				return unknown.String()
			}
		case notOffered.String():
			return text
		default:
			return "[" + text + "](clients.md#" + sections[f.guarantee] + ")"
		}
	}
	switch len(able) {
	case 0:
		return notOffered.String()
	case len(l.versions):
		return tick.String()
	}
	return strings.Join(able, ", ")
}
