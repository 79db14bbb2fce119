package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

// Each format of a conformance report names the program's version, for a broker, a plan and a schema registry.
func TestConformanceReportsNameTheProgram(t *testing.T) {
	t.Parallel()
	p := start(t, "dev", "--port", "0", "--console-port", "0", "--schema-registry=localhost:0")
	want := "oncelog " + cli.Version
	for _, target := range []string{"protocol/versions/1 -b " + p.Bootstrap, "--registry-url " + p.SchemaRegistry} {
		args, dir := strings.Fields("conformance run "+target), t.TempDir()
		formats := []string{"json", "junit", "html"}
		for _, format := range formats {
			args = append(args, "--"+format, filepath.Join(dir, format))
		}
		if code, out, errOut := execute(t, "", args...); code != cli.ExitOK || !strings.Contains(out, want) {
			t.Errorf("%s: exit %d, want 0 and %q in\n%s%s", target, code, want, out, errOut)
		}
		for _, format := range formats {
			if text, err := os.ReadFile(filepath.Join(dir, format)); err != nil || !strings.Contains(string(text), want) {
				t.Errorf("%s: the report in %s lacks %q: %v", target, format, want, err)
			}
		}
		_, out, errOut := execute(t, "", "conformance", "report", filepath.Join(dir, "json"), "--as", "markdown")
		if !strings.Contains(out, want) {
			t.Errorf("%s: no %q in the saved report:\n%s%s", target, want, out, errOut)
		}
	}
	_, plan, errOut := execute(t, "", "conformance", "run", "protocol/versions/1", "--dry-run", "-o", "json", "-b", p.Bootstrap)
	if !strings.Contains(plan, `"program": "`+want) || !strings.Contains(plan, `"suite": "0.1"`) {
		t.Errorf("the plan is %s%s", plan, errOut)
	}
}
