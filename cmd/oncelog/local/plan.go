package local

import (
	"cmp"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"

	"github.com/oncelog/oncelog/protocol/freeport"
)

// A Plan says which brokers a cluster of several has on this machine.
type Plan struct {
	Dir        string            // each broker has a folder of its own in it
	Properties map[string]string // that all have in common
	Protocol   string            // of the listener for clients
	Port       int               // of the first broker for clients, the others have the next ports; 0: any
	HTTPPort   int               // the same for HTTP
	Headless   bool              // the brokers do not serve HTTP
	Faults     bool              // a proxy has the ports for clients, and the brokers have others
	Racks      []string          // of the brokers 1, 2 and so on; nil: none
}

// A Node is one broker of a cluster. Its addresses stay the same when it starts again.
type Node struct {
	ID         int32
	Properties map[string]string
	Address    string // where it listens for clients
	Controller string // where it listens for other brokers; "": there are none
	Public     string // where a proxy listens for clients instead; "": there is none
	HTTP       string // host:port; "": nowhere
	Registry   string // where a process of its own has a schema registry, host:port; "": nowhere
}

// Bootstrap is where clients on this machine reach the broker.
func (n *Node) Bootstrap() string { return Localhost(cmp.Or(n.Public, n.Address)) }

// URL is where the broker serves HTTP, "" if it does not.
func (n *Node) URL() string {
	if n.HTTP == "" {
		return ""
	}
	return "http://" + Localhost(n.HTTP)
}

// Node chooses the ports of one broker.
func (p *Plan) Node(id int32) (*Node, error) {
	n := &Node{ID: id}
	var err error
	if n.Controller, err = freeport.Address(); err != nil {
		return nil, err
	}
	if p.Faults {
		n.Public = fmt.Sprintf("localhost:%d", next(p.Port, id))
		n.Address, err = freeport.Address()
	} else {
		n.Address, err = p.port(p.Port, id)
	}
	if err == nil && !p.Headless {
		n.HTTP, err = p.port(p.HTTPPort, id)
	}
	if err != nil {
		return nil, err
	}
	n.Properties = map[string]string{
		"node.id": fmt.Sprint(id), "log.dirs": filepath.Join(p.Dir, fmt.Sprint(id)), "controller.listener.names": "CONTROLLER",
		"listeners": fmt.Sprintf("%s://%s,CONTROLLER://%s", p.Protocol, n.Address, n.Controller),
	}
	if int(id) <= len(p.Racks) {
		n.Properties["broker.rack"] = p.Racks[id-1]
	}
	for name, value := range p.Properties {
		if _, own := n.Properties[name]; !own {
			n.Properties[name] = value
		}
	}
	return n, nil
}

// Nodes chooses the ports of the brokers 1 to n, and tells each where the others are.
func (p *Plan) Nodes(n int) (nodes []*Node, err error) {
	for i := range n {
		one, err := p.Node(int32(i + 1))
		if err != nil {
			return nil, err
		}
		nodes = append(nodes, one)
	}
	Introduce(nodes, func(_, to *Node) string { return to.Controller })
	return nodes, nil
}

// Introduce tells each node where it reaches the others.
func Introduce(nodes []*Node, address func(from, to *Node) string) {
	for _, n := range nodes {
		var voters []string
		for _, other := range nodes {
			at := other.Controller
			if other != n {
				at = address(n, other)
			}
			voters = append(voters, fmt.Sprintf("%d@%s", other.ID, at))
		}
		slices.Sort(voters)
		n.Properties["controller.quorum.voters"] = strings.Join(voters, ",")
	}
}

// port is that of a broker when the first has this one, or any free one for 0.
func (p *Plan) port(first int, id int32) (string, error) {
	if first != 0 {
		return fmt.Sprintf("localhost:%d", next(first, id)), nil
	}
	free, err := freeport.Address()
	_, port, _ := net.SplitHostPort(free)
	return "localhost:" + port, err
}

// next is the port of a broker when the first has port; 0 is any free one.
func next(port int, id int32) int {
	if port == 0 {
		return 0
	}
	return port + int(id) - 1
}
