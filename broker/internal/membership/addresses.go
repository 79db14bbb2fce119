package membership

import (
	"maps"
	"slices"

	"github.com/oncelog/oncelog/replication/cluster"
)

// addressesIn returns the addresses of the nodes in image, by id. Addresses from this node's controller.quorum.voters
// take precedence, because the route to a node may be different from here.
func (m *Member) addressesIn(image *cluster.Image) map[int32]string {
	all := map[int32]string{}
	for _, node := range image.Nodes() {
		if node.Address != "" {
			all[node.ID] = node.Address
		}
	}
	for id, address := range m.cfg.Plan.VoterAddresses() {
		if !image.Left(id) {
			all[id] = address
		}
	}
	return all
}

// knownNodes returns the addresses of the nodes that this one connects to, by id. The caller must not modify the map.
func (m *Member) knownNodes() map[int32]string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.known
}

// ofVoters returns a new map with those of addresses that belong to the metadata's present voters.
func (m *Member) ofVoters(addresses map[int32]string) map[int32]string {
	kept := map[int32]string{}
	for _, node := range m.metadata.Group().Voters() {
		if address, ok := addresses[node]; ok {
			kept[node] = address
		}
	}
	return kept
}

// knowsAllVoters reports whether the metadata log names voters, and this node knows the address of each.
func (m *Member) knowsAllVoters() bool {
	voters := m.metadata.Group().Voters()
	isUnknown := func(node int32) bool { return !m.isKnownNode(node) }
	return len(voters) > 0 && !slices.ContainsFunc(voters, isUnknown)
}

// isKnownNode reports whether node is this node or one whose address it knows.
func (m *Member) isKnownNode(node int32) bool {
	_, met := m.knownNodes()[node]
	return met || node == m.nodeID()
}

// setKnownNodes sets the nodes that this one connects to, and saves them in the data directory, because a restarting
// voter must find the others before it can read the metadata.
func (m *Member) setKnownNodes(nodes map[int32]string) {
	if !m.cfg.Plan.Joins {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.setKnownNodesLocked(nodes)
}

// addKnownNodes adds those of nodes whose addresses this one does not know yet, and saves all as setKnownNodes does.
func (m *Member) addKnownNodes(nodes map[int32]string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	all := maps.Clone(nodes)
	maps.Copy(all, m.known)
	m.setKnownNodesLocked(all)
}

func (m *Member) setKnownNodesLocked(nodes map[int32]string) {
	if m.isSaved && maps.Equal(m.known, nodes) {
		return
	}
	m.node.SetPeers(nodes)
	m.known = nodes
	m.isSaved = true
	if err := rememberNodes(m.cfg.FS, m.dir, nodes); err != nil {
		m.cfg.Logger.Warn("could not store the addresses of the other brokers; a restart may need controller.quorum.bootstrap.servers",
			"error", err)
	}
}

// FollowBrokers updates the set of nodes that this one connects to from the metadata image. It logs a warning, once, if
// this broker was removed from the cluster.
func (m *Member) FollowBrokers(image *cluster.Image) {
	if !m.cfg.Plan.Joins || image.ClusterID == "" {
		return
	}
	if self := m.nodeID(); image.Left(self) && !m.dismissed.Swap(true) {
		m.cfg.Logger.Warn("this broker was removed from the cluster: stop it, or start it again to join as a new one", "node.id", self)
	}
	// An image that is being replayed may lack brokers that this node already connects to. A broker that has left stays
	// connected until it has lost its vote, because the others must see that it is gone.
	nodes, voters := m.addressesIn(image), m.metadata.Group().Voters()
	for id, address := range m.knownNodes() {
		if _, ok := nodes[id]; !ok && (!image.Left(id) || slices.Contains(voters, id) || m.isLastFounder(id, image)) {
			nodes[id] = address
		}
	}
	m.setKnownNodes(nodes)
}

// isLastFounder reports whether node has founded the cluster, and all its founders have left. The brokers keep dialing such a
// node, because nothing else keeps the founders from founding a second cluster if they return with empty disks.
func (m *Member) isLastFounder(node int32, image *cluster.Image) bool {
	f, err := m.guard.ownFounding()
	if err != nil {
		m.cfg.Logger.Warn("could not read the founders of the cluster", "error", err)
		return true // dialing a broker too many is harmless
	}
	isMember := func(founder int32) bool { return !image.Left(founder) }
	return slices.Contains(f.Voters, node) && !slices.ContainsFunc(f.Voters, isMember)
}
