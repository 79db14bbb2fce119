package broker

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/replication/cluster"
	"github.com/oncelog/oncelog/replication/transport"
)

// A voter is one entry of controller.quorum.voters: a node id and the address at which other nodes reach it.
type voter struct {
	id      int32
	address string
}

// parseVoters parses the entries of controller.quorum.voters, of the form id@host:port, and rejects duplicate ids.
func parseVoters(entries []string) ([]voter, error) {
	var all []voter
	for _, text := range entries {
		id, address, ok := strings.Cut(text, "@")
		n, err := strconv.ParseInt(id, 10, 32)
		if _, _, notAddress := net.SplitHostPort(address); !ok || err != nil || n < 0 || notAddress != nil {
			return nil, fmt.Errorf("controller.quorum.voters: %q is not of the form id@host:port", text)
		}
		if slices.ContainsFunc(all, func(v voter) bool { return v.id == int32(n) }) {
			return nil, fmt.Errorf("controller.quorum.voters: node %d is listed twice", n)
		}
		all = append(all, voter{int32(n), address})
	}
	return all, nil
}

// parseBootstrap validates the entries of controller.quorum.bootstrap.servers and returns them without this node's own
// address, which is the only entry in Kafka's sample configuration.
func (p listenerPlan) parseBootstrap(entries []string) ([]string, error) {
	var others []string
	for _, address := range entries {
		host, port, err := net.SplitHostPort(address)
		if err != nil {
			return nil, fmt.Errorf("controller.quorum.bootstrap.servers: %q is not of the form host:port", address)
		}
		own := p.controller != nil && port == strconv.Itoa(p.controller.port) && (host == p.controller.host || loopback(host) && loopback(p.controller.host))
		if !own {
			others = append(others, address)
		}
	}
	return others, nil
}

// loopback reports whether host refers to this machine, judging only by its text: localhost, a loopback or unspecified
// address, or the empty host, which means all interfaces.
func loopback(host string) bool {
	ip := net.ParseIP(host)
	return host == "" || host == localhost || ip != nil && (ip.IsLoopback() || ip.IsUnspecified())
}

// founds reports whether the node self is one of the cluster's initial voters. That includes a node with no voters or
// bootstrap servers configured.
func (p listenerPlan) founds(self int32) bool {
	return len(p.voters) == 0 && len(p.bootstrap) == 0 || slices.ContainsFunc(p.voters, func(v voter) bool { return v.id == self })
}

// joinNodes parses the voters and bootstrap servers into p and sets p.joins if this node is part of a cluster with
// other nodes, or may become so. It returns an error if such a node lacks a controller listener or a cluster id.
func (p *listenerPlan) joinNodes(s *settings) (err error) {
	if p.voters, err = parseVoters(s.voters); err != nil {
		return err
	}
	if p.bootstrap, err = p.parseBootstrap(s.bootstrapServers); err != nil {
		return err
	}
	named, others := "controller.quorum.voters names", len(p.voters) > 1 || !p.founds(s.nodeID)
	if len(p.voters) == 0 && others {
		named = "controller.quorum.bootstrap.servers names"
	}
	p.joins = others || p.controller != nil && s.clusterID != ""
	switch {
	case !p.joins:
		return nil
	case p.controller == nil:
		return fmt.Errorf("%s other brokers, so listeners must include the one in controller.listener.names, such as CONTROLLER://host:port", named)
	case s.clusterID == "":
		return fmt.Errorf("%s other brokers, so cluster.id must be set, to the same value on each of them", named)
	}
	return nil
}

// format returns the identity that the format file in this node's data directory must record: the node id and, if the
// node is or may become part of a larger cluster, the cluster id.
func (p listenerPlan) format(s *settings) format {
	if !p.joins {
		return format{NodeID: s.nodeID}
	}
	return format{NodeID: s.nodeID, ClusterID: s.clusterID, grown: len(p.voters) <= 1 && p.founds(s.nodeID)}
}

// voterIDs returns the ids of the cluster's initial voters.
func (p listenerPlan) voterIDs() []int32 {
	var ids []int32
	for _, v := range p.voters {
		ids = append(ids, v.id)
	}
	return ids
}

func (p listenerPlan) voterAddresses() map[int32]string {
	addresses := map[int32]string{}
	for _, v := range p.voters {
		addresses[v.id] = v.address
	}
	return addresses
}

