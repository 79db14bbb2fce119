//go:build unix

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/admin"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/local"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/serve"
	"github.com/oncelog/oncelog/internal/freeport"
	"github.com/oncelog/oncelog/internal/pagelookup"
	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/testkit/console"
)

// pageCommands lists each command that uses a page, with its arguments. In this order, each finds the state that it needs.
var pageCommands = []struct{ name, args string }{
	{"group describe", "packers"}, {"txn explain", "pay-1"}, {"txn expire", "pay-1"}, {"why", ""}, {"why", "orders:0@0"},
	{"wait group", "readers --topic orders --timeout 1s"}, {"wait idle", "--timeout 1s"},
	{"demo run", "payments"}, {"monitor", ""},
	{"fault add", "drop api=Produce"}, {"fault list", ""}, {"fault hits", ""}, {"fault next", "1"}, {"fault remove", "1"},
	{"fault end", "1"}, {"fault clear", ""}, {"run", ""}, {"clock", "+1h"}, {"clear", ""}, {"reset", ""},
}

// Every oncelog command with the flag --token-file, except those that serve a console page themselves, is listed in pageCommands.
func TestPageCommandsAreComplete(t *testing.T) {
	t.Parallel()
	serving := []string{"serve", "console", "proxy"} // their token is that of their own server
	var check func(*cobra.Command)
	check = func(cmd *cobra.Command) {
		for _, below := range cmd.Commands() {
			check(below)
		}
		name := strings.TrimPrefix(cmd.CommandPath(), "oncelog ")
		listed := slices.ContainsFunc(pageCommands, func(c struct{ name, args string }) bool { return c.name == name })
		if cmd.Flag("token-file") != nil && !cmd.HasSubCommands() && !listed && !slices.Contains(serving, name) {
			t.Errorf("%s is not in pageCommands", name)
		}
	}
	check(rootCommand(new(cli.App)))
}

// A bystander is the page of a broker that no command names. It records the requests that it gets.
type bystander struct {
	address string
	seen    lines
}

// serveBystander serves the console page of the broker other on l, through a proxy that records all requests. It stores
// a token for that address, where commands can find it.
func serveBystander(t *testing.T, l net.Listener, other *process) *bystander {
	t.Helper()
	target, err := url.Parse(other.Console)
	if err != nil {
		t.Fatal(err)
	}
	b, page := &bystander{address: l.Addr().String()}, httputil.NewSingleHostReverseProxy(target)
	server := &httptest.Server{Listener: l, Config: &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(&b.seen, "%s %s %q\n", r.Method, r.URL, r.Header.Get("Authorization"))
		page.ServeHTTP(w, r)
	})}}
	server.Start()
	t.Cleanup(server.Close)
	forget, err := cli.RecordPage(cli.PageRecord{Addresses: cli.BrokerNames(b.address), Token: "the stored token of the bystander"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := forget(); err != nil {
			t.Error(err)
		}
	})
	return b
}

// mustBeUntouched fails the test if the unrelated broker's console page got any request but GET /identity
// without a token.
func (b *bystander) mustBeUntouched(t *testing.T) {
	t.Helper()
	for line := range strings.Lines(b.seen.String()) {
		if line != "GET /identity \"\"\n" {
			t.Errorf("the page of another broker got %s", line)
		}
	}
}

