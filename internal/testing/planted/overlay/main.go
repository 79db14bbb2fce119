// Command overlay writes the broker's files with all planted bugs into a directory, and prints the path of the JSON
// file for `go test -overlay`. It must run in the project's root directory.
package main

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/oncelog/oncelog/internal/testing/planted"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "overlay:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) != 1 {
		return fmt.Errorf("usage: overlay DIRECTORY")
	}
	root, err := os.Getwd()
	if err != nil {
		return err
	}
	dir, err := filepath.Abs(args[0])
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	list, err := planted.Overlay(root, dir)
	if err != nil {
		return err
	}
	fmt.Println(list)
	return nil
}
