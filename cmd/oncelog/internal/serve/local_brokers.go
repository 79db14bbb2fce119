package serve

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/broker/rig"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/local"
	"github.com/oncelog/oncelog/internal/freeport"
	"github.com/oncelog/oncelog/internal/httpaccess"
	"github.com/oncelog/oncelog/internal/pagelookup"
	"github.com/oncelog/oncelog/log/vfs"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/console"
)

// CloseTimeout bounds a clean shutdown; after it, the process exits as if killed, which loses nothing that was
// acknowledged. The broker spends at most a quarter of the time on transferring leadership, and then closes its
// partitions, which takes seconds for a few hundred on a busy machine.
const CloseTimeout = 20 * time.Second

// localBrokers holds the brokers that one command runs on this machine, and its HTTP servers.
type localBrokers struct {
	app     *cli.App
	cluster *local.Cluster
	began   time.Time
	logger  *slog.Logger
	servers []*server
	console *console.Server // the page for all brokers, on each server; nil if there is none
	token   string          // required by the page; empty if it needs none
	hidden  bool            // the banner omits the token
	forget  []func() error  // remove the records by which other commands find the page and the schema registry

	restricted bool // the brokers have logins or permissions, so their metrics need the token too

	pages pagelookup.List // the pages that the brokers report to commands

	registry string   // URL of the schema registry; empty if there is none
	warnings []string // for the JSON banner, from which the test packages show them
}

// A server serves HTTP on one port.
type server struct {
	address  string // as configured
	listener net.Listener
	own      http.Handler // one broker's own routes beside the page; nil if there is only the page
	stop     func()
}

// runBrokers starts the nodes of a cluster in this process, calls ready, serves until ctx is done, and shuts them down.
// withConsole enables the console for development: anyone who can reach the HTTP port then sees the topics' records.
// The console is also served if oncelog.events keeps events or oncelog.reset.enable allows resets.
func runBrokers(
	ctx context.Context, a *cli.App, f *brokerFlags, c *local.Cluster, withConsole bool, ready func(*localBrokers, *rig.Rig) error,
) error {
	r := new(rig.Rig)
	c.Brokers = local.Here{Rig: r}
	s := &localBrokers{app: a, began: time.Now(), cluster: c, logger: newLogger(a, f.verbose), warnings: slices.Clone(f.warnings)}
	s.pages.Set(f.clusterPage...)
	err := s.open(ctx, f, r, withConsole)
	if f.troubles && c.Events != nil {
		defer newTroubleLog(s.logger).follow(c.Events)()
	}
	if err == nil {
		err = ready(s, r)
	}
	if err == nil {
		<-ctx.Done()
	}
	err = errors.Join(withFileLimit(err), s.close())
	closing, cancel := context.WithTimeout(context.Background(), CloseTimeout)
	defer cancel()
	return errors.Join(err, cli.NotSaved(r.Close(closing)))
}

// open starts the brokers, then the HTTP servers.
func (s *localBrokers) open(ctx context.Context, f *brokerFlags, r *rig.Rig, withConsole bool) error {
	configs, err := s.configs(f)
	if err != nil {
		return err
	}
	nodes := s.cluster.Nodes
	faults := nodes[0].Public != ""
	r.Plain = !faults
	if err := r.OpenAll(ctx, configs...); err != nil {
		return startError(err)
	}
	brokers := r.Brokers()
	for i, b := range brokers {
		nodes[i].ID, nodes[i].Address = b.NodeID(), b.Addr().String()
	}
	s.cluster.ID = brokers[0].ClusterID()
	access := brokers[0].Access()
	s.cluster.Access, s.cluster.Resets = local.AccessFor(access.Client), brokers[0].ResetAllowed()
	if f.registry != "" {
		s.openRegistry(access.Client)
	}
	if faults {
		s.cluster.OwnTLS = access.Client.TLS
		if err := s.cluster.OpenProxy(access.Server, s.logger); err != nil {
			return startError(err)
		}
	}
	page := besideBrokers(nodes[0].Properties, access.Client)
	page.Restricted = page.Restricted || brokers[0].AsksLogin()
	s.restricted = page.Restricted
	// The output of the image is a log in any format.
	s.hidden = hidesToken(s.app, page.Restricted) || f.asImage && page.Restricted && s.app.Format == "json"
	for _, n := range nodes {
		if n.HTTP == "" {
			continue
		}
		if n.HTTP, err = s.listen(n.HTTP, r.Handler(n.ID), &f.page, page); err != nil {
			return err
		}
	}
	if err := s.serve(console.Config{Software: cli.Title(), Command: commandName(os.Args[0])}, withConsole, faults); err != nil {
		return err
	}
	return s.serveRegistry(f, access.Server, access.Client.Mechanism != "")
}

