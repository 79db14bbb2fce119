package scripts

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/internal/freeport"
	"github.com/oncelog/oncelog/internal/testing/sweep"
)

// containerLog gives the test an empty container's log, and returns a function that reads it.
func containerLog(t *testing.T) func() string {
	t.Helper()
	dir := t.TempDir()
	name := filepath.Join(dir, "log")
	if err := os.WriteFile(name, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("TMPDIR", dir)
	t.Setenv(LogVariable, name)
	return func() string {
		t.Helper()
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
}

// A cancelingWriter ends a call at its first output.
type cancelingWriter context.CancelFunc

func (cancel cancelingWriter) Write(p []byte) (int, error) {
	cancel()
	return len(p), nil
}

// Docker kills a health check long before the call's own timeout, so the hint must come earlier.
func TestAWrongAdvertisedAddressIsLoggedWhileTheCallWaits(t *testing.T) {
	silent, err := freeport.Listen() // takes connections, and never responds
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := silent.Close(); err != nil {
			t.Error(err)
		}
	})
	for _, wrong := range sweep.Slice(0, []string{closedAddress(t), silent.Addr().String()}) {
		log, address := containerLog(t), closedAddress(t)
		startAt(t, address, "advertised.listeners", "PLAINTEXT://"+wrong)
		ctx, cancel := context.WithCancel(t.Context())
		code := Run(ctx, &cli.App{Out: io.Discard, Err: cancelingWriter(cancel)}, []string{"kafka-topics", "--list", "--bootstrap-server", address})
		cancel()
		if got := log(); code != cli.ExitInterrupted || strings.Count(got, "sends clients to "+wrong) != 1 || !strings.Contains(got, "KAFKA_ADVERTISED_LISTENERS") {
			t.Errorf("exit %d; want an interrupted call, and a hint with %s and the variable in the log:\n%s", code, wrong, got)
		}
	}
}

// Kafka 4.4.0's tools also exit with 0 after --version, without a broker.
func TestVersionNeedsNoBroker(t *testing.T) {
	log := containerLog(t)
	run(t.Context(), "kafka-topics --version").check(t, 0, "oncelog ")
	run(t.Context(), "kafka-topics --version --unknown").check(t, 127, "does not support --unknown")
	if got := log(); strings.Contains(got, "--version") {
		t.Errorf("--version alone has a hint:\n%s", got)
	}
	for range 2 {
		run(t.Context(), "kafka-broker-api-versions --bootstrap-server %s --version", closedAddress(t)).check(t, 0, "speaking Kafka "+cli.KafkaRelease)
	}
	if got := log(); strings.Count(got, "remove --version") != 1 {
		t.Errorf("want one hint that the call checks no broker:\n%s", got)
	}
}
