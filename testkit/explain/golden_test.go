package explain_test

import (
	"flag"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/internal/testing/scenario"
)

var golden = flag.Bool("golden", false, "rewrite the golden files")

// A goldenFile collects human-readable output and compares it with a file, so that rewording needs no change to the test.
type goldenFile struct{ strings.Builder }

func newGoldenFile(t *testing.T, name string) *goldenFile {
	g := new(goldenFile)
	t.Cleanup(func() {
		if !t.Failed() {
			scenario.Compare(t, filepath.Join("testdata", name), g.String(), *golden)
		}
	})
	return g
}

// add appends the output of one test case, under its name as a heading, to the text that is compared with the golden file.
func (g *goldenFile) add(name, text string) {
	g.WriteString("# " + name + "\n" + strings.TrimSuffix(text, "\n") + "\n\n")
}
