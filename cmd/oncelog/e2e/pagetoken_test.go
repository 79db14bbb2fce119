package e2e

import (
	"net/http"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

// answeredWithoutToken sends a request without a token and returns the status code of the response.
func answeredWithoutToken(t *testing.T, method, url string) int {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), method, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	return response.StatusCode
}

// If clients must log in, the broker's console page requires its token, even on loopback. Commands of the same system
// user find the token; other users, who cannot read its temporary directory, do not.
func TestPageAsksForItsTokenWhereClientsLogIn(t *testing.T) {
	for name, flags := range map[string][]string{"one process": {"--faults"}, "processes": {"--brokers", "3", "--processes"}} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			p := start(t, append([]string{"dev", "--port", "0", "--console-port", "0", "--log-dirs", dir, "--user", "alice:secret"}, flags...)...)
			page, token, _ := strings.Cut(p.Console, "/?token=")
			if len(token) < 16 {
				t.Fatalf("the page is at %s, want an address with a token", p.Console)
			}
			for path, want := range map[string]int{"/": 401, "/api/state": 401, "/api/records": 401, "/api/faults": 401, "/api/events": 401} {
				if got := answeredWithoutToken(t, http.MethodGet, page+path); got != want {
					t.Errorf("GET %s without the token: %d, want %d", path, got, want)
				}
			}
			if got := answeredWithoutToken(t, http.MethodPost, page+"/api/reset"); got != http.StatusUnauthorized {
				t.Errorf("reset without the token: %d", got)
			}
			address := strings.TrimPrefix(page, "http://")
			if code, _, errOut := execute(t, "", "reset", "-b", address); code != cli.ExitOK {
				t.Errorf("reset: exit %d, %s", code, errOut)
			}
			if code, _, errOut := execute(t, "", "why", "--console", address, "-b", p.Bootstrap, "--command-config", dir+"/client.properties"); code != cli.ExitOK {
				t.Errorf("why: exit %d, %s", code, errOut)
			}
			if p.Control != "" {
				if code, _, errOut := execute(t, "", "fault", "list", "-b", p.Control); code != cli.ExitOK {
					t.Errorf("fault list: exit %d, %s", code, errOut)
				}
			}
			t.Setenv("TMPDIR", t.TempDir())
			if code, _, errOut := execute(t, "", "reset", "-b", address); code != cli.ExitFailed || !strings.Contains(errOut, "--token-file") {
				t.Errorf("reset by another user: exit %d, %s", code, errOut)
			}
			if code, _, errOut := execute(t, "", "why", "--console", address, "-b", p.Bootstrap, "--command-config", dir+"/client.properties"); code != cli.ExitUnreachable || !strings.Contains(errOut, "--token-file") {
				t.Errorf("why by another user: exit %d, %s", code, errOut)
			}
		})
	}
}
