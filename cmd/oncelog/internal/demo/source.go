package demo

import (
	"embed"
	"fmt"
	"io/fs"
	"strings"
)

// sources holds the source files that this package was built from.
//
//go:embed *.go
var sources embed.FS

// Source returns the source text of the declarations in d.Code, which are the demo's client code. They are
// written to fit 80 columns, with four for a tab.
func (d *Demo) Source() (string, error) { return declarations(d.Code) }

// sourceOf returns the source text of the client code of one of the demo's scenes.
func (d *Demo) sourceOf(plan *Plan) (string, error) {
	if plan.Code == nil {
		return d.Source()
	}
	return declarations(plan.Code)
}

func declarations(names []string) (string, error) {
	var parts []string
	for _, name := range names {
		part, err := declaration(name)
		if err != nil {
			return "", err
		}
		parts = append(parts, part)
	}
	return strings.Join(parts, "\n\n") + "\n", nil
}

// declaration returns the source text of the named function or variable of this package, with its doc comment. It
// relies on gofmt: a declaration starts and ends in the first column.
func declaration(name string) (string, error) {
	files, err := fs.Glob(sources, "*.go")
	if err != nil {
		return "", err
	}
	for _, file := range files {
		content, err := sources.ReadFile(file)
		if err != nil {
			return "", err
		}
		lines := strings.Split(string(content), "\n")
		for at, line := range lines {
			if !strings.HasPrefix(line, "func "+name+"(") && !strings.HasPrefix(line, "var "+name+" ") {
				continue
			}
			begin, end := at, at
			for begin > 0 && strings.HasPrefix(lines[begin-1], "//") {
				begin--
			}
			for continues(lines[end]) {
				end++
			}
			return strings.Join(lines[begin:end+1], "\n"), nil
		}
	}
	return "", fmt.Errorf("the sources declare no %s", name)
}

// continues reports whether a declaration continues after the given line of it.
func continues(line string) bool {
	return line == "" || line[0] == '\t' || strings.HasSuffix(line, "{") || strings.HasSuffix(line, "(")
}