// withPortAbove calls open, which starts a broker and returns its address, up to five times until the broker's default
// console page port is free. It returns that broker's address and a listener on that port.
func withPortAbove(t *testing.T, open func() string) (address string, above net.Listener) {
	t.Helper()
	for range 5 {
		address = open()
		at, err := net.ResolveTCPAddr("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		at.Port = cli.ConsolePort(at.Port)
		l, err := net.Listen("tcp", at.String())
		if err == nil {
			return address, l
		}
		t.Log(err) // another program has the port
	}
	t.Fatal("found no free port beside a broker")
	return "", nil
}

// embed opens a broker in this process and returns its address. The broker reports the console pages in list; if list
// is nil, it cannot report any, like Kafka.
func embed(t *testing.T, list *pagelookup.List) string {
	t.Helper()
	b, err := broker.Open(t.Context(), broker.Config{FS: vfs.NewMem(), Pages: list, Properties: map[string]string{
		"listeners": "PLAINTEXT://127.0.0.1:0", "log.dirs": "/data", "cluster.id": "same", serve.RebalanceDelaySetting: "0",
	}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := b.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
	return b.Addr().String()
}

// prepareForPageCommands creates a topic, a share group, a group that commits nothing and an open transaction.
func prepareForPageCommands(t *testing.T, address string) {
	t.Helper()
	if code, _, errOut := execute(t, "", "topic", "create", "orders", "-b", address); code != cli.ExitOK {
		t.Fatal(errOut)
	}
	lockFour(t, &process{Bootstrap: address})
	client, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.TransactionalID("pay-1"), kgo.DefaultProduceTopic("orders"),
		kgo.ConsumerGroup("readers"), kgo.ConsumeTopics("orders"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	if err := client.PollFetches(t.Context()).Err(); err != nil {
		t.Fatal(err)
	}
	if err := client.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	if err := client.ProduceSync(t.Context(), kgo.StringRecord("open")).FirstErr(); err != nil {
		t.Fatal(err)
	}
}

// An interrupter cancels a command at its first output.
type interrupter struct {
	lines
	cancel context.CancelFunc
}

func (i *interrupter) Write(p []byte) (int, error) {
	defer i.cancel()
	return i.lines.Write(p)
}

// runPageCommand runs the oncelog command name with args against the broker at address, with a console page token if it
// takes one, and returns its exit code and all that it has printed. It interrupts demo run and monitor at their first
// output.
func runPageCommand(t *testing.T, name, args, address string) (code int, printed string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), hangs)
	defer cancel()
	out := &interrupter{cancel: func() {}}
	if name == "demo run" || name == "monitor" {
		out.cancel = cancel
	}
	line := append(strings.Fields(name+" "+args), "-b", address)
	cmd, _, err := rootCommand(new(cli.App)).Find(strings.Fields(name))
	if err != nil {
		t.Fatal(err)
	}
	if cmd.Flag("against") != nil {
		line[len(line)-2] = "--against"
	}
	if cmd.Flag("token-file") != nil {
		file := filepath.Join(t.TempDir(), "token")
		if err := os.WriteFile(file, []byte("the token that the user has given"), 0o600); err != nil {
			t.Fatal(err)
		}
		line = append(line, "--token-file", file)
	}
	if name == "run" { // its flags end at the program, which it looks for only after it has reached the page
		line = append(line, "no-such-program")
	}
	code = run(ctx, line, strings.NewReader(""), out, out)
	return code, out.String()
}

// Commands that use a console page send no token and no change to another broker that has the same cluster id and
// serves its page on the named broker's default page port.
func TestCommandsLeaveAnotherBrokerAlone(t *testing.T) {
	t.Parallel()
	other := start(t, "dev", "--port", "0", "--console-port", "0", "--faults", "--set", "cluster.id=same", "--topic", "kept")
	dev := func(args ...string) func(*testing.T, *pagelookup.List) string {
		return func(t *testing.T, _ *pagelookup.List) string {
			p := start(t, append([]string{"dev", "--port", "0", "--console-port", "0", "--set", "cluster.id=same"}, args...)...)
			return strings.Split(p.Bootstrap, ",")[0]
		}
	}
	cases := map[string]struct {
		open          func(*testing.T, *pagelookup.List) string
		found, probed bool // whether the commands find the broker's page, and whether they probe the bystander
		long          bool
	}{
		"page elsewhere":  {open: dev("--faults"), found: true},
		"another product": {open: func(t *testing.T, _ *pagelookup.List) string { return embed(t, nil) }, long: true},
		"mapped ports":    {open: func(t *testing.T, list *pagelookup.List) string { return embed(t, list) }, probed: true, long: true},
		"no page":         {open: dev("--headless"), long: true},
		"three brokers":   {open: dev("--faults", "--brokers", "3"), found: true, long: true},
		"processes":       {open: dev("--faults", "--brokers", "3", "--processes"), found: true, long: true},
		"behind a proxy": {found: true, long: true, open: func(t *testing.T, _ *pagelookup.List) string {
			return start(t, "proxy", "--upstream", dev("--faults")(t, nil), "--listen", "localhost:0").Bootstrap
		}},
	}
	for _, name := range slices.Sorted(maps.Keys(cases)) {
		t.Run(name, func(t *testing.T) {
			test, list := cases[name], new(pagelookup.List)
			if test.long {
				long(t)
			}
			address, above := withPortAbove(t, func() string { return test.open(t, list) })
			list.Set(pagelookup.At(pagelookup.NewID(), above.Addr())) // outside its container, another broker has this port
			bystander := serveBystander(t, above, other)
			prepareForPageCommands(t, address)
			for _, c := range pageCommands {
				before := bystander.seen.String()
				code, printed := runPageCommand(t, c.name, c.args, address)
				for range 5 { // wait has only a tenth of its timeout to look for reasons, which a busy machine can use up
					if c.name == "wait group" && test.probed && bystander.seen.String() == before {
						code, printed = runPageCommand(t, c.name, c.args+" --timeout 5s", address)
					}
				}
				if probed := bystander.seen.String() != before; probed != test.probed {
					t.Errorf("%s has looked at the other page: %t, want %t\n%s", c.name, probed, test.probed, printed)
				}
				if needsPage := slices.Contains([]string{"clear", "reset", "clock", "fault add", "why"}, c.name) && c.args != "orders:0@0"; needsPage {
					if found := code == cli.ExitOK; found != test.found || !found && code != cli.ExitUnreachable {
						t.Errorf("%s: exit %d, %s", c.name, code, printed)
					}
				}
				if watch := strings.Contains(printed, "Watch it in"); c.name == "demo run" && watch != test.found {
					t.Errorf("demo run: %s", printed)
				}
			}
			bystander.mustBeUntouched(t)
			if _, topics, _ := execute(t, "", "topic", "list", "-b", address); strings.Contains(topics, "orders") == test.found {
				t.Errorf("topics after the reset: %s", topics)
			}
		})
	}
	if _, topics, _ := execute(t, "", "topic", "list", "-b", other.Bootstrap); !strings.Contains(topics, "kept") {
		t.Errorf("the other broker has the topics %s", topics)
	}
}

// Cluster commands do not touch another cluster with the same id that has taken the port in the stale cluster.json of a
// killed process.
func TestClusterCommandsLeaveAnotherClusterAlone(t *testing.T) {
	t.Parallel()
	other := start(t, "dev", "--port", "0", "--console-port", "0", "--faults")
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	bystander, dir := serveBystander(t, l, other), t.TempDir()
	file, err := json.Marshal(local.Control{
		ClusterID: other.ClusterID, Control: "http://" + bystander.address + "/api/cluster", PageID: pagelookup.NewID(), Token: "secret",
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, local.ControlFile), file, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, cmd := range admin.ClusterFaultCommands(new(cli.App)) {
		line := strings.Fields("cluster " + strings.ReplaceAll(cmd.Use, "BROKER", "1"))
		if code, _, errOut := execute(t, "", append(line, "--dir", dir)...); code != cli.ExitFailed ||
			!strings.Contains(errOut, "is not running") {
			t.Errorf("%s: exit %d, %s", line, code, errOut)
		}
	}
	bystander.mustBeUntouched(t)
}

// oncelog reset finds the console page 1000 above the broker's port if the broker, in a container,
// reports one that is unreachable from outside.
func TestCommandsFindThePageAtItsDefaultPort(t *testing.T) {
	t.Parallel()
	list := new(pagelookup.List)
	address, above := withPortAbove(t, func() string { return embed(t, list) })
	reset := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNoContent) })
	page := console.New(console.Config{Client: []kgo.Opt{kgo.SeedBrokers(address)}, Reset: reset})
	defer page.Close()
	unused, err := freeport.Address()
	if err != nil {
		t.Fatal(err)
	}
	list.Set(pagelookup.At("inside", net.TCPAddrFromAddrPort(netip.MustParseAddrPort(unused))))
	server := &httptest.Server{Listener: above, Config: &http.Server{Handler: pagelookup.Identify("inside", page)}}
	server.Start()
	defer server.Close()
	if code, _, errOut := execute(t, "", "reset", "-b", address); code != cli.ExitOK {
		t.Errorf("exit %d, %s", code, errOut)
	}
}

