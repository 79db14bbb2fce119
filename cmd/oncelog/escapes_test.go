package main

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
)

func TestLogLinesEscapeWhatTerminalsObey(t *testing.T) {
	const name = "a\u009b\u202e\x7f\U000e0001\n é日"
	var out bytes.Buffer
	(&app{err: &out}).logger(false).Warn("refused", "client", name)
	var line struct{ Client string }
	if err := json.Unmarshal(out.Bytes(), &line); err != nil || line.Client != name {
		t.Errorf("%s has the client %q, %v", &out, line.Client, err)
	}
	if want := `"a\u009b\u202e\u007f\udb40\udc01\n é日"`; !strings.Contains(out.String(), want) {
		t.Errorf("got %q, want %s in it", &out, want)
	}
}

func TestALineBreakInANameBeginsNoLineOfAnError(t *testing.T) {
	p := start(t, "dev", "--port", "0", "--console-port", "0")
	defer p.end()
	const name = "a\nforged"
	for _, args := range [][]string{
		{"group", "delete", name}, {"group", "describe", name}, {"topic", "describe", name}, {"topic", "create", name},
		{"txn", "describe", name}, {"wait", "group", name, "--members", "1", "--timeout", "300ms"},
		{"wait", "group", "g", "--topic=" + name, "--timeout", "300ms"},
	} {
		if code, _, errOut := execute(t, "", append(args, "-b", p.Bootstrap)...); code == exitOK || strings.Contains(errOut, "\nforged") {
			t.Errorf("%q: exit %d, %s", args, code, errOut)
		}
	}
}
