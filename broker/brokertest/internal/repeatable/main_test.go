package main

import (
	"os"
	"strings"
	"testing"
)

func TestEditsChangeOnlyWhatTheyName(t *testing.T) {
	const source = "package p\nfunc a() { f(f(1)) }\nfunc b() { x.y.f(2) } // f(3)\n"
	for e, want := range map[edit]string{
		{function: "b", prologue: "g()"}:         "package p\nfunc a() { f(f(1)) }\nfunc b() {g(); x.y.f(2) } // f(3)\n",
		{function: "a", call: "f", instead: "g"}: "package p\nfunc a() { g(g(1)) }\nfunc b() { x.y.f(2) } // f(3)\n",
		{call: "f", instead: "long"}:             "package p\nfunc a() { long(long(1)) }\nfunc b() { long(x.y, 2) } // f(3)\n",
	} {
		if got, _, err := e.apply([]byte(source)); err != nil || string(got) != want {
			t.Errorf("%+v: got %q, %v; want %q", e, got, err, want)
		}
	}
}

// The simulator also runs without the overlay, so it does not fail if a new Go has moved a function. This test does.
func TestTheEditsFitTheInstalledGo(t *testing.T) {
	src, err := installedSource()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := editedFiles(os.DirFS(src), edits); err != nil {
		t.Error(err)
	}
}

func TestAnOverlayThatDoesNotFitIsEmpty(t *testing.T) {
	src, err := installedSource()
	if err != nil {
		t.Fatal(err)
	}
	for reason, e := range map[string]edit{
		"runtime/gone.go has no function main": {files: "runtime/gone.go", function: "main", prologue: "return"},
		"has no function gone":                 {files: "runtime/proc.go", function: "gone", prologue: "return"},
		"lacks the expected call of gone":      {files: "runtime/proc.go", function: "main", call: "gone", instead: "other"},
		"exit status":                          {files: "runtime/proc.go", function: "main", prologue: "doesNotCompile()"},
	} {
		var warning strings.Builder
		list, err := generate(src, t.TempDir(), []edit{e}, &warning)
		if err != nil {
			t.Fatal(err)
		}
		if got := warning.String(); !strings.Contains(got, "does not fit") || !strings.Contains(got, reason) {
			t.Errorf("the warning is %q, want %q in it", got, reason)
		}
		if got, err := os.ReadFile(list); err != nil || string(got) != `{"Replace":{}}` {
			t.Errorf("%s: the overlay is %s, %v; want an empty one", reason, got, err)
		}
	}
}
