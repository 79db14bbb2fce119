package e2e

import (
	"encoding/json"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/internal/freeport"
)

func TestProxyThatStartsBeforeItsBroker(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		broker     []string
		restricted bool
	}{
		"plain":         {},
		"a login":       {[]string{"--user", "alice:secret"}, true},
		"an authorizer": {[]string{"--set", withAuthorizer}, true},
	} {
		t.Run(name, func(t *testing.T) {
			upstream, err := freeport.Address()
			if err != nil {
				t.Fatal(err)
			}
			said, _ := serveHere(t, "proxy", "--upstream", upstream, "--listen", "127.0.0.1:0", "--control", "127.0.0.1:0",
				"--fault", "drop api=Produce topic=flag")
			var proxy struct{ Bootstrap, Control string }
			if err := json.Unmarshal(said, &proxy); err != nil {
				t.Fatal(err)
			}
			api := "http://" + proxy.Control + "/api/"
			added, err := http.Post(api+"faults", "application/json", strings.NewReader(`{"rule": "drop api=Produce topic=early"}`))
			if err != nil || added.Body.Close() != nil || added.StatusCode >= 300 {
				t.Fatalf("a rule before the broker has started: %v, %v", added, err)
			}
			monitor, err := (&http.Client{Timeout: time.Minute}).Get(api + "monitor")
			if err != nil || monitor.StatusCode != http.StatusOK {
				t.Fatalf("the monitor before the broker has started: %v, %v", monitor, err)
			}
			defer monitor.Body.Close()

			_, port, _ := net.SplitHostPort(upstream)
			serveHere(t, append([]string{"dev", "--headless", "--port", port}, test.broker...)...)
			client, err := kgo.NewClient(kgo.SeedBrokers(proxy.Bootstrap))
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			if err := client.Ping(t.Context()); (err != nil) != (name == "a login") {
				t.Fatalf("a client without a login: %v", err)
			}
			code, rules, errOut := execute(t, "", "fault", "list", "-b", proxy.Control)
			if code != cli.ExitOK || !strings.Contains(rules, "topic=flag") || strings.Contains(rules, "topic=early") == test.restricted {
				t.Errorf("fault list: exit %d, %s%s", code, rules, errOut)
			}
			if n, err := io.ReadFull(monitor.Body, make([]byte, 1)); (n == 0) != test.restricted || os.IsTimeout(err) {
				t.Errorf("the monitor without a token has read %d bytes about the client: %v", n, err)
			}
			want := map[bool]int{true: http.StatusUnauthorized, false: http.StatusOK}[test.restricted]
			if got := answeredWithoutToken(t, http.MethodGet, api+"faults"); got != want {
				t.Errorf("the control port responds with %d, want %d", got, want)
			}
		})
	}
}
