package cmd_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// Git for Windows sets core.autocrlf, which must not change the files of a clone.
func TestCloneOnWindowsKeepsLineEnds(t *testing.T) {
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("needs git")
	}
	dir := t.TempDir()
	const script = "#!/bin/sh\ntrue\n"
	for name, content := range map[string]string{".gitattributes": readFile(t, ".gitattributes"), "build.sh": script} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, args := range [][]string{{"init"}, {"add", "."}, {"checkout-index", "--all", "--prefix=clone/"}} {
		git := exec.Command("git", append([]string{"-C", dir, "-c", "core.autocrlf=true"}, args...)...)
		git.Env = []string{} // a hook's GIT_DIR or GIT_INDEX_FILE would select another repository
		if out, err := git.CombinedOutput(); err != nil {
			t.Fatalf("git %v: %v\n%s", args, err, out)
		}
	}
	if got, err := os.ReadFile(filepath.Join(dir, "clone", "build.sh")); err != nil || string(got) != script {
		t.Errorf("the clone has %q, %v; want %q", got, err, script)
	}
}
