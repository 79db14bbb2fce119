package main

import (
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/oncelog/oncelog/protocol/textfile"
)

// A tokenFlag names a file that contains a token. A token on the command line would be visible in the process list.
type tokenFlag struct{ file string }

func (f *tokenFlag) on(cmd *cobra.Command, help string) {
	cmd.PersistentFlags().StringVar(&f.file, "token-file", "", "file whose first line is the token "+help)
}

// token returns the first line of the token file, or "" if no file was named. A token shorter than 16 characters is an error.
func (f *tokenFlag) token() (string, error) {
	if f.file == "" {
		return "", nil
	}
	line, err := firstLine(f.file)
	if err != nil {
		return "", usage("--token-file: %w", err)
	}
	if line = strings.TrimSpace(line); len(line) < 16 {
		return "", usage("the token in --token-file %s has %d characters; it must have at least 16", f.file, len(line))
	}
	return line, nil
}

// firstLine returns the first line of the named file, such as a password or a token.
func firstLine(name string) (string, error) {
	file, err := os.Open(name)
	if err != nil {
		return "", err
	}
	defer file.Close()
	const longest = 64 << 10
	lines := textfile.NewScanner(file, longest)
	lines.TakeBytes()
	lines.Scan() // an empty file has an empty line
	if err := lines.Err(); err != nil {
		return "", fmt.Errorf("%s: %w", name, err)
	}
	return lines.Text(), nil
}
