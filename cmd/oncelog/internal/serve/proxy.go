package serve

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
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/internal/textfile"
)

// ProxyFlags holds the flags that configure a proxy: its upstream brokers, its listener and its fault rules.
type ProxyFlags struct {
	Upstream   []string
	listen     string
	advertised string
	rules      []string
	file       string
	verbose    bool
	cert, key  string // TLS certificate and key of the listener for clients
}

// On adds the flags of a proxy to cmd.
func (f *ProxyFlags) On(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringSliceVar(&f.Upstream, "upstream", nil, "bootstrap brokers, host:port; the proxy finds the others")
	flags.StringVar(&f.listen, "listen", "localhost:19092", "address for clients; each broker gets one of the next ports, or any free one with port 0")
	flags.StringVar(&f.advertised, "advertised-host", "", "host name that clients get for the proxy (default: the one that they connected to)")
	flags.StringVar(&f.cert, "listen-cert", "", "accept clients with TLS: file with the certificate of the proxy (PEM)")
	flags.StringVar(&f.key, "listen-key", "", "file with its key (PEM)")
	flags.StringArrayVar(&f.rules, "fault", nil, `a fault rule, such as "lose-response api=Produce topic=orders" (repeat)`)
	flags.StringVar(&f.file, "faults", "", "file of fault rules, one a line, or a JSON array of objects")
	flags.BoolVarP(&f.verbose, "verbose", "v", false, "log connections and faults to standard error")
}

// RulesHelp describes the syntax of fault rules; docs/reference/faults.md has the same content.
const RulesHelp = `A rule is a fault, then key=value in any order. Faults of requests:
  drop          the request does not reach the broker       then=close|hang
  lose-response the broker executes the request; its response is lost
                                                            then=close|hang
  duplicate     the request is sent again, on a new connection
                                                            after=1s
  delay         the request or its response comes late      for=2s
  reorder       the request waits until others overtake it  behind=1 for=10s
  close         the connection ends after the request, or within the response
  hold          the request waits: oncelog fault next ID    for=10s
  error         the client gets an error                    code=NAME
  delay, close and error also take at=request|response.
  unknown-id    a schema registry does not have the schema of a record
  drop, lose-response, delay and hold can affect a registry: api=SchemaRegistry.

Which requests. A * in a name stands for any text; quote it, as in 'txid=pay*':
  api=Produce,EndTxn client= topic= partition= group= txid= pid= seq= node=
  idle=no|any         skip a Fetch without records, and an OffsetCommit that
                      changes no offset, as most rules do; or hit those too
How many of them, by default only the first:
  times=3|all         the first three, or all
  nth=5               start with the fifth
  per=client          count separately for each client; also connection,
                      group, partition, pid, txid
  chance=0.1 seed=7   select one in ten at random

Faults of brokers and transactions start at once. With api= they start when such
a request arrives or, with at=response, when the broker has responded. A lasting fault ends after
for=10s, or when you remove its rule.
  kill, pause, isolate             a broker: node=, or topic= for the leader
  slow-disk, fail-disk             its disk: by=200ms, as=broken|full
  hold-coordinator, hold-markers   transactions that end: txid= topic=
  expire, bump-epoch               one transactional id: txid=
  clock                            time passes for timeouts: by=60s

oncelog dev --faults supports all of them. In front of other brokers, a proxy
supports those of requests, and bump-epoch.`

// ProxyCommand returns the command "oncelog proxy".
func ProxyCommand(a *cli.App) *cobra.Command {
	var f ProxyFlags
	var control cli.ControlFlags
	cmd := &cobra.Command{
		Use:   "proxy --upstream BROKER",
		Short: "Run a proxy that injects faults, in front of any brokers",
		Long: `Run a proxy in front of any Kafka-compatible brokers. It listens on one port for
each broker and rewrites their addresses, so clients that connect to the proxy stay
with it. Clients log in to the broker through the proxy (SASL). For TLS, the proxy needs a
certificate (--listen-cert), and --tls to connect to the brokers with TLS, too. Each rule counts the requests that match it, so the
same rules hit the same requests when the clients repeat their work.

` + RulesHelp,
		Example: "  oncelog proxy --upstream localhost:9092 --fault 'lose-response api=Produce topic=orders'\n" +
			"  oncelog proxy --upstream localhost:9092 --faults rules.txt -v",
		Args: cli.Exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return runProxy(cmd.Context(), a, &f, &control)
		},
	}
	a.Client.SecureOn(cmd.PersistentFlags())
	f.On(cmd)
	cmd.Flags().StringVar(&control.Address, "control", "",
		"serve oncelog fault and oncelog monitor here, such as "+cli.DefaultControl+" (default: not served)")
	control.TokenFlag.On(cmd, cli.TokenOfControl+" (default: a new one, where the console would need one)")
	a.FormatFlag(cmd)
	return cmd
}

