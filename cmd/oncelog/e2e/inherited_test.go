package e2e

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

func TestIsolatedBrokerIgnoresTheVariablesOfTheApplication(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "data")
	cmd := command(t, "dev", "--isolated", "--port", "0", "-o", "json")
	cmd.Env = append(cmd.Env, "KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://other.invalid:9093", "KAFKA_LOG_DIR="+dir,
		"KAFKA_COMPRESSION_TYPE=none", "KAFKA_MESSAGE_MAX_BYTES=10000000")
	p := launchCommand(t, cmd)
	p.awaitBanner(t)
	code, _, errOut := execute(t, strings.Repeat("x", 3_000_000), "produce", "scans", "-b", p.Bootstrap)
	if code != cli.ExitFailed || !strings.Contains(errOut, "MESSAGE_TOO_LARGE") {
		t.Errorf("a record of 3 MB: exit %d, %s", code, errOut)
	}
	if _, err := os.Stat(dir); err == nil {
		t.Errorf("the broker has created %s", dir)
	}
}

func TestTwoRegistriesStartWithPortZero(t *testing.T) {
	t.Parallel()
	first, second := start(t, "dev", "--port", "0", "--schema-registry"), start(t, "dev", "--port", "0", "--schema-registry")
	if first.SchemaRegistry == "" || second.SchemaRegistry == "" || first.SchemaRegistry == second.SchemaRegistry {
		t.Errorf("the registries are at %q and %q", first.SchemaRegistry, second.SchemaRegistry)
	}
}

func TestABrokerDeletesItsDataWhenItsParentDies(t *testing.T) {
	t.Parallel()
	cmd := command(t, "dev", "--until-eof", "--verbose", "--port", "0", "-o", "json")
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	log, logErr := cmd.StderrPipe()
	if err := errors.Join(inErr, outErr, logErr, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	var started banner
	if err := errors.Join(json.NewDecoder(out).Decode(&started), log.Close(), in.Close(), cmd.Wait()); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(started.LogDirs); err == nil {
		t.Errorf("%s is left", started.LogDirs)
	}
}