// configs returns the configuration of each broker. The brokers share one event buffer.
func (s *localBrokers) configs(f *brokerFlags) (all []broker.Config, err error) {
	common := broker.Config{Providers: f.providers, Logger: s.logger, Pages: &s.pages}
	if common.Features, err = f.levels(); err != nil {
		return nil, err
	}
	if container := containerHere(); container != nil {
		common.Forwarded = container.forwarded
	}
	nodes := s.cluster.Nodes
	// the broker rejects a value that is not a number
	if kept, err := strconv.Atoi(nodes[0].Properties[eventsKept]); err == nil && kept > 0 {
		s.cluster.Events = event.NewRing(kept)
	}
	common.Events = s.cluster.Events
	if f.troubles && common.Events != nil && !f.verbose {
		common.Logger = slog.New(withoutFailedLogins{s.logger.Handler()})
	}
	// the brokers of a cluster may not know each other yet when StartFrom admits clients
	common.ClientsWait = s.cluster.Loads && len(nodes) == 1
	for _, n := range nodes {
		one := common
		one.Properties = n.Properties
		one.FS = f.disk.wrap(vfs.OS, n.Properties)
		if len(nodes) > 1 {
			one.Logger = common.Logger.With("node", n.Properties["node.id"])
		}
		all = append(all, one)
	}
	return all, nil
}

// listen opens the listener of an HTTP server and returns its actual address. own handles one broker's own routes, and
// may be nil. listen also chooses the console page's id and, if the page requires one, its token.
func (s *localBrokers) listen(address string, own http.Handler, flag *cli.TokenFlag, page httpaccess.Server) (string, error) {
	l, err := protocol.Listen(freeport.ListenAt, address)
	if err != nil {
		return "", listenError("serve the console", err, "--console-port or --http")
	}
	s.servers = append(s.servers, &server{address: address, listener: l, own: own})
	if s.cluster.PageID == "" {
		s.cluster.PageID = pagelookup.NewID()
		s.pages.Set(append(slices.Clone(s.pages.Get()), pagelookup.At(s.cluster.PageID, l.Addr()))...)
	}
	if s.token == "" {
		page.Address = l.Addr()
		if s.token, err = tokenFor(flag, page); err != nil {
			return "", err
		}
	}
	return l.Addr().String(), nil
}

// serve starts the HTTP servers on the open listeners, each with the console page if that is enabled. demos enables the
// demos, for development. breakable allows oncelog cluster to kill and pause the brokers.
func (s *localBrokers) serve(config console.Config, demos, breakable bool) error {
	if len(s.servers) > 0 && (demos || s.cluster.Events != nil || s.cluster.Resets) {
		config.Token = s.token
		s.console = s.cluster.Console(config, demos, breakable)
	}
	if breakable {
		if err := s.publish(); err != nil {
			return err
		}
	}
	var names []string
	for _, one := range s.servers {
		if one.stop != nil {
			continue // already serving oncelog cluster
		}
		one.stop = serveOn(s.app, one.listener, pagelookup.Identify(s.cluster.PageID, s.handlerOf(one)))
		names = append(names, cli.ServerNames(one.address, one.listener.Addr().String())...)
	}
	if s.console != nil && (breakable || s.token != "") {
		s.recordPages(names)
	}
	return nil
}