// Commands without Kafka credentials find the console page of a broker with TLS and logins. Another user of the system
// can use it too, but only with the page's token.
func TestCommandsFindThePageWithoutALogin(t *testing.T) {
	p := start(t, "dev", "--port", "0", "--console-port", "0", "--tls", "--user", "alice:secret", "--faults")
	_, token, _ := strings.Cut(p.Console, "?token=")
	file := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(file, []byte(token), 0o600); err != nil {
		t.Fatal(err)
	}
	must := func(want int, line string, more ...string) {
		t.Helper()
		if code, _, errOut := execute(t, "", slices.Concat(strings.Fields(line), more, []string{"-b", p.Bootstrap})...); code != want {
			t.Errorf("%s: exit %d, %s; want %d", line, code, errOut, want)
		}
	}
	must(cli.ExitOK, "fault add kill node=1")
	must(cli.ExitOK, "reset") // the broker is down, but this user has started it
	t.Setenv("TMPDIR", t.TempDir())
	must(cli.ExitFailed, "clock +1h")
	must(cli.ExitOK, "fault add drop api=ApiVersions times=all", "--token-file", file)
	must(cli.ExitOK, "fault clear", "--token-file", file)
}

// A broker that requires a client certificate cannot be queried for its console page, so oncelog reset -b with its
// address works only for the user who runs it. Another user is told to pass the page's address.
func TestCommandsWithoutACertificate(t *testing.T) {
	p := start(t, "dev", "--port", "0", "--console-port", "0", "--tls", "--set", "ssl.client.auth=required")
	if code, _, errOut := execute(t, "", "reset", "-b", p.Bootstrap); code != cli.ExitOK {
		t.Errorf("exit %d, %s", code, errOut)
	}
	t.Setenv("TMPDIR", t.TempDir())
	code, _, errOut := execute(t, "", "reset", "-b", p.Bootstrap)
	if code != cli.ExitUnreachable || !strings.Contains(errOut, "address of its console") || strings.Contains(errOut, "--tls-cert") {
		t.Errorf("another user: exit %d, %s", code, errOut)
	}
}

