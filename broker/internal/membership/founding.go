package membership

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/replication"
	"github.com/oncelog/oncelog/replication/cluster"
)

// Brokers with empty disks can found a second cluster under a cluster.id that is in use. The two metadata logs then
// have different entries with the same indexes and terms, which Raft cannot detect. The first batch of the log
// distinguishes them: it contains the founding time and a random key, is the same on all replicas, and is never
// deleted.

// firstEntryTerm is the term of the log's first entry, which lists the first voters. No leader has that term.
const firstEntryTerm = 1

// A founding identifies the history that a broker's metadata log belongs to. Brokers exchange
// it when they connect (docs/internals/format/peer.md).
type founding struct {
	ID        cluster.UUID `json:"id,omitzero"`    // a hash of the first batch; zero if the log has none
	Time      int64        `json:"time,omitempty"` // that batch's timestamp, in ms
	Term      uint64       `json:"term,omitempty"` // that batch's Raft term
	Committed bool         `json:"committed,omitempty"`
	// Voters is the sorted list in the log's first entry, or the list that a founder would write there (founder.go).
	Voters []int32 `json:"voters,omitempty"`

	// These fields are set until the first batch is known to be committed.
	LastTerm uint64 `json:"lastTerm,omitempty"` // the term of the last entry
	Leads    bool   `json:"leads,omitempty"`
}

// readFounding returns the founding of the metadata replica p on broker self: the identity of the cluster's history,
// derived from the log's first batch, and whether that batch is committed. applied is whether that batch has been
// applied.
func readFounding(p *replication.Partition, self int32, applied bool) (founding, error) {
	l := p.Log()
	f := founding{LastTerm: l.LastTerm(), Leads: p.Leadership().Leader == self}
	if f.LastTerm == 0 {
		return f, nil
	}
	var err error
	f.Voters, err = p.FirstVoters()
	if err != nil {
		return f, fmt.Errorf("read the first entry of the metadata: %w", err)
	}
	end := l.EndOffset()
	if end == 0 {
		return f, nil
	}
	data, err := l.Read(nil, 0, end, 1, true)
	var first record.Batch
	if err == nil {
		first, err = record.Peek(data)
	}
	if err != nil {
		return f, fmt.Errorf("read the first batch of the metadata: %w", err)
	}
	sum := sha256.Sum256(first)
	f.ID = cluster.UUID(sum[:len(f.ID)])
	f.Time, f.Term = first.MaxTimestamp(), uint64(first.LeaderEpoch())
	// A leader appends the second batch only after the first is committed.
	if applied || end > first.NextOffset() || slices.Equal(p.Voters(), []int32{self}) {
		return founding{ID: f.ID, Time: f.Time, Term: f.Term, Committed: true, Voters: f.Voters}, nil
	}
	return f, nil
}

// hasFirstEntry reports whether Voters comes from the first entry of a log.
func (f founding) hasFirstEntry() bool { return len(f.Voters) > 0 && (f.Committed || f.LastTerm > 0) }

// isUndecided reports whether f describes a founder that has neither written the first entry nor joined a cluster.
func (f founding) isUndecided() bool { return len(f.Voters) > 0 && !f.hasFirstEntry() }

// conflicts reports whether two brokers whose metadata logs begin as f and other describe have incompatible histories,
// and so must not exchange Raft requests. It is symmetric.
func (f founding) conflicts(other founding) bool {
	switch {
	case f.ID == other.ID && f.ID != cluster.UUID{}:
		return false
	case f.hasFirstEntry() && other.hasFirstEntry() && !slices.Equal(f.Voters, other.Voters):
		return true
	case !f.Committed && !other.Committed:
		return false
	case f.Committed && other.Committed:
		return true
	case f.Committed:
		return !other.canFollow(f)
	default:
		return !f.canFollow(other)
	}
}

// canFollow reports whether Raft would safely turn the metadata log that f describes, which has no committed batch,
// into a copy of the one that committed describes. Raft replaces entries of older terms, such as the batch of a first
// leader that crashed. It would keep a different batch of the same term, and a leader would append one.
func (f founding) canFollow(committed founding) bool {
	return f.LastTerm < committed.Term || f.LastTerm == committed.Term && f.ID == cluster.UUID{} && !f.Leads
}

// String returns the id and time of the metadata log's first batch, for messages, or its first voters if there is no such batch.
func (f founding) String() string {
	if f.ID == (cluster.UUID{}) {
		return fmt.Sprint("not complete, with the voters ", f.Voters)
	}
	return fmt.Sprintf("%s at %s", f.ID, time.UnixMilli(f.Time).UTC().Format(time.RFC3339))
}
