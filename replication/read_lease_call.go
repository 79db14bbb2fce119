package replication

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"time"
)

// Sizes and timeout of the call with which followers renew their read leases; docs/internals/format/peer.md describes its
// encoding.

const (
	leaseRequestSize  = groupIDSize + 4 // for each group: its id and generation
	leaseResponseSize = 1 + 8 + 8       // for each group: the verdict, the log start offset and the high watermark
	leaseCallTimeout  = time.Second
)

// The verdicts on a request for a read lease.
const (
	leaseUndecided byte = iota // the node does not lead, or cannot be sure that it does
	leaseGranted
	leaseRevoked // the follower is not a voter
)

type leaseResponse struct {
	verdict byte
	readRange
}

// requestLease queues a request to leader for the read lease of g (a follower's permission to serve fetches), and
// returns without waiting. At most one call to each leader is in flight; the next one carries all requests that were
// queued in the meantime.
func (n *Node) requestLease(leader int32, g *group) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.closed {
		return
	}
	queue, calling := n.leaseQueues[leader]
	n.leaseQueues[leader] = append(queue, g)
	if calling {
		return
	}
	n.tasks.Go(func() {
		for groups := n.takeLeaseRequests(leader); len(groups) > 0; groups = n.takeLeaseRequests(leader) {
			responses := make([]leaseResponse, len(groups))
			if err := n.callForLeases(leader, groups, responses); err != nil {
				n.cfg.Logger.Debug("a leader did not renew read leases", "peer", leader, "error", err)
			}
			for i, g := range groups {
				g.lease.endRenewal(responses[i])
			}
		}
	})
}

// takeLeaseRequests removes and returns the queued groups for the next lease call to leader. If there are none, it
// deletes the queue, and the calling goroutine must exit.
func (n *Node) takeLeaseRequests(leader int32) []*group {
	n.mu.Lock()
	defer n.mu.Unlock()
	queue := n.leaseQueues[leader]
	if len(queue) == 0 {
		delete(n.leaseQueues, leader)
		return nil
	}
	count := min(len(queue), maxQueryGroups)
	n.leaseQueues[leader] = queue[count:]
	return queue[:count]
}

// callForLeases requests the read leases of groups from leader in one call, and stores the result for groups[i] in responses[i].
func (n *Node) callForLeases(leader int32, groups []*group, responses []leaseResponse) error {
	peer := n.detector.peer(leader)
	if peer == nil {
		return errNoLink
	}
	be, request := binary.BigEndian, []byte{callReadLease}
	for _, g := range groups {
		p := g.partition
		request = be.AppendUint32(be.AppendUint32(append(request, p.id.TopicID[:]...), uint32(p.id.Partition)), p.recovery.Generation)
	}
	ctx, cancel := context.WithTimeout(n.running, leaseCallTimeout)
	defer cancel()
	body, err := peer.Call(ctx, request)
	if err != nil {
		return err
	}
	if len(body) != len(groups)*leaseResponseSize {
		return fmt.Errorf("the response for %d read leases has %d bytes", len(groups), len(body))
	}
	for i := range responses {
		one := body[i*leaseResponseSize:]
		responses[i] = leaseResponse{one[0], readRange{int64(be.Uint64(one[1:])), int64(be.Uint64(one[9:]))}}
	}
	return nil
}

// handleLeaseCall handles a request from the node from to renew its read leases (see callForLeases). It returns the
// encoded verdict, log start offset and high watermark for each group in body.
func (n *Node) handleLeaseCall(from int32, body []byte) (response []byte, err error) {
	if len(body)%leaseRequestSize != 0 || len(body)/leaseRequestSize > maxStatusGroups {
		return nil, fmt.Errorf("request for read leases has %d bytes; it must have %d for each of at most %d groups",
			len(body), leaseRequestSize, maxStatusGroups)
	}
	be := binary.BigEndian
	for one := range slices.Chunk(body, leaseRequestSize) {
		var r leaseResponse
		if p := n.Partition(PartitionID{TopicID: [16]byte(one), Partition: int32(be.Uint32(one[16:]))}); p != nil {
			r = p.grantLease(from, be.Uint32(one[groupIDSize:]))
		}
		response = be.AppendUint64(append(response, r.verdict), uint64(r.logStart))
		response = be.AppendUint64(response, uint64(r.highWatermark))
	}
	return response, nil
}