// With the address of an oncelog proxy as -b, fault add sends its rule to the proxy's control port, and reset reaches
// the broker behind it.
func TestCommandsFindTheControlPortOfAProxy(t *testing.T) {
	t.Parallel()
	p := start(t, "dev", "--port", "0", "--console-port", "0")
	front := start(t, "proxy", "--upstream", p.Bootstrap, "--listen", "localhost:0", "--control", "127.0.0.1:0")
	for _, line := range []string{"fault add drop api=Produce", "reset"} {
		if code, _, errOut := execute(t, "", append(strings.Fields(line), "-b", front.Bootstrap)...); code != cli.ExitOK {
			t.Errorf("%s: exit %d, %s", line, code, errOut)
		}
	}
	if _, rules, _ := execute(t, "", "fault", "list", "-b", front.Control); !strings.Contains(rules, "drop api=Produce") {
		t.Errorf("the proxy has the rules %s", rules)
	}
}

// oncelog cluster acts on the cluster that -b names. If that has no temporary directory, it asks for --dir and leaves
// alone the only cluster that has one.
func TestClusterCommandsFindTheClusterOfTheNamedBroker(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	temporary := start(t, "dev", "--port", "0", "--console-port", "0", "--faults")
	named := start(t, "dev", "--port", "0", "--console-port", "0", "--faults", "--log-dirs", t.TempDir())
	code, _, errOut := execute(t, "", "cluster", "kill", "1", "-b", named.Bootstrap)
	if code != cli.ExitUsage || !strings.Contains(errOut, "--dir") {
		t.Errorf("exit %d, %s", code, errOut)
	}
	code, out, errOut := execute(t, "", "cluster", "processes", "-b", temporary.Bootstrap)
	if code != cli.ExitOK || !strings.Contains(out, "running") {
		t.Errorf("exit %d, %s%s", code, out, errOut)
	}
}
