//go:build unix

package e2e

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/admin"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/internal/freeport"
)

// POST /api/reset on the console page deletes all topics, repeatedly, with one broker and with three. The speed of a
// reset is tested in broker/brokertest, where a busy machine has no effect.
func TestResetBetweenTests(t *testing.T) {
	long(t)
	t.Parallel()
	for _, brokers := range []string{"1", "3"} {
		t.Run(brokers, func(t *testing.T) {
			p := start(t, "dev", "--brokers", brokers, "--port", "0", "--console-port", "0")
			client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(p.Bootstrap, ",")...))
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			var topics []string
			for i := range 10 {
				topics = append(topics, fmt.Sprint("t", i))
			}
			for range 3 {
				if made, err := kadm.NewClient(client).CreateTopics(t.Context(), 1, -1, nil, topics...); err != nil || made.Error() != nil {
					t.Fatal(err, made.Error())
				}
				for _, step := range []struct{ in, args string }{{"a\n", "produce t0 --txn pay-1"}, {"", "consume t0 -e -g readers"}} {
					if code, _, errOut := execute(t, step.in, append(strings.Fields(step.args), "-b", p.Bootstrap)...); code != cli.ExitOK {
						t.Fatalf("%s: exit %d, %s", step.args, code, errOut)
					}
				}
				response, err := http.Post(p.Console+"/api/reset", "", nil)
				if err != nil {
					t.Fatal(err)
				}
				if err := response.Body.Close(); err != nil || response.StatusCode != http.StatusNoContent {
					t.Fatalf("%s, %v", response.Status, err)
				}
				if left, err := kadm.NewClient(client).ListTopicsWithInternal(t.Context()); err != nil || len(left) > 0 {
					t.Fatalf("topics %v, %v are left", left.Names(), err)
				}
			}
		})
	}
}

// oncelog reset removes all fault rules, restarts a broker that one of them killed, and leaves only the partition of --topic.
func TestResetEndsFaults(t *testing.T) {
	t.Parallel()
	f := newFaulty(t, "--brokers", "3")
	var rule proxy.NewRule
	f.fault(&rule, "add", "kill", "node=1")
	f.fault(&rule, "add", "lose-response", "api=Produce", "times=all")
	if code, out, errOut := execute(t, "", "reset", "-b", f.control); code != cli.ExitOK || !strings.HasPrefix(out, "Deleted all topics") {
		t.Fatalf("reset: exit %d, %s%s", code, out, errOut)
	}
	var rules proxy.Rules
	if f.fault(&rules, "list"); len(rules.Rules) > 0 {
		t.Errorf("rules %v are left", rules)
	}
	var status admin.ClusterStatus
	runJSON(t, f.p, &status, "cluster", "status")
	if len(status.Brokers) != 3 || status.Partitions != 1 {
		t.Errorf("%+v, want three brokers and one partition", status)
	}
}

// oncelog reset also deletes the topics of a cluster whose brokers run as separate processes (--processes).
func TestResetOfProcesses(t *testing.T) {
	t.Parallel()
	p := start(t, "dev", "--brokers", "3", "--processes", "--port", "0", "--console-port", "0")
	if code, _, errOut := execute(t, "", "topic", "create", "orders", "-b", p.Bootstrap); code != cli.ExitOK {
		t.Fatalf("topic create: exit %d, %s", code, errOut)
	}
	if code, _, errOut := execute(t, "", "reset", "-b", strings.TrimPrefix(p.Console, "http://")); code != cli.ExitOK {
		t.Fatalf("reset: exit %d, %s", code, errOut)
	}
	var topics []any
	if runJSON(t, p, &topics, "topic", "list"); len(topics) > 0 {
		t.Errorf("topics %v are left", topics)
	}
	stopCleanly(t, p)
}