// grantLease decides the request of the follower on node for a read lease (permission to serve fetches). It grants one,
// with the current log start offset and high watermark, if this replica is the ready, unfenced leader and node is a
// voter of the same unclean-recovery generation. Such a leader revokes the lease of any other node; other replicas
// leave it undecided. While the lease lasts, each commit is sent to the follower immediately.
func (p *Partition) grantLease(node int32, generation uint32) leaseResponse {
	g, v := p.group.Load(), p.proposer.view.Load() // loaded before Fenced is checked, so that no other leader had committed more by then
	switch {
	case g == nil || !v.leadership.Ready || p.Fenced():
		return leaseResponse{verdict: leaseUndecided}
	case generation != p.recovery.Generation || !slices.Contains(p.Voters(), node):
		return leaseResponse{verdict: leaseRevoked}
	}
	g.transport.noteReaders(node)
	g.sendCommitsForReaders()
	return leaseResponse{leaseGranted, readRange{p.StartOffset(), v.highWatermark}}
}

// noteReaders records that a follower serves readers for the next readLeaseTime, so that commits are sent to it immediately.
func (t *groupTransport) noteReaders(node int32) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.readers == nil {
		t.readers = map[int32]*followerReaders{}
	}
	if t.readers[node] == nil {
		t.readers[node] = new(followerReaders)
	}
	t.readers[node].until = time.Now().Add(readLeaseTime)
	t.hasReaders.Store(true)
}

// followerReaders is the leader's state for a follower that serves readers. groupTransport.mu guards it.
type followerReaders struct {
	until   time.Time // the end of the follower's lease
	sending bool      // a commit index is in flight
}

// sendCommitsForReaders sends the commit index to the followers that hold a read lease, if this replica leads.
func (g *group) sendCommitsForReaders() {
	if !g.transport.hasReaders.Load() {
		return
	}
	if term := g.leadingTerm(); term > 0 {
		g.transport.sendCommitsForReaders(term)
	}
}

// sendCommitsForReaders sends the commit index, in the background, to each follower with a read lease that holds
// committed entries without knowing that they are committed. At most one such request per follower is in flight; its
// response triggers the next one if more was committed in the meantime.
func (t *groupTransport) sendCommitsForReaders(term uint64) {
	if !t.hasReaders.Load() {
		return
	}
	for _, due := range t.takeDueCommits() {
		if !t.background.begin() {
			return
		}
		go func() {
			defer t.background.done()
			t.sendCommitIndexTo(due.node, term, due.commit, due.match, func(accepted bool) {
				t.mu.Lock()
				due.readers.sending = false
				t.mu.Unlock()
				if accepted {
					t.sendCommitsForReaders(term)
				}
			})
		}()
	}
}

// A dueCommit is a commit index that a follower with readers has not been sent yet.
type dueCommit struct {
	node          int32
	commit, match uint64
	readers       *followerReaders
}

// takeDueCommits returns the commit indexes that the caller must send to followers with read leases, and marks them as
// in flight. It drops the followers whose leases have expired.
func (t *groupTransport) takeDueCommits() (due []dueCommit) {
	t.mu.Lock()
	defer t.mu.Unlock()
	now, committed := time.Now(), t.committed.Load()
	for node, r := range t.readers {
		p := t.followers[node]
		switch commit := min(committed, p.match); {
		case now.After(r.until):
			delete(t.readers, node)
		case !r.sending && commit > p.commitSent:
			r.sending = true
			due = append(due, dueCommit{node, commit, p.match, r})
		}
	}
	t.hasReaders.Store(len(t.readers) > 0)
	return due
}
