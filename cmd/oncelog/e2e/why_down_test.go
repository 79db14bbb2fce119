package e2e

import (
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/internal/testing/sweep"
)

// The process that holds a rule explains a failed test and a timeout, also while that rule keeps its only broker down.
func TestARuleKeepsTheOnlyBrokerDown(t *testing.T) {
	t.Parallel()
	for _, action := range sweep.Slice(0, []string{"kill", "pause"}) {
		t.Run(action, func(t *testing.T) {
			t.Parallel()
			p := start(t, "dev", "--port", "0", "--console-port", "0", "--faults", "--topic", "orders:1")
			at := strings.TrimPrefix(p.HTTP, "http://")
			for _, args := range []string{
				"produce orders -b " + p.Bootstrap,
				"consume orders --group billing --count 1 -b " + p.Bootstrap,
				"fault add " + action + " node=1 -b " + at,
				"fault hits 1 --wait 1 -b " + at,
			} {
				if code, _, talk := execute(t, "a\n", strings.Fields(args)...); code != cli.ExitOK {
					t.Fatalf("%s: exit %d, %s", args, code, talk)
				}
			}
			down := "broker 1 is still down: rule 1 (" + action + ") has no for="
			const group = "group billing was sent an unknown number of records of orders, committed offset 1, and left"
			for path, want := range map[string][]string{
				"/api/problems?format=text":                             {down, group, "topic orders 1 record, written by oncelog"},
				"/api/wait/group?group=billing&topic=orders&timeout=1s": {down, group},
				"/api/wait/records?topic=orders&count=2&timeout=1s":     {down},
			} {
				response, err := http.Get(p.HTTP + path)
				if err != nil {
					t.Fatal(err)
				}
				body, err := io.ReadAll(response.Body)
				if response.Body.Close(); err != nil {
					t.Fatal(err)
				}
				for _, line := range want {
					if !strings.Contains(regexp.MustCompile(" +").ReplaceAllString(string(body), " "), line) {
						t.Errorf("%s: want %q in\n%s", path, line, body)
					}
				}
			}
		})
	}
}
