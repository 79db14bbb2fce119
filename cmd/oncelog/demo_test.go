package main

import (
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/demo"
)

// TestDemoRun checks that oncelog demo run --assert-only succeeds for one demo, and that the name "all" selects every
// demo. TestDemos in package demo runs all the demos themselves.
func TestDemoRun(t *testing.T) {
	t.Parallel()
	code, out, errOut := execute(t, "", "demo", "run", "payments", "--assert-only")
	if code != exitOK || !strings.Contains(out, "payments") {
		t.Errorf("exit %d, %s%s", code, out, errOut)
	}
	if all, err := new(demoFlags).selected([]string{"all"}); err != nil || len(all) != len(demo.All()) {
		t.Errorf("all selects %d demos, %v; want %d", len(all), err, len(demo.All()))
	}
}
