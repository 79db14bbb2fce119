package e2e

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
)

// says runs a command, and returns its standard output. It must end with code, and print want on standard error.
func (c changer) says(code int, want string, args ...string) string {
	c.Helper()
	got, out, errOut := execute(c.T, "", append(args, "-b", c.Bootstrap)...)
	if got != code || !strings.Contains(errOut, want) {
		c.Errorf("%q: exit %d, %s; want %d, %s", args, got, errOut, code, want)
	}
	return out
}

// withOldAndNew starts a broker. Both partitions of its topic orders have a record of three hours ago, and a new one.
func withOldAndNew(t *testing.T) changer {
	c := newChanger(t, "--topic", "orders:2")
	for _, p := range []string{"0", "1"} {
		old := fmt.Sprintf(`{"value": "old%s", "timestamp": %d}`, p, time.Now().Add(-3*time.Hour).UnixMilli())
		c.run(old, "produce", "orders", "-p", p, "--input", "json")
		c.run("new"+p, "produce", "orders", "-p", p)
	}
	return c
}

func TestCommandsTakeEverydayInput(t *testing.T) {
	t.Parallel()
	c := withOldAndNew(t)
	hourAgo := time.Now().Add(-time.Hour).Format(time.RFC3339)
	for from, want := range map[string]string{"start": "old1 new1 ", "1": "new1 ", "-1": "new1 ", "1h ago": "new1 ", hourAgo: "new1 "} {
		if got := c.run("", "consume", "orders", "-p", "1", "-o", from, "-e", "-f", "%s "); got != want {
			t.Errorf("from %s: %q, want %q", from, got, want)
		}
	}
	for _, since := range []string{"1h", "1h ago", hourAgo} {
		if got := c.run("", "save", "--since", since); strings.Contains(got, "old0") || !strings.Contains(got, "new0") {
			t.Errorf("since %s: %s", since, got)
		}
	}
	if got := c.run("", "why", "orders-1@1"); !strings.Contains(got, "One record from oncelog") {
		t.Errorf("why: %s", got)
	}
	c.says(cli.ExitUsage, "a past time", "save", "--since", "2999-01-01")
	c.says(cli.ExitFailed, "has no partition 2 (it has 0-1)", "consume", "orders", "-p", "2", "-e")
	c.says(cli.ExitUsage, "cannot be used with --group", "consume", "orders", "-p", "1", "-g", "g")
	c.says(cli.ExitUsage, "one argument too many: oncelog find takes only TEXT; write oncelog find 'TEXT' --topic", "find", "orders", "ord-1")
	c.says(cli.ExitUsage, "echo VALUE | oncelog produce TOPIC", "produce", "orders", "hello")
}

func TestSeekShowsOldAndNewOffsets(t *testing.T) {
	t.Parallel()
	c := withOldAndNew(t)
	seek := func(code int, want string, flags ...string) {
		t.Helper()
		c.says(code, want, append([]string{"group", "seek", "billing", "orders"}, flags...)...)
	}
	seek(cli.ExitOK, "group billing is new", "-p", "1", "--to", "start")
	seek(cli.ExitOK, "orders-0: none -> 1\norders-1: 0 -> 1 (skips 1)\n", "--to", "1h ago")
	now := time.Now().Unix()
	for _, number := range []int64{now, now * 1000} {
		seek(cli.ExitUsage, fmt.Sprintf("write @%d for the time", now*1000), "--to", fmt.Sprint(number))
	}
	seek(cli.ExitFailed, "has no partition 2", "-p", "0,2", "--to", "start")
	seek(cli.ExitOK, "orders-0: 1 -> 2", "-p", "0", "--to", "9999999999999")
	seek(cli.ExitOK, "orders-0: 2 -> 0\norders-1: 1 -> 0\n", "--to", "start")
	seek(cli.ExitOK, "orders-0: 0 -> 2 (skips 2)\norders-1: 0 -> 2 (skips 2)\n", "--to", "latest")
	for _, signed := range []string{"-10", "-2", "-1", "-0", "+0", "+1"} {
		seek(cli.ExitUsage, "--to cannot be a number with a sign, such as "+signed, "--to", signed)
	}
	seek(cli.ExitOK, "orders-0: 2 -> 1\norders-1: 2 -> 1\n", "--to", "-1h")
	seek(cli.ExitOK, "orders-0: 1 -> 0\norders-1: 1 -> 0\n", "--to", "earliest")

	c.run("", "consume", "orders", "--share", "packers", "-o", "start", "-n", "4")
	c.run("", "group", "seek", "packers", "orders", "--to", "1")
	c.says(cli.ExitOK, "orders-1: 1 -> 0\n", "group", "seek", "packers", "orders", "-p", "1", "--to", "start")
}

