package console

import (
	"slices"
	"time"
)

// Inside provides internal state of the brokers in this process, which Kafka's protocol does not expose.
type Inside interface {
	// State returns the state of a node: "up", "down", "paused" or "isolated", or "" if it is unknown.
	State(node int32) string
	// Address returns the address at which clients reach a node, such as a proxy's, or "" to use the one in the metadata.
	Address(node int32) string
	// Replica returns a node's replica of a partition, or nil if it has none or is not accessible.
	Replica(node int32, topic string, partition int32) Copy
}

// A Copy is a replica of a partition; broker.Replica is one.
type Copy interface {
	Leadership() (leader, epoch int32)
	Ends() (lastStable, highWatermark, end int64)
	Read(from int64, maxBytes int) ([]byte, error)
	Window(producerID int64, each func(sequence, lastSequence int32, base int64))
	Shared(group string, each eachDelivered) (start int64, known bool)
}

// eachDelivered is a callback that receives a range of records that a share group has delivered.
type eachDelivered = func(first, last int64, state string, deliveries int16, member string, until time.Time)

// addInternals adds to s the details that only brokers in this process provide, through Config.Inside: node states and
// addresses, Raft replicas, uncommitted batches and share group deliveries.
func (v *view) addInternals(s *State) {
	states, brokers := map[int32]string{}, v.cfg.brokers()
	for i := range s.Nodes {
		n := &s.Nodes[i]
		if state := v.cfg.Inside.State(n.ID); state != "" {
			n.State = state
		}
		if address := v.cfg.Inside.Address(n.ID); address != "" {
			n.Address = address
		}
		n.Starting = slices.ContainsFunc(brokers, func(b Node) bool { return b.ID == n.ID && b.Starting })
		states[n.ID] = n.State
	}
	for _, t := range s.Topics {
		for i := range t.Partitions {
			p := &t.Partitions[i]
			for _, node := range p.Replicas {
				if one, known := v.member(&t, p, node, states[node]); known {
					p.Raft = append(p.Raft, one)
				}
			}
			v.addLeaderState(&t, p)
			countNewest(p)
		}
	}
	v.addShareDeliveries(s)
}

// member returns the Raft role, term and log end of the replica of p on node, whose state is given. known is false for
// a running node whose replica is not accessible, as in another process. An isolated node considers itself the leader
// for a while, so the newest term wins: member updates p's leader if this replica leads in a newer term.
func (v *view) member(t *Topic, p *Partition, node int32, state string) (one Replica, known bool) {
	one = Replica{Node: node, Role: "silent", Term: -1, LogEndOffset: -1}
	held := v.cfg.Inside.Replica(node, t.Name, p.Partition)
	if held == nil {
		return one, state != "up"
	}
	leader, term := held.Leadership()
	_, _, one.LogEndOffset = held.Ends()
	one.Term = term
	switch {
	case state != "up":
	case leader == node:
		one.Role = "leader"
		if term > p.LeaderEpoch { // the metadata is stale
			p.Leader, p.LeaderEpoch = node, term
		}
	default:
		one.Role = "follower"
	}
	return one, true
}

// addLeaderState updates p from the leader's replica in this process: its offsets, the batches after those already
// read, including uncommitted ones, and the producers' duplicate detection windows.
func (v *view) addLeaderState(t *Topic, p *Partition) {
	held := v.cfg.Inside.Replica(p.Leader, t.Name, p.Partition)
	if held == nil {
		return
	}
	leader, _ := held.Leadership()
	lastStable, highWatermark, end := held.Ends()
	if leader != p.Leader || highWatermark < p.HighWatermark {
		return
	}
	next := p.HighWatermark // later batches arrived since the tail was read, or are not committed yet
	if last := len(p.Batches) - 1; last >= 0 {
		next = p.Batches[last].Last + 1
	}
	if next < end {
		if raw, err := held.Read(next, fetchBytes); err == nil { // otherwise it was closed just now
			p.Batches = append(p.Batches, batchesFrom(next, raw, v.cfg.Text.formatter(t.Name, t.RawID, t.Internal))...)
			p.Batches = slices.Delete(p.Batches, 0, max(len(p.Batches)-maxBatches, 0))
			settle(p.Batches)
		}
	}
	p.LastStableOffset, p.HighWatermark, p.LogEndOffset = lastStable, highWatermark, end
	for i := range p.Producers {
		known := &p.Producers[i]
		held.Window(known.ProducerID, func(sequence, lastSequence int32, base int64) {
			known.Window = append(known.Window, Remembered{Sequence: sequence, LastSequence: lastSequence, Base: base})
		})
	}
}
