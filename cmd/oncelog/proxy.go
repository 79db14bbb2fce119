package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/proxy"
)

// proxyFlags holds the flags that configure a proxy: its upstream brokers, its listener and its fault rules.
type proxyFlags struct {
	upstream   []string
	listen     string
	advertised string
	rules      []string
	file       string
	verbose    bool
	cert, key  string // TLS certificate and key of the listener for clients
}

func (f *proxyFlags) on(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringSliceVar(&f.upstream, "upstream", nil, "bootstrap brokers, host:port; the proxy finds the others")
	flags.StringVar(&f.listen, "listen", "localhost:19092", "address for clients; each broker gets one of the next ports, or any free one with port 0")
	flags.StringVar(&f.advertised, "advertised-host", "", "host name that clients get for the proxy (default: the one that they connected to)")
	flags.StringVar(&f.cert, "listen-cert", "", "accept clients with TLS: file with the certificate of the proxy (PEM)")
	flags.StringVar(&f.key, "listen-key", "", "file with its key (PEM)")
	flags.StringArrayVar(&f.rules, "fault", nil, `a fault rule, such as "lose-answer api=Produce topic=orders" (repeat)`)
	flags.StringVar(&f.file, "faults", "", "file of fault rules, one a line, or a JSON array of objects")
	flags.BoolVarP(&f.verbose, "verbose", "v", false, "log connections and faults to standard error")
}

// rulesHelp describes the syntax of fault rules; docs/faults.md has the same content.
const rulesHelp = `A rule is a fault, then key=value in any order. Faults of requests:
  drop          the request does not reach the broker       then=close|hang
  lose-answer   the broker executes the request; its answer is lost
                                                            then=close|hang
  duplicate     the request is sent again, on a new connection
                                                            after=1s
  delay         the request or its answer comes late        for=2s
  reorder       the request waits until others overtake it  behind=1 for=10s
  close         the connection ends after the request, or within the answer
  hold          the request waits: oncelog fault next ID    for=10s
  error         the client gets an error                    code=NAME
  delay, close and error also take at=request|answer.
  unknown-id    a schema registry does not have the schema of a record
  drop, lose-answer, delay and hold can affect a registry: api=SchemaRegistry.

Which requests, where a name may end in *:
  api=Produce,EndTxn client= topic= partition= group= txid= pid= seq= node=
How many of them, by default only the first:
  times=3|all         the first three, or all
  nth=5               start with the fifth
  per=client          count separately for each client; also connection,
                      group, partition, pid, txid
  chance=0.1 seed=7   select one in ten at random

Faults of brokers and transactions start at once. With api= they start when such
a request comes, with at=answer when it was answered. A lasting fault ends after
for=10s, or when you remove its rule.
  kill, pause, isolate             a broker: node=, or topic= for the leader
  slow-disk, fail-disk             its disk: by=200ms, as=broken|full
  hold-coordinator, hold-markers   transactions that end: txid= topic=
  expire, bump-epoch               one transactional id: txid=
  clock                            time passes for timeouts: by=60s

oncelog dev --faults supports all of them. In front of other brokers, a proxy
supports those of requests, and bump-epoch.`

func (a *app) proxyCommand() *cobra.Command {
	var f proxyFlags
	var control controlFlags
	cmd := &cobra.Command{
		Use:   "proxy --upstream BROKER",
		Short: "Run a proxy that injects faults, in front of any brokers",
		Long: `Run a proxy in front of any Kafka-compatible brokers. It listens on one port for
each broker and rewrites their addresses, so clients that connect to the proxy stay
with it. Clients log in to the broker through the proxy (SASL). For TLS, the proxy needs a
certificate (--listen-cert), and --tls to connect to the brokers with TLS, too. Each rule counts the requests that match it, so the
same rules hit the same requests when the clients repeat their work.

` + rulesHelp,
		Example: "  oncelog proxy --upstream localhost:9092 --fault 'lose-answer api=Produce topic=orders'\n  oncelog proxy --upstream localhost:9092 --faults rules.txt -v",
		Args:    exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.proxy(cmd.Context(), &f, &control)
		},
	}
	a.client.secureOn(cmd.PersistentFlags())
	f.on(cmd)
	cmd.Flags().StringVar(&control.address, "control", "", "serve oncelog fault and oncelog monitor here, such as "+defaultControl+" (default: not served)")
	control.tokenFlag.on(cmd, tokenOfControl+" (default: a new one, where the page would need one)")
	a.formatFlag(cmd)
	return cmd
}

// proxy starts the fault proxy and its optional control port, prints their addresses, and serves until ctx is done.
func (a *app) proxy(ctx context.Context, f *proxyFlags, control *controlFlags) (err error) {
	config, err := a.proxyConfig(f)
	if err != nil {
		return err
	}
	access, err := a.accessToControl(ctx, f, control, &config)
	if err != nil {
		return err
	}
	p, err := openProxy(config)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, p.Close()) }()
	banner := map[string]any{"version": version, "bootstrap": p.Address(), "upstream": f.upstream, "pid": os.Getpid()}
	message := fmt.Sprintf("%s · proxy\n  Kafka      %s (before %s)\n", title(), p.Address(), strings.Join(f.upstream, ","))
	if control.address != "" {
		c, failure := access.serve(p, control.address)
		if failure != nil {
			return usage("--control: %w", failure)
		}
		forget := shareToken(a.logger(f.verbose), control.address, c.Address(), access.token)
		defer func() { err = errors.Join(err, forget(), c.Close()) }()
		banner["control"] = c.Address()
		message += fmt.Sprintf("  Control    %s (oncelog fault, oncelog monitor)\n", c.Address())
		if access.isNew {
			banner["token"] = access.token
			message += fmt.Sprintf("  Token      %s (oncelog's commands find it by themselves)\n", access.token)
		}
		if access.late != nil {
			message += "             No broker responds yet. The token is needed only if they require logins or permissions.\n"
		}
	}
	if a.format == "json" {
		err = a.printJSON(banner)
	} else {
		_, err = fmt.Fprintln(a.out, message+"(Ctrl-C to stop)")
	}
	if err == nil {
		<-ctx.Done()
	}
	return err
}

