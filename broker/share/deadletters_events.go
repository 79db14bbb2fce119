package share

import (
	"github.com/oncelog/oncelog/broker/share/deadletter"
	"github.com/oncelog/oncelog/broker/share/delivery"
	"github.com/oncelog/oncelog/protocol/event"
)

// report emits events and log lines for a batch of dead letters that was appended at offset base, or rejected if
// refusal is not nil. It returns the original records that the batch covers.
func (w *letterWriter) report(l deadletter.Letters, t deadletter.Target, base int64, refusal *deadletter.Refusal) (all []deadletter.Span) {
	cfg := &w.p.leader.cfg
	for _, part := range l.Parts {
		all = append(all, part.Span)
		e := letterEvent(w.source, part.Span, delivery.Archived)
		switch {
		case part.Index < 0:
			e.Action = event.Gap
		case refusal != nil:
			w.reportLoss([]deadletter.Span{part.Span}, refusal.Reason)
			continue
		default:
			e.DeadLetterTopic, e.DeadLetterPartition = t.Topic, t.Partition
			e.DeadLetterOffset, e.Reason = base+int64(part.Index), part.Omitted
		}
		if e.Reason != "" {
			cfg.Logger.Warn("dead letters of a share group were written without their keys and values",
				append(letterAttributes(w.source, []deadletter.Span{part.Span}), "dead_letter_topic", t.Topic, "reason", e.Reason)...)
		}
		cfg.Events.Add(&e)
	}
	return all
}

func (w *letterWriter) reportLoss(lost []deadletter.Span, reason string) {
	w.p.leader.reportLoss(w.source, w.topic, lost, reason)
}

// reportDelay logs and emits that the dead letters for due cannot be written at present.
func (w *letterWriter) reportDelay(due []deadletter.Span, err error) {
	cfg := &w.p.leader.cfg
	cfg.Logger.Warn("dead letters of a share group cannot be written, trying again",
		append(letterAttributes(w.source, due), "dead_letter_topic", w.topic, "error", err)...)
	for _, s := range due {
		e := letterEvent(w.source, s, delivery.Archiving)
		e.DeadLetterTopic, e.Reason = w.topic, err.Error()
		cfg.Events.Add(&e)
	}
}

// ReportDropped logs, counts and emits as lost the share group's records in dropped, whose state was deleted or
// replaced while they waited for their dead letters.
func (l *Leader) ReportDropped(key delivery.Key, topic string, dropped []delivery.Batch, reason string) {
	source := deadletter.Source{Group: key.Group, Topic: topic, Partition: key.Partition}
	var lost []deadletter.Span
	for _, b := range dropped {
		lost = append(lost, deadletter.Span{First: b.First, Last: b.Last, Deliveries: b.Deliveries})
	}
	l.reportLoss(source, l.cfg.Settings(key.Group).DeadLetterTopic, lost, reason)
}

// reportDisabled logs, counts and emits as lost the records in changes that were archived without dead letters because
// share.version is too low, although the group has a dead-letter topic.
func (p *Partition) reportDisabled(changes []delivery.Change) {
	var lost []deadletter.Span
	for _, c := range changes {
		if c.State == delivery.Archived && c.Action != event.Gap && c.Action != delivery.DeadLetter {
			lost = append(lost, deadletter.Span{First: c.First, Last: c.Last, Deliveries: c.Deliveries})
		}
	}
	if len(lost) == 0 {
		return
	}
	if s := p.leader.cfg.Settings(p.key.Group); s.DeadLetterTopic != "" && !s.DeadLetters {
		source := deadletter.Source{Group: p.key.Group, Topic: p.log.Topic(), Partition: p.key.Partition}
		p.leader.reportLoss(source, s.DeadLetterTopic, lost, "dead-letter topics require share.version=2")
	}
}

// reportLoss logs, counts and emits that the records in lost get no dead letters in topic. lost must be sorted and not empty.
func (l *Leader) reportLoss(source deadletter.Source, topic string, lost []deadletter.Span, reason string) {
	l.cfg.Logger.Error("records of a share group were given up without dead letters",
		append(letterAttributes(source, lost), "dead_letter_topic", topic, "reason", reason)...)
	if l.cfg.DeadLetters != nil {
		l.cfg.DeadLetters.Lost(source, countRecords(lost))
	}
	for _, s := range lost {
		e := letterEvent(source, s, delivery.Archived)
		e.DeadLetterTopic, e.Reason = topic, reason
		l.cfg.Events.Add(&e)
	}
}

func letterEvent(source deadletter.Source, s deadletter.Span, state delivery.RecordState) event.Event {
	e := event.Of(event.Delivery)
	e.Group, e.Action = source.Group, event.DeadLetter
	e.Topic, e.Partition = source.Topic, source.Partition
	e.Offset, e.LastOffset = s.First, s.Last
	e.State, e.Deliveries = state.String(), s.Deliveries
	return e
}

// letterAttributes returns the log attributes that identify the records in spans.
func letterAttributes(source deadletter.Source, spans []deadletter.Span) []any {
	return []any{
		"group", source.Group, "topic", source.Topic, "partition", source.Partition,
		"first_offset", spans[0].First, "last_offset", spans[len(spans)-1].Last, "records", countRecords(spans),
	}
}

func countRecords(spans []deadletter.Span) (n int64) {
	for _, s := range spans {
		n += s.Last - s.First + 1
	}
	return n
}
