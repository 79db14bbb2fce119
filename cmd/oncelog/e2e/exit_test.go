package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

// Given the console page's port instead of the broker's, an easy mistake, client commands exit with cli.ExitUnreachable and
// point it out.
func TestThePageIsNoBroker(t *testing.T) {
	long(t)
	t.Parallel()
	p := start(t, "dev", "--port", "0", "--console-port", "0")
	page := strings.TrimPrefix(p.HTTP, "http://")
	for _, command := range []string{"conformance run fetch/limit", "verify run --duration 1s", "topic list --timeout 1s"} {
		code, _, errOut := execute(t, "", append(strings.Fields(command), "-b", page)...)
		if code != cli.ExitUnreachable || !strings.Contains(errOut, page+" is the console of oncelog dev, not its broker") {
			t.Errorf("%s: exit %d, %s", command, code, errOut)
		}
	}
}

func TestFolderThatCannotBeUsedIsNamed(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, brokers := range []string{"1", "3"} {
		dir := filepath.Join(file, "data") // fails even for root, who may write to every directory
		code, _, errOut := execute(t, "", "dev", "--headless", "--port", "0", "--brokers", brokers, "--log-dirs", dir)
		if code != cli.ExitUsage || !strings.Contains(errOut, file) || strings.Contains(errOut, "is a broker running") {
			t.Errorf("%s brokers: exit %d, errors %q; want %d and the folder", brokers, code, errOut, cli.ExitUsage)
		}
	}
}

func TestFileWithoutRulesIsNamed(t *testing.T) {
	t.Parallel()
	for _, content := range []string{"", "# lose-response api=Produce\n", "[]"} {
		file := filepath.Join(t.TempDir(), "rules.txt")
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		code, _, errOut := execute(t, "", "proxy", "--upstream", "127.0.0.1:1", "--faults", file)
		if want := "oncelog: --faults: no rules in " + file + "\n"; code != cli.ExitUsage || errOut != want {
			t.Errorf("%q: exit %d, %q; want %d, %q", content, code, errOut, cli.ExitUsage, want)
		}
	}
}
