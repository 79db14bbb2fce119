//go:build unix

package e2e

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/local"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/try/verdict"
)

// An interruption is a moment in a command at which a test presses Ctrl-C.
type interruption struct {
	// args follow the command's name. The moment has come when the command connects to {silent}, a port
	// that never responds, or opens {pipe}. {broker} is a running broker.
	args   string
	after  string // or when it has printed this text
	closes bool   // the writer of {pipe} ends at Ctrl-C too
	notes  string // pattern for the lines that it may print on standard error
	long   bool
}

const (
	devHere   = "--port 0 --console-port 0 "
	serveArgs = "--set log.dirs=data --set listeners=PLAINTEXT://127.0.0.1:0 "
	proxyArgs = "--listen 127.0.0.1:0 --upstream "
)

// interruptions has the commands for which it is not enough to pass -b and the arguments of their usage line.
var interruptions = map[string][]interruption{
	"acl add":            {{args: "alice read topic:orders -b {silent}"}},
	"acl remove":         {{args: "alice read topic:orders -b {silent}"}},
	"bench compare":      {{args: "{pipe} {pipe}"}},
	"cluster add":        {{args: "--host host4 -b {silent}"}},
	"conformance diff":   {{args: "{pipe} {pipe}"}},
	"conformance matrix": {{args: "a={pipe}"}},
	"conformance report": {{args: "{pipe}"}},
	"console":            {{args: "--listen 127.0.0.1:0 -b {silent}"}, {args: "--listen 127.0.0.1:0 -b {broker}", after: "Ctrl-C"}},
	"consume":            {{args: "orders -b {silent}"}, {args: "orders -b {broker}", after: "paid"}},
	"demo run":           {{args: "payments --against {silent}"}, {args: "payments --pace step", after: "[Enter]", notes: `\[Enter\]`}},
	"dev": {
		{args: devHere, after: "Ready"},
		{args: devHere + "--config {pipe}", closes: true},
		{args: devHere + "--brokers 3 --faults --config {pipe}", closes: true, notes: brokerWarning},
		{args: devHere + "--brokers 3 --processes", after: "Ready", notes: brokerWarning, long: true},
	},
	"fault add":            {{args: "drop -b {silent}"}},
	"group seek":           {{args: "billing orders --to start -b {silent}"}},
	"health":               {{args: "--http {silent} --timeout 1h"}},
	"log dump":             {{args: "orders:0 -b {silent}"}, {args: "{pipe}"}},
	"monitor":              {{args: "-b {silent}"}, {args: proxyArgs + "{broker}", after: "connect clients", notes: "^connect clients"}},
	"proxy":                {{args: proxyArgs + "{broker}", after: "Ctrl-C"}},
	"run":                  {{args: "-b {silent} sleep 600"}},
	"serve":                {{args: serveArgs, after: "Ready"}, {args: serveArgs + "--config {pipe}", closes: true}},
	"topic add-partitions": {{args: "orders --to 2 -b {silent}"}},
	"topic trim":           {{args: "orders --before 1 -b {silent}"}},
	"try":                  {{args: "--input orders -- cat {pipe}"}},
	"try again":            {{args: "1"}},
	"txn abort":            {{args: "pay-1 -b {silent}"}},
	"user create":          {{args: "alice --password-file {pipe} -b {silent}"}, {args: "alice --password-file password -b {silent}"}},
	"verify acks":          {{after: "broker", notes: progressLine, long: true}},
	"verify chaos":         {{after: "broker", notes: "^seed |" + progressLine, long: true}},
	"verify check":         {{args: "{pipe}"}},
	"verify run":           {{args: "-b {silent}", notes: progressLine}},
	"wait group":           {{args: "billing --topic orders -b {silent}"}},
}

// brokerWarning matches the log of a broker whose peers have stopped before it.
const brokerWarning = `"level":"WARN"`

// progressLine matches a line with which verify reports its progress.
const progressLine = `^ *\d+\.\ds `