// A controlAccess holds the access policy of the control port.
type controlAccess struct {
	token string
	isNew bool       // the user does not know the token yet
	late  *lateGuard // nil if the decision was made at the start
}

// serve starts the proxy's control server at address. It requires the token, if any: always, or with a lateGuard only
// once the brokers are known to restrict their clients.
func (c controlAccess) serve(p *proxy.Proxy, address string) (*proxy.Control, error) {
	if c.late != nil {
		return proxy.ServeBehind(p, address, c.late.guard)
	}
	return proxy.Serve(p, address, c.token)
}

// accessToControl decides whether the control port needs a token, and returns that policy. A token in --token-file is
// always required. If the decision depends on brokers that have not responded yet, it installs a lateGuard in config.
func (a *app) accessToControl(ctx context.Context, f *proxyFlags, control *controlFlags, config *proxy.Config) (controlAccess, error) {
	var c controlAccess
	if control.address == "" {
		return c, nil
	}
	if control.file != "" {
		token, err := control.token()
		return controlAccess{token: token}, err
	}
	upstream, seeds := a.client, kgo.SeedBrokers(f.upstream...)
	upstream.timeout = findTime
	server, unknown, err := upstream.beforeBrokers(ctx, seeds)
	if err != nil {
		return c, err
	}
	server.Credentials = server.Credentials || f.cert != ""
	if server.Address, err = net.ResolveTCPAddr("tcp", control.address); err != nil {
		return c, usage("--control must be host:port: %w", err)
	}
	if c.token, err = control.tokenFor(server); err != nil {
		return c, err
	}
	c.isNew = c.token != ""
	if server.Restricted = false; unknown && !server.NeedsToken() {
		c.late = newLateGuard(config, c.token, func(ctx context.Context) (brokerAccess, error) { return upstream.probeAccess(ctx, seeds) })
	}
	return c, nil
}

// openProxy opens a proxy. It returns a usage error if the proxy cannot listen on its port.
func openProxy(config proxy.Config) (*proxy.Proxy, error) {
	p, err := proxy.Open(config)
	var listening *net.OpError
	switch {
	case errors.As(err, &listening):
		return nil, usage("start the proxy: %w; choose another port (--listen), or 0 for a free one", err)
	case err != nil:
		return nil, fmt.Errorf("start the proxy: %w", err)
	}
	return p, nil
}

// proxyConfig builds the configuration of a proxy from the flags, including its validated fault rules, TLS and login.
func (a *app) proxyConfig(f *proxyFlags) (config proxy.Config, err error) {
	if len(f.upstream) == 0 {
		return config, usage("--upstream is missing; name the brokers behind the proxy, such as --upstream localhost:9092")
	}
	rules, err := f.allRules()
	if err != nil {
		return config, err
	}
	config = proxy.Config{Upstream: f.upstream, Listen: f.listen, Advertise: f.advertised, Faults: new(fault.Set), Logger: a.logger(f.verbose)}
	for _, r := range rules {
		if err := config.Check(r); err != nil {
			return config, usage("%w", err)
		}
		if _, err := config.Faults.Add(r); err != nil {
			return config, usage("%w", err)
		}
	}
	secure, login, err := a.client.access()
	if err != nil {
		return config, err
	}
	config.Login = login
	if f.cert != "" {
		pair, err := tls.LoadX509KeyPair(f.cert, f.key)
		if err != nil {
			return config, usage("--listen-cert and --listen-key: %w", err)
		}
		accept := &tls.Config{Certificates: []tls.Certificate{pair}}
		config.Listener = func(network, address string) (net.Listener, error) { return tls.Listen(network, address, accept) }
	}
	if secure != nil {
		config.Dial = (&tls.Dialer{NetDialer: &net.Dialer{Timeout: 10 * time.Second}, Config: secure}).DialContext
	}
	return config, nil
}

// allRules parses and returns the fault rules of --fault, followed by those of the --faults file.
func (f *proxyFlags) allRules() (rules []fault.Rule, err error) {
	for _, line := range f.rules {
		r, err := fault.Parse(line)
		if err != nil {
			return nil, usage("--fault %q: %w", line, err)
		}
		rules = append(rules, r)
	}
	if f.file == "" {
		return rules, nil
	}
	more, err := readRules("--faults", f.file)
	return append(rules, more...), err
}

// readRules reads and parses a file of fault rules, which must contain at least one. flag names the flag in error messages.
func readRules(flag, file string) ([]fault.Rule, error) {
	content, err := os.ReadFile(file)
	if err != nil {
		return nil, usage("%s: %w", flag, err)
	}
	rules, err := fault.ParseFile(content)
	if err != nil {
		return nil, usage("%s %s: %w", flag, file, err)
	}
	if len(rules) == 0 {
		return nil, usage("%s: no rules in %s", flag, file)
	}
	return rules, nil
}
