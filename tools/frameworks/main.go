// Command frameworks runs oncelog try on the programs of examples/frameworks, and writes docs/results/frameworks.md.
//
// Each verdict is stored beside its program and on the page immediately, so an interruption loses only the current try.
//
//	main.go       goes through the programs
//	framework.go  one framework: its hand-written framework.json, and verdicts.json
//	build.go      builds its programs, and the class data archives of those in Java
//	judge.go      waits until the machine is idle, and runs oncelog try on a program
//	page.go       writes the table
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

var now = flag.Bool("now", false, "do not wait for an idle machine; runs may then time out")

// programs names the two programs of a framework.
var programs = []string{"default", "safe"}

// A selection chooses the programs to judge. The zero value chooses those that were never tried.
type selection struct {
	again     []string // directories, or "all"
	soFar     bool     // only programs whose verdict says "so far"
	buildOnly bool
}

func main() {
	var s selection
	root := flag.String("root", "..", "the directory of the repository")
	again := flag.String("again", "", "judge these anew, and no others: directories, separated by commas, or all")
	flag.BoolVar(&s.soFar, "so-far", false, `judge anew only the verdicts that say "so far", unless this commit has given them`)
	flag.BoolVar(&s.buildOnly, "build", false, "only build the chosen programs")
	flag.Parse()
	s.again = strings.FieldsFunc(*again, func(r rune) bool { return r == ',' })
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, *root, s)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "frameworks:", err)
		os.Exit(1)
	}
}

// run runs oncelog try on the programs that s chooses, and writes docs/results/frameworks.md. A program that fails does
// not stop the others.
func run(ctx context.Context, root string, s selection) error {
	root, err := filepath.Abs(root)
	if err != nil {
		return err
	}
	all, err := readFrameworks(root)
	if err != nil {
		return err
	}
	chosen, err := s.frameworks(all)
	if err != nil {
		return err
	}
	j := &judge{root: root, oncelog: filepath.Join(root, "bin", "oncelog"), limit: tryLimit}
	if j.commit, err = judgingCommit(root); err != nil {
		return err
	}
	var failed []error
	for _, f := range chosen {
		for _, program := range s.programs(f, j.commit) {
			dir, err := j.build(ctx, f)
			if err == nil && !s.buildOnly {
				err = j.judge(ctx, f, dir, program)
			}
			if ctx.Err() != nil {
				return errors.Join(append(failed, context.Cause(ctx))...)
			}
			if err != nil {
				fmt.Fprintf(os.Stderr, "%s: %v\n", f.Folder, err)
				failed = append(failed, fmt.Errorf("no new verdict: %s, %s", f.Folder, program))
			}
		}
	}
	return errors.Join(append(failed, writePage(root))...)
}

// frameworks returns those of all that s names, in its order, or all if it names none.
func (s selection) frameworks(all []*framework) (found []*framework, err error) {
	if len(s.again) == 0 || slices.Equal(s.again, []string{"all"}) {
		return all, nil
	}
	for _, name := range s.again {
		at := slices.IndexFunc(all, func(f *framework) bool { return f.Folder == name })
		if at < 0 {
			return nil, fmt.Errorf("examples/frameworks has no %s", name)
		}
		found = append(found, all[at])
	}
	return found, nil
}

// programs returns the programs of f that s chooses, if commit is to judge them.
func (s selection) programs(f *framework, commit string) (chosen []string) {
	for _, program := range programs {
		at := slices.IndexFunc(f.Verdicts, func(v verdict) bool { return v.Program == program })
		wanted := at < 0 || len(s.again) > 0
		if s.soFar {
			wanted = f.together(program).isSoFar() && f.Verdicts[at].Commit != commit
		}
		if wanted && f.line(program) != "" {
			chosen = append(chosen, program)
		}
	}
	return chosen
}
