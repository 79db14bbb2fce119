package group

import (
	"cmp"

	"github.com/oncelog/oncelog/broker/group/consumer"
)

// A consumerReport collects the data for the events about one change of a group of the new protocol.
type consumerReport struct {
	from, to string // the states of the group
	epoch    int32  // its new epoch, or generation
	upgraded bool   // it was a classic group
	notes    []consumer.Note
}

// startReportLocked begins to collect the data for the events about the change out to the group id: the group's current
// state and notes on how its members are affected. It must be called before the change is applied.
func (c *Coordinator) startReportLocked(v *view, id string, out consumer.Outcome, env consumer.Env) (s consumerReport) {
	s.from = stateOf(v, id)
	old := v.groups[id]
	s.upgraded = old != nil && old.state != Empty && len(out.Records) > 0
	if !c.config.Events.On() || s.upgraded || out.Classic != nil {
		return s // no assignment changes
	}
	g := consumer.New(id)
	if now := v.consumers[id]; now != nil {
		g = now.Group
	}
	s.notes = g.Notes(out, env.Topics)
	return s
}

// endLocked completes the data for the events about a change to the group id with the group's state and epoch after that change.
func (s *consumerReport) endLocked(v *view, id string) {
	s.to = stateOf(v, id)
	if g := v.consumers[id]; g != nil {
		s.epoch = g.Epoch
	} else if g := v.groups[id]; g != nil {
		s.epoch = g.generation
	}
}

// stateOf returns the name of the state of a group of any type, or "Dead" if it does not exist.
func stateOf(v *view, id string) string {
	if g := v.consumers[id]; g != nil {
		return g.State().String()
	}
	if g := v.groups[id]; g != nil {
		return g.state.String()
	}
	return Dead.String()
}

// emitConsumerChange logs a new group epoch, and emits events for the changes of members and of the group's epoch or state.
func (c *Coordinator) emitConsumerChange(id string, report consumerReport, out consumer.Outcome) {
	if out.Reason != "" {
		c.logger.Info("group epoch begins", "group", id, "epoch", report.epoch, "reason", out.Reason)
	}
	if !c.config.Events.On() {
		return
	}
	emit := func(from, to, reason string) {
		e := groupEvent(id, from, to, report.epoch, reason)
		c.config.Events.Add(&e)
	}
	emitNotes := func(state string) {
		for _, n := range report.notes {
			e := groupEvent(id, state, state, report.epoch, n.Text)
			e.Client = n.ClientID
			e.Member = n.Member
			e.Replaces = n.Replaces
			e.Assigned = n.Gets
			if why, removed := out.Removed[n.Member]; removed {
				e.Action = removalAction(why)
				addClientReason(&e, out.ClientReasons[n.Member])
			}
			c.config.Events.Add(&e)
		}
	}
	switch {
	case report.upgraded:
		emit(report.from, report.to, "it uses the new protocol, because "+out.Reason)
	case out.Classic != nil:
		emit(report.from, report.to, "it uses the classic protocol again, because "+out.Reason)
	case len(out.Removed) > 0:
		emitNotes(report.from)
		emit(report.from, report.to, "members left")
	case out.Reason != "":
		emit(report.from, report.to, out.Reason)
		emitNotes(report.to)
	default:
		emitNotes(report.to)
		if report.from != report.to {
			emit(report.from, report.to, cmp.Or(stateReasons[report.to], "its members have changed"))
		}
	}
}

// stateReasons has the event text for each state that a group can enter without a new epoch.
var stateReasons = map[string]string{
	consumer.Empty.String():       "it is a new share group",
	consumer.Reconciling.String(): "the partitions are assigned anew",
	consumer.Stable.String():      "every member has its partitions",
}
