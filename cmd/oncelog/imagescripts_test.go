//go:build unix

package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

// For each call of Kafka's scripts that docs/guides/containers.md lists, the image prints the replacement from that page, and
// the replacement can be run twice.
func TestImagePrintsWhatReplacesKafkasScripts(t *testing.T) {
	page, err := os.ReadFile("../../docs/guides/containers.md")
	if err != nil {
		t.Fatal(err)
	}
	script, err := filepath.Abs("../../tools/image/root/usr/sbin/kafka-topics")
	if err != nil {
		t.Fatal(err)
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	bin := t.TempDir()
	for name, target := range map[string]string{
		"oncelog": self, "kafka-topics": script, "kafka-topics.sh": script, "kafka-broker-api-versions": script, "cub": script,
	} {
		if err := os.Symlink(target, filepath.Join(bin, name)); err != nil {
			t.Fatal(err)
		}
	}
	p := start(t, "dev", "--port", "0", "--console-port", "0")
	defer p.end()
	shell := func(line string) (int, string) {
		cmd := exec.Command("sh", "-c", line)
		cmd.Env = append(os.Environ(), asProgram+"=1", "PATH="+bin+string(os.PathListSeparator)+os.Getenv("PATH"))
		out, err := cmd.CombinedOutput()
		if cmd.ProcessState == nil {
			t.Fatal(err)
		}
		return cmd.ProcessState.ExitCode(), string(out)
	}
	rows := regexp.MustCompile("(?m)^\\| `((?:kafka-|cub ).*)` \\| `(.*)` \\|$").FindAllStringSubmatch(string(page), -1)
	if len(rows) < 4 {
		t.Fatalf("the page has %d replacements, want at least 4", len(rows))
	}
	for _, row := range rows {
		call, replacement := strings.ReplaceAll(row[1], "kafka:9092", p.Bootstrap), strings.ReplaceAll(row[2], "kafka:9092", p.Bootstrap)
		if code, out := shell(call); code != 127 || !strings.Contains(out, "\n  "+replacement+"\n") {
			t.Errorf("%s: exit %d, %s; want 127 and %s", call, code, out, replacement)
		}
		if _, err := exec.LookPath(strings.Fields(replacement)[0]); err != nil && !strings.HasPrefix(replacement, "oncelog") {
			continue // macOS has no timeout command
		}
		for range 2 {
			if code, out := shell(replacement); code != cli.ExitOK {
				t.Errorf("%s: exit %d, %s", replacement, code, out)
			}
		}
	}
	if code, _, errOut := execute(t, "", "topic", "create", "orders", "-b", p.Bootstrap); code != cli.ExitFailed {
		t.Errorf("a topic that exists, without --if-not-exists: exit %d, %s", code, errOut)
	}
}
