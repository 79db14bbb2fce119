//go:build unix

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

func TestTrimNeedsAnOffset(t *testing.T) {
	t.Parallel()
	c := withOldAndNew(t)
	wantExit(t, cli.ExitUsage, "--before -1", "topic", "trim", "orders", "-b", c.Bootstrap)
	for _, step := range []struct{ before, left string }{{"0", "old0 new0 "}, {"1", "new0 "}, {"-1", ""}} {
		c.run("", "topic", "trim", "orders", "-p", "0", "--before", step.before)
		if left := c.run("", "consume", "orders", "-p", "0", "-e", "-f", "%v "); left != step.left {
			t.Errorf("--before %s has left %q, want %q", step.before, left, step.left)
		}
	}
}

func TestDevOverwritesNoFileOfTheUser(t *testing.T) {
	t.Setenv(asProgram, "1")
	for name, flags := range map[string]string{
		"client.properties": "--user alice:secret",
		"ca.pem":            "--tls",
		"cluster.json":      "--faults",
		"page.token":        "--brokers 3 --processes",
		"2.properties":      "--brokers 3 --processes --tls",
	} {
		dir := t.TempDir()
		saveFile(t, filepath.Join(dir, name), "mine")
		// Its input is empty, so a broker that starts ends at once.
		wantExit(t, cli.ExitUsage, "would overwrite", append(strings.Fields("dev --port 0 --until-eof "+flags), "--log-dirs", dir)...)
		if text, err := os.ReadFile(filepath.Join(dir, name)); string(text) != "mine" {
			t.Errorf("%s: %d other bytes, %v", name, len(text), err)
		}
	}
	own := []string{"dev", "--port", "0", "--tls", "--user", "alice:secret", "--faults", "--log-dirs", t.TempDir()}
	for range 2 {
		start(t, own...).end()
	}
}

func TestATombstoneLooksDifferentFromAnEmptyValue(t *testing.T) {
	t.Parallel()
	c := withOldAndNew(t)
	c.run("", "topic", "create", "prices")
	c.run(`{"key":"tea","value":""}`+"\n"+`{"key":"rice","value":null}`, "produce", "prices", "--input", "json")
	for line, want := range map[string]string{
		"consume prices -e":           "prices-0 0 tea \nprices-0 1 rice [tombstone]\n",
		"consume prices -e -f %k=%v,": "tea=,rice=,",
		"find key=tea":                "prices-0 0 tea \n",
		"find key=rice":               "prices-0 1 rice [tombstone]\n",
		"find key=rice -f %k=%v":      "rice=",
	} {
		if got := c.run("", strings.Fields(line)...); got != want {
			t.Errorf("%s printed %q, want %q", line, got, want)
		}
	}
}
