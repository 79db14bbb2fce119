package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/oncelog/oncelog/broker/await"
	"github.com/oncelog/oncelog/broker/console"
	"github.com/oncelog/oncelog/cmd/oncelog/changes"
	"github.com/oncelog/oncelog/cmd/oncelog/explain"
	"github.com/oncelog/oncelog/cmd/oncelog/local"
	"github.com/oncelog/oncelog/protocol"
)

// consoleFlags holds the flags of the console command.
type consoleFlags struct {
	listen   string
	registry registryFlags
	tokenFlag
}

const tokenOfPage = "that the page needs beyond this machine, or with TLS, logins or permissions (default: a new one at each start)"

func (a *app) consoleCommand() *cobra.Command {
	var f consoleFlags
	cmd := &cobra.Command{
		Use:   "console",
		Short: "Show any Kafka-compatible cluster in a browser, read-only",
		Long: `Serve a page that shows the topics, newest batches, transactions, producers and groups
of any Kafka-compatible cluster. The page only reads, and sends requests only while it
is open in a browser. oncelog dev already serves this page, with more detail.

The page needs a token if other machines can reach it, if it has a login or a certificate,
or if the cluster has permissions. The printed address contains the token.`,
		Example: "  oncelog console -b localhost:9092\n  oncelog console -b kafka-1:9092 --listen :10092",
		RunE:    func(cmd *cobra.Command, _ []string) error { return a.runConsole(cmd.Context(), &f) },
	}
	cmd.Flags().StringVar(&f.listen, "listen", "localhost:10092", "address of the page, host:port; port 0: any free port")
	f.registry.on(cmd.Flags())
	f.tokenFlag.on(cmd, tokenOfPage)
	a.formatFlag(cmd)
	return a.clientFlagsOn(cmd)
}

// runConsole serves the read-only console page for a cluster until ctx is done. It connects first, so that a wrong
// address is reported immediately.
func (a *app) runConsole(ctx context.Context, f *consoleFlags) (err error) {
	options, err := a.client.options()
	if err != nil {
		return err
	}
	schemas, err := a.schemas(&f.registry)
	if err != nil {
		return err
	}
	client, err := a.dial(ctx)
	if err != nil {
		return err
	}
	client.Close()
	server, _, err := a.client.beforeBrokers(ctx)
	if err != nil {
		return err
	}
	l, err := protocol.Listen(net.Listen, f.listen)
	if err != nil {
		return usage("--listen: %w", err)
	}
	server.Address = l.Addr()
	token, err := f.tokenFor(server)
	if err != nil {
		return errors.Join(err, l.Close())
	}
	forget := shareToken(a.logger(false), f.listen, l.Addr().String(), token)
	defer func() { err = errors.Join(err, forget()) }()
	config := console.Config{
		Client: options, Command: commandName(os.Args[0]), Why: explain.Handler(options, nil), Wait: await.Handler(options, nil), Token: token,
	}
	config.History = explain.RecordHistories(options, nil)
	config.Fixture = changes.FixtureHandler(options)
	if schemas != nil {
		config.Registry, config.Text = schemas.Get, local.TextOf(schemas)
		config.Deserialize = local.DecoderOf(schemas)
	}
	page := console.New(config)
	stop := a.serveOn(l, page)
	defer stop()
	defer page.Close()
	url := pageAt("http://"+local.Localhost(l.Addr().String()), token)
	if a.format == "json" {
		err = a.printJSON(map[string]any{"console": url, "pid": os.Getpid()})
	} else {
		_, err = fmt.Fprintf(a.out, "Console of %s: %s  (Ctrl-C to stop)\n", strings.Join(a.client.brokers, ","), url)
	}
	if err == nil {
		<-ctx.Done()
	}
	return err
}

// pageAt returns the URL of a console page with the token as a query parameter, or url unchanged if the token is empty.
func pageAt(url, token string) string {
	if token == "" {
		return url
	}
	return url + "/?token=" + token
}

// locatePage parses the address of a console page and returns its base URL and the token in its query, if any. It
// accepts host:port, a URL that a broker printed, or a URL from a browser, such as http://localhost:10092/#topics. Of
// several comma-separated addresses, it uses the first.
func locatePage(address string) (page *url.URL, token string, err error) {
	first, _, _ := strings.Cut(strings.TrimSpace(address), ",")
	if !strings.Contains(first, "://") {
		first = "http://" + first
	}
	page, err = url.Parse(first)
	if err != nil {
		return nil, "", usage("%q is not an address, host:port: %w", address, err)
	}
	if page.Host == "" || page.Scheme != "http" && page.Scheme != "https" {
		return nil, "", usage("%q is not an address, host:port", address)
	}
	return &url.URL{Scheme: page.Scheme, Host: page.Host, Path: strings.TrimSuffix(page.Path, "/")}, page.Query().Get("token"), nil
}

// pageURL returns the URL of the console page, including its token, or "" if no page is served.
func (s *localBrokers) pageURL() string {
	if s.console == nil {
		return ""
	}
	return pageAt("http://"+local.Localhost(s.servers[0].listener.Addr().String()), s.token)
}

// besidePage returns a handler that routes /metrics, /healthz and /readyz to node, and all other paths to page.
func besidePage(node http.Handler, page http.Handler) http.Handler {
	mux := http.NewServeMux()
	for _, path := range []string{"/metrics", "/healthz", "/readyz"} {
		mux.Handle(path, node)
	}
	mux.Handle("/", page)
	return mux
}
