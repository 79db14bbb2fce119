package e2e

import (
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

func TestTryMistakes(t *testing.T) {
	t.Chdir(t.TempDir())
	for line, want := range map[string]string{
		"try":                       "needs at least one PROGRAM",
		"try --brokers 2 -- true":   "--brokers must be 1, 3 or 5, not 2",
		"try --expect once -- true": "--expect must be at-most-once, at-least-once or effectively-once",
		"try --input orders -- no-such-program-1":              "cannot start no-such-program-1",
		"try --input orders --match ( -- true":                 "--match: error parsing regexp",
		"try -o xml -- true":                                   "must be table or json",
		"try again 3":                                          "nothing was tried in this directory yet",
		"try show x":                                           "nothing was tried in this directory yet",
		"try --bad-records -- true":                            "--bad-records needs --input",
		"try --bad-records --input orders --records 5 -- true": "--bad-records needs --records 6 or more",
		"try --data nowhere -- true":                           "--data: open nowhere",

		"try --uses ONCELOG_TEST_UNSET -- true":         "the variable is not set",
		"try --uses redis://:secret@db -- true":         "take the name of an environment variable",
		"try --calls A --calls A -- true":               "only once",
		"try --calls A --calls-status 500 -- true":      "must be 200 to 299",
		"try --post http://example.com/a -- true":       "must name this machine",
		"try --post localhost:1 -- true":                "--post must be a URL",
		"try --post http://localhost --input a -- true": "cannot be used with --input",
		"try --ignore ( -- true":                        "--ignore: error parsing regexp",
		"try --effects-name a -- true":                  "needs an --effects",
		"try --key-field id -- true":                    "needs --data",
		"try --schema a.avsc -- true":                   "needs --input",
		"try --topic a:0 -- true":                       "at least one partition",
	} {
		code, _, said := execute(t, "", strings.Fields(line)...)
		if code != cli.ExitUsage || !strings.Contains(said, want) {
			t.Errorf("%s: exit %d, %s, want %s", line, code, said, want)
		}
	}
}
