package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// sample is a module with the kinds of declarations that a stub must keep.
var sample = map[string]string{
	"go.mod": "module " + modulePath + "\n\ngo 1.26\n",
	"log/log.go": `package log

import (
	first "github.com/oncelog/oncelog/log/internal/store"
	second "github.com/oncelog/oncelog/txn/store"
)

const Third, Whole, Letter = 1.0 / 3, 2.0, 'a'

type base struct{ Size int }

func (*base) Close() {}

type Log struct{ base }

func (*Log) Segments() {}

type Sealed interface{ seal() }

func (Log) seal() {}

type small int8

type number interface{ ~int | small }

type Set[T number] map[T]bool

func (Set[T]) Add(T) {}

type List[T any] = []T

func Sum[T number](List[T]) {}

func Copy(first.File, second.File) {}
`,
	"log/other.go":                "//go:build ignore\n\npackage log\n\nfunc Ignored() {}\n",
	"log/internal/store/store.go": "package store\n\ntype File struct{ Name string }\n\nfunc Private() {}\n",
	"txn/store/store.go":          "package store\n\ntype File int\n",
	"cmd/oncelog/try/try.go":      "package try\n\nfunc Private() {}\n",
	"examples/one/main.go":        "package main\n\nfunc Private() {}\n\nfunc main() {}\n",
}

// loadSample writes the sample Go module to a temporary directory, with replacements (pairs of old and new text)
// applied, and loads it.
func loadSample(t *testing.T, replacements ...string) *module {
	t.Helper()
	dir := t.TempDir()
	for name, text := range sample {
		file := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(strings.NewReplacer(replacements...).Replace(text)), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	m, err := load(dir)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func TestEveryPackageIsGuarded(t *testing.T) {
	stubs := t.TempDir()
	if err := loadSample(t).writeStubs(stubs); err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct{ old, new, want string }{
		"a new name":                 {"func Copy", "func New() {}\nfunc Copy", ""},
		"main, cmd and internal":     {"Private", "private", ""},
		"a method":                   {"Segments", "segments", "log: (*Log).Segments: removed"},
		"a promoted method":          {"Close", "shut", "Close, method set of *Log: removed"},
		"a promoted field":           {"Size", "size", "log: Log.Size: removed"},
		"a method of a generic type": {"Add", "add", "Add: removed"},
		"a generic function":         {"Sum", "sum", "log: Sum: removed"},
		"the value of a constant":    {"1.0 / 3", "1.0 / 4", "log: Third: value changed"},
		"a sealed interface":         {"(Log) seal", "(Log) other", "log: Log: no longer implements Sealed"},
		"an exposed internal type":   {"Name", "name", "log/internal/store: File.Name: removed"},
	} {
		t.Run(name, func(t *testing.T) {
			gone, err := loadSample(t, test.old, test.new).compareStubs(stubs)
			if err != nil {
				t.Fatal(err)
			}
			unexpected := slices.ContainsFunc(gone, func(line string) bool { return !strings.Contains(line, test.want) })
			if unexpected || (len(gone) == 0) != (test.want == "") {
				t.Errorf("got %q, want %q", gone, test.want)
			}
		})
	}
}
