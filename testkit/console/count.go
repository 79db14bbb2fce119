package console

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/protocol/logfetch"
	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/testkit/internal/progress"
)

const (
	// The most bytes of a log that may be left to count, if its leader runs in this process or in another one.
	maxUncountedHere, maxUncountedElsewhere = 256 << 20, 8 << 20
	// countBytes and countTime limit the counting for one State or survey, on each broker. The next one continues.
	countBytes, countTime = 16 << 20, 200 * time.Millisecond
	// countChunk is the size of one read.
	countChunk = 512 << 10
)

// A ledger counts the records of a partition below its high watermark. It reads each batch once, and begins again only if the log
// may have changed otherwise: with a new leader, or when it has become smaller. It outlasts the connections of an idle Server.
type ledger struct {
	tally       *progress.Tally // nil until the leader has reported its offsets
	leaderEpoch int32
	start, next int64 // the offsets that tally covers

	size      int64 // of the log in bytes, as last reported
	leastSize int64 // the size that the log has at least, if it still has all that was read
	verified  bool  // the last reported size agrees with what was read
	compacted bool  // some offsets have neither a record nor a marker
	shrunk    bool  // the log has become smaller since its newest batches were cached
}

func (c *ledger) restart(p *Partition) {
	start := p.LogStartOffset
	*c = ledger{tally: progress.NewRunningTally(start), leaderEpoch: p.LeaderEpoch, start: start, next: start, shrunk: c.shrunk}
}

// follow adapts c to the offsets that the leader has just reported in p.
func (c *ledger) follow(p *Partition) {
	isSameLog := c.tally != nil && c.leaderEpoch == p.LeaderEpoch && c.start <= p.LogStartOffset && c.next <= p.HighWatermark
	if !isSameLog || c.next < p.LogStartOffset || !c.tally.DeleteBefore(p.LogStartOffset) {
		c.restart(p)
	}
	c.start = p.LogStartOffset
}

// take counts the complete batches in raw that are new and end before end. raw was read from the offset from.
func (c *ledger) take(from int64, raw []byte, end int64) {
	if c.tally == nil || from > c.next {
		return
	}
	for len(raw) > 0 && c.next < end {
		b, err := record.Peek(raw)
		if err != nil {
			return // the last batch of a response may be truncated
		}
		raw = raw[b.Size():]
		switch {
		case b.BaseOffset() >= end:
			c.next, c.compacted = end, true
		case b.NextOffset() > end:
			return
		case b.NextOffset() > c.next:
			c.compacted = c.compacted || b.BaseOffset() > c.next || int64(b.Count()) < b.NextOffset()-b.BaseOffset()
			c.tally.Add(b)
			c.next, c.leastSize = b.NextOffset(), c.leastSize+int64(b.Size())
		}
	}
}

// between counts the records from the offset from on, and before to. Offsets that were not read count as committed records.
func (c *ledger) between(from, to int64) progress.Census {
	census := progress.Census{Exact: true}
	if from >= to {
		return census
	}
	if c.tally != nil {
		census = c.tally.Between(from, to)
	}
	unread := max(to-max(from, c.next), 0)
	census.Committed += unread
	census.Exact = census.Exact && c.verified && unread == 0
	return census
}

// stored returns the number of records between two offsets, with the aborted ones. If exact is false, it is an upper bound.
func (c *ledger) stored(from, to int64) (records int64, exact bool) {
	census := c.between(from, to)
	return min(census.Committed+census.Aborted+census.Open, max(to-from, 0)), census.Exact
}

// queryCounts counts the records of the partitions that the broker leads. If it does not tell their sizes, the counts are bounds.
func (n *node) queryCounts(ctx context.Context) error {
	if len(n.led) == 0 {
		return nil
	}
	err := n.querySizes(ctx)
	if errors.Is(err, kerr.ClusterAuthorizationFailed) {
		err = nil
	}
	return errors.Join(err, n.countRecords(ctx))
}

