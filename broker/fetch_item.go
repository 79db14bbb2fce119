package broker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/replication"
)

// A fetchItem is the state of one partition of a fetch as of its last check.
type fetchItem struct {
	part      *fetchPartition
	topic     *topic // nil if unknown on this node
	partition *replication.Partition
	missing   error // set if the client may not read the topic
	held      bool  // the client receives nothing yet; see track
	err       error

	leader               currentLeader // reported together with a leadership error
	view                 log.View      // the source of the offsets below, the records and the aborted transactions
	highWatermark, start int64
	lastStable           int64
	// limit is the offset below which this consumer may read.
	limit int64
	// diverging is set if the consumer's log diverges from this one; endEpoch and endOffset then hold the point of
	// divergence (KIP-595).
	diverging bool
	endEpoch  int32
	endOffset int64

	atFollower bool // another broker leads the partition
	redirected bool // the consumer should read from replica, and gets no records here
	replica    int32

	sent    int   // bytes of whole batches in the response
	cut     int   // bytes of a cut batch after them; only in the strict mode
	sentEnd int64 // the offset after these records; only set for the history
}

// available reports whether the consumer can read records at its fetch offset.
func (i *fetchItem) available() bool {
	return i.err == nil && !i.diverging && i.part.requested.FetchOffset < i.limit
}

// takeOffsets copies the log start offset, last stable offset and high watermark from the item's snapshot of the log.
func (i *fetchItem) takeOffsets() {
	i.start = i.view.StartOffset()
	i.lastStable = i.view.LastStableOffset()
	i.highWatermark = i.view.HighWatermark()
}

// takeView takes a snapshot of the log, copies its offsets, and sets the read limit: the last stable offset if
// committed is set, otherwise the high watermark.
func (i *fetchItem) takeView(committed bool) {
	i.view = viewOf(i.partition)
	i.takeOffsets()
	i.limit = i.highWatermark
	if committed {
		i.limit = i.lastStable
	}
}

// viewOf returns a snapshot of the partition's log at its current high watermark.
func viewOf(p *replication.Partition) log.View {
	highWatermark := p.HighWatermark() // read first, so that the view's log extends at least this far
	return p.Log().View(highWatermark)
}

// checkItem determines which records of one partition this consumer can read, and stores the offsets or an error in
// item. It checks the leader epoch and the fetch offset, and handles reads from a follower.
func (r *fetchReply) checkItem(ctx context.Context, item *fetchItem) {
	p, requested := item.partition, &item.part.requested
	l := p.Leadership()
	item.leader = localLeader(l)
	if item.err = checkEpoch(l, r.b.nodeID(), requested.CurrentLeaderEpoch); item.err != nil {
		if r.version >= followerFetch && r.b.isFollower(l) && errors.Is(item.err, kerr.NotLeaderForPartition) {
			item.err = nil
			r.b.checkAtFollower(ctx, item, r.committed, 0)
		}
		return
	}
	item.takeView(r.committed)
	if item.held || !l.Ready && !l.Stranded {
		item.limit = -1 // nothing to read yet
		return
	}
	item.checkOffset()
	if (item.diverging || item.err != nil) && p.Fenced() {
		// Another replica may be the leader by now and have more records. Only a current leader may reject the consumer's offset.
		item.diverging, item.err = false, fmt.Errorf("this leader cannot reach a majority of the replicas: %w", kerr.NotLeaderForPartition)
	}
}

// checkMaxBytes refuses to read records with a negative limit. As in Kafka, a fetch that finds no records succeeds.
//
// Errors: UNKNOWN_SERVER_ERROR. Source: LogSegment.read.
func (r *fetchReply) checkMaxBytes(item *fetchItem) {
	if limit := min(r.askedBytes, item.part.requested.PartitionMaxBytes); limit < 0 && item.available() {
		r.b.server.LogLimited(slog.LevelWarn, "fetch refused; fetch.max.bytes and max.partition.fetch.bytes must not be negative",
			"topic", item.topic.Name, "partition", item.part.key.partition, "limit", limit)
		item.err = fmt.Errorf("the fetch has a limit of %d bytes: %w", limit, kerr.UnknownServerError)
	}
}

// checkOffset validates the consumer's fetch offset and last fetched epoch against the log. It sets i.err to
// OFFSET_OUT_OF_RANGE, or marks the item as diverging, if they do not match.
func (i *fetchItem) checkOffset() {
	requested := &i.part.requested
	if requested.LastFetchedEpoch >= 0 {
		epoch, end := i.view.EpochEnd(requested.LastFetchedEpoch)
		switch {
		case end < 0:
			i.err = kerr.OffsetOutOfRange
			return
		case epoch < requested.LastFetchedEpoch || end < requested.FetchOffset:
			i.diverging = true
			i.endEpoch = epoch
			i.endOffset = end
			return
		}
	}
	if end := i.view.EndOffset(); requested.FetchOffset < i.start || requested.FetchOffset > end {
		i.err = fmt.Errorf("offset %d is out of range (%d to %d): %w", requested.FetchOffset, i.start, end, kerr.OffsetOutOfRange)
	}
}
