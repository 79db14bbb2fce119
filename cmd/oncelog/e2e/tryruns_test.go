package e2e

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/config"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/plan"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

// storeTry writes r to the store of oncelog try without running a program. Each of its runs gets an empty timeline file.
func storeTry(t *testing.T, r *verdict.Result) {
	t.Helper()
	text, err := json.Marshal(r)
	if err != nil {
		t.Fatal(err)
	}
	store := verdict.Store{Dir: filepath.FromSlash(verdict.Folder)}
	files := map[string][]byte{filepath.Join(r.Try, verdict.ResultFile): text}
	for n := range r.LastRun() + 1 {
		folder := store.RunFolder(r.Try, n)
		if err := os.MkdirAll(folder, 0o700); err != nil {
			t.Fatal(err)
		}
		files[filepath.Join(r.Try, filepath.Base(folder), verdict.StoryFile)] = nil
	}
	for name, content := range files {
		if err := os.WriteFile(filepath.Join(store.Dir, name), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// If the newest oncelog try failed before it reached run N, try show N falls back to the previous result that has that
// run, unless --try names one.
func TestTheNewestTryWithTheRunIsMeant(t *testing.T) {
	t.Chdir(t.TempDir())
	none := plan.Failure{Act: plan.Nothing}
	runs := []verdict.Run{{N: 1, Failure: none, Outcome: verdict.Kept}, {N: 2, Failure: none, Outcome: verdict.Kept, What: "killed early"}}
	storeTry(t, &verdict.Result{Try: "20260101-100000", Settings: config.Settings{Program: []string{"pay", "all"}}, Tried: runs})
	storeTry(t, &verdict.Result{Try: "20260101-100001", Problem: "SyntaxError"})
	for _, c := range []struct {
		line, out, err string
		code           int
	}{
		{"try show 2 --no-open", "run 2: killed early", "the newest try failed, so this is run 2 of 20260101-100000: pay all", cli.ExitOK},
		{"try show 0 --no-open", "SyntaxError", "", cli.ExitOK},
		{"try show 3 --no-open", "", "this try has only run 0, without a failure: SyntaxError", cli.ExitUsage},
		{"try show 2 --no-open --try 20260101-100001", "", "this try has only run 0", cli.ExitUsage},
	} {
		code, out, said := execute(t, "", strings.Fields(c.line)...)
		if code != c.code || !strings.Contains(out, c.out) || !strings.Contains(said, c.err) || (said == "") != (c.err == "") {
			t.Errorf("%s: exit %d, %s%s, want %s%s", c.line, code, out, said, c.out, c.err)
		}
	}
}
