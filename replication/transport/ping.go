package transport

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
)

// pingOnce sends the peer a ping that lists the nodes that this node is in contact with, and updates its liveness on
// the result. It sends in the background, so that a peer that does not read cannot block the caller.
func (p *Peer) pingOnce() {
	p.mesh.tasks.Go(func() {
		p.links[control].send(kindPing, Group{}, [][]byte{p.mesh.encodeReachability()}, func(any, []byte, error) { p.updateAlive() })
	})
}

// updateAlive checks whether the peer was lost or came back since the last call. If so, it logs that and calls
// Config.Changed. It closes the connections to a lost peer, which fails their pending requests, and reports the loss to the
// other peers.
func (p *Peer) updateAlive() {
	alive := p.Alive()
	if p.alive.Swap(alive) == alive {
		return
	}
	if alive {
		p.mesh.cfg.Logger.Info("node is responding", "peer", p.node)
	} else {
		p.logLoss()
		p.closeConnections(fmt.Errorf("%w: node %d was silent for %v", ErrUnreachable, p.node, p.mesh.cfg.DeadAfter))
		p.mesh.pingAllExcept(p)
	}
	p.mesh.cfg.Changed()
}

// logLoss logs that the peer no longer responds. That is a warning unless the peer has announced its stop.
func (p *Peer) logLoss() {
	p.mu.Lock()
	stays, reported := p.reaches[p.node]
	p.mu.Unlock()
	if reported && !stays {
		p.mesh.cfg.Logger.Info("node has stopped", "peer", p.node)
		return
	}
	age, _ := p.LastContact()
	p.mesh.cfg.Logger.Warn("node is silent",
		"peer", p.node, "silent", age, "own_stalls", p.mesh.pausedFor(age), "limit", p.mesh.cfg.DeadAfter)
}

// AnnounceStop reports to the other nodes that this one is about to stop, so that they do not warn of its silence. It
// waits for their responses until ctx is done, but at most for PingInterval.
func (m *Mesh) AnnounceStop(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, m.cfg.PingInterval)
	defer cancel()
	m.stopping.Store(true)
	peers := slices.DeleteFunc(m.Peers(), func(p *Peer) bool { return !p.Alive() })
	responses := make(chan struct{}, len(peers))
	for _, p := range peers {
		m.tasks.Go(func() {
			p.links[control].send(kindPing, Group{}, [][]byte{m.encodeReachability()}, func(any, []byte, error) { responses <- struct{}{} })
		})
	}
	for range peers {
		select {
		case <-responses:
		case <-ctx.Done():
		}
	}
}

// pingAllExcept pings the other peers ahead of time. They start an election only after a majority has reported the leader as lost.
func (m *Mesh) pingAllExcept(lost *Peer) {
	for _, p := range m.Peers() {
		if p != lost {
			p.pingOnce()
		}
	}
}

// reachabilitySize is the size of one entry in a ping: a peer's node id (4 bytes) and whether it is alive (1 byte).
// A node that is about to stop lists itself as not alive.
const reachabilitySize = 5

func (m *Mesh) encodeReachability() []byte {
	var b []byte
	for _, p := range m.Peers() {
		b = binary.BigEndian.AppendUint32(b, uint32(p.node))
		b = putBool(b, p.Alive())
	}
	if m.stopping.Load() {
		b = putBool(binary.BigEndian.AppendUint32(b, uint32(m.cfg.NodeID)), false)
	}
	return b
}

// receivePing parses the body of a ping from the node from, which lists the nodes that it is in contact with, and
// stores that report. It calls Config.Changed if the report changed.
func (m *Mesh) receivePing(from int32, body []byte) error {
	if len(body)%reachabilitySize != 0 {
		return fmt.Errorf("transport: view of %d bytes; the size must be a multiple of %d", len(body), reachabilitySize)
	}
	views := make(map[int32]bool, len(body)/reachabilitySize)
	for ; len(body) > 0; body = body[reachabilitySize:] {
		views[int32(binary.BigEndian.Uint32(body))] = body[4] == 1
	}
	if p := m.Peer(from); p != nil && p.updateReaches(views) {
		m.cfg.Changed()
	}
	return nil
}
