package settings

import (
	"crypto/x509"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/oncelog/oncelog/broker/internal/certname"
	"github.com/oncelog/oncelog/broker/internal/hostport"
)

// A Voter is one entry of controller.quorum.voters: a node id and the address at which other nodes reach it.
type Voter struct {
	ID      int32
	Address string
}

// parseVoters parses the entries of controller.quorum.voters, of the form id@host:port, and rejects duplicate ids.
func parseVoters(entries []string) ([]Voter, error) {
	var all []Voter
	for _, text := range entries {
		id, address, ok := strings.Cut(text, "@")
		n, err := strconv.ParseInt(id, 10, 32)
		if _, _, notAddress := net.SplitHostPort(address); !ok || err != nil || n < 0 || notAddress != nil {
			return nil, fmt.Errorf("controller.quorum.voters: %q is not of the form id@host:port", text)
		}
		if slices.ContainsFunc(all, func(v Voter) bool { return v.ID == int32(n) }) {
			return nil, fmt.Errorf("controller.quorum.voters: node %d is listed twice", n)
		}
		all = append(all, Voter{int32(n), address})
	}
	return all, nil
}

// parseBootstrap validates the entries of controller.quorum.bootstrap.servers and returns them without this node's own
// address, which is the only entry in Kafka's sample configuration. That is the address of its listener, or of its entry in p.Voters.
func (p Plan) parseBootstrap(self int32, entries []string) ([]string, error) {
	var others []string
	for _, address := range entries {
		host, port, err := net.SplitHostPort(address)
		if err != nil {
			return nil, fmt.Errorf("controller.quorum.bootstrap.servers: %q is not of the form host:port", address)
		}
		own := p.Controller != nil && port == strconv.Itoa(p.Controller.Port) &&
			(host == p.Controller.Host || loopback(host) && loopback(p.Controller.Host))
		if !own && !slices.Contains(p.Voters, Voter{self, address}) {
			others = append(others, address)
		}
	}
	return others, nil
}

// loopback reports whether host refers to this machine, judging only by its text: localhost, a loopback or unspecified
// address, or the empty host, which means all interfaces.
func loopback(host string) bool {
	ip := net.ParseIP(host)
	return host == "" || host == hostport.Localhost || ip != nil && (ip.IsLoopback() || ip.IsUnspecified())
}

// Founds reports whether the node self is one of the cluster's initial voters. That includes a node with no voters or
// bootstrap servers configured.
func (p Plan) Founds(self int32) bool {
	return len(p.Voters) == 0 && len(p.Bootstrap) == 0 || slices.ContainsFunc(p.Voters, func(v Voter) bool { return v.ID == self })
}

// joinNodes parses the voters and bootstrap servers into p and sets p.joins if this node is part of a cluster with
// other nodes, or may become so. It returns an error if such a node lacks a controller listener or a cluster id.
func (p *Plan) joinNodes(s *Broker) (err error) {
	if p.Voters, err = parseVoters(s.voters); err != nil {
		return err
	}
	if p.Bootstrap, err = p.parseBootstrap(s.NodeID, s.bootstrapServers); err != nil {
		return err
	}
	named, others := "controller.quorum.voters names", len(p.Voters) > 1 || !p.Founds(s.NodeID)
	if len(p.Voters) == 0 && others {
		named = "controller.quorum.bootstrap.servers names"
	}
	p.Joins = others || p.Controller != nil && s.ClusterID != ""
	switch {
	case !p.Joins:
		return nil
	case p.Controller == nil:
		return fmt.Errorf("%s other brokers, so listeners must include the one in controller.listener.names, such as CONTROLLER://host:port",
			named)
	case s.ClusterID == "":
		return fmt.Errorf("%s other brokers, so cluster.id must be set, to the same value on each of them", named)
	}
	return nil
}

// VoterIDs returns the ids of the cluster's initial voters.
func (p Plan) VoterIDs() []int32 {
	var ids []int32
	for _, v := range p.Voters {
		ids = append(ids, v.ID)
	}
	return ids
}

// VoterAddresses returns a new map with the addresses of the cluster's initial voters, by id.
func (p Plan) VoterAddresses() map[int32]string {
	addresses := map[int32]string{}
	for _, v := range p.Voters {
		addresses[v.ID] = v.Address
	}
	return addresses
}

// NodeAddress returns the address that this node advertises to other nodes: its entry among the voters, else its
// advertised controller listener, else the address bound. If certificate is not nil, certname.Advertised
// replaces the host of bound.
func (p Plan) NodeAddress(self int32, bound net.Addr, certificate *x509.Certificate) string {
	if at := slices.IndexFunc(p.Voters, func(v Voter) bool { return v.ID == self }); at >= 0 {
		return p.Voters[at].Address
	}
	if l := p.Advertised[p.Controller.Name]; l.Host != "" {
		return l.Address()
	}
	host, port := hostport.SplitAddr(bound)
	if ip := net.ParseIP(host); ip == nil || ip.IsUnspecified() {
		host = hostport.Localhost
	}
	return net.JoinHostPort(certname.Advertised(certificate, p.Controller.Host, host), strconv.Itoa(int(port)))
}
