//go:build unix

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

const shop = `{"topic": "orders", "partitions": 3}
{"topic": "orders", "key": "anna", "value": {"amount": 5}, "timestamp": "2020-01-02T15:04:05Z"}
{"topic": "orders", "key": "ben", "value": "two", "timestamp": "2020-01-02T15:04:06Z"}
{"group": "billing", "topic": "orders"}
`

func writeFixture(t *testing.T, content string) (file string) {
	t.Helper()
	file = filepath.Join(t.TempDir(), "shop.jsonl")
	if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// With one broker, three, or three processes started from a fixture, oncelog wait either succeeds or reports what is
// missing, save prints the records, and reset --fixture restores them.
func TestWaitAndSave(t *testing.T) {
	long(t)
	t.Parallel()
	file, empty := writeFixture(t, shop), writeFixture(t, "")
	for _, args := range []string{"--brokers 1", "--brokers 3", "--brokers 3 --processes"} {
		t.Run(args, func(t *testing.T) {
			t.Parallel()
			p := start(t, append([]string{"dev", "--port", "0", "--console-port", "0", "--fixture", file}, strings.Fields(args)...)...)
			page := strings.TrimPrefix(p.Console, "http://")
			var saved string
			for _, step := range []struct {
				args string
				code int
				want string
			}{
				{"wait group billing --topic orders", cli.ExitOK, ""},
				{"wait records orders -n 2", cli.ExitOK, `"value":"two"`},
				{"save", cli.ExitOK, `"value":{"amount":5}`},
				{"produce orders", cli.ExitOK, ""},
				{"wait group billing --topic orders --timeout 3s", cli.ExitFailed, "billing has committed 2 of 3 records of orders; it has no members"},
				{"wait records orders -n 4 --timeout 3s", cli.ExitFailed, "orders has 3 committed records instead of 4"},
				{"wait transaction pay-1 --timeout 3s", cli.ExitFailed, "no producer has used the transactional id pay-1"},
				{"wait records orders", cli.ExitOK, `"value":"three"`},
				{"wait records order --all", cli.ExitFailed, "topic order does not exist; did you mean orders?"},
				{"wait group billing --members 0", cli.ExitOK, ""},
				{"wait group billing", cli.ExitUsage, "--topic TOPIC or --members NUMBER"},
				{"save --topic order", cli.ExitFailed, "order"},
				{"reset --fixture shop.jsonl", cli.ExitOK, "The broker has started from shop.jsonl."},
				{"reset --fixture other.jsonl", cli.ExitUsage, "not started with a fixture other.jsonl, but with shop.jsonl"},
				{"reset --keep-times", cli.ExitUsage, "--keep-times needs --fixture"},
				{"reset --fixture=", cli.ExitUsage, "--fixture needs the name of a file"},
				{"reset --fixture " + empty, cli.ExitUsage, "nothing was deleted: the fixture has no topics and no records"},
				{"save", cli.ExitOK, `"value":{"amount":5}`},
				{"wait idle --timeout 3s", cli.ExitFailed, "no group has read orders"},
				{"consume orders --group audit --exit-at-end", cli.ExitOK, "two"},
				{"wait idle", cli.ExitOK, ""},
			} {
				fields, address := strings.Fields(step.args), p.Bootstrap
				if fields[0] == "reset" {
					address = page
				}
				code, out, errOut := execute(t, "three\n", append(fields, "-b", address)...)
				for range 3 { // wait has only a tenth of its timeout to look for reasons, which a busy machine can use up
					if strings.Contains(step.args, "--timeout") && !strings.Contains(errOut, step.want) && code != cli.ExitOK {
						code, out, errOut = execute(t, "", append(fields, "-b", address, "--timeout", "5s")...)
					}
				}
				if code != step.code || !strings.Contains(out+errOut, step.want) {
					t.Errorf("%s: exit %d, %q, %q; want %d, %q", step.args, code, out, errOut, step.code, step.want)
				}
				if step.args == "save" && saved != "" && strings.Count(out, "\n") != strings.Count(saved, "\n") {
					t.Errorf("after the reset, the broker has\n%s\nwant\n%s", out, saved)
				} else if step.args == "save" {
					saved = out
				}
			}
			stopCleanly(t, p)
		})
	}
}

// An error in a fixture is reported with its file and line before a broker starts.
func TestDevNamesTheMistakeInAFixture(t *testing.T) {
	t.Parallel()
	file := writeFixture(t, shop+"\n\n"+`{"topic": "orders", "valeu": "x"}`)
	code, _, errOut := execute(t, "", "dev", "--port", "0", "--fixture", file)
	if want := file + `: line 7: unknown field "valeu"`; code != cli.ExitUsage || !strings.Contains(errOut, want) {
		t.Errorf("exit %d, %q; want %d and %q", code, errOut, cli.ExitUsage, want)
	}
}

// The container image loads its fixture directory in name order, and only once: a broker that already has topics keeps them.
func TestTheImageStartsFromFixtures(t *testing.T) {
	folder, data := t.TempDir(), t.TempDir()
	for name, content := range map[string]string{
		"1.jsonl": `{"topic": "orders", "value": "1"}`, "2.jsonl": `{"topic": "orders", "value": "2"}`, "a.txt": "{",
	} {
		if err := os.WriteFile(filepath.Join(folder, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("ONCELOG_FIXTURES", folder)
	for range 2 {
		p := start(t, "serve", "--container", "--set", "listeners=PLAINTEXT://localhost:0", "--set", "log.dirs="+data, "--http", "localhost:0")
		if code, out, errOut := execute(t, "", "consume", "orders", "-e", "-f", "%v.", "-b", p.Bootstrap); out != "1.2." {
			t.Errorf("exit %d, %q, %s; want both records once", code, out, errOut)
		}
		stopCleanly(t, p)
	}
}
