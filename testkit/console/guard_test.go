package console_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/testkit/console"
)

// done is a stand-in for a handler that changes state.
var done = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusCreated) })

func TestOnlyThePageItselfAndProgramsAreServed(t *testing.T) {
	page := console.New(console.Config{Faults: done, Reset: done})
	defer page.Close()
	for _, test := range []struct {
		what, method, path, host string
		headers                  string // Name: value, with commas
		want                     int
	}{
		{"a program", "POST", "/api/faults", "localhost:10092", "", http.StatusCreated},
		{"a program by address", "POST", "/api/faults", "[::1]:10092", "", http.StatusCreated},
		{"the page", "POST", "/api/faults", "127.0.0.1:10092", "Origin: http://127.0.0.1:10092,Sec-Fetch-Site: same-origin", http.StatusCreated},
		{"the page in a browser that says no more than its origin", "DELETE", "/api/faults/1", "localhost:10092", "Origin: http://localhost:10092", http.StatusCreated},
		{"another page of this machine", "POST", "/api/faults", "localhost:10092", "Origin: http://localhost:3000,Sec-Fetch-Site: same-site", http.StatusForbidden},
		{"another page", "POST", "/api/faults", "localhost:10092", "Origin: https://evil.example,Sec-Fetch-Site: cross-site", http.StatusForbidden},
		{"a page without an origin", "POST", "/api/faults", "localhost:10092", "Origin: null", http.StatusForbidden},
		{"another page that reads", "GET", "/api/events", "localhost:10092", "Origin: https://evil.example,Sec-Fetch-Site: cross-site", http.StatusForbidden},
		{"a program that resets", "POST", "/api/reset", "localhost:10092", "", http.StatusCreated},
		{"another page that resets", "POST", "/api/reset", "localhost:10092", "Origin: https://evil.example,Sec-Fetch-Site: cross-site", http.StatusForbidden},
		{"a link from another page", "GET", "/", "localhost:10092", "Sec-Fetch-Site: cross-site", http.StatusOK},
		{"a page that a name server led here", "POST", "/api/faults", "evil.example:10092", "Origin: http://evil.example:10092,Sec-Fetch-Site: same-origin", http.StatusMisdirectedRequest},
		{"the same, reading", "GET", "/api/state", "evil.example", "", http.StatusMisdirectedRequest},
		{"a path that is not", "GET", "/api/nothing", "localhost:10092", "", http.StatusNotFound},
		{"records where there are no demos", "POST", "/api/records", "localhost:10092", "", http.StatusNotFound},
		{"another page that sends records", "POST", "/api/records", "localhost:10092", "Origin: https://evil.example,Sec-Fetch-Site: cross-site", http.StatusForbidden},
		{"demos where there are none", "GET", "/api/demos", "localhost:10092", "", http.StatusNotFound},
	} {
		w := httptest.NewRecorder()
		r := httptest.NewRequest(test.method, test.path, nil)
		r.Host = test.host
		for header := range strings.SplitSeq(test.headers, ",") {
			if name, value, ok := strings.Cut(header, ": "); ok {
				r.Header.Set(name, value)
			}
		}
		page.ServeHTTP(w, r)
		if w.Code != test.want {
			t.Errorf("%s: %d %s, want %d", test.what, w.Code, w.Body, test.want)
		}
		h := w.Header()
		if h.Get("Access-Control-Allow-Origin") != "" || h.Get("X-Content-Type-Options") != "nosniff" || !strings.HasPrefix(h.Get("Content-Security-Policy"), "default-src 'none'") {
			t.Errorf("%s: headers %v", test.what, h)
		}
	}
}

func TestATokenIsAskedForAndKeptInACookie(t *testing.T) {
	page := console.New(console.Config{Faults: done, Token: "secret"})
	defer page.Close()
	for _, test := range []struct {
		path, header, value string
		want                int
	}{
		{"/api/faults", "", "", http.StatusUnauthorized},
		{"/api/reset", "", "", http.StatusUnauthorized},
		{"/api/records", "", "", http.StatusUnauthorized},
		{"/", "", "", http.StatusUnauthorized},
		{"/?token=guess", "", "", http.StatusUnauthorized},
		{"/api/faults?token=secret", "", "", http.StatusUnauthorized},
		{"/api/faults", "Authorization", "Bearer secret", http.StatusCreated},
		{"/api/faults", "Cookie", "oncelog_token=secret", http.StatusCreated},
		{"/api/faults", "Cookie", "oncelog_token_10093=other; oncelog_token_10092=secret", http.StatusCreated},
		{"/?token=secret", "", "", http.StatusSeeOther},
	} {
		w := httptest.NewRecorder()
		r := httptest.NewRequest("GET", test.path, nil)
		r.Host = "build.example:10092"
		if test.header != "" {
			r.Header.Set(test.header, test.value)
		}
		page.ServeHTTP(w, r)
		if w.Code != test.want {
			t.Errorf("%s %s: %d %s, want %d", test.path, test.value, w.Code, w.Body, test.want)
		}
		if cookie := w.Header().Get("Set-Cookie"); (w.Code == http.StatusSeeOther) != strings.Contains(cookie, "oncelog_token_10092=secret; Path=/; HttpOnly; SameSite=Strict") {
			t.Errorf("%s: cookie %q", test.path, cookie)
		}
	}
}
