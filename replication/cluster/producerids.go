package cluster

import (
	"context"
	"fmt"
	"math"

	"github.com/twmb/franz-go/pkg/kerr"
)

// blockSize is the number of producer ids that a broker is granted at a time. Source:
// org.apache.kafka.server.common.ProducerIdsBlock (KIP-730).
const blockSize = 1000

// AllocateProducerIDs reserves for this node a block of n producer ids, starting at first. The grant is committed and
// applied when it returns. A block whose response is lost is never granted again.
//
// Errors: UNKNOWN_SERVER_ERROR when all ids are used, NOT_CONTROLLER.
func (m *Metadata) AllocateProducerIDs(ctx context.Context) (first int64, n int32, err error) {
	out, err := m.change(ctx, change{ProducerIDs: &producerIDsRequest{Broker: m.cfg.NodeID}})
	if err != nil {
		return -1, 0, err
	}
	return out.IDs.First, out.IDs.Count, nil
}

func decideProducerIDs(img *Image, broker int32) (*producerIDs, error) {
	if img.nextProducerID > math.MaxInt64-blockSize {
		return nil, fmt.Errorf("all producer ids are used: %w", kerr.UnknownServerError)
	}
	return &producerIDs{Broker: broker, First: img.nextProducerID, Count: blockSize}, nil
}
