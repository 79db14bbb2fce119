package membership

import (
	"slices"
	"time"

	"github.com/oncelog/oncelog/replication"
)

// Heard returns those of the given nodes that this node is in contact with.
func (m *Member) Heard(nodes []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(nodes), func(node int32) bool { return !m.node.Hears(node) })
}

// contactGrace is how long a starting node assumes that other nodes are alive before its first contact with them. A
// client whose metadata listed only this node would never try another.
const contactGrace = time.Second

// Fenced reports whether the broker node is out of contact, so that clients must not be sent to it. A node that is not
// in contact with a majority fences no broker: a client whose metadata listed only this node would retry it forever,
// while the others continue without it.
func (m *Member) Fenced(node int32) bool {
	if m.node.Hears(node) {
		return false
	}
	all := m.image().Brokers()
	heard := 0
	for _, other := range all {
		if m.node.Hears(other.ID) {
			heard++
		}
	}
	if heard <= len(all)/2 {
		return false
	}
	mesh := m.node.Mesh()
	if mesh == nil {
		return true
	}
	peer := mesh.Peer(node)
	if peer == nil {
		return true
	}
	age, ever := peer.LastContact()
	return ever || age > contactGrace
}

// Served reports whether l names a working leader: this node once it is ready, or another node that this one is in contact with.
func (m *Member) Served(l replication.Leadership) bool {
	if l.Leader == m.nodeID() {
		return l.Ready
	}
	return l.Leader >= 0 && m.node.Hears(l.Leader)
}
