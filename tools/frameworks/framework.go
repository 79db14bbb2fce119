package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/tools/try/conditions"
)

// A framework is a directory of examples/frameworks. The exported fields come from its framework.json.
type framework struct {
	Name       string   `json:"name"`
	Language   string   `json:"language"`
	Package    string   `json:"package"`
	Version    string   `json:"version"`
	Client     string   `json:"client"`          // the library that it is built on, as docs/results/clients.md names it
	Source     string   `json:"source"`          // the page that the program follows
	Settings   string   `json:"settings"`        // the defaults that decide the guarantee
	Build      string   `json:"build"`           // a shell command
	Default    string   `json:"default"`         // a shell command for the program as people first write it
	Safe       string   `json:"safe"`            // the same program with one change
	Change     string   `json:"change"`          // describes that change
	SafeSource string   `json:"safe_source"`     // the page that recommends it
	Flags      []string `json:"flags,omitempty"` // additional flags for oncelog try

	// Caveats holds what a check on Apache Kafka has shown about the verdicts of "default" and "safe", worded as a condition.
	Caveats map[string]string `json:"caveats,omitempty"`

	Verdicts []verdict `json:"-"` // verdicts.json
	failures string    // of Client, worded as a condition; "" if it has none
	dir      string
	Folder   string `json:"-"` // the name of the directory
}

// A verdict is the result of one oncelog try of a program.
type verdict struct {
	Program string `json:"program"` // default or safe
	Seed    int    `json:"seed"`
	Commit  string `json:"commit"`            // of oncelog
	Runs    int    `json:"runs"`              // that could be judged
	Planned int    `json:"planned,omitempty"` // 0 if the plan had no long outages, and no input after an error
	Untried int    `json:"untried,omitempty"`
	Seconds int    `json:"seconds"`
	Lost    string `json:"lost,omitempty"`    // the failure that lost records
	Doubled string `json:"doubled,omitempty"` // the failure that doubled some
	Stops   string `json:"stops,omitempty"`   // the failure after which the program made no progress
	Differs string `json:"differs,omitempty"` // the failure that changed a value

	Dropped bool `json:"dropped,omitempty"` // the try did not finish within tryLimit, so it has no result

	Conditions *conditions.Set `json:"conditions,omitempty"` // nil if the plan had no input from transactions
}

func readFrameworks(root string) ([]*framework, error) {
	files, err := filepath.Glob(filepath.Join(root, "examples", "frameworks", "*", "framework.json"))
	if err != nil {
		return nil, err
	}
	clients, err := conditions.ReadClients(root)
	if err != nil {
		return nil, err
	}
	var all []*framework
	for _, file := range files {
		f := &framework{dir: filepath.Dir(file)}
		f.Folder = filepath.Base(f.dir)
		if err := readJSON(file, f); err != nil {
			return nil, err
		}
		if err := readJSON(f.verdictsFile(), &f.Verdicts); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		var known bool
		if f.failures, known = clients[f.Client]; !known {
			return nil, fmt.Errorf("%s: docs/results/clients.md has no client %q", file, f.Client)
		}
		all = append(all, f)
	}
	slices.SortFunc(all, func(a, b *framework) int {
		return cmp.Or(cmp.Compare(a.Language, b.Language), cmp.Compare(strings.ToLower(a.Name), strings.ToLower(b.Name)))
	})
	return all, nil
}

func readJSON(file string, into any) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(text, into); err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	return nil
}

func (f *framework) verdictsFile() string { return filepath.Join(f.dir, "verdicts.json") }

// line returns the shell command of a program ("default" or "safe").
func (f *framework) line(program string) string {
	if program == "safe" {
		return f.Safe
	}
	return f.Default
}

// replace stores verdicts in place of all earlier ones of the program, and rewrites verdicts.json.
func (f *framework) replace(program string, verdicts ...verdict) error {
	others := slices.DeleteFunc(slices.Clone(f.Verdicts), func(v verdict) bool { return v.Program == program })
	f.Verdicts = append(others, verdicts...)
	slices.SortStableFunc(f.Verdicts, func(a, b verdict) int { return cmp.Compare(a.Program, b.Program) })
	text, err := json.MarshalIndent(f.Verdicts, "", "  ")
	if err != nil {
		return err
	}
	return writeFile(f.verdictsFile(), append(text, '\n'))
}

// writeFile replaces a file in one step, so that neither an interruption nor another process sees a part of it.
func writeFile(name string, text []byte) error {
	temporary := fmt.Sprintf("%s.%d", name, os.Getpid())
	if err := os.WriteFile(temporary, text, 0o644); err != nil {
		return err
	}
	return os.Rename(temporary, name)
}
