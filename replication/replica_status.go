package replication

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// A replicaStatus is a replica's response to a query from another replica that suspects that the leader is gone, or is forgetful.
type replicaStatus struct {
	open      bool   // the node has the partition open
	canVote   bool   // it would vote, and its disk works
	forgetful bool   // its log may lack entries that it acknowledged
	leader    int32  // the leader as far as it knows; -1 if it is in contact with none
	epoch     int32  // the leader's epoch
	ready     bool   // it is itself the leader, and serves
	lastTerm  uint64 // of its last entry
	lastIndex uint64 // of its last entry

	offline     bool    // its disk has failed
	copying     bool    // its log began empty and has not caught up, so its voters may be outdated
	beganEmpty  bool    // its log began empty and has not caught up, so it may lack a change of members that it once stored
	settled     bool    // it leads, and its list of voters is committed
	stranger    bool    // its log does not list the requesting node as a member
	busy        bool    // Raft has requests that it has not finished, such as a vote that it is storing
	campaigning bool    // it is collecting votes, and can win
	term        uint64  // Raft's current term
	generation  uint32  // see Recovery
	voters      []int32 // according to its log
}

func (w replicaStatus) position() logPosition { return logPosition{w.lastTerm, w.lastIndex} }

func (w replicaStatus) canVoteNow() bool { return w.canVote && !w.busy }

// A groupStatus holds the responses of one group's replicas to a status query. Nodes that did not respond are not in replies.
type groupStatus struct {
	partition *Partition
	group     *group
	voters    []int32 // according to this replica's log
	replies   map[int32]replicaStatus

	// The state of this replica before the query.
	own     replicaStatus
	leader  int32 // -1 if there is none
	waiting bool  // it is forgetful and rejects appends
}

// isOutdated reports whether this replica was elected, or its known leader or term changed, while it queried the other
// replicas' status. Their responses then do not apply to its new state.
func (q *groupStatus) isOutdated() bool {
	p := q.partition
	return p.isElected() || p.Leadership().Leader != q.leader || p.group.Load().term() != q.own.term
}

// statusTimeout bounds the wait for responses. All nodes are queried concurrently.
const statusTimeout = 500 * time.Millisecond

// queryVoters requests the status of the other voters of each partition in groups, concurrently and batched by node,
// and returns one groupStatus per partition. It waits at most statusTimeout.
func (n *Node) queryVoters(ctx context.Context, groups []*Partition) []*groupStatus {
	groupStatuses := make([]*groupStatus, len(groups))
	byNode := map[int32][]*groupStatus{}
	for i, p := range groups {
		g := p.group.Load()
		q := &groupStatus{
			partition: p, group: g, voters: p.inPreference(), replies: map[int32]replicaStatus{},
			own: p.replicaStatus(g), leader: p.Leadership().Leader, waiting: g.transport.awaitsLeader(),
		}
		groupStatuses[i] = q
		targets := q.voters
		if q.own.forgetful || g.wait.announce {
			targets = p.informantsOf(g)
		}
		g.wait.announce = false
		for _, v := range targets {
			if v != n.cfg.NodeID && n.detector.alive(v) {
				byNode[v] = append(byNode[v], q)
			}
		}
	}
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	var mu sync.Mutex
	var wg sync.WaitGroup
	for v, targets := range byNode {
		wg.Go(func() {
			for part := range slices.Chunk(targets, maxQueryGroups) {
				statuses, err := n.queryReplicaStatus(ctx, v, part)
				if err != nil {
					n.cfg.Logger.Debug("a node did not say who leads", "peer", v, "error", err)
					return
				}
				mu.Lock()
				for i, q := range part {
					q.addReply(v, statuses[i])
				}
				mu.Unlock()
			}
		})
	}
	wg.Wait()
	return groupStatuses
}

// addReply records w, a node's response to a status query. A replica of another unclean-recovery generation is treated
// as not open, because it is not part of this group. A claim to lead in a term older than this replica's last entry is
// dropped: that leader has been replaced, although the voters that it knows may never inform it.
func (q *groupStatus) addReply(node int32, w replicaStatus) {
	if w.open && w.generation != q.own.generation {
		w = notOpen
	}
	if w.leader == node && w.term < q.own.lastTerm {
		w.leader, w.ready = -1, false
	}
	q.replies[node] = w
}

// notOpen is the status of a node that has no replica of a group.
var notOpen = replicaStatus{leader: -1, epoch: -1}

