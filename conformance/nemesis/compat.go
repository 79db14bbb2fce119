package nemesis

// This file has names that only programs written for earlier releases use.

import (
	"maps"
	"net"
	"slices"

	"github.com/oncelog/oncelog/protocol/freeport"
)

// ListenLow listens on a free port below those that systems use for outgoing connections.
//
// Deprecated: Use [freeport.Listen].
func ListenLow() (net.Listener, error) { return freeport.Listen() }

// Nodes returns the ids of the nodes in ascending order.
func (m *Mesh) Nodes() []int32 { return slices.Sorted(maps.Keys(m.targets)) }

// Mend restores the traffic from one node to another that Cut blocked, and delivers the bytes that were held.
func (m *Mesh) Mend(from, to int32) error {
	return m.change(pair{from, to}, func(w *way) { w.Cut = false })
}
