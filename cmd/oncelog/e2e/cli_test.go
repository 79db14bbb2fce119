package e2e

import (
	"bytes"
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/admin"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/serve"
)

func TestCommandLineMistakes(t *testing.T) {
	t.Parallel()
	for name, args := range map[string][]string{
		"unknown command":          {"prodcue"},
		"unknown command of topic": {"topic", "discribe", "orders"},
		"unknown flag":             {"dev", "--prot", "1"},
		"abort without a txn":      {"produce", "orders", "--abort"},
		"acks of another kind":     {"produce", "orders", "--acks", "2"},
		"two ways to end":          {"produce", "orders", "--txn", "a", "--abort", "--hang"},
		"partition without number": {"txn", "producers", "orders"},
		"serve without a folder":   {"serve"},
		"topic without partitions": {"dev", "--topic", "orders:0"},
		"offset without meaning":   {"consume", "orders", "-o", "yesterday"},
		"output of another kind":   {"topic", "list", "-o", "xml"},
		"feature without level":    {"dev", "--headless", "--port", "0", "--feature", "transaction.version"},
		"feature level unknown":    {"dev", "--headless", "--port", "0", "--feature", "transaction.version=9"},
		"unreadable configuration": {"serve", "-c", "/does/not/exist"},
		"wrong setting":            {"dev", "--headless", "--port", "0", "--set", "num.partitions=none"},
		"unknown conformance case": {"conformance", "run", "no/such/case"},
		"shard beyond the last":    {"conformance", "run", "--shard", "3/2"},
		"expectations not there":   {"conformance", "run", "--expect", "/does/not/exist"},
		"form of another kind":     {"conformance", "report", "--as", "pdf", "/does/not/exist"},
		"report not there":         {"conformance", "report", "/does/not/exist"},
		"diff of one":              {"conformance", "diff", "/does/not/exist"},
		"explain nothing":          {"conformance", "explain"},
		"matrix of nothing":        {"conformance", "matrix"},
		"matrix without names":     {"conformance", "matrix", "/does/not/exist"},
		"recording without name":   {"conformance", "record"},
		"proxy before nobody":      {"proxy"},
		"fault that is none":       {"proxy", "--upstream", "127.0.0.1:1", "--fault", "lose"},
		"fault within a broker":    {"proxy", "--upstream", "127.0.0.1:1", "--fault", "hold-markers"},
		"faults not there":         {"proxy", "--upstream", "127.0.0.1:1", "--faults", "/does/not/exist"},
		"target far away":          {"conformance", "run", "-b", "192.0.2.7:9092"},
	} {
		t.Run(name, func(t *testing.T) {
			code, out, errOut := execute(t, "", args...)
			if code != cli.ExitUsage || out != "" || !strings.HasPrefix(errOut, "oncelog: ") {
				t.Errorf("exit %d, output %q, errors %q; want exit %d and one message on standard error", code, out, errOut, cli.ExitUsage)
			}
		})
	}
}

func TestMistakesAreAnsweredWithWhatWasMeant(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"topic descibe orders":            `unknown command "descibe" for "oncelog topic"; did you mean describe?`,
		"topic lsit":                      `unknown command "lsit" for "oncelog topic"; did you mean list?`,
		"get":                             `unknown command "get" for "oncelog"; see oncelog --help`,
		"topic create":                    "oncelog topic create needs at least one TOPIC: see oncelog topic create --help",
		"group describe":                  "oncelog group describe needs at least one GROUP: see oncelog group describe --help",
		"topic create x --partition 3":    "unknown flag: --partition; did you mean --partitions?",
		"topic delete t --yes":            "unknown flag: --yes: see oncelog topic delete --help",
		"consume x --from-beginning":      "unknown flag: --from-beginning; consume starts at the beginning already",
		"consume -t x":                    "unknown shorthand flag: 't' in -t; name the topic without a flag",
		"consume x --max-messages 1":      "unknown flag: --max-messages; use --count",
		"topics list --max-messages 1":    "unknown flag: --max-messages: see oncelog topic list --help",
		"groups delete g --topic x":       "unknown flag: --topic: see oncelog group delete --help",
		"topic consume x -n 1":            `unknown command "consume" for "oncelog topic"; did you mean oncelog consume?`,
		"group reset":                     `unknown command "reset" for "oncelog group"; its commands are delete, describe, list, members, seek`,
		"lag billing":                     `unknown command "lag" for "oncelog"; did you mean oncelog group lag?`,
		"start":                           `unknown command "start" for "oncelog"; did you mean dev?`,
		"produce x --something-different": "unknown flag: --something-different: see oncelog produce --help",
		"produce":                         "oncelog produce needs TOPIC: see oncelog produce --help",
		"version now":                     "oncelog version takes no arguments: see oncelog version --help",
	} {
		if code, _, errOut := execute(t, "", strings.Fields(line)...); code != cli.ExitUsage || errOut != "oncelog: "+want+"\n" {
			t.Errorf("%s: exit %d, %q; want %d, %q", line, code, errOut, cli.ExitUsage, want)
		}
	}
	if code, out, _ := execute(t, "", "--version"); code != cli.ExitOK || !strings.HasPrefix(out, "oncelog version "+cli.Version) {
		t.Errorf("--version: exit %d, %q", code, out)
	}
}

