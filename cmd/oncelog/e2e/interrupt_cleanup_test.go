package e2e

import (
	"bytes"
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

func TestAnInterruptEndsConsumeWhileTheRegistryHangs(t *testing.T) {
	t.Parallel()
	p := start(t, "dev", "--headless", "--port", "0")
	if code, _, errOut := execute(t, "\x00\x00\x00\x00\x01a\n", "produce", "orders", "-b", p.Bootstrap); code != cli.ExitOK {
		t.Fatalf("produce: exit %d, %s", code, errOut)
	}
	ctx, interrupt := context.WithTimeout(t.Context(), hangs)
	defer interrupt()
	registry := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		interrupt()
		select {
		case <-r.Context().Done():
		case <-time.After(hangs):
			t.Error("consume still waits for the registry")
		}
	}))
	defer registry.Close()
	var notes bytes.Buffer
	args := []string{"consume", "orders", "-b", p.Bootstrap, "--schema-registry", registry.URL, "--timeout", "1h"}
	if code := run(ctx, args, nil, io.Discard, &notes); code != cli.ExitOK || !strings.Contains(notes.String(), "is shown as bytes") {
		t.Errorf("exit %d, %s", code, &notes)
	}
}

func TestAClosedPipeDoesNotCutTheCleanupAfterASignalShort(t *testing.T) {
	t.Parallel()
	p := start(t, "dev", "--headless", "--port", "0")
	reader, writer, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer writer.Close()
	reader.Close()
	if code, _, errOut := execute(t, "\x00\x00\x00\x00\x01a\n", "produce", "orders", "-b", p.Bootstrap); code != cli.ExitOK {
		t.Fatalf("produce: exit %d, %s", code, errOut)
	}
	registry, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer registry.Close()
	defer time.AfterFunc(hangs, func() { registry.Close() }).Stop()

	// find waits for the silent registry, and prints its summary only after the signal.
	find := command(t, "find", "4711", "-b", p.Bootstrap, "--schema-registry", "http://"+registry.Addr().String())
	find.Stderr = writer
	if err := find.Start(); err != nil {
		t.Fatal(err)
	}
	defer find.Process.Kill()
	conn, err := registry.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if err := find.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if err := find.Wait(); !find.ProcessState.Exited() {
		t.Errorf("the command did not finish: %v", err)
	}
}
