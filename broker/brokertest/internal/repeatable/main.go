// Command repeatable writes an overlay for the runtime of the installed Go into a directory, and prints the path of the
// JSON file for `go test -overlay`. It is for the simulator only.
//
// In a test that is built with the overlay, runtime.Version ends with " repeatable". If the test also runs with
// GOMAXPROCS=1, GOGC=off and ONCELOG_SCHEDULE=seed, the seed makes all of the runtime's choices in a synctest bubble.
//
// If the overlay does not fit the installed Go, the command says so, and writes an overlay that changes nothing.
package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "repeatable:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) != 1 {
		return errors.New("usage: repeatable DIRECTORY")
	}
	dir, err := filepath.Abs(args[0])
	if err != nil {
		return err
	}
	src, err := installedSource()
	if err != nil {
		return err
	}
	list, err := generate(src, dir, edits, os.Stderr)
	if err != nil {
		return err
	}
	fmt.Println(list)
	return nil
}

// installedSource returns GOROOT/src. Both go run and go test put their own Go first in PATH.
func installedSource() (string, error) {
	root, err := exec.Command("go", "env", "GOROOT").Output()
	if err != nil {
		return "", fmt.Errorf("go env GOROOT: %w", err)
	}
	return filepath.Join(string(bytes.TrimSpace(root)), "src"), nil
}

// generate writes the overlay for the source in src into dir, and returns the path of its JSON file. If the edits do
// not apply or do not compile, it writes the reason to warnings, and the overlay is empty.
func generate(src, dir string, edits []edit, warnings io.Writer) (string, error) {
	files, misfit := editedFiles(os.DirFS(src), edits)
	if misfit == nil {
		list, err := writeOverlay(src, dir, files)
		if err != nil {
			return "", err
		}
		output, err := exec.Command("go", "build", "-overlay", list, "runtime").CombinedOutput()
		if err == nil {
			return list, nil
		}
		misfit = fmt.Errorf("%w: %s", err, bytes.TrimSpace(output))
	}
	fmt.Fprintf(warnings, "The overlay that makes runs repeatable does not fit this installation of %s: %v\n"+
		"The simulator runs without it, so a seed fixes the plan, but not the run.\n", runtime.Version(), misfit)
	return writeOverlay(src, dir, nil)
}

// editedFiles returns the content of each changed or added file, by its path in src.
func editedFiles(src fs.FS, edits []edit) (map[string][]byte, error) {
	files := map[string][]byte{"runtime/sim.go": runtimeAddition, "internal/runtime/maps/sim.go": mapsAddition}
	for _, e := range edits {
		names, err := fs.Glob(src, e.files)
		if err != nil {
			return nil, err
		}
		applied := false
		for _, name := range names {
			source := files[name]
			if source == nil {
				if source, err = fs.ReadFile(src, name); err != nil {
					return nil, err
				}
			}
			edited, places, err := e.apply(source)
			if err != nil {
				return nil, err
			}
			if places > 0 && !strings.HasSuffix(name, "_test.go") {
				files[name], applied = edited, true
			}
		}
		if !applied {
			return nil, e.missing()
		}
	}
	return files, nil
}

func writeOverlay(src, dir string, files map[string][]byte) (list string, err error) {
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return "", err
	}
	replace := map[string]string{}
	for name, content := range files {
		path := filepath.Join(dir, strings.ReplaceAll(name, "/", "_")+".txt") // ./... must not find a package here
		if err := os.WriteFile(path, content, 0o600); err != nil {
			return "", err
		}
		replace[filepath.Join(src, name)] = path
	}
	content, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return "", err
	}
	list = filepath.Join(dir, "overlay.json")
	return list, os.WriteFile(list, content, 0o600)
}
