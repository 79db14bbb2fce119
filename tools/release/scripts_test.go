//go:build unix

// These tests run the scripts that would otherwise first run during a release.
package release_test

import (
	"errors"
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

// releasedDocs runs docs.sh for the release name on a copy of the manual, and returns the directory of that copy.
func releasedDocs(t *testing.T, name string) string {
	t.Helper()
	root := t.TempDir()
	docs, scripts := filepath.Join(root, "docs"), filepath.Join(root, "tools", "release")
	if err := errors.Join(os.CopyFS(docs, os.DirFS("../../docs")), os.CopyFS(scripts, os.DirFS("."))); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("bash", filepath.Join(scripts, "docs.sh"), name).CombinedOutput(); err != nil {
		t.Fatalf("%v:\n%s", err, out)
	}
	return docs
}

func TestAReleaseNamedByACommitKeepsTheDocs(t *testing.T) {
	if out, err := exec.Command("diff", "-r", "../../docs", releasedDocs(t, "8b5d6c7a")).CombinedOutput(); err != nil {
		t.Fatalf("%v:\n%s", err, out)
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
