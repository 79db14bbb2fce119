package e2e

import (
	"bytes"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/protocol/record"
)

// A largeInput is a command line that reads the file {in}, and the refusal of a file that is too large.
type largeInput struct {
	line    string // {broker} is a running broker
	refusal string
	repeats string // what the endless pipe contains; zeros by default
	file    string // the name of {in}, if that matters
	long    bool
}

const tryCat = " --input orders -- cat"

var largeInputs = []largeInput{
	{line: "reset -b {broker} --fixture {in}", refusal: "{in}: a fixture can have at most 64 MB"},
	{line: "dev --port 0 --headless --fixture {in}", refusal: "{in}: a fixture can have at most 64 MB"},
	{line: "dev --port 0 --headless --config {in}", refusal: "{in}: line 1: longer than 1 MB"},
	{line: "dev --port 0 --headless --config {in}", refusal: "{in}: the file is longer than 8 MB", repeats: "a\\\n"},
	{line: "dev --port 0 --headless --schema a={in}", refusal: overOneMB, file: "a.avsc"},
	{line: "serve --config {in}", refusal: "{in}: the file is longer than 8 MB", repeats: "# comment\n"},
	{line: "fault add -b {broker} --file {in}", refusal: overOneMB},
	{line: "fault list -b {broker} --token-file {in}", refusal: longFirstLine},
	{line: "proxy --listen 127.0.0.1:0 --upstream {broker} --faults {in}", refusal: overOneMB},
	{line: "proxy --listen 127.0.0.1:0 --upstream {broker} --listen-cert {in} --listen-key small", refusal: over64MB},
	{line: "proxy --listen 127.0.0.1:0 --upstream {broker} --listen-cert small --listen-key {in}", refusal: over64MB},
	{line: "topic list -b {broker} --tls-ca {in}", refusal: over64MB},
	{line: "topic list -b {broker} --tls-cert {in} --tls-key small", refusal: over64MB},
	{line: "topic list -b {broker} --tls-cert small --tls-key {in}", refusal: over64MB},
	{line: "topic list -b {broker} --command-config truststore.properties", refusal: over64MB},
	{line: "topic list -b {broker} --command-config {in}", refusal: "{in}: line 1: longer than 1 MB"},
	{line: "topic list -b {broker} --sasl-mechanism PLAIN --sasl-user a --sasl-password-file {in}", refusal: longFirstLine},
	{line: "user create alice -b {broker} --password-file {in}", refusal: longFirstLine},
	{line: "user create alice -b {broker}", refusal: "line 1: longer than 64 KB"},
	{line: "produce orders -b {broker}", refusal: "line 1: longer than 64 MB"},
	{line: "produce orders -b {broker} --input json", refusal: "line 1: longer than 64 MB"},
	{line: "produce orders -b {broker} --schema-registry http://{broker} --schema {in}", refusal: overOneMB, file: "a.proto"},
	{line: "demo run payments --pace step", refusal: "longer than 64 KB"},
	{line: "bench compare {in} {in}", refusal: over64MB},
	{line: "verify check {in}", refusal: "{in}: line 1: longer than 64 MB"},
	{line: "conformance run -b {broker} --expect {in}", refusal: longFirstLine},
	{line: "conformance run -b {broker} --expect {in}", refusal: "{in}: the file is longer than 16 MB", repeats: "# comment\n"},
	{line: "conformance report {in}", refusal: "the file is longer than 256 MB", long: true},
	{line: "try --data {in}" + tryCat, refusal: "{in}: line 1: longer than 32 MB"},
	{line: "try --data {in}" + tryCat, refusal: over64MB, file: "a.csv"},
	{line: "try --data {in}" + tryCat, refusal: "{in}: the file is longer than 256 MB", repeats: largeRecord, long: true},
	{line: "try --calls URL --calls-response {in}" + tryCat, refusal: overOneMB},
	{line: "log dump {in}", refusal: "{in}: the bytes at position 0 are not a complete batch: more than 2 GB of zeros", long: true},
	{line: "log dump {in}", refusal: "at most 512 MB are allowed", repeats: "\x7f\x7f\x7f\x7f\x7f\x7f\x7f\x7f\x7f\x7f\x7f\x7f0000\x02"},
}

