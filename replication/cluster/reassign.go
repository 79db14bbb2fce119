package cluster

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
)

// A reassignment (KIP-455) is kept in the partition's record from the request until it completes. Replicas lists the
// target replicas, followed by those being removed. The controller changes the partition's Raft group to the target and
// then ends the reassignment. Until then, all Replicas hold the partition.

// Moving reports whether a reassignment of the partition is in progress.
func (p *Partition) Moving() bool {
	return len(p.Adding) > 0 || len(p.Removing) > 0 || len(p.Returning) > 0
}

// Target returns the replicas that the partition will have once any reassignment completes: Replicas without Removing.
func (p *Partition) Target() []int32 { return without(p.Replicas, p.Removing) }

// FoundedBy returns the replicas that may create the partition's Raft group, or nil once the group is known to exist. A
// replica without a log then waits for the leader to send it one. If it created the group again, replicas that come
// back later could agree on an empty log.
func (p *Partition) FoundedBy() []int32 {
	switch {
	case p.Founded:
		return nil
	case len(p.Founders) > 0:
		return p.Founders
	default:
		return p.Replicas
	}
}

// without returns a new slice with the elements of from that are not in gone.
func without(from, gone []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(from), func(id int32) bool { return slices.Contains(gone, id) })
}

// intersect returns a new slice with the elements of one that are also in other.
func intersect(one, other []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(one), func(id int32) bool { return !slices.Contains(other, id) })
}

// A Move requests new replicas for a partition, the preferred leader first. Nil replicas cancel the reassignment in progress.
type Move struct {
	Topic     string  `json:"topic"`
	Partition int32   `json:"partition"`
	Replicas  []int32 `json:"replicas"` // null cancels the reassignment
}

// moves is a request for several reassignments, each of which succeeds or fails independently.
type moves struct {
	Moves []Move `json:"moves"`
	// SameFactor rejects a change of the number of replicas (KIP-860).
	SameFactor bool `json:"sameFactor,omitempty"`
}

// A refused is the encoded error that rejected a change or one of its items.
type refused struct {
	Code    int16  `json:"code,omitempty"` // 0 if it was accepted
	Message string `json:"message,omitempty"`
}

// decideMoves validates each reassignment in req. It returns the commands for the valid ones, and one result per move,
// in order, with the reason for any rejection.
func decideMoves(img *Image, req moves) (commands []command, why []refused) {
	records := map[UUID]map[int32]Partition{}
	why = make([]refused, len(req.Moves))
	for i, m := range req.Moves {
		t, p, err := findMove(img, m)
		var next Partition
		if err == nil {
			if changed, ok := records[t.ID][m.Partition]; ok {
				p = changed // listed twice; the later move builds on the earlier one
			}
			next, err = decideMove(img, p, m, req.SameFactor)
		}
		if err != nil {
			why[i] = refusedBy(err)
			continue
		}
		if records[t.ID] == nil {
			records[t.ID] = map[int32]Partition{}
			commands = append(commands, command{ChangePartitions: &changePartitions{ID: t.ID, Partitions: records[t.ID]}})
		}
		records[t.ID][m.Partition] = next
	}
	return commands, why
}

func (r refused) err() error {
	if r.Code == 0 {
		return nil
	}
	return remoteError{text: r.Message, cause: kerr.ErrorForCode(r.Code)}
}

func refusedBy(err error) refused {
	r := refused{Code: kerr.UnknownServerError.Code, Message: err.Error()}
	if code, ok := errors.AsType[*kerr.Error](err); ok {
		r.Code = code.Code
	} else if errors.Is(err, context.DeadlineExceeded) {
		r.Code = kerr.RequestTimedOut.Code
	}
	return r
}

func findMove(img *Image, m Move) (*Topic, Partition, error) {
	t, ok := img.Topic(m.Topic)
	switch {
	case !ok:
		return nil, Partition{}, refusal(kerr.UnknownTopicOrPartition, "Unable to find a topic named %s.", m.Topic)
	case m.Partition < 0 || int(m.Partition) >= len(t.Partitions):
		return nil, Partition{}, refusal(kerr.UnknownTopicOrPartition, "Unable to find partition %s:%d.", m.Topic, m.Partition)
	}
	return t, t.Partitions[m.Partition], nil
}