func TestUnreachableBrokerIsNamed(t *testing.T) {
	t.Parallel()
	code, _, errOut := execute(t, "", "topic", "list", "-b", "127.0.0.1:1", "--timeout", "1s")
	if code != cli.ExitUnreachable || !strings.Contains(errOut, "127.0.0.1:1") {
		t.Errorf("exit %d, errors %q; want %d and the address", code, errOut, cli.ExitUnreachable)
	}
}

// TestDataCommands checks the output of the produce, consume, txn, log dump, group and topic commands against a broker
// in a separate process, with committed, aborted and open transactions.
func TestDataCommands(t *testing.T) {
	t.Parallel()
	p := start(t, "dev", "--port", "0", "--console-port", "0", "--topic", "orders:2")
	ok := func(stdin string, args ...string) string {
		t.Helper()
		code, out, errOut := execute(t, stdin, append(args, "-b", p.Bootstrap)...)
		if code != cli.ExitOK {
			t.Fatalf("%v: exit %d\n%s%s", args, code, out, errOut)
		}
		return out
	}
	same := func(what, got, want string) {
		t.Helper()
		if got != want {
			t.Errorf("%s:\n%s\nwant:\n%s", what, got, want)
		}
	}

	same("produce", ok("a\nb\n", "produce", "orders", "-k", "k", "-H", "h=v", "-p", "1"), "orders 1 0\norders 1 1\n")
	ok("c\nd\n", "produce", "orders", "-p", "1", "--txn", "t-1", "--abort")
	ok("e\n", "produce", "orders", "-p", "1", "--txn", "t-1")
	awaitMarkers(t, p, "t-1")
	const format = `%p %o %k %v %h\n`
	same("committed", ok("", "consume", "orders", "-e", "-f", format), "1 0 k a h=v\n1 1 k b h=v\n1 5  e \n")
	all := ok("", "consume", "orders", "-e", "-f", format, "--read-uncommitted", "--show-control")
	for _, want := range []string{"1 2  c \n1 3  d \n", "ABORT", "COMMIT"} {
		if !strings.Contains(all, want) {
			t.Errorf("uncommitted output lacks %q:\n%s", want, all)
		}
	}

	ok("f\n", "produce", "orders", "-p", "1", "--txn", "t-2", "--hang")
	if out := ok("", "txn", "describe", "t-2"); !strings.Contains(out, "Ongoing") || !strings.Contains(out, "orders-1") {
		t.Errorf("txn describe of an open transaction:\n%s", out)
	}
	if out := ok("", "txn", "list"); !strings.Contains(out, "t-1") || !strings.Contains(out, "t-2") {
		t.Errorf("txn list:\n%s", out)
	}
	if out := ok("", "txn", "producers", "orders:1", "-o", "json"); strings.Count(out, `"producer_id"`) < 2 {
		t.Errorf("txn producers:\n%s", out)
	}
	if out := ok("", "topic", "describe", "orders", "-o", "json"); !strings.Contains(out, `"last_stable_offset":7,"high_watermark":8`) {
		t.Errorf("the open transaction does not hold the last stable offset at 7:\n%s", out)
	}
	if out := ok("", "log", "dump", "orders:1", "--deep"); !strings.Contains(out, "ABORT") || !strings.Contains(out, "k = a") {
		t.Errorf("log dump:\n%s", out)
	}
	if out := ok("", "log", "dump", "__transaction_state:"+txnPartition(t, ok, "t-1"), "--deep"); !strings.Contains(out, "t-1") {
		t.Errorf("log dump of __transaction_state does not show t-1:\n%s", out)
	}

	ok("", "consume", "orders", "-g", "readers", "-n", "3")
	if out := ok("", "group", "describe", "readers"); !strings.Contains(out, "orders") {
		t.Errorf("group describe:\n%s", out)
	}
	ok("", "group", "seek", "readers", "orders", "--to", "start")
	same("seek past the end", ok("", "group", "seek", "readers", "orders", "--to", "3", "-o", "json"),
		`[{"group":"readers","topic":"orders","partition":0,"committed_offset":0},{"group":"readers","topic":"orders","partition":1,"committed_offset":3}]`+"\n")
	ok("", "group", "delete", "readers")
	ok("", "topic", "config", "orders", "--set", "retention.ms=1000")
	ok("", "topic", "add-partitions", "orders", "--to", "3")
	ok("", "topic", "trim", "orders", "-p", "1", "--before", "2")
	same("after trim", ok("", "consume", "orders", "-e", "-f", format), "1 5  e \n")
	same("delete", ok("", "topic", "delete", "orders"), "DELETED\norders\n")
	healthy(t, p.HTTP)
}

