package replication

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/oncelog/oncelog/replication/transport"
)

// meshLinks implements links with a transport.Mesh, for a node that has peers.
type meshLinks struct{ mesh *transport.Mesh }

func (m meshLinks) send(to int32, id PartitionID, generation uint32, request any, done func(any, error)) {
	p := m.mesh.Peer(to)
	if p == nil {
		done(nil, fmt.Errorf("node %d is not a peer: %w", to, errNoLink))
		return
	}
	p.Send(transport.Group{TopicID: id.TopicID, Partition: id.Partition, Generation: generation}, request, done)
}

func (m meshLinks) up(to int32) <-chan struct{} {
	if p := m.mesh.Peer(to); p != nil {
		return p.Up()
	}
	return nil // a nil channel is never ready
}

func (m meshLinks) peer(node int32) peer {
	if p := m.mesh.Peer(node); p != nil {
		return p
	}
	return nil
}

func (m meshLinks) contact(to int32) (c contact) {
	if p := m.mesh.Peer(to); p != nil {
		c.recent = p.AnsweredRecently()
		c.resumed = p.Resumed()
	}
	return c
}

// openMesh opens the transport to the other nodes, with this node's handlers. It does nothing if cfg is nil.
func (n *Node) openMesh(cfg *transport.Config) (err error) {
	if cfg == nil {
		return nil
	}
	c := *cfg
	c.NodeID = n.cfg.NodeID
	c.Logger = n.cfg.Logger
	c.Receive = n.receiveFromPeer
	c.Changed = n.detector.wake
	c.Connected = n.peerConnected
	c.Call = n.callHandler(c.Call)
	if n.mesh, err = transport.Open(c); err != nil {
		return fmt.Errorf("open the nodes' listener: %w", err)
	}
	n.cfg.links = meshLinks{n.mesh}
	return nil
}

// receiveFromPeer queues a Raft request from another node for the local replica of group, and returns a function that
// waits for the response.
func (n *Node) receiveFromPeer(_ int32, group transport.Group, request any) transport.Wait {
	return n.receiveRequest(PartitionID{TopicID: group.TopicID, Partition: group.Partition}, group.Generation, request)
}

// SetPeers sets the other nodes and their addresses.
func (n *Node) SetPeers(addresses map[int32]string) {
	if n.mesh == nil {
		return
	}
	n.mesh.SetPeers(addresses)
	for _, p := range n.foundedPartitions() {
		p.group.Load().transport.signalFollowerOpened() // appends may wait for a node that had no address, or another one
	}
}

// Mesh returns the node's connections to other nodes, or nil if it runs alone.
func (n *Node) Mesh() *transport.Mesh { return n.mesh }

// Hears reports whether this node is in contact with the given node, or is that node.
func (n *Node) Hears(node int32) bool {
	return node == n.cfg.NodeID || n.detector.alive(node)
}

// IsStopping reports whether another node has announced that it is about to stop.
func (n *Node) IsStopping(node int32) bool {
	p := n.detector.peer(node)
	if p == nil {
		return false
	}
	stays, reported := p.Reaches(node)
	return reported && !stays
}

// Fenced reports whether another replica may have replaced this leader, because fewer than a majority of the voters are
// known to still follow it. It is computed on each call, not by a timer, so a process that was paused notices before it
// responds to a client.
func (p *Partition) Fenced() bool {
	if p.Leadership().Stranded {
		return true
	}
	g := p.group.Load()
	if g == nil || g.store.isOnlyVoter.Load() || p.node.cfg.links == nil {
		return false
	}
	voters := p.Voters()
	near := 0
	unconfirmed := false
	for _, v := range voters {
		if v == p.node.cfg.NodeID {
			near++
			continue
		}
		c := p.node.cfg.links.contact(v)
		switch {
		case !c.recent:
		case !g.transport.isWaiting(v) && (c.resumed.IsZero() || g.transport.hasConfirmedSince(v, c.resumed)):
			near++
		default:
			unconfirmed = true
		}
	}
	fenced := near <= len(voters)/2
	if fenced && unconfirmed {
		g.verifyLeadership()
	}
	return fenced
}

// confirmTimeout is how long an append waits for the voters to confirm this leader. They are asked immediately, and
// after a short pause of this process they respond sooner than that.
const confirmTimeout = 200 * time.Millisecond

// ConfirmFenced reports whether this leader may have been replaced, because fewer than a majority of the voters are
// known to follow it. Unlike Fenced, it asks the voters to confirm the leadership and waits briefly for their responses
// before it returns true.
func (p *Partition) ConfirmFenced(ctx context.Context) bool {
	if !p.Fenced() {
		return false
	}
	g := p.group.Load()
	ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	for p.Leadership().Ready {
		agreement := g.transport.nextConfirmation()
		if !p.Fenced() {
			return false
		}
		g.verifyLeadership()
		select {
		case <-agreement:
		case <-ctx.Done():
			return true
		case <-p.closing:
			return true
		}
	}
	return true
}

var errFenced = errors.New("too few replicas have responded recently")
