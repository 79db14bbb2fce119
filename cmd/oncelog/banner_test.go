package main

import (
	"path/filepath"
	"testing"
)

// The page and the banner suggest commands that people can paste.
func TestCommandsAreNamedAsTheyWereTyped(t *testing.T) {
	for started, want := range map[string]string{
		"oncelog":     "oncelog",
		"bin/oncelog": "bin/oncelog",
		"./oncelog":   "./oncelog",
		filepath.Join(t.TempDir(), "site-packages", "bin", "oncelog"): "oncelog",
	} {
		if got := commandName(started); got != want {
			t.Errorf("typed(%q) = %q, want %q", started, got, want)
		}
	}
}
