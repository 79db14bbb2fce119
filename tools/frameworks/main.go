// Command frameworks runs oncelog try on the programs of examples/frameworks, and writes docs/results/frameworks.md.
//
// Each verdict is stored beside its program immediately, so an interrupted run continues where it stopped.
//
//	main.go       goes through the programs
//	framework.go  one framework: its hand-written framework.json, and verdicts.json
//	judge.go      builds a program, waits until the machine is idle, and runs oncelog try on it
//	page.go       writes the table
package main

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

var now = flag.Bool("now", false, "do not wait for an idle machine; runs may then time out")

func main() {
	root := flag.String("root", "..", "the directory of the repository")
	again := flag.String("again", "", "judge these anew, and no others: directories, separated by commas, or all")
	flag.Parse()
	if err := run(*root, strings.FieldsFunc(*again, func(r rune) bool { return r == ',' })); err != nil {
		fmt.Fprintln(os.Stderr, "frameworks:", err)
		os.Exit(1)
	}
}

// run runs oncelog try on the example programs that have no verdict yet or, if again is not empty, on the frameworks
// that it names. It then writes docs/results/frameworks.md. A framework that fails does not stop the others.
func run(root string, again []string) error {
	root, err := filepath.Abs(root)
	if err != nil {
		return err
	}
	all, err := readFrameworks(root)
	if err != nil {
		return err
	}
	chosen := all
	if len(again) > 0 {
		if chosen, err = forget(all, again); err != nil {
			return err
		}
	}
	commit, err := judgingCommit(root)
	if err != nil {
		return err
	}
	var failed []string
	for _, f := range chosen {
		err := f.judge(root, commit, 1)
		if err == nil {
			err = f.judge(root, commit, 2)
		}
		if err != nil {
			fmt.Fprintf(os.Stderr, "%s: %v\n", f.Folder, err)
			failed = append(failed, f.Folder)
		}
	}
	if err := writePage(root, all); err != nil {
		return err
	}
	if len(failed) > 0 {
		return fmt.Errorf("no verdict: %s", strings.Join(failed, ", "))
	}
	return nil
}

// forget returns the frameworks with the given directory names, or all for "all", after moving their stored results to
// the field earlier so that they are tested again.
func forget(all []*framework, dirs []string) (found []*framework, err error) {
	if slices.Equal(dirs, []string{"all"}) {
		dirs = nil
		for _, f := range all {
			dirs = append(dirs, f.Folder)
		}
	}
	for _, name := range dirs {
		at := slices.IndexFunc(all, func(f *framework) bool { return f.Folder == name })
		if at < 0 {
			return nil, fmt.Errorf("examples/frameworks has no %s", name)
		}
		all[at].earlier, all[at].Verdicts = all[at].Verdicts, nil
		found = append(found, all[at])
	}
	return found, nil
}
