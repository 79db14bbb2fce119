package e2e

import (
	"encoding/json"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

// oncelog console and the control port of a proxy need a token if they have credentials, or if the broker restricts its clients.
func TestServersBeforeABrokerNeedAToken(t *testing.T) {
	t.Parallel()
	authority, dir := newTestAuthority(t), t.TempDir()
	file := func(name string, content []byte) string {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
			t.Fatal(err)
		}
		return filepath.Join(dir, name)
	}
	trust := []string{"--tls-ca", file("ca", []byte(authority.pem))}
	chain, key := file("chain", authority.chains["alice"]), file("key", authority.keys["alice"])
	certificate := append([]string{"--tls-cert", chain, "--tls-key", key}, trust...)
	password := []string{"--sasl-mechanism", "PLAIN", "--sasl-user", "alice", "--sasl-password-file", file("password", []byte("secret"))}
	secure := append(authority.settings(), asSettings("listeners=SSL://127.0.0.1:0", "ssl.client.auth=requested")...)
	for name, test := range map[string]struct {
		broker, client []string
		token          bool
		onlyProxy      bool // the console does not start
	}{
		"plain":                      {broker: []string{"--port", "0"}},
		"TLS":                        {broker: secure, client: trust},
		"a certificate":              {broker: secure, client: certificate, token: true},
		"a password":                 {broker: []string{"--port", "0", "--user", "alice:secret"}, client: password, token: true},
		"only its clients log in":    {broker: []string{"--port", "0", "--user", "alice:secret"}, token: true, onlyProxy: true},
		"an authorizer that refuses": {broker: []string{"--port", "0", "--set", withAuthorizer}, token: true},
		"an authorizer that allows": {
			broker: append(asSettings(withAuthorizer, "super.users=User:ANONYMOUS"), "--port", "0"), token: true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			said, _ := serveHere(t, append([]string{"dev", "--headless"}, test.broker...)...)
			broker := strings.Replace(bannerIn(t, said).Bootstrap, "localhost", "127.0.0.1", 1)
			want := map[bool]int{true: http.StatusUnauthorized, false: http.StatusOK}[test.token]
			line := []string{"proxy", "--upstream", broker, "--listen", "localhost:0", "--control", "127.0.0.1:0"}
			said, _ = serveHere(t, append(line, test.client...)...)
			var proxy struct{ Control, Token string }
			if err := json.Unmarshal(said, &proxy); err != nil || (proxy.Token != "") != test.token {
				t.Errorf("the proxy prints %s, %v", said, err)
			}
			if got := answeredWithoutToken(t, http.MethodGet, "http://"+proxy.Control+"/api/faults"); got != want {
				t.Errorf("the control port answers %d, want %d", got, want)
			}
			for _, control := range []string{proxy.Control, strings.Replace(proxy.Control, "127.0.0.1", "localhost", 1)} {
				if code, _, errOut := execute(t, "", "fault", "list", "-b", control); code != cli.ExitOK {
					t.Errorf("fault list -b %s: exit %d, %s", control, code, errOut)
				}
			}
			if test.onlyProxy {
				return
			}
			said, _ = serveHere(t, append([]string{"console", "-b", broker, "--listen", "localhost:0"}, test.client...)...)
			page, token, _ := strings.Cut(bannerIn(t, said).Console, "/?token=")
			if got := answeredWithoutToken(t, http.MethodGet, page+"/api/state"); got != want {
				t.Errorf("the console answers %d, want %d", got, want)
			}
			if found := cli.TokenAt(strings.TrimPrefix(page, "http://")); found != token {
				t.Errorf("commands find the token %q, want %q", found, token)
			}
		})
	}
}

// The state and the events contain no token, because Save writes them to a file.
func TestStateAndEventsContainNoToken(t *testing.T) {
	long(t)
	t.Parallel()
	p := start(t, "dev", "--port", "0", "--console-port", "0", "--brokers", "3", "--processes", "--set", withAuthorizer,
		"--set", "super.users=User:ANONYMOUS")
	page, token, _ := strings.Cut(p.Console, "/?token=")
	if token == "" {
		t.Fatalf("the brokers have an authorizer, and the page %s has no token", page)
	}
	for _, address := range []string{page, p.HTTP} {
		for _, path := range []string{"/api/state", "/api/events?follow=false"} {
			response, err := cli.Page{Address: address, Token: token}.Do(t.Context(), http.MethodGet, path, nil)
			if err != nil {
				t.Fatal(err)
			}
			body, err := io.ReadAll(response.Body)
			response.Body.Close()
			if err != nil || response.StatusCode != http.StatusOK || strings.Contains(string(body), token) {
				t.Errorf("%s%s: %s, %v: %s", address, path, response.Status, err, body)
			}
		}
	}
}
