package proxy

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/oncelog/oncelog/broker/fault"
	"github.com/oncelog/oncelog/broker/internal/decision"
	"github.com/oncelog/oncelog/internal/leaders"
	"github.com/oncelog/oncelog/internal/traffic"
	"github.com/oncelog/oncelog/protocol"
)

// This file keeps applications at a killed broker until its session ends; see broker_wait.go. Kafka's other brokers name it for that
// long, and it cannot register again before.

// deadFor returns the waits for the killed brokers that the client of r must meet, oldest first.
func (p *Proxy) deadFor(r protocol.Request) []*brokerWait {
	return slices.DeleteFunc(p.brokerWaits.active(), func(s *brokerWait) bool {
		return s.hit.Act != fault.Kill || !decision.IsApplication(r.ClientName())
	})
}

// isRefused reports whether the broker of s is dead for the client of r.
func (s *session) isRefused(r protocol.Request) bool {
	return slices.ContainsFunc(s.p.deadFor(r), func(dead *brokerWait) bool { return dead.broker.NodeID == s.node })
}

// nameDeadBrokers returns the response frame of e as Kafka would give it while the sessions of killed brokers last.
func (p *Proxy) nameDeadBrokers(e *exchange, frame []byte) ([]byte, error) {
	key, dead := kmsg.Key(e.request.Key), p.deadFor(e.request)
	if len(dead) == 0 || key != kmsg.Metadata && (key != kmsg.FindCoordinator || e.event == nil) {
		return frame, nil
	}
	response, err := decodeResponse(e.request, frame)
	if err != nil {
		return nil, err
	}
	for _, s := range slices.Backward(dead) { // the oldest comes last, because the others can only be its successors
		switch response := response.(type) {
		case *kmsg.MetadataResponse:
			s.nameAsLeader(response)
		case *kmsg.FindCoordinatorResponse:
			s.nameAsCoordinator(e.event, response)
		}
	}
	return protocol.AppendResponse(nil, e.request.CorrelationID, response)
}

// nameAsLeader restores v in the list of brokers, and the partitions that it has led.
func (v *victim) nameAsLeader(response *kmsg.MetadataResponse) {
	if v.broker.Host != "" && indexOfBroker(response, v.broker.NodeID) < 0 {
		response.Brokers = append(response.Brokers, v.broker)
	}
	for _, t := range response.Topics {
		for i, now := range t.Partitions {
			if before := v.partition(protocol.ValueOr(t.Topic, ""), now.Partition); before.Leader == v.broker.NodeID {
				t.Partitions[i] = before
			}
		}
	}
}

// nameAsCoordinator restores v as the coordinator of the keys that it had. It leaves the error for a missing permission.
func (v *victim) nameAsCoordinator(request *fault.Event, response *kmsg.FindCoordinatorResponse) {
	topic, first := leaders.Transactions, request.TransactionalID
	if len(request.Groups) > 0 {
		topic, first = leaders.Groups, request.Groups[0]
	}
	had := func(key string, code int16) bool {
		return first != "" && (code == 0 || code == kerr.CoordinatorNotAvailable.Code) && v.partitionFor(topic, key).Leader == v.broker.NodeID
	}
	if b := v.broker; response.Version < 4 && had(first, response.ErrorCode) {
		*response = kmsg.FindCoordinatorResponse{Version: response.Version, NodeID: b.NodeID, Host: b.Host, Port: b.Port}
	}
	for i, now := range response.Coordinators {
		if b := v.broker; had(now.Key, now.ErrorCode) {
			response.Coordinators[i] = kmsg.FindCoordinatorResponseCoordinator{Key: now.Key, NodeID: b.NodeID, Host: b.Host, Port: b.Port}
		}
	}
}

// reportDead tells the waits that clients cannot reach the broker of s, if it was killed. The proxy sees no request of such a client.
func (p *Proxy) reportDead(s *brokerWait) {
	if s.hit.Act != fault.Kill {
		return
	}
	dead := &traffic.DeadBroker{Node: s.broker.NodeID, Due: s.due}
	for topic, partitions := range s.topics {
		for _, one := range partitions {
			if one.Leader == dead.Node {
				dead.Led = append(dead.Led, traffic.Partition{Topic: topic, Index: one.Partition})
			}
		}
	}
	end := traffic.Of(p.faults).Stall(traffic.Stalled{Rule: traffic.Rule{ID: s.hit.RuleID, Act: string(s.hit.Act)}, Dead: dead})
	p.wg.Go(func() {
		defer end()
		select {
		case <-time.After(time.Until(s.due)):
		case <-s.hit.TestEnded():
		case <-p.ctx.Done():
		}
	})
}
