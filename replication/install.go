package replication

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/replication/transport"
)

// A follower downloads the files of a compacted log from its leader one piece at a time. So at most one piece for each
// of maxStaging partitions is in flight to a node.
const (
	maxStaging   = 2
	pieceTimeout = 10 * time.Second

	// pieceReadPause is how long a leader does not compact after a follower requested a piece, because a compaction would
	// remove the files.
	pieceReadPause = 2 * pieceTimeout
)

// tasks tracks work that must finish before its owner closes.
type tasks struct {
	mu   sync.Mutex // guards over
	over bool
	all  sync.WaitGroup // Add is called with mu held, and only while over is false
}

// begin registers a task and returns true; the caller must call done when it ends. If the owner is closing, begin returns false.
func (t *tasks) begin() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.over {
		t.all.Add(1)
	}
	return !t.over
}

func (t *tasks) done() { t.all.Done() }

// end makes all later calls of begin return false. It does not wait for running tasks.
func (t *tasks) end() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.over = true
}

// install handles an InstallSnapshot request from the leader, and returns a function that waits for the response. For a
// compacted log, it downloads the files before it passes the request to Raft. Raft continues on both sides in the
// meantime; the leader's request just takes long. If the log already contains the snapshot's last entry, the request
// succeeds without reaching Raft, which would discard all later entries although a majority may rely on them.
func (t *groupTransport) install(r *transport.Install) transport.Wait {
	if len(r.State) > maxSnapshot {
		return failedWait(fmt.Errorf("snapshot of %d bytes; the limit is %d", len(r.State), maxSnapshot))
	}
	return func(ctx context.Context) (any, error) {
		if !t.background.begin() {
			return nil, errOffline
		}
		defer t.background.done()
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		t.background.all.Go(func() {
			select {
			case <-t.stop:
				cancel()
			case <-ctx.Done():
			}
		})
		if err := t.staging.LockContext(ctx); err != nil {
			return nil, err
		}
		defer t.staging.Unlock()
		if t.store.coversEntry(r.LastLogIndex, r.LastLogTerm) && r.Term == t.term() {
			return &raft.InstallSnapshotResponse{Term: r.Term, Success: true}, nil
		}
		if row, err := t.store.log.Row(r.LastLogIndex); err == nil && row.Term != r.LastLogTerm && r.Term >= t.term() {
			if err := t.store.checkUncommitted(r.LastLogIndex); err != nil {
				return nil, err
			}
		}
		if err := t.stageSnapshotFiles(ctx, r); err != nil {
			if errors.Is(err, log.ErrFailed) { // it was stopped outside an append, and no append will follow to notice that
				t.store.markFailed(err)
				return nil, errNotServing
			}
			return nil, err
		}
		response := make(chan raft.RPCResponse, 1)
		defer t.readmitIfCaughtUp()
		return t.enqueue(raft.RPC{Command: &r.InstallSnapshotRequest, Reader: bytes.NewReader(r.State), RespChan: response}, response)(ctx)
	}
}

// stageSnapshotFiles validates the snapshot in an InstallSnapshot request and, if it has the files of a compacted log,
// downloads them from the leader with Log.Stage.
func (t *groupTransport) stageSnapshotFiles(ctx context.Context, r *transport.Install) error {
	snapshot, err := log.DecodeSnapshot(r.State)
	if err != nil {
		return err
	}
	if err := checkMembers([]*raft.Log{
		{Type: raft.LogConfiguration, Data: r.Configuration}, {Type: raft.LogConfiguration, Data: snapshot.Boundary.Configuration},
	}); err != nil {
		return err
	}
	b := snapshot.Boundary
	if max(b.Term, r.LastLogTerm) > max(r.Term, t.term()) {
		return fmt.Errorf("snapshot of term %d, the leader that sends it is of term %d", max(b.Term, r.LastLogTerm), r.Term) // see checkTerms
	}
	if !snapshot.HasFiles() {
		return nil
	}
	if b.Index != r.LastLogIndex || b.Term != r.LastLogTerm {
		return fmt.Errorf("snapshot of index %d, term %d: its content is of index %d, term %d", r.LastLogIndex, r.LastLogTerm, b.Index, b.Term)
	}
	from, ok := nodeOf(raft.ServerID(r.ID))
	if !ok {
		return fmt.Errorf("snapshot from server %q, which is no node", r.ID)
	}
	select {
	case t.throttle.staging <- struct{}{}:
		defer func() { <-t.throttle.staging }()
	case <-ctx.Done():
		return ctx.Err()
	}
	return t.store.log.Stage(ctx, snapshot, func(ctx context.Context, p log.Piece) ([]byte, error) {
		ctx, cancel := context.WithTimeout(ctx, pieceTimeout)
		defer cancel()
		leader := t.links.peer(from)
		if leader == nil {
			return nil, fmt.Errorf("node %d is not a peer: %w", from, errNoLink)
		}
		return leader.Call(ctx, append([]byte{callLogPiece}, encodePiece(t.id, p)...))
	})
}

// pieceSize is the size of a request for a piece: topic id (16 bytes), partition (4), index (8) and term (8) of the
// boundary, base offset of the segment (8), file (1) and position (8). The response is the bytes of the piece.
const pieceSize = 16 + 4 + 8 + 8 + 8 + 1 + 8

func encodePiece(id PartitionID, p log.Piece) []byte {
	be := binary.BigEndian
	b := be.AppendUint32(append([]byte(nil), id.TopicID[:]...), uint32(id.Partition))
	b = be.AppendUint64(be.AppendUint64(b, p.Index), p.Term)
	b = append(be.AppendUint64(b, uint64(p.Segment)), byte(p.File))
	return be.AppendUint64(b, uint64(p.Position))
}

func decodePiece(b []byte) (id PartitionID, p log.Piece, err error) {
	if len(b) != pieceSize {
		return id, p, fmt.Errorf("request for a piece has %d bytes instead of %d", len(b), pieceSize)
	}
	be := binary.BigEndian
	id = PartitionID{TopicID: [16]byte(b), Partition: int32(be.Uint32(b[16:]))}
	b = b[20:]
	p = log.Piece{
		Index:    be.Uint64(b),
		Term:     be.Uint64(b[8:]),
		Segment:  int64(be.Uint64(b[16:])),
		File:     log.PrefixFile(b[24]),
		Position: int64(be.Uint64(b[25:])),
	}
	return id, p, nil
}

// handleLogPiece decodes a follower's request for a piece of a compacted log's files, and returns those bytes. It also
// delays compaction of the partition.
func (n *Node) handleLogPiece(body []byte) ([]byte, error) {
	id, piece, err := decodePiece(body)
	if err != nil {
		return nil, err
	}
	p := n.Partition(id)
	if p == nil {
		return nil, fmt.Errorf("%v: %w", id, errOffline)
	}
	p.piecesReadAt.mark()
	return p.Log().ReadPiece(piece)
}

// isReadByFollower reports whether a follower has requested a piece of this replica's compacted files within the last
// pieceReadPause.
func (p *Partition) isReadByFollower() bool {
	return p.piecesReadAt.within(pieceReadPause)
}
