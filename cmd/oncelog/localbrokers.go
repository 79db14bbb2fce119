package main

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
	"github.com/oncelog/oncelog/broker/console"
	"github.com/oncelog/oncelog/broker/rig"
	"github.com/oncelog/oncelog/cmd/oncelog/local"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/protocol/httpaccess"
	"github.com/oncelog/oncelog/protocol/pages"
	"github.com/oncelog/oncelog/protocol/sleep"
)

// closeTimeout bounds a clean shutdown; after it the process ends as if killed, which
// loses nothing that was acknowledged. The broker takes at most a quarter of the time to
// hand its leaderships over, and then closes its partitions: on a busy machine some
// hundred of them take seconds.
const closeTimeout = 20 * time.Second

// The localBrokers are the brokers that one command runs on this machine, and its HTTP
// servers.
type localBrokers struct {
	app     *app
	cluster *local.Cluster
	began   time.Time
	logger  *slog.Logger
	servers []*server
	console *console.Server // the page for all brokers, on each server; nil: none
	token   string          // which the page asks for; "": none
	forget  []func() error  // end what tells other commands of the page and the schema registry

	pages pages.List // that the brokers report to commands

	registry string // URL of the schema registry; "": there is none
}

// A server serves HTTP on one port.
type server struct {
	address  string // that was asked for
	listener net.Listener
	own      http.Handler // of one broker, beside the page; nil: there is only the page
	stop     func()
}

// runBrokers opens the nodes of a cluster in this process, calls ready, and serves until ctx ends.
// withConsole is for development: everyone who can reach the HTTP port then sees the topics'
// records. The console is served as well if oncelog.events keeps events, or
// oncelog.reset.enable allows resets.
func (a *app) runBrokers(ctx context.Context, f *brokerFlags, c *local.Cluster, withConsole bool, ready func(*localBrokers, *rig.Rig) error) error {
	r := new(rig.Rig)
	c.Brokers = local.Here{Rig: r}
	s := &localBrokers{app: a, began: time.Now(), cluster: c, logger: a.logger(f.verbose)}
	s.pages.Set(f.clusterPage...)
	err := s.open(ctx, f, r, withConsole)
	if err == nil {
		err = ready(s, r)
	}
	if err == nil {
		idleUntilDone(ctx)
	}
	err = errors.Join(err, s.close())
	closing, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	return errors.Join(err, r.Close(closing))
}

// pageRelease is how long after the start the pages of the program file are released. To map
// those again that are in use takes less than a millisecond.
const pageRelease = 5 * time.Second

// idleUntilDone waits until ctx ends.
func idleUntilDone(ctx context.Context) {
	if sleep.For(ctx, pageRelease) {
		releaseProgramPages()
		<-ctx.Done()
	}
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
		s.cluster.OpenRegistry(access.Client, s.logger)
	}
	if faults {
		if err := s.cluster.OpenProxy(access.Server, s.logger); err != nil {
			return startError(err)
		}
	}
	page := besideBrokers(nodes[0].Properties, access.Client)
	page.Restricted = page.Restricted || brokers[0].AsksLogin()
	for _, n := range nodes {
		if n.HTTP == "" {
			continue
		}
		if n.HTTP, err = s.listen(n.HTTP, r.Handler(n.ID), &f.page, page); err != nil {
			return err
		}
	}
	if err := s.serve(console.Config{Software: title(), Command: typed(os.Args[0])}, withConsole, faults); err != nil {
		return err
	}
	return s.serveRegistry(f.registry, access.Server, access.Client.Mechanism != "")
}

// configs are those of the brokers, which keep their events together.
func (s *localBrokers) configs(f *brokerFlags) (all []broker.Config, err error) {
	common := broker.Config{Providers: f.providers, Logger: s.logger, Pages: &s.pages}
	if common.Features, err = f.levels(); err != nil {
		return nil, err
	}
	if container := containerHere(); container != nil {
		common.Forwarded = container.forwarded
	}
	nodes := s.cluster.Nodes
	if kept, err := strconv.Atoi(nodes[0].Properties[eventsKept]); err == nil && kept > 0 { // the broker refuses what is no number
		s.cluster.Events = event.NewRing(kept)
	}
	common.Events = s.cluster.Events
	common.ClientsWait = s.cluster.Loads && len(nodes) == 1 // several may not know each other yet when StartFrom lets clients in
	for _, n := range nodes {
		one := common
		one.Properties = n.Properties
		if len(nodes) > 1 {
			one.Logger = common.Logger.With("node", n.Properties["node.id"])
		}
		all = append(all, one)
	}
	return all, nil
}