// awaitMarkers blocks until a transaction is complete, so that read_committed consumers get its records. The EndTxn
// response is sent before the markers are written.
func awaitMarkers(t *testing.T, p *process, id string) {
	t.Helper()
	var found []admin.TxnDetail
	untilLed(t, p, &found, func() bool { return strings.HasPrefix(found[0].State, "Complete") }, "txn", "describe", id)
}

// txnPartition returns, as text, the number of the __transaction_state partition that holds the records of a
// transactional id. ok runs an oncelog command with the given stdin and arguments, and returns its output.
func txnPartition(t *testing.T, ok func(string, ...string) string, id string) string {
	t.Helper()
	var partitions []admin.PartitionRow
	if err := json.Unmarshal([]byte(ok("", "topic", "describe", "__transaction_state", "-o", "json")), &partitions); err != nil {
		t.Fatal(err)
	}
	for _, p := range partitions {
		number := cli.Cells(p.Partition)[0]
		if p.End > 0 && strings.Contains(ok("", "log", "dump", "__transaction_state:"+number, "--deep"), id) {
			return number
		}
	}
	t.Fatalf("no partition of __transaction_state holds %s", id)
	return ""
}

// healthy checks that /healthz, /readyz and /metrics at url return 200.
func healthy(t *testing.T, url string) {
	t.Helper()
	for _, path := range []string{"/healthz", "/readyz", "/metrics"} {
		answer, err := http.Get(url + path)
		if err != nil {
			t.Fatal(err)
		}
		if err := answer.Body.Close(); err != nil || answer.StatusCode != http.StatusOK {
			t.Errorf("%s: status %d, %v", path, answer.StatusCode, err)
		}
	}
}

func TestDevRemovesItsFolder(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	killed := start(t, "dev", "--headless", "--port", "0")
	killed.kill()
	if _, err := os.Stat(killed.LogDirs); err != nil {
		t.Fatalf("a killed broker has removed its folder: %v", err)
	}
	next := start(t, "dev", "--headless", "--port", "0")
	if _, err := os.Stat(killed.LogDirs); !os.IsNotExist(err) {
		t.Errorf("the folder of a killed broker is still there after the next start: %v", err)
	}
	beside := start(t, "dev", "--headless", "--port", "0")
	if _, err := os.Stat(next.LogDirs); err != nil {
		t.Errorf("a start removed the folder of a running broker: %v", err)
	}
	for _, p := range []*process{next, beside} {
		stopCleanly(t, p)
		if _, err := os.Stat(p.LogDirs); !os.IsNotExist(err) {
			t.Errorf("a broker that ended left its folder: %v", err)
		}
	}
}

