package admin

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/oncelog/oncelog/cmd/oncelog/internal/cli"
	"github.com/oncelog/oncelog/internal/auth"
)

// A listener is an entry of listeners or advertised.listeners. Its name is in upper case.
type listener struct {
	name, host string
	port       int
}

func (l listener) address() string { return net.JoinHostPort(l.host, strconv.Itoa(l.port)) }

func (l listener) String() string { return l.name + "://" + l.address() }

// parseListeners parses a value of listeners or advertised.listeners.
func parseListeners(value string) (all []listener, err error) {
	for _, text := range auth.SplitList(value) {
		if text == "auto" {
			continue
		}
		name, address, _ := strings.Cut(text, "://")
		host, port, err := net.SplitHostPort(address)
		if err != nil {
			return nil, fmt.Errorf("listener %q is not of the form NAME://host:port", text)
		}
		number, err := strconv.Atoi(port)
		if err != nil {
			return nil, fmt.Errorf("listener %q: port: %w", text, err)
		}
		all = append(all, listener{strings.ToUpper(name), host, number})
	}
	return all, nil
}

func isLoopback(host string) bool { return host == "localhost" || net.ParseIP(host).IsLoopback() }

func isEveryInterface(host string) bool { return host == "" || net.ParseIP(host).IsUnspecified() }

// byOpenness orders the hosts that listeners are bound to: loopback, then one other interface, then every interface.
func byOpenness(a, b string) int {
	rank := func(host string) int {
		switch {
		case isLoopback(host):
			return 0
		case isEveryInterface(host):
			return 2
		}
		return 1
	}
	return cmp.Compare(rank(a), rank(b))
}

func (b *brokerSettings) isController(listenerName string) bool {
	return slices.Contains(auth.SplitList(b.own["controller.listener.names"].value), listenerName)
}

// listenerNames returns each name of the broker's listeners once: the first for clients, those for brokers, and then the others.
func (b *brokerSettings) listenerNames() []string {
	var clients, controllers []string
	for _, l := range b.listeners {
		switch {
		case slices.Contains(clients, l.name), slices.Contains(controllers, l.name):
		case b.isController(l.name):
			controllers = append(controllers, l.name)
		default:
			clients = append(clients, l.name)
		}
	}
	return slices.Insert(clients, min(1, len(clients)), controllers...)
}

// hosts returns the most open host to which the broker binds the named listener, which must exist, and the host that it
// advertises for it. The latter is empty if the broker chooses it itself.
func (b *brokerSettings) hosts(name string) (bound, advertised string) {
	var all []string
	for _, l := range b.listeners {
		if l.name == name {
			all = append(all, l.host)
		}
	}
	for _, l := range b.advertised {
		if l.name == name {
			advertised = l.host
		}
	}
	return slices.MaxFunc(all, byOpenness), advertised
}

// checkOneHost returns an error if a broker has listeners on several networks, apart from loopback. With only --host, a
// listener for a private network could end up on a public one. The error ends with the advice to copy the broker's file.
func checkOneHost(brokers []*brokerSettings) error {
	for _, b := range brokers {
		var hosts []string
		for _, name := range b.listenerNames() {
			host, advertised := b.hosts(name)
			if isEveryInterface(host) {
				host = advertised
			}
			if host != "" && !isLoopback(host) && !slices.Contains(hosts, host) {
				hosts = append(hosts, host)
			}
		}
		if len(hosts) > 1 {
			return fmt.Errorf("the listeners of broker %d have different hosts (%s), but --host is only one\n"+
				"  Copy the file of that broker instead", b.id, strings.Join(hosts, ", "))
		}
	}
	return nil
}

// hostsFor returns the host to which a new broker on the host own binds the named listener, and the host that it advertises
// for it. The listener is no more open than on any running broker, and stays on loopback if the whole cluster is there.
func hostsFor(name, own string, c *members) (bound, advertised string, err error) {
	var all []string
	for _, b := range c.running {
		host, _ := b.hosts(name)
		all = append(all, host)
	}
	narrowest := slices.MinFunc(all, byOpenness)
	_, advertisedByFirst := c.running[0].hosts(name)
	isController := c.running[0].isController(name)
	hasRemoteVoter := slices.ContainsFunc(c.voters, func(l listener) bool { return !isLoopback(l.host) })
	switch {
	case isLoopback(own) && !hasRemoteVoter:
		return own, own, nil
	case isLoopback(narrowest) && isController && !isLoopback(own):
		return "", "", cli.Usage("the cluster accepts brokers only on %s, so a broker on %s cannot join it; pass --host %[1]s", narrowest, own)
	case isLoopback(narrowest):
		return narrowest, narrowest, nil
	case !isEveryInterface(narrowest):
		return own, own, nil
	case isLoopback(advertisedByFirst) && !isController: // a mapped port of a container
		return narrowest, advertisedByFirst, nil
	}
	return narrowest, own, nil
}