// listen takes the port of a server, and chooses the token of the page. It returns the
// address.
func (s *localBrokers) listen(address string, own http.Handler, flag *tokenFlag, page httpaccess.Server) (string, error) {
	l, err := protocol.Listen(net.Listen, address)
	if err != nil {
		return "", usage("serve the page: %w; choose another port (--console-port or --http), or 0 for a free one", err)
	}
	s.servers = append(s.servers, &server{address: address, listener: l, own: own})
	if s.cluster.PageID == "" {
		s.cluster.PageID = pages.NewID()
		s.pages.Set(append(slices.Clone(s.pages.Get()), pages.At(s.cluster.PageID, l.Addr()))...)
	}
	if s.token == "" {
		page.Address = l.Addr()
		if s.token, err = flag.tokenFor(page); err != nil {
			return "", err
		}
	}
	return l.Addr().String(), nil
}

// serve begins to serve, with the page on each server. demos are for development.
// breakable is whether oncelog cluster can act on the brokers.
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
			continue // it serves oncelog cluster
		}
		var handler http.Handler = s.console
		switch {
		case s.console == nil:
			handler = one.own
		case one.own != nil:
			handler = besidePage(one.own, s.console)
		}
		one.stop = s.app.serveOn(one.listener, pages.Identify(s.cluster.PageID, handler))
		names = append(names, namesOf(one.address, one.listener.Addr().String())...)
	}
	if s.console != nil && (breakable || s.token != "") {
		s.recordPages(names)
	}
	return nil
}

// recordPages lets commands of this system user find the token of the page at the given addresses, and find the page
// while a broker cannot report it.
func (s *localBrokers) recordPages(names []string) {
	var brokers []string
	for _, n := range s.cluster.Nodes {
		brokers = append(brokers, brokerNames(cmp.Or(n.Public, n.Address))...)
	}
	err := s.record(pageRecord{Addresses: brokers, Pages: s.pages.Get()})
	if err == nil && s.token != "" {
		err = s.record(pageRecord{Addresses: names, Token: s.token})
	}
	if err != nil {
		s.logger.Info("oncelog reset and other commands need --token-file if the page has a token", "error", err)
	}
}

// record tells other commands of this system user something about addresses of this process.
func (s *localBrokers) record(what pageRecord) error {
	forget, err := recordPage(what)
	if err == nil {
		s.forget = append(s.forget, forget)
	}
	return err
}

// publish lets oncelog cluster act on the brokers: at the address of the page or, if there is
// no page, at one of its own.
func (s *localBrokers) publish() error {
	if s.console != nil {
		s.tell("http://"+s.servers[0].listener.Addr().String()+"/api/cluster", s.token)
		return nil
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return fmt.Errorf("listen for oncelog cluster: %w", err)
	}
	one, token := &server{listener: l}, rand.Text()
	s.cluster.PageID = cmp.Or(s.cluster.PageID, pages.NewID())
	s.servers = append(s.servers, one)
	s.tell("http://"+l.Addr().String(), token)
	one.stop = s.app.serveOn(l, pages.Identify(s.cluster.PageID, local.WithToken(token, s.cluster.Commands())))
	return nil
}

// tell writes the file by which oncelog cluster finds the brokers. If it cannot be written, they serve all the same.
func (s *localBrokers) tell(url, token string) {
	if err := s.cluster.Publish(url, token); err != nil {
		fmt.Fprintf(s.app.err, "oncelog: warning: oncelog cluster cannot find these brokers: %v\n", err)
	}
}

// close ends the page and what else is around the brokers.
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
			all = append(all, one.listener.Close()) // another one's could not be taken
		}
	}
	return errors.Join(append(all, s.cluster.Close())...)
}

// serveOn serves HTTP until stop is called, which ends the contexts of all requests
// and waits for them.
func (a *app) serveOn(l net.Listener, handler http.Handler) (stop func()) {
	var running sync.WaitGroup
	server := &http.Server{ReadHeaderTimeout: 10 * time.Second, MaxHeaderBytes: 64 << 10, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		running.Add(1)
		defer running.Done()
		handler.ServeHTTP(w, r)
	})}
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
			fmt.Fprintf(a.err, "oncelog: HTTP: %v\n", err)
		}
	}()
	return func() {
		if err := server.Close(); err != nil {
			fmt.Fprintf(a.err, "oncelog: HTTP: %v\n", err)
		}
		<-done
		running.Wait()
	}
}
