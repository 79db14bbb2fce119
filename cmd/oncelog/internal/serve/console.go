package serve

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/changes"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/local"
	"github.com/oncelog/oncelog/internal/freeport"
	"github.com/oncelog/oncelog/internal/httpaccess"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/testkit/await"
	"github.com/oncelog/oncelog/testkit/console"
)

// consoleFlags holds the flags of the console command.
type consoleFlags struct {
	listen   string
	registry cli.RegistryFlags
	cli.TokenFlag
}

const tokenOfPage = "that the console needs beyond this machine, or with TLS, logins or permissions (default: a new one at each start)"

// ConsoleCommand returns the command "oncelog console".
func ConsoleCommand(a *cli.App) *cobra.Command {
	var f consoleFlags
	cmd := &cobra.Command{
		Use:   "console",
		Short: "Show any Kafka-compatible cluster in a browser, read-only",
		Long: `Serve the web console, which shows the topics, newest batches, transactions, producers and groups
of any Kafka-compatible cluster. The console only reads, and sends requests only while it
is open in a browser. oncelog dev already serves the console, with more detail.

The console needs a token if other machines can reach it, if it has a login or a certificate,
or if the cluster has permissions. The printed address contains the token; in the last two
cases, it does so only on a terminal and in JSON.`,
		Example: "  oncelog console -b localhost:9092\n  oncelog console -b kafka-1:9092 --listen :10092",
		RunE:    func(cmd *cobra.Command, _ []string) error { return runConsole(cmd.Context(), a, &f) },
	}
	cmd.Flags().StringVar(&f.listen, "listen", "localhost:10092", "address of the console, host:port; port 0: any free port")
	f.registry.On(cmd.Flags())
	f.TokenFlag.On(cmd, tokenOfPage)
	a.FormatFlag(cmd)
	return a.ClientFlagsOn(cmd)
}

// runConsole serves the read-only console page for a cluster until ctx is done. It connects first, so that a wrong
// address is reported immediately.
func runConsole(ctx context.Context, a *cli.App, f *consoleFlags) (err error) {
	options, err := a.Client.Options()
	if err != nil {
		return err
	}
	schemas, err := a.Schemas(&f.registry)
	if err != nil {
		return err
	}
	client, err := a.Dial(ctx)
	if err != nil {
		return err
	}
	client.Close()
	server, _, err := beforeBrokers(ctx, &a.Client)
	if err != nil {
		return err
	}
	l, err := protocol.Listen(freeport.ListenAt, f.listen)
	if err != nil {
		return listenError("serve the console", err, "--listen")
	}
	server.Address = l.Addr()
	token, err := tokenFor(&f.TokenFlag, server)
	if err != nil {
		return errors.Join(err, l.Close())
	}
	forget := shareToken(newLogger(a, false), f.listen, l.Addr().String(), token)
	defer func() { err = errors.Join(err, forget()) }()
	options = append(options, kgo.ClientID(console.ClientID)) // so that its requests are neither drawn nor listed as problems
	config := console.Config{
		Client: options, Command: commandName(os.Args[0]), Wait: await.Handler(await.Config{Reach: options}), Token: token,
	}
	console.AttachExplanations(&config)
	config.Fixture = changes.FixtureHandler(options)
	if schemas != nil {
		config.Registry, config.Text = schemas.Get, local.TextOf(schemas)
		config.Deserialize = local.DecoderOf(schemas)
	}
	page := console.New(config)
	stop := serveOn(a, l, page)
	defer stop()
	defer page.Close()
	url := "http://" + local.Localhost(l.Addr().String())
	if hidesToken(a, server.Credentials || server.Restricted) {
		url += " (its token is " + hiddenToken + ")"
	} else {
		url = cli.PageAt(url, token)
	}
	if a.Format == "json" {
		err = a.PrintJSON(map[string]any{"console": url, "pid": os.Getpid()})
	} else {
		_, err = fmt.Fprintf(a.Out, "Console of %s: %s  (Ctrl-C to stop)\n", strings.Join(a.Client.Brokers, ","), url)
	}
	if err == nil {
		<-ctx.Done()
	}
	return err
}

// pageURL returns the URL of the console page, including its token unless that is hidden, or "" if no page is served.
func (s *localBrokers) pageURL() string {
	if s.console == nil {
		return ""
	}
	url := "http://" + local.Localhost(s.servers[0].listener.Addr().String())
	if s.hidden {
		return url
	}
	return cli.PageAt(url, s.token)
}

// handlerOf returns the handler of one HTTP server: the console page, if there is one, beside the routes of a broker.
func (s *localBrokers) handlerOf(one *server) http.Handler {
	if one.own == nil {
		return s.console
	}
	mux := http.NewServeMux()
	mux.Handle("/healthz", one.own)
	mux.Handle("/readyz", one.own)
	mux.HandleFunc("/metrics", func(w http.ResponseWriter, r *http.Request) {
		if s.restricted && httpaccess.Check(r, s.token) != nil {
			w.Header().Set("WWW-Authenticate", "Bearer")
			http.Error(w, metricsNeedToken, http.StatusUnauthorized)
			return
		}
		one.own.ServeHTTP(w, r)
	})
	if s.console != nil {
		mux.Handle("/", s.console)
	}
	return mux
}

const metricsNeedToken = "the metrics need a token, because they name topics and this broker has logins or permissions: " +
	"start it with --token-file FILE, and send the header Authorization: Bearer TOKEN"
