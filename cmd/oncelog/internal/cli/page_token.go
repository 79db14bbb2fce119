package cli

import (
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/oncelog/oncelog/internal/textfile"
)

// A TokenFlag names a file that contains a token. A token on the command line would be visible in the process list.
type TokenFlag struct{ File string }

// On adds --token-file to cmd. help says whose token it is.
func (f *TokenFlag) On(cmd *cobra.Command, help string) {
	cmd.PersistentFlags().StringVar(&f.File, "token-file", "", "file whose first line is the token "+help)
}

// Token returns the first line of the token file, or "" if no file was named. A token shorter than 16 characters is an error.
func (f *TokenFlag) Token() (string, error) {
	if f.File == "" {
		return "", nil
	}
	line, err := FirstLine(f.File)
	if err != nil {
		return "", Usage("--token-file: %w", err)
	}
	if line = strings.TrimSpace(line); len(line) < 16 {
		return "", Usage("the token in --token-file %s has %d characters; it must have at least 16", f.File, len(line))
	}
	return line, nil
}

// FirstLine returns the first line of the named file, such as a password or a token.
func FirstLine(name string) (string, error) {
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
