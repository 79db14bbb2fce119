package cluster

import (
	"fmt"
	"slices"

	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/replication"
)

// Only the replicas of a partition store its Raft term, which clients see as the leader epoch. If they lose it, the
// partition continues above a bound that follows from the metadata log (decision 0209).

// termAllowance is the number of terms by which a partition's bound rises with its creation, with each of its unclean
// recoveries, and with each start of a broker.
const termAllowance = 1000

// boundsReadBytes is how much of the metadata log TermBounds reads at a time.
const boundsReadBytes = 1 << 20

// TermBounds returns an entry for each partition that existed at an offset of the metadata, with an upper bound of the
// terms that it had used by then. It reads the log up to that offset, which this node must have applied.
func (m *Metadata) TermBounds(offset int64) (map[replication.PartitionID]uint64, error) {
	count := termCount{topics: map[UUID][]int64{}}
	var data []byte
	for count.next < offset {
		var err error
		if data, err = m.partition.Read(data[:0], count.next, offset, boundsReadBytes); err == nil {
			err = count.addBatches(data)
		}
		if err != nil {
			return nil, fmt.Errorf("read the metadata at offset %d: %w", count.next, err)
		}
		if len(data) == 0 {
			break
		}
	}
	return count.bounds(), nil
}

// A termCount computes the bounds of the partitions' terms from the commands of the metadata log.
type termCount struct {
	next    int64            // offset of the next command
	common  int64            // the allowance for all starts of brokers so far
	raised  int64            // how far resets have raised the first leader epoch
	topics  map[UUID][]int64 // the bound of each partition, minus common
	buffers record.Buffers
}

func (t *termCount) addBatches(data []byte) error {
	for len(data) > 0 {
		batch, err := record.Peek(data)
		if err != nil {
			return err
		}
		for r, err := range batch.Records(&t.buffers) {
			if err != nil {
				return err
			}
			c, err := decodeCommand(r.Value)
			if err != nil {
				return err
			}
			t.add(c)
		}
		data, t.next = data[batch.Size():], batch.NextOffset()
	}
	return nil
}

func (t *termCount) add(c command) {
	if epoch, changes := c.firstEpoch(); changes {
		t.raised = int64(epoch) - replication.FirstLeaderEpoch
	}
	switch {
	case c.Register != nil:
		t.common += termAllowance
	case c.CreateTopic != nil:
		t.addPartitions(c.CreateTopic.ID, len(c.CreateTopic.Partitions))
	case c.AddPartition != nil:
		t.addPartitions(c.AddPartition.ID, len(c.AddPartition.Partitions))
	case c.DeleteTopic != nil:
		delete(t.topics, c.DeleteTopic.ID)
	case c.ChangePartitions != nil:
		bounds := t.topics[c.ChangePartitions.ID]
		for i, p := range c.ChangePartitions.Partitions {
			if p.Recovery != nil && i >= 0 && int(i) < len(bounds) {
				bounds[i] = max(bounds[i], int64(p.Recovery.Term)+termAllowance-t.common)
			}
		}
	}
}

func (t *termCount) addPartitions(topic UUID, n int) {
	t.topics[topic] = append(t.topics[topic], slices.Repeat([]int64{t.raised + termAllowance - t.common}, n)...)
}

func (t *termCount) bounds() map[replication.PartitionID]uint64 {
	all := map[replication.PartitionID]uint64{}
	for topic, bounds := range t.topics {
		for i, bound := range bounds {
			all[replication.PartitionID{TopicID: topic, Partition: int32(i)}] = uint64(min(bound+t.common, maxTerm))
		}
	}
	return all
}
