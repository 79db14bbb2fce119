//go:build unix

// These tests run the scripts that would otherwise first run during a release.
package release_test

import (
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
)

func TestUploadWaitsForMavenCentral(t *testing.T) {
	for _, c := range []struct {
		token, states, want string
		succeeds            bool
	}{
		{"name:password", "PENDING VALIDATING unavailable VALIDATED PUBLISHING PUBLISHED", "published deployment 17", true},
		{"name:password", "VALIDATING FAILED", `rejected the bundle: {"deploymentState": "FAILED"`, false},
		{"name:password", "PUBLISHING", "not published yet", false},
		{"name:password", "unavailable", "not published yet", false},
		{"name:wrong", "PUBLISHED", "the upload failed: invalid token", false},
	} {
		upload := exec.Command("../packages/maven/upload.sh", startPortal(t, strings.Fields(c.states)), "names")
		upload.Env = append(os.Environ(), "MAVEN_CENTRAL_TOKEN="+c.token, "POLLS=6", "PAUSE=0", "no_proxy=*")
		out, err := upload.CombinedOutput()
		if (err == nil) != c.succeeds || !strings.Contains(string(out), c.want) {
			t.Errorf("%+v: got %v:\n%s", c, err, out)
		}
	}
}

// startPortal returns the URL of a mock of Maven Central. Its deployment passes through states, and stays in the last one.
func startPortal(t *testing.T, states []string) string {
	var polls atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer bmFtZTpwYXNzd29yZA==" { // name:password
			http.Error(w, "invalid token", http.StatusUnauthorized)
			return
		}
		switch r.Method + " " + r.RequestURI {
		case "POST /api/v1/publisher/upload?publishingType=AUTOMATIC":
			if _, _, err := r.FormFile("bundle"); err != nil {
				t.Errorf("the upload has no bundle: %v", err)
			}
			w.WriteHeader(http.StatusCreated)
			fmt.Fprint(w, "17")
		case "POST /api/v1/publisher/status?id=17":
			if state := states[min(int(polls.Add(1)), len(states))-1]; state == "unavailable" {
				w.WriteHeader(http.StatusServiceUnavailable)
			} else {
				fmt.Fprintf(w, `{"deploymentState": %q, "deploymentId": "17"}`, state)
			}
		default:
			http.NotFound(w, r)
		}
	}))
	t.Cleanup(server.Close)
	return server.URL
}

// texts lists what docs.sh may change.
var texts = []string{"README.md", "docs", "examples/projects/README.md", "examples/projects/spring-billing/pom.xml"}

func run(t *testing.T, command ...string) {
	t.Helper()
	if out, err := exec.Command(command[0], command[1:]...).CombinedOutput(); err != nil {
		t.Fatalf("%v: %v:\n%s", command, err, out)
	}
}

// releasedDocs runs docs.sh for each release name on a copy of the texts, and returns the root of that copy.
func releasedDocs(t *testing.T, names ...string) string {
	t.Helper()
	root := t.TempDir()
	for _, path := range append([]string{"tools/release"}, texts...) {
		copyFiles(t, root, path)
	}
	for _, name := range names {
		run(t, "bash", filepath.Join(root, "tools/release/docs.sh"), name)
	}
	return root
}