// clock, reset and why accept the console page's URL as users copy it from a terminal or a browser, with a token or a
// fragment. wait rejects it, and a reset fails with a misspelled parameter or on another server.
func TestCommandsTakeTheAddressThatABrowserShows(t *testing.T) {
	t.Parallel()
	p := start(t, "dev", "--port", "0", "--console-port", "0")
	for _, address := range []string{p.Console + "/?token=x", p.Console + "/#topics", p.Console + "/?token=x#topics", p.Console + "/"} {
		for _, step := range []struct{ args, want string }{
			{"clock +1h", "The clock is 1h0m0s ahead."},
			{"reset", "Deleted all topics"},
			{"clock", "The clock is not ahead."},
		} {
			code, out, errOut := execute(t, "", append(strings.Fields(step.args), "-b", address)...)
			if code != cli.ExitOK || !strings.Contains(out, step.want) {
				t.Errorf("%s -b %s: exit %d, %q, %s; want %q", step.args, address, code, out, errOut, step.want)
			}
		}
		if code, _, errOut := execute(t, "", "why", "-b", p.Bootstrap, "--console", address); code != cli.ExitOK {
			t.Errorf("why --console %s: exit %d, %s", address, code, errOut)
		}
	}
	code, _, errOut := execute(t, "", "wait", "records", "orders", "-b", p.Console)
	if code != cli.ExitUsage || !strings.Contains(errOut, "needs that of a broker") {
		t.Errorf("wait -b %s: exit %d, %q; want %d", p.Console, code, errOut, cli.ExitUsage)
	}
	response, err := http.Post(p.Console+"/api/reset?fixtur=shop.jsonl", "", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusBadRequest {
		t.Errorf("a reset with a misspelled parameter: %s, want that it is refused", response.Status)
	}
	other := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer other.Close()
	if code, _, errOut := execute(t, "", "reset", "-b", other.URL); code != cli.ExitFailed ||
		!strings.Contains(errOut, "nothing was deleted") {
		t.Errorf("a reset of another server: exit %d, %q; want %d", code, errOut, cli.ExitFailed)
	}
}

// oncelog reset and clear succeed only where oncelog.reset.enable allows it. Otherwise, or if the address is unreachable
// or invalid, the error says what to do.
func TestResetSaysWhyNot(t *testing.T) {
	serve := func(args ...string) string {
		p := start(t, append([]string{"serve", "--set", "listeners=PLAINTEXT://localhost:0", "--set", "log.dirs=" + filepath.Join(t.TempDir(), "data"), "--http", "localhost:0"}, args...)...)
		return strings.TrimPrefix(p.HTTP, "http://")
	}
	off := start(t, "dev", "--port", "0", "--console-port", "0", "--set", "oncelog.reset.enable=false")
	unused, err := freeport.Address()
	if err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		what, address string
		code          int
		want          string
	}{
		{"serve", serve(), cli.ExitFailed, "--set oncelog.reset.enable=true"},
		{"serve with a page", serve("--set", "oncelog.events=100"), cli.ExitFailed, "--set oncelog.reset.enable=true"},
		{"serve that allows it", serve("--set", "oncelog.reset.enable=true"), cli.ExitOK, ""},
		{"the image", serve("--container"), cli.ExitOK, ""},
		{"the image that does not", serve("--container", "--set", "oncelog.reset.enable=false"), cli.ExitFailed,
			"--set oncelog.reset.enable=true"},
		{"dev that does not", strings.TrimPrefix(off.Console, "http://"), cli.ExitFailed, "--set oncelog.reset.enable=true"},
		{"nobody", unused, cli.ExitUnreachable, "start oncelog dev"},
		{"no address", "local host", cli.ExitUsage, "host:port"},
	} {
		for _, command := range []string{"reset", "clear"} {
			if code, _, errOut := execute(t, "", command, "-b", test.address); code != test.code || !strings.Contains(errOut, test.want) {
				t.Errorf("%s, %s: exit %d, %q; want %d and %q", command, test.what, code, errOut, test.code, test.want)
			}
		}
	}
}

// A running produce or consume fails when a reset deletes its topic or group, and names the reset as the likely cause.
func TestCommandsSayThatAResetEndedThem(t *testing.T) {
	long(t)
	t.Parallel()
	p := start(t, "dev", "--port", "0", "--console-port", "0")
	file := filepath.Join(t.TempDir(), "z.jsonl")
	if err := os.WriteFile(file, []byte(`{"topic":"z","value":"a"}`), 0o600); err != nil {
		t.Fatal(err)
	}
	reset := func() {
		if code, _, errOut := execute(t, "", "reset", "--console", p.Console, "--fixture", file); code != cli.ExitOK {
			t.Fatalf("reset: exit %d, %s", code, errOut)
		}
	}
	reset()
	for _, args := range []string{"produce z", "consume z", "consume z -g readers", "consume z --share workers --offset start"} {
		ctx, cancel := context.WithTimeout(t.Context(), hangs)
		defer cancel()
		in, typed := io.Pipe()
		input := io.MultiReader(strings.NewReader("before\n"), in)
		printed, out := io.Pipe()
		var errOut lines
		ended := make(chan int, 1)
		go func() {
			defer out.Close()
			ended <- run(ctx, append(strings.Fields(args), "-b", p.Bootstrap), input, out, &errOut)
		}()
		if _, err := bufio.NewReader(printed).ReadString('\n'); err != nil {
			t.Fatalf("%s has printed nothing: %s", args, &errOut)
		}
		reset()
		go func() {
			fmt.Fprintln(typed, "c")
			typed.Close()
		}()
		_, err := io.Copy(io.Discard, printed)
		in.Close()
		if code := <-ended; err != nil || code != cli.ExitFailed || !strings.Contains(errOut.String(), "was deleted, perhaps by a reset") {
			t.Errorf("%s: exit %d, %v, %s", args, code, err, &errOut)
		}
	}
}