// A broker of oncelog dev --faults that was killed restarts with its data, even if another oncelog dev has started
// meanwhile and removed the directories of earlier runs.
func TestDevLeavesTheFolderOfAKilledBroker(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	p := start(t, "dev", "--faults", "--port", "0", "--console-port", "0")
	ok := func(stdin string, args ...string) string {
		t.Helper()
		code, out, errOut := execute(t, stdin, args...)
		if code != cli.ExitOK {
			t.Fatalf("%v: exit %d, %s", args, code, errOut)
		}
		return out
	}
	ok("a\n", "produce", "orders", "-b", p.Bootstrap)
	ok("", "fault", "add", "kill", "node=1", "-b", p.Control)
	start(t, "dev", "--headless", "--port", "0")
	ok("", "fault", "clear", "-b", p.Control)
	var topics []map[string]any
	untilLed(t, p, &topics, func() bool { return true }, "topic", "list")
	if len(topics) == 0 {
		t.Fatal("the broker has come back without its data")
	}
	var partitions []admin.PartitionRow
	untilLed(t, p, &partitions, func() bool { return partitions[0].Leader > 0 }, "topic", "describe", "orders")
	if partitions[0].End != 1 {
		t.Errorf("%+v; want the record from before", partitions)
	}
}

// stopCleanly sends SIGTERM and checks that the process exits with code 0 within three times serve.CloseTimeout.
func stopCleanly(t *testing.T, p *process) {
	t.Helper()
	if err := p.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	select {
	case <-p.done:
	case <-time.After(3 * serve.CloseTimeout): // a parent waits for its children
		t.Fatalf("still running %v after SIGTERM; the broker said:\n%s", 3*serve.CloseTimeout, p.errs)
	}
	if code := p.cmd.ProcessState.ExitCode(); code != cli.ExitOK {
		t.Errorf("exit code %d after SIGTERM, want 0; the broker said:\n%s", code, p.errs)
	}
}

// oncelog dev exits with code 0 after two SIGTERMs in a row. Wrappers such as npx forward a signal that the program has
// already received from the terminal.
func TestTheSameSignalTwiceEndsCleanly(t *testing.T) {
	t.Parallel()
	p := start(t, "dev", "--headless", "--port", "0")
	for range 2 {
		p.cmd.Process.Signal(syscall.SIGTERM) // an error means that it has ended already
	}
	<-p.done
	if code := p.cmd.ProcessState.ExitCode(); code != cli.ExitOK {
		t.Errorf("exit code %d after two signals, want 0; the broker said:\n%s", code, p.errs)
	}
}

func TestOneProcessForOneFolder(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "data")
	start(t, "dev", "--headless", "--port", "0", "--log-dirs", dir)
	code, _, errOut := execute(t, "", "dev", "--headless", "--port", "0", "--log-dirs", dir)
	if code == cli.ExitOK || !strings.Contains(errOut, dir) {
		t.Errorf("exit %d, errors %q; want a refusal that names %s", code, errOut, dir)
	}
}

// If the lock file of a data directory cannot be written, as in a mount into a container, oncelog serve fails and names
// the directory, but does not report it as in use by another process.
func TestFolderThatCannotBeLocked(t *testing.T) {
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, ".lock"), 0o700); err != nil {
		t.Fatal(err)
	}
	code, _, errOut := execute(t, "", "serve", "--set", "log.dirs="+dir, "--set", "listeners=PLAINTEXT://localhost:0")
	if code == cli.ExitOK || !strings.Contains(errOut, dir) || strings.Contains(errOut, "another process") {
		t.Errorf("exit %d, errors %q", code, errOut)
	}
}

