// Command released compares today's interface with that of earlier releases: everything that their Go programs, scripts
// and configurations use must still exist.
//
// It reads the sources of the module that contains tools, and queries the program built from them. Each release's
// interface is in the testdata directory of its name: lists.txt, with a line for each item, and its Go packages as
// declarations without bodies. All packages are guarded, except main packages and those below cmd or internal.
// testdata/known.txt lists the differences that were reviewed and accepted. To add a release:
//
//	go run -C tools ./released -source /path/to/its/sources -program /path/to/its/oncelog -write v1.2.0
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

const (
	listsFile = "lists.txt"
	kept      = "released/testdata" // a directory for each release, below tools
	knownFile = kept + "/known.txt"
)

// advice ends the message of a failed comparison.
const advice = `
What a release had stays: programs, scripts and configurations use it. Put it back, if
need be beside its successor. Only where all that worked then still works, such as with
another Go name for a type that is written as JSON, add the line with its reason to
tools/` + knownFile

func main() {
	source := flag.String("source", "..", "folder of the module")
	program := flag.String("program", "", "the oncelog that is built of it")
	write := flag.String("write", "", "write the interface as that of this release instead of comparing")
	flag.Parse()
	if err := run(*source, *program, *write); err != nil {
		fmt.Fprintln(os.Stderr, "released:", err)
		os.Exit(1)
	}
}

func run(source, program, write string) error {
	if program == "" {
		return errors.New("-program must name an oncelog to ask for its commands")
	}
	module, err := load(source)
	if err != nil {
		return err
	}
	queried, err := queryProgram(program)
	if err != nil {
		return err
	}
	lists := append(module.lists(), queried...)
	slices.Sort(lists)
	lists = slices.Compact(lists)
	if write != "" {
		dir := filepath.Join(kept, write)
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return err
		}
		text := strings.Join(lists, "\n") + "\n"
		return errors.Join(os.WriteFile(filepath.Join(dir, listsFile), []byte(text), 0o644), module.writeStubs(dir))
	}
	return compareAll(module, lists, program)
}

// compareAll compares the module's Go API and lists, the lines that describe the rest of its interface, with every
// stored release. It returns an error unless the differences are exactly those in knownFile.
func compareAll(module *module, lists []string, program string) error {
	files, err := filepath.Glob(filepath.Join(kept, "*", listsFile))
	if err != nil || len(files) == 0 {
		return fmt.Errorf("no release to compare with in %s: %w", kept, err)
	}
	var gone []string
	for _, file := range files {
		dir := filepath.Dir(file)
		text, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		changed, err := module.compareStubs(dir)
		if err != nil {
			return err
		}
		for _, what := range append(missing(strings.Split(strings.TrimSpace(string(text)), "\n"), lists), changed...) {
			if acceptsFlag(program, what) {
				continue
			}
			gone = append(gone, fmt.Sprintf("%s: %s", filepath.Base(dir), what))
		}
	}
	known, err := os.ReadFile(knownFile)
	if err != nil {
		return err
	}
	return judge(gone, string(known))
}
