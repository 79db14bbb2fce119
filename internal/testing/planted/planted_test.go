package planted

import (
	"path/filepath"
	"strings"
	"testing"
)

// Every deliberate bug in Bugs has a unique name and a description, and its edits still match the broker's source
// files, so that they are updated with those files and not only when make planted is run.
func TestBugsFitTheCode(t *testing.T) {
	files, err := plant(filepath.Join("..", "..", ".."))
	if err != nil {
		t.Fatal(err)
	}
	names := map[string]bool{}
	for _, bug := range Bugs {
		if names[bug.Name] || bug.Name == "" || bug.Does == "" {
			t.Errorf("bug %q has no name of its own, or does nothing", bug.Name)
		}
		names[bug.Name] = true
		for _, edit := range bug.Edits {
			if !strings.Contains(files[edit.File], `planted.Is("`+bug.Name+`")`) {
				t.Errorf("%s has no switch for %s", edit.File, bug.Name)
			}
		}
	}
}
