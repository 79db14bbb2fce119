//go:build unix

package release_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestJarFitsMavenCentral(t *testing.T) {
	const all = "darwin-amd64 darwin-arm64 linux-amd64 linux-arm64 windows-amd64 windows-arm64"
	for built, want := range map[string]string{
		all:             "darwin-arm64 linux-amd64 linux-arm64 version windows-amd64",
		"darwin-amd64":  "darwin-amd64 version",
		"windows-arm64": "version windows-arm64",
	} {
		out, err := buildJar(t, built, "1")
		if got := strings.Join(strings.Fields(out), " "); err != nil || got != want {
			t.Errorf("with %s, the jar has %s (%v), want %s", built, got, err, want)
		}
	}
	if out, err := buildJar(t, all, "40000000"); err != nil {
		t.Errorf("files at the limit: %v:\n%s", err, out)
	}
	if out, err := buildJar(t, all, "40000001"); err == nil || !strings.Contains(out, "have 80000002 bytes, but its free limit") {
		t.Errorf("files above the limit: got %v:\n%s", err, out)
	}
}

// buildJar runs the build of the Java packages with programs for these platforms, and returns its output.
// A mock of Maven lists the resources that it gets, and writes two jars of size bytes each.
func buildJar(t *testing.T, platforms, size string) (string, error) {
	t.Helper()
	dir := t.TempDir()
	for platform := range strings.FieldsSeq(platforms) {
		name := "oncelog"
		if strings.HasPrefix(platform, "windows") {
			name += ".exe"
		}
		writeScript(t, filepath.Join(dir, "binaries", platform, name), "")
	}
	writeScript(t, filepath.Join(dir, "bin/mvn"), `ls "$BINARIES" && mkdir "$DIST" &&
		for name in junit spring; do dd if=/dev/null of="$DIST/$name.jar" bs=1 seek=`+size+` 2>/dev/null; done`)
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	build := exec.Command("../packages/maven/build.sh")
	build.Env = []string{
		"PATH=" + dir + "/bin:" + os.Getenv("PATH"), "root=" + root, "scratch=" + dir, "CACHE=" + dir,
		"BINARIES=" + dir + "/binaries", "DIST=" + dir + "/dist", "LICENSES=" + os.DevNull, "VERSION=1.2.3",
	}
	out, err := build.CombinedOutput()
	return string(out), err
}

func TestImageNamesItsSystemsFirst(t *testing.T) {
	dir := t.TempDir()
	writeScript(t, dir+"/old-bash", "enable -n shopt") // bash 3.2 rejects the script's option
	build := exec.Command("../image/build.sh")
	build.Env = []string{"PATH=" + dir, "BASH_ENV=" + dir + "/old-bash"}
	out, err := build.CombinedOutput()
	if err == nil || !strings.HasPrefix(string(out), "The image can be built only on Debian or Ubuntu") {
		t.Errorf("got %v:\n%s", err, out)
	}
}

func writeScript(t *testing.T, path, commands string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte("#!/bin/sh\n"+commands+"\n"), 0o755); err != nil {
		t.Fatal(err)
	}
}
