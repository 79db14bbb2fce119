package platformtest

import (
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/internal/procgroup"
)

func TestProgram(t *testing.T) {
	if testing.Short() {
		t.Skip("takes long; make test-all runs it")
	}
	program := build(t)
	t.Run("restart", func(t *testing.T) { restart(newUser(t, program)) })
	t.Run("delete and reset", func(t *testing.T) { deleteAndReset(newUser(t, program)) })
	t.Run("kill two of three processes", func(t *testing.T) { killTwoOfThree(newUser(t, program), "--processes") })
	t.Run("kill two of three in one process", func(t *testing.T) { killTwoOfThree(newUser(t, program), "--faults") })
	t.Run("directory of an earlier run", func(t *testing.T) { startBesideHeldFile(newUser(t, program)) })
	t.Run("port in use", func(t *testing.T) { startOnUsedPort(newUser(t, program)) })
	t.Run("try", func(t *testing.T) { try(newUser(t, program)) })
}

// restart checks that records survive a clean stop and a kill.
func restart(u *user) {
	data := filepath.Join(u.home, "the data")
	d := u.dev("--log-dirs", data, "--topic", "orders")
	d.client("a\nb\n", "produce", "orders")
	d.stop("WARN", "ERROR")

	d = u.dev("--log-dirs", data)
	d.expectRecords("orders", "a b")
	d.client("c\n", "produce", "orders")
	d.kill()

	d = u.dev("--log-dirs", data)
	d.expectRecords("orders", "a b c")
	d.stop("ERROR")
}

// deleteAndReset checks that deleted records are gone, and that a temporary broker leaves no file behind. The names of
// the topics are no valid or distinct file names on Windows.
func deleteAndReset(u *user) {
	d := u.dev("--topic", "orders", "--topic", "Orders", "--topic", "nul")
	for _, topic := range []string{"orders", "Orders", "nul"} {
		d.client(topic+"\n", "produce", topic)
	}
	d.expectRecords("orders", "orders")
	d.client("", "topic", "delete", "orders")
	d.client("", "topic", "create", "orders")
	d.expectRecords("orders", "")
	d.expectRecords("Orders", "Orders")
	d.expectRecords("nul", "nul")

	d.client("", "reset")
	d.client("", "topic", "create", "nul", "--if-not-exists")
	d.client("new\n", "produce", "nul")
	d.expectRecords("nul", "new")
	d.stop("WARN", "ERROR", "oncelog:")
	u.expectNoTemporaryFiles()
}

// startBesideHeldFile checks that dev starts although a file that an earlier run has left is open. Windows then cannot
// delete it.
func startBesideHeldFile(u *user) {
	left := filepath.Join(u.temp, "oncelog-dev-1")
	touch := func(name string) error { return os.WriteFile(filepath.Join(left, name), nil, 0o600) }
	if err := errors.Join(os.Mkdir(left, 0o700), touch(".lock"), touch(".dev.lock")); err != nil {
		u.Fatal(err)
	}
	held, err := os.Create(filepath.Join(left, "held"))
	if err != nil {
		u.Fatal(err)
	}
	defer held.Close()
	d := u.dev()
	d.stop()
	if warned := strings.Contains(d.log.String(), "an earlier run"); warned != (runtime.GOOS == "windows") {
		u.Errorf("dev has warned: %v", warned)
	}
}

// startOnUsedPort checks that dev does not take over the port of another server, with any of its listeners.
func startOnUsedPort(u *user) {
	address := ":0" // as Kafka does by default
	if runtime.GOOS == "linux" {
		address = "127.0.0.1:0" // Linux treats both alike, so no port need be open to the network
	}
	other, err := net.Listen("tcp", address)
	if err != nil {
		u.Fatal(err)
	}
	defer other.Close()
	port := strconv.Itoa(other.Addr().(*net.TCPAddr).Port)
	for _, args := range [][]string{
		{"dev", "--port", port, "--headless"},
		{"dev", "--port", port, "--console-port", "0", "--faults"},
		{"dev", "--port", "0", "--console-port", port},
		{"dev", "--port", "0", "--schema-registry=localhost:" + port},
	} {
		var log strings.Builder
		cmd := u.command(args...)
		cmd.Stderr = &log
		ctx, cancel := context.WithTimeout(u.Context(), hangs)
		err := procgroup.Run(ctx, cmd)
		cancel()
		if err == nil || !strings.Contains(log.String(), "stop the program that listens there") {
			u.Fatalf("%s: %v, want a refusal; it logged:\n%s", args, err, &log)
		}
	}
}

// killTwoOfThree checks that a killed broker counts for the majority as soon as it is back, and that a running one can
// be restarted.
func killTwoOfThree(u *user, mode string) {
	d := u.dev("--brokers", "3", mode, "--topic", "orders")
	cluster := func(act, node string) { u.run("", "cluster", act, node, "--dir", d.Dir) }
	d.client("a\n", "produce", "orders")
	cluster("kill", "1")
	cluster("kill", "2")
	cluster("restart", "1")
	d.client("b\n", "produce", "orders")
	cluster("restart", "2")
	cluster("restart", "3")
	d.client("c\n", "produce", "orders")
	d.expectRecords("orders", "a b c")
	d.stop("did not stop")
	u.expectNoTemporaryFiles()
}

func (u *user) expectNoTemporaryFiles() {
	u.Helper()
	if left, err := os.ReadDir(u.temp); err != nil || len(left) > 0 {
		u.Errorf("the temporary directory has %v, %v", left, err)
	}
}
