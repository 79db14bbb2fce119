package e2e

import (
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

func TestWhyARecordWasRefused(t *testing.T) {
	t.Parallel()
	p := start(t, "dev", "--port", "0", "--console-port", "0", "--topic", "orders:1", "--set", "message.max.bytes=1000")
	if code, _, _ := execute(t, strings.Repeat("a", 2000), "produce", "orders", "-b", p.Bootstrap); code != cli.ExitFailed {
		t.Fatalf("produce: exit %d", code)
	}
	if code, _, errOut := execute(t, "", "group", "seek", "billing", "orders", "--to", "start", "-b", p.Bootstrap); code != cli.ExitOK {
		t.Fatalf("group seek: exit %d, %s", code, errOut)
	}
	silent := start(t, "dev", "--port", "0", "--headless")
	page := strings.TrimPrefix(p.HTTP, "http://")
	for _, test := range []struct {
		args      string
		code      int
		out, talk string
	}{
		{"why -b " + p.Bootstrap, cli.ExitOK, "limit 1000", ""},
		{"why -o json -b " + p.Bootstrap, cli.ExitOK, `"cause":"batch too large"`, ""},
		{"why --client other -b " + p.Bootstrap, cli.ExitOK, "", "Found no record that the broker has lost or rejected"},
		{"why --group billing -b " + p.Bootstrap, cli.ExitOK, "billing has nothing left to read", "the broker has lost or rejected"},
		{"why --group biling -b " + p.Bootstrap, cli.ExitOK, "", "group biling does not exist; did you mean billing?\n"},
		{"why --group mail -o json -b " + p.Bootstrap, cli.ExitOK, "[]\n", "group mail does not exist; these exist: billing\n"},
		{"why --topic other -b " + p.Bootstrap, cli.ExitOK, "", "topic other does not exist; these exist: orders\n"},
		{"why -b " + silent.Bootstrap, cli.ExitUnreachable, "", "oncelog.events"},
		{"why -b " + p.Bootstrap + " --console " + silent.Bootstrap + "," + page, cli.ExitIncomplete, "limit 1000", silent.Bootstrap},
	} {
		args := strings.Fields(test.args)
		if !strings.Contains(test.args, silent.Bootstrap) {
			args = append(args, "--console", page)
		}
		code, out, talk := execute(t, "", args...)
		if code != test.code || !strings.Contains(out, test.out) || !strings.Contains(talk, test.talk) || test.out == "" && out != "" {
			t.Errorf("%s: exit %d\n%s%s", test.args, code, out, talk)
		}
	}
}

// oncelog why names the injected fault that duplicated one batch and the one that lost another, although no request was
// rejected. It also explains a single record, or reports that it does not exist.
func TestWhyARecordIsDuplicatedOrLost(t *testing.T) {
	t.Parallel()
	p := start(t, "dev", "--port", "0", "--console-port", "0", "--faults", "--brokers", "3", "--topic", "orders:1") // more connections than the proxy's
	at := strings.TrimPrefix(p.HTTP, "http://")
	for _, step := range []struct{ in, args string }{
		{"", "fault add lose-response api=Produce -b " + at},
		{"a\n", "produce orders --no-idempotence -b " + p.Bootstrap},
		{"", "fault add drop api=Produce -b " + at},
		{"c\n", "produce orders --acks 0 -b " + p.Bootstrap},
		{"", "fault hits 2 --wait 1 -b " + at}, // with acks=0, the command ends before its request arrives
	} {
		if code, _, errOut := execute(t, step.in, strings.Fields(step.args)...); code != cli.ExitOK {
			t.Fatalf("%s: exit %d, %s", step.args, code, errOut)
		}
	}
	code, out, errOut := execute(t, "", "why", "-b", p.Bootstrap, "--console", at)
	lost, duplicated, _ := strings.Cut(out, "\n\n")
	for _, c := range []struct{ got, want string }{
		{lost, "orders-0: records of oncelog are lost"},
		{lost, "the request never reached the broker"},
		{duplicated, "orders-0: the record at offset 1 is a duplicate"},
		{duplicated, "the response was lost, and the client sent the batch again"},
		{duplicated, "enable.idempotence=true"},
	} {
		if code != cli.ExitOK || !strings.Contains(c.got, c.want) {
			t.Errorf("exit %d, %s\n%s\nwant %q", code, errOut, c.got, c.want)
		}
	}
	for _, c := range []struct {
		args      string
		code      int
		out, talk string
	}{
		{"orders:0@1", cli.ExitOK, "A duplicate of offset 0. The broker's response was lost (injected fault 1, ", ""},
		{"orders:0@1 -o json", cli.ExitOK, `{"about":"orders:0@1","text":"A duplicate of offset 0. `, ""},
		{"orders:0@9", cli.ExitFailed, "", "orders-0 has no offset 9 yet: the next record gets offset 2"},
		{"orders:7@0", cli.ExitFailed, "", "topic orders has no partition 7 (it has only partition 0)"},
		{"other:0@0", cli.ExitFailed, "", "topic other does not exist"},
		{"orders:0", cli.ExitUsage, "", "ask about TOPIC:PARTITION@OFFSET"},
		{"orders:0@1 --pid 1", cli.ExitUsage, "", "--pid cannot be used with orders:0@1"},
	} {
		code, out, talk := execute(t, "", append(strings.Fields("why "+c.args), "-b", p.Bootstrap, "--console", at)...)
		if code != c.code || !strings.HasPrefix(out, c.out) || !strings.Contains(talk, c.talk) || c.out == "" && out != "" {
			t.Errorf("why %s: exit %d\n%s%s", c.args, code, out, talk)
		}
	}
}

// An empty list must not pass for "no problem" if the events are incomplete.
func TestWhyNamesItsGapsInEachFormat(t *testing.T) {
	t.Parallel()
	p := start(t, "dev", "--port", "0", "--console-port", "0", "--topic", "orders:1", "--set", "oncelog.events=4")
	for _, value := range []string{"a", "b", "c", "d", "e"} {
		if code, _, talk := execute(t, value, "produce", "orders", "-b", p.Bootstrap); code != cli.ExitOK {
			t.Fatalf("produce: exit %d, %s", code, talk)
		}
	}
	for _, format := range [][]string{nil, {"-o", "json"}} {
		code, _, talk := execute(t, "", append([]string{"why", "-b", p.Bootstrap}, format...)...)
		if code != cli.ExitIncomplete || !strings.Contains(talk, "the events do not cover all writes") {
			t.Errorf("%q: exit %d, %s", format, code, talk)
		}
	}
}

func TestTheOmittedErrorsOfACheckerAreNoGap(t *testing.T) {
	t.Parallel()
	dev := newChanger(t)
	dev.run("", "conformance", "run", "--traces", "", "txn/zombie/3")
	for _, format := range []string{"table", "json"} {
		code, out, talk := execute(t, "", "why", "-o", format, "-b", dev.Bootstrap)
		if code != cli.ExitOK || !strings.Contains(out+talk, "Use --client oncelog-conformance") {
			t.Errorf("%s: exit %d, %s%s", format, code, out, talk)
		}
	}
}

func TestCommandsNameTheTransactionThatAGroupWaitsFor(t *testing.T) {
	t.Parallel()
	p := start(t, "dev", "--port", "0", "--console-port", "0", "--topic", "orders:1")
	const waits = "Group billing waits in orders-0, if it uses read_committed, for transaction job"
	for _, step := range []struct{ args, want string }{
		{"group seek billing orders --to start", ""},
		{"produce orders --txn job --hang", ""},
		{"group describe billing", waits},
		{"why group:billing", waits},
		{"why", waits},
		{"why --group billing", waits},
		{"why", "The broker cannot see"}, // the questions have caused no problem
	} {
		code, out, talk := execute(t, "a\n", append(strings.Fields(step.args), "-b", p.Bootstrap)...)
		if code != cli.ExitOK || !strings.Contains(out+talk, step.want) {
			t.Errorf("%s: exit %d, want %q in:\n%s%s", step.args, code, step.want, out, talk)
		}
	}
}
