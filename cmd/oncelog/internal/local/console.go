package local

import (
	"cmp"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/oncelog/oncelog/broker"
	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/proxy"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/changes"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/demo"
	"github.com/oncelog/oncelog/cmd/oncelog/internal/demo/web"
	"github.com/oncelog/oncelog/internal/auth"
	"github.com/oncelog/oncelog/internal/ownclient"
	"github.com/oncelog/oncelog/testkit/await"
	"github.com/oncelog/oncelog/testkit/console"
	"github.com/oncelog/oncelog/testkit/service"
)

// Console creates the server of the cluster's web console; it does not connect yet. config supplies the software name
// and the token, if any. demos enables the demos and lets the console change the cluster, and commands enables the
// endpoint of the oncelog cluster command.
func (c *Cluster) Console(config console.Config, demos, commands bool) *console.Server {
	var direct, public []string
	for _, n := range c.Nodes {
		direct = append(direct, n.Address)
		public = append(public, cmp.Or(n.Public, n.Address)) // not Bootstrap: programs in a browser cannot look up localhost
	}
	config.Client = c.clientOptions()
	config.Events, config.Inside = c.Events, inside{c.Brokers, c.proxy}
	config.Brokers = c.consoleNodes
	var harness *service.Harness
	config.Wait, harness = c.waitHandler()
	console.AttachExplanations(&config)
	if harness != nil && c.Events != nil && c.Resets {
		config.Service = harness.Handler(c.addresses, c.proxy != nil)
		config.Problems = harness.WithoutReported(config.Problems)
	}
	if c.IsStrict() {
		console.AttachStrict(&config)
	}
	config.Problems = c.withAllEvents(config.Problems)
	config.Fixture = changes.FixtureHandler(config.Client)
	var breaks proxy.Inside
	if c.proxy != nil {
		config.Faults, breaks = c.proxy.Handler(), c.Brokers
		config.RulesVersion = c.rulesVersion
		config.Holds = console.Holds{IsHeld: c.isHeld, Dial: c.Access.Dial}
		if c.IsStrict() {
			config.Faults = c.withReadyCoordinators(config.Faults)
		}
	}
	if commands {
		config.Commands = c.Commands()
	}
	if demos {
		config.Records = append([]kgo.Opt{kgo.SeedBrokers(public...)}, c.Access.Options()...)
		config.Changes = changes.Handler(config.Records, c.encode)
		config.Demos = web.Handler(direct, c.Access, breaks, config.Events, c.allHealthy)
	}
	config.Registry = c.getSchemas
	config.Text, config.Deserialize = c.text, c.decode
	if demos || c.Resets {
		config.Send = c.sendHandler()
	}
	if c.Resets {
		mux := http.NewServeMux()
		mux.HandleFunc("POST /api/reset", c.resetHandler())
		config.Reset = mux
		config.Clear = clearHandler(c.Brokers.Clear)
		config.Clock = clockHandler(c.Brokers.MoveClock)
	}
	return console.New(config)
}

// waitHandler returns the handler for the paths below /api/wait, and the Harness that watches them. That is nil after an error.
func (c *Cluster) waitHandler() (http.Handler, *service.Harness) {
	settings, err := broker.IdleSettingsOf(c.Nodes[0].Properties)
	if err != nil { // the broker does not start either
		return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}), nil
	}
	tests := await.Tests{IdleSettings: settings, Journal: &c.steps, Events: c.Events, Brokers: len(c.Nodes), CatchUp: c.catchUp}
	harness := service.New(service.Config{Reach: c.clientOptions, Faults: &c.rules, Tests: tests})
	return await.Handler(await.Config{Reach: c.clientOptions(), Faults: &c.rules, Tests: tests, Watch: harness.Watch}), harness
}

// addresses returns where a service on this machine finds the brokers and the schema registry.
func (c *Cluster) addresses() service.Addresses {
	return service.Addresses{Bootstrap: strings.Join(c.Bootstrap(), ","), Registry: *cmp.Or(c.RegistryURL.Load(), new(""))}
}

// consoleNodes returns the brokers as the console shows them.
func (c *Cluster) consoleNodes() (all []console.Node) {
	for _, n := range c.Nodes {
		state := cmp.Or(inside{Brokers: c.Brokers}.State(n.ID), "up")
		process, _ := c.Brokers.Process(n.ID)
		all = append(all, console.Node{ID: n.ID, Address: n.Bootstrap(), State: state, Starting: state == "down" && process == Starting})
	}
	return all
}

// rulesVersion implements console.Config.RulesVersion.
func (c *Cluster) rulesVersion() string {
	var version strings.Builder
	for _, r := range c.rules.List() {
		fmt.Fprintln(&version, r.ID, r.Hits, r.Lasting)
	}
	return version.String()
}

// isHeld implements console.Holds.IsHeld. A rule with for= stands for a slow network, so a client may time out on it.
func (c *Cluster) isHeld(client string) bool {
	isWaiting := func(h fault.Hit) bool {
		return h.Act == fault.Hold && h.Rule.For == 0 && h.Ended.IsZero() && h.Event.ClientID == client
	}
	return slices.ContainsFunc(c.rules.List(), func(r fault.Standing) bool {
		return r.Lasting > 0 && slices.ContainsFunc(c.rules.Hits(r.ID), isWaiting)
	})
}

// allHealthy reports whether no broker is down, paused or isolated.
func (c *Cluster) allHealthy() bool {
	for _, n := range c.Nodes {
		if c.Brokers.State(n.ID) != "" {
			return false
		}
	}
	return true
}

// inside gives the console access to the brokers' internal state.
type inside struct {
	Brokers
	proxy *proxy.Proxy // nil without fault injection
}

var _ console.Inside = inside{}

// State returns the state of a broker. One that cannot start because it reaches no other counts as
// isolated, since that is the fault to end. One in this process is up unless it has a fault, however late it responds.
func (i inside) State(node int32) string {
	process, _ := i.Process(node)
	if _, isHere := i.Brokers.(Here); isHere && process == Running {
		return cmp.Or(i.Brokers.State(node), "up")
	}
	if process != Starting || len(i.Nodes()) == 1 {
		return i.Brokers.State(node)
	}
	links := i.Links()
	for _, other := range i.Nodes() {
		if other != node && !slices.Contains(links, fmt.Sprintf("%d->%d cut", node, other)) {
			return i.Brokers.State(node)
		}
	}
	return "isolated"
}

// Address returns the address of the fault proxy in front of a broker, or "" if there is no proxy.
func (i inside) Address(node int32) string {
	if i.proxy == nil {
		return ""
	}
	return Localhost(i.proxy.AddressOf(node))
}

// AccessFor returns the dialer and the SASL login with which demos, the console page and the fault proxy connect to a
// listener, for the given client credentials.
func AccessFor(as auth.Client) (access demo.Access) {
	if as.TLS != nil {
		access.Dial = ownclient.WithTLS(new(net.Dialer).DialContext, as.TLS)
	}
	access.Login = ownclient.Login(as.Mechanism, as.User, as.Password)
	return access
}

// ResetTime is the timeout for a reset, which first restarts the brokers that a fault has killed.
const ResetTime = 30 * time.Second