// queryReplicaStatus requests from one node the status of its replicas of groups. It reorders groups in place, and
// returns the statuses in the new order.
func (n *Node) queryReplicaStatus(ctx context.Context, node int32, groups []*groupStatus) ([]replicaStatus, error) {
	peer := n.cfg.links.peer(node)
	if peer == nil {
		return nil, errNoLink
	}
	var query statusQuery
	for i, q := range groups {
		if q.waiting {
			groups[i], groups[query.waiting] = groups[query.waiting], q
			query.waiting++
		}
	}
	for _, q := range groups {
		query.groups = append(query.groups, q.partition.id)
	}
	response, err := peer.Call(ctx, query.encode([]byte{callReplicaStatus}))
	if err != nil {
		return nil, err
	}
	statuses, err := decodeStatuses(response, len(groups))
	if err != nil {
		return nil, fmt.Errorf("node %d: %w", node, err)
	}
	return statuses, nil
}

// handleStatusQuery handles a status query from the node from, and returns the encoded status of the local replica of
// each Raft group in body. It wakes the failure detector if one of them has no leader.
func (n *Node) handleStatusQuery(from int32, body []byte) ([]byte, error) {
	query, err := decodeStatusQuery(body)
	if err != nil {
		return nil, err
	}
	statuses, leaderless := make([]replicaStatus, len(query.groups)), false
	for i, id := range query.groups {
		statuses[i] = notOpen
		p := n.Partition(id)
		if p == nil || p.group.Load() == nil {
			continue
		}
		w := p.statusFor(from, i < query.waiting)
		statuses[i] = w
		leaderless = leaderless || w.leader < 0 && !w.stranger
	}
	if leaderless {
		n.detector.wake()
	}
	return encodeStatuses(statuses), nil
}

// statusFor returns this replica's status for a query from the node from. It also acts on the query: from is no longer
// considered the leader, and appends to it are retried. If waiting is true, that node's replica may have lost entries
// and rejects appends, and a leader instead stops counting what it had acknowledged.
//
// A node that this replica's log does not list gets a response too: this replica may have
// missed the change that made it a voter, and it may need this replica's vote.
func (p *Partition) statusFor(from int32, waiting bool) replicaStatus {
	g := p.group.Load()
	member := g.memberIs(from, func(member bool, _ raft.ServerSuffrage) bool { return member })
	if p.Leadership().Leader == from { // a leader does not send queries; its disk may have failed
		p.proposer.dropLeader(from)
	}
	switch {
	case !member:
	case !waiting:
		g.transport.signalFollowerOpened()
	case p.isElected():
		g.dropConfirmations(from)
	}
	w := p.replicaStatus(g)
	w.stranger = !member
	return w
}

// replicaStatus returns this replica's current status, as it reports it to other voters. It names itself as the leader
// from the moment of its election, and does not name another leader whose node it has lost contact with.
func (p *Partition) replicaStatus(g *group) replicaStatus {
	// A candidate is busy, then campaigning, then elected. The states overlap, so none is missed if they are read in this order.
	busy, campaigning := g.transport.isBusy(), g.transport.isCampaigning()
	l, self := p.Leadership(), p.node.cfg.NodeID
	forgetful, elected := g.transport.forgetful.Load(), p.electedTerm()
	at, offline := lastPosition(g.log), g.store.failed.Load() || g.stopped.Load()
	w := replicaStatus{
		open:        true,
		canVote:     !offline && (forgetful == nil || forgetful.voteAbove > 0),
		forgetful:   forgetful != nil,
		leader:      l.Leader,
		epoch:       l.Epoch,
		ready:       l.Ready,
		lastTerm:    at.term,
		lastIndex:   at.index,
		offline:     offline,
		busy:        busy,
		campaigning: campaigning && !offline,
		term:        g.term(),
		generation:  p.recovery.Generation,
		voters:      g.voters(),
	}
	// A partition whose voters have changed is opened with Spec.Joins. The voters of the metadata may change without that.
	w.beganEmpty = g.store.catchingUp.Load()
	w.settled = l.Ready && (g.raft == nil || g.store.membersIndex.Load() <= g.raft.CommitIndex())
	w.copying = w.beganEmpty && (g.joined || p.replicas() == nil && (at.term > 1 || len(w.voters) == 1))
	switch {
	case elected == w.term:
		w.leader = self
	case w.leader == self || w.leader >= 0 && !p.node.detector.alive(w.leader):
		w.leader = -1
	}
	return w
}
