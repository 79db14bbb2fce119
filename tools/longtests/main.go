// Command longtests prints the arguments of go test that select the tests which make test does not run in full: those
// that are long, or that take a seed. Its argument is the directory of the module.
//
// Tests need no mark. A test is selected if it can reach code that tells the two runs apart, through any chain of
// functions, variables and types in any package of the module. In doubt, a test is selected.
package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: longtests DIRECTORY")
		os.Exit(2)
	}
	packages, tests, err := longTests(os.Args[1])
	if err != nil {
		fmt.Fprintln(os.Stderr, "longtests:", err)
		os.Exit(1)
	}
	fmt.Printf("%s -run ^(%s)$\n", strings.Join(packages, " "), strings.Join(tests, "|"))
}

// longTests returns the import paths and the names of the long and the seeded tests of the module in dir, both sorted.
func longTests(dir string) (packages, tests []string, err error) {
	listed, err := listPackages(dir)
	if err != nil {
		return nil, nil, err
	}
	g, err := newGraph(listed)
	if err != nil {
		return nil, nil, err
	}
	for _, test := range g.selectedTests() {
		packages = append(packages, test.path)
		tests = append(tests, test.name)
	}
	if len(tests) == 0 {
		return nil, nil, errors.New("no test is long or takes a seed")
	}
	slices.Sort(packages)
	slices.Sort(tests)
	return slices.Compact(packages), slices.Compact(tests), nil
}

// A listedPackage is a package as go list describes it.
type listedPackage struct {
	ImportPath, Name, Dir              string
	GoFiles, TestGoFiles, XTestGoFiles []string
}

func listPackages(dir string) ([]listedPackage, error) {
	list := exec.Command("go", "list", "-json=ImportPath,Name,Dir,GoFiles,TestGoFiles,XTestGoFiles", "./...")
	list.Dir, list.Stderr = dir, os.Stderr
	out, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w", err)
	}
	var all []listedPackage
	for decoder := json.NewDecoder(bytes.NewReader(out)); decoder.More(); {
		var p listedPackage
		if err := decoder.Decode(&p); err != nil {
			return nil, fmt.Errorf("go list: %w", err)
		}
		all = append(all, p)
	}
	return all, nil
}
