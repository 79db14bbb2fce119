//go:build unix

package e2e

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

// bannerOf runs a server until it has printed last, and returns its standard output.
func bannerOf(t *testing.T, last string, args ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), hangs)
	defer cancel()
	out := &interrupter{}
	out.cancel = func() {
		if strings.Contains(out.String(), last) {
			cancel()
		}
	}
	var errOut lines
	if run(ctx, args, strings.NewReader(""), out, &errOut); !strings.Contains(out.String(), last) {
		t.Fatalf("%s did not start: %s", args, errOut.String())
	}
	return out.String()
}

// imageWith returns the command line of the image's broker with these settings.
func imageWith(t *testing.T, settings ...string) []string {
	settings = append([]string{"log.dirs=" + t.TempDir(), "listeners=PLAINTEXT://localhost:0"}, settings...)
	return append([]string{"serve", "--container", "--http", "localhost:0"}, asSettings(settings...)...)
}

var loginSettings = []string{
	"listeners=SASL_PLAINTEXT://localhost:0", "sasl.enabled.mechanisms=PLAIN",
	`listener.name.sasl_plaintext.plain.sasl.jaas.config=` + plainLogin + ` username="alice" password="secret" user_alice="secret";`,
}

func TestNoLogGetsATokenThatReplacesALogin(t *testing.T) {
	t.Parallel()
	dev := start(t, "dev", "--port", "0", "--headless", "--user", "alice:secret")
	login := []string{"--command-config", dev.LogDirs + "/client.properties"}
	for _, args := range [][]string{
		imageWith(t, loginSettings...),
		imageWith(t, withAuthorizer, "allow.everyone.if.no.acl.found=true"),
		{"dev", "--port", "0", "--user", "alice:secret"},
		append([]string{"console", "--listen", "localhost:0"}, login...),
		append([]string{"proxy", "--upstream", dev.Bootstrap, "--listen", "localhost:0", "--control", "localhost:0"}, login...),
	} {
		if out := bannerOf(t, "Ctrl-C", args...); strings.Contains(out, "token=") || !strings.Contains(out, "only on a terminal") {
			t.Errorf("%s printed\n%s", args, out)
		}
	}
	if out := bannerOf(t, "RUNNING", append(imageWith(t, loginSettings...), "-o", "json")...); strings.Contains(out, "token=") {
		t.Errorf("the image printed\n%s", out)
	}
	if out := bannerOf(t, "Ctrl-C", "dev", "--port", "0", "--user", "al:sesame77"); strings.Contains(out, "sesame77") {
		t.Errorf("a log has the password:\n%s", out)
	}
	if out := bannerOf(t, "Ctrl-C", "dev", "--port", "0", "--tls"); !strings.Contains(out, "?token=") {
		t.Errorf("a broker without logins printed\n%s", out)
	}
}

func TestTheImageAllowsNoResetByDefaultIfItRestrictsClients(t *testing.T) {
	t.Parallel()
	certificates := []string{"listeners=SSL://localhost:0", "ssl.client.auth=required"}
	for _, args := range [][]string{
		imageWith(t, loginSettings...),
		imageWith(t, withAuthorizer, "allow.everyone.if.no.acl.found=true"),
		append(imageWith(t, certificates...), newTestAuthority(t).settings()...),
	} {
		wantExit(t, cli.ExitFailed, "oncelog.reset.enable=true", "reset", "-b", start(t, args...).Bootstrap)
	}
	allowed := start(t, imageWith(t, slices.Concat(loginSettings, []string{"oncelog.reset.enable=true"})...)...)
	wantExit(t, cli.ExitOK, "", "reset", "-b", allowed.Bootstrap)
}
