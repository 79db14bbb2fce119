package main

import (
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strings"
)

var (
	//go:embed core.txt
	core string
	//go:embed switch.go.txt
	switches string
)

// mutateAll returns the mutants of the code that list names in the format of core.txt, and the changed and added files.
func mutateAll(root fs.FS, list string) ([]mutant, map[string][]byte, error) {
	var m mutator
	files := map[string][]byte{}
	for line := range strings.Lines(list) {
		words := append(strings.Fields(line), ".*")
		if len(words) == 1 || words[0] == "#" {
			continue
		}
		pattern, exclude := strings.CutPrefix(words[1], "!")
		functions := regexp.MustCompile("^(" + pattern + ")$")
		names, err := fs.Glob(root, words[0])
		if err != nil {
			return nil, nil, err
		}
		before := len(m.mutants)
		for _, name := range names {
			if strings.HasSuffix(name, "_test.go") {
				continue
			}
			source, err := fs.ReadFile(root, name)
			if err != nil {
				return nil, nil, err
			}
			mutated, pkg, err := m.mutate(name, source, func(function string) bool { return functions.MatchString(function) != exclude })
			if err != nil {
				return nil, nil, err
			}
			files[name] = mutated
			files[path.Join(path.Dir(name), "mutant_switch.go")] = []byte("package " + pkg + "\n" + switches)
		}
		if len(m.mutants) == before {
			return nil, nil, fmt.Errorf("%s has no mutant; update tools/mutants/core.txt", words[0])
		}
	}
	return m.mutants, files, nil
}

// build compiles the package pkg of the module in root to program, with files as an overlay. The paths must be absolute.
func build(ctx context.Context, root, pkg, program string, files map[string][]byte) error {
	dir := filepath.Join(filepath.Dir(program), "overlay")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	replace := map[string]string{}
	for name, content := range files {
		stored := filepath.Join(dir, strings.ReplaceAll(name, "/", "+")+".txt") // the suffix hides it from go vet and gofmt
		replace[filepath.Join(root, name)] = stored
		if err := os.WriteFile(stored, content, 0o644); err != nil {
			return err
		}
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return err
	}
	if err := os.WriteFile(dir+".json", overlay, 0o644); err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, "go", "build", "-buildvcs=false", "-ldflags=-s -w", "-overlay", dir+".json", "-o", program, pkg)
	cmd.Dir, cmd.Stderr = root, os.Stderr
	return cmd.Run()
}
