package replication

import (
	"fmt"
	"slices"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/oncelog/oncelog/internal/lease"
	"github.com/oncelog/oncelog/internal/memory"
	"github.com/oncelog/oncelog/log"
)

// maxSendBytes returns the limit for the record bytes of one append request. Raft bounds the number of
// entries only, and 64 entries may hold 64 MiB.
func maxSendBytes() int { return int(memory.Current().PeerAppend) }

// maxCatchUpEntries is the maximum number of entries in an append to a follower that lags. Each append costs a round trip and two
// writes, so with maxAppendEntries, a follower with a slow disk or link would fall behind a single busy producer.
const maxCatchUpEntries = 1024

// extendAppend adds to args, a full append to the follower id, the entries that follow, as far as they fit.
func (t *groupTransport) extendAppend(id raft.ServerID, args *raft.AppendEntriesRequest) {
	entries := args.Entries
	first, next := entries[0].Index, entries[len(entries)-1].Index+1
	end := min(t.lastStored(), first+t.catchUpEntries-1)
	if end < next {
		return
	}
	size := t.store.log.BytesFrom(first) - t.store.log.BytesFrom(next) // an estimate; loadBatches enforces the limit
	for index := next; index <= end; index++ {
		row, err := t.store.log.Row(index)
		size += int64(row.Size)
		if err != nil || size > int64(maxSendBytes()) {
			break // after an error, Raft reads this entry later, and handles it
		}
		entry := new(raft.Log)
		if t.store.fillFromRow(row, entry) != nil {
			break
		}
		entries = append(entries, entry)
	}
	if node, ok := nodeOf(id); ok && t.leads(node, args.Term) { // checked last: a follower's log can be replaced
		args.Entries = entries
	}
}

// A sendBuffer holds the record bytes of one append request while it is sent. Batches whose producers are still waiting
// for the commit are borrowed from their requests; the others are read from the log.
type sendBuffer struct {
	leases []*lease.Lease
	read   []byte
	rows   []log.Row
}

var sendBuffers = sync.Pool{New: func() any { return new(sendBuffer) }}

// loadBatches fills in the record bytes of the leading entries, which are about to be sent, and returns their number:
// as many as fit in maxSendBytes, but at least one. The bytes stay valid until c is released.
func (s *store) loadBatches(entries []*raft.Log, c *sendBuffer) (n int, err error) {
	total := 0
	for n < len(entries) {
		var row log.Row
		if e := entries[n]; isBatch(e) {
			if row, err = s.log.Row(e.Index); err != nil {
				return 0, fmt.Errorf("load index %d: %w", e.Index, err)
			}
			if row.Term != e.Term {
				return 0, fmt.Errorf("load index %d: term %d was replaced by %d", e.Index, e.Term, row.Term)
			}
			total += int(row.Size)
		}
		if total > maxSendBytes() && n > 0 {
			break
		}
		c.rows = append(c.rows, row)
		n++
	}
	s.proposals.lendBatches(entries[:n], c)
	return n, s.readBatches(entries[:n], c)
}

// readBatches reads from the log into c the batches of those entries that have no data yet, and points their Data at them.
func (s *store) readBatches(entries []*raft.Log, c *sendBuffer) (err error) {
	missing := 0
	for i, e := range entries {
		if isBatch(e) && e.Data == nil {
			missing += int(c.rows[i].Size)
		}
	}
	c.read = slices.Grow(c.read, missing) // never grown afterwards, because entries point into it
	for i, e := range entries {
		if !isBatch(e) || e.Data != nil {
			continue
		}
		begin := len(c.read)
		if c.read, err = s.log.Payload(c.rows[i], c.read); err != nil {
			return fmt.Errorf("read index %d: %w", e.Index, err)
		}
		e.Data = c.read[begin:len(c.read):len(c.read)]
	}
	return nil
}

// release clears the record bytes from entries, releases the borrowed batches and returns c to the pool.
func (c *sendBuffer) release(entries []*raft.Log) {
	for _, e := range entries {
		if isBatch(e) {
			e.Data = nil
		}
	}
	for _, l := range c.leases {
		l.Release()
	}
	clear(c.leases)
	c.leases = c.leases[:0]
	c.read = c.read[:0]
	c.rows = c.rows[:0]
	if cap(c.read) <= 2*maxSendBytes() {
		sendBuffers.Put(c)
	}
}

// lendBatches points the Data of entries at the in-memory batches of producers that are still waiting for the commit,
// which avoids reading them from the log. It adds a lease for each to c.
func (o *proposer) lendBatches(entries []*raft.Log, c *sendBuffer) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.lead == nil || len(entries) == 0 {
		return
	}
	first := entries[0].Index
	for _, q := range o.uncommitted {
		if q.lease == nil || q.index < first || q.index >= first+uint64(len(entries)) {
			continue
		}
		if e := entries[q.index-first]; isBatch(e) && e.Term == o.lead.term {
			q.lease.Take()
			e.Data = q.data
			c.leases = append(c.leases, q.lease)
		}
	}
}

// countBeforeBoundary returns the number of entries before the placeholder for the log's boundary (its last deleted
// entry), which has no content to send, or len(entries) if there is none.
func countBeforeBoundary(entries []*raft.Log) int {
	at := slices.IndexFunc(entries, func(e *raft.Log) bool { return len(e.Extensions) == len(boundaryMark) })
	if at < 0 {
		return len(entries)
	}
	return at
}

// isBatch reports whether a Raft entry represents a record batch stored in the log.
func isBatch(e *raft.Log) bool {
	return len(e.Extensions) == replicatedMark && log.Kind(e.Extensions[0]) == log.KindBatch
}
