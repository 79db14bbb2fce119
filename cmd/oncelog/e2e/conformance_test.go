package e2e

import (
	"context"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/login"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/serve"
	"github.com/oncelog/oncelog/conformance"
	"github.com/oncelog/oncelog/log/vfs"
)

// inProcess runs an in-memory broker until the test ends, and returns its address. The maps in more add to or override
// its properties.
func inProcess(t *testing.T, more ...map[string]string) string {
	t.Helper()
	properties := map[string]string{"listeners": "PLAINTEXT://127.0.0.1:0", "log.dirs": "/in-process", "group.initial.rebalance.delay.ms": "0"}
	for _, settings := range more {
		maps.Copy(properties, settings)
	}
	b, err := broker.Open(t.Context(), broker.Config{
		FS:         vfs.NewMem(),
		Logger:     slog.New(slog.DiscardHandler),
		Properties: properties,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), serve.CloseTimeout)
		defer cancel()
		if err := b.Close(ctx); err != nil {
			t.Error(err)
		}
	})
	return b.Addr().String()
}

// TestConformance checks that an in-process broker passes every case of the suite, as Apache Kafka does, except those
// that need several brokers, a login or a crash. It runs a tenth of the random sequences.
func TestConformance(t *testing.T) {
	long(t)
	t.Parallel()
	soon := map[string]string{"group.share.min.record.lock.duration.ms": "1000", "log.cleaner.backoff.ms": "100"} // instead of 15 s
	soon["group.consumer.min.session.timeout.ms"] = "6000"                                                        // instead of 45 s
	config := conformance.Config{Brokers: []string{inProcess(t, soon)}, Parallel: 4, Strict: true, Destructive: true}
	config.Timeout = 5 * time.Minute // for txn/overflow on a loaded machine
	leftOut := regexp.MustCompile(`^(crash/|sequence/restart/|sequence/seed/\d*[1-9]$)`)
	for _, c := range conformance.Cases() {
		if !leftOut.MatchString(c.ID) {
			config.Filter = append(config.Filter, c.ID)
		}
	}
	report, err := conformance.Run(t.Context(), config)
	if err != nil {
		t.Fatal(err)
	}
	for _, result := range report.Results {
		if result.Verdict != conformance.Pass && !skippedFor(result, "brokers, has 1") && !skippedFor(result, "no login was given") {
			t.Errorf("%s", result.Text(config.Brokers))
		}
	}
	t.Log(report.Summary())
}

// skippedFor reports whether a case was skipped, and its reason contains the given text.
func skippedFor(result conformance.Result, reason string) bool {
	return result.Verdict == conformance.Skip && strings.Contains(result.Reason, reason)
}

// withLogin runs a broker that requires a login and checks permissions, and returns the suite's configuration for it.
// tools/kafka/guarded.sh starts Apache Kafka with the same settings.
func withLogin(t *testing.T) conformance.Config {
	t.Helper()
	settings := map[string]string{"sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256", "connections.max.reauth.ms": "3600000"}
	admin := plain.Auth{User: "admin", Pass: "admin"}
	return conformance.Config{Brokers: []string{inProcess(t, guarded(), settings)}, Login: admin.AsMechanism(), Parallel: 4}
}

// guarded returns the settings of a broker that requires a login and checks permissions.
func guarded() map[string]string {
	users := login.Setup{Users: []login.User{{Name: "admin", Password: "admin"}}}
	settings := users.Logins(users.Protocol())
	maps.Copy(settings, users.Permissions())
	settings["listeners"], settings["sasl.enabled.mechanisms"] = users.Protocol()+"://127.0.0.1:0", "PLAIN"
	return settings
}

// TestConformanceWithLogin checks that a broker that requires a login passes the conformance rules for logins, ACLs,
// quotas and the flow of transactions.
func TestConformanceWithLogin(t *testing.T) {
	t.Parallel()
	config := withLogin(t)
	config.Filter = []string{"login", "acl", "quota", "txn/flow"}
	report, err := conformance.Run(t.Context(), config)
	if err != nil {
		t.Fatal(err)
	}
	for _, result := range report.Results {
		if result.Verdict != conformance.Pass {
			t.Errorf("%s", result.Text(config.Brokers))
		}
	}
}

