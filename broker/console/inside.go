package console

import (
	"slices"
	"time"
)

// Inside is what the process that runs the brokers knows beyond what they tell
// clients.
type Inside interface {
	// State is how a node is: "up", "down", "paused", "isolated". "": it is not known.
	State(node int32) string
	// Address is where clients reach a node, such as at a proxy. "": where the cluster says.
	Address(node int32) string
	// Replica is a node's copy of a partition. nil: it has none, or nobody can look.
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

// eachDelivered is told of a range of records that a share group has delivered.
type eachDelivered = func(first, last int64, state string, deliveries int16, member string, until time.Time)

// lookInside adds to a State what only the process of the brokers knows.
func (v *view) lookInside(s *State) {
	states := map[int32]string{}
	for i := range s.Nodes {
		n := &s.Nodes[i]
		if state := v.cfg.Inside.State(n.ID); state != "" {
			n.State = state
		}
		if address := v.cfg.Inside.Address(n.ID); address != "" {
			n.Address = address
		}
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
			v.askLeader(&t, p)
		}
	}
	v.lookAtShares(s)
}

// member tells of one replica. Of a node that serves elsewhere nothing is known. A node that
// is cut off takes itself for the leader for a while, so the newest term is right.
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
		if term > p.LeaderEpoch { // the metadata does not know yet
			p.Leader, p.LeaderEpoch = node, term
		}
	default:
		one.Role = "follower"
	}
	return one, true
}

// askLeader adds all that the leader of a partition knows.
func (v *view) askLeader(t *Topic, p *Partition) {
	held := v.cfg.Inside.Replica(p.Leader, t.Name, p.Partition)
	if held == nil {
		return
	}
	leader, _ := held.Leadership()
	lastStable, highWatermark, end := held.Ends()
	if leader != p.Leader || highWatermark < p.HighWatermark {
		return
	}
	next := p.HighWatermark // what the tail lacks came since it was read, or is not committed yet
	if last := len(p.Batches) - 1; last >= 0 {
		next = p.Batches[last].Last + 1
	}
	if next < end {
		if raw, err := held.Read(next, fetchBytes); err == nil { // otherwise it was closed just now
			p.Batches = append(p.Batches, batchesFrom(next, raw, v.cfg.Text.reader(t.Name, t.id, t.Internal))...)
			p.Batches = slices.Delete(p.Batches, 0, max(len(p.Batches)-maxBatches, 0))
			settle(p.Batches)
		}
	}
	p.LastStableOffset, p.HighWatermark, p.LogEndOffset = lastStable, highWatermark, end
	for i := range p.Producers {
		known := &p.Producers[i]
		held.Window(known.ProducerID, func(sequence, lastSequence int32, base int64) {
			known.Window = append(known.Window, Remembered{sequence, lastSequence, base})
		})
	}
}
