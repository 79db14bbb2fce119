//go:build synctests

package sim_test

import (
	"context"
	"errors"
	"slices"
)

// newest returns the running node in among that has applied the most metadata, and its metadata offset. The node is 0 if none runs.
func (n *nemesis) newest(among []int32) (node int32, offset int64) {
	for _, candidate := range among {
		if s := n.machines[candidate].server(); s != nil && (node == 0 || s.MetadataOffset() > offset) {
			node, offset = candidate, s.MetadataOffset()
		}
	}
	return node, offset
}

// look returns the state of all partitions as reported by the running node in among that has the newest metadata. It
// records completed reassignments in the ledger, the simulation's model of the replica sets.
func (n *nemesis) look(ctx context.Context, among []int32) (map[partition]state, error) {
	node, offset := n.newest(among)
	if node == 0 {
		return nil, errors.New("no broker is running")
	}
	states, err := n.operator.describe(ctx, node)
	if err != nil {
		return nil, err
	}
	l := n.ledger
	l.observe(states)
	if l.unsure = l.unsure && !n.isCalm(); l.unsure || offset < l.offset {
		return states, nil
	}
	for p, s := range states {
		if !s.moving {
			l.partitions[p] = l.partitions[p].atRest(s.replicas)
		}
	}
	return states, nil
}

// updateLedger records in the simulation's model of the replica sets which reassignments have completed, and which
// replicas have recovered from data loss. A replica has recovered if the cluster has run without faults for calmTime
// and all brokers report it in sync. Entries that cannot be checked stay unchanged, which errs on the safe side.
func (n *nemesis) updateLedger(ctx context.Context) {
	if _, err := n.look(ctx, n.nodes()); err != nil || !n.isCalm() {
		return
	}
	var views []map[partition]state
	for _, node := range n.nodes() {
		states, err := n.operator.describe(ctx, node)
		if err != nil {
			return
		}
		views = append(views, states)
	}
	n.ledger.damaged = nil
	n.ledger.metadata.forgot = nil // a broker finishes its start only when it has copied the metadata
	for p, g := range n.ledger.partitions {
		isInSync := func(node int32) bool {
			return !slices.ContainsFunc(views, func(v map[partition]state) bool { return !slices.Contains(v[p].inSync, node) })
		}
		g.forgot, g.missed = slices.DeleteFunc(g.forgot, isInSync), slices.DeleteFunc(g.missed, isInSync)
		n.ledger.partitions[p] = g
	}
}

// permitted adjusts f so that it destroys no more data than the broker's durability guarantees allow, and returns it
// with the partition directories that it is to remove. If too many replicas would have lost entries, the fault moves to
// the next node that can tolerate it, or becomes a kill.
func (n *nemesis) permitted(ctx context.Context, f fault) (_ fault, directories []string) {
	if !n.losesEntries(f) {
		return f, nil
	}
	n.updateLedger(ctx)
	for range n.brokers {
		if directories, ok := n.lose(f); ok {
			n.counts[lostEntries]++
			return f, directories
		}
		f.node = f.node%int32(n.brokers) + 1
	}
	f.kind = killed
	return f, nil
}

// losesEntries reports whether f can destroy log entries that a replica has acknowledged.
func (w world) losesEntries(f fault) bool {
	return f.kind == wiped || f.kind == removed || f.kind == unplugged && !w.synced
}

// wipesFounder reports whether f empties the disk of broker 1 in a cluster that grew from that broker alone. Its
// settings name no other broker, so it joins only if the others reach it during its start. No other fault may overlap
// this one.
func (w world) wipesFounder(f fault) bool { return f.kind == wiped && w.grown && f.node == 1 }

func (n *nemesis) isDown(node int32) bool { return n.machines[node].server() == nil }

// lose records which replicas lose data through the fault f, and returns the partition directories that f is to remove.
// ok is false, and nothing is recorded, if the loss would exceed what the durability guarantees allow.
func (n *nemesis) lose(f fault) (directories []string, ok bool) {
	if n.wipesFounder(f) && (n.lasting > 0 || slices.ContainsFunc(n.nodes(), n.isDown)) {
		return nil, false
	}
	if f.kind != removed {
		if ok = n.ledger.lose(f.node, sorted(n.ledger.partitions), f.kind == wiped); ok {
			n.ledger.damaged = append(n.ledger.damaged, f.node)
		}
		return nil, ok
	}
	random := f.random()
	for _, p := range n.ledger.existing() {
		if random.IntN(2) == 0 && slices.Contains(n.ledger.partitions[p].holders(), f.node) && n.ledger.lose(f.node, []partition{p}, false) {
			n.logger.Info("remove", "node", f.node, "partition", p)
			directories = append(directories, n.ledger.directories[p])
		}
	}
	return directories, len(directories) > 0
}