// openMesh opens the controller listener and returns the transport configuration for connections to other nodes. It
// returns nil for a single broker that cannot be joined. stored is the data directory's format file, which records the
// requirements that connecting nodes must meet.
func (b *Broker) openMesh(s *settings, stored format) (*transport.Config, error) {
	if !b.plan.joins {
		return nil, nil
	}
	gate, err := b.newNodeGate(s, stored)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrConfig, err)
	}
	listener, err := protocol.Listen(b.cfg.Listen, b.plan.controller.address())
	if err != nil {
		return nil, fmt.Errorf("listeners: %s: %w", b.plan.controller.name, err)
	}
	e := gate.endpoint
	b.endpoints = append(b.endpoints, e)
	b.address = b.plan.nodeAddress(s.nodeID, listener.Addr())
	gate.warnIfOpen(listener.Addr())
	config := &transport.Config{
		ClusterID: s.clusterID, Secret: gate.login.secret, Second: gate.secondConfig(), Address: b.address, Call: b.servePeer,
		Listener: nodeListener{listener, e, b.authorizer != nil || gate.second != nil},
		Dial:     func(ctx context.Context, address string) (net.Conn, error) { return b.dialNode(ctx, e, address) },
	}
	b.guard = newFoundingGuard(b)
	config.Introducer = b.guard
	if gate.permission != nil || gate.closed {
		config.Admit = gate.admit
	}
	if gate.permission != nil || gate.second != nil {
		b.gate = gate
	}
	return config, nil
}

// nodeAddress returns the address that this node advertises to other nodes: its entry among the voters, else its
// advertised controller listener, else the address bound.
func (p listenerPlan) nodeAddress(self int32, bound net.Addr) string {
	if at := slices.IndexFunc(p.voters, func(v voter) bool { return v.id == self }); at >= 0 {
		return p.voters[at].address
	}
	if l := p.advertised[p.controller.name]; l.host != "" {
		return l.address()
	}
	host, port := splitAddress(bound)
	if ip := net.ParseIP(host); ip == nil || ip.IsUnspecified() {
		host = localhost
	}
	return net.JoinHostPort(host, strconv.Itoa(int(port)))
}

// Timeouts for joining the cluster at startup.
const (
	metadataLeaderWait   = time.Second     // wait for a metadata leader before the next join request
	joinTimeout          = time.Second     // wait for one node's response to a join request
	majorityWarnInterval = 5 * time.Second // between two warnings that the broker is still waiting
)

// awaitMajority blocks until the Raft group of the cluster metadata has a leader, and meanwhile asks to join the
// cluster as needed. A leader requires a majority of the voters and, if this node is not a voter, must know this node.
//
// Errors: transport.ErrRefused if other nodes reject this one; that of ctx.
func (b *Broker) awaitMajority(ctx context.Context, s *settings) error {
	if !b.plan.joins {
		return b.metadata.WaitLed(ctx)
	}
	lastWarning := time.Now()
	// An empty replica must hear from the voters before it accepts the log, and only the response to requestJoin has their addresses.
	lacksAddresses := len(b.metadata.Group().Voters()) == 0
	for mustJoin := !b.plan.founds(s.nodeID) || lacksAddresses; ; mustJoin = true {
		if mustJoin {
			if err := b.requestJoin(ctx, s); errors.Is(err, transport.ErrRefused) {
				return err
			} else if err != nil {
				b.logger.Info("this broker is not yet part of the cluster, trying again", "error", err)
			} else {
				lacksAddresses = false
			}
		}
		wait, cancel := context.WithTimeout(ctx, metadataLeaderWait)
		err := b.metadata.WaitLed(wait)
		// The leader may have learned of this node from a node that failed before it could respond. The next join request
		// will get a response.
		if err == nil && (lacksAddresses || !b.isKnownNode(b.metadata.Leader())) {
			<-wait.Done()
			err = wait.Err()
		}
		cancel()
		if !errors.Is(err, context.DeadlineExceeded) || ctx.Err() != nil {
			return err
		}
		if time.Since(lastWarning) < majorityWarnInterval {
			continue
		}
		lastWarning = time.Now()
		heard := b.heard(slices.Sorted(maps.Keys(b.knownNodes())))
		b.logger.Warn("no controller has accepted this broker yet; waiting for a majority of the voters",
			"voters", b.plan.voterAddresses(), "bootstrap_servers", b.plan.bootstrap, "heard", heard)
	}
}

// A joinRequest holds the details with which a node asks to join the cluster. The joinResponse has the addresses of the
// cluster's nodes.
type joinRequest struct {
	ID      int32  `json:"id"`
	Address string `json:"address"`
	Rack    string `json:"rack,omitempty"`
}

type joinResponse struct {
	Error peerError        `json:"error"`
	Nodes map[int32]string `json:"nodes,omitempty"`
}

