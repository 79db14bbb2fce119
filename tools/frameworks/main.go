// Command frameworks has oncelog try judge the programs of examples/frameworks, and writes docs/frameworks.md.
//
// Each verdict is stored beside its program as soon as it is there, so a run that was ended goes on where it was.
//
//	main.go       goes through the programs
//	framework.go  what is known about one: framework.json, which people write, and verdicts.json
//	judge.go      builds a program, waits until the machine has nothing else to do, and has it judged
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

var now = flag.Bool("now", false, "do not wait for an idle machine; fewer failures may then fit into the time")

func main() {
	root := flag.String("root", "..", "the folder of the repository")
	again := flag.String("again", "", "judge these anew, and no others: folders, separated by commas, or all")
	flag.Parse()
	if err := run(*root, strings.FieldsFunc(*again, func(r rune) bool { return r == ',' })); err != nil {
		fmt.Fprintln(os.Stderr, "frameworks:", err)
		os.Exit(1)
	}
}

// run judges what has no verdict yet, or some programs anew. One that cannot be judged does not keep the others from it.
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

// forget finds frameworks by their folders, without their verdicts.
func forget(all []*framework, folders []string) (found []*framework, err error) {
	if slices.Equal(folders, []string{"all"}) {
		folders = nil
		for _, f := range all {
			folders = append(folders, f.Folder)
		}
	}
	for _, name := range folders {
		at := slices.IndexFunc(all, func(f *framework) bool { return f.Folder == name })
		if at < 0 {
			return nil, fmt.Errorf("examples/frameworks has no %s", name)
		}
		all[at].earlier, all[at].Verdicts = all[at].Verdicts, nil
		found = append(found, all[at])
	}
	return found, nil
}
