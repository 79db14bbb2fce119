//go:build unix

package e2e

import (
	"encoding/json"
	"errors"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

func TestFaultEndFailsIfARuleHasMissed(t *testing.T) {
	t.Parallel()
	f := newFaulty(t)
	add := func(rule string) string {
		var added proxy.NewRule
		f.fault(&added, "add", rule)
		return added.ID
	}
	expect := func(wantCode int, want string, args ...string) {
		t.Helper()
		code, out, errOut := execute(t, "", append([]string{"fault", "end", "-b", f.p.Bootstrap}, args...)...)
		if code != wantCode || out != "" || !strings.Contains(errOut, want) || want == "" && errOut != "" {
			t.Errorf("fault end %v: exit %d, %s%s; want %d, %q", args, code, out, errOut, wantCode, want)
		}
	}
	write := func() {
		t.Helper()
		if code, _, errOut := execute(t, "a\n", "produce", "orders", "-b", f.p.Bootstrap); code != cli.ExitOK {
			t.Fatalf("produce: exit %d, %s", code, errOut)
		}
	}
	const delay = "delay api=Produce for=1ms topic="
	hit, misspelled, tooFew := add(delay+"orders"), add(delay+"order"), add(delay+"orders times=3")
	write()
	write()
	expect(cli.ExitOK, "", hit, "--early")
	expect(cli.ExitOK, "", hit)
	expect(cli.ExitFailed, "never happened: no request matched", misspelled, tooFew)
	var left proxy.Rules
	if f.fault(&left, "list"); len(left.Rules) > 0 {
		t.Errorf("the first failure has left the rules %v", left.Rules)
	}
	expect(cli.ExitFailed, "happened only 1 of 3 times", tooFew)

	beforeReset := add(delay + "orders")
	if code, _, errOut := execute(t, "", "reset", "-b", f.p.Bootstrap); code != cli.ExitOK {
		t.Fatalf("reset: exit %d, %s", code, errOut)
	}
	expect(cli.ExitFailed, "A reset removes all rules", beforeReset)
	expect(cli.ExitOK, "note: rule 5 (kill) may have tested nothing", add("kill node=1"))
	expect(cli.ExitFailed, `rule "99"`, "99")
	expect(cli.ExitUsage, "ID")
}

func TestTheRecipeForOtherLanguages(t *testing.T) {
	t.Parallel()
	faq, err := os.ReadFile("../../../docs/guides/faq.md")
	recipe := regexp.MustCompile("Start `oncelog (dev .*?)`").FindSubmatch(faq)
	if err != nil || recipe == nil {
		t.Fatalf("the FAQ has no command: %v", err)
	}
	cmd := command(t, strings.Fields(string(recipe[1]))...)
	cmd.Env = append(cmd.Env, "KAFKA_PORT=9092")
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := errors.Join(in.Close(), cmd.Wait()); err != nil {
			t.Errorf("the broker after the end of its pipe: %v", err)
		}
	}()
	var started banner
	if err := json.NewDecoder(out).Decode(&started); err != nil {
		t.Fatal(err)
	}
	for topic, want := range map[string]int{"readings": cli.ExitOK, "reading": cli.ExitFailed} {
		_, id, _ := execute(t, "", "fault", "add", "lose-response", "api=Produce", "topic="+topic, "-b", started.Bootstrap)
		if code, _, errOut := execute(t, "21.5\n", "produce", "readings", "-b", started.Bootstrap); code != cli.ExitOK {
			t.Fatalf("produce: exit %d, %s", code, errOut)
		}
		if code, _, errOut := execute(t, "", "fault", "end", strings.TrimSpace(id), "-b", started.Bootstrap); code != want {
			t.Errorf("a rule for %s: exit %d, %s; want %d", topic, code, errOut, want)
		}
	}
}