// countRecords brings the ledgers of the partitions that the broker leads up to their high watermarks, as far as the limits allow.
// The sizes of the logs must have been queried after all earlier reads.
func (n *node) countRecords(ctx context.Context) error {
	var failure error
	budget, began := countBytes, time.Now()
	for _, l := range n.led {
		if !l.known() {
			continue
		}
		replica, c := n.replicaOf(l), l.ledger
		l.verifyLedger()
		for l.isWorthCounting(replica != nil) {
			if l.counting = budget <= 0 || time.Since(began) > countTime; l.counting {
				break
			}
			from := c.next
			raw, err := n.readChunk(ctx, l, replica)
			if c.take(from, raw, l.HighWatermark); c.next == from {
				failure = errors.Join(failure, err)
				break
			}
			budget -= len(raw)
			l.verifyLedger() // new batches can have made up for those that compaction has removed
		}
		l.counted = c.verified && c.next >= l.HighWatermark
		if l.counted && replica != nil {
			if _, _, end := replica.Ends(); end == c.next { // so the size includes no batch that is still to be read
				c.leastSize = l.size
			}
		}
	}
	return failure
}

// verifyLedger begins the count again if the log has become smaller. Compaction changes no offset, so only the size shows it.
func (l *led) verifyLedger() {
	c := l.ledger
	if l.size >= 0 && l.size < max(c.size, c.leastSize) {
		c.restart(l.Partition)
		c.shrunk = true
	}
	c.size, c.verified = max(l.size, c.size), l.size >= 0
}

// isWorthCounting reports whether the log has batches that are not counted, and not too many.
func (l *led) isWorthCounting(isHere bool) bool {
	limit := int64(maxUncountedElsewhere)
	if isHere {
		limit = maxUncountedHere
	}
	return l.ledger.verified && l.ledger.next < l.HighWatermark && l.size-l.ledger.leastSize <= limit
}

// replicaOf returns the broker's replica of l, or nil if it is not in this process.
func (n *node) replicaOf(l *led) Copy {
	if n.cfg.Inside == nil {
		return nil
	}
	return n.cfg.Inside.Replica(n.id, l.topic, l.partition)
}

// readChunk returns the batches that follow those in the ledger of l. It returns none if the broker no longer serves them.
func (n *node) readChunk(ctx context.Context, l *led, replica Copy) ([]byte, error) {
	if replica != nil {
		return replica.Read(l.ledger.next, countChunk)
	}
	request := logfetch.NewRequest(logfetch.ReadUncommitted, countChunk)
	logfetch.Add(request, l.topic, l.id, l.partition, l.LeaderEpoch, l.ledger.next, countChunk)
	response, err := request.RequestWith(ctx, n)
	if err != nil {
		return nil, err
	}
	if len(response.Topics) != 1 || len(response.Topics[0].Partitions) != 1 {
		return nil, kerr.ErrorForCode(response.ErrorCode)
	}
	return response.Topics[0].Partitions[0].RecordBatches, nil
}

// exactCount returns the number of records in the log, including aborted ones, or -1 if it is not known.
func (l *led) exactCount() int64 {
	if !l.known() || !l.counted && l.LogStartOffset < l.HighWatermark {
		return -1
	}
	if records, exact := l.ledger.stored(l.LogStartOffset, l.HighWatermark); exact {
		return records
	}
	return -1
}

// setCounts sets the numbers of the partition that its ledger has. Without a response from the leader, they are as last read.
func (l *led) setCounts() {
	c := l.ledger
	start, stable, end := l.LogStartOffset, l.LastStableOffset, l.HighWatermark
	if !l.known() {
		start, stable, end = c.start, c.start, c.next
	}
	stored, exact := c.stored(start, end)
	readable := c.between(start, stable)
	l.Counts = Counts{
		End: end, Stored: stored, Replicated: stored, Readable: min(readable.Committed+readable.Open, stored), Open: c.between(start, end).Open,
		AtMost: !exact || !readable.Exact, Counting: l.counting || c.shrunk && l.counted, Sent: -1, Acknowledged: -1,
	}
	if c.compacted {
		l.StoredBetween = c.stored
	}
}

// countNewest adds to the stored records of p those in its batches after the counted ones, which a majority may not have yet.
func countNewest(p *Partition) {
	for _, b := range p.Batches {
		if b.Base == p.Counts.End {
			p.Counts.End = b.Last + 1
			if b.Control == "" {
				p.Counts.Stored += b.Last + 1 - b.Base
			}
		}
	}
}
