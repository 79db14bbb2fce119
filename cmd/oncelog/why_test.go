package main

import (
	"strings"
	"testing"

	"github.com/oncelog/oncelog/broker/console"
	"github.com/oncelog/oncelog/protocol/event"
)

func TestWhyARecordWasRefused(t *testing.T) {
	t.Parallel()
	p := start(t, "dev", "--port", "0", "--console-port", "0", "--topic", "orders:1", "--set", "message.max.bytes=1000")
	if code, _, _ := execute(t, strings.Repeat("a", 2000), "produce", "orders", "-b", p.Bootstrap); code != exitFailed {
		t.Fatalf("produce: exit %d", code)
	}
	if code, _, errOut := execute(t, "", "group", "seek", "billing", "orders", "-b", p.Bootstrap); code != exitOK {
		t.Fatalf("group seek: exit %d, %s", code, errOut)
	}
	silent := start(t, "dev", "--port", "0", "--headless")
	page := strings.TrimPrefix(p.HTTP, "http://")
	for _, test := range []struct {
		args      string
		code      int
		out, talk string
	}{
		{"why -b " + p.Bootstrap, exitOK, "limit 1000", ""},
		{"why -o json -b " + p.Bootstrap, exitOK, `"cause":"batch too large"`, ""},
		{"why --client other -b " + p.Bootstrap, exitOK, "", "No record was rejected, duplicated or lost"},
		{"why --group billing -b " + p.Bootstrap, exitOK, "", "No record was rejected, duplicated or lost"},
		{"why --group biling -b " + p.Bootstrap, exitOK, "", "group biling does not exist; did you mean billing?\n"},
		{"why --group mail -o json -b " + p.Bootstrap, exitOK, "[]\n", "group mail does not exist; these exist: billing\n"},
		{"why --topic other -b " + p.Bootstrap, exitOK, "", "topic other does not exist; these exist: orders\n"},
		{"why -b " + silent.Bootstrap, exitUnreachable, "", "oncelog.events"},
		{"why -b " + p.Bootstrap + " --console " + silent.Bootstrap + "," + page, exitOK, "limit 1000", silent.Bootstrap},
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
		{"", "fault add lose-answer api=Produce -b " + at},
		{"a\n", "produce orders --no-idempotence -b " + p.Bootstrap},
		{"", "fault add drop api=Produce -b " + at},
		{"c\n", "produce orders --acks 0 -b " + p.Bootstrap},
		{"", "fault hits 2 --wait 1 -b " + at}, // with acks=0, the command ends before its request arrives
	} {
		if code, _, errOut := execute(t, step.in, strings.Fields(step.args)...); code != exitOK {
			t.Fatalf("%s: exit %d, %s", step.args, code, errOut)
		}
	}
	code, out, errOut := execute(t, "", "why", "-b", p.Bootstrap, "--console", at)
	lost, duplicated, _ := strings.Cut(out, "\n\n")
	for _, c := range []struct{ got, want string }{
		{lost, "orders-0: records of oncelog are lost"},
		{lost, "the request never reached the broker"},
		{duplicated, "orders-0: the record at offset 1 is a duplicate"},
		{duplicated, "the answer was lost, and the client sent the batch again"},
		{duplicated, "enable.idempotence=true"},
	} {
		if code != exitOK || !strings.Contains(c.got, c.want) {
			t.Errorf("exit %d, %s\n%s\nwant %q", code, errOut, c.got, c.want)
		}
	}
	for _, c := range []struct {
		args      string
		code      int
		out, talk string
	}{
		{"orders:0@1", exitOK, "A copy of offset 0. The broker's answer was lost (injected fault 1, ", ""},
		{"orders:0@1 -o json", exitOK, `{"about":"orders:0@1","text":"A copy of offset 0. `, ""},
		{"orders:0@9", exitFailed, "", "orders-0 has no offset 9 yet: the next record gets offset 2"},
		{"orders:7@0", exitFailed, "", "topic orders has no partition 7 (it has only partition 0)"},
		{"other:0@0", exitFailed, "", "topic other does not exist"},
		{"orders:0", exitUsage, "", "ask about TOPIC:PARTITION@OFFSET"},
		{"orders:0@1 --pid 1", exitUsage, "", "--pid cannot be used with orders:0@1"},
	} {
		code, out, talk := execute(t, "", append(strings.Fields("why "+c.args), "-b", p.Bootstrap, "--console", at)...)
		if code != c.code || !strings.HasPrefix(out, c.out) || !strings.Contains(talk, c.talk) || c.out == "" && out != "" {
			t.Errorf("why %s: exit %d\n%s%s", c.args, code, out, talk)
		}
	}
}

// TestWhyLeavesOutThePage checks that the event filter of oncelog why honors --client, and matches the console page's
// own client only if --client names it.
func TestWhyLeavesOutThePage(t *testing.T) {
	for _, c := range []struct {
		asked, refused string
		want           bool
	}{
		{"", "shop", true},
		{"", console.ClientID, false},
		{"shop", "shop", true},
		{"shop", "bank", false},
		{console.ClientID, console.ClientID, true},
	} {
		f := whyFlags{client: c.asked, pid: -1}
		if got := f.wants(&event.Event{Client: c.refused}); got != c.want {
			t.Errorf("--client %q explains a refusal of %q: %t, want %t", c.asked, c.refused, got, c.want)
		}
	}
}

// An empty list must not pass for "no problem" if the events are incomplete.
func TestWhyNamesItsGapsInEachFormat(t *testing.T) {
	t.Parallel()
	p := start(t, "dev", "--port", "0", "--console-port", "0", "--topic", "orders:1", "--set", "oncelog.events=4")
	for _, value := range []string{"a", "b", "c", "d", "e"} {
		if code, _, talk := execute(t, value, "produce", "orders", "-b", p.Bootstrap); code != exitOK {
			t.Fatalf("produce: exit %d, %s", code, talk)
		}
	}
	for _, format := range [][]string{nil, {"-o", "json"}} {
		_, _, talk := execute(t, "", append([]string{"why", "-b", p.Bootstrap}, format...)...)
		if !strings.Contains(talk, "the events do not cover all writes") {
			t.Errorf("%q: %s", format, talk)
		}
	}
}
