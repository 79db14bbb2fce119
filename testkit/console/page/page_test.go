package page

import (
	"encoding/base64"
	"encoding/json"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"path"
	"regexp"
	"strings"
	"testing"
)

func get(t *testing.T, h http.Handler, url, tag string) *httptest.ResponseRecorder {
	t.Helper()
	r := httptest.NewRequest(http.MethodGet, url, nil)
	if tag != "" {
		r.Header.Set("If-None-Match", tag)
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w
}

func TestABrowserIsToldWhatDidNotChange(t *testing.T) {
	h := Handler()
	first := get(t, h, "/", "")
	if first.Code != http.StatusOK || !strings.HasPrefix(first.Body.String(), "<!doctype html>") {
		t.Fatalf("%d: %.80s", first.Code, first.Body)
	}
	if got := first.Header().Get("Content-Security-Policy"); !strings.Contains(got, "default-src 'none'") || strings.Contains(got, "unsafe") {
		t.Errorf("the policy is %q", got)
	}
	if again := get(t, h, "/", first.Header().Get("ETag")); again.Code != http.StatusNotModified || again.Body.Len() > 0 {
		t.Errorf("asked again: %d with %d bytes", again.Code, again.Body.Len())
	}
	if other := get(t, h, "/page.go", ""); other.Code != http.StatusNotFound {
		t.Errorf("page.go: %d", other.Code)
	}
	if names := get(t, h, "/names.js", "").Body.String(); !strings.Contains(names, `"47":["INVALID_PRODUCER_EPOCH"`) || !strings.Contains(names, `"0":"Produce"`) {
		t.Errorf("names.js lacks what a learner looks up: %.200s", names)
	}
}

// Every file that the console page imports or links to is served, because a missing module leaves the page empty. No
// file has inline scripts or styles, which the content security policy disables.
func TestEachFileFindsWhatItNeeds(t *testing.T) {
	h := Handler()
	needs := regexp.MustCompile(`(?m)(?:^(?:import .*|\}) from '|src="|href=")([^'"#]+)['"]`)
	inline := regexp.MustCompile(`<style|<script>| style="| on[a-z]+="|innerHTML|setAttribute\('style'`)
	err := fs.WalkDir(files, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := files.ReadFile(name)
		if err != nil {
			return err
		}
		for _, found := range needs.FindAllStringSubmatch(string(content), -1) {
			if needed := path.Join("/", path.Dir(name), found[1]); get(t, h, needed, "").Code != http.StatusOK {
				t.Errorf("%s needs %s, which is not there", name, needed)
			}
		}
		if found := inline.Find(content); found != nil {
			t.Errorf("%s has %s", name, found)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// saved.html, the single-file version of the console page, contains every module under the name by which others import
// it, and refers to no external file.
func TestASavedPageHasAllModules(t *testing.T) {
	text := string(Files()["saved.html"])
	_, table, _ := strings.Cut(text, `<script type="importmap">`)
	var modules struct{ Imports map[string]string }
	if err := json.NewDecoder(strings.NewReader(table)).Decode(&modules); err != nil {
		t.Fatal(err)
	}
	for name, url := range modules.Imports {
		content, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(url, "data:text/javascript;base64,"))
		if err != nil {
			t.Fatal(err)
		}
		for _, found := range regexp.MustCompile(`(?m)^[^ /].* from '([^']+)'$`).FindAllSubmatch(content, -1) {
			if _, known := modules.Imports[string(found[1])]; !known {
				t.Errorf("%s imports %s, which is not in the file", name, found[1])
			}
		}
	}
	if left := regexp.MustCompile(`(?:src|href)="[^d#][^"]*"`).FindAllString(text, -1); left != nil {
		t.Errorf("the file needs %v", left)
	}
}

func TestNoTextOfASessionIsMarkup(t *testing.T) {
	type session struct{ Text string }
	const text = "</script><script>{session}\u2028"
	var file strings.Builder
	if err := Save(&file, session{text}); err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(file.String(), `id="session">`)
	inside, _, _ := strings.Cut(rest, "</script>")
	var got session
	if err := json.Unmarshal([]byte(inside), &got); err != nil || got.Text != text {
		t.Errorf("%q, %v", got.Text, err)
	}
}
