package try

import (
	"debug/buildinfo"
	"os"
	"path/filepath"
	"runtime/debug"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/judge"
)

// recognize identifies kafka-go, whose Writer sends an empty client.id and no software name, from a Go program's linked
// libraries, unless the program identifies itself as another client. goProgram finds the executable in a shell line.
func TestAProgramHasLibraries(t *testing.T) {
	linksBoth := libraries(&buildinfo.BuildInfo{Deps: []*debug.Module{
		{Path: "github.com/klauspost/compress", Version: "v1.20.4"}, {Path: "github.com/segmentio/kafka-go", Version: "v0.4.51"},
		{Path: "github.com/twmb/franz-go", Version: "v1.22.2"},
	}})
	for shown, want := range map[string]judge.Client{
		"client.id ":                     {Name: "kafka-go", Version: "0.4.51"},
		"client.id kgo\nsoftware kgo v1": {Name: "franz-go", Version: "1"},
		"client.id app@vm (github.com/segmentio/kafka-go)": {Name: "kafka-go", Version: "0.4.51"},
	} {
		if got := judge.Recognize(shown, linksBoth); got != want {
			t.Errorf("%q: %v, want %v", shown, got, want)
		}
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	if goProgram([]string{"sh", "-c", "exec " + self + " -x"}) == nil {
		t.Error("a Go program behind a shell is not found")
	}
	if got := libraries(goProgram([]string{filepath.Join(t.TempDir(), "missing")})); got != "" {
		t.Errorf("a missing program has the libraries %q", got)
	}
}
