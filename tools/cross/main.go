// Command cross type-checks the program for other platforms, each given as in linux/arm64.
//
// It reads the sources and compiles nothing, which takes seconds where a first build takes minutes. So it does not find what only
// the linker finds; make release builds all programs.
package main

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"golang.org/x/tools/go/packages"
)

func main() {
	for _, target := range os.Args[1:] {
		if err := check("..", "./cmd/oncelog", target); err != nil {
			fmt.Fprintf(os.Stderr, "cross: %s: %v\n", target, err)
			os.Exit(1)
		}
		fmt.Println("ok  ", target)
	}
}

// check type-checks the package program of the module in dir, and all its imports, for target (GOOS/GOARCH).
func check(dir, program, target string) error {
	system, processor, ok := strings.Cut(target, "/")
	if !ok {
		return errors.New("a target must be SYSTEM/PROCESSOR, such as linux/arm64")
	}
	loaded, err := packages.Load(&packages.Config{
		Mode: packages.LoadAllSyntax &^ packages.NeedTypesInfo,
		Dir:  dir,
		Env:  append(os.Environ(), "GOOS="+system, "GOARCH="+processor, "CGO_ENABLED=0"),
	}, program)
	if err != nil {
		return err
	}
	var mistakes []error
	for one := range packages.Postorder(loaded) {
		for _, mistake := range one.Errors {
			mistakes = append(mistakes, mistake)
		}
	}
	return errors.Join(mistakes...)
}
