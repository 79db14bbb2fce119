package e2e

import (
	"encoding/json"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/internal/pagelookup"
)

// openPaths are all that a broker with logins or permissions serves without a token.
var openPaths = []string{"/healthz", "/readyz", pagelookup.Path}

// allRoutes returns "METHOD /path" for each operation of the API's description, and for the routes beside the API.
func allRoutes(t *testing.T) (routes []string) {
	t.Helper()
	text, err := os.ReadFile("../../../docs/openapi.json")
	if err != nil {
		t.Fatal(err)
	}
	var api struct{ Paths map[string]map[string]any }
	if err := json.Unmarshal(text, &api); err != nil || len(api.Paths) == 0 {
		t.Fatalf("the API has %d paths: %v", len(api.Paths), err)
	}
	parameter := regexp.MustCompile(`\{\w+\}`)
	for path, operations := range api.Paths {
		for method := range operations {
			routes = append(routes, strings.ToUpper(method)+" "+parameter.ReplaceAllString(path, "1"))
		}
	}
	others := []string{"/", "/main.js", "/metrics", "/metrics/", "//metrics", "/%6detrics", "/readyz/../metrics", "/debug/pprof/"}
	for _, path := range slices.Concat(openPaths, others) {
		routes = append(routes, "GET "+path, "HEAD "+path, "POST "+path)
	}
	return routes
}

// respondsWith returns the status and the body of the response to a request. token may be empty.
func respondsWith(t *testing.T, method, url, token string) (int, string) {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), method, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	if token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return response.StatusCode, string(body)
}

// wantOnlyOpenPaths checks that the server refuses each other route without a token, and never names secret.
func wantOnlyOpenPaths(t *testing.T, server, secret string) {
	t.Helper()
	for _, route := range allRoutes(t) {
		method, path, _ := strings.Cut(route, " ")
		status, body := respondsWith(t, method, server+path, "")
		isRefused := status == http.StatusUnauthorized || status == http.StatusNotFound
		if !isRefused && !slices.Contains(openPaths, path) || strings.Contains(body, secret) {
			t.Errorf("%s without a token: %d %.200s", route, status, body)
		}
	}
}

func TestARestrictedBrokerServesOnlyItsHealthWithoutAToken(t *testing.T) {
	t.Parallel()
	const (
		topic       = "merger"
		ownToken    = "a-token-of-enough-characters"
		serve       = "serve --http 127.0.0.1:0 --set listeners=PLAINTEXT://127.0.0.1:0 "
		dev         = "dev --port 0 --console-port 0 "
		permissions = aclsWithoutLogin
	)
	tokenFile := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(tokenFile, []byte(ownToken), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, line := range map[string]string{
		"the image":            serve + "--container " + permissions,
		"serve":                serve + permissions,
		"serve with a console": serve + "--set oncelog.events=1000 " + permissions,
		"dev":                  dev + "--faults --user alice:secret",
		"processes":            dev + "--brokers 3 --processes --user alice:secret",
	} {
		t.Run(name, func(t *testing.T) {
			dir, args, login := t.TempDir(), strings.Fields(line), []string(nil)
			if args[0] == "serve" {
				args = append(args, "--token-file", tokenFile, "--set", "log.dirs="+dir)
			} else {
				args, login = append(args, "--log-dirs", dir), []string{"--command-config", filepath.Join(dir, "client.properties")}
			}
			p := start(t, args...)
			if code, _, errOut := execute(t, "x\n", append([]string{"produce", topic, "-b", p.Bootstrap}, login...)...); code != cli.ExitOK {
				t.Fatalf("produce: exit %d, %s", code, errOut)
			}
			token := ownToken
			if args[0] == "dev" {
				var page string
				page, token, _ = strings.Cut(p.Console, "/?token=")
				wantOnlyOpenPaths(t, page, topic)
			}
			wantOnlyOpenPaths(t, p.HTTP, topic)
			wantMetricsNeed(t, p.HTTP, token)
			for _, path := range openPaths {
				if status, body := respondsWith(t, http.MethodGet, p.HTTP+path, ""); status != http.StatusOK {
					t.Errorf("GET %s: %d %s", path, status, body)
				}
			}
		})
	}
}

func wantMetricsNeed(t *testing.T, server, token string) {
	t.Helper()
	status, body := respondsWith(t, http.MethodGet, server+"/metrics", "wrong-"+token)
	if status != http.StatusUnauthorized || !strings.Contains(body, "--token-file") {
		t.Errorf("the metrics with a wrong token: %d %.200s", status, body)
	}
	status, body = respondsWith(t, http.MethodGet, server+"/metrics", token)
	if status != http.StatusOK || !strings.Contains(body, "oncelog_ready") {
		t.Errorf("the metrics with the token: %d %.200s", status, body)
	}
}