const (
	overOneMB     = "{in}: the file is longer than 1 MB"
	over64MB      = "{in}: the file is longer than 64 MB"
	longFirstLine = "{in}: line 1: longer than 64 KB"
)

var largeRecord = `{"key": "k", "value": "` + strings.Repeat("v", 500_000) + "\"}\n"

func TestLargeInputIsRefusedWithLittleMemory(t *testing.T) {
	t.Parallel()
	broker := inProcess(t)
	for _, c := range largeInputs {
		for _, source := range []string{"pipe", "file"} {
			if source == "file" && c.repeats != "" {
				continue // it could not be sparse
			}
			t.Run(c.line+" "+source, func(t *testing.T) {
				if c.long {
					long(t)
				}
				t.Parallel()
				c.check(t, source, broker)
			})
		}
	}
}

// check runs the command with an endless pipe or a file of 5 GB, both as {in} and as standard input.
func (c largeInput) check(t *testing.T, source, broker string) {
	dir := t.TempDir()
	name := filepath.Join(dir, "in"+c.file)
	fill := strings.NewReplacer("{in}", name, "{broker}", broker).Replace
	cmd := withLittleMemory(t, strings.Fields(fill(c.line))...)
	cmd.Dir = dir
	err := errors.Join(
		os.WriteFile(filepath.Join(dir, "small"), nil, 0o600),
		os.WriteFile(filepath.Join(dir, "truststore.properties"), []byte(fill("security.protocol=SSL\nssl.truststore.location={in}")), 0o600))
	if source == "pipe" {
		cmd.Stdin = repeated(c.repeats)
		err = errors.Join(err, os.Symlink("/dev/stdin", name))
	} else {
		file, failed := os.Create(name)
		if failed != nil {
			t.Fatal(failed)
		}
		defer file.Close()
		cmd.Stdin, err = file, errors.Join(err, file.Truncate(5<<30))
	}
	var errOut bytes.Buffer
	cmd.Stderr = &errOut
	if err = errors.Join(err, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	defer time.AfterFunc(time.Minute, func() { cmd.Process.Kill() }).Stop()
	err = cmd.Wait()
	code, want := cmd.ProcessState.ExitCode(), fill(c.refusal)
	if code != cli.ExitUsage && code != cli.ExitFailed || !strings.Contains(errOut.String(), want) {
		t.Errorf("got %v, want %q\n%.500s", err, want, &errOut)
	}
}

// withLittleMemory returns a command like command does, for a process that can allocate 1.2 GB.
func withLittleMemory(t *testing.T, args ...string) *exec.Cmd {
	if raceDetector() {
		t.Skip("the race detector needs more memory")
	}
	program := command(t, args...)
	cmd := exec.Command("sh", append([]string{"-c", `ulimit -d 1200000 && exec "$@"`, "sh"}, program.Args...)...)
	cmd.Env = program.Env
	return cmd
}

// repeated returns an endless reader that repeats text, or zeros if that is empty.
func repeated(text string) io.Reader {
	if text == "" {
		text = "\x00"
	}
	return &repeater{block: bytes.Repeat([]byte(text), 1+64<<10/len(text))}
}

type repeater struct {
	block []byte
	at    int
}

func (r *repeater) Read(p []byte) (int, error) {
	n := copy(p, r.block[r.at:])
	r.at = (r.at + n) % len(r.block)
	return n, nil
}

func TestLogDumpNeedsMemoryForOneBatch(t *testing.T) {
	long(t)
	t.Parallel()
	const batches = 1300 // of 1 MB each, which is more than the process can hold
	b := record.NewBuilder(record.NoProducer())
	b.Append(record.Record{Timestamp: 1, Value: make([]byte, 1<<20)})
	batch := b.Build()
	cmd := withLittleMemory(t, "log", "dump", "/dev/stdin")
	cmd.Stdin = io.LimitReader(repeated(string(batch)), batches*int64(len(batch)))
	out, err := cmd.CombinedOutput()
	if got := strings.Count(string(out), " ok "); err != nil || got != batches {
		t.Errorf("%v, and %d valid batches; want %d\n%.500s", err, got, batches, out)
	}
}