// runProxy starts the fault proxy and its optional control port, prints their addresses, and serves until ctx is done.
func runProxy(ctx context.Context, a *cli.App, f *ProxyFlags, control *cli.ControlFlags) (err error) {
	obeyMemoryLimit(1, 1)
	config, err := ProxyConfig(a, f)
	if err != nil {
		return err
	}
	access, err := accessToControl(ctx, a, f, control, &config)
	if err != nil {
		return err
	}
	p, err := OpenProxy(config)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, p.Close()) }()
	banner := map[string]any{"version": cli.Version, "bootstrap": p.Address(), "upstream": f.Upstream, "pid": os.Getpid()}
	message := fmt.Sprintf("%s · proxy\n  Kafka      %s (before %s)\n", cli.Title(), p.Address(), strings.Join(f.Upstream, ","))
	if control.Address != "" {
		c, failure := access.serve(p, control.Address)
		if failure != nil {
			return cli.Usage("--control: %w", failure)
		}
		forget := shareToken(newLogger(a, f.verbose), control.Address, c.Address(), access.token)
		defer func() { err = errors.Join(err, forget(), c.Close()) }()
		banner["control"] = c.Address()
		message += fmt.Sprintf("  Control    %s (oncelog fault, oncelog monitor)\n", c.Address())
		if access.isNew && access.hidden {
			message += fmt.Sprintf("  Token      %s\n", hiddenToken)
		} else if access.isNew {
			banner["token"] = access.token
			message += fmt.Sprintf("  Token      %s (oncelog's commands find it by themselves)\n", access.token)
		}
		if access.late != nil {
			message += "             No broker responds yet. The token is needed only if they require logins or permissions.\n"
		}
	}
	if a.Format == "json" {
		err = a.PrintJSON(banner)
	} else {
		_, err = fmt.Fprintln(a.Out, message+"(Ctrl-C to stop)")
	}
	if err == nil {
		<-ctx.Done()
	}
	return err
}

// A controlAccess holds the access policy of the control port.
type controlAccess struct {
	token  string
	isNew  bool       // the user does not know the token yet
	hidden bool       // the banner omits the token
	late   *lateGuard // nil if the decision was made at the start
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
func accessToControl(
	ctx context.Context, a *cli.App, f *ProxyFlags, control *cli.ControlFlags, config *proxy.Config,
) (controlAccess, error) {
	var c controlAccess
	if control.Address == "" {
		return c, nil
	}
	if control.File != "" {
		token, err := control.Token()
		return controlAccess{token: token}, err
	}
	upstream, seeds := a.Client, kgo.SeedBrokers(f.Upstream...)
	upstream.Timeout = cli.FindTime
	server, unknown, err := beforeBrokers(ctx, &upstream, seeds)
	if err != nil {
		return c, err
	}
	c.hidden = hidesToken(a, server.Credentials || server.Restricted)
	server.Credentials = server.Credentials || f.cert != ""
	if server.Address, err = net.ResolveTCPAddr("tcp", control.Address); err != nil {
		return c, cli.Usage("--control must be host:port: %w", err)
	}
	if c.token, err = tokenFor(&control.TokenFlag, server); err != nil {
		return c, err
	}
	c.isNew = c.token != ""
	if server.Restricted = false; unknown && !server.NeedsToken() {
		c.late = newLateGuard(config, c.token, func(ctx context.Context) (brokerAccess, error) { return probeAccess(ctx, &upstream, seeds) })
	}
	return c, nil
}

// OpenProxy opens a proxy. It returns a usage error if the proxy cannot listen on its port.
func OpenProxy(config proxy.Config) (*proxy.Proxy, error) {
	p, err := proxy.Open(config)
	var listening *net.OpError
	switch {
	case errors.As(err, &listening):
		return nil, listenError("start the proxy", err, "--listen")
	case err != nil:
		return nil, fmt.Errorf("start the proxy: %w", err)
	}
	return p, nil
}

// ProxyConfig builds the configuration of a proxy from the flags, including its validated fault rules, TLS and login.
func ProxyConfig(a *cli.App, f *ProxyFlags) (config proxy.Config, err error) {
	if len(f.Upstream) == 0 {
		return config, cli.Usage("--upstream is missing; name the brokers behind the proxy, such as --upstream localhost:9092")
	}
	rules, err := f.allRules()
	if err != nil {
		return config, err
	}
	config = proxy.Config{Upstream: f.Upstream, Listen: f.listen, Advertise: f.advertised, Faults: new(fault.Set),
		Logger: newLogger(a, f.verbose)}
	for _, r := range rules {
		if err := config.Check(r); err != nil {
			return config, cli.Usage("%w", err)
		}
		if _, err := config.Faults.Add(r); err != nil {
			return config, cli.Usage("%w", err)
		}
	}
	secure, login, err := a.Client.Access()
	if err != nil {
		return config, err
	}
	config.Login = login
	if f.cert != "" {
		pair, err := f.keyPair()
		if err != nil {
			return config, cli.Usage("--listen-cert and --listen-key: %w", err)
		}
		config.TLS = &tls.Config{Certificates: []tls.Certificate{pair}}
	}
	if secure != nil {
		config.Dial = (&tls.Dialer{NetDialer: &net.Dialer{Timeout: 10 * time.Second}, Config: secure}).DialContext
	}
	return config, nil
}

// keyPair reads the files of --listen-cert and --listen-key.
func (f *ProxyFlags) keyPair() (tls.Certificate, error) {
	chain, err := cli.ReadPEM(f.cert)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := cli.ReadPEM(f.key)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(chain, key)
}

// allRules parses and returns the fault rules of --fault, followed by those of the --faults file.
func (f *ProxyFlags) allRules() (rules []fault.Rule, err error) {
	for _, line := range f.rules {
		r, err := fault.Parse(line)
		if err != nil {
			return nil, cli.Usage("--fault %q: %w", line, err)
		}
		rules = append(rules, r)
	}
	if f.file == "" {
		return rules, nil
	}
	more, err := ReadRules("--faults", f.file)
	return append(rules, more...), err
}

// ReadRules reads and parses a file of fault rules, which must contain at least one. flag names the flag in error messages.
func ReadRules(flag, file string) ([]fault.Rule, error) {
	content, err := textfile.ReadFile(file, fault.MaxFile)
	if err != nil {
		return nil, cli.Usage("%s: %w", flag, err)
	}
	rules, err := fault.ParseFile(content)
	if err != nil {
		return nil, cli.Usage("%s %s: %w", flag, file, err)
	}
	if len(rules) == 0 {
		return nil, cli.Usage("%s: no rules in %s", flag, file)
	}
	return rules, nil
}
