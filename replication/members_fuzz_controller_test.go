package replication

import (
	"fmt"
	"slices"
	"time"
)

// An assignment is the partition's record in the metadata.
type assignment struct {
	version  int
	replicas []int32 // all nodes that hold the partition
	target   []int32
	before   []int32 // the target before this one
	adding   []int32
	moving   bool
	fewest   int // the minimum number of voters until the move ends
}

// requestMove records in the simulated metadata a reassignment of the partition to the nodes in target, even during another one.
func (w *membersWorld) requestMove(target []int32) {
	m := w.meta
	adding := slices.DeleteFunc(slices.Clone(target), func(id int32) bool {
		return slices.Contains(m.replicas, id) && !slices.Contains(m.adding, id)
	})
	leaving := slices.DeleteFunc(slices.Clone(m.replicas), func(id int32) bool { return slices.Contains(target, id) })
	w.meta = assignment{
		version: m.version + 1, replicas: slices.Concat(target, leaving), target: target, before: m.target, adding: adding,
		moving: true, fewest: min(m.fewest, len(target)),
	}
}

// boot starts a node. Like a broker, it reads the newest metadata first, and removes a replica that has moved away meanwhile.
func (w *membersWorld) boot(id int32) {
	spec := w.specOf(id)
	spec.Joins = spec.Joins || !slices.Contains(w.meta.replicas, id)
	if err := w.startWith(id, spec); err != nil {
		w.fail("node %d does not start: %v", id, err)
		return
	}
	w.follow(id)
}

func (w *membersWorld) specOf(id int32) Spec {
	spec := w.spec
	spec.Replicas = w.meta.replicas
	if w.meta.version > 0 {
		spec.Voters = nil
	}
	spec.Joins = !slices.Contains(spec.Voters, id)
	return spec
}

// follow makes a running node apply the newest simulated metadata: it opens its replica if it is assigned one, and
// otherwise removes it.
func (w *membersWorld) follow(id int32) {
	n := w.node(id)
	w.applied[id] = w.meta
	if !slices.Contains(w.meta.replicas, id) {
		if n.Partition(w.spec.ID) != nil {
			w.owes[id] = w.lastAcked() + 1
		}
		if err := n.RemoveReplica(w.t.Context(), w.spec.ID); err != nil {
			w.fail("node %d does not remove its replica: %v", id, err)
		}
		return
	}
	p, err := n.OpenPartition(w.t.Context(), w.specOf(id))
	if err != nil {
		w.fail("node %d does not open its replica: %v", id, err)
		return
	}
	p.SetPreferred(w.meta.replicas)
}

func (w *membersWorld) followAll() {
	for _, id := range w.members {
		if w.node(id) != nil && !w.away[id] {
			w.follow(id)
		}
	}
}

// continueMove advances a pending reassignment, as broker/controller.go does: it asks the newest reachable leader to
// make the target replicas the voters. If that succeeds, it checks that they hold the acknowledged records and ends the
// reassignment in the metadata.
func (w *membersWorld) continueMove() {
	m := w.meta
	isBehind := func(id int32) bool { return w.node(id) == nil || w.away[id] || w.applied[id].version < m.version }
	if !m.moving || slices.ContainsFunc(m.adding, isBehind) {
		return
	}
	var lead *Partition // the newest leader that the controller can reach
	for _, id := range m.replicas {
		if p := w.partition(id); p != nil && !isBehind(id) && p.Leadership().Ready &&
			(lead == nil || p.Leadership().Epoch > lead.Leadership().Epoch) {
			lead = p
		}
	}
	acked := w.lastAcked()
	if lead == nil || lead.SetVoters(within(time.Duration(1+w.intn(500))*time.Millisecond), m.target) != nil {
		return
	}
	w.note("move ended", fmt.Sprintf("%v by node %d", m.target, lead.node.cfg.NodeID))
	w.checkHolders(m.target, acked)
	w.meta = assignment{version: m.version + 1, replicas: m.target, target: m.target, before: m.before, fewest: len(m.target)}
	w.followAll()
}