// recordPages writes the temporary files in which other commands of this system user find the token of the console page
// at the addresses in names, and find the page while a broker cannot report it. A failure is only logged.
func (s *localBrokers) recordPages(names []string) {
	var brokers []string
	for _, n := range s.cluster.Nodes {
		brokers = append(brokers, cli.BrokerNames(cmp.Or(n.Public, n.Address))...)
	}
	err := s.record(cli.PageRecord{Addresses: brokers, Pages: s.pages.Get()})
	if err == nil && s.token != "" {
		err = s.record(cli.PageRecord{Addresses: names, Token: s.token})
	}
	if err != nil {
		s.logger.Info("oncelog reset and other commands need --token-file if the console has a token", "error", err)
	}
}

// record writes what, the addresses or token of a console page, to a temporary file for other commands of this system
// user. The file is removed when s is closed.
func (s *localBrokers) record(what cli.PageRecord) error {
	forget, err := cli.RecordPage(what)
	if err == nil {
		s.forget = append(s.forget, forget)
	}
	return err
}

// publish makes the brokers controllable by oncelog cluster: it writes the control file with the address of the console
// page or, if there is no page, of a separate server that it starts.
func (s *localBrokers) publish() error {
	if s.console != nil {
		s.writeControlFile("http://"+s.servers[0].listener.Addr().String()+"/api/cluster", s.token)
		return nil
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return fmt.Errorf("listen for oncelog cluster: %w", err)
	}
	one, token := &server{listener: l}, rand.Text()
	s.cluster.PageID = cmp.Or(s.cluster.PageID, pagelookup.NewID())
	s.servers = append(s.servers, one)
	s.writeControlFile("http://"+l.Addr().String(), token)
	one.stop = serveOn(s.app, l, pagelookup.Identify(s.cluster.PageID, local.WithToken(token, s.cluster.Commands())))
	return nil
}

// writeControlFile writes the file in which oncelog cluster finds the control URL and token of the brokers. A failure
// only causes a warning.
func (s *localBrokers) writeControlFile(url, token string) {
	if err := s.cluster.Publish(url, token); err != nil {
		fmt.Fprintf(s.app.Err, "oncelog: warning: oncelog cluster cannot find these brokers: %v\n", err)
	}
}

// close stops the console page, the HTTP servers and the other services around the brokers, and removes the temporary
// files that point to them. It does not stop the brokers.
func (s *localBrokers) close() error {
	if s.console != nil {
		s.console.Close()
	}
	var all []error
	for _, forget := range s.forget {
		all = append(all, forget())
	}
	for _, one := range s.servers {
		if one.stop != nil {
			one.stop()
		} else {
			all = append(all, one.listener.Close()) // never served, because a later step failed
		}
	}
	return errors.Join(append(all, s.cluster.Close())...)
}

// serveOn serves HTTP on l in a goroutine. The returned stop function closes the server, which cancels the contexts of
// all requests, and waits for the handlers to return.
func serveOn(a *cli.App, l net.Listener, handler http.Handler) (stop func()) {
	var running sync.WaitGroup
	server := &http.Server{ReadHeaderTimeout: 10 * time.Second, MaxHeaderBytes: 64 << 10, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		running.Add(1)
		defer running.Done()
		handler.ServeHTTP(w, r)
	})}
	base, cancel := context.WithCancel(context.Background())
	server.BaseContext = func(net.Listener) context.Context { return base }
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
			fmt.Fprintf(a.Err, "oncelog: HTTP: %v\n", err)
		}
	}()
	return func() {
		if err := server.Close(); err != nil {
			fmt.Fprintf(a.Err, "oncelog: HTTP: %v\n", err)
		}
		cancel() // closing a connection does not cancel a request whose body is unread
		<-done
		running.Wait()
	}
}
