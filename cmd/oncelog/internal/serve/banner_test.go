package serve

import (
	"path/filepath"
	"testing"
)

// commandName keeps a bare or relative program name and turns an absolute path into "oncelog", so that people can paste
// the commands that the console page and the startup banner suggest.
func TestCommandsAreNamedAsTheyWereTyped(t *testing.T) {
	for started, want := range map[string]string{
		"oncelog":     "oncelog",
		"bin/oncelog": "bin/oncelog",
		"./oncelog":   "./oncelog",
		filepath.Join(t.TempDir(), "site-packages", "bin", "oncelog"): "oncelog",
	} {
		if got := commandName(started); got != want {
			t.Errorf("commandName(%q) = %q, want %q", started, got, want)
		}
	}
}
