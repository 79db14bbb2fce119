package e2e

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/testkit/explain"
)

// explained returns the history of a transactional id, decoded from the JSON output of txn explain.
func explained(t *testing.T, p *process, id string) (s explain.History) {
	t.Helper()
	code, out, errOut := execute(t, "", "txn", "explain", id, "-b", p.Bootstrap, "--console", strings.TrimPrefix(p.HTTP, "http://"), "-o", "json")
	if code != cli.ExitOK {
		t.Fatalf("explain: exit %d, %s", code, errOut)
	}
	if err := json.Unmarshal([]byte(out), &s); err != nil {
		t.Fatal(err)
	}
	return s
}

// txn explain describes a transaction that its producer left open, find-hanging does not count it as hanging, and txn
// abort and txn expire each abort it by its transactional id.
func TestAnOpenTransactionIsExplainedAndEnded(t *testing.T) {
	t.Parallel()
	p := start(t, "dev", "--port", "0", "--console-port", "0", "--topic", "orders:1")
	for _, end := range []string{"abort", "expire"} {
		if code, _, errOut := execute(t, "a\nb\n", "produce", "orders", "--txn", "pay", "--hang", "-b", p.Bootstrap); code != cli.ExitOK {
			t.Fatalf("produce: exit %d, %s", code, errOut)
		}
		s := explained(t, p, "pay")
		if s.State != "Ongoing" || s.LeftMs <= 0 || len(s.Held) != 1 || s.Held[0].First != s.Held[0].LastStable || s.Held[0].HighWatermark != s.Held[0].First+2 || len(s.Unknown) != 0 {
			t.Errorf("open: %+v", s)
		}
		for _, test := range []struct {
			args string
			code int
			want string
		}{
			{"txn find-hanging", cli.ExitOK, "0 of 1 open transactions hang"},
			{"txn find-hanging --max-transaction-timeout 1ns", cli.ExitFailed, "1 of 1 open transactions hang"},
			{"txn abort orders:0 --start-offset " + strings.TrimSpace(cli.Cells(s.Held[0].First)[0]), cli.ExitFailed,
				"does not hang: it belongs to pay"},
			{"txn abort orders:0 --start-offset 999", cli.ExitFailed, "open ones begin at "},
			{"txn " + end + " pay", cli.ExitOK, "InitProducerId"},
			{"txn " + end + " pay", cli.ExitFailed, "pay has no open transaction; its state is CompleteAbort"},
			{"txn " + end + " nobody", cli.ExitFailed, "TRANSACTIONAL_ID_NOT_FOUND"},
		} {
			if code, _, errOut := execute(t, "", append(strings.Fields(test.args), "-b", p.Bootstrap)...); code != test.code || !strings.Contains(errOut, test.want) {
				t.Errorf("%s: exit %d, %s; want %d, %s", test.args, code, errOut, test.code, test.want)
			}
		}
		s = explained(t, p, "pay")
		// The markers are written concurrently with the rejection of InitProducerId, so either can come last.
		steps := slices.DeleteFunc(slices.Clone(s.History), func(step explain.Step) bool {
			return strings.Contains(step.Text, "CONCURRENT_TRANSACTIONS")
		})
		if s.State != "CompleteAbort" || len(s.Held) != 0 || !strings.Contains(steps[len(steps)-1].Text, "every marker is written") {
			t.Errorf("after %s: %+v", end, s)
		}
	}
	if s := explained(t, p, "nobody"); s.State != "Unknown" || len(s.History) != 0 {
		t.Errorf("an id that nobody used: %+v", s)
	}
}

// On a broker with --faults, txn expire makes the transaction time out.
func TestExpireIsATimeoutWhereFaultsAreTaken(t *testing.T) {
	t.Parallel()
	p := start(t, "dev", "--port", "0", "--console-port", "0", "--faults", "--topic", "orders:1")
	if code, _, errOut := execute(t, "a\n", "produce", "orders", "--txn", "pay", "--hang", "-b", p.Bootstrap); code != cli.ExitOK {
		t.Fatalf("produce: exit %d, %s", code, errOut)
	}
	code, _, errOut := execute(t, "", "txn", "expire", "pay", "-b", p.Bootstrap, "--console", strings.TrimPrefix(p.HTTP, "http://"))
	if code != cli.ExitOK || !strings.Contains(errOut, "has timed out") {
		t.Fatalf("expire: exit %d, %s", code, errOut)
	}
	s := explained(t, p, "pay")
	if !slices.ContainsFunc(s.History, func(s explain.Step) bool { return s.What == "timeout" && s.Fences != "" }) {
		t.Errorf("no timeout in %+v", s.History)
	}
}

// The advice for a transactional id with a leading dash can be pasted.
func TestAdviceForAnIDWithALeadingDash(t *testing.T) {
	t.Parallel()
	dev := newChanger(t, "--topic", "orders:1")
	dev.run("a\n", "produce", "orders", "--txn=-x", "--hang")
	_, _, errOut := execute(t, "", "txn", "abort", "orders:0", "--start-offset", "0", "-b", dev.Bootstrap)
	_, advice, _ := strings.Cut(errOut, "oncelog txn abort ")
	code, out, errOut := execute(t, "", append([]string{"txn", "abort", "-b", dev.Bootstrap}, strings.Fields(advice)...)...)
	if code != cli.ExitOK || !strings.Contains(out, "CompleteAbort") {
		t.Errorf("txn abort %s: exit %d, %s%s", advice, code, out, errOut)
	}
}