// decideMove returns the record of partition p after starting the reassignment m. A cancellation is also a
// reassignment, back to the original replicas, because Raft's voters may already have changed. With sameFactor, a
// different number of replicas is rejected.
//
// Errors: INVALID_REPLICA_ASSIGNMENT, INVALID_REPLICATION_FACTOR,
// NO_REASSIGNMENT_IN_PROGRESS. Source: ReplicationControlManager.alterPartitionReassignment,
// PartitionReassignmentReplicas, PartitionReassignmentRevert.
func decideMove(img *Image, p Partition, m Move, sameFactor bool) (Partition, error) {
	before := without(p.Replicas, p.Adding) // the replicas when the reassignment began
	want := m.Replicas
	if want == nil {
		if !p.Moving() {
			return p, refusal(kerr.NoReassignmentInProgress, "No partition reassignment is in progress.")
		}
		want = before
	} else if err := checkReplicas(img, want); err != nil {
		return p, err
	} else if now := len(p.Target()); sameFactor && len(want) != now {
		return p, refusal(kerr.InvalidReplicationFactor, "The replication factor is changed from %d to %d", now, len(want))
	}
	next := p
	if !p.Founded {
		next.Founders = p.FoundedBy()
	}
	next.Removing = without(p.Replicas, want)
	slices.Sort(next.Removing)
	next.Adding = without(want, before)
	slices.Sort(next.Adding)
	next.Returning = intersect(want, slices.Concat(p.Removing, p.Returning))
	slices.Sort(next.Returning)
	next.Replicas = slices.Concat(want, next.Removing)
	return next, nil
}

// moved is the controller's report that the Raft groups of partitions exist, or have reached their target voters.
type moved struct {
	Partitions []movedPartition `json:"partitions"`
}

type movedPartition struct {
	ID        UUID  `json:"id"`
	Partition int32 `json:"partition"`
	// Voters lists the group's voters once they match the target. If it is empty, the report is only that the group exists.
	Voters []int32 `json:"voters,omitempty"`
}

// decideMoved returns the commands that record that the Raft groups of the reported partitions exist, or complete their
// reassignments. It ignores a report whose voters do not match the newest target.
func decideMoved(img *Image, found moved) (commands []command) {
	records := map[UUID]map[int32]Partition{}
	for _, f := range found.Partitions {
		t, ok := img.TopicByID(f.ID)
		if !ok || f.Partition < 0 || int(f.Partition) >= len(t.Partitions) {
			continue
		}
		p := t.Partitions[f.Partition]
		if changed, ok := records[f.ID][f.Partition]; ok {
			p = changed
		}
		switch {
		case len(f.Voters) == 0 && !p.Founded:
			p.Founded, p.Founders = true, nil
		case len(f.Voters) > 0 && p.Founded && p.Moving() && sameNodes(f.Voters, p.Target()):
			p.Replicas = p.Target()
			p.Adding = nil
			p.Removing = nil
			p.Returning = nil
		default:
			continue
		}
		if records[f.ID] == nil {
			records[f.ID] = map[int32]Partition{}
			commands = append(commands, command{ChangePartitions: &changePartitions{ID: f.ID, Partitions: records[f.ID]}})
		}
		records[f.ID][f.Partition] = p
	}
	return commands
}

func sameNodes(a, b []int32) bool {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}

// Reassign starts or cancels reassignments of partitions (AlterPartitionReassignments), and returns one error per move,
// which is nil if it was accepted. The controller moves the replicas later. With sameFactor, a change of the number of
// replicas is rejected.
//
// Errors: NOT_CONTROLLER; for a single move, those of decideMove.
func (m *Metadata) Reassign(ctx context.Context, requested []Move, sameFactor bool) (each []error, err error) {
	out, err := m.change(ctx, change{Moves: &moves{requested, sameFactor}})
	if err != nil {
		return nil, err
	}
	return out.errors(), nil
}

// A GroupFound is the controller's observation of a partition's Raft group.
type GroupFound struct {
	Topic     UUID
	Partition int32
	// Voters lists the group's voters once they match the partition's Target. Nil means only that the group exists.
	Voters []int32
}

// Moved completes the reassignments whose Raft groups have reached their targets. It also records that groups exist,
// which must be known before their voters are changed.
//
// Errors: NOT_CONTROLLER.
func (m *Metadata) Moved(ctx context.Context, found []GroupFound) error {
	var all moved
	for _, f := range found {
		all.Partitions = append(all.Partitions, movedPartition{f.Topic, f.Partition, f.Voters})
	}
	_, err := m.change(ctx, change{Moved: &all})
	return err
}
