// Package local provides the services around the brokers of a cluster on this machine: faults, commands, demos and the
// console page. oncelog dev uses it on a machine's ports, and the playground in a browser tab. Package rig runs brokers
// in this process, and package processes in one process each.
//
//	brokers.go  the operations on brokers, wherever they run
//	plan.go     the ports, directories and settings of several brokers
//	cluster.go  a Cluster: brokers, and the proxy in front of them that injects faults
//	control.go  how oncelog cluster finds a Cluster and acts on it
//	console.go  the console page
//	registry.go the schema registry
//	fixtures.go the data that the brokers start from
package local

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"sync/atomic"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/changes"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/demo"
	"github.com/oncelog/oncelog/internal/auth"
	"github.com/oncelog/oncelog/internal/ownclient"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/testkit/await"
	"github.com/oncelog/oncelog/testkit/console"
	"github.com/oncelog/oncelog/testkit/fixture"
	"github.com/oncelog/oncelog/testkit/search"
)

// A Cluster is one broker, or several that form a cluster, with the services around them.
type Cluster struct {
	ID      string
	PageID  string // of its HTTP servers (package pagelookup); empty until one listens
	Dir     string // of its data
	Brokers Brokers
	Nodes   []*Node
	Access  demo.Access // connects with the brokers' own credentials
	OwnTLS  *tls.Config // that of Access if the brokers run in this process; may be nil
	Events  *event.Ring // the brokers' events; nil if none are kept
	Resets  bool        // oncelog.reset.enable of the brokers
	// Fixtures maps names to the fixture files that a reset can load.
	Fixtures map[string]string
	// Base is what the brokers have after each reset.
	Base fixture.Base
	// Loads reports whether StartFrom will load a fixture at the start.
	Loads bool
	// RegistryURL is set once the schema registry listens.
	RegistryURL atomic.Pointer[string]

	getSchemas func(ctx context.Context, path string, into any) error // queries the registry for the page; nil without one

	rules    fault.Set
	steps    await.Journal
	proxy    *proxy.Proxy        // nil without fault injection
	control  *control            // nil until Publish
	registry http.Handler        // the schema registry; nil if there is none
	text     console.Text        // decodes records with their schemas, for the page; may be nil
	decode   search.Deserializer // nil without a registry
	encode   changes.Encoder     // nil without a registry
}

// OpenProxy starts the fault proxy in front of the running brokers, and updates each node's Public address. The proxy
// accepts TLS if secure is not nil.
func (c *Cluster) OpenProxy(secure *tls.Config, logger *slog.Logger) (err error) {
	c.rules.Tell(c.Events)
	config := proxy.Config{Faults: &c.rules, Inside: c.Brokers, Logger: logger, Dial: c.Access.Dial, Login: c.Access.Login}
	config.Registry = c.registry != nil
	for _, n := range c.Nodes {
		config.Nodes = append(config.Nodes, proxy.Node{ID: n.ID, Upstream: n.Address, Listen: n.Public})
	}
	if config.Stalls, err = proxy.StallsOf(c.Brokers, c.Nodes[0].Properties); err != nil {
		return err
	}
	config.TLS, config.Events = secure, c.Events
	if c.OwnTLS != nil {
		config.DialAs = func(client *x509.Certificate) ownclient.DialFunc {
			return ownclient.WithTLS(new(net.Dialer).DialContext, auth.OnBehalfOf(c.OwnTLS, client))
		}
	}
	if c.proxy, err = proxy.Open(config); err != nil {
		return err
	}
	for _, n := range c.Nodes {
		n.Public = c.proxy.AddressOf(n.ID)
	}
	return nil
}

// Close closes the proxy and removes the control file of oncelog cluster. It does not stop the brokers.
func (c *Cluster) Close() error {
	var all []error
	if c.control != nil {
		all = append(all, c.control.close())
	}
	if c.proxy != nil {
		all = append(all, c.proxy.Close())
	}
	return errors.Join(all...)
}

// Bootstrap returns the address at which clients on this machine reach each broker.
func (c *Cluster) Bootstrap() (all []string) {
	for _, n := range c.Nodes {
		all = append(all, n.Bootstrap())
	}
	return all
}

// ErrNoneRuns reports that no broker is running to handle an operation.
var ErrNoneRuns = errors.New("no broker is running: start one, then try again")

// Reset ends the faults that fault injection rules have started, deletes all topics, groups and transactions, and restores c.Base.
// Faults caused by the oncelog cluster command remain.
func (c *Cluster) Reset(ctx context.Context) error {
	if err := c.rules.End(ctx); err != nil {
		return err
	}
	return c.Brokers.Reset(ctx, c.Base)
}

// Localhost returns address with a loopback or unspecified IP replaced by "localhost". Other addresses are returned unchanged.
func Localhost(address string) string {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return address
	}
	if ip := net.ParseIP(host); ip != nil && (ip.IsUnspecified() || ip.IsLoopback()) {
		host = "localhost"
	}
	return net.JoinHostPort(host, port)
}
