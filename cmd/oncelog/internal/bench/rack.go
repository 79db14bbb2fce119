package bench

import (
	"context"
	"fmt"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
)

// A replica is a partition on one broker.
type replica struct{ partition, node int32 }

// sources counts the records that consumers get from each replica. It is a hook of their clients.
type sources struct {
	mu      sync.Mutex // guards records
	records map[replica]int64
}

func (s *sources) OnFetchBatchRead(from kgo.BrokerMetadata, _ string, partition int32, batch kgo.FetchBatchMetrics) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.records == nil {
		s.records = map[replica]int64{}
	}
	s.records[replica{partition, from.NodeID}] += int64(batch.NumRecords)
}

// countFromFollowers sets the report's FromFollowers to the fraction of consumed records that came from brokers that do
// not currently lead their partition.
func (r *run) countFromFollowers(ctx context.Context) error {
	ctx, cancel := r.cleanupContext(ctx)
	defer cancel()
	meta, err := r.admin.Metadata(ctx, r.s.Topic)
	if err == nil {
		err = meta.Topics[r.s.Topic].Err
	}
	if err != nil {
		return fmt.Errorf("ask for the leaders of %s: %w", r.s.Topic, err)
	}
	r.sources.mu.Lock()
	defer r.sources.mu.Unlock()
	var all, fromFollowers int64
	for from, records := range r.sources.records {
		all += records
		if from.node != meta.Topics[r.s.Topic].Partitions[from.partition].Leader {
			fromFollowers += records
		}
	}
	if all > 0 {
		share := float64(fromFollowers) / float64(all)
		r.report.FromFollowers = &share
	}
	return nil
}
