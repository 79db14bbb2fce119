package local

import (
	"cmp"
	"fmt"
	"path/filepath"

	"github.com/oncelog/oncelog/internal/freeport"
	"github.com/oncelog/oncelog/internal/quorum"
)

// A Plan describes the layout of a cluster of several brokers on this machine.
type Plan struct {
	Dir        string            // parent of the brokers' data directories
	Properties map[string]string // shared by all brokers
	Listener   string            // name of the listener for clients
	Port       int               // client port of the first broker; the others use the next ports; 0 for any free ports
	HTTPPort   int               // like Port, for HTTP
	Headless   bool              // the brokers do not serve HTTP
	Faults     bool              // a proxy takes the client ports, and the brokers listen on others
	Racks      []string          // of the brokers 1, 2 and so on; may be nil

	Ports *freeport.Reservation // holds the free ports that the plan chooses
}

// A Node is one broker of a cluster. Its addresses stay the same across restarts.
type Node struct {
	ID         int32
	Properties map[string]string
	Address    string // where it listens for clients
	Controller string // where it listens for other brokers; empty for a single broker
	Public     string // where the proxy listens for its clients; empty without a proxy
	HTTP       string // host:port; empty if it serves no HTTP
	Registry   string // host:port of the schema registry in its own process; may be empty
}

// Bootstrap returns the address at which clients on this machine reach the broker: that of the proxy, if there is one.
func (n *Node) Bootstrap() string { return Localhost(cmp.Or(n.Public, n.Address)) }

// URL returns the base URL of the broker's HTTP server, or "" if it has none.
func (n *Node) URL() string {
	if n.HTTP == "" {
		return ""
	}
	return "http://" + Localhost(n.HTTP)
}

// Node returns the configuration of the broker with the given id: its ports, its data directory and its properties.
func (p *Plan) Node(id int32) (*Node, error) {
	n := &Node{ID: id}
	var err error
	if n.Controller, err = p.Ports.Address(); err != nil {
		return nil, err
	}
	if p.Faults {
		n.Public = fmt.Sprintf("localhost:%d", next(p.Port, id))
		n.Address, err = p.Ports.Address()
	} else {
		n.Address, err = p.port(p.Port, id)
	}
	if err == nil && !p.Headless {
		n.HTTP, err = p.port(p.HTTPPort, id)
	}
	if err != nil {
		return nil, err
	}
	n.Properties = quorum.Settings(id, p.Listener+"://"+n.Address, n.Controller, nil)
	n.Properties["log.dirs"] = filepath.Join(p.Dir, fmt.Sprint(id))
	if int(id) <= len(p.Racks) {
		n.Properties["broker.rack"] = p.Racks[id-1]
	}
	for name, value := range p.Properties {
		if _, own := n.Properties[name]; !own {
			n.Properties[name] = value
		}
	}
	if n.Properties[quorum.FoundingWait] == "" {
		n.Properties[quorum.FoundingWait] = "0"
	}
	quorum.MapController(n.Properties)
	return n, nil
}

// Nodes returns the configurations of brokers 1 to n, each with all of them as its controller.quorum.voters.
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

// Introduce sets controller.quorum.voters in the properties of each node. address returns the address at which one node
// reaches another.
func Introduce(nodes []*Node, address func(from, to *Node) string) {
	for _, n := range nodes {
		voters := map[int32]string{n.ID: n.Controller}
		for _, other := range nodes {
			if other != n {
				voters[other.ID] = address(n, other)
			}
		}
		n.Properties["controller.quorum.voters"] = quorum.Voters(voters)
	}
}

// port returns the localhost address for broker id, given that broker 1 uses the port first. If first is 0, it chooses a free port.
func (p *Plan) port(first int, id int32) (string, error) {
	if first != 0 {
		return fmt.Sprintf("localhost:%d", next(first, id)), nil
	}
	free, err := p.Ports.Port()
	return fmt.Sprintf("localhost:%d", free), err
}

// next returns the port of broker id, given that broker 1 uses port. It returns 0, meaning any free port, if port is 0.
func next(port int, id int32) int {
	if port == 0 {
		return 0
	}
	return port + int(id) - 1
}
