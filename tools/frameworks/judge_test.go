//go:build unix

package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// fakeJudge returns a judge whose oncelog is a shell script, in a repository with one framework. Both of its programs are
// "at least once so far".
func fakeJudge(t *testing.T, script string) (*judge, *framework) {
	*now = true
	root := t.TempDir()
	for name, text := range map[string]string{
		"oncelog":                              "#!/bin/sh\n" + script,
		"docs/results/clients.md":              "<!-- guarantees: -->\n| library | idempotence |\n| Lib 1.0 | **✗** |\n<!-- end -->",
		"examples/frameworks/a/framework.json": `{"name":"A","client":"Lib","default":"java -jar a.jar","safe":"./safe","change":"a change"}`,
		"examples/frameworks/a/verdicts.json": `[{"program":"default","commit":"old","runs":9,"doubled":"old kill"},
			{"program":"safe","commit":"old","runs":9,"doubled":"old pause"}]`,
	} {
		file := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	all, err := readFrameworks(root)
	if err != nil {
		t.Fatal(err)
	}
	return &judge{root: root, oncelog: filepath.Join(root, "oncelog"), commit: "new", limit: time.Minute}, all[0]
}

// judgeAndRead judges a program, and checks that the page then has each of the texts, and none of those that begin with "!".
func judgeAndRead(t *testing.T, j *judge, f *framework, program string, texts ...string) {
	t.Helper()
	if err := j.judge(t.Context(), f, j.root, program); err != nil {
		t.Fatal(err)
	}
	page, err := os.ReadFile(filepath.Join(j.root, "docs", "results", "frameworks.md"))
	for _, text := range texts {
		if text, absent := strings.CutPrefix(text, "!"); err != nil || strings.Contains(string(page), text) == absent {
			t.Errorf("the page must have %q: %t (%v)\n%s", text, !absent, err, page)
		}
	}
}

func TestThePageIsWrittenAfterEachVerdict(t *testing.T) {
	j, f := fakeJudge(t, `printf '{"runs":5,"planned":5,"unchecked_hazards":[],
		"effects":[{"name":"receipts","lost_run":1}],"tried":[{"what":"%s"}]}' "$*"`)
	judgeAndRead(t, j, f, "default", "**at most once**", "--seed 1 -- sh -c exec java -XX:SharedArchiveFile=default.jsa -jar a.jar",
		"!--budget", "!a change", "AGAIN=a", "Lib 1.0 broke [idempotence](clients.md#idempotence).")
	if got := (selection{soFar: true}).programs(f, "new"); !slices.Equal(got, []string{"safe"}) {
		t.Errorf("-so-far goes on with %q", got)
	}
	judgeAndRead(t, j, f, "safe", "exec ./safe", "a change", "!AGAIN=a")
}

func TestAMissedHarmGetsASecondSeed(t *testing.T) {
	j, f := fakeJudge(t, `echo '{"runs":5,"planned":6,"untried":1,"effects":[{"name":"receipts"}]}'`)
	judgeAndRead(t, j, f, "safe", "!**effectively once", "AGAIN=a")
	if got := f.together("safe"); got.Verdict() != "effectively once so far" || got.Runs != 10 {
		t.Errorf("after two seeds: %+v", got)
	}
	if got := (selection{soFar: true}).programs(f, "new"); !slices.Equal(got, []string{"default"}) {
		t.Errorf("-so-far goes on with %q", got)
	}
}

func TestALateTryIsDropped(t *testing.T) {
	j, f := fakeJudge(t, "exec tail -f /dev/null")
	j.limit = 50 * time.Millisecond
	judgeAndRead(t, j, f, "safe", "!a change", "AGAIN=a")
	if got := f.together("safe"); !got.dropped || got.Tries > 0 {
		t.Errorf("the late try left %+v", got)
	}
	if got := (selection{}).programs(f, "new"); len(got) > 0 {
		t.Errorf("%q would be judged again without -again", got)
	}
}

func TestAFailedTryKeepsTheVerdict(t *testing.T) {
	j, f := fakeJudge(t, "echo broken >&2; exit 1")
	err := j.judge(t.Context(), f, j.root, "safe")
	if all, failed := readFrameworks(j.root); err == nil || failed != nil || all[0].together("safe").failures.Doubled != "old pause" {
		t.Errorf("the try ended with %v, and left %+v, %v", err, all, failed)
	}
}
