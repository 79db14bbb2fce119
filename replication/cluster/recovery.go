package cluster

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
)

// A Recovery describes how a partition continued after it had lost the majority of its voters (Kafka's unclean leader
// election): the survivor's log continues in a term of its own, in a new generation. See replication.Recovery.
type Recovery struct {
	Generation uint32 `json:"generation"` // starts at 1
	Survivor   int32  `json:"survivor"`   // -1 once its log has taken over and others may follow it
	Term       uint64 `json:"term"`
}

// maxTerm is the highest term of a recovery. Leader epochs are int32 on the wire, and later elections need higher ones.
const maxTerm = 1 << 30

// Generation returns the number of unclean recoveries of the partition.
func (p *Partition) Generation() uint32 {
	if p.Recovery == nil {
		return 0
	}
	return p.Recovery.Generation
}

// Voted returns the replicas of which a majority elects the leader, as far as the metadata knows: the Target or, while
// replicas are being added after an unclean recovery, the others. The partition's Raft group may be closer to the
// Target.
func (p *Partition) Voted() []int32 {
	if p.Recovery != nil && p.Moving() {
		return without(p.Replicas, p.Adding)
	}
	return p.Target()
}

// A recoveryRequest asks for an unclean recovery of a partition.
type recoveryRequest struct {
	ID        UUID     `json:"id"`
	Partition int32    `json:"partition"`
	Recovery  Recovery `json:"recovery"`
}

// decideRecovery returns the command that records an unclean recovery, in which a partition continues from one
// surviving replica's log. The request either starts the next recovery, or reports with a survivor of -1 that the
// newest one has taken over. The target replicas stay the same; all but the survivor must join the group again.
//
// Errors: UNKNOWN_TOPIC_OR_PARTITION, INVALID_REQUEST if another recovery came in between, INVALID_REPLICA_ASSIGNMENT
// if the survivor holds no replica.
func decideRecovery(img *Image, want recoveryRequest) ([]command, error) {
	t, ok := img.TopicByID(want.ID)
	if !ok || want.Partition < 0 || int(want.Partition) >= len(t.Partitions) {
		return nil, refusal(kerr.UnknownTopicOrPartition, "Unable to find partition %s:%d.", want.ID, want.Partition)
	}
	next, r := t.Partitions[want.Partition], want.Recovery
	switch {
	case r.Survivor < 0 && r.Generation == next.Generation() && next.Recovery != nil:
	case r.Generation != next.Generation()+1 || r.Survivor < 0:
		return nil, refusal(kerr.InvalidRequest, "generation %d of %s-%d does not follow generation %d", r.Generation, t.Name,
			want.Partition, next.Generation())
	case r.Term > maxTerm || next.Recovery != nil && r.Term <= next.Recovery.Term:
		return nil, refusal(kerr.InvalidRequest, "term %d of %s-%d is none that can follow", r.Term, t.Name, want.Partition)
	case !slices.Contains(next.Replicas, r.Survivor):
		return nil, refusal(kerr.InvalidReplicaAssignment, "broker %d holds no replica of %s-%d", r.Survivor, t.Name, want.Partition)
	default:
		target := next.Target()
		next.Founded, next.Founders = true, nil
		next.Adding = without(target, []int32{r.Survivor})
		slices.Sort(next.Adding)
		next.Removing, next.Returning = without([]int32{r.Survivor}, target), nil
		next.Replicas = slices.Concat(target, next.Removing)
	}
	next.Recovery = &r
	return []command{{ChangePartitions: &changePartitions{ID: t.ID, Partitions: map[int32]Partition{want.Partition: next}}}}, nil
}

// Recover records the unclean recovery r in the metadata, so that the partition continues from the survivor's log
// without the majority of its voters.
//
// Errors: those of decideRecovery, NOT_CONTROLLER.
func (m *Metadata) Recover(ctx context.Context, topic UUID, partition int32, r Recovery) error {
	_, err := m.change(ctx, change{Recover: &recoveryRequest{ID: topic, Partition: partition, Recovery: r}})
	return err
}

// Recovered records that the survivor of the unclean recovery r has taken over. From then on it is an ordinary replica,
// which does not repeat the recovery if it loses its log.
//
// Errors: UNKNOWN_TOPIC_OR_PARTITION, INVALID_REQUEST if another recovery came in between, NOT_CONTROLLER.
func (m *Metadata) Recovered(ctx context.Context, topic UUID, partition int32, r Recovery) error {
	r.Survivor = -1
	return m.Recover(ctx, topic, partition, r)
}