// If the broker requires a login and none is given, oncelog conformance run fails and suggests --command-config. With
// such a file, it passes.
func TestConformanceWithoutLogin(t *testing.T) {
	t.Parallel()
	addr := inProcess(t, guarded())
	if code, _, errOut := execute(t, "", "conformance", "run", "-b", addr, "login"); code != cli.ExitUnreachable ||
		!strings.Contains(errOut, "--command-config") || strings.Contains(errOut, "is a broker running") {
		t.Errorf("exit %d: %s", code, errOut)
	}
	file := filepath.Join(t.TempDir(), "client.properties")
	if err := os.WriteFile(file, []byte("bootstrap.servers="+addr+"\nsecurity.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.username=admin\nsasl.password=admin\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	code, out, errOut := execute(t, "", "conformance", "run", "login/mechanism", "login/password", "txn/empty", "--command-config", file)
	if code != cli.ExitOK || !strings.Contains(out, "offers [PLAIN]") || !strings.Contains(out, "3 passed") {
		t.Errorf("exit %d: %s%s", code, out, errOut)
	}
}

// TestConformanceExitCodes checks the exit code and the output of oncelog conformance run with flags such as --expect,
// --strict-skip, --dry-run and --shard.
func TestConformanceExitCodes(t *testing.T) {
	t.Parallel()
	addr := inProcess(t)
	expect := filepath.Join(t.TempDir(), "expect")
	if err := os.WriteFile(expect, []byte("idempotence/wrap/1 # as a test\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		name string
		args []string
		exit int
		says string
	}{
		{"all pass", []string{"--filter", "idempotence/wrap"}, cli.ExitOK, "2 passed · 0 failed"},
		{"each twice", []string{"idempotence/wrap", "--repeat", "2", "--seed", "7"}, cli.ExitOK, "2 passed · 0 failed"},
		{"a pass that was not expected", []string{"idempotence/wrap", "--expect", expect}, cli.ExitFailed, "was expected to fail: as a test"},
		{"a case is skipped", []string{"protocol/close/1", "idempotence/wrap"}, cli.ExitOK, "1 skipped"},
		{"all cases are skipped", []string{"protocol/close/1"}, cli.ExitIncomplete, "nothing was checked"},
		{"a case is skipped and must not be", []string{"protocol/close/1", "idempotence/wrap", "--strict-skip"}, cli.ExitIncomplete, "1 skipped"},
		{"a plan changes nothing", []string{"protocol/close", "txn/empty", "--dry-run"}, cli.ExitOK, "2 would run · 2 skipped"},
		{"a restart fails", []string{"crash/id", "--restart", "echo gone&& exit 7"}, cli.ExitIncomplete, `status 7, and printed "gone"`},
		{"beside XPASS", []string{"crash/id", "idempotence/wrap", "--expect", expect, "--restart", "exit 7"}, cli.ExitFailed, "1 not run"},
		{"an empty restart", []string{"--restart", ""}, cli.ExitUsage, ""},
		{"a plan restarts nothing", []string{"crash/id", "--restart", "exit 7", "--dry-run"}, cli.ExitOK, "1 would run"},
		{"a part", []string{"idempotence/wrap", "--shard", "2/2"}, cli.ExitOK, "1 passed"},
		{"a plan as JSON", []string{"txn/empty/1", "--dry-run", "-o", "json"}, cli.ExitOK, `"verdict": "PLAN"`},
	} {
		t.Run(tt.name, func(t *testing.T) {
			code, out, errOut := execute(t, "", append([]string{"conformance", "run", "-b", addr}, tt.args...)...)
			if code != tt.exit || !strings.Contains(out, tt.says) {
				t.Errorf("exit %d, want %d and %q:\n%s%s", code, tt.exit, tt.says, out, errOut)
			}
		})
	}
}

// TestConformanceReports checks the report files that oncelog conformance run writes, and the output of the subcommands
// report, diff, explain, matrix and record. diff must fail if a rule no longer passes.
func TestConformanceReports(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := func(name string) string { return filepath.Join(dir, name) }
	ok := func(want string, args ...string) {
		t.Helper()
		code, out, errOut := execute(t, "", append([]string{"conformance"}, args...)...)
		if code != cli.ExitOK || !strings.Contains(out, want) {
			t.Errorf("%v: exit %d, want %q:\n%s%s", args, code, want, out, errOut)
		}
	}
	ok("2 passed", "run", "-b", inProcess(t), "txn/empty", "--json", file("r.json"), "--junit", file("r.xml"), "--html", file("r.html"), "--md", file("r.md"))
	for name, want := range map[string]string{"r.json": `"schema": 1`, "r.xml": "<testsuites", "r.html": "<!doctype html>", "r.md": "# Conformance of"} {
		raw, err := os.ReadFile(file(name))
		if err != nil || !strings.Contains(string(raw), want) {
			t.Errorf("%s lacks %q: %v", name, want, err)
		}
	}
	ok("<testsuites", "report", file("r.json"), "--as", "junit")
	ok("2 passed", "report", file("r.json"))
	ok("CASE", "diff", file("r.json"), file("r.json"))
	ok("[]", "diff", file("r.json"), file("r.json"), "-o", "json")
	ok("transaction.version=2", "explain", "txn/empty/1")
	ok("< Error=OUT_OF_ORDER_SEQUENCE_NUMBER", "explain", "idempotence/window/3")
	ok("| txn/empty/1 |", "matrix", "one="+file("r.json"), "two="+file("r.json"))
	ok("", "record", "mine", "-b", inProcess(t), "--filter", "txn/empty", "--to", dir, "--rounds", "1")
	ok("", "record", "mine", "-b", inProcess(t), "--filter", "idempotence/wrap", "--to", dir, "--rounds", "2")
	if raw, err := os.ReadFile(file("mine.json")); err != nil || strings.Count(string(raw), `"verdict": "PASS"`) != 4 {
		t.Errorf("two parts of a recording are (%v)\n%s", err, raw)
	}
	ok(`"level":"MUST"`, "explain", "txn/empty/1", "-o", "json")
	raw, err := os.ReadFile(file("r.json"))
	if err != nil {
		t.Fatal(err)
	}
	worse := strings.Replace(string(raw), `"verdict": "PASS"`, `"verdict": "FAIL"`, 1)
	if err := os.WriteFile(file("worse.json"), []byte(worse), 0o600); err != nil {
		t.Fatal(err)
	}
	code, out, errOut := execute(t, "", "conformance", "diff", "--markdown", file("r.json"), file("worse.json"))
	if code != cli.ExitFailed || !strings.Contains(out, "| PASS | FAIL |") || !strings.Contains(errOut, "txn/empty/1") {
		t.Errorf("a rule that is no longer kept: exit %d\n%s%s", code, out, errOut)
	}
}
