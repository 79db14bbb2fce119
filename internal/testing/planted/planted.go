// Package planted holds bugs that can be planted into the broker to test its checkers. If a checker cannot find these
// bugs, a clean run of it proves nothing.
//
// The broker's own code does not contain them. Overlay writes copies of its files in which each bug is behind a switch,
// and `go test -overlay` builds a test from these; see `make planted`.
package planted

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// A Bug is a fault of the broker.
type Bug struct {
	Name      string
	Does      string
	Simulated bool // the simulator finds it
	Fuzzed    bool // the members fuzzer of package replication finds it, or a test there
	Edits     []Edit
}

// An Edit changes one place in a file. In the new code, BUG is true if the bug is enabled.
type Edit struct {
	File    string
	Is      string // the original code, which must occur exactly once
	Becomes string
}

// switchDir is this package's directory. The overlay adds the file switch.go to it, which the broker's files import.
const switchDir = "internal/testing/planted"

const switchSource = `package planted

import (
	"os"
	"sync/atomic"
)

// chosen begins with what the environment says: a test may start other processes.
var chosen = func() *atomic.Pointer[string] {
	var p atomic.Pointer[string]
	name := os.Getenv("ONCELOG_BUG")
	p.Store(&name)
	return &p
}()

// Is says whether a bug is chosen.
func Is(name string) bool { return *chosen.Load() == name }

// Choose chooses a bug in place of the one before; "": none.
func Choose(name string) { chosen.Store(&name) }
`

// Overlay writes into dir copies of the broker's source files that contain all the deliberate bugs in Bugs, each behind
// a switch, and returns the path of the JSON file for go's -overlay flag. root is the project's root directory.
//
// Errors: an edit that does not match its file.
func Overlay(root, dir string) (string, error) {
	files, err := plant(root)
	if err != nil {
		return "", err
	}
	files[switchDir+"/switch.go"] = switchSource
	replace := make(map[string]string, len(files))
	for name, content := range files {
		written := filepath.Join(dir, strings.ReplaceAll(name, "/", "_")+".txt") // not a .go file, because dir is inside the project
		if err := os.WriteFile(written, []byte(content), 0o600); err != nil {
			return "", err
		}
		replace[filepath.Join(root, filepath.FromSlash(name))] = written
	}
	list, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return "", err
	}
	name := filepath.Join(dir, "overlay.json")
	return name, os.WriteFile(name, list, 0o600)
}

// plant applies the edits of all the deliberate bugs in Bugs to the source files under root, in memory, and returns the
// changed contents by file name. It fails if an edit's original code does not occur exactly once.
func plant(root string) (map[string]string, error) {
	files := map[string]string{}
	for _, bug := range Bugs {
		for _, edit := range bug.Edits {
			code, changed := files[edit.File]
			if !changed {
				b, err := os.ReadFile(filepath.Join(root, filepath.FromSlash(edit.File)))
				if err != nil {
					return nil, fmt.Errorf("bug %s: %w", bug.Name, err)
				}
				code = strings.Replace(string(b), "\nimport ", "\nimport \"github.com/oncelog/oncelog/"+switchDir+"\"\nimport ", 1)
			}
			if n := strings.Count(code, edit.Is); n != 1 {
				return nil, fmt.Errorf("bug %s: %s has this code %d times instead of once:\n%s", bug.Name, edit.File, n, edit.Is)
			}
			planted := strings.ReplaceAll(edit.Becomes, "BUG", fmt.Sprintf("planted.Is(%q)", bug.Name))
			files[edit.File] = strings.Replace(code, edit.Is, planted, 1)
		}
	}
	return files, nil
}
