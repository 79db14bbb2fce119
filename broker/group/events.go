package group

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/event"
)

// groupEvent starts an event about a group that goes from one state to another, or stays in its state.
func groupEvent(id, from, to string, generation int32, reason string) event.Event {
	e := event.Of(event.Group)
	e.Group = id
	e.From = from
	e.State = to
	e.Generation = generation
	e.Reason = reason
	return e
}

// emitGroupEvent reports the state that the group has entered, or still has. m is the
// member that caused it, nil for none.
func (t transition) emitGroupEvent(from State, m *member, reason string, args ...any) {
	if !t.config.Events.On() {
		return
	}
	e := groupEvent(t.id, from.String(), t.state.String(), t.generation, fmt.Sprintf(reason, args...))
	if m != nil {
		e.Client = m.clientID
	}
	t.config.Events.Add(&e)
}

// emitMemberEvent reports what happened to a member, or to a client that was about to become one. id
// is its own; replaces is the member whose place it takes, "" for none.
func (t transition) emitMemberEvent(m *member, id, replaces, reason string) {
	if !t.config.Events.On() {
		return
	}
	e := groupEvent(t.id, t.state.String(), t.state.String(), t.generation, reason)
	e.Member = id
	e.Replaces = replaces
	if m != nil {
		e.Client = m.clientID
	}
	t.config.Events.Add(&e)
}

// emitMemberRemoved reports that a member is no longer in the group.
func (t transition) emitMemberRemoved(id, why string) {
	t.emitMemberEvent(t.members[id], id, "", fmt.Sprintf("member %s is removed: %s", id, why))
}

// refusal says what is wrong with a request of a member, in the words of this
// moment: its error code alone names neither what came nor what was expected.
func (g *group) refusal(err *kerr.Error, memberID string, generation int32) error {
	switch err {
	case nil:
		return nil
	case kerr.UnknownMemberID:
		return fmt.Errorf("member %q is not in the group, which is at generation %d with %d members: %w",
			memberID, g.generation, len(g.members), err)
	case kerr.FencedInstanceID:
		return fmt.Errorf("another member has taken over the group.instance.id of %q: %w", memberID, err)
	case kerr.IllegalGeneration:
		return fmt.Errorf("member %q has generation %d, but the group has generation %d; it must join again: %w",
			memberID, generation, g.generation, err)
	case kerr.RebalanceInProgress:
		return fmt.Errorf("the group is rebalancing; members of generation %d must join again: %w", g.generation, err)
	}
	return err
}

// emitRefusal reports that a request about a group was refused. A member that is asked to
// join again is normal, and no refusal unless it loses a commit. within is the
// transactional commit, or nil.
func (c *Coordinator) emitRefusal(
	ctx context.Context, group, member string, generation int32, within *kmsg.TxnOffsetCommitRequest, err error,
) {
	r := protocol.RequestFrom(ctx)
	if err == nil || !c.config.Events.On() || errors.Is(err, kerr.MemberIDRequired) ||
		errors.Is(err, kerr.RebalanceInProgress) && r.Key != int16(kmsg.OffsetCommit) {
		return
	}
	e := r.Event(event.Refused)
	o := protocol.OutcomeOf(err)
	e.Group = group
	e.Member = member
	e.Generation = generation
	e.Code = o.Code
	e.Reason = o.Reason
	if within != nil {
		e.TransactionalID = within.TransactionalID
		e.ProducerID = within.ProducerID
		e.ProducerEpoch = within.ProducerEpoch
	}
	c.config.Events.Add(&e)
}

// emitCommits reports the offsets that were stored. With a transactional id they count
// once its transaction is committed. generation is -1 if the client is no member of the group.
func (b *commit) emitCommits(
	ctx context.Context, c *Coordinator, group string, generation int32, transactionalID string, producerID int64, epoch int16,
) {
	if !c.config.Events.On() {
		return
	}
	e := protocol.RequestFrom(ctx).Event(event.Commit)
	e.Group = group
	e.Generation = generation
	e.TransactionalID = transactionalID
	e.ProducerID = producerID
	e.ProducerEpoch = epoch
	for i, p := range b.partitions {
		e.Topic = p.topic
		e.Partition = p.index
		e.Offset = b.offsets[i].offset
		c.config.Events.Add(&e)
	}
}