// instantCommands wait for nothing, so there is no moment at which a test could interrupt them.
var instantCommands = []string{"version", "demo list", "demo show", "conformance list", "conformance explain", "try list", "try show"}

// sampleArguments has a value for each name in a usage line that cannot be any word.
var sampleArguments = map[string]string{"BROKER": "1", "BROKER BROKER": "1 2", "TOPIC:PARTITION": "orders:0"}

// interruptionsOf returns the moments at which cmd, which has the given name, is interrupted.
func interruptionsOf(t *testing.T, name string, cmd *cobra.Command) []interruption {
	if listed, ok := interruptions[name]; ok {
		return listed
	}
	if cmd.Flag("brokers") == nil && cmd.Flag("control") == nil && cmd.Flag("console") == nil {
		t.Errorf("%s has no flag -b; add it to interruptions or to instantCommands", name)
		return nil
	}
	required, _, _ := strings.Cut(strings.TrimPrefix(cmd.Use, cmd.Name()), "[")
	args, ok := sampleArguments[strings.TrimSpace(required)]
	if !ok {
		args = strings.Repeat("1 ", len(strings.Fields(required)))
	}
	if cmd.Flag("dir") != nil {
		return []interruption{{args: args + " --dir ."}}
	}
	return []interruption{{args: args + " -b {silent}"}}
}

// This also holds for the commands whose normal end is a signal. They exit with 0 after SIGTERM; see stopCleanly.
func TestCtrlCEndsEachCommandWith130AndNoError(t *testing.T) {
	t.Parallel()
	broker := inProcess(t)
	if code, _, errOut := execute(t, "paid\n", "produce", "orders", "-b", broker); code != cli.ExitOK {
		t.Fatalf("produce: exit %d, %s", code, errOut)
	}
	for _, cmd := range allCommands() {
		name := strings.TrimPrefix(cmd.CommandPath(), "oncelog ")
		onlyHelps := !cmd.Runnable() || cmd.HasSubCommands() && cmd.Use == cmd.Name()
		if onlyHelps || slices.Contains(instantCommands, name) {
			continue
		}
		for _, i := range interruptionsOf(t, name, cmd) {
			t.Run(name, func(t *testing.T) {
				if i.long {
					long(t)
				}
				t.Parallel()
				i.check(t, name, broker)
			})
		}
	}
}

