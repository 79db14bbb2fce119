package e2e

// The tests of this file check that a command changes or reveals only what the user has named.

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"uuid"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/admin"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

// The export of one topic lacks the schemas of others, and a broker that starts from it decodes the same records.
func TestAnExportHasOnlyTheSchemasOfItsRecords(t *testing.T) {
	t.Parallel()
	w := startWithSchemas(t)
	w.register("layoffs-value", oneField("Layoff", "employee", "string"))
	w.register("Money", oneField("Money", "cents", "long"))
	w.register("payments-value", oneField("Payment", "amount", "Money"), "Money")
	w.register("Refund", oneField("Refund", "reason", "string"))
	var refund struct{ GUID uuid.UUID }
	w.ask(http.MethodGet, w.p.SchemaRegistry+"/subjects/Refund/versions/1", "", &refund)
	w.run(`{"employee": "x"}`, "produce layoffs --schema latest")
	w.run(`{"amount": {"cents": 1}}`, "produce payments --schema latest")
	w.run(fmt.Sprintf(`{"value_base64":%q,"headers_base64":[{"key":%q,"value":%q}]}`,
		inBase64("\x08late"), inBase64("__value_schema_id"), inBase64("\x01"+string(refund.GUID[:]))), "produce payments --input json")

	saved, _ := w.run("", "save --topic payments")
	copied := changer{t, w.p}.copy("payments", 0, 1).Fixture
	for name, text := range map[string]string{"save": saved, "the console": copied} {
		if strings.Contains(strings.ToLower(text), "layoff") {
			t.Errorf("%s has exported the schema of another topic:\n%s", name, text)
		}
		file := filepath.Join(t.TempDir(), "payments.jsonl")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		loaded := withSchemas{t, start(t, "dev", "--port", "0", "--headless", "--schema-registry=localhost:0", "--fixture", file)}
		if got, errOut := loaded.run("", "consume payments -e -f %v"); got != `{"amount":{"cents":1}}{"reason":"late"}` {
			t.Errorf("the records of %s are read as %s, %s", name, got, errOut)
		}
	}
}

// A variable that is not set must not turn a choice into everything.
func TestSaveRefusesAnEmptyName(t *testing.T) {
	t.Parallel()
	c := withOldAndNew(t)
	for _, flag := range []string{"--topic", "--group"} {
		if out := c.says(cli.ExitUsage, flag+" must not be empty", "save", flag, ""); out != "" {
			t.Errorf("%s has saved:\n%s", flag, out)
		}
	}
}

func TestBenchConsumeOnlyReadsANamedTopic(t *testing.T) {
	t.Parallel()
	c := newChanger(t, "--topic", "live:1", "--topic", "empty:1")
	c.run("1\n2\n3\n", "produce", "live")
	bench := func(code int, want string, flags ...string) {
		t.Helper()
		c.says(code, want, append([]string{"bench", "consume", "--size", "32"}, flags...)...)
	}
	state := func() string { return c.run("", "topic", "list") + c.run("", "topic", "describe", "live", "empty") }
	before := state()
	bench(cli.ExitOK, "", "--topic", "live")
	bench(cli.ExitFailed, "topic empty has no records; to write some first, pass --records N", "--topic", "empty")
	bench(cli.ExitFailed, "topic lvie does not exist; to create and fill it, pass --records N", "--topic", "lvie")
	bench(cli.ExitFailed, "topic lvie does not exist", "--topic", "lvie", "--records", "0")
	if after := state(); after != before {
		t.Fatalf("the topics have changed from\n%s\nto\n%s", before, after)
	}
	bench(cli.ExitOK, "", "--topic", "filled", "--records", "5")
	c.stored("filled", 5)
}

func TestTrimNeedsAPartitionIfThereAreSeveral(t *testing.T) {
	t.Parallel()
	c := withOldAndNew(t)
	for _, before := range []string{"-1", "1"} {
		c.says(cli.ExitUsage, "-p is missing: topic orders has the partitions 0-1", "topic", "trim", "orders", "--before", before)
	}
	if left := c.run("", "consume", "orders", "-e"); strings.Count(left, "\n") != 4 {
		t.Errorf("these of four records are left:\n%s", left)
	}
	c.says(cli.ExitFailed, "topic order does not exist", "topic", "trim", "order", "--before", "-1")
	c.run("", "topic", "create", "single")
	c.run("1\n2\n", "produce", "single")
	mustMatch(t, c.run("", "topic", "trim", "single", "--before", "1"), `single +0 +1\n`)
}

func TestSeekNeedsATarget(t *testing.T) {
	t.Parallel()
	c := withOldAndNew(t)
	c.run("", "group", "seek", "billing", "orders", "--to", "end")
	c.says(cli.ExitUsage, "--to is missing; write --to start", "group", "seek", "billing", "orders")
	c.says(cli.ExitUsage, "--to is missing; write --to start", "group", "seek", "billing", "orders", "-p", "1")
	c.says(cli.ExitOK, "orders-0: 2 -> 0\norders-1: 2 -> 0\n", "group", "seek", "billing", "orders", "--to", "start")
}