// copyFiles copies a file or a directory of the repository to the same path below root.
func copyFiles(t *testing.T, root, path string) {
	t.Helper()
	source := os.DirFS("../..")
	err := fs.WalkDir(source, path, func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := fs.ReadFile(source, name)
		if err != nil {
			return err
		}
		if err := os.MkdirAll(filepath.Join(root, filepath.Dir(name)), 0o755); err != nil {
			return err
		}
		return os.WriteFile(filepath.Join(root, name), content, 0o644)
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestACommitOrACandidateKeepsTheDocs(t *testing.T) {
	run(t, "diff", "-r", releasedDocs(t), releasedDocs(t, "8b5d6c7a", "v1.2.3-rc.1"))
}

func TestASecondReleaseChangesOnlyTheVersion(t *testing.T) {
	run(t, "diff", "-r", releasedDocs(t, "v1.3.0"), releasedDocs(t, "v1.2.3", "v1.3.0"))
}

func TestReleasedDocsBeginWithThePackages(t *testing.T) {
	root := releasedDocs(t, "v1.2.3")
	for page, want := range map[string]string{
		"README.md":              `(?s)\npip install [\w-]+\n.*\nmake dev\n.*\nSave .*\npip install [\w-]+ pytest \S+\npython -m pytest\n.*\nmake test\n`,
		"docs/install.md":        `(?s)^# Install\n\n## From a release\n\n[^#]*\| pip.*\| npm.*\n## From a clone\n.*\n## GitHub Actions\n`,
		"docs/first-steps.md":    `\[Install oncelog\]`,
		"docs/guides/go.md":      "sh\ngo mod tidy\n",
		"docs/guides/testing.md": `<version>1\.2\.3<`,
		"docs/guides/spring.md":  `<version>1\.2\.3<`,

		"examples/projects/spring-billing/pom.xml": `<oncelog.version>1\.2\.3<`,
	} {
		if text, err := os.ReadFile(filepath.Join(root, page)); err != nil || !regexp.MustCompile(want).Match(text) {
			t.Errorf("%s does not match %s (error: %v)", page, want, err)
		}
	}
}

func TestAReleaseWithoutChangesLeavesThoseOfTheLastOne(t *testing.T) {
	const want = "## After v1.1.0\n\nThe release v1.2.3 has these changes.\n\n- a\n"
	root := releasedDocs(t)
	page := filepath.Join(root, "docs/reference/changes.md")
	if err := os.WriteFile(page, []byte(want), 0o644); err != nil {
		t.Fatal(err)
	}
	run(t, "git", "-C", root, "init", "-q")
	run(t, "git", "-C", root, "-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "-q", "--allow-empty", "-m", "Release")
	run(t, "git", "-C", root, "update-ref", "refs/tags/v1.2.3", "HEAD")
	run(t, "bash", filepath.Join(root, "tools/release/docs.sh"), "v1.2.4")
	if got, err := os.ReadFile(page); err != nil || string(got) != want {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}

func TestOnlyALaterReleaseAnnouncesChanges(t *testing.T) {
	for before, want := range map[string]string{
		"## After f8a6e590\n\n- a\n": "## After f8a6e590\n\n- a\n",
		"## After v0.1.0\n\n- b\n\n## After f8a6e590\n\n- a\n": "## After v0.1.0\n\nThe release v1.3.0 has these changes.\n\n- b\n\n" +
			"## After f8a6e590\n\n- a\n",
	} {
		root := releasedDocs(t)
		page := filepath.Join(root, "docs/reference/changes.md")
		if err := os.WriteFile(page, []byte(before), 0o644); err != nil {
			t.Fatal(err)
		}
		for _, name := range []string{"v1.2.3", "v1.3.0"} {
			run(t, "bash", filepath.Join(root, "tools/release/docs.sh"), name)
		}
		if got, err := os.ReadFile(page); err != nil || string(got) != want {
			t.Errorf("got %q, %v; want %q", got, err, want)
		}
	}
}

func TestTheNotesOfTheFirstReleaseAreForNewUsers(t *testing.T) {
	for _, variable := range []string{"GIT_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE"} { // a hook sets them to the real repository
		t.Setenv(variable, "")
		os.Unsetenv(variable)
	}
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	root := t.TempDir()
	copyFiles(t, root, "tools/release")
	run(t, "chmod", "+x", filepath.Join(root, "tools/release/tag.sh"))
	run(t, "git", "init", root)
	for _, c := range []struct {
		tag   string
		first bool
	}{{"v0.1.0-rc.1", true}, {"v0.1.0", true}, {"v0.2.0-rc.1", false}, {"v0.2.0", false}} {
		run(t, "git", "-C", root, "-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "--allow-empty", "-m", c.tag)
		run(t, "git", "-C", root, "tag", c.tag)
		notes, err := exec.Command("bash", filepath.Join(root, "tools/release/notes.sh")).CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v:\n%s", c.tag, err, notes)
		}
		for page, want := range map[string]bool{
			"install.md": true, "first-steps.md": c.first, "reference/changes.md": !c.first, "guides/operating.md#upgrade": !c.first,
		} {
			if got := strings.Contains(string(notes), "/"+c.tag+"/docs/"+page); got != want {
				t.Errorf("%s: the notes link %s: %t, want %t:\n%s", c.tag, page, got, want, notes)
			}
		}
	}
}

func TestReleasedDocsNeedNoClone(t *testing.T) {
	docs := releasedDocs(t, "v1.2.3")
	outdated := regexp.MustCompile(`(Until|No package) .{0,30}published|until the first release|>0\.0\.0-dev<|(~|\$HOME)/oncelog[/"]`)
	err := filepath.WalkDir(docs, func(page string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(page) != ".md" {
			return err
		}
		text, err := os.ReadFile(page)
		if found := outdated.Find(text); found != nil {
			t.Errorf("docs.sh leaves %q in %s", found, strings.TrimPrefix(page, docs))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

// mockNpm keeps the published packages in the file $DIR/published. It refuses to publish one twice, or the one named $REFUSED.
const mockNpm = `#!/bin/sh
test "$1" != cache || exec grep "^$3 " "$DIR/published"
package=$(basename "$2" .tgz | sed 's/-1/@1/; s|^oncelog-|@oncelog/|')
test "${package%@*}" != "$REFUSED" && ! grep "^$package " "$DIR/published" && echo "$package $6" >>"$DIR/published"
`

func TestPublishingToNpmCanBeRepeated(t *testing.T) {
	for version, tag := range map[string]string{"1.2.3-rc.1": "next", "1.2.3": "latest"} {
		dir := t.TempDir()
		write := func(name, content string) {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o755); err != nil {
				t.Fatal(err)
			}
		}
		write("npm", mockNpm)
		run(t, "mkdir", filepath.Join(dir, "package"))
		var all []string
		for _, name := range []string{"@oncelog/linux-x64", "@oncelog/win32-x64", "oncelog"} {
			write("package/package.json", fmt.Sprintf("{\n  \"name\": %q,\n  \"version\": %q\n}\n", name, version))
			file := strings.NewReplacer("@", "", "/", "-").Replace(name) + "-" + version + ".tgz"
			run(t, "tar", "-czf", filepath.Join(dir, file), "-C", dir, "package")
			all = append(all, name+"@"+version+" "+tag+"\n")
		}
		for _, c := range []struct {
			refused string
			want    []string
		}{{"@oncelog/win32-x64", all[:1]}, {"", all}, {"", all}} {
			publish := exec.Command("../packages/npm/publish.sh", dir)
			publish.Env = append(os.Environ(), "DIR="+dir, "REFUSED="+c.refused, "PATH="+dir+":"+os.Getenv("PATH"))
			if out, err := publish.CombinedOutput(); (err == nil) != (c.refused == "") {
				t.Fatalf("%+v: got %v:\n%s", c, err, out)
			}
			if got, err := os.ReadFile(filepath.Join(dir, "published")); err != nil || string(got) != strings.Join(c.want, "") {
				t.Fatalf("%+v: published %q, %v", c, got, err)
			}
		}
	}
}
