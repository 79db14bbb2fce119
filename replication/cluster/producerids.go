package cluster

import (
	"cmp"
	"context"
	"fmt"
	"math"

	"github.com/twmb/franz-go/pkg/kerr"
)

// blockSize is the number of producer ids that a broker is granted at a time. Source:
// org.apache.kafka.server.common.ProducerIdsBlock (KIP-730).
const blockSize = 1000

// AllocateProducerIDs reserves for this node a block of n producer ids, starting at first. The grant is committed and
// applied when it returns. A block whose response is lost is never granted again. Only ctx limits the wait for
// the commit, because on a slow disk another attempt would take as long.
//
// Errors: UNKNOWN_SERVER_ERROR when all ids are used, NOT_CONTROLLER.
func (m *Metadata) AllocateProducerIDs(ctx context.Context) (first int64, n int32, err error) {
	out, err := m.submit(ctx, change{ProducerIDs: &producerIDsRequest{Broker: m.cfg.NodeID}})
	if err != nil {
		return -1, 0, err
	}
	return out.IDs.First, out.IDs.Count, nil
}

// A cluster that takes its first block from the clock has ids of nine digits. Each millisecond has its own block. Their number is
// not round, so that restarts at regular times do not meet the same block again.
const (
	lowestClockBlock = 100_000
	clockBlocks      = 867_319
)

// firstProducerID returns configured or, if that is negative, the start of the block of now, a Unix time in milliseconds.
//
// A producer can outlive its cluster, as when oncelog dev restarts. If a new producer got the same id, a partition would take the
// batches of one for retries of the other's, acknowledge them, and drop them.
func firstProducerID(configured, now int64) int64 {
	if configured >= 0 {
		return configured
	}
	return (lowestClockBlock + max(now, 0)%clockBlocks) * blockSize
}

// decideProducerIDs grants the next block to broker. It begins at first if no block was granted before.
func decideProducerIDs(img *Image, broker int32, first int64) (*producerIDs, error) {
	next := cmp.Or(img.nextProducerID, first)
	if next > math.MaxInt64-blockSize {
		return nil, fmt.Errorf("all producer ids are used: %w", kerr.UnknownServerError)
	}
	return &producerIDs{Broker: broker, First: next, Count: blockSize}, nil
}