// requestJoin sends a join request to each bootstrap server and known node in turn, until one accepts it. The request
// changes nothing if this node is already a member.
//
// Errors: transport.ErrRefused if no node accepts and at least one rejects this node. Brokers of a separately created
// cluster with the same id count as down, unless all brokers asked are such, or this node is the only voter of its
// cluster.
func (b *Broker) requestJoin(ctx context.Context, s *settings) error {
	request, err := json.Marshal(joinRequest{s.nodeID, b.address, s.rack})
	if err != nil {
		return err
	}
	addresses := slices.Clone(b.plan.bootstrap)
	for id, address := range b.knownNodes() {
		if id != s.nodeID && !slices.Contains(addresses, address) {
			addresses = append(addresses, address)
		}
	}
	slices.Sort(addresses)
	var refused, foreign, failed []error
	for _, address := range addresses {
		err := b.requestJoinAt(ctx, address, request)
		switch {
		case err == nil:
			return nil
		case errors.Is(err, transport.ErrRefused):
			refused = append(refused, err)
		case errors.Is(err, errOtherFounding):
			foreign = append(foreign, err)
		default:
			failed = append(failed, err)
		}
	}
	switch {
	case len(refused) > 0:
		return errors.Join(refused...)
	case len(foreign) > 0 && (len(failed) == 0 || b.isOnlyVoter()):
		return fmt.Errorf("%w: %w", transport.ErrRefused, foreign[0])
	}
	return errors.Join(append(foreign, failed...)...)
}

func (b *Broker) requestJoinAt(ctx context.Context, address string, request []byte) error {
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	body, err := b.node.CallAddress(ctx, address, append([]byte{peerJoin}, request...))
	if err != nil {
		return err
	}
	var response joinResponse
	if err := json.Unmarshal(body, &response); err != nil {
		return fmt.Errorf("answer of %s: %w", address, err)
	}
	if err := response.Error.err(-1); err != nil {
		return fmt.Errorf("%s: %w", address, err)
	}
	nodes := b.plan.voterAddresses()
	for id, address := range response.Nodes {
		if _, configured := nodes[id]; !configured {
			nodes[id] = address
		}
	}
	b.setKnownNodes(nodes)
	return nil
}

// acceptJoin handles the join request of the node from: it adds the node to the metadata and returns the addresses of
// the cluster's nodes.
func (b *Broker) acceptJoin(ctx context.Context, from int32, q joinRequest) joinResponse {
	if q.ID != from || q.Address == "" {
		return joinResponse{Error: peerErrorOf(fmt.Errorf("node %d asks to make node %d at %q known", from, q.ID, q.Address))}
	}
	if err := b.metadata.JoinBroker(ctx, q.ID, q.Address, q.Rack); err != nil {
		return joinResponse{Error: peerErrorOf(err)}
	}
	return joinResponse{Nodes: b.addressesIn(b.image())}
}

// addressesIn returns the addresses of the nodes in image, by id. Addresses from this node's controller.quorum.voters
// take precedence, because the route to a node may be different from here.
func (b *Broker) addressesIn(image *cluster.Image) map[int32]string {
	all := map[int32]string{}
	for _, node := range image.Nodes() {
		if node.Address != "" {
			all[node.ID] = node.Address
		}
	}
	for id, address := range b.plan.voterAddresses() {
		if !image.Left(id) {
			all[id] = address
		}
	}
	return all
}

// knownNodes returns the addresses of the nodes that this one connects to, by id. The caller must not modify the map.
func (b *Broker) knownNodes() map[int32]string {
	b.metMu.Lock()
	defer b.metMu.Unlock()
	return b.met
}

// isKnownNode reports whether node is this node or one whose address it knows.
func (b *Broker) isKnownNode(node int32) bool {
	_, met := b.knownNodes()[node]
	return met || node == b.nodeID()
}

// setKnownNodes sets the nodes that this one connects to, and saves them in the data directory, because a restarting
// voter must find the others before it can read the metadata.
func (b *Broker) setKnownNodes(nodes map[int32]string) {
	if !b.plan.joins {
		return
	}
	b.metMu.Lock()
	defer b.metMu.Unlock()
	if maps.Equal(b.met, nodes) {
		return
	}
	b.node.SetPeers(nodes)
	b.met = nodes
	if err := rememberNodes(b.cfg.FS, b.dir, nodes); err != nil {
		b.logger.Warn("could not store the addresses of the other brokers; a restart may need controller.quorum.bootstrap.servers", "error", err)
	}
}

// followBrokers updates the set of nodes that this one connects to from the metadata image. It logs a warning, once, if
// this broker was removed from the cluster.
func (b *Broker) followBrokers(image *cluster.Image) {
	if !b.plan.joins || image.ClusterID == "" {
		return
	}
	if self := b.nodeID(); image.Left(self) && !b.dismissed.Swap(true) {
		b.logger.Warn("this broker was removed from the cluster: stop it, or start it again to join as a new one", "node.id", self)
	}
	// An image that is being replayed may lack brokers that this node already connects to. A broker that has left stays
	// connected until it has lost its vote, because the others must see that it is gone.
	nodes, voters := b.addressesIn(image), b.metadata.Group().Voters()
	for id, address := range b.knownNodes() {
		if _, ok := nodes[id]; !ok && (!image.Left(id) || slices.Contains(voters, id)) {
			nodes[id] = address
		}
	}
	b.setKnownNodes(nodes)
}
