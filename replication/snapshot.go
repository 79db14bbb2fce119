package replication

import (
	"bytes"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"github.com/oncelog/oncelog/log"
)

// maxSnapshot is the maximum size of a snapshot's content: the state of about 100,000 producers and, for a compacted
// log, the list of its files.
const maxSnapshot = 32 << 20

// snapshots implements raft.SnapshotStore. The only snapshot is the log's boundary: the end of the part of the log that
// retention or compaction has removed or rewritten. A snapshot from the leader is held here until the state machine has
// applied everything before it and installs it.
//
// While Raft starts, the position that the log has recorded as applied serves as the snapshot. Raft reads each later
// entry, once to find changes of the members and again to apply it.
type snapshots struct {
	store    *store
	stop     <-chan struct{} // closed when the group stops
	started  atomic.Bool     // Raft is running; until then it needs only the snapshot's metadata
	received atomic.Pointer[received]
}

// received is a snapshot from the leader that is to replace the log.
type received struct {
	snapshot log.Snapshot
	state    []byte
}

// Create implements raft.SnapshotStore by returning a sink for a snapshot from the leader. It rejects a snapshot whose
// last entry is already in the log: the log then has everything, and Raft would remove the later entries, on which a
// majority may rely. Raft's main goroutine calls it, so no entry is stored in between.
func (s *snapshots) Create(
	_ raft.SnapshotVersion, index, term uint64, _ raft.Configuration, _ uint64, _ raft.Transport,
) (raft.SnapshotSink, error) {
	if s.store.coversEntry(index, term) {
		return nil, fmt.Errorf("snapshot of index %d, term %d: %w", index, term, errHeld)
	}
	return &sink{to: s, index: index, term: term}, nil
}

// A sink collects a snapshot's content.
type sink struct {
	to          *snapshots
	index, term uint64
	state       []byte
}

// ID returns the snapshot's name, which is derived from its term and index.
func (s *sink) ID() string { return boundaryName(s.index, s.term) }

// Write appends b to the snapshot's content in memory.
func (s *sink) Write(b []byte) (int, error) {
	s.state = append(s.state, b...)
	return len(b), nil
}

// Close validates the collected snapshot and keeps it for the state machine to install. It does not change the log yet.
func (s *sink) Close() error {
	snapshot, err := log.DecodeSnapshot(s.state)
	if err != nil {
		return fmt.Errorf("snapshot %s: %w", s.ID(), err)
	}
	if b := snapshot.Boundary; b.Index != s.index || b.Term != s.term {
		return fmt.Errorf("snapshot %s: its content is of index %d, term %d", s.ID(), b.Index, b.Term)
	}
	if _, err := boundaryMeta(snapshot.Boundary); err != nil {
		return fmt.Errorf("snapshot %w", err)
	}
	s.to.received.Store(&received{snapshot, s.state})
	return nil
}

// Cancel discards the collected content.
func (s *sink) Cancel() error {
	s.state = nil
	return nil
}

// List implements raft.SnapshotStore. It returns the metadata of the only snapshot: the log's last deleted entry or,
// while Raft is starting, its applied position. The list is empty if there is none.
func (s *snapshots) List() ([]*raft.SnapshotMeta, error) {
	b := s.newest()
	if b.Index == 0 {
		return nil, nil
	}
	meta, err := boundaryMeta(b)
	if err != nil {
		return nil, err
	}
	return []*raft.SnapshotMeta{meta}, nil
}

// newest returns the position that serves as Raft's only snapshot: the log's boundary (the end of its deleted or
// compacted part) or, while Raft is starting, its recorded applied position.
func (s *snapshots) newest() log.Boundary {
	if s.started.Load() {
		return s.store.log.Boundary()
	}
	return s.store.log.Applied()
}

// Open implements raft.SnapshotStore. It returns the metadata and content of the snapshot id, which is either the one
// being installed or that of the log's boundary (the end of its deleted or compacted part). It fails if the boundary
// has since moved.
func (s *snapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	var b log.Boundary
	var state []byte
	switch r := s.received.Load(); {
	case r != nil && boundaryName(r.snapshot.Boundary.Index, r.snapshot.Boundary.Term) == id:
		b, state = r.snapshot.Boundary, r.state
	case !s.started.Load():
		b = s.newest()
	default:
		var err error
		b, state, err = s.store.encodeSnapshot()
		if err != nil {
			select { // Raft has no backoff for this error
			case <-time.After(maxRetryPause):
			case <-s.stop:
			}
			return nil, nil, fmt.Errorf("snapshot %s: %w", id, err)
		}
	}
	meta, err := boundaryMeta(b)
	if err != nil {
		return nil, nil, err
	}
	if meta.ID != id {
		return nil, nil, fmt.Errorf("snapshot %s: the boundary is now %s", id, meta.ID)
	}
	meta.Size = int64(len(state))
	return meta, io.NopCloser(bytes.NewReader(state)), nil
}

// encodeSnapshot returns the log's boundary, and the content of its snapshot as a follower gets it.
func (s *store) encodeSnapshot() (log.Boundary, []byte, error) {
	own, err := s.log.Snapshot()
	if err != nil {
		return log.Boundary{}, nil, err
	}
	own.Boundary.Configuration, err = raftMembers(own.Boundary.Configuration)
	if err != nil {
		return log.Boundary{}, nil, err
	}
	state := own.Encode()
	if len(state) > maxSnapshot {
		return log.Boundary{}, nil, fmt.Errorf("it has %d bytes, at most %d can be installed elsewhere", len(state), maxSnapshot)
	}
	return own.Boundary, state, nil
}

func boundaryName(index, term uint64) string { return fmt.Sprintf("boundary-%d-%d", term, index) }

// boundaryMeta returns the Raft snapshot metadata for a log boundary.
//
// Errors: log.ErrCorrupt.
func boundaryMeta(b log.Boundary) (*raft.SnapshotMeta, error) {
	meta := &raft.SnapshotMeta{
		Version:            raft.SnapshotVersionMax,
		ID:                 boundaryName(b.Index, b.Term),
		Index:              b.Index,
		Term:               b.Term,
		ConfigurationIndex: b.ConfigurationIndex,
	}
	if len(b.Configuration) == 0 {
		return meta, nil
	}
	var err error
	if meta.Configuration, err = decodeMembers(b.Configuration); err != nil {
		return nil, fmt.Errorf("%s: %w", meta.ID, err)
	}
	return meta, nil
}
