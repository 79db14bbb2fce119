package broker

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/replication"
)

// A fetchItem is one partition of a fetch as it was last looked at.
type fetchItem struct {
	part      *fetchPartition
	topic     *topic // nil: unknown here
	partition *replication.Partition
	missing   error // the client may not read the topic
	held      bool  // the client receives nothing yet; see track
	err       error

	leader               currentLeader // where err may tell of it
	view                 log.View      // the source of the offsets below, the records and the aborted transactions
	highWatermark, start int64
	lastStable           int64
	// limit is the offset below which this reader may read.
	limit int64
	// diverging says that the reader's log left ours at epochEnd (KIP-595).
	diverging bool
	endEpoch  int32
	endOffset int64

	atFollower bool // another broker leads the partition
	redirected bool // the consumer should read from replica, and gets no records here
	replica    int32

	sent int // bytes of records in the answer
}

// available says that there are records to read.
func (i *fetchItem) available() bool {
	return i.err == nil && !i.diverging && i.part.asked.FetchOffset < i.limit
}

// takeOffsets copies the offsets of the response from the view.
func (i *fetchItem) takeOffsets() {
	i.start = i.view.StartOffset()
	i.lastStable = i.view.LastStableOffset()
	i.highWatermark = i.view.HighWatermark()
}

// takeView takes the log as it is now, and sets how far a reader may read.
func (i *fetchItem) takeView(committed bool) {
	i.view = viewOf(i.partition)
	i.takeOffsets()
	i.limit = i.highWatermark
	if committed {
		i.limit = i.lastStable
	}
}

// viewOf returns the log of a partition as it is now.
func viewOf(p *replication.Partition) log.View {
	highWatermark := p.HighWatermark() // first, so that the log reaches it
	return p.Log().View(highWatermark)
}

// checkItem finds out what a partition has for this reader.
func (r *fetchReply) checkItem(ctx context.Context, item *fetchItem) {
	p, asked := item.partition, &item.part.asked
	l := p.Leadership()
	item.leader = localLeader(l)
	if item.err = checkEpoch(l, r.b.nodeID(), asked.CurrentLeaderEpoch); item.err != nil {
		if r.version >= followerFetch && r.b.isFollower(l) && errors.Is(item.err, kerr.NotLeaderForPartition) {
			item.err = nil
			r.b.checkAtFollower(ctx, item, r.committed, 0)
		}
		return
	}
	item.takeView(r.committed)
	if item.held || !l.Ready && !l.Stranded {
		item.limit = -1 // nothing yet
		return
	}
	item.checkOffset()
	if (item.diverging || item.err != nil) && p.Fenced() {
		// Another may lead and know more: only the reader's own leader says so.
		item.diverging, item.err = false, fmt.Errorf("this leader cannot reach a majority of the replicas: %w", kerr.NotLeaderForPartition)
	}
}

// checkOffset finds out whether the reader's offset, and the epoch of what it read before,
// belong to this log.
func (i *fetchItem) checkOffset() {
	asked := &i.part.asked
	if asked.LastFetchedEpoch >= 0 {
		epoch, end := i.view.EpochEnd(asked.LastFetchedEpoch)
		switch {
		case end < 0:
			i.err = kerr.OffsetOutOfRange
			return
		case epoch < asked.LastFetchedEpoch || end < asked.FetchOffset:
			i.diverging = true
			i.endEpoch = epoch
			i.endOffset = end
			return
		}
	}
	if end := i.view.EndOffset(); asked.FetchOffset < i.start || asked.FetchOffset > end {
		i.err = fmt.Errorf("offset %d is out of range (%d to %d): %w", asked.FetchOffset, i.start, end, kerr.OffsetOutOfRange)
	}
}
