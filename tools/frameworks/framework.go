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
)

// A framework is a folder of examples/frameworks. The exported fields are its framework.json.
type framework struct {
	Name       string   `json:"name"`
	Language   string   `json:"language"`
	Package    string   `json:"package"`
	Version    string   `json:"version"`
	Source     string   `json:"source"`          // the page that the program follows
	Settings   string   `json:"settings"`        // the defaults that decide the guarantee
	Build      string   `json:"build"`           // a line for the shell
	Default    string   `json:"default"`         // likewise: the program as people first write it
	Safe       string   `json:"safe"`            // the same with one change
	Change     string   `json:"change"`          // which one
	SafeSource string   `json:"safe_source"`     // the page that recommends it
	Flags      []string `json:"flags,omitempty"` // more of them for oncelog try

	Verdicts []verdict `json:"-"` // verdicts.json
	earlier  []verdict // before it was judged anew
	dir      string
	built    string // the folder with the built programs; "": they are not built yet
	Folder   string `json:"-"` // its name
}

// A verdict is what one try of a program came to.
type verdict struct {
	Program string `json:"program"` // default or safe
	Seed    int    `json:"seed"`
	Commit  string `json:"commit"` // of oncelog
	Runs    int    `json:"runs"`   // that could be judged
	Untried int    `json:"untried,omitempty"`
	Seconds int    `json:"seconds"`
	Lost    string `json:"lost,omitempty"`    // the failure that lost records
	Doubled string `json:"doubled,omitempty"` // the failure that doubled some
	Stops   string `json:"stops,omitempty"`   // the failure after which the program made no progress
	Differs string `json:"differs,omitempty"` // the failure that changed a value
}

func readFrameworks(root string) ([]*framework, error) {
	files, err := filepath.Glob(filepath.Join(root, "examples", "frameworks", "*", "framework.json"))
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

// has says that there is a verdict.
func (f *framework) has(program string, seed int) bool {
	return slices.ContainsFunc(f.Verdicts, func(v verdict) bool { return v.Program == program && v.Seed == seed })
}

// add stores a verdict.
func (f *framework) add(v verdict) error {
	f.Verdicts = append(f.Verdicts, v)
	text, err := json.MarshalIndent(f.Verdicts, "", "  ")
	if err != nil {
		return err
	}
	return os.WriteFile(f.verdictsFile(), append(text, '\n'), 0o644)
}
