//go:build unix

package e2e

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/scripts"
	"github.com/oncelog/oncelog/internal/freeport"
)

// An imageShell runs command lines with the image's script under the names of Kafka's tools.
type imageShell struct {
	t   *testing.T
	env []string
	log string // the file that stands for the container's log
}

func newImageShell(t *testing.T, env ...string) imageShell {
	t.Helper()
	script, err := filepath.Abs("../../../tools/image/root/usr/sbin/kafka-topics")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	links := map[string]string{"oncelog": command(t).Path}
	for _, name := range []string{"kafka-topics", "kafka-topics.sh", "kafka-broker-api-versions", "kafka-cluster", "kafka-console-producer"} {
		links[name] = script
	}
	for name, target := range links {
		if err := os.Symlink(target, filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	log := filepath.Join(dir, "log")
	if err := os.WriteFile(log, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	own := []string{"PATH=" + dir + string(os.PathListSeparator) + os.Getenv("PATH"), "TMPDIR=" + dir, scripts.LogVariable + "=" + log,
		"GORACE=atexit_sleep_ms=0"}
	return imageShell{t, slices.Concat(command(t).Env, own, env), log}
}

func (s imageShell) run(line string) (code int, out, errOut string) {
	s.t.Helper()
	var stdout, stderr bytes.Buffer
	cmd := exec.Command("sh", "-c", line)
	cmd.Env, cmd.Stdout, cmd.Stderr = s.env, &stdout, &stderr
	if err := cmd.Run(); cmd.ProcessState == nil {
		s.t.Fatal(err)
	}
	return cmd.ProcessState.ExitCode(), stdout.String(), stderr.String()
}

// The image's scripts have the exit codes and the standard output that Kafka's own tools had against the same broker.
func TestScriptsAgreeWithKafkas(t *testing.T) {
	t.Parallel()
	const golden = "../../../tools/kafka/golden"
	recorded, err := os.ReadFile(golden + "/scripts.txt")
	if err != nil {
		t.Fatal(err)
	}
	down, err := freeport.Address()
	if err != nil {
		t.Fatal(err)
	}
	p := start(t, "serve", "--set", "listeners=PLAINTEXT://127.0.0.1:0", "--set", "log.dirs="+t.TempDir())
	defer p.end()
	address := strings.Replace(p.Bootstrap, "localhost", "127.0.0.1", 1) // as the broker advertises it
	shell := newImageShell(t, "B="+address, "DOWN="+down, "DIR="+golden)
	steps := strings.Split(strings.TrimSpace(string(recorded)), "\n\n")
	if len(steps) < 50 {
		t.Fatalf("scripts.txt has %d steps, want at least 50", len(steps))
	}
	for _, step := range steps {
		want := strings.Split(step, "\n")
		parts := regexp.MustCompile(`^\$ (sorted )?(.*?)( \(\d+\))?$`).FindStringSubmatch(want[0])
		code, out, errOut := shell.run(parts[2])
		var got []string
		for line := range strings.Lines(strings.ReplaceAll(out, address, "<broker>")) {
			got = append(got, "1 "+line)
		}
		got, want = linesThatScriptsRead(append(got, fmt.Sprint("exit ", code))), linesThatScriptsRead(want[1:])
		if parts[1] != "" {
			slices.Sort(got)
			slices.Sort(want)
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s (-Kafka's +ours); if the broker has changed, run tools/kafka/golden.sh scripts\n%s%s", parts[2], diff, errOut)
		}
	}
}

// linesThatScriptsRead returns the lines of a transcript without random ids, and without the differences that
// the comment of package scripts lists.
func linesThatScriptsRead(lines []string) (kept []string) {
	id := regexp.MustCompile(`(TopicId|Cluster ID): (<id \d+>|[\w-]{22})`)
	for _, line := range lines {
		line = strings.TrimRight(line, " ,\n")
		isOtherError := strings.HasPrefix(line, "1 Error while") && !strings.Contains(line, "exist")
		if !isOtherError && !strings.HasPrefix(line, "1 WARNING: Due to") && !strings.HasSuffix(line, "UNSUPPORTED") {
			kept = append(kept, id.ReplaceAllString(line, "$1: <id>"))
		}
	}
	return kept
}

// Each hint appears once in the container's log, whether or not the caller sees it.
func TestHintsOfScriptsAppearOnceInTheLog(t *testing.T) {
	t.Parallel()
	shell := newImageShell(t)
	for _, c := range []struct{ line, hint string }{
		{"kafka-topics.sh --list --zookeeper zk:2181 >/dev/null 2>&1", "whose kafka-topics does not support --zookeeper"},
		{"kafka-console-producer --topic 'a b' --broker-list=k:1 2>/dev/null", "\n  oncelog produce 'a b' -b k:1\n"},
		{"kafka-cluster unregister --id 1", "whose kafka-cluster does not support any call but cluster-id"},
	} {
		for range 2 {
			if code, out, _ := shell.run(c.line); code != 127 || out != "" {
				t.Errorf("%s: exit %d and %q, want 127 and no output", c.line, code, out)
			}
		}
		if _, log, _ := shell.run("cat " + shell.log); strings.Count(log, c.hint) != 1 {
			t.Errorf("%s: want %q once in the log:\n%s", c.line, c.hint, log)
		}
	}
	if _, log, _ := shell.run("kafka-topics --unknown 2>>" + shell.log + "; cat " + shell.log); strings.Count(log, "--unknown") != 1 {
		t.Errorf("a call whose standard error is the log: want its hint once:\n%s", log)
	}
	code, _, errOut := shell.run("rm " + shell.log + "; kafka-topics --help")
	if code != 127 || !strings.Contains(errOut, "does not support --help") || !strings.Contains(errOut, "cannot copy this hint") {
		t.Errorf("without a log: exit %d, %s", code, errOut)
	}
}