// TestDumpOffline checks that oncelog log dump shows the records and the COMMIT and ABORT markers in the files of a
// broker that was killed.
func TestDumpOffline(t *testing.T) {
	dir := t.TempDir()
	p := start(t, "dev", "--headless", "--port", "0", "--log-dirs", dir)
	for _, args := range [][]string{{}, {"--txn", "t-1"}, {"--txn", "t-1", "--abort"}} {
		if code, _, errOut := execute(t, "first-line\nsecond-line\n", append([]string{"produce", "orders", "-b", p.Bootstrap}, args...)...); code != cli.ExitOK {
			t.Fatalf("produce %v: exit %d, %s", args, code, errOut)
		}
	}
	// The response to the abort is sent before its marker, at offset 7, is written.
	if code, _, errOut := execute(t, "", "consume", "orders", "-b", p.Bootstrap, "--show-control", "--read-uncommitted", "-n", "8"); code != cli.ExitOK {
		t.Fatalf("consume: exit %d, %s", code, errOut)
	}
	p.kill()
	code, out, errOut := 0, "", ""
	dirs, err := filepath.Glob(filepath.Join(dir, "*-0"))
	if err != nil {
		t.Fatal(err)
	}
	for _, folder := range dirs {
		if code, out, errOut = execute(t, "", "log", "dump", folder, "--deep"); strings.Contains(out, "first-line") {
			break
		}
	}
	if code != cli.ExitOK || strings.Count(out, "= second-line") != 3 || !strings.Contains(out, "COMMIT") || !strings.Contains(out, "ABORT") {
		t.Errorf("exit %d, %s, dump:\n%s", code, errOut, out)
	}
}

func TestPortInUseIsTheCallers(t *testing.T) {
	t.Parallel()
	p := start(t, "dev", "--headless", "--port", "0")
	code, _, errOut := execute(t, "", "dev", "--headless", "--port", p.port())
	if code != cli.ExitUsage || !strings.Contains(errOut, "choose another port") || strings.Contains(errOut, "tried") {
		t.Errorf("exit %d, errors %q; want %d and what to do", code, errOut, cli.ExitUsage)
	}
	taken := "localhost:" + p.port()
	code, _, errOut = execute(t, "", "proxy", "--upstream", taken, "--listen", taken)
	if code != cli.ExitUsage || !strings.Contains(errOut, "choose another port (--listen)") {
		t.Errorf("proxy: exit %d, errors %q; want %d and its own flag", code, errOut, cli.ExitUsage)
	}
}

// With a group, oncelog consume commits the offset after the last record printed, not after the last record fetched.
func TestConsumeCommitsWhatItPrinted(t *testing.T) {
	t.Parallel()
	p := start(t, "dev", "--port", "0", "--headless")
	for _, step := range []struct{ in, args, want string }{
		{"a\nb\nc\nd\n", "produce orders -p 0", "orders 0 0\norders 0 1\norders 0 2\norders 0 3\n"},
		{"", "consume orders -g readers -n 3 -f %v", "abc"},
		{"", "consume orders -g readers -n 1 -f %v", "d"},
	} {
		code, out, errOut := execute(t, step.in, append(strings.Fields(step.args), "-b", p.Bootstrap)...)
		if code != cli.ExitOK || out != step.want {
			t.Fatalf("%s: exit %d, %q, %s; want %q", step.args, code, out, errOut, step.want)
		}
	}
}

// With a group, oncelog consume --exit-at-end continues from the group's offsets, commits and leaves, even if there is
// nothing left to read.
func TestConsumeReadsToTheEndAsAMember(t *testing.T) {
	t.Parallel()
	p := start(t, "dev", "--port", "0", "--headless", "--topic", "orders:2")
	for _, step := range []struct{ in, args, want string }{
		{"", "consume orders -e -g readers", ""},
		{"a\nb\n", "produce orders -p 1", "orders 1 0\norders 1 1\n"},
		{"", "consume orders -e -g readers -f %v", "ab"},
		{"", "consume orders -e -g readers -f %v", ""},
		{"c\n", "produce orders -p 0 --txn t-1", "orders 0 0\n"},
		{"", "consume orders -e -g readers -f %v", "c"},
		{"", "consume orders -e -g others -o 1 -f %v", "b"},
		{"", "group delete readers", "DELETED\nreaders\n"}, // the group has no members any more
	} {
		args := append(strings.Fields(step.args), "-b", p.Bootstrap)
		code, out, errOut := execute(t, step.in, args...)
		if code != cli.ExitOK || out != step.want {
			t.Fatalf("%s: exit %d, %q, %s; want %q", step.args, code, out, errOut, step.want)
		}
		if strings.Contains(step.args, "--txn t-1") {
			awaitMarkers(t, p, "t-1")
		}
	}
}