func TestProduceKnowsNoOffsetWithoutAcknowledgement(t *testing.T) {
	t.Parallel()
	c := newChanger(t, "--topic", "orders:1")
	for _, tt := range []struct{ flags, want string }{
		{"--acks 1", "orders 0 0\n"},
		{"--acks 0", "orders 0 -1\n"},
		{"--acks 0 -o json", `{"topic":"orders","partition":0,"offset":-1}` + "\n"},
	} {
		code, out, errOut := execute(t, "a\n", strings.Fields("produce orders -b "+c.Bootstrap+" "+tt.flags)...)
		if code != cli.ExitOK || out != tt.want {
			t.Errorf("%s: exit %d and %q, want %q\n%s", tt.flags, code, out, tt.want, errOut)
		}
	}
}

func TestGroupListHasTheLagOfThePage(t *testing.T) {
	t.Parallel()
	c := withOldAndNew(t)
	c.run("aborted", "produce", "orders", "-p", "0", "--txn", "t", "--abort")
	c.run("last", "produce", "orders", "-p", "0")
	c.stored("orders", 5) // the marker has been written
	c.run("", "group", "seek", "billing", "orders", "-p", "0", "--to", "start")
	if got := c.run("", "group", "list", "--lag"); !strings.HasSuffix(got, " 3+\n") {
		t.Errorf("three records follow the commit, and a partition has no commit:\n%s", got)
	}
	mustMatch(t, c.run("", "group", "describe", "billing"), `orders\s+1\s+-\s+[1-9]\s+-\s`) // no lag without a commit
	if got := c.run("", "group", "list", "--lag", "-o", "json"); !strings.Contains(got, `"lag":3,"progress":"behind"`) {
		t.Errorf("as JSON: %s", got)
	}
	if got := c.run("", "group", "list") + c.run("", "group", "list", "-o", "json"); strings.Contains(strings.ToLower(got), "lag") {
		t.Errorf("the output for scripts has changed:\n%s", got)
	}
}

func TestThePageFindsThePartitionOfAKey(t *testing.T) {
	t.Parallel()
	c := newChanger(t, "--topic", "orders:6")
	keys := []string{`"text": "4711"`, `"base64": "AAAAAAAAEmc="`, `"text": ""`, `"base64": "AAAAAAcC/w=="`, `"text": "a"`, `"text": "A"`}
	find := func(key string) string { return `{"topic": "orders", "find_key": true, "key": {` + key + `}}` }
	for p, key := range keys {
		c.call("POST /api/record", find(key), 204, "")
		c.call("POST /api/record", fmt.Sprintf(`{"topic": "orders", "partition": %d, "key": {%s}}`, p, key), 200, `"offset":0`)
	}
	for p, key := range keys {
		c.call("POST /api/record", find(key), 200, fmt.Sprintf(`"partition":%d,"offset":0`, p))
	}
	c.call("POST /api/record", `{"topic": "orders", "find_key": true}`, 400, "requires a topic and a key")
	c.call("POST /api/record", `{"topic": "none", "find_key": true, "key": {"text": "a"}}`, 409, "none")
}

// withBrokers runs oncelog as a child process with ONCELOG_BROKERS, and returns all that it prints. It must succeed.
func withBrokers(t *testing.T, brokers string, args ...string) string {
	t.Helper()
	cmd := command(t, args...)
	cmd.Env = append(cmd.Env, cli.BrokersVariable+"="+brokers)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%q: %v: %s", args, err, out)
	}
	return string(out)
}

func TestAVariableNamesTheBrokers(t *testing.T) {
	t.Parallel()
	c := newChanger(t, "--faults")
	c.run("", "topic", "create", "orders")
	for _, step := range [][2]string{{"topic list", "orders"}, {"__complete consume o", "orders"}, {"fault list", ""}, {"reset", "Deleted"}} {
		if got := withBrokers(t, c.Bootstrap+", "+c.Bootstrap, strings.Fields(step[0])...); !strings.Contains(got, step[1]) {
			t.Fatalf("%s: %s", step[0], got)
		}
	}
	if got := c.run("", "topic", "list"); strings.Contains(got, "orders") {
		t.Errorf("after the reset: %s", got)
	}
}

func TestAnInheritedVariableRedirectsNothing(t *testing.T) {
	t.Parallel()
	c := newChanger(t)
	other, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	reached := make(chan bool, 1)
	go func() {
		conn, err := other.Accept()
		if reached <- err == nil; err == nil {
			conn.Close()
		}
	}()
	file := filepath.Join(t.TempDir(), "client.properties")
	if err := os.WriteFile(file, []byte("bootstrap.servers="+c.Bootstrap), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{
		{"topic", "list", "-b", c.Bootstrap},
		{"topic", "list", "--command-config", file},
		{"demo", "run", "billing", "--assert-only"},
	} {
		withBrokers(t, other.Addr().String(), args...)
	}
	dev := command(t, "dev", "--isolated", "--port", "0", "--console-port", "0", "--topic", "orders:1", "-o", "json") // as in test packages
	dev.Env = append(dev.Env, cli.BrokersVariable+"="+other.Addr().String())
	launchCommand(t, dev).awaitBanner(t)
	if other.Close(); <-reached {
		t.Error("a command has connected to the inherited address")
	}
}
