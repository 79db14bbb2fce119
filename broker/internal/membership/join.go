package membership

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"maps"
	"net"
	"slices"
	"time"

	"github.com/oncelog/oncelog/broker/internal/kafkaerr"
	"github.com/oncelog/oncelog/replication/transport"
)

// Timeouts for joining the cluster at startup.
const (
	metadataLeaderWait   = time.Second     // wait for a metadata leader before the next join request
	joinTimeout          = time.Second     // wait for one node's response to a join request
	majorityWarnInterval = 5 * time.Second // between two warnings that the broker is still waiting
)

// joinSpread is the time within which a join request goes to all nodes if none responds. A node that is starting does
// not respond, so waiting for each in turn would cost one joinTimeout per node.
const joinSpread = 250 * time.Millisecond

// AwaitMajority blocks until the Raft group of the cluster metadata has a leader, and meanwhile asks to join the
// cluster as needed. A leader requires a majority of the voters and, if this node is not a voter, must know this node.
//
// Errors: transport.ErrRefused if other nodes reject this one; a TLS error, see WithSharedSettings; that of Conflict; that of ctx.
func (m *Member) AwaitMajority(ctx context.Context) error {
	s := m.cfg.Settings
	if !m.cfg.Plan.Joins {
		return m.metadata.WaitLed(ctx)
	}
	lastWarning := time.Now()
	// An empty replica must hear from the voters before it accepts the log. The response to requestJoin has their addresses.
	lacksAddresses := len(m.metadata.Group().Voters()) == 0
	for mustJoin := !m.cfg.Plan.Founds(s.NodeID) || lacksAddresses; ; mustJoin = true {
		if mustJoin {
			err := m.requestJoin(ctx)
			if fatal := cmp.Or(m.Conflict(), fatalJoinError(ctx, err)); fatal != nil {
				return fatal
			}
			if err != nil {
				m.cfg.Logger.Info("this broker is not yet part of the cluster, trying again", "error", err)
			} else {
				lacksAddresses = false
			}
		}
		wait, cancel := context.WithTimeout(ctx, metadataLeaderWait)
		err := m.metadata.WaitLed(wait)
		// An introduction has them too. This node may then be elected, and no request to join succeeds before it has started.
		lacksAddresses = lacksAddresses && !m.knowsAllVoters()
		// The leader may have learned of this node from a node that failed before it could respond. The next join request
		// will get a response.
		if err == nil && (lacksAddresses || !m.isKnownNode(m.metadata.Leader())) {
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
		heard := m.Heard(slices.Sorted(maps.Keys(m.knownNodes())))
		m.cfg.Logger.Warn("no controller has accepted this broker yet; waiting for a majority of the voters, or for all if the cluster is new",
			"voters", m.cfg.Plan.VoterAddresses(), "bootstrap_servers", m.cfg.Plan.Bootstrap, "heard", heard)
	}
}

// fatalJoinError returns the error that ends the start after requestJoin has returned err, or nil if a retry may help.
func fatalJoinError(ctx context.Context, err error) error {
	switch {
	case errors.Is(err, transport.ErrRefused):
		return err
	case hasSharedSettings(ctx) && isCertificateError(err):
		return fmt.Errorf("the brokers do not accept each other's certificate: it must be valid for their host, and for clients if "+
			"ssl.client.auth is set, and its CA must be in ssl.truststore.certificates or ssl.truststore.location: %w", err)
	}
	return nil
}

type sharedSettingsKey struct{}

// WithSharedSettings returns a context for the start of nodes that all have the same settings, which cannot change before they have
// started. A rejected certificate then ends the start. Other nodes keep waiting, because an operator can replace that of a peer.
func WithSharedSettings(ctx context.Context) context.Context {
	return context.WithValue(ctx, sharedSettingsKey{}, true)
}

func hasSharedSettings(ctx context.Context) bool { return ctx.Value(sharedSettingsKey{}) != nil }

// isCertificateError reports whether this node has rejected the certificate of another, or has received a TLS alert from it.
func isCertificateError(err error) bool {
	_, isRejected := errors.AsType[*tls.CertificateVerificationError](err)
	alert, isAlert := errors.AsType[*net.OpError](err)
	return isRejected || isAlert && alert.Op == "remote error"
}

// A JoinRequest holds the details with which a node asks to join the cluster.
type JoinRequest struct {
	ID      int32  `json:"id"`
	Address string `json:"address"`
	Rack    string `json:"rack,omitempty"`
}

// A JoinResponse has the addresses of the cluster's nodes, or the reason why the node was not added.
type JoinResponse struct {
	Error kafkaerr.Remote  `json:"error"`
	Nodes map[int32]string `json:"nodes,omitempty"`
}

// requestJoin sends a join request to each bootstrap server and known node in turn, until one accepts it. The request
// changes nothing if this node is already a member.
//
// Errors: transport.ErrRefused if no node accepts and at least one rejects this node. Brokers of a separately created
// cluster with the same id count as down, unless all brokers asked are such, or this node is the only voter of its
// cluster.
func (m *Member) requestJoin(ctx context.Context) error {
	s := m.cfg.Settings
	request, err := json.Marshal(JoinRequest{s.NodeID, m.address, s.Rack})
	if err != nil {
		return err
	}
	addresses := slices.Clone(m.cfg.Plan.Bootstrap)
	for id, address := range m.knownNodes() {
		if id != s.NodeID && !slices.Contains(addresses, address) {
			addresses = append(addresses, address)
		}
	}
	slices.Sort(addresses)
	var refused, foreign, failed []error
	for nodes, err := range m.joinResults(ctx, addresses, request) {
		switch {
		case err == nil:
			m.setKnownNodes(nodes)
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
	case len(foreign) > 0 && (len(failed) == 0 || m.isOnlyVoter()):
		return fmt.Errorf("%w: %w", transport.ErrRefused, foreign[0])
	}
	return errors.Join(append(foreign, failed...)...)
}

// joinResults yields the result of requestJoinAt for each address, in the order of arrival. It asks the next address
// after each result, or after a share of joinSpread without one.
//
// Requests that are in flight when the loop ends are not canceled, because a node warns of a handshake that breaks off.
// They end within joinTimeout, or when this node closes.
func (m *Member) joinResults(ctx context.Context, addresses []string, request []byte) iter.Seq2[map[int32]string, error] {
	type result struct {
		nodes map[int32]string
		err   error
	}
	return func(yield func(map[int32]string, error) bool) {
		results := make(chan result, len(addresses))
		for sent, received := 0, 0; received < len(addresses); {
			var next <-chan time.Time
			if sent < len(addresses) {
				address := addresses[sent]
				sent++
				go func() {
					nodes, err := m.requestJoinAt(ctx, address, request)
					results <- result{nodes, err}
				}()
				next = time.After(joinSpread / time.Duration(len(addresses)))
			}
			select {
			case <-next:
			case r := <-results:
				received++
				if !yield(r.nodes, r.err) {
					return
				}
			}
		}
	}
}

// requestJoinAt sends a join request to one address, and returns the addresses of the cluster's nodes.
func (m *Member) requestJoinAt(ctx context.Context, address string, request []byte) (map[int32]string, error) {
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	body, err := m.node.CallAddress(ctx, address, append([]byte{m.cfg.JoinCall}, request...))
	if err != nil {
		return nil, err
	}
	var response JoinResponse
	if err := json.Unmarshal(body, &response); err != nil {
		return nil, fmt.Errorf("response from %s: %w", address, err)
	}
	if err := response.Error.Err(-1); err != nil {
		return nil, fmt.Errorf("%s: %w", address, err)
	}
	nodes := m.cfg.Plan.VoterAddresses()
	for id, address := range response.Nodes {
		if _, configured := nodes[id]; !configured {
			nodes[id] = address
		}
	}
	return nodes, nil
}

// AcceptJoin handles the join request of the node from: it adds the node to the metadata and returns the addresses of
// the cluster's nodes.
func (m *Member) AcceptJoin(ctx context.Context, from int32, q JoinRequest) JoinResponse {
	if q.ID != from || q.Address == "" {
		return JoinResponse{Error: kafkaerr.ToRemote(fmt.Errorf("node %d asks to make node %d at %q known", from, q.ID, q.Address))}
	}
	if err := m.metadata.JoinBroker(ctx, q.ID, q.Address, q.Rack); err != nil {
		return JoinResponse{Error: kafkaerr.ToRemote(err)}
	}
	image := m.image()
	nodes := m.addressesIn(image)
	for id, address := range m.knownNodes() {
		if m.isLastFounder(id, image) {
			nodes[id] = address
		}
	}
	return JoinResponse{Nodes: nodes}
}