// If oncelog consume cannot write its output, it fails without committing, so the group gets the records again.
func TestConsumeCommitsNothingThatItCouldNotPrint(t *testing.T) {
	t.Parallel()
	p := start(t, "dev", "--port", "0", "--headless")
	if code, _, errOut := execute(t, "a\nb\n", "produce", "orders", "-b", p.Bootstrap); code != cli.ExitOK {
		t.Fatal(errOut)
	}
	var errOut bytes.Buffer
	args := []string{"consume", "orders", "-g", "readers", "-n", "2", "-f", "%v", "-b", p.Bootstrap}
	if code := run(t.Context(), args, nil, &failing{1, syscall.ENOSPC}, &errOut); code != cli.ExitFailed ||
		errOut.String() != "oncelog: no space left on device\n" {
		t.Errorf("exit %d, %q", code, &errOut)
	}
	if code, out, errOut := execute(t, "", args...); code != cli.ExitOK || out != "ab" {
		t.Errorf("exit %d, %q, %s; want both records", code, out, errOut)
	}
}

// With read_committed, oncelog consume reports which open transaction blocks it, and how many records wait.
func TestConsumeTellsWhichTransactionHoldsRecords(t *testing.T) {
	t.Parallel()
	p := start(t, "dev", "--port", "0", "--headless")
	for _, step := range []struct{ in, args, out, errs string }{
		{"1\n2\n3\n", "produce orders --txn t-1 --hang", "", "transaction t-1 left open with 3 records; read_committed consumers stop at its first record until it times out\n"},
		{"", "consume orders -e -f %v", "", "3 records wait for transaction t-1; --read-uncommitted shows them\n"},
		{"4\n", "produce orders --txn t-2", "", "transaction t-2 committed: 1 record\n"},
		{"", "consume orders -e -f %v", "", "4 records wait for transaction t-1; --read-uncommitted shows them\n"},
		{"", "consume orders -e -f %v --read-uncommitted", "1234", ""},
	} {
		code, out, errOut := execute(t, step.in, append(strings.Fields(step.args), "-b", p.Bootstrap)...)
		if code != cli.ExitOK || out != step.out && step.in == "" || errOut != step.errs {
			t.Errorf("%s: exit %d, %q, %q; want %q, %q", step.args, code, out, errOut, step.out, step.errs)
		}
	}
}

func TestRefusalsNameWhatWasAskedFor(t *testing.T) {
	t.Parallel()
	p := start(t, "dev", "--port", "0", "--headless", "--topic", "orders")
	const (
		unknown = "UNKNOWN_TOPIC_OR_PARTITION: This server does not host this topic-partition.\n"
		none    = "oncelog: topic none does not exist; see oncelog topic list\n"
	)
	for _, test := range []struct{ args, want string }{
		{"group describe none", "oncelog: group none does not exist; there are no groups yet\n"},
		{"topic describe none", none},
		{"topic delete none", none},
		{"topic config none", none},
		{"consume none -e", none},
		{"group seek readers none --to start", none},
		{"txn find-hanging none", none},
		{"txn producers orders:9", "oncelog: DescribeProducers: " + unknown},
	} {
		code, _, errOut := execute(t, "", append(strings.Fields(test.args), "-b", p.Bootstrap)...)
		if code != cli.ExitFailed || errOut != test.want {
			t.Errorf("%s: exit %d, %q; want %d, %q", test.args, code, errOut, cli.ExitFailed, test.want)
		}
	}
	code, out, errOut := execute(t, "", "topic", "delete", "none", "orders", "-b", p.Bootstrap)
	if code != cli.ExitFailed || out != "DELETED\norders\n" || errOut != none {
		t.Errorf("one of two topics is deleted: exit %d, %q, %q", code, out, errOut)
	}
}