func TestProduceRefusesAPartitionFromAnotherTopic(t *testing.T) {
	t.Parallel()
	c := newChanger(t, "--topic", "orders:3")
	stored := 0
	// produce returns the partition of the record, or the error.
	produce := func(fields string, flags ...string) string {
		t.Helper()
		args := append([]string{"produce", "orders", "--input", "json", "-b", c.Bootstrap}, flags...)
		code, out, errOut := execute(t, `{"value": "v", `+fields+"}\n", args...)
		if code == cli.ExitUsage {
			return errOut
		}
		if code != cli.ExitOK || errOut != "" {
			t.Errorf("%s %q: exit %d, %s", fields, flags, code, errOut)
			return errOut
		}
		stored++
		return strings.Fields(out)[1]
	}
	const deadLetter = `"topic": "orders.dlq", "key": "anna"`
	byKey := produce(deadLetter)
	for _, p := range []string{"0", "1", "2"} {
		partition := `, "partition": ` + p
		for _, fields := range []string{`"topic": "orders.dlq"`, `"topic": "orders", "key": "anna"`, `"key": "anna"`} {
			if got := produce(fields + partition); got != p {
				t.Errorf("%s from partition %s: %s", fields, p, got)
			}
		}
		refusal := `(?s)line 1: .* partition ` + p + ` of orders.dlq.* partition ` + byKey + ` of orders` +
			`.*-p -1.*--keep-partitions.*nothing is stored`
		if p == byKey {
			refusal = "^" + p + "$"
		}
		if got := produce(deadLetter + partition); !regexp.MustCompile(refusal).MatchString(got) {
			t.Errorf("a dead letter from partition %s: %s", p, got)
		}
		for flags, want := range map[string]string{"-p -1": byKey, "-p 0": "0", "-p 2": "2", "--keep-partitions": p} {
			if got := produce(deadLetter+partition, strings.Fields(flags)...); got != want {
				t.Errorf("%s, from partition %s: %s, want partition %s", flags, p, got, want)
			}
		}
	}
	if got := produce(deadLetter+`, "partition": 7`, "-p", "-1"); got != byKey {
		t.Errorf("from a partition that the topic lacks: %s", got)
	}
	if all := c.run("", "consume", "orders", "-e"); strings.Count(all, "\n") != stored {
		t.Errorf("want %d records:\n%s", stored, all)
	}
	c.says(cli.ExitUsage, "cannot be used together", "produce", "orders", "--input", "json", "--keep-partitions", "-p", "1")
	c.says(cli.ExitUsage, "--keep-partitions needs --input json", "produce", "orders", "--keep-partitions")
}

// The group's setting also decides where its other workers begin in a new topic or partition.
func TestConsumeKeepsTheSettingOfAnExistingShareGroup(t *testing.T) {
	t.Parallel()
	c := withOldAndNew(t)
	c.run("", "consume", "orders", "--share", "packers", "-o", "start", "-n", "1")
	c.says(cli.ExitFailed, "group packers exists, and has share.auto.offset.reset=earliest",
		"consume", "orders", "--share", "packers", "-o", "end", "-n", "1")
	mustMatch(t, c.run("", "save", "--group", "packers"), `"share.auto.offset.reset":"earliest"`)
	c.run("", "consume", "orders", "--share", "packers", "-o", "start", "-n", "1")
}

// The commands only look into TMPDIR for the cluster of the default address, so nothing is sent there.
func TestClusterCommandsLeaveAnUnnamedClusterAlone(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	p := start(t, "dev", "--port", "0", "--console-port", "0", "--faults")
	file := filepath.Join(t.TempDir(), "client.properties")
	if err := os.WriteFile(file, []byte("bootstrap.servers="+p.Bootstrap), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, cmd := range admin.ClusterFaultCommands(new(cli.App)) {
		line := strings.Fields("cluster " + strings.ReplaceAll(cmd.Use, "BROKER", "1"))
		for want, flags := range map[string][]string{"found no cluster at localhost:9092": nil, "--dir must not be empty": {"--dir", ""}} {
			if code, _, errOut := execute(t, "", append(line, flags...)...); code != cli.ExitUsage || !strings.Contains(errOut, want) {
				t.Errorf("%s %q: exit %d, %s", line, flags, code, errOut)
			}
		}
	}
	code, out, errOut := execute(t, "", "cluster", "processes", "--command-config", file)
	if code != cli.ExitOK || !strings.Contains(out, "running") {
		t.Errorf("with the address in a file: exit %d, %s%s", code, out, errOut)
	}
}

func TestTheBannerOfProcessesNamesItsCluster(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	t.Setenv(asProgram, "1")
	kept := []string{"--log-dirs", filepath.Join(t.TempDir(), "kept")}
	for want, flags := range map[string][]string{`-b localhost:\d+`: nil, `--dir \S*kept`: kept} {
		p := launchCommand(t, command(t, append(strings.Fields("dev --port 0 --headless --brokers 3 --processes"), flags...)...))
		title := string(<-p.said)
		hint := regexp.MustCompile(`try: oncelog (cluster kill 1 ` + want + `'?)\)`).FindStringSubmatch(title)
		if hint == nil {
			t.Fatalf("the banner lacks %s: %s%s", want, title, p.errs)
		}
		code, out, errOut := execute(t, "", strings.Fields(strings.ReplaceAll(hint[1], "'", ""))...)
		if code != cli.ExitOK || !strings.Contains(out, "ended") {
			t.Errorf("%s: exit %d, %s%s", hint[1], code, out, errOut)
		}
		p.end()
	}
}
