package e2e

import (
	"bufio"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

// oncelog serve --container starts with minimal settings, creates the topics in KAFKA_CREATE_TOPICS, logs the line that
// Testcontainers waits for, and reports ready.
func TestServeInAContainer(t *testing.T) {
	t.Setenv("KAFKA_CREATE_TOPICS", "orders:3:1:compact")
	t.Setenv("KAFKA_BROKER_ID", "7")
	cmd := command(t, "serve", "--container", "--http", "localhost:0", "-o", "json", "--set", "log.dirs="+t.TempDir(), "--set", "listeners=PLAINTEXT://localhost:0")
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cmd.Process.Kill() // an error means that it has ended already
		cmd.Wait()         // how it ended does not matter
	})
	said := bufio.NewScanner(out)
	var at banner
	if !said.Scan() || json.Unmarshal(said.Bytes(), &at) != nil {
		t.Fatalf("no banner: %q", said.Text())
	}
	if !said.Scan() || !strings.Contains(said.Text(), "[KafkaServer id=7] started, Transitioning from RECOVERY to RUNNING") {
		t.Errorf("the log says %q, and not what Testcontainers wait for", said.Text())
	}
	if code, out, errOut := execute(t, "", "topic", "describe", "orders", "-b", at.Bootstrap, "-o", "json"); code != cli.ExitOK ||
		strings.Count(out, `"partition":`) != 3 {
		t.Errorf("topic orders: exit %d, %s%s", code, out, errOut)
	}
	if code, out, errOut := execute(t, "", "health", "--http", strings.TrimPrefix(at.HTTP, "http://")); code != cli.ExitOK ||
		out != "ready\n" {
		t.Errorf("health: exit %d, %s%s", code, out, errOut)
	}
}

// As its help says, dev keeps its data in the log.dirs of a properties file.
func TestDevKeepsItsDataInTheLogDirsOfAFile(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := filepath.Join(dir, "server.properties")
	if err := os.WriteFile(file, []byte("log.dirs="+filepath.ToSlash(dir)+"/data\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	stopCleanly(t, start(t, "dev", "--headless", "--port", "0", "--config", file, "--topic", "kept"))
	again := start(t, "dev", "--headless", "--port", "0", "--config", file)
	if code, out, errOut := execute(t, "", "topic", "list", "-b", again.Bootstrap); code != cli.ExitOK || !strings.Contains(out, "kept") {
		t.Errorf("topic list after a restart: exit %d, %s%s", code, out, errOut)
	}
}