// check runs the named command in its own process group, and signals the group as a terminal does.
func (i interruption) check(t *testing.T, name, broker string) {
	s := newWaitingPlaces(t)
	line := strings.NewReplacer("{silent}", s.silent, "{pipe}", s.pipe, "{broker}", broker).Replace(name + " " + i.args)
	cmd := command(t, strings.Fields(line)...)
	out, errOut := &watchedLines{text: i.after, found: s.reach}, &watchedLines{text: i.after, found: s.reach}
	cmd.Dir, cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = s.dir, out, errOut, &syscall.SysProcAttr{Setpgid: true}
	cmd.Env = append(cmd.Env, "TMPDIR="+t.TempDir())
	_, err := cmd.StdinPipe() // it stays open
	if err = errors.Join(err, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	defer time.AfterFunc(time.Minute, func() { syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }).Stop()
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	select {
	case err := <-ended:
		t.Fatalf("%s: ended before Ctrl-C: %v\n%s%s", line, err, out, errOut)
	case <-s.reached:
	}
	if err := syscall.Kill(-cmd.Process.Pid, syscall.SIGINT); err != nil {
		t.Error(err)
	}
	if i.closes {
		s.closePipe()
	}
	err = <-ended
	if cmd.ProcessState.ExitCode() != cli.ExitInterrupted || len(unexpectedLines(errOut.String(), i.notes)) > 0 {
		t.Errorf("%s: got %v, want exit status 130 and no error\n%s", line, err, errOut)
	}
}

// unexpectedLines returns the lines of text that are not blank, and do not match the pattern allowed, which may be empty.
func unexpectedLines(text, allowed string) []string {
	return slices.DeleteFunc(strings.Split(text, "\n"), func(line string) bool {
		return strings.TrimSpace(line) == "" || allowed != "" && regexp.MustCompile(allowed).MatchString(line)
	})
}

// A watchedLines calls found when the output contains text, unless that is empty.
type watchedLines struct {
	lines
	text  string
	found func()
}

func (w *watchedLines) Write(p []byte) (int, error) {
	n, err := w.lines.Write(p)
	if w.text != "" && strings.Contains(w.String(), w.text) {
		w.found()
	}
	return n, err
}

// waitingPlaces are a port and a named pipe at which a command waits, and a directory whose files lead to them.
type waitingPlaces struct {
	dir, silent, pipe string
	reached           chan struct{} // closed by reach
	reach, closePipe  func()
}

func newWaitingPlaces(t *testing.T) *waitingPlaces {
	s := &waitingPlaces{dir: t.TempDir(), reached: make(chan struct{})}
	s.reach = sync.OnceFunc(func() { close(s.reached) })
	s.listen(t)
	s.makePipe(t)
	stored := filepath.Join(verdict.Folder, "20260102-150405")
	for name, content := range map[string]string{
		"password":        "secret",
		local.ControlFile: `{"control": "http://` + s.silent + `"}`,
		filepath.Join(stored, verdict.ResultFile): `{"tried": [{"run": 1, "failure": {"act": "nothing"}}], "settings":
			{"program": ["cat", "` + s.pipe + `"], "inputs": ["orders"], "records": 1, "partitions": 1, "brokers": 1,
			"timeout_ns": 60000000000, "quiet_ns": 60000000000}}`,
		filepath.Join(stored, "0", verdict.StoryFile): "",
		filepath.Join(stored, "1", verdict.StoryFile): "",
	} {
		name = filepath.Join(s.dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, []byte(content), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

func (s *waitingPlaces) listen(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	s.silent = l.Addr().String()
	go func() {
		if conn, err := l.Accept(); err == nil {
			defer conn.Close()
			s.reach()
			<-t.Context().Done()
		}
	}()
}

func (s *waitingPlaces) makePipe(t *testing.T) {
	s.pipe = filepath.Join(s.dir, "pipe")
	if err := syscall.Mkfifo(s.pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	closing := make(chan struct{})
	s.closePipe = sync.OnceFunc(func() { close(closing) })
	var writer sync.WaitGroup
	writer.Go(func() {
		pipe, err := os.OpenFile(s.pipe, os.O_WRONLY, 0) // returns when the other end is opened
		if err != nil {
			t.Error(err)
			return
		}
		defer pipe.Close()
		s.reach()
		<-closing
	})
	t.Cleanup(func() {
		s.closePipe()
		reader, err := os.OpenFile(s.pipe, os.O_RDONLY|syscall.O_NONBLOCK, 0) // in case the command has not opened it
		if err != nil {
			t.Fatal(err)
		}
		defer reader.Close()
		writer.Wait()
	})
}

// The start may also be complete before the broker sees the end of its input, which is then an orderly stop.
func TestAStartThatTheEndOfInputInterruptsPrintsNoError(t *testing.T) {
	t.Parallel()
	const dev = "dev " + devHere
	for _, line := range []string{dev, dev + "--brokers 3 ", dev + "--brokers 3 --processes ", "serve " + serveArgs} {
		cmd := command(t, strings.Fields(line+"--until-eof")...)
		var out, errOut strings.Builder
		cmd.Dir, cmd.Stdout, cmd.Stderr = t.TempDir(), &out, &errOut
		err, want := cmd.Run(), cli.ExitInterrupted
		if strings.Contains(out.String(), "Ready") {
			want = cli.ExitOK
		}
		if cmd.ProcessState.ExitCode() != want || len(unexpectedLines(errOut.String(), brokerWarning)) > 0 {
			t.Errorf("%s: got %v, want exit status %d and no error\n%s", line, err, want, &errOut)
		}
	}
}
