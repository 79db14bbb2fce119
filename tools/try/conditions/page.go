package conditions

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// PatternsMarker is the line of docs/results/frameworks.md between the part of make frameworks and that of make patterns.
const PatternsMarker = "<!-- make frameworks writes the page up to here, and make patterns the rest. -->\n"

// PagePath returns the path of docs/results/frameworks.md in the repository at root.
func PagePath(root string) string { return filepath.Join(root, "docs", "results", "frameworks.md") }

// ReadPage returns the parts of that page before and after PatternsMarker. Both are empty if the page does not exist.
func ReadPage(root string) (frameworks, patterns string, err error) {
	page, err := os.ReadFile(PagePath(root))
	if errors.Is(err, fs.ErrNotExist) {
		return "", "", nil
	}
	if err != nil {
		return "", "", err
	}
	frameworks, patterns, found := strings.Cut(string(page), PatternsMarker)
	if !found {
		return "", "", errors.New("docs/results/frameworks.md must have the line " + strings.TrimSpace(PatternsMarker))
	}
	return frameworks, patterns, nil
}
