package broker

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/group"
	"github.com/oncelog/oncelog/broker/share"
	"github.com/oncelog/oncelog/log"
	"github.com/oncelog/oncelog/protocol"
	"github.com/oncelog/oncelog/protocol/event"
	"github.com/oncelog/oncelog/protocol/record"
	"github.com/oncelog/oncelog/txn"
)

// emitBrokerState reports a change of the broker itself.
func (b *Broker) emitBrokerState(state string) {
	e := event.Of(event.Broker)
	e.State = state
	b.events.Add(&e)
}

// emitShareStart reports that a share group was moved to another offset.
func (b *Broker) emitShareStart(id string, s group.ShareStart) {
	if t, exists := b.image().TopicByID(s.Partition.Topic); exists {
		e := share.StartEvent(id, t.Name, s.Partition.Index, s.Offset)
		b.events.Add(&e)
	}
}

// changesState lists the requests that change something. Their success is reported too,
// not only their errors. A Fetch counts if it returned records.
var changesState = func() (keys [maxKey]bool) {
	for _, key := range []kmsg.Key{
		kmsg.Produce, kmsg.Fetch, kmsg.OffsetCommit, kmsg.JoinGroup, kmsg.LeaveGroup, kmsg.SyncGroup, kmsg.CreateTopics, kmsg.DeleteTopics, kmsg.DeleteRecords,
		kmsg.InitProducerID, kmsg.AddPartitionsToTxn, kmsg.AddOffsetsToTxn, kmsg.EndTxn, kmsg.WriteTxnMarkers, kmsg.TxnOffsetCommit,
		kmsg.AlterConfigs, kmsg.AlterReplicaLogDirs, kmsg.CreatePartitions, kmsg.DeleteGroups, kmsg.ElectLeaders, kmsg.IncrementalAlterConfigs,
		kmsg.AlterPartitionAssignments, kmsg.OffsetDelete, kmsg.AlterClientQuotas, kmsg.UpdateFeatures, kmsg.UnregisterBroker,
		kmsg.CreateACLs, kmsg.DeleteACLs, kmsg.AlterUserSCRAMCredentials, kmsg.ShareFetch, kmsg.ShareAcknowledge,
		kmsg.AlterShareGroupOffsets, kmsg.DeleteShareGroupOffsets,
	} {
		keys[key] = true
	}
	return keys
}()

// emitRequest reports a request that changed something or was refused.
func (b *Broker) emitRequest(r *protocol.Request, o protocol.Outcome, took time.Duration) {
	if o.Code == 0 && (o.Idle || !changesState[r.Key]) {
		return
	}
	e := r.Event(event.Request)
	e.Code, e.Reason, e.Took = o.Code, o.Reason, took
	e.Topic = o.Topic
	b.events.Add(&e)
}

// Outcome is the first refusal of a partition.
func (r *produceReply) Outcome() protocol.Outcome {
	for i := range r.all {
		if err := r.all[i].err; err != nil {
			return protocol.OutcomeOf(err)
		}
	}
	return protocol.Outcome{}
}

// Outcome is the first error of a partition. Reading may still fail.
func (r *fetchReply) Outcome() protocol.Outcome {
	if r.failure != nil {
		return protocol.OutcomeOf(r.failure)
	}
	o := protocol.Outcome{Idle: true}
	for i := range r.items {
		if err := r.items[i].err; err != nil {
			return protocol.OutcomeOf(err)
		}
		o.Idle = o.Idle && !r.items[i].available()
	}
	return o
}

// clientEvent returns an event that describes the client of the request.
func (r *produceReply) clientEvent(ctx context.Context) event.Event {
	e := protocol.RequestFrom(ctx).Event(event.Append)
	e.TransactionalID = protocol.ValueOr(r.req.TransactionID, "")
	return e
}

// prepareEvents gives each batch that will be appended an event, if events are recorded.
func (r *produceReply) prepareEvents(ctx context.Context) {
	if !r.b.events.On() {
		return
	}
	e := r.clientEvent(ctx)
	for i := range r.all {
		if r.all[i].err == nil {
			r.events = append(r.events, e)
		}
	}
	rest := r.events
	for i := range r.all {
		if r.all[i].err == nil {
			r.all[i].event, rest = &rest[0], rest[1:]
		}
	}
}

// emitRefused reports why batches were refused. A batch that was stored although its acks
// are missing has its offsets.
func (r *produceReply) emitRefused(ctx context.Context) {
	if !r.b.events.On() {
		return
	}
	for i := range r.all {
		p := &r.all[i]
		if p.err == nil {
			continue
		}
		e := p.event
		if e == nil {
			e = new(r.clientEvent(ctx))
		}
		e.Topic, e.Partition = p.name, p.number
		if p.topic != nil {
			e.Topic = p.topic.Name
		}
		if header, err := record.Peek(p.batch); err == nil {
			e.ProducerID, e.ProducerEpoch, e.Sequence, e.LastSequence = header.ProducerID(), header.ProducerEpoch(), header.BaseSequence(), header.LastSequence()
		}
		var order *log.OutOfOrder
		if errors.As(p.err, &order) {
			e.WantSequence = order.Want
		}
		r.b.emitRefused(e, p.err)
	}
}

// emitRefusedTopic reports why a topic was not created. A missing permission was reported when it was found.
func (b *Broker) emitRefusedTopic(ctx context.Context, topic string, err error) {
	if err == nil || !b.events.On() || errors.As(err, new(*missingPermission)) {
		return
	}
	e := protocol.RequestFrom(ctx).Event(event.Refused)
	e.Topic = topic
	b.emitRefused(&e, err)
}

// emitRefused reports that what the event names was refused.
func (b *Broker) emitRefused(e *event.Event, err error) {
	o := protocol.OutcomeOf(err)
	e.Kind = event.Refused
	e.Code = o.Code
	e.Reason = o.Reason
	var translated *txn.Translated
	if errors.As(err, &translated) {
		e.RealCode = translated.Was.Code
	}
	describePermission(e, err)
	b.events.Add(e)
}
